//! Which files beside the segments recovery can trust. A file is trusted if the batches or a second
//! file confirm it; otherwise it is rebuilt or ignored.

use std::collections::BTreeMap;

use super::RecoveryStart;
use crate::Log;
use crate::error::{OpenError, StorageError};
use crate::file_names::{LEADER_EPOCH_CHECKPOINT, PRODUCER_SNAPSHOT_SUFFIX, path_in};
use crate::index::OffsetEntry;
use crate::leader_epochs::LeaderEpochs;
use crate::segment::{Segment, TimestampOffset};
use klog_base::{LeaderEpoch, Offset};
use klog_record::BatchHeader;

impl Log {
    /// Compares the last entries of both indexes with the batches. Returns the position from which
    /// batches must be indexed again; `None` if the offset index is wrong.
    pub(super) fn resume_position(
        &self,
        segment: &mut Segment,
        last: OffsetEntry,
    ) -> Result<Option<u64>, StorageError> {
        let position = u64::from(last.position);
        let first = segment.scan(&self.files, 0)?.next().ok().flatten();
        let batch = segment.scan(&self.files, position)?.next().ok().flatten();
        let last_offset = segment.base + i64::from(last.relative_offset);
        if batch.is_none_or(|found| found.last_offset != last_offset) {
            return Ok(None);
        }
        segment.first_timestamp =
            first.and_then(|found| found.header).map(|header| header.max_timestamp);
        let last = segment.time_index.with(self.disk(), |entries| entries.last())?;
        let Some(last) = last else { return Ok(Some(0)) };
        let offset = segment.base + i64::from(last.relative_offset);
        segment.max_timestamp = TimestampOffset { timestamp: last.timestamp, offset };
        // Later batches may have larger timestamps, because the index may have lost entries.
        let holder = segment.find(&self.files, self.disk(), offset).ok().flatten();
        let holder = holder.filter(|found| found.has_max_timestamp(last.timestamp));
        Ok(holder.map(|found| found.position.min(position)))
    }

    /// A clean shutdown records the end of the log twice: as recovery point and in the name of a
    /// producer snapshot. If both agree and the log ends elsewhere, the log is not the one that was
    /// closed.
    pub(super) fn refuse_end_mismatch(&self, recovery: RecoveryStart) -> Result<(), OpenError> {
        let Some(closed_at) = recovery.recovery_point else { return Ok(()) };
        let snapshot = path_in(&self.folder, closed_at.get(), PRODUCER_SNAPSHOT_SUFFIX);
        let read = self.disk().read(&snapshot).map_err(StorageError::at("read", &snapshot))?;
        let last = self.segments.last().filter(|_| recovery.clean && read.is_some());
        let Some(last) = last else { return Ok(()) };
        let detail = format!(
            "the log ends at offset {}, but was closed at {closed_at} (to accept the log as it is: rm {})",
            self.end,
            snapshot.display()
        );
        Err(OpenError::Damaged {
            file: last.path().to_path_buf(),
            folder: self.folder.clone(),
            position: last.size,
            offset: self.end.min(closed_at),
            detail,
        })
    }

    /// Whether the leader epoch checkpoint confirms that the log starts at `start`. It is truncated
    /// before the log start checkpoint is written.
    pub(super) fn epochs_confirm_start(&self, start: Offset) -> Result<bool, OpenError> {
        let path = self.folder.join(LEADER_EPOCH_CHECKPOINT);
        let epochs = LeaderEpochs::load(path, self.disk())?;
        let newest = epochs.and_then(|epochs| epochs.entries().last().copied());
        Ok(newest.is_some_and(|(_, first)| first >= start))
    }

    /// Whether the batches confirm the leader epoch checkpoint. A single batch that contradicts it
    /// may have a flipped bit, which its check will find; two mean that the checkpoint is wrong.
    pub(super) fn epochs_match_batches(&self, epochs: &LeaderEpochs) -> bool {
        if self.end == self.start {
            return true;
        }
        let first = epochs.entries().first().map(|(_, first)| *first);
        if first.is_none_or(|first| first > self.start) {
            return false;
        }
        let mut contradicts = BTreeMap::new();
        let mut compare = |at: Offset| {
            let batch = self.header_at(at).filter(|header| header.base_offset <= at.get())?;
            let epoch = LeaderEpoch::from_wire(batch.partition_leader_epoch);
            contradicts.insert(batch.base_offset, epoch.is_some() && epoch != epochs.of(at));
            Some(batch)
        };
        for (_, first) in epochs.entries() {
            if let Some(batch) = compare((*first).max(self.start)) {
                compare(Offset::new(batch.last_offset().max(0)).plus(1));
            }
        }
        if let Some(batch) = compare(Offset::new(self.end.get() - 1)) {
            compare(Offset::new((batch.base_offset - 1).max(self.start.get())));
        }
        let wrong = contradicts.values().filter(|wrong| **wrong).count();
        wrong < 2 && wrong < contradicts.len().max(1)
    }

    /// The header of the batch that contains `offset`, or of the next one; `None` if no valid
    /// header is found.
    fn header_at(&self, offset: Offset) -> Option<BatchHeader> {
        let at = self.segments.partition_point(|segment| segment.base <= offset.get());
        let segment = &self.segments[at.checked_sub(1)?];
        segment.find(&self.files, self.disk(), offset.get()).ok().flatten()?.header
    }
}
