//! Checks the decompressed records of a batch.

use crate::batch_content::{BatchContent, UnreadableRecords};
use crate::finding::FindingKind;
use crate::salvage_scan::ScannedBatch;

/// Returns the finding for a batch with a correct checksum.
pub(crate) fn check(
    scanned: &ScannedBatch,
    content: Result<BatchContent, UnreadableRecords>,
) -> Option<(FindingKind, String)> {
    let header = scanned.found.header.as_ref();
    match (content, header) {
        (Err(UnreadableRecords { kind: FindingKind::CountMismatch, after, why }), Some(header)) => {
            let announced = header.record_count;
            let detail = format!("expected {announced} records; after {after}: {why}");
            Some((FindingKind::CountMismatch, detail))
        }
        (Err(UnreadableRecords { kind: FindingKind::CrcMismatch, why, .. }), _) => {
            Some((FindingKind::CrcMismatch, format!("inner message: {why}")))
        }
        (Err(UnreadableRecords { kind, why, .. }), _) => Some((kind, why)),
        (Ok(BatchContent { misplaced: Some((record, offset)), .. }), Some(header)) => {
            let last = header.last_offset();
            let detail =
                format!("record {record} has offset {offset}; offsets must ascend up to {last}");
            Some((FindingKind::CountMismatch, detail))
        }
        (Ok(_), _) => None,
    }
}
