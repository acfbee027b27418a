//! The invariants of a replicated partition, and the committed records that they are about.
//!
//! An unclean election may lose committed records. The checker then begins again with the log of the
//! elected leader, and ignores replicas that have not followed it yet.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::Offset;
use klog_log::Log;
use klog_record::{Batch, records, split_batches};
use klog_replica::Replica;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Invariant {
    /// Committed records, and so all that were acknowledged by all in-sync replicas, are in the log
    /// of every later leader.
    CommittedRecordsStay,
    /// An offset below the high watermark has the same bytes on every replica, forever.
    ReplicasAgree,
    /// An idempotent producer's records are in order, without gaps and duplicates.
    ProducerOrder,
    /// High watermark, last stable offset and epochs never decrease.
    NeverBack,
    /// All in-sync replicas have the records below the high watermark.
    InSyncReplicasHaveAll,
    /// The high watermark only rises while enough replicas are in sync.
    MinIsr,
    /// Consumers of committed records see whole committed transactions and nothing else.
    Transactions,
    /// The partition works again after the last fault.
    Progress,
}

#[derive(Clone, Debug)]
pub struct Violation {
    pub invariant: Invariant,
    pub detail: String,
}

#[derive(Debug)]
struct Committed {
    batch: Batch,
    /// The leader epoch in which the records were first seen as committed.
    epoch: i32,
}

/// The checker's knowledge about the replica of a process.
#[derive(Default, Debug)]
pub struct Observed {
    /// All records below this offset were compared.
    next: i64,
    high_watermark: i64,
    stable: i64,
    epoch: i32,
    /// The last leader epoch in which the log agreed with that of the leader.
    agreed: Option<i32>,
}

#[derive(Debug, Default)]
pub struct Checker {
    committed: BTreeMap<i64, Committed>,
    end: i64,
    compacted: bool,
    /// The epoch that began with the last unclean election.
    unclean_epoch: i32,
    awaits_unclean_leader: bool,
    /// Records were lost, so producers may have gaps.
    pub lossy: bool,
    /// The newest record of each producer.
    counters: BTreeMap<usize, u64>,
    /// Producers whose batches were all deleted when a leader began. Replicas learn of producers from
    /// batches only, so this leader may accept any sequence, as in Kafka.
    forgotten: BTreeSet<i64>,
    pub violation: Option<Violation>,
}

impl Checker {
    pub fn new(compacted: bool) -> Checker {
        Checker { compacted, unclean_epoch: -1, ..Checker::default() }
    }

    /// The end of the committed records.
    pub fn end(&self) -> i64 {
        self.end
    }

    pub fn unclean_epoch(&self) -> i32 {
        self.unclean_epoch
    }

    /// Notes a violation. The first one counts.
    pub fn fail(&mut self, invariant: Invariant, detail: impl Into<String>) {
        self.violation.get_or_insert(Violation { invariant, detail: detail.into() });
    }

    pub fn check(&mut self, holds: bool, invariant: Invariant, detail: impl FnOnce() -> String) {
        if !holds {
            self.fail(invariant, detail());
        }
    }

    /// The controller has elected a leader that may lack committed records.
    pub fn elected_uncleanly(&mut self, epoch: i32) {
        (self.unclean_epoch, self.awaits_unclean_leader, self.lossy) = (epoch, true, true);
    }

    /// Whether a replica's records count: it has followed the last uncleanly elected leader.
    pub fn is_valid(&self, epoch: i32, observed: &Observed) -> bool {
        let has_followed = || observed.agreed.is_some_and(|agreed| agreed >= self.unclean_epoch);
        epoch >= self.unclean_epoch && (self.unclean_epoch < 0 || has_followed())
    }

    /// A follower's log agreed with that of its leader, and has the leader's next records.
    pub fn follows(&self, observed: &mut Observed, replica: &Replica) {
        let epoch = replica.leader_epoch().get();
        let was_behind = self.unclean_epoch >= 0 && observed.agreed < Some(self.unclean_epoch);
        if was_behind && epoch >= self.unclean_epoch {
            let start = replica.log.start().get();
            *observed = Observed { next: start, epoch, ..Observed::default() };
        }
        observed.agreed = Some(epoch);
    }

