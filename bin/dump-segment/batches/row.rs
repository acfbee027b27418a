//! A batch as a row.

use std::path::Path;

use klog_console::output::{Row, is_narrow, local_time, or_dash, size};
use klog_forensics::{Gap, ScannedBatch, SegmentFile, header_mismatch};
use klog_record::TimestampType;
use serde::Serialize;

use crate::damage::words;

/// A batch, or a range without batches, which has position and size only.
#[derive(Serialize, Default)]
pub struct BatchRow {
    file: String,
    pub position: u64,
    size: u64,
    #[serde(flatten)]
    header: Option<Header>,
    /// The field is omitted for sound batches.
    #[serde(skip_serializing_if = "Option::is_none")]
    damage: Option<String>,
}

#[derive(Serialize)]
struct Header {
    base_offset: Option<i64>,
    last_offset: i64,
    count: Option<u64>,
    leader_epoch: Option<i32>,
    magic: i8,
    codec: String,
    crc: u32,
    crc_valid: bool,
    timestamp_type: Option<&'static str>,
    base_timestamp: Option<i64>,
    max_timestamp: Option<i64>,
    producer_id: Option<i64>,
    producer_epoch: Option<i16>,
    base_sequence: Option<i32>,
    last_sequence: Option<i32>,
    delete_horizon_ms: Option<i64>,
    transactional: bool,
    control: bool,
}

/// Converts -1 to `None`.
fn given<T: PartialEq + From<i8>>(raw: T) -> Option<T> {
    (raw != T::from(-1)).then_some(raw)
}

impl BatchRow {
    /// `deep` also reads the records.
    pub fn of(
        segment: SegmentFile<'_>,
        scanned: &ScannedBatch,
        deep: bool,
    ) -> std::io::Result<BatchRow> {
        let mut batch = BatchRow {
            file: segment.path.display().to_string(),
            position: scanned.found.position,
            size: scanned.found.size as u64,
            header: Some(Header::of(scanned)),
            damage: scanned.crc.as_ref().err().map(ToString::to_string),
        };
        if deep && scanned.crc.is_ok() {
            batch.read_content(segment, scanned)?;
        }
        Ok(batch)
    }

    fn read_content(
        &mut self,
        segment: SegmentFile<'_>,
        scanned: &ScannedBatch,
    ) -> std::io::Result<()> {
        match scanned.content(&**segment.file)? {
            Ok(content) => {
                self.damage = header_mismatch(&scanned.found, &content);
                if let (None, Some(header)) = (scanned.found.header, &mut self.header) {
                    header.base_offset = content.first_offset;
                    header.count = Some(content.count);
                }
            }
            Err(unreadable) => self.damage = Some(unreadable.why),
        }
        Ok(())
    }

    /// A range without batches.
    pub fn gap(path: &Path, gap: &Gap) -> BatchRow {
        BatchRow {
            file: path.display().to_string(),
            position: gap.position,
            size: gap.end - gap.position,
            header: None,
            damage: Some(words(gap)),
        }
    }
}

impl Header {
    fn of(scanned: &ScannedBatch) -> Header {
        let header = scanned.found.header;
        let number = |raw: Option<i64>| raw.and_then(given);
        let sequence = header.map(|header| header.base_sequence).filter(|first| *first >= 0);
        let attributes = header.map(|header| header.attributes);
        let horizon = attributes.is_some_and(|attributes| attributes.has_delete_horizon());
        Header {
            base_offset: header.map(|header| header.base_offset),
            last_offset: scanned.found.last_offset,
            count: header.and_then(|header| u64::try_from(header.record_count).ok()),
            leader_epoch: header.and_then(|header| given(header.partition_leader_epoch)),
            magic: scanned.magic(),
            codec: scanned.codec().map_or_else(|_| "unknown".into(), |codec| codec.to_string()),
            crc: scanned.stored_crc(),
            crc_valid: scanned.crc.is_ok(),
            timestamp_type: scanned.timestamp_type().map(|kind| match kind {
                TimestampType::CreateTime => "create",
                TimestampType::LogAppendTime => "append",
            }),
            base_timestamp: number(header.map(|header| header.base_timestamp)),
            max_timestamp: scanned.max_timestamp(),
            producer_id: number(header.map(|header| header.producer_id)),
            producer_epoch: header.and_then(|header| given(header.producer_epoch)),
            base_sequence: sequence,
            last_sequence: header.filter(|_| sequence.is_some()).map(|it| it.last_sequence()),
            delete_horizon_ms: header.filter(|_| horizon).map(|header| header.base_timestamp),
            transactional: attributes.is_some_and(|attributes| attributes.transactional()),
            control: attributes.is_some_and(|attributes| attributes.control()),
        }
    }

