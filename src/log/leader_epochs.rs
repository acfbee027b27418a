//! The leader epoch checkpoint: the first offset of each leader epoch (KIP-101).

use std::path::{Path, PathBuf};

use super::Log;
use super::checkpoint_file::{self, Checkpoint};
use super::error::StorageError;
use klog_base::{LeaderEpoch, Offset};
use klog_os::Disk;

/// Reads a checkpoint without checking the order of its entries.
pub fn read(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Checkpoint<Vec<(LeaderEpoch, Offset)>>, StorageError> {
    checkpoint_file::read(disk, path, |line| {
        let (epoch, start) = line.split_once(' ')?;
        Some((
            LeaderEpoch::from_wire(epoch.parse().ok()?)?,
            Offset::from_wire(start.parse().ok()?)?,
        ))
    })
}

/// The first offset of each leader epoch, in ascending order of both. The last epoch may have no
/// records yet.
#[derive(Clone, Debug)]
pub struct LeaderEpochs {
    path: PathBuf,
    entries: Vec<(LeaderEpoch, Offset)>,
    file: FileState,
}

/// Whether the checkpoint file has the entries in memory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum FileState {
    Current,
    /// An epoch has begun at offset 0, and the file has no entries. It is written with the first
    /// record.
    Awaited,
    /// The file has entries that were removed since, because it could not be written.
    Outdated,
}

impl LeaderEpochs {
    pub fn empty(path: PathBuf) -> LeaderEpochs {
        LeaderEpochs { path, entries: Vec::new(), file: FileState::Current }
    }

    /// Reads the checkpoint. `None` if it is missing or damaged and has to be rebuilt from the
    /// batches.
    pub fn load(path: PathBuf, disk: &dyn Disk) -> Result<Option<LeaderEpochs>, StorageError> {
        let Checkpoint::Read(entries) = read(disk, &path)? else { return Ok(None) };
        let ascending =
            entries.windows(2).all(|pair| pair[0].0 < pair[1].0 && pair[0].1 <= pair[1].1);
        Ok(ascending.then_some(LeaderEpochs { path, entries, file: FileState::Current }))
    }

    /// Writes the checkpoint durably. After a failure, the next record of any epoch waits for it.
    pub fn save(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.file = FileState::Outdated;
        checkpoint_file::write(disk, &self.path, self.lines())?;
        self.file = FileState::Current;
        Ok(())
    }

    /// Writes the checkpoint without a sync. If a power cut damages it, recovery notices and
    /// rebuilds it.
    fn save_unsynced(&mut self, disk: &dyn Disk) -> Result<(), StorageError> {
        self.file = FileState::Outdated;
        checkpoint_file::write_unsynced(disk, &self.path, self.lines())?;
        self.file = FileState::Current;
        Ok(())
    }

    fn lines(&self) -> impl Iterator<Item = String> {
        self.entries.iter().map(|(epoch, start)| format!("{epoch} {start}"))
    }

    /// Call this after the folder of the checkpoint was renamed.
    pub fn set_path(&mut self, path: PathBuf) {
        self.path = path;
    }

    /// Takes the entries of the same log in another folder, durably.
    pub fn copy(&mut self, other: &LeaderEpochs, disk: &dyn Disk) -> Result<(), StorageError> {
        if self.entries == other.entries {
            return Ok(());
        }
        self.entries.clone_from(&other.entries);
        self.save(disk)
    }

    /// Adds the entries of the records before the log, durably.
    pub fn prepend(&mut self, older: &LeaderEpochs, disk: &dyn Disk) -> Result<(), StorageError> {
        self.entries.retain(|(epoch, _)| Some(*epoch) > older.latest());
        self.entries.splice(..0, older.entries.iter().copied());
        self.save(disk)
    }

    /// Adds `epoch` if it is new. Returns whether it is. An epoch without records makes way, so
    /// that elections alone do not fill the checkpoint.
    pub fn note(&mut self, epoch: LeaderEpoch, start: Offset) -> bool {
        if self.latest() == Some(epoch) {
            return false;
        }
        self.truncate_from_end(start);
        let new = self.latest() < Some(epoch);
        if new {
            self.entries.push((epoch, start));
        }
        new
    }

