//! Checks a snapshot of the metadata log: a header record, batches of one epoch with offsets from 0
//! on, and a footer record.

use std::path::Path;
use std::sync::Arc;

use crate::finding::{FindingKind, Findings};
use crate::salvage_scan::{SalvageScan, ScanItem, ScannedBatch};
use klog_log::StorageError;
use klog_os::{Disk, DiskFile, FileSlice, OpenMode};
use klog_record::control::ControlRecord;
use klog_record::{Batch, records};

/// Upper bound for the size of a footer batch.
const FOOTER_BYTES: usize = 4096;

/// Checks a snapshot with this end offset and epoch. `bootstrap.checkpoint` has no end offset.
pub(crate) fn check(
    disk: &dyn Disk,
    path: &Path,
    (end, epoch): (Option<i64>, i32),
    findings: &mut Findings,
) -> Result<(), StorageError> {
    let file = disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let size = file.len().map_err(StorageError::at("stat", path))?;
    let mut scan = SalvageScan::new(&*file, 0, size, 0);
    let (mut last, mut next) = (None, 0);
    while let Some(item) = scan.next().map_err(StorageError::at("read", path))? {
        let (position, detail) = match item {
            ScanItem::Batch(scanned) if scanned.crc.is_ok() => {
                if let Some(detail) = check_header(&scanned, next, (end, epoch)) {
                    findings.add(path, FindingKind::Snapshot, scanned.found.position, end, detail);
                }
                next += scanned
                    .found
                    .header
                    .map_or(0, |header| i64::from(header.last_offset_delta) + 1);
                last = Some(scanned);
                continue;
            }
            ScanItem::Batch(scanned) => (
                scanned.found.position,
                scanned.crc.map_or_else(|why| why.to_string(), |()| String::new()),
            ),
            ScanItem::Gap(gap) => (gap.position, gap.why.to_string()),
        };
        last = None;
        findings.add(
            path,
            FindingKind::Snapshot,
            position,
            end,
            format!("unreadable batch: {detail}"),
        );
    }
    let is_whole = match &last {
        Some(scanned) => ends_it(&file, scanned).map_err(StorageError::at("read", path))?,
        None => false,
    };
    if !is_whole {
        let detail = "incomplete snapshot: the footer is missing".to_owned();
        findings.add(path, FindingKind::Snapshot, size, end, detail);
    }
    Ok(())
}

/// Checks the fields that the checksum does not cover against the previous batch and the file name.
fn check_header(
    scanned: &ScannedBatch,
    next: i64,
    (end, epoch): (Option<i64>, i32),
) -> Option<String> {
    let header = scanned.found.header?;
    let (offset, of) = (header.base_offset, header.partition_leader_epoch);
    if offset != next {
        return Some(format!("base offset {offset}, expected {next}"));
    }
    if of != epoch {
        return Some(format!("epoch {of}, expected {epoch}"));
    }
    match end {
        None if header.is_control() && header.record_count > 1 => {
            Some("this file must contain metadata records only, not voters".to_owned())
        }
        _ => None,
    }
}

fn ends_it(file: &Arc<dyn DiskFile>, scanned: &ScannedBatch) -> std::io::Result<bool> {
    let (position, len) = (scanned.found.position, scanned.found.size);
    let is_control = scanned.found.header.is_some_and(|header| header.is_control());
    if !is_control || len > FOOTER_BYTES {
        return Ok(false);
    }
    let bytes = FileSlice { file: file.clone(), position, len }.read()?;
    let Ok(batch) = Batch::new(bytes) else { return Ok(false) };
    let Ok(all) = records(&batch, FOOTER_BYTES) else { return Ok(false) };
    let last = all.filter_map(Result::ok).last();
    let record = last.and_then(|it| ControlRecord::parse(it.key.as_ref(), it.value.as_ref()).ok());
    Ok(matches!(record, Some(ControlRecord::SnapshotFooter)))
}