    /// Compares the log of a new leader with the committed records.
    pub fn leads(&mut self, id: i32, observed: &mut Observed, replica: &Replica) {
        let (epoch, log) = (replica.leader_epoch().get(), &replica.log);
        if epoch < self.unclean_epoch {
            return;
        }
        let Some(found) = batches(log, log.start(), log.end()) else { return };
        let found: BTreeMap<i64, Batch> =
            found.into_iter().map(|batch| (batch.header().base_offset, batch)).collect();
        let start = log.start().get();
        self.forget_producers_before(start);
        let missing = self.committed.iter().find(|(base, known)| {
            known.epoch < epoch
                && known.batch.header().last_offset() >= start
                && !found.get(base).map_or(self.compacted, |found| self.is_same(known, found))
        });
        let missing = missing.map(|(base, known)| (*base, known.epoch));
        if self.awaits_unclean_leader {
            self.awaits_unclean_leader = false;
            self.begin_again(missing.map_or(self.end.min(log.end().get()), |(base, _)| base));
        } else if let Some((base, since)) = missing {
            let detail = format!(
                "broker {id} leads epoch {epoch} with offsets {start} to {}, but without the batch \
                 at {base}, committed in epoch {since}",
                log.end()
            );
            self.fail(Invariant::CommittedRecordsStay, detail);
        }
        self.follows(observed, replica);
    }

    fn forget_producers_before(&mut self, start: i64) {
        let headers = self.committed.values().map(|known| known.batch.header());
        let last: BTreeMap<i64, i64> =
            headers.map(|it| (it.producer_id, it.last_offset())).collect();
        self.forgotten.extend(last.iter().filter(|(_, last)| **last < start).map(|(id, _)| *id));
    }

    /// Whether every leader so far had to know this producer's sequence.
    pub fn must_know(&self, producer_id: i64) -> bool {
        !self.forgotten.contains(&producer_id)
    }

    /// Forgets committed records from `end` on, which an unclean election has lost.
    fn begin_again(&mut self, end: i64) {
        self.committed.retain(|base, _| *base < end);
        self.end = end;
        self.counters.clear();
        for known in self.committed.values() {
            self.counters.extend(counters(&known.batch));
        }
    }

    /// Checks what a replica has committed since the last call. Returns false if the power is off.
    pub fn observe(&mut self, id: i32, observed: &mut Observed, replica: &Replica) -> bool {
        let (log, epoch) = (&replica.log, replica.leader_epoch().get());
        if !self.is_valid(epoch, observed) {
            return true;
        }
        let (high_watermark, stable) = (log.high_watermark(), log.last_stable_offset().get());
        let now = (high_watermark.get(), stable, epoch);
        let before = (observed.high_watermark, observed.stable, observed.epoch);
        let rises = now.0 >= before.0 && now.1 >= before.1 && now.2 >= before.2;
        self.check(rises, Invariant::NeverBack, || {
            format!(
                "broker {id}: high watermark, stable offset and epoch {before:?} became {now:?}"
            )
        });
        (observed.high_watermark, observed.stable, observed.epoch) = now;
        observed.next = observed.next.max(log.start().get());
        if observed.next < high_watermark.get() {
            let found = batches(log, Offset::new(observed.next), high_watermark);
            let Some(found) = found else { return false };
            found.into_iter().for_each(|batch| self.commit(id, batch, epoch));
            observed.next = high_watermark.get();
        }
        true
    }

    fn commit(&mut self, id: i32, batch: Batch, epoch: i32) {
        let (base, last) = (batch.header().base_offset, batch.header().last_offset());
        if let Some(known) = self.committed.get(&base) {
            let same = self.is_same(known, &batch);
            return self.check(same, Invariant::ReplicasAgree, || {
                format!("broker {id} has another batch at {base}: {:?}", batch.header())
            });
        }
        let overlaps = self.committed.range(..=last).next_back();
        if overlaps.is_some_and(|(_, known)| known.batch.header().last_offset() >= base) {
            return self.fail(Invariant::ReplicasAgree, format!("broker {id}: a batch at {base}"));
        }
        if base >= self.end {
            self.check_order(&batch);
            self.end = last + 1;
        }
        self.committed.insert(base, Committed { batch, epoch });
    }

