//! Loading leader epochs and producer states, or rebuilding them from the batches.

use std::path::PathBuf;

use super::RecoveryReport;
use crate::Log;
use crate::error::{Damage, OpenError, ReadError, StorageError};
use crate::file_names::{LEADER_EPOCH_CHECKPOINT, PRODUCER_SNAPSHOT_SUFFIX, path_in};
use crate::leader_epochs::LeaderEpochs;
use crate::producer::snapshot;
use crate::segment::Segment;
use klog_base::{LeaderEpoch, Offset};
use klog_record::BatchHeader;

impl Log {
    pub(super) fn load_epochs(&mut self, recovered: &mut RecoveryReport) -> Result<(), OpenError> {
        let disk = self.os.disk.clone();
        let path = self.folder.join(LEADER_EPOCH_CHECKPOINT);
        let mut changed = false;
        let found = LeaderEpochs::load(path.clone(), &*disk)?;
        let newest = found.as_ref().and_then(|epochs| epochs.entries().last().copied());
        // Each deletion cuts the epochs to the new start.
        let oldest = found.as_ref().and_then(|epochs| epochs.entries().first());
        recovered.missing_from =
            oldest.map(|(_, start)| *start).filter(|start| *start < self.start);
        match found {
            Some(epochs) if self.epochs_match_batches(&epochs) => self.epochs = epochs,
            _ => {
                changed = self.end > self.start;
                if changed {
                    recovered.rebuilt.push(path.clone());
                }
                self.epochs = LeaderEpochs::empty(path);
                let mut epochs =
                    std::mem::replace(&mut self.epochs, LeaderEpochs::empty(PathBuf::new()));
                // Records that compaction has removed count to the epoch of the next batch, as in a
                // follower's log.
                let mut end = self.start;
                let noted = self.for_each_batch(end.get(), self.end.get(), |_, found| {
                    let epoch = found.header.map(|header| header.partition_leader_epoch);
                    if let Some(epoch) = epoch.and_then(LeaderEpoch::from_wire) {
                        epochs.note(epoch, end);
                    }
                    end = Offset::new(found.last_offset.max(0)).plus(1);
                    Ok(())
                });
                noted.map_err(|(segment, error)| self.unreadable(segment, error))?;
                self.epochs = epochs;
            }
        }
        changed |= self.epochs.truncate_from_end(self.end.plus(1));
        // The newest epoch may have no records yet, or a power cut has removed them all.
        if let Some((epoch, _)) = newest.filter(|(_, start)| *start >= self.end) {
            changed |= self.epochs.note(epoch, self.end);
        }
        if changed {
            self.epochs.save(&*disk)?;
        }
        Ok(())
    }

    /// Loads the newest snapshot within the log, then replays all later batches. Batches below the
    /// log start offset count too: a marker among them ends a transaction that is open in the
    /// snapshot.
    pub(super) fn load_producers(&mut self) -> Result<(), OpenError> {
        let disk = self.os.disk.clone();
        let reach = self.segments[0].base..=self.end.get();
        let (mut from, mut is_found) = (*reach.start(), false);
        for offset in self.snapshots()?.into_iter().rev() {
            let path = path_in(&self.folder, offset, PRODUCER_SNAPSHOT_SUFFIX);
            let is_near = reach.contains(&offset);
            if is_near && is_found {
                continue;
            }
            let known = if is_near { snapshot::read(&*disk, &path)? } else { None };
            if let Some(producers) = known {
                (self.producers, from, is_found) = (producers, offset, true);
                continue;
            }
            // Delete snapshots that are unreadable or outside of this log. One above its end could
            // later be mistaken for a valid one; one below the first segment lacks the batches in
            // between.
            disk.remove_file(&path).map_err(StorageError::at("remove", &path))?;
            self.unsynced_names.change();
        }
        let mut producers = std::mem::take(&mut self.producers);
        let lone = producers.ids_with_one_batch();
        let mut recall = |header: &BatchHeader| {
            if lone.contains(&header.producer_id) {
                producers.restore_earlier_batch(header);
            }
        };
        if !lone.is_empty()
            && let Err(error) = self.scan_recent_batches(from, &mut recall)
        {
            // A later read reports the damage in full.
            tracing::debug!(partition = %self.partition, %error, "cannot read all recent batches of producers");
        }
        let end = self.end.get();
        let replayed =
            self.for_each_batch(from, end, |scan, found| producers.replay(scan, found).map(drop));
        replayed.map_err(|(segment, error)| self.unreadable(segment, error))?;
        self.producers = producers;
        Ok(())
    }

    /// Rewrites snapshots that can be read but may not be on disk, although the next fsync
    /// succeeds.
    pub(super) fn renew_snapshots(&self, from: i64) -> Result<(), StorageError> {
        for offset in self.snapshots()?.into_iter().filter(|offset| *offset >= from) {
            let path = path_in(&self.folder, offset, PRODUCER_SNAPSHOT_SUFFIX);
            let bytes = self.disk().read(&path).map_err(StorageError::at("read", &path))?;
            let bytes = bytes.unwrap_or_default();
            self.disk().replace(&path, &bytes).map_err(StorageError::at("write", &path))?;
        }
        Ok(())
    }

    fn unreadable(&self, segment: &Segment, error: ReadError) -> OpenError {
        match error {
            ReadError::Storage(error) => error.into(),
            ReadError::Corrupt(Damage { file, position, offset, detail }) => {
                OpenError::Damaged { file, folder: self.folder.clone(), position, offset, detail }
            }
            ReadError::Damaged { file, position, source } => OpenError::Damaged {
                file,
                folder: self.folder.clone(),
                position,
                offset: Offset::new(segment.base),
                detail: source.to_string(),
            },
            ReadError::OutOfRange { .. } | ReadError::BadIndex { .. } => OpenError::Damaged {
                file: segment.path().to_path_buf(),
                folder: self.folder.clone(),
                position: 0,
                offset: Offset::new(segment.base),
                detail: error.to_string(),
            },
        }
    }
}
