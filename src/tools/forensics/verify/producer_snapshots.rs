//! Replays the batches of a log and checks producer snapshots and transaction indexes against the
//! result.

use klog_log::file_names::{PRODUCER_SNAPSHOT_SUFFIX, TXN_INDEX_SUFFIX};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::segment::open_if_there;
use super::segment_report::SegmentReport;
use super::txn_index::check_index;
use crate::finding::{FindingKind, Findings};
use crate::offset_order::SegmentBounds;
use crate::ordered_batches::{for_each_ordered_batch, note};
use klog_log::{ProducerStateEntry, ProducerStates, StorageError, path_in, read_producer_snapshot};
use klog_os::{Disk, OpenMode};

/// Facts that decide which differences are errors.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogState {
    /// Compaction may have removed batches.
    pub compacted: bool,
    /// Damaged batches before this point may have changed the producer state.
    pub damaged: bool,
    /// All transactions that were open at the start of the log are known.
    pub knows_open_txns: bool,
    /// Batches below are deleted, so a transaction that began there may be missing or incomplete.
    pub log_start: i64,
    /// True after a clean shutdown: all state was written to disk.
    pub clean: bool,
}

pub(crate) struct ProducerCheck<'a> {
    pub disk: &'a dyn Disk,
    pub folder: &'a Path,
    pub reports: &'a [SegmentReport],
    /// Offsets of the producer snapshots, ascending.
    pub snapshots: &'a [i64],
    pub state: LogState,
    pub findings: &'a mut Findings,
}

