//! Checks the leader epochs of a partition's batches against `leader-epoch-checkpoint`.

use klog_log::file_names::LEADER_EPOCH_CHECKPOINT;
use std::path::Path;

use super::segment_report::{EpochMismatch, SegmentReport};
use crate::finding::{FindingKind, Findings};
use klog_base::Offset;
use klog_log::LeaderEpochs;
use klog_os::{Disk, OpenMode};

const NOT_NOTED: &str = "this file must list the leader epochs of the batches";

/// `known` is the checkpoint's content, `None` if the file is missing or unreadable.
pub(crate) fn check(
    disk: &dyn Disk,
    folder: &Path,
    reports: &[SegmentReport],
    known: Option<&LeaderEpochs>,
    findings: &mut Findings,
) {
    let path = folder.join(LEADER_EPOCH_CHECKPOINT);
    others(&path, reports, findings);
    let has_epochs = reports.iter().any(|report| report.epochs.is_some_and(|(_, last)| last >= 0));
    match known {
        None if has_epochs && !findings.has(&path, FindingKind::Checkpoint) => {
            let is_there = disk.open(&path, OpenMode::Read).is_ok();
            let kind = if is_there { FindingKind::Checkpoint } else { FindingKind::MissingFile };
            findings.add(&path, kind, None, None, NOT_NOTED.to_owned());
        }
        Some(epochs) if has_epochs && epochs.entries().is_empty() => {
            let first = reports.first().map(|first| first.base);
            findings.add(&path, FindingKind::Checkpoint, None, first, NOT_NOTED.to_owned());
        }
        None | Some(_) => {}
    }
    let end = reports.last().filter(|report| !report.tail_is_damaged).map(|report| report.end);
    let newest = known.and_then(|epochs| epochs.entries().last().copied());
    if let (Some(end), Some((epoch, start))) = (end, newest)
        && start > Offset::new(end.max(0))
    {
        let detail =
            format!("epoch {epoch} begins at offset {start}, after the end of the log, {end}");
        findings.add(&path, FindingKind::Checkpoint, None, start.get(), detail);
    }
}

/// Reports epochs that differ from the checkpoint. A single difference is an error in the batch.
/// Several, or an epoch that begins within a batch, are an error in the checkpoint.
fn others(path: &Path, reports: &[SegmentReport], findings: &mut Findings) {
    let others: Vec<(&SegmentReport, &EpochMismatch)> = reports
        .iter()
        .flat_map(|report| report.other_epochs.iter().map(move |other| (report, other)))
        .collect();
    match others.as_slice() {
        [] => {}
        [(report, other)] if !other.is_split => {
            let EpochMismatch { position, offset, found, known, .. } = **other;
            let detail = format!("leader epoch {found}, expected {known}");
            findings.add(&report.path, FindingKind::EpochOrder, position + 12, offset, detail);
        }
        [(report, other), ..] => {
            let EpochMismatch { position, offset, found, known, .. } = **other;
            let more = match others.len() {
                1 => String::new(),
                2 => "; 1 more batch differs too".to_owned(),
                64.. => "; many batches differ too".to_owned(),
                count => format!("; {} more batches differ too", count - 1),
            };
            let segment = report.path.display();
            let detail = format!(
                "epoch {known} at offset {offset}, but {segment} has epoch {found} at byte {position}{more}"
            );
            findings.add(path, FindingKind::Checkpoint, None, offset, detail);
        }
    }
}
