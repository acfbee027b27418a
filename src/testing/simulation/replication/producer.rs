//! Producers: with acks=1 and acks=all, idempotent ones, and transactional ones with their
//! coordinator.

use std::collections::VecDeque;

use klog_base::{ErrorCode, Millis};
use klog_image::records::topics::PartitionRecord;
use klog_log::EndTxn;
use klog_record::{Batch, BatchBuilder, BatchOptions, BatchProducer, Checked};

use super::checker::Invariant;
use super::context::{Context, TxnDecision};
use super::messages::{Content, Event, FIRST_CLIENT, Produce, Produced, Request};
use super::settings::Sabotage;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    /// acks=1, without retries.
    Leader,
    /// acks=all, without retries.
    All,
    Idempotent,
    Transactional,
}

/// Batches that a producer has sent and not seen acknowledged.
#[derive(Clone, Debug)]
struct Pending {
    what: What,
    requests: Vec<u64>,
    sent_ms: i64,
    is_done: bool,
    /// All earlier batches were acknowledged before this request.
    first_in_order: u64,
}

#[derive(Clone, Copy, Debug)]
enum What {
    Records { first: u64, count: u64, sequence: i32, at: Millis },
    Marker(EndTxn),
}

#[derive(Debug)]
pub(crate) struct Producer {
    client: usize,
    kind: Kind,
    id: i64,
    epoch: i16,
    sequence: i32,
    /// The number of the last record.
    counter: u64,
    pending: VecDeque<Pending>,
    /// The leader and its epoch, as far as the client knows.
    leader: (i32, i32),
    /// The newest epoch in which a batch was acknowledged.
    acknowledged_epoch: i32,
    /// A batch of the current producer epoch was acknowledged.
    acknowledged_in_epoch: bool,
    /// The transaction has to be aborted.
    aborts: bool,
}

const RETRY_MS: i64 = 80;