    /// Unusual properties.
    fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        if let (Some(id), Some(epoch), false) = (self.producer_id, self.producer_epoch, is_narrow())
        {
            let first = self.base_sequence.map(|first| format!(", sequence {first}"));
            remarks.push(format!("producer {id}, epoch {epoch}{}", first.unwrap_or_default()));
        }
        match (self.control, self.transactional) {
            (true, true) => remarks.push("marker".to_owned()),
            (true, false) => remarks.push("control".to_owned()),
            (false, true) => remarks.push("transactional".to_owned()),
            (false, false) => {}
        }
        if self.timestamp_type == Some("append") {
            remarks.push("LogAppendTime".to_owned());
        }
        if self.delete_horizon_ms.is_some() {
            remarks.push(format!("delete horizon {}", local_time(self.delete_horizon_ms)));
        }
        if self.magic < 2 {
            remarks.push(format!("format {}", self.magic));
        }
        remarks
    }
}

impl Row for BatchRow {
    const HEADER: &'static [&'static str] = &[
        "position",
        "size",
        "first",
        "last",
        "count",
        "epoch",
        "codec",
        "max_timestamp",
        "remarks",
    ];
    const WIDE_ONLY: &'static [&'static str] = &["epoch", "codec", "size", "count"];
    const NUMBERS: &'static [&'static str] =
        &["position", "size", "first", "last", "count", "epoch"];

    fn cells(&self) -> Vec<String> {
        let mut cells = vec![self.position.to_string(), size(self.size)];
        let mut remarks = Vec::new();
        match &self.header {
            Some(header) => {
                cells.extend([
                    or_dash(&header.base_offset),
                    header.last_offset.to_string(),
                    or_dash(&header.count),
                    or_dash(&header.leader_epoch),
                    header.codec.clone(),
                    local_time(header.max_timestamp),
                ]);
                remarks = header.remarks();
            }
            None => cells.extend(["-"; 6].map(str::to_owned)),
        }
        remarks.extend(self.damage.as_ref().map(|damage| format!("DAMAGED: {damage}")));
        cells.push(remarks.join(", "));
        cells
    }

    fn plain(&self) -> Vec<String> {
        let mut cells = vec![self.file.clone(), self.position.to_string(), self.size.to_string()];
        match &self.header {
            Some(header) => cells.extend([
                or_dash(&header.base_offset),
                header.last_offset.to_string(),
                or_dash(&header.count),
                or_dash(&header.leader_epoch),
                header.magic.to_string(),
                header.codec.clone(),
                header.crc.to_string(),
                header.crc_valid.to_string(),
                or_dash(&header.timestamp_type),
                or_dash(&header.base_timestamp),
                or_dash(&header.max_timestamp),
                or_dash(&header.producer_id),
                or_dash(&header.producer_epoch),
                or_dash(&header.base_sequence),
                or_dash(&header.last_sequence),
                or_dash(&header.delete_horizon_ms),
                header.transactional.to_string(),
                header.control.to_string(),
            ]),
            None => cells.extend(std::iter::repeat_n("-".to_owned(), 18)),
        }
        cells.push(or_dash(&self.damage));
        cells
    }

    fn is_bad(&self) -> bool {
        self.damage.is_some()
    }
}
