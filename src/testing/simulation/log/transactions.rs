//! Transactions in the workload. After each recovery, the open and aborted transactions and the
//! last stable offset must match the remaining batches.

use std::collections::BTreeMap;

use klog_base::{Millis, Offset};
use klog_log::{AbortedTxn, AppendError, AppendInfo, EndTxn, Log, ReadError, Verification};
use klog_os::Clock as _;
use klog_record::control::ControlRecord;
use klog_record::{BatchProducer, records};

use super::batches::{self, Produced};
use super::history::StoredBatch;
use super::world::World;

/// The client side of a transactional producer.
#[derive(Clone, Copy, Debug)]
pub struct Transactional {
    id: i64,
    epoch: i16,
    next_sequence: i32,
    is_open: bool,
}

/// The batches of a transaction, as (first offset, last offset).
#[derive(Clone, Default, Debug)]
pub(crate) struct Transaction {
    batches: Vec<(i64, i64)>,
}

impl Transaction {
    /// Whether the log may report `reported` as first offset. If the transaction began below the
    /// log start offset, the first offset may also be that of a later batch, which was the first
    /// one left when the log was recovered.
    fn may_begin_at(&self, reported: i64, start: i64) -> bool {
        let began = self.batches[0].0;
        let not_after_left = self.first_left(start).is_none_or(|first| reported <= first);
        let is_a_batch = self.batches.iter().any(|(base, _)| *base == reported);
        reported == began || (began < start && is_a_batch && not_after_left)
    }

    fn first_left(&self, start: i64) -> Option<i64> {
        self.batches.iter().find(|(_, last)| *last >= start).map(|(base, _)| *base)
    }
}

/// Transactions according to the batches: the open one of each producer, and the aborted ones by
/// offset of the marker and producer id.
#[derive(Clone, Default, Debug)]
pub(crate) struct TxnOutcomes {
    open: BTreeMap<i64, Transaction>,
    aborted: BTreeMap<(i64, i64), Transaction>,
}

impl TxnOutcomes {
    pub(crate) fn by<'a>(stored: impl IntoIterator<Item = &'a StoredBatch>) -> TxnOutcomes {
        let mut out = TxnOutcomes::default();
        for stored in stored {
            let (batch, header) = (&stored.batch, stored.batch.header());
            let producer_id = header.producer_id;
            if !header.is_transactional() {
                continue;
            }
            if !header.is_control() {
                out.open
                    .entry(producer_id)
                    .or_default()
                    .batches
                    .push((stored.base(), stored.last()));
                continue;
            }
            let record = records(batch, 1 << 10).expect("readable").next().expect("one");
            let record = record.expect("a record");
            let control = ControlRecord::parse(record.key.as_ref(), record.value.as_ref());
            let ended = out.open.remove(&producer_id);
            let aborts = matches!(control, Ok(ControlRecord::Abort { .. }));
            if let Some(transaction) = ended.filter(|_| aborts) {
                out.aborted.insert((header.base_offset, producer_id), transaction);
            }
        }
        out
    }
}

/// Fetches all batches from `from` on as a broker does for a consumer of committed records.
pub(crate) fn aborted_from(log: &mut Log, from: i64) -> Result<Vec<AbortedTxn>, ReadError> {
    log.read(|log| {
        let slice = log.slice(Offset::new(from), log.end(), usize::MAX, true)?;
        slice.and_then(|slice| log.aborted(Offset::new(from), &slice))
    })
}

impl World {
    /// Writes a batch in a transaction, or ends the transaction.
    pub fn work_in_a_transaction(&mut self) {
        if self.transactional.len() < 3 {
            let id = 200 + self.transactional.len() as i64;
            let new = Transactional { id, epoch: 0, next_sequence: 0, is_open: false };
            self.transactional.push(new);
        }
        let at = self.rng.below(self.transactional.len());
        let ends = if self.transactional[at].is_open { 300 } else { 50 };
        if self.rng.chance(ends) { self.end_transaction(at) } else { self.write_in(at) }
    }

