//! A tiered topic `t` with numbered records, and requests about its two tiers.

use std::fs;
use std::ops::Range;
use std::path::{Path, PathBuf};

use klog::base::ErrorCode;
use klog::record::{BatchOptions, MAX_DECOMPRESSED_BYTES, records, split_fetched};
use klog::wire::Records;
use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

use crate::raw::requests::{FETCH, fetch};
use crate::raw::{Raw, batch_at};
use crate::wait::until;

pub const EARLIEST: i64 = -2;
pub const LARGEST_TIMESTAMP: i64 = -3;
pub const EARLIEST_LOCAL: i64 = -4;
pub const LATEST_TIERED: i64 = -5;
pub const PENDING_UPLOAD: i64 = -6;
/// The timestamp of record 0. Each further one is 1 ms later.
pub const FIRST_MS: i64 = 1_700_000_000_000;
/// A segment holds one batch of [`Raw::fill`], and two stay on the disk.
pub const SMALL_TOPIC: &str = "-c remote.storage.enable=true -c segment.bytes=1024 \
     -c local.retention.bytes=1500 -c retention.ms=-1 -c flush.ms=10";

/// The value of a record: its number, in 80 bytes.
pub fn value(number: i64) -> String {
    format!("{number:080}")
}

pub fn lines(numbers: Range<i64>) -> String {
    numbers.map(|number| value(number) + "\n").collect()
}

/// All files below a folder, sorted.
pub fn files_below(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut all: Vec<PathBuf> = entries
        .flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] })
        .collect();
    all.sort();
    all
}

/// The log files below a folder: the blocks in a bucket, or the segments on a disk.
pub fn logs_below(folder: &Path) -> Vec<PathBuf> {
    let mut all = files_below(folder);
    all.retain(|path| path.extension().is_some_and(|it| it == "log"));
    all
}

impl Raw {
    /// Appends the records with these numbers as their offsets, ten in a batch.
    pub fn fill(&mut self, numbers: Range<i64>) {
        for first in numbers.clone().step_by(10) {
            let values = Vec::from_iter((first..numbers.end.min(first + 10)).map(value));
            let values = Vec::from_iter(values.iter().map(String::as_bytes));
            let batch = batch_at(FIRST_MS + first, &values, BatchOptions::default());
            let written = until("the leader takes a batch", || {
                let written = self.produce("t", &batch);
                let code = ErrorCode::from_wire(written.error_code);
                let is_early = matches!(
                    code,
                    ErrorCode::NotLeaderOrFollower | ErrorCode::UnknownTopicOrPartition
                );
                (!is_early).then_some(written)
            });
            assert_eq!((written.error_code, written.base_offset), (0, first));
        }
    }

    /// The answer of ListOffsets v11.
    pub fn offset_at(&mut self, timestamp: i64) -> Result<i64, ErrorCode> {
        let partitions = vec![ListOffsetsPartition {
            timestamp,
            current_leader_epoch: -1,
            ..Default::default()
        }];
        let topics = vec![ListOffsetsTopic { name: "t".into(), partitions, ..Default::default() }];
        let request =
            ListOffsetsRequest { replica_id: -1, topics, timeout_ms: 20_000, ..Default::default() };
        let found = self.call(11, &request).topics.remove(0).partitions.remove(0);
        ErrorCode::from_wire(found.error_code).ok().map(|()| found.offset)
    }

    /// Waits until the local log starts at `offset` or later.
    pub fn until_local_start(&mut self, offset: i64) -> i64 {
        until("local retention deletes uploaded segments", || {
            self.offset_at(EARLIEST_LOCAL).ok().filter(|start| *start >= offset)
        })
    }

    /// The offsets and values of one fetch.
    pub fn fetch_from(
        &mut self,
        offset: i64,
        wait_ms: i32,
    ) -> Result<Vec<(i64, String)>, ErrorCode> {
        let data =
            self.call(FETCH, &fetch("t", offset, wait_ms)).responses.remove(0).partitions.remove(0);
        ErrorCode::from_wire(data.error_code).ok()?;
        let mut found = Vec::new();
        for batch in split_fetched(data.records.map(Records::into_bytes).unwrap_or_default()) {
            let batch = batch.expect("a whole batch");
            batch.check_crc().expect("no damage is served");
            for record in records(&batch, MAX_DECOMPRESSED_BYTES).expect("records") {
                let record = record.expect("a record");
                let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
                found.push((record.offset, value.into_owned()));
            }
        }
        Ok(found)
    }
}