impl Producer {
    pub(crate) fn new(client: usize, kind: Kind) -> Producer {
        Producer {
            client,
            kind,
            id: 1000 + client as i64,
            epoch: 0,
            sequence: 0,
            counter: 0,
            pending: VecDeque::new(),
            leader: (-1, -1),
            acknowledged_epoch: -1,
            acknowledged_in_epoch: false,
            aborts: false,
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.pending.is_empty() && !self.has_transaction()
    }

    fn has_transaction(&self) -> bool {
        self.kind == Kind::Transactional && self.sequence > 0
    }

    fn retries(&self) -> bool {
        matches!(self.kind, Kind::Idempotent | Kind::Transactional)
    }

    /// The regular work. A `finishing` producer only completes what it has begun.
    pub(crate) fn work(&mut self, partition: &PartitionRecord, finishing: bool, cx: &mut Context) {
        let known = (partition.leader, partition.leader_epoch);
        if known.1 > self.leader.1 && cx.rng.chance(700) {
            self.leader = known;
        }
        let now = cx.cluster.now_ms();
        if self.pending.front().is_some_and(|head| now - head.sent_ms > RETRY_MS) {
            match self.retries() {
                true => (0..self.pending.len()).for_each(|at| self.send(at, cx)),
                false => self.pending.clear(),
            }
            return;
        }
        let is_ending = matches!(self.pending.back(), Some(Pending { what: What::Marker(_), .. }));
        // A leader accepts any sequence of a producer that it does not know.
        let is_known = self.acknowledged_in_epoch;
        let window = if self.kind == Kind::Idempotent && is_known { 3 } else { 1 };
        // An impatient producer aborts before its last batch is acknowledged.
        self.aborts |= self.has_transaction() && cx.rng.chance(20);
        if is_ending || (self.pending.len() >= window && !self.aborts) {
            return;
        }
        if self.has_transaction() && (finishing || self.aborts || cx.rng.chance(400)) {
            self.end_transaction(cx);
        } else if !finishing {
            self.add_batch(cx);
        }
    }

    fn add_batch(&mut self, cx: &mut Context) {
        let count = 1 + cx.rng.below(3) as u64;
        let at = Millis(1_700_000_000_000 + cx.cluster.now_ms());
        let what = What::Records { first: self.counter + 1, count, sequence: self.sequence, at };
        if self.kind == Kind::Transactional {
            cx.transactions.entry((self.id, self.epoch)).or_insert(TxnDecision::Open);
        }
        self.counter += count;
        self.sequence += count as i32;
        self.push(what, cx);
    }

    /// The coordinator decides, then writes the marker until a leader acknowledges it.
    fn end_transaction(&mut self, cx: &mut Context) {
        let commit = !std::mem::take(&mut self.aborts) && cx.rng.chance(600);
        let decision = if commit { TxnDecision::Commit } else { TxnDecision::Abort };
        cx.transactions.insert((self.id, self.epoch), decision);
        cx.count(if commit { "commits" } else { "aborts" });
        self.pending.clear();
        let end = EndTxn {
            producer_id: self.id,
            producer_epoch: self.epoch + 1,
            coordinator_epoch: 1,
            commit,
            transaction_version: 2,
        };
        self.push(What::Marker(end), cx);
    }

    fn push(&mut self, what: What, cx: &mut Context) {
        let first_in_order = if self.pending.is_empty() { 0 } else { u64::MAX };
        let requests = Vec::new();
        self.pending.push_back(Pending {
            what,
            requests,
            sent_ms: 0,
            is_done: false,
            first_in_order,
        });
        self.send(self.pending.len() - 1, cx);
    }

    fn send(&mut self, at: usize, cx: &mut Context) {
        let request = cx.new_number();
        let is_retry = !self.pending[at].requests.is_empty();
        if is_retry && cx.has(Sabotage::RetryWithoutIdentity) {
            self.id += 1000;
        }
        let content = match self.pending[at].what {
            What::Marker(end) => Content::Marker(end),
            What::Records { first, count, sequence, at } => {
                self.records(first..first + count, sequence, at)
            }
        };
        let pending = &mut self.pending[at];
        pending.requests.push(request);
        pending.sent_ms = cx.cluster.now_ms();
        let (client, by_all) = (self.client, self.kind != Kind::Leader);
        let produce = Produce { client, request, by_all, content };
        let leader = self.leader.0;
        // A request without retries is not sent again by the network either.
        let message = Event::ToBroker(leader, Request::Produce(produce));
        match self.retries() {
            true => cx.cluster.send(FIRST_CLIENT + client as i32, leader, message),
            false => cx.cluster.after(1, message),
        }
    }

    fn records(&self, numbers: std::ops::Range<u64>, sequence: i32, at: Millis) -> Content {
        let producer = BatchProducer { id: self.id, epoch: self.epoch, base_sequence: sequence };
        let mut builder = BatchBuilder::new(BatchOptions {
            producer: if self.retries() { producer } else { BatchProducer::NONE },
            transactional: self.kind == Kind::Transactional,
            ..BatchOptions::default()
        });
        for number in numbers {
            let padding = "x".repeat(number as usize * 37 % 200);
            let value = format!("{}:{number}:{padding}", self.client);
            let key = [b'a' + (number % 7) as u8];
            builder.append(at.0, Some(&key), Some(value.as_bytes()), []).expect("it fits");
        }
        let batch = Batch::new(builder.build().expect("records")).expect("a batch");
        let checked = Checked { max_timestamp: at, decompressed_bytes: batch.size_in_bytes() };
        Content::Records(batch, checked)
    }

    pub(crate) fn receive(&mut self, produced: Produced, cx: &mut Context) {
        let of_request = |it: &Pending| it.requests.contains(&produced.request);
        let Some(at) = self.pending.iter().position(of_request) else { return };
        match produced.result {
            Ok(()) => {
                self.pending[at].is_done = true;
                self.acknowledged_in_epoch = true;
                self.acknowledged_epoch = self.acknowledged_epoch.max(produced.leader_epoch);
                while self.pending.front().is_some_and(|head| head.is_done) {
                    let done = self.pending.pop_front();
                    if let Some(Pending { what: What::Marker(end), .. }) = done {
                        (self.epoch, self.sequence) = (end.producer_epoch, 0);
                    }
                    if let Some(head) = self.pending.front_mut() {
                        head.first_in_order = cx.new_number();
                    }
                }
            }
            Err(ErrorCode::OutOfOrderSequenceNumber)
                if produced.request >= self.pending[at].first_in_order
                    && produced.leader_epoch >= self.acknowledged_epoch =>
            {
                // The leader does not know the last acknowledged batch.
                let is_excused = cx.checker.lossy || !cx.checker.must_know(self.id);
                cx.checker.check(is_excused, Invariant::ProducerOrder, || {
                    format!("client {}: the leader has forgotten its sequence", self.client)
                });
                self.begin_again();
            }
            // The next regular work may send it again.
            Err(_) => self.pending[at].sent_ms -= RETRY_MS / 2,
        }
    }

    /// Continues with a new epoch or transaction, without the batches that were not acknowledged.
    fn begin_again(&mut self) {
        self.pending.clear();
        match self.kind {
            Kind::Transactional => self.aborts = true,
            _ => {
                (self.epoch, self.sequence) = (self.epoch + 1, 0);
                self.acknowledged_in_epoch = false;
            }
        }
    }
}