    pub fn latest(&self) -> Option<LeaderEpoch> {
        self.entries.last().map(|(epoch, _)| *epoch)
    }

    pub fn entries(&self) -> &[(LeaderEpoch, Offset)] {
        &self.entries
    }

    /// The epoch of the record at `offset`.
    pub fn of(&self, offset: Offset) -> Option<LeaderEpoch> {
        let after = self.entries.partition_point(|(_, start)| *start <= offset);
        after.checked_sub(1).map(|at| self.entries[at].0)
    }

    /// The largest epoch up to `wanted`, with its end offset. `end` is the log end offset.
    ///
    /// An epoch below all known ones ends where the first one begins (KIP-279).
    pub fn end_of(&self, wanted: LeaderEpoch, end: Offset) -> Option<(LeaderEpoch, Offset)> {
        let after = self.entries.partition_point(|(epoch, _)| *epoch <= wanted);
        match after.checked_sub(1) {
            _ if self.latest() == Some(wanted) => Some((wanted, end)),
            Some(_) if after == self.entries.len() => None,
            Some(at) => Some((self.entries[at].0, self.entries[after].1)),
            None => self.entries.first().map(|(_, start)| (wanted, *start)),
        }
    }

    /// Removes the epochs that begin at or above `end`. Returns whether there were any.
    pub fn truncate_from_end(&mut self, end: Offset) -> bool {
        let before = self.entries.len();
        self.entries.retain(|(_, start)| *start < end);
        let changed = before != self.entries.len();
        if changed {
            self.file = match self.file {
                FileState::Awaited => FileState::Current,
                FileState::Current | FileState::Outdated => FileState::Outdated,
            };
        }
        changed
    }

    /// Removes the epochs below `start`. The epoch that contains `start` then begins there.
    pub fn truncate_from_start(&mut self, start: Offset) {
        let after = self.entries.partition_point(|(_, first)| *first <= start);
        if let Some(at) = after.checked_sub(1) {
            self.entries.drain(..at);
            self.entries[0].1 = start;
        }
    }
}

impl Log {
    /// The newest leader epoch. It may have no records yet.
    pub fn latest_epoch(&self) -> Option<LeaderEpoch> {
        self.epochs.latest()
    }

    /// Whether the checkpoint lacks a change of the epochs, because it could not be written.
    pub fn has_unsaved_epochs(&self) -> bool {
        self.epochs.file == FileState::Outdated
    }