    fn write_in(&mut self, at: usize) {
        let Transactional { id, epoch, next_sequence: base_sequence, is_open } =
            self.transactional[at];
        let producer = BatchProducer { id, epoch, base_sequence };
        let now = self.sim.clock.now();
        let produced = batches::transactional(&mut self.rng, producer, now);
        let leader_epoch = self.epoch;
        if let Some(leader) = self.other_leader() {
            leader.append(StoredBatch::new(produced.at(leader.end(), leader_epoch)));
            return self.note_written(at, &produced);
        }
        let Some(running) = self.running.as_mut() else { return };
        if self.replicas.is_some() && running.log.is_offline() {
            return;
        }
        let log = &mut running.log;
        let Produced { batch, checked } = &produced;
        let verification = log.begin_verification(batch.header(), false).expect("not fenced");
        assert_eq!(verification == Verification::Open, is_open, "producer {id}");
        let end = log.end();
        let appended = match verification {
            Verification::Open => log.append(batch, checked, leader_epoch, now),
            Verification::Needed(guard) => {
                log.append_verified(batch, checked, leader_epoch, now, guard)
            }
        };
        let stored = StoredBatch::new(produced.at(end, leader_epoch));
        if self.note_appended(stored, appended) {
            self.note_written(at, &produced);
        }
    }

    fn note_written(&mut self, at: usize, produced: &Produced) {
        let producer = &mut self.transactional[at];
        producer.next_sequence += produced.batch.header().record_count;
        producer.is_open = true;
    }

    fn end_transaction(&mut self, at: usize) {
        let Transactional { id, epoch, .. } = self.transactional[at];
        let (bumps, commit) = (self.rng.chance(500), self.rng.chance(400));
        let producer_epoch = epoch + i16::from(bumps);
        let now = self.sim.clock.now();
        let end = EndTxn {
            producer_id: id,
            producer_epoch,
            coordinator_epoch: 1,
            commit,
            transaction_version: if bumps { 2 } else { 1 },
        };
        let record = match commit {
            true => ControlRecord::Commit { coordinator_epoch: 1 },
            false => ControlRecord::Abort { coordinator_epoch: 1 },
        };
        let producer = BatchProducer { id, epoch: producer_epoch, base_sequence: -1 };
        let epoch = self.epoch.get();
        let marker = |offset: Offset| {
            let marker = record.batch(offset.get(), epoch, now, producer);
            StoredBatch::new(marker.expect("it fits"))
        };
        let is_written = match self.other_leader() {
            Some(leader) => {
                leader.append(marker(leader.end()));
                true
            }
            None => {
                let Some(running) = self.running.as_mut() else { return };
                let marker = marker(running.log.end());
                let appended = running.log.append_marker(end, self.epoch, now);
                self.note_appended(marker, appended)
            }
        };
        if is_written {
            self.counts.add("commits", u64::from(commit));
            self.counts.add("aborts", u64::from(!commit));
            let producer = &mut self.transactional[at];
            producer.is_open = false;
            if bumps {
                (producer.epoch, producer.next_sequence) = (producer_epoch, 0);
            }
        }
    }

    /// Adds the result of an append to the model. Returns whether the batch is in the log.
    fn note_appended(
        &mut self,
        stored: StoredBatch,
        appended: Result<AppendInfo, AppendError>,
    ) -> bool {
        let offline = self.running.as_ref().is_some_and(|running| running.log.is_offline());
        match appended {
            Ok(placed) => {
                assert_eq!(placed.base_offset.get(), stored.base());
                self.history.stored.push(stored);
                self.counts.add("appended batches", 1);
                true
            }
            Err(AppendError::Storage(_)) => {
                self.history.failed.push(stored);
                self.counts.add("failed appends", 1);
                if offline {
                    self.fail();
                }
                false
            }
            Err(AppendError::Offline { .. }) if offline => false,
            Err(AppendError::TooLarge { .. }) => false,
            Err(error) => panic!("refused: {error}"),
        }
    }