impl ProducerCheck<'_> {
    /// Checks all snapshots and transaction indexes.
    pub(crate) fn run(mut self) -> Result<(), StorageError> {
        let mut snapshots = Vec::new();
        for offset in self.snapshots {
            let path = path_in(self.folder, *offset, PRODUCER_SNAPSHOT_SUFFIX);
            if let Some(known) = self.load(*offset, &path)? {
                snapshots.push((*offset, path, known));
            }
        }
        let first = self.reports.first().map_or(0, |report| report.base);
        let mut producers = ProducerStates::default();
        let begins = snapshots.iter().position(|(offset, ..)| *offset == first);
        self.state.knows_open_txns &= first == 0 || begins.is_some();
        if let Some(at) = begins {
            producers = snapshots.remove(at).2;
        }
        snapshots.retain(|(offset, ..)| *offset > first);
        snapshots.reverse();
        let reports = self.reports;
        for (at, report) in reports.iter().enumerate() {
            let next = reports.get(at + 1).map(|next| next.base);
            producers = self.segment(report, next, producers, &mut snapshots)?;
            self.state.damaged |= report.is_damaged;
        }
        while let Some((offset, path, known)) = snapshots.pop() {
            self.compare(offset, &path, &known, &producers);
        }
        Ok(())
    }

    /// Loads a producer snapshot; `None` if it is damaged.
    fn load(&mut self, offset: i64, path: &Path) -> Result<Option<ProducerStates>, StorageError> {
        let end = self.reports.last().map_or(0, |report| report.end);
        let tail_is_damaged = self.reports.last().is_some_and(|report| report.tail_is_damaged);
        if offset > end && !tail_is_damaged {
            let detail = format!("the snapshot is for offset {offset}, but the log ends at {end}");
            self.findings.add(path, FindingKind::Snapshot, None, offset, detail);
        }
        let known = read_producer_snapshot(self.disk, path)?;
        if known.is_none() {
            let detail = "damaged snapshot: wrong version, length or checksum";
            self.findings.add(path, FindingKind::Snapshot, 0, offset, detail.to_owned());
        }
        let Some(known) = known else { return Ok(None) };
        let beyond = known.iter().find_map(|(id, producer)| {
            let last = producer.batches.back().map(|batch| batch.last_offset);
            let start = producer.transaction_start;
            last.into_iter().chain(start).find(|at| *at >= offset).map(|at| (id, at))
        });
        if let Some((id, at)) = beyond {
            let detail = format!(
                "producer {id} has offset {at}, but the snapshot ends before offset {offset}"
            );
            self.findings.add(path, FindingKind::Snapshot, None, at, detail);
            return Ok(None);
        }
        Ok(Some(known))
    }

    fn segment(
        &mut self,
        report: &SegmentReport,
        next: Option<i64>,
        mut producers: ProducerStates,
        snapshots: &mut Vec<(i64, PathBuf, ProducerStates)>,
    ) -> Result<ProducerStates, StorageError> {
        let file = self.disk.open(&report.path, OpenMode::Read);
        let file = file.map_err(StorageError::at("open", &report.path))?;
        let bounds = SegmentBounds { base: report.base, limit: next.unwrap_or(i64::MAX) };
        let (mut entries, mut with_data) = (Vec::new(), BTreeSet::new());
        for_each_ordered_batch(
            &report.path,
            &file,
            bounds,
            !report.is_damaged,
            |found, header| {
                while snapshots.last().is_some_and(|(offset, ..)| *offset <= header.base_offset) {
                    let Some((offset, path, known)) = snapshots.pop() else { break };
                    self.compare(offset, &path, &known, &producers);
                }
                if header.is_transactional() && !header.is_control() && header.record_count > 0 {
                    with_data.insert(header.producer_id);
                }
                let aborted = note(&mut producers, &file, found, header)?;
                if header.is_control() {
                    let had_data = with_data.remove(&header.producer_id);
                    entries.extend(aborted.map(|entry| (entry, had_data)));
                }
                Ok(())
            },
        )?;
        let path = path_in(self.folder, report.base, TXN_INDEX_SUFFIX);
        let index = open_if_there(self.disk, &path)?;
        let state = LogState { damaged: self.state.damaged || report.is_damaged, ..self.state };
        let first = self.reports.first().map_or(0, |report| report.base);
        let is_active = next.is_none() && !self.state.clean;
        check_index(
            &path,
            index.as_deref(),
            &entries,
            (bounds, first, is_active),
            state,
            self.findings,
        )
        .map_err(StorageError::at("read", path))?;
        Ok(producers)
    }

    /// Compares a snapshot with the producer state at its offset.
    fn compare(&mut self, offset: i64, path: &Path, known: &ProducerStates, seen: &ProducerStates) {
        let first = self.reports.first().map_or(0, |report| report.base);
        let seen: std::collections::BTreeMap<i64, &ProducerStateEntry> = seen.iter().collect();
        for (id, stored) in known.iter() {
            let detail = self.contradicts(id, stored, seen.get(&id).copied(), first);
            if let Some(detail) = detail {
                self.findings.add(path, FindingKind::Snapshot, None, offset, detail);
            }
        }
    }

    /// Describes the first difference for one producer.
    fn contradicts(
        &self,
        id: i64,
        stored: &ProducerStateEntry,
        seen: Option<&ProducerStateEntry>,
        first: i64,
    ) -> Option<String> {
        let LogState { compacted, damaged, knows_open_txns, log_start, .. } = self.state;
        let last_of =
            |it: &ProducerStateEntry| it.batches.back().map_or(-1, |batch| batch.last_offset);
        let last = last_of(stored);
        let Some(seen) = seen else {
            let should_be_there = last >= first && !compacted && !damaged && knows_open_txns;
            return should_be_there.then(|| {
                format!("producer {id} has last offset {last}, but the log has no batch of this producer")
            });
        };
        let there = last_of(seen);
        let differs = |what: &str, there: String, stored: String| {
            Some(format!("producer {id}: {what} is {stored}, but {there} according to the batches"))
        };
        if there >= log_start.max(0)
            && (last < there || (last > there && last >= first && !compacted && !damaged))
        {
            return differs("last offset", there.to_string(), last.to_string());
        }
        if there >= log_start.max(0) && last == there {
            if stored.epoch != seen.epoch {
                return differs("epoch", seen.epoch.to_string(), stored.epoch.to_string());
            }
            let (there, stored) = (seen.last_sequence(), stored.last_sequence());
            if there != stored {
                return differs("last sequence", there.to_string(), stored.to_string());
            }
        }
        let starts = [seen.transaction_start, stored.transaction_start];
        let is_left = starts.iter().flatten().all(|start| *start >= log_start);
        let exact = knows_open_txns && !compacted && !damaged && is_left;
        if exact && stored.transaction_start != seen.transaction_start {
            let text = |start: Option<i64>| start.map_or("none".to_owned(), |at| at.to_string());
            let (there, stored) = (text(seen.transaction_start), text(stored.transaction_start));
            return differs("first offset of the open transaction", there, stored);
        }
        None
    }
}
