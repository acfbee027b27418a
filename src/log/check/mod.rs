//! Checks of data that was on disk before this start. Each byte is verified once, before it is
//! first served, because the disk may have changed it since it was written.
//!
//! A read that needs such data returns [`Read::CheckFirst`]. The caller releases the log's lock,
//! runs the [`SegmentCheck`], hands the result to [`Log::apply_check`], and reads again. A wrong
//! index is not damage: the check rebuilds it from the batches.

mod read_result;
mod txn_index;
mod unchecked_ranges;

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::Log;
use crate::error::{Damage, ReadError, StorageError};
use crate::index::TxnIndexEntry;
use crate::leader_epochs::LeaderEpochs;
use crate::scan::{ChecksumScan, HeaderScan, ScanError};
use crate::segment::{Segment, TimestampOffset};
use crate::truncation_count::SeenTruncations;
use klog_base::{Millis, Offset, quoted};
use klog_os::{Disk, DiskFile};
pub(crate) use read_result::Interrupt;
pub use read_result::Read;
use txn_index::TxnIndexClaim;
pub(crate) use unchecked_ranges::UncheckedRanges;

/// Smallest range of one check. The next fetch most likely continues where this one ends.
const READ_AHEAD: u64 = 1 << 20;
/// Largest range of one check, so that a check takes milliseconds.
const AT_A_TIME: u64 = 16 << 20;

/// A check that has to run before a read can continue. Holds the segment file open and needs no
/// lock.
#[derive(Debug)]
pub struct SegmentCheck {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) file: Arc<dyn DiskFile>,
    pub(super) path: Arc<Path>,
    pub(super) folder: PathBuf,
    pub(super) epochs: LeaderEpochs,
    pub(super) base: i64,
    pub(super) version: u32,
    /// All offsets of the segment are below this one.
    pub(super) next: i64,
    pub(super) is_sealed: bool,
    pub(super) size: u64,
    pub(super) from: u64,
    pub(super) up_to: u64,
    /// The last offset that the index gives for the batch at `from`.
    pub(super) entry: Option<i64>,
    pub(super) kind: CheckKind,
    pub(super) truncations: SeenTruncations,
}

#[derive(Clone, Debug)]
pub(super) enum CheckKind {
    Batches,
    Indexes { interval: u32 },
    MaxTimestamp { claimed: TimestampOffset },
    Markers { from: i64 },
    Replay(TxnIndexClaim),
}

/// The result of a [`SegmentCheck`]: the batches are valid, or an index is wrong.
#[derive(Debug)]
pub struct CheckResult {
    base: i64,
    version: u32,
    next: i64,
    /// The segment was sealed when the check began, so its last batch was covered.
    was_sealed: bool,
    outcome: CheckOutcome,
    truncations: SeenTruncations,
}

#[derive(Debug)]
pub(super) enum CheckOutcome {
    /// The log was truncated during the check.
    Outdated,
    Valid {
        from: u64,
        to: u64,
        end: i64,
    },
    MaxTimestamp,
    WrongIndex,
    Reindexed {
        to: u64,
        end: i64,
        fresh: Box<Segment>,
    },
    NoAborts {
        from: i64,
        last_stable_at_end: Option<i64>,
    },
    Aborts,
    Replayed {
        fresh: Option<Vec<TxnIndexEntry>>,
        last_stable_at_end: i64,
    },
}

impl SegmentCheck {
    /// Approximate number of bytes that the check reads: never more than the segment has.
    pub fn bytes(&self) -> u64 {
        match self.kind {
            CheckKind::MaxTimestamp { .. } | CheckKind::Markers { .. } | CheckKind::Replay(_) => 0,
            CheckKind::Batches | CheckKind::Indexes { .. } => {
                self.up_to.min(self.size).saturating_sub(self.from)
            }
        }
    }

    /// The segment file, and how often it was replaced before.
    pub fn segment(&self) -> (&Path, u32) {
        (&self.path, self.version)
    }

    /// Blocking. Call it without the log's lock.
    ///
    /// # Errors
    /// `Corrupt` where a batch differs from what was written; `Storage` for a failed read.
    pub fn run(&self) -> Result<CheckResult, ReadError> {
        let outcome = match &self.kind {
            CheckKind::Batches => self.batches(None),
            CheckKind::Indexes { interval } => self.batches(Some(*interval)),
            CheckKind::MaxTimestamp { claimed } => self.max_timestamp(*claimed),
            CheckKind::Markers { from } => self.markers(*from),
            CheckKind::Replay(claim) => self.replay(claim),
        };
        let outcome = match outcome {
            // A removed batch looks like damage.
            Err(_) if self.truncations.is_outdated() => CheckOutcome::Outdated,
            outcome => outcome?,
        };
        Ok(CheckResult {
            base: self.base,
            version: self.version,
            next: self.next,
            was_sealed: self.is_sealed,
            outcome,
            truncations: self.truncations.clone(),
        })
    }