    /// Compares the log's transactions with its batches. A transaction without remaining batches
    /// may be forgotten.
    pub fn check_transactions(&mut self) {
        let Some(running) = self.running.as_mut() else { return };
        // A failed truncation leaves the log offline, and between two states.
        if self.replicas.is_some() && running.log.is_offline() {
            return;
        }
        let log = &mut running.log;
        let start = log.start().get();
        let outcomes = TxnOutcomes::by(&self.history.stored);
        let reported: BTreeMap<i64, i64> = log
            .open_transactions()
            .map(|(id, producer)| (id, producer.transaction_start.expect("it is open")))
            .collect();
        for (id, began) in &reported {
            let transaction = outcomes.open.get(id);
            let transaction =
                transaction.unwrap_or_else(|| panic!("{id} has none open: {outcomes:?}"));
            assert!(transaction.may_begin_at(*began, start), "{id} at {began}: {transaction:?}");
        }
        for (id, transaction) in &outcomes.open {
            let is_left = transaction.first_left(start).is_some();
            assert!(reported.contains_key(id) || !is_left, "{id} is forgotten: {transaction:?}");
        }
        let bound = log.high_watermark().get();
        if bound == log.end().get() {
            let first = reported.values().min().map(|first| (*first).max(start));
            assert_eq!(log.last_stable_offset().get(), first.unwrap_or(bound));
        } else if !self.is_disk_broken {
            let committed = self.history.stored.iter().filter(|stored| stored.base() < bound);
            let open = TxnOutcomes::by(committed).open;
            assert_last_stable(log.last_stable_offset().get(), bound, &open, start);
        }
        self.counts.add("open transactions seen", reported.len() as u64);
        let from = start + self.rng.below((log.end().get() - start) as usize + 1) as i64;
        for (from, found) in running.early.drain(..).collect::<Vec<_>>() {
            assert_aborted(from, &found, &outcomes, start);
        }
        let found = match aborted_from(&mut running.log, from) {
            Ok(found) => found,
            // Either the power is off, or an fsync has failed and the page cache has lost unsynced
            // data.
            Err(ReadError::Storage(_)) => return,
            Err(_) if running.log.is_offline() => return,
            Err(error) => panic!("{error:?}"),
        };
        assert_aborted(from, &found, &outcomes, start);
        self.counts.add("aborted transactions seen", found.len() as u64);
    }

    /// Sets the producers to the state that the log has of them.
    pub fn resume_transactions(&mut self) {
        let Some(running) = self.running.as_ref() else { return };
        for producer in &mut self.transactional {
            let known = running.log.producers().find(|(id, _)| *id == producer.id);
            match known {
                Some((_, known)) => {
                    producer.epoch = known.epoch;
                    producer.next_sequence = known.last_sequence() + 1;
                    producer.is_open = known.transaction_start.is_some();
                }
                None => {
                    producer.epoch += 1;
                    (producer.next_sequence, producer.is_open) = (0, false);
                }
            }
        }
    }
}

/// Checks that `stable` is where the first transaction begins that is open below the high watermark,
/// or the high watermark.
fn assert_last_stable(
    stable: i64,
    high_watermark: i64,
    open: &BTreeMap<i64, Transaction>,
    start: i64,
) {
    let begins = |it: &Transaction| {
        it.may_begin_at(stable, start) || (stable == start && it.batches[0].0 < start)
    };
    let explained = stable == high_watermark || open.values().any(begins);
    assert!(explained, "{stable} below {high_watermark}: {open:?}");
    for transaction in open.values() {
        let first = transaction.first_left(start).map_or(i64::MAX, |first| first.max(start));
        assert!(stable <= first, "{stable} below {high_watermark}: {transaction:?}");
    }
}

/// Checks that `found` has each aborted transaction that ends at or above `from` once, and no
/// other.
fn assert_aborted(from: i64, found: &[AbortedTxn], outcomes: &TxnOutcomes, start: i64) {
    let reported: BTreeMap<(i64, i64), i64> =
        found.iter().map(|it| ((it.last_offset, it.producer_id), it.first_offset)).collect();
    assert_eq!(reported.len(), found.len(), "one is reported twice: {found:?}");
    for (key, began) in &reported {
        let transaction = outcomes.aborted.get(key).filter(|_| key.0 >= from);
        let transaction =
            transaction.unwrap_or_else(|| panic!("from {from}: {key:?} was not aborted"));
        assert!(transaction.may_begin_at(*began, start), "{key:?} at {began}: {transaction:?}");
    }
    for (key, transaction) in outcomes.aborted.range((from, i64::MIN)..) {
        let is_left = transaction.first_left(start).is_some();
        assert!(
            reported.contains_key(key) || !is_left,
            "from {from}, start {start}: {key:?} is missing in {found:?}: {transaction:?}"
        );
    }
}

/// The aborted transactions that a fetch gets right after a start, before all data is checked.
pub(crate) fn early(log: &mut Log, now: Millis) -> Result<Vec<(i64, Vec<AbortedTxn>)>, ReadError> {
    let (start, end) = (log.start().get(), log.end().get());
    let from = start + (now.0 % (end - start + 1)).max(0);
    let found = aborted_from(log, from)?;
    Ok(vec![(from, found)])
}
