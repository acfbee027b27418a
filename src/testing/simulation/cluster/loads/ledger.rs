//! The history of one topic: each record that was sent, its outcome, and each place where a client
//! has seen it.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use klog_client::{
    ConsumedRecord, Consumer, ConsumerConfig, Isolation, OffsetReset, OffsetSpec, ProduceError,
    ProducerRecord, RecordMetadata, StartAt, TopicName,
};

use super::Topic;
use crate::cluster::Invariant;
use crate::cluster::health::PATIENCE;
use crate::cluster::replicas::copies_of;
use crate::cluster::state::{Cluster, MAX_STEP_MS, text, until};
use crate::machine::{between, chance, note, reached};

/// The header with a record's number in its ledger.
const ID: &str = "id";
const KEYS: u64 = 12;

pub(super) type RecordId = usize;

/// The state of a transaction, as its producer knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ending {
    /// Open or aborted: no commit was asked for.
    NotCommitted,
    Uncertain,
    Committed,
}

pub(super) type Transaction = Rc<Cell<Ending>>;

#[derive(Debug)]
struct Sent {
    partition: i32,
    key: Option<Bytes>,
    value: Option<Bytes>,
    /// The instance of the producer.
    writer: u64,
    timestamp: i64,
    transaction: Option<Transaction>,
    is_acknowledged: bool,
    offset: Option<i64>,
}

impl Sent {
    fn ending(&self) -> Option<Ending> {
        self.transaction.as_ref().map(|it| it.get())
    }

    fn must_stay(&self) -> bool {
        self.ending().map_or(self.offset.is_some(), |it| it == Ending::Committed)
    }
}

pub(in crate::cluster) struct Ledger {
    pub topic: Topic,
    sent: RefCell<Vec<Sent>>,
    places: RefCell<BTreeMap<(i32, i64), RecordId>>,
    /// The offsets that a consumer has passed without a record.
    gaps: RefCell<Vec<(i32, Range<i64>)>>,
    /// The highest offset of each partition before which a client has tried to delete.
    pub(super) trims: RefCell<BTreeMap<i32, i64>>,
}

impl Ledger {
    pub(in crate::cluster) async fn create(cluster: &Rc<Cluster>, topic: Topic) -> Rc<Ledger> {
        topic.create(cluster).await;
        let ledger = Ledger::of(topic);
        cluster.ledgers.borrow_mut().push(ledger.clone());
        ledger
    }

    pub(in crate::cluster) fn of(topic: Topic) -> Rc<Ledger> {
        Rc::new(Ledger {
            topic,
            sent: RefCell::default(),
            places: RefCell::default(),
            gaps: RefCell::default(),
            trims: RefCell::default(),
        })
    }

    pub(in crate::cluster) fn name(&self) -> &TopicName {
        &self.topic.name
    }

    pub(in crate::cluster) fn len(&self) -> usize {
        self.sent.borrow().len()
    }

    pub(super) fn any_partition(&self) -> i32 {
        between(0, self.topic.partitions as u64 - 1) as i32
    }

    fn is_compacted(&self) -> bool {
        self.topic.config("cleanup.policy").is_some()
    }

    fn retention_ms(&self) -> Option<i64> {
        self.topic.config("retention.ms")?.parse().ok()
    }

    /// Whether the topic keeps all its records.
    pub(in crate::cluster) fn is_complete(&self) -> bool {
        !self.is_compacted() && self.retention_ms().is_none()
    }

    /// A new record, which the caller sends.
    pub(super) fn record(
        &self,
        partition: i32,
        writer: u64,
        transaction: Option<&Transaction>,
    ) -> (RecordId, ProducerRecord) {
        let id = self.len();
        let key = self.is_compacted().then(|| format!("{partition}-{}", between(1, KEYS)).into());
        let is_tombstone = key.is_some() && chance(250);
        let repeats = if chance(10) { between(1, 150) } else { between(1, 12) };
        let value = (!is_tombstone).then(|| format!("{id} ").repeat(repeats as usize).into());
        let timestamp = klog_os::wall_clock().0;
        let record = ProducerRecord {
            topic: self.name().clone(),
            partition: Some(partition),
            timestamp: Some(timestamp),
            key: key.clone(),
            value: value.clone(),
            headers: vec![(ID.into(), Some(id.to_string().into()))],
        };
        self.sent.borrow_mut().push(Sent {
            partition,
            key,
            value,
            writer,
            timestamp,
            transaction: transaction.cloned(),
            is_acknowledged: false,
            offset: None,
        });
        (id, record)
    }