    fn batches(&self, interval: Option<u32>) -> Result<CheckOutcome, ReadError> {
        let mut walk = ChecksumScan::new(&*self.file, self.from, self.size);
        let mut fresh = interval.map(|_| Box::new(Segment::empty(&self.folder, self.base)));
        let mut expected = if self.from == 0 { self.base } else { i64::MIN };
        let mut entry = self.entry;
        while walk.position() < self.up_to || entry.is_some() {
            let position = walk.position();
            let found = match walk.next() {
                Ok(Some(found)) => found,
                Ok(None) => break,
                Err(ScanError::Io(source)) if source.kind() == ErrorKind::UnexpectedEof => {
                    return Err(self.corrupt(position, expected, "the file ends early".into()));
                }
                Err(ScanError::Io(source)) => return Err(self.storage(source).into()),
                // The index entry is wrong: no batch begins there.
                Err(ScanError::Batch(_)) if position == self.from && entry.is_some() => {
                    return Ok(CheckOutcome::WrongIndex);
                }
                Err(ScanError::Batch(error)) => {
                    return Err(self.corrupt(position, expected, error.to_string()));
                }
            };
            let first = found.first_offset();
            if entry.is_some_and(|entry| found.last_offset > entry || first < self.base) {
                return Ok(CheckOutcome::WrongIndex);
            }
            entry = entry.filter(|entry| *entry != found.last_offset);
            let next = self.next.min(self.base + (1 << 31));
            if first < expected || found.last_offset < first || found.last_offset >= next {
                let detail = format!("found offsets {first} to {}", found.last_offset);
                return Err(self.corrupt(position, expected, detail));
            }
            if let Some(header) = &found.header {
                self.check_epoch(position, first, header.partition_leader_epoch)?;
            }
            if let (Some(fresh), Some(interval)) = (&mut fresh, interval) {
                fresh.note(position, found.size, found.summary(), interval);
            }
            expected = found.last_offset + 1;
        }
        if entry.is_some() {
            return Ok(CheckOutcome::WrongIndex);
        }
        // The checksum does not cover offsets. An offset that was shifted upwards contradicts the
        // next batch.
        let (to, after) = (walk.position(), walk.peek().map_err(|source| self.storage(source))?);
        if let Some(after) = after.filter(|after| *after < expected) {
            return Err(self.corrupt(to, expected, format!("found offset {after}")));
        }
        Ok(match fresh {
            Some(fresh) => CheckOutcome::Reindexed { to, end: expected, fresh },
            None => CheckOutcome::Valid { from: self.from, to, end: expected },
        })
    }

    /// The checksum does not cover the leader epoch either.
    fn check_epoch(&self, position: u64, first: i64, epoch: i32) -> Result<(), ReadError> {
        let known = self.epochs.of(Offset::new(first.max(0))).map(|epoch| epoch.get());
        match known {
            Some(known) if epoch != known && epoch != -1 => {
                let detail = format!("found leader epoch {epoch}, expected {known}");
                Err(self.corrupt(position, first, detail))
            }
            _ => Ok(()),
        }
    }

    /// Checks that the last entry of the time index belongs to the record with the largest
    /// timestamp.
    fn max_timestamp(&self, claimed: TimestampOffset) -> Result<CheckOutcome, ReadError> {
        let mut scan = HeaderScan::new(self.file.clone(), &self.path, self.from, self.size);
        let mut there = claimed.timestamp < 0;
        loop {
            let found = match scan.next() {
                Ok(Some(found)) => found,
                Ok(None) => break,
                Err(ReadError::Storage(error)) => return Err(error.into()),
                Err(_) => return Ok(CheckOutcome::WrongIndex),
            };
            let Some(header) = found.header else {
                there |= found.last_offset >= claimed.offset;
                continue;
            };
            if found.timestamp() > claimed.timestamp {
                return Ok(CheckOutcome::WrongIndex);
            }
            there |= found.timestamp() == claimed.timestamp
                && (header.base_offset..=found.last_offset).contains(&claimed.offset);
        }
        Ok(if there { CheckOutcome::MaxTimestamp } else { CheckOutcome::WrongIndex })
    }

    pub(super) fn corrupt(&self, position: u64, expected: i64, detail: String) -> ReadError {
        let offset = Offset::new(expected.max(self.base).max(0));
        ReadError::Corrupt(Damage { file: self.path.to_path_buf(), position, offset, detail })
    }

    pub(super) fn storage(&self, source: std::io::Error) -> StorageError {
        StorageError::at("read", &*self.path)(source)
    }
}