    /// The leader epoch of the record at `offset`.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epochs.of(offset)
    }

    /// The largest epoch up to `wanted`, with its end offset (KIP-101, KIP-279). `None` if `wanted`
    /// is above all known epochs.
    pub fn epoch_end(&self, wanted: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        self.epochs.end_of(wanted, self.end)
    }

    /// Begins the epoch of a new leader at the end of the log, durably and before its first record.
    /// Otherwise the leader would not know where the previous epoch ends, and could not tell a
    /// follower with other records of that epoch where to truncate.
    ///
    /// At offset 0 there is no previous epoch. The new one waits for its first record, so that
    /// thousands of empty partitions need no sync. It also waits on a full disk, so that the leader
    /// serves reads.
    ///
    /// # Errors
    /// The epoch has not begun.
    pub fn begin_epoch(&mut self, epoch: LeaderEpoch) -> Result<(), StorageError> {
        if self.epochs.latest() > Some(epoch) || !self.epochs.note(epoch, self.end) {
            return Ok(());
        }
        if self.end == Offset::ZERO && self.epochs.file == FileState::Current {
            self.epochs.file = FileState::Awaited;
            return Ok(());
        }
        match self.save_new_epochs(self.end) {
            Err(error) if error.is_no_room() && !self.offline => {
                self.epochs.note(epoch, self.end);
                Ok(())
            }
            saved => saved,
        }
    }

    /// Adds the epoch of a record that will be written at `start`. A new epoch is durable before
    /// its first record. The first epoch of a log waits for the first flush, because recovery finds
    /// it in the batches.
    pub(super) fn note_epoch(
        &mut self,
        epoch: LeaderEpoch,
        start: Offset,
    ) -> Result<(), StorageError> {
        let was_empty = self.epochs.entries.is_empty();
        let is_new = self.epochs.note(epoch, start);
        self.save_noted_epochs(is_new, was_empty && start == Offset::ZERO, start)
    }

    /// Saves the epochs of records that will be written from `start` on, if necessary.
    #[inline]
    pub(super) fn save_noted_epochs(
        &mut self,
        is_new: bool,
        is_first: bool,
        start: Offset,
    ) -> Result<(), StorageError> {
        match self.epochs.file {
            FileState::Current if !is_new => Ok(()),
            FileState::Current if is_first => self.save_first_epoch(),
            FileState::Awaited if !is_new => self.save_first_epoch(),
            _ if is_new => self.save_new_epochs(start),
            // An epoch that began on a full disk stays in memory.
            _ => self.sync_undone_write().and_then(|()| self.epochs.save(&*self.os.disk)),
        }
    }

    fn save_first_epoch(&mut self) -> Result<(), StorageError> {
        self.unsynced_names.change_whole();
        let saved = self.epochs.save_unsynced(&*self.os.disk);
        saved.inspect_err(|_| {
            self.epochs.truncate_from_end(Offset::ZERO);
        })
    }

    /// Saves the epochs. If that fails, forgets those that begin at or above `start`.
    fn save_new_epochs(&mut self, start: Offset) -> Result<(), StorageError> {
        let saved = self.sync_undone_write().and_then(|()| self.epochs.save(&*self.os.disk));
        saved.inspect_err(|_| {
            self.epochs.truncate_from_end(start);
        })
    }

    /// Otherwise a power cut could bring back the batches of a failed write, and they would count
    /// to an epoch that began at their offset later.
    fn sync_undone_write(&mut self) -> Result<(), StorageError> {
        if !self.has_undone_write {
            return Ok(());
        }
        let synced = self.plan_above(self.recovery_point.get())?.run();
        self.offline |= synced.is_err();
        self.has_undone_write = synced.is_err();
        synced
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn epochs(entries: &[(i32, i64)]) -> LeaderEpochs {
        let mut epochs = LeaderEpochs::empty(PathBuf::new());
        for (epoch, start) in entries {
            epochs.note(LeaderEpoch::new(*epoch), Offset::new(*start));
        }
        epochs
    }

    fn end_of(epochs: &LeaderEpochs, wanted: i32) -> Option<(i32, i64)> {
        let found = epochs.end_of(LeaderEpoch::new(wanted), Offset::new(100));
        found.map(|(epoch, end)| (epoch.get(), end.get()))
    }

    #[test]
    fn epoch_ends_at_the_next_one_or_at_the_log_end() {
        let epochs = epochs(&[(1, 10), (3, 40), (4, 60)]);
        assert_eq!(end_of(&epochs, 1), Some((1, 40)));
        assert_eq!(end_of(&epochs, 2), Some((1, 40)));
        assert_eq!(end_of(&epochs, 3), Some((3, 60)));
        assert_eq!(end_of(&epochs, 4), Some((4, 100)));
        assert_eq!(end_of(&epochs, 5), None);
        assert_eq!(end_of(&epochs, 0), Some((0, 10)));
    }

    #[test]
    fn truncation_from_start_keeps_the_current_epoch() {
        let mut epochs = epochs(&[(1, 10), (3, 40), (4, 60)]);
        epochs.truncate_from_start(Offset::new(50));
        assert_eq!(
            epochs.entries,
            [(LeaderEpoch::new(3), Offset::new(50)), (LeaderEpoch::new(4), Offset::new(60))]
        );
        epochs.truncate_from_start(Offset::new(50));
        assert_eq!(epochs.of(Offset::new(55)), Some(LeaderEpoch::new(3)));
    }
}