    fn check_order(&mut self, batch: &Batch) {
        let header = batch.header();
        if !header.has_producer_id() || header.is_control() {
            return;
        }
        let is_excused = !header.is_transactional() && !self.must_know(header.producer_id);
        for (client, counter) in counters(batch) {
            let before = self.counters.insert(client, counter).unwrap_or_default();
            // Producers skip the records of a transaction that they have given up.
            let may_skip = self.lossy || header.is_transactional();
            let follows = counter == before + 1 || (may_skip && counter > before);
            self.check(follows || is_excused, Invariant::ProducerOrder, || {
                format!("client {client}: record {counter} follows {before}")
            });
        }
    }

    /// A leader acknowledged a batch for all in-sync replicas.
    pub fn acknowledged(&mut self, epoch: i32, base: i64, sent: Option<&Batch>) {
        if epoch < self.unclean_epoch || self.awaits_unclean_leader {
            return;
        }
        let known = self.committed.get(&base).map(|known| known.batch.header().crc);
        let holds = known.is_some() && sent.is_none_or(|sent| known == Some(sent.header().crc));
        self.check(holds, Invariant::CommittedRecordsStay, || {
            format!("the batch at {base} was acknowledged in epoch {epoch}, but is not committed")
        });
    }

    fn is_same(&self, known: &Committed, found: &Batch) -> bool {
        if !self.compacted {
            return known.batch.bytes() == found.bytes();
        }
        let all = contents(&known.batch);
        contents(found).iter().all(|(offset, record)| all.get(offset) == Some(record))
    }

    /// Compares a log, which may be compacted, with the newest committed value of each key.
    /// `counts` tells whether the records of a batch are visible to consumers.
    pub fn check_newest_values(&mut self, id: i32, log: &Log, counts: impl Fn(&Batch) -> bool) {
        let Some(found) = batches(log, log.start(), log.high_watermark()) else { return };
        let found = newest_values(found.iter().filter(|batch| counts(batch)));
        let known = self.committed.values().map(|known| &known.batch);
        let wanted = newest_values(known.filter(|batch| counts(batch)));
        self.check(found == wanted, Invariant::ReplicasAgree, || {
            format!("broker {id} has other values: {found:?} instead of {wanted:?}")
        });
    }
}

type Record = (Option<Vec<u8>>, Option<Vec<u8>>);

/// Key and value of each record, by offset.
fn contents(batch: &Batch) -> BTreeMap<i64, Record> {
    let all = records(batch, 1 << 20).expect("readable").map(|record| record.expect("a record"));
    all.map(|it| {
        (it.offset, (it.key.map(|key| key.to_vec()), it.value.map(|value| value.to_vec())))
    })
    .collect()
}

/// The offset of each key's newest record, and its value.
fn newest_values<'a>(
    batches: impl Iterator<Item = &'a Batch>,
) -> BTreeMap<Vec<u8>, (i64, Vec<u8>)> {
    let records = batches.flat_map(contents);
    records.filter_map(|(offset, (key, value))| Some((key?, (offset, value?)))).collect()
}

/// The batches of a log in a range of offsets; `None` if the power is off.
pub(crate) fn batches(log: &Log, from: Offset, to: Offset) -> Option<Vec<Batch>> {
    let slice = log.slice(from, to, usize::MAX, true).ok()?.data().expect("all data is checked");
    let mut found = Vec::new();
    for part in &slice.slices {
        let whole = split_batches(part.read().ok()?);
        found.extend(whole.map(|batch| batch.expect("a log has whole batches")));
    }
    Some(found)
}

/// The client and number of each record, from its value: `client:number:padding`.
pub(crate) fn counters(batch: &Batch) -> Vec<(usize, u64)> {
    let header = batch.header();
    if !header.has_producer_id() || header.is_control() {
        return Vec::new();
    }
    let parse = |(_, value): Record| {
        let text = String::from_utf8(value?).ok()?;
        let mut parts = text.split(':');
        Some((parts.next()?.parse().ok()?, parts.next()?.parse().ok()?))
    };
    contents(batch).into_values().filter_map(parse).collect()
}