impl Log {
    /// Runs a read, and the checks that it needs first. Blocking, under the log's lock if it has
    /// one.
    pub fn read<T>(
        &mut self,
        read: impl Fn(&Log) -> Result<Read<T>, ReadError>,
    ) -> Result<T, ReadError> {
        loop {
            match read(self)? {
                Read::Data(data) => return Ok(data),
                Read::CheckFirst(check) => self.apply_check(check.run()?)?,
            }
        }
    }

    /// Applies the result of a check: clears the checked range, or replaces a wrong index.
    pub fn apply_check(&mut self, done: CheckResult) -> Result<(), ReadError> {
        if done.truncations.is_outdated() {
            return Ok(());
        }
        let found = self.segments.binary_search_by_key(&done.base, |segment| segment.base);
        // Retention may have deleted the segment in the meantime, or compaction replaced it.
        let same = |at: &usize| self.segments[*at].version == done.version;
        let Some(at) = found.ok().filter(same) else { return Ok(()) };
        let disk = self.os.disk.clone();
        let sealed = at + 1 < self.segments.len();
        let interval = self.config.index_interval_bytes;
        let segment = &mut self.segments[at];
        match done.outcome {
            CheckOutcome::Outdated => {}
            CheckOutcome::Valid { from, to, end } => {
                segment.unchecked.remove(from, to);
                self.log_missing_records(at, to, end);
            }
            CheckOutcome::MaxTimestamp => segment.max_timestamp_is_verified = true,
            CheckOutcome::WrongIndex => segment.index_is_bad = true,
            CheckOutcome::Aborts => segment.txn_index_state.needs_replay = true,
            CheckOutcome::NoAborts { from, last_stable_at_end } => {
                segment.txn_index_state.verified_from =
                    segment.txn_index_state.verified_from.min(from);
                if let Some(stable) = last_stable_at_end.filter(|_| done.was_sealed) {
                    segment.txn_index_state.last_stable_at_end = stable;
                }
            }
            CheckOutcome::Replayed { fresh, last_stable_at_end } => {
                let last_stable_at_end = done.was_sealed.then_some(last_stable_at_end);
                self.apply_txn_index_check(at, fresh, (done.next, last_stable_at_end))?;
            }
            CheckOutcome::Reindexed { to, end, mut fresh } => {
                let mut scan = segment.scan(&self.files, to)?;
                while let Some(found) = scan.next()? {
                    fresh.note(found.position, found.size, found.summary(), interval);
                }
                segment.unchecked.remove(0, to);
                segment.replace_indexes(*fresh);
                let file = segment.offset_index.path().display();
                tracing::warn!(partition = %self.partition, %file, "rebuilt a wrong index from its segment");
                if sealed {
                    segment.seal_recovered(&*disk)?;
                }
                self.log_missing_records(at, to, end);
            }
        }
        Ok(())
    }

    /// Logs an error if records are missing between this segment, which ends at offset `end`, and
    /// the next one. The remaining records are sound and are served. Compaction leaves such gaps
    /// too.
    fn log_missing_records(&self, at: usize, to: u64, end: i64) {
        let segment = &self.segments[at];
        let Some(next) = self.segments.get(at + 1).map(|next| next.base) else { return };
        let is_missing = to == segment.size && (segment.base..next).contains(&end);
        if !is_missing || self.config.compact || self.was_compacted || next <= self.start.get() {
            return;
        }
        let (file, up_to, folder) = (segment.path().display(), next - 1, quoted(&self.folder));
        tracing::error!(partition = %self.partition, %file, from = end, up_to,
            "records are missing: the file ends before the next segment begins, although this log was never compacted; \
             consumers skip them; if there is a copy of the missing segment, stop klog, restore it, and verify \
             the log: klog dump-segment --verify {folder}");
    }

    /// The next check of data from before this start; `None` once all of it is checked.
    ///
    /// # Errors
    /// `Damaged` where damage shows at once; `Storage` for a failed read.
    pub fn next_check(&self) -> Result<Option<SegmentCheck>, ReadError> {
        for (at, segment) in self.segments.iter().enumerate() {
            if segment.index_is_bad {
                return Ok(Some(self.rebuild_check(at)?));
            }
            if let Some((start, _)) = segment.unchecked.from(0) {
                return Ok(Some(self.batch_check(at, start, READ_AHEAD)?));
            }
            if !segment.max_timestamp_is_verified {
                return Ok(Some(self.max_timestamp_check(at)?));
            }
            if segment.txn_index_state.verified_from > segment.base {
                return self.txn_index_check(at, segment.base).map(Some);
            }
        }
        Ok(None)
    }

