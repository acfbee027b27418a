//! Applies batches of the metadata log to an image.

use super::snapshot::MAX_BATCH_BYTES;
use klog_base::{LeaderEpoch, Offset};
use klog_image::{Image, MetadataRecord, RecordError, ReplayError};
use klog_raft::AppendedBatch;
use klog_record::control::{ControlError, ControlRecord};
use klog_record::{Batch, BatchError, ReadRecordsError, Record, records};

/// The reason why a batch of the metadata log cannot be applied.
#[derive(Debug, thiserror::Error)]
pub enum ApplyError {
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Records(#[from] ReadRecordsError),
    #[error("offset {offset}: {source}")]
    Control { offset: i64, source: ControlError },
    #[error("offset {offset}: {source}")]
    Record { offset: i64, source: RecordError },
    #[error("offset {0} has no epoch")]
    NoEpoch(i64),
    /// The records contradict each other, or belong to a newer Kafka.
    #[error("offset {offset}: {source}")]
    Replay { offset: i64, source: ReplayError },
}

/// Applies the records of a batch from offset `from` on. Control records are no metadata: they go
/// to `on_control`. Returns whether the image may have changed.
pub(crate) fn apply_batch(
    image: &mut Image,
    batch: &Batch,
    from: i64,
    mut on_control: impl FnMut(ControlRecord),
) -> Result<bool, ApplyError> {
    let mut has_changed = false;
    for record in records(batch, MAX_BATCH_BYTES)? {
        let record = record?;
        let offset = record.offset;
        if offset < from {
            continue;
        }
        if batch.header().is_control() {
            let control = ControlRecord::parse(record.key.as_ref(), record.value.as_ref());
            on_control(control.map_err(|source| ApplyError::Control { offset, source })?);
            continue;
        }
        let record = MetadataRecord::decode(record.value.unwrap_or_default())
            .map_err(|source| ApplyError::Record { offset, source })?;
        has_changed |= !matches!(record, MetadataRecord::NoOp(_));
        image.replay(&record).map_err(|source| ApplyError::Replay { offset, source })?;
    }
    Ok(has_changed)
}

/// The summary of a batch for the quorum.
pub(crate) fn summarize(batch: &Batch) -> Result<AppendedBatch, ApplyError> {
    let header = batch.header();
    let epoch = LeaderEpoch::from_wire(header.partition_leader_epoch);
    let end = header.last_offset().checked_add(1).and_then(Offset::from_wire);
    let (epoch, end) = epoch.zip(end).ok_or(ApplyError::NoEpoch(header.base_offset))?;
    let mut control = Vec::new();
    if header.is_control() {
        for record in records(batch, MAX_BATCH_BYTES)? {
            let Record { offset, key, value, .. } = record?;
            let content = ControlRecord::parse(key.as_ref(), value.as_ref());
            let content = content.map_err(|source| ApplyError::Control { offset, source })?;
            control.push((Offset::new(offset), content));
        }
    }
    Ok(AppendedBatch { epoch, end, control })
}