    /// Notes the result of a send. Returns whether it was acknowledged.
    pub(super) fn delivered(
        &self,
        cluster: &Cluster,
        id: RecordId,
        result: Result<RecordMetadata, ProduceError>,
    ) -> bool {
        let written = match result {
            Ok(written) => written,
            Err(error) => {
                note(format_args!("record {id} of {} is uncertain: {}", self.name(), text(error)));
                reached("uncertain records");
                return false;
            }
        };
        reached("acknowledged records");
        self.sent.borrow_mut()[id].is_acknowledged = true;
        let Some(offset) = written.offset else { return true };
        self.place(id, written.partition, offset);
        if self.is_complete() && cluster.damaged.borrow().is_none() && chance(100) {
            let copies = copies_of(cluster, self.name().as_str(), written.partition, offset);
            Invariant::EnoughReplicas.check(copies >= cluster.plan.min_in_sync(), || {
                format!("only {copies} nodes have {}", self.describe(id))
            });
        }
        true
    }

    fn describe(&self, id: RecordId) -> String {
        let Sent { partition, offset, .. } = self.sent.borrow()[id];
        let offset = offset.map_or(String::new(), |offset| format!(" at offset {offset}"));
        format!("record {id} of {}-{partition}{offset}", self.name())
    }

    fn place(&self, id: RecordId, partition: i32, offset: i64) {
        let before = self.places.borrow_mut().insert((partition, offset), id);
        if let Some(other) = before.filter(|other| *other != id) {
            let detail = format!("record {id} has replaced {}", self.describe(other));
            Invariant::AcknowledgedStay.broken(detail);
        }
        let known = self.sent.borrow()[id].offset;
        Invariant::OrderedOnce.check(known.is_none_or(|known| known == offset), || {
            format!("{} is also at offset {offset}", self.describe(id))
        });
        self.sent.borrow_mut()[id].offset = Some(offset);
    }

    /// Notes a record that a consumer with `read_committed` has got.
    pub(super) fn seen(&self, record: &ConsumedRecord) -> RecordId {
        let header = record.headers.first().and_then(|header| header.value.as_deref());
        let id = header.and_then(|id| str::from_utf8(id).ok()?.parse::<RecordId>().ok());
        let is_sent = |id: &RecordId| {
            self.sent.borrow().get(*id).is_some_and(|sent| {
                (sent.partition, &sent.key, &sent.value)
                    == (record.partition, &record.key, &record.value)
            })
        };
        let Some(id) = id.filter(is_sent) else {
            Invariant::ReplicasEqual.broken(format!("no client has sent {record:?}"));
            return 0;
        };
        self.place(id, record.partition, record.offset);
        let transaction = self.sent.borrow()[id].transaction.clone();
        if let Some(transaction) = transaction {
            let ending = transaction.replace(Ending::Committed);
            Invariant::AbortedHidden.check(ending != Ending::NotCommitted, || {
                format!("{} is visible, but was never committed", self.describe(id))
            });
        }
        id
    }

    /// Notes that a consumer has got the record at `offset` right after the one at `previous`.
    pub(super) fn passed(&self, partition: i32, previous: i64, offset: i64) {
        Invariant::NeverBack.check(offset > previous, || {
            format!(
                "a consumer of {}-{partition} got offset {offset} after {previous}",
                self.name()
            )
        });
        if offset > previous + 1 && !self.is_compacted() {
            self.gaps.borrow_mut().push((partition, previous + 1..offset));
        }
    }

    /// A disaster may have taken the records from this one on.
    pub(in crate::cluster) fn forget_from(&self, first: RecordId) {
        self.places.borrow_mut().retain(|_, id| *id < first);
        for sent in &mut self.sent.borrow_mut()[first..] {
            sent.offset = None;
            sent.is_acknowledged = false;
        }
    }