    /// Runs all checks of data from before this start. Blocking.
    ///
    /// # Errors
    /// `Corrupt` where a batch differs from what was written; `Storage` for a failed read.
    pub fn check_all(&mut self) -> Result<(), ReadError> {
        while let Some(check) = self.next_check()? {
            self.apply_check(check.run()?)?;
        }
        Ok(())
    }

    /// The check that must run before retention may delete the first segment because of its age.
    pub fn check_before_retention(
        &self,
        now: Millis,
    ) -> Result<Option<SegmentCheck>, StorageError> {
        let first = &self.segments[0];
        if first.max_timestamp_is_verified || self.expired(first, now)?.is_none() {
            return Ok(None);
        }
        self.max_timestamp_check(0).map(Some)
    }

    /// Interrupts a read unless the batches from `offset` on are checked, up to `budget` bytes.
    pub(super) fn require_checked(
        &self,
        at: usize,
        offset: i64,
        budget: usize,
    ) -> Result<(), Interrupt> {
        let segment = &self.segments[at];
        let near =
            segment.lookup(self.disk(), offset)?.map_or(0, |entry| u64::from(entry.position));
        let Some((start, _)) = segment.unchecked.from(near) else { return Ok(()) };
        // Without a checked batch after the index entry there is nothing to find, and the entry
        // would look wrong.
        let begin = match start > near {
            true => segment
                .find_below(&self.files, self.disk(), offset, start)
                .map_err(|error| self.bad_index(at, error))?,
            false => None,
        };
        let wanted = match begin {
            Some(found) => found.position.saturating_add(budget.max(found.size) as u64),
            None => start.saturating_add(budget as u64),
        };
        if begin.is_some() && wanted.min(segment.size) <= start {
            return Ok(());
        }
        Err(self.batch_check(at, start, wanted - start)?.into())
    }

    /// Turns `BadIndex` into a check that rebuilds the index.
    pub(super) fn bad_index(&self, at: usize, error: ReadError) -> Interrupt {
        match error {
            ReadError::BadIndex { .. } => {
                self.rebuild_check(at).map_or_else(Interrupt::from, Interrupt::from)
            }
            other => other.into(),
        }
    }

    /// A check of about `bytes` from `start`, the first unchecked position. It begins at the index
    /// entry before `start`, and also verifies that entry.
    pub(super) fn batch_check(
        &self,
        at: usize,
        start: u64,
        bytes: u64,
    ) -> Result<SegmentCheck, StorageError> {
        let segment = &self.segments[at];
        if segment.index_is_bad {
            return self.rebuild_check(at);
        }
        let entry = segment.offset_index.with(self.disk(), |entries| {
            entries.last_where(|entry| u64::from(entry.position) <= start)
        })?;
        let up_to = start + bytes.clamp(READ_AHEAD, AT_A_TIME);
        let check = self.new_check(at, CheckKind::Batches)?;
        Ok(match entry {
            None => SegmentCheck { up_to, ..check },
            Some(entry) => {
                let last = segment.base + i64::from(entry.relative_offset);
                SegmentCheck { from: u64::from(entry.position), up_to, entry: Some(last), ..check }
            }
        })
    }

    fn rebuild_check(&self, at: usize) -> Result<SegmentCheck, StorageError> {
        self.new_check(at, CheckKind::Indexes { interval: self.config.index_interval_bytes })
    }

    /// A check of the largest timestamp that the time index of a segment gives.
    pub(super) fn max_timestamp_check(&self, at: usize) -> Result<SegmentCheck, StorageError> {
        let segment = &self.segments[at];
        if segment.index_is_bad {
            return self.rebuild_check(at);
        }
        let claimed = segment.max_timestamp;
        let near = match claimed.timestamp {
            ..0 => None,
            _ => segment.lookup(self.disk(), claimed.offset)?,
        };
        let from = near.map_or(0, |entry| u64::from(entry.position));
        Ok(SegmentCheck { from, ..self.new_check(at, CheckKind::MaxTimestamp { claimed })? })
    }

    pub(super) fn new_check(
        &self,
        at: usize,
        kind: CheckKind,
    ) -> Result<SegmentCheck, StorageError> {
        let segment = &self.segments[at];
        Ok(SegmentCheck {
            disk: self.os.disk.clone(),
            is_sealed: at + 1 < self.segments.len(),
            // The checks after a start visit all segments, and most are not read soon.
            file: self.files.get_once(segment.path())?,
            path: segment.path().clone(),
            folder: self.folder.clone(),
            epochs: self.epochs.clone(),
            base: segment.base,
            version: segment.version,
            next: self.segments.get(at + 1).map_or(self.end.get(), |next| next.base),
            size: segment.size,
            from: 0,
            up_to: segment.size,
            entry: None,
            kind,
            truncations: self.truncations.seen(),
        })
    }
}
