//! Appending batches. One system call per batch; the cost does not depend on the number of records.

use std::io::IoSlice;
use std::path::Path;

use super::Log;
use super::error::{AppendError, StorageError};
use super::file_names::{PRODUCER_SNAPSHOT_SUFFIX, path_in};
use super::producer::{VerificationGuard, first_offset, snapshot};
use super::segment::{BatchSummary, Segment};
use klog_base::{LeaderEpoch, Millis, Offset};
use klog_config::TopicConfig;
use klog_record::{Batch, Checked, HEADER_LEN, Stamp};

/// Offsets that a batch was given.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppendInfo {
    pub base_offset: Offset,
    pub last_offset: Offset,
    /// The broker's clock, if `message.timestamp.type` is `LogAppendTime`.
    pub log_append_time: Option<Millis>,
    /// The producer had sent the batch before, and nothing was written.
    pub duplicate: bool,
}

/// Batches that are about to be written to the active segment.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Unwritten {
    pub bytes: u64,
    pub first_timestamp: Option<i64>,
}

impl Log {
    /// Appends a produced batch to the page cache, as the leader: the batch gets its offsets here.
    ///
    /// The batch has passed [`validate_produced`](klog_record::validate_produced). A
    /// transactional batch is accepted only while its transaction is open; the first one goes
    /// through [`Log::begin_verification`]. A failed write is undone. If that fails too, the log
    /// goes offline.
    ///
    /// # Errors
    /// See [`AppendError`]; nothing was appended.
    pub fn append(
        &mut self,
        batch: &Batch,
        checked: &Checked,
        epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<AppendInfo, AppendError> {
        self.append_guarded(batch, checked, (epoch, now), None)
    }

    /// Appends a batch that may be the first of its transaction, after the coordinator has
    /// confirmed that the partition belongs to the transaction.
    ///
    /// # Errors
    /// `GuardVoid` if the transaction may have ended in the meantime; others as [`Log::append`].
    pub fn append_verified(
        &mut self,
        batch: &Batch,
        checked: &Checked,
        epoch: LeaderEpoch,
        now: Millis,
        guard: VerificationGuard,
    ) -> Result<AppendInfo, AppendError> {
        self.append_guarded(batch, checked, (epoch, now), Some(guard))
    }

    fn append_guarded(
        &mut self,
        batch: &Batch,
        checked: &Checked,
        (epoch, now): (LeaderEpoch, Millis),
        guard: Option<VerificationGuard>,
    ) -> Result<AppendInfo, AppendError> {
        self.require_online()?;
        let header = batch.header();
        if let Some(known) = self.producers.duplicate(header) {
            return Ok(AppendInfo {
                base_offset: first_offset(&known),
                last_offset: Offset::new(known.last_offset.max(0)),
                log_append_time: self.config.log_append_time.then_some(now),
                duplicate: true,
            });
        }
        self.check_producer(header, guard)?;
        let (placed, timestamp) = self.write_batch(batch, checked.max_timestamp, epoch, now)?;
        self.producers.note(header, placed.base_offset.get(), timestamp);
        if header.is_transactional() {
            self.verifications.appended(header);
        }
        self.assert_invariants();
        Ok(placed)
    }

    pub(super) fn require_online(&self) -> Result<(), AppendError> {
        match self.offline {
            true => Err(AppendError::Offline { partition: self.partition.to_string() }),
            false => Ok(()),
        }
    }

    /// Writes a batch at the end of the log. Also returns its largest timestamp.
    pub(super) fn write_batch(
        &mut self,
        batch: &Batch,
        max_timestamp: Millis,
        epoch: LeaderEpoch,
        now: Millis,
    ) -> Result<(AppendInfo, i64), AppendError> {
        let log_append_time = self.config.log_append_time.then_some(now);
        let base_offset = self.end;
        let last_offset = base_offset.plus(i64::from(batch.header().last_offset_delta));
        let timestamp = log_append_time.unwrap_or(max_timestamp).0;
        let stamp = Stamp { base_offset, leader_epoch: epoch, log_append_time, max_timestamp };
        let size = batch.size_in_bytes();
        self.roll_for(size, last_offset, timestamp, now)?;
        self.note_epoch(epoch, base_offset)?;
        let mut header = batch.header_bytes();
        let payload = &batch.bytes()[HEADER_LEN..];
        stamp.apply(&mut header, payload);
        let appended = BatchSummary { last_offset: last_offset.get(), timestamp };
        let parts = &mut [IoSlice::new(&header), IoSlice::new(payload)];
        self.write_to_active(parts, [(size, appended)].into_iter())?;
        self.end = last_offset.plus(1);
        self.appended_bytes += size as u64;
        Ok((AppendInfo { base_offset, last_offset, log_append_time, duplicate: false }, timestamp))
    }

    /// Writes batches of these sizes to the active segment, with one system call.
    pub(super) fn write_to_active(
        &mut self,
        parts: &mut [IoSlice<'_>],
        appended: impl Iterator<Item = (usize, BatchSummary)>,
    ) -> Result<(), StorageError> {
        let files = self.files.clone();
        let interval = self.config.index_interval_bytes;
        if self.active().size == 0 {
            // The write may create the segment file.
            self.unsynced_names.change();
        }
        self.active().append(&files, parts, appended, interval).map_err(|(error, kept)| {
            self.offline |= kept;
            self.has_undone_write = true;
            error
        })
    }

    /// Rolls the active segment if the next batch does not fit into it.
    fn roll_for(
        &mut self,
        size: usize,
        last_offset: Offset,
        timestamp: i64,
        now: Millis,
    ) -> Result<(), AppendError> {
        let limit = u64::from(self.config.segment_bytes);
        if size as u64 > limit {
            return Err(AppendError::TooLarge { size, segment_bytes: self.config.segment_bytes });
        }
        let appended = BatchSummary { last_offset: last_offset.get(), timestamp };
        if self.is_roll_due((size, appended), Unwritten::default(), now) {
            self.roll()?;
        }
        Ok(())
    }

    /// Whether a batch of this size belongs into a new segment. `before` describes batches that will
    /// be written to the active segment first.
    #[inline]
    pub(super) fn is_roll_due(
        &mut self,
        (size, batch): (usize, BatchSummary),
        before: Unwritten,
        now: Millis,
    ) -> bool {
        let limit = u64::from(self.config.segment_bytes);
        let index_room = (self.config.segment_index_bytes as usize).saturating_sub(8);
        let oldest_ms = self.max_segment_ms().saturating_sub(self.jitter_ms);
        let active = self.active();
        let active_size = active.size + before.bytes;
        let full = active_size + size as u64 > limit
            || batch.last_offset - active.base > i64::from(i32::MAX)
            || active.offset_index.live_bytes() >= index_room
            || active.time_index.live_bytes() >= index_room;
        let begun = *active.first_append.get_or_insert(now);
        // As Kafka's `LogSegment.timeWaitedForRoll`: a record's timestamp is compared with a
        // record's, the clock with the clock.
        let age = match active.first_timestamp.or(before.first_timestamp) {
            Some(first) if first >= 0 => batch.timestamp.saturating_sub(first),
            _ => now.0.saturating_sub(begun.0),
        };
        active_size > 0 && (full || age > oldest_ms)
    }

    /// The age at which the active segment rolls. Compaction skips the active segment, so
    /// `max.compaction.lag.ms` limits its age too.
    fn max_segment_ms(&self) -> i64 {
        let TopicConfig { compact, segment_ms, max_compaction_lag_ms, .. } = *self.config;
        if compact { segment_ms.min(max_compaction_lag_ms) } else { segment_ms }
    }

    /// Seals the active segment, unless it is empty, and begins a new one at the end of the log.
    ///
    /// The producer that triggered the roll does not wait for the disk, except to sync file names
    /// that no flush has covered. The next flush plan makes the sealed segment durable.
    ///
    /// A compacted log is synced here. If a power cut shortened one of its segments, the gap would
    /// look like compacted records; and without the newest snapshot, a transaction whose marker was
    /// compacted away would be open again.
    ///
    /// # Errors
    /// The active segment stays active, and the roll can be repeated. After a failed fsync the log
    /// is offline.
    pub fn roll(&mut self) -> Result<(), StorageError> {
        // After a failed truncation, memory and files differ, and a producer snapshot would hold
        // batches that the log does not have.
        if self.offline {
            let offline = std::io::Error::other("the log is offline");
            return Err(StorageError::at("roll", &self.folder)(offline));
        }
        if self.active().size == 0 { Ok(()) } else { self.roll_to(self.end) }
    }

    /// Like [`Log::roll`], with the base offset of the new segment, which no record precedes.
    pub(super) fn roll_to(&mut self, base: Offset) -> Result<(), StorageError> {
        klog_os::event_loops::aside(|| self.replace_active(base))
    }

    fn replace_active(&mut self, base: Offset) -> Result<(), StorageError> {
        let disk = self.os.disk.clone();
        self.sync_older_names()?;
        self.active().finish(&*disk)?;
        if self.config.compact {
            self.sync_active()?;
        }
        self.unsynced_names.change();
        let snapshot = path_in(&self.folder, base.get(), PRODUCER_SNAPSHOT_SUFFIX);
        let segment = self.make_next(base, &snapshot).inspect_err(|_| {
            // No later flush would make this snapshot durable.
            drop(disk.remove_if_there(&snapshot));
        })?;
        // The last step, because each step before it may fail on a full disk, and the active
        // segment must still accept batches then.
        self.active().txn_index_state.last_stable_at_end =
            self.producers.first_open().unwrap_or(base.get());
        self.active().seal();
        self.segments.push(segment);
        self.end = base;
        self.jitter_ms = self.draw_jitter();
        Ok(())
    }

    /// Without this sync a power cut could keep a newer segment and lose the older ones, and the
    /// log would seem to begin at the newer one. There is nothing to sync unless segments fill up
    /// faster than flushes run.
    fn sync_older_names(&mut self) -> Result<(), StorageError> {
        let synced = self.sync_names();
        self.offline |= synced.is_err();
        synced
    }

    fn make_next(&self, base: Offset, snapshot: &Path) -> Result<Segment, StorageError> {
        match self.config.compact {
            true => snapshot::write(self.disk(), snapshot, &self.producers)?,
            false => snapshot::write_unsynced(self.disk(), snapshot, &self.producers)?,
        }
        let segment = Segment::empty(&self.folder, base.get());
        segment.file(&self.files)?;
        Ok(segment)
    }

    /// Syncs the batches and indexes of the active segment, which stays active. Also removes
    /// remains of a failed write.
    pub(super) fn sync_active(&mut self) -> Result<(), StorageError> {
        let (disk, files) = (self.os.disk.clone(), self.files.clone());
        let metrics = self.metrics.clone();
        let synced = metrics.sync(|| self.active().sync(&files, &*disk));
        self.offline |= synced.is_err();
        synced
    }

    /// A random part of `segment.jitter.ms`.
    pub(super) fn draw_jitter(&self) -> i64 {
        let most = self.config.segment_jitter_ms.min(self.max_segment_ms()).max(0);
        if most == 0 {
            return 0;
        }
        let mut bytes = [0; 8];
        self.os.entropy.fill(&mut bytes);
        (u64::from_be_bytes(bytes) % most as u64) as i64
    }
}