    pub(super) fn consumer_config() -> ConsumerConfig {
        ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            offset_reset: OffsetReset::Earliest,
            partition_max_bytes: if chance(300) { 1000 } else { 1 << 20 },
            ..ConsumerConfig::default()
        }
    }

    pub(super) fn consumer(&self, client: &klog_client::Client) -> Consumer {
        let consumer = Consumer::new(client, Ledger::consumer_config());
        let from_start = |partition| (self.name().clone(), partition, StartAt::Earliest);
        consumer.assign(&Vec::from_iter((0..self.topic.partitions).map(from_start)));
        consumer
    }

    pub(super) async fn offsets(
        &self,
        cluster: &Cluster,
        spec: OffsetSpec,
        isolation: Isolation,
    ) -> Result<Vec<i64>, String> {
        let wanted = (0..self.topic.partitions).map(|at| (self.name().clone(), at, spec));
        let client = cluster.client().await;
        let mut listed =
            client.admin().list_offsets(&Vec::from_iter(wanted), isolation).await.map_err(text)?;
        listed.sort_by_key(|((_, partition), _)| *partition);
        listed.into_iter().map(|(_, it)| Ok(it.map_err(text)?.offset.unwrap_or(0))).collect()
    }

    /// All records of a topic without writers, once its transactions have ended.
    pub(super) async fn read_all(&self, cluster: &Cluster) -> Vec<ConsumedRecord> {
        let stable_ends = async || {
            let ends =
                self.offsets(cluster, OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
            let stable =
                self.offsets(cluster, OffsetSpec::Latest, Isolation::ReadCommitted).await?;
            if stable == ends { Ok(ends) } else { Err(format!("stable {stable:?} of {ends:?}")) }
        };
        let goal = format!("the transactions in {} have ended", self.name());
        let ends = until(&goal, PATIENCE, stable_ends).await;
        let client = cluster.client().await;
        let consumer = self.consumer(&client);
        let mut all = Vec::new();
        let read = async || loop {
            let records = consumer.poll(Duration::from_millis(200)).await.map_err(text)?;
            let is_idle = records.is_empty();
            all.extend(records);
            let is_read = |(at, end): (i32, &i64)| consumer.position(self.name(), at) >= Some(*end);
            if is_idle {
                return if (0..).zip(&ends).all(is_read) {
                    Ok(())
                } else {
                    Err("no records".into())
                };
            }
        };
        until(&format!("{} is read up to {ends:?}", self.name()), PATIENCE, read).await;
        all
    }

    /// Compares the history with the topic. Returns the records that the topic has.
    pub(in crate::cluster) async fn verify(&self, cluster: &Cluster) -> BTreeSet<RecordId> {
        let records = self.read_all(cluster).await;
        let present = BTreeSet::from_iter(records.iter().map(|record| self.seen(record)));
        let list =
            async || self.offsets(cluster, OffsetSpec::Earliest, Isolation::ReadUncommitted).await;
        let starts = until("the log starts are known", PATIENCE, list).await;
        let sent = self.sent.borrow();
        for (id, record) in sent.iter().enumerate() {
            if (record.must_stay() || record.is_acknowledged && record.transaction.is_none())
                && !present.contains(&id)
                && !self.may_be_deleted(cluster, id, &starts, &records)
            {
                let invariant = match record.transaction {
                    Some(_) => Invariant::TransactionsWhole,
                    None => Invariant::AcknowledgedStay,
                };
                invariant.broken(format!("{} is missing", self.describe(id)));
            }
        }
        self.verify_order(&present);
        for (partition, gap) in &*self.gaps.borrow() {
            let places = self.places.borrow();
            let within = places.range((*partition, gap.start)..(*partition, gap.end));
            if let Some(id) = within.map(|(_, id)| *id).find(|id| sent[*id].must_stay()) {
                Invariant::Progress.broken(format!("a consumer has skipped {}", self.describe(id)));
            }
        }
        present
    }

    fn may_be_deleted(
        &self,
        cluster: &Cluster,
        id: RecordId,
        starts: &[i64],
        present: &[ConsumedRecord],
    ) -> bool {
        let sent = self.sent.borrow();
        let record = &sent[id];
        let Some(offset) = record.offset else { return !self.is_complete() };
        if self.is_compacted() {
            reached("cleaned records");
            let newest = present.iter().rfind(|it| it.key == record.key).map(|it| it.offset);
            let is_later_tombstone = |(other, it): (RecordId, &Sent)| {
                let may_be_later = other >= id || it.writer != record.writer;
                it.key == record.key
                    && it.value.is_none()
                    && it.offset.map_or(may_be_later, |at| at >= offset)
            };
            return match newest {
                Some(newest) => newest > offset,
                None => sent.iter().enumerate().any(is_later_tombstone),
            };
        }
        let error_ms = if cluster.has_stepped_clocks.get() { MAX_STEP_MS } else { 0 };
        let age_ms = cluster.clients.now().0 + error_ms - record.timestamp;
        let has_expired = self.retention_ms().is_some_and(|retention_ms| age_ms >= retention_ms);
        if has_expired {
            reached("expired records");
        }
        let is_trimmed = self.trims.borrow().get(&record.partition).is_some_and(|to| offset < *to);
        offset < starts[record.partition as usize] && (has_expired || is_trimmed)
    }

    fn verify_order(&self, present: &BTreeSet<RecordId>) {
        let mut last = BTreeMap::new();
        let sent = self.sent.borrow();
        for id in present.iter().filter(|id| sent[**id].is_acknowledged) {
            let Sent { writer, partition, offset, .. } = sent[*id];
            let before = last.insert((writer, partition), offset).flatten();
            Invariant::OrderedOnce.check(before < offset, || {
                format!("{} has overtaken the one at offset {before:?}", self.describe(*id))
            });
        }
    }
}
