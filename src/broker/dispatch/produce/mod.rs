//! Produce (key 0), v3 to v13. Accepts one batch of format 2 per partition. With acks=0 there is no
//! response, and a failed append closes the connection. Clients may not send control batches.
//!
//! - v7: zstd
//! - v8: error messages
//! - v9: flexible
//! - v10: names the leader after NOT_LEADER_OR_FOLLOWER (KIP-951)
//! - v13: topic ids
//!
//! Batches are validated and appended before the handler returns, so in the order of the requests.
//! Only the flush (`flush.messages`) happens later.

mod error;
mod guard;
mod transaction;
mod validation;

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use bytestring::ByteString;

pub use self::guard::{PRODUCE, RIGHTS};

use self::error::ProduceError;
use self::transaction::{
    AddedPartitions, error_for_version, partitions_to_add, transaction_version,
};
use self::validation::{one_batch, validate};
use crate::dispatch::{self, Call, Handler};
use crate::leader_hints::LeaderHints;
use crate::{Node, partition_lookup};
use klog_base::{ErrorCode, Millis, PartitionIndex, TopicPartition, millis};
use klog_connections::{Dispatched, Origin, Refusal, Reply};
use klog_coordinator::{
    Admission, InTransaction, PendingAdmission, TxnRefusal, begin_verification,
};
use klog_log::{Verification, VerificationGuard};
use klog_net::ListenerName;
use klog_os::Instant;
use klog_partition::{Appended, Partition, TopicLogs, Unacknowledged};
use klog_record::{Batch, Checked, Codec};
use klog_txn::{ProducerIdAndEpoch, TxnVersion};
use klog_wire::produce::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceResponse,
};
use klog_wire::{Records, RequestHeader};

/// Bytes that a request may decompress on a network thread: about a millisecond of work. Requests
/// with more are served in the pool for heavy requests.
const LIGHT_BYTES: usize = 128 << 10;
/// The most refused records that one response names.
const MAX_NAMED_RECORDS: usize = 100_000;
/// The time that a request may take on a network thread; then the pool serves the rest. Appends
/// take microseconds, but the first one to a partition waits for the creation of files. The clock
/// is read once per [`CLOCK_INTERVAL`] partitions.
const LIGHT_TIME: Duration = Duration::from_millis(1);
const CLOCK_INTERVAL: usize = 8;

/// The result for one partition. `wait` holds what the response has to wait for.
struct Outcome {
    response: PartitionProduceResponse,
    wait: Option<Unacknowledged>,
}

/// The entry of the table of APIs.
///
/// # Errors
/// The reason to close the connection.
pub fn serve(
    node: &Arc<Node>,
    origin: Origin,
    header: RequestHeader,
    rest: Bytes,
) -> Result<Dispatched, Refusal> {
    let handler = Handler { repetitions: |_| 0, authorize: guard::authorize, handle };
    dispatch::handle(node, origin, header, rest, handler)
}

fn handle(call: Call<ProduceRequest>) -> Reply<ProduceResponse> {
    let effort = if call.origin.offloaded { usize::MAX } else { LIGHT_BYTES };
    proceed(Work::new(call), effort)
}

fn proceed(mut work: Work, effort: usize) -> Reply<ProduceResponse> {
    if work.run(effort) {
        return work.reply();
    }
    match work.asked.take() {
        None => Reply::Offload(Box::new(move || proceed(work, usize::MAX))),
        Some((guard, answer)) => Reply::Blocked(Box::pin(async move {
            let answer = answer.await;
            work.answered.set(Some((guard, answer)));
            proceed(work, effort)
        })),
    }
}

/// The value of acks that waits for all in-sync replicas.
const ALL_IN_SYNC: i16 = -1;

/// The first version whose response names other leaders.
const LEADER_HINTS_FROM: i16 = 10;

/// The client id of Kafka's own tools that write to internal topics on purpose.
const INTERNAL_WRITER: &str = "__admin_client";

/// The kind of client, as far as internal topics are concerned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Writer {
    Client,
    /// A tool that may write to internal topics.
    Admin,
}

impl Writer {
    /// Protects internal topics from ordinary clients: the broker trusts their content at its next
    /// start.
    fn may_write(self, topic: Option<&Arc<TopicLogs>>) -> Result<(), ProduceError> {
        match topic.filter(|topic| topic.name.is_internal() && self == Writer::Client) {
            None => Ok(()),
            Some(topic) => Err(ProduceError::Message(
                ErrorCode::InvalidTopicException,
                format!("clients cannot write to the internal topic {}", topic.name),
            )),
        }
    }
}

type Topics = Vec<(TopicProduceResponse, Vec<Outcome>)>;

/// A partition's records in a request.
struct Entry {
    topic: usize,
    index: i32,
    records: Bytes,
}

/// A Produce request in progress.
struct Work {
    node: Arc<Node>,
    listener: ListenerName,
    version: i16,
    acks: i16,
    timeout: Duration,
    transaction: Option<ByteString>,
    added: AddedPartitions,
    /// The first remaining entry waits for this answer of the transaction's coordinator.
    asked: Cell<Option<(VerificationGuard, PendingAdmission)>>,
    /// The same answer, once it is there.
    answered: Cell<Option<(VerificationGuard, Result<(), ErrorCode>)>>,
    writer: Writer,
    now: Millis,
    logs: Vec<Option<Arc<TopicLogs>>>,
    remaining: VecDeque<Entry>,
    done: Topics,
    /// The number of refused records that the response may still name.
    nameable: usize,
}

impl Work {
    fn new(call: Call<ProduceRequest>) -> Work {
        let Call { node, origin, version, client_id, request, .. } = call;
        let topics = request.topic_data.len();
        let mut work = Work {
            listener: origin.listener,
            version,
            acks: request.acks,
            timeout: millis(request.timeout_ms),
            transaction: request.transactional_id,
            added: AddedPartitions::default(),
            asked: Cell::default(),
            answered: Cell::default(),
            writer: match client_id {
                Some(id) if id == INTERNAL_WRITER => Writer::Admin,
                _ => Writer::Client,
            },
            now: node.now(),
            logs: Vec::with_capacity(topics),
            remaining: VecDeque::with_capacity(topics),
            done: Vec::with_capacity(topics),
            nameable: MAX_NAMED_RECORDS,
            node,
        };
        for (topic, data) in request.topic_data.into_iter().enumerate() {
            work.logs.push(if version >= 13 {
                work.node.partitions.topic_by_id(data.topic_id)
            } else {
                work.node.partitions.topic(&data.name)
            });
            work.done.push((
                TopicProduceResponse {
                    name: data.name,
                    topic_id: data.topic_id,
                    ..Default::default()
                },
                Vec::with_capacity(data.partition_data.len()),
            ));
            work.remaining.extend(data.partition_data.into_iter().map(|data| Entry {
                topic,
                index: data.index,
                records: data.records.map(Records::into_bytes).unwrap_or_default(),
            }));
        }
        work
    }

    /// Appends the remaining entries. Returns false before an entry that would exceed `effort`
    /// (bytes to decompress) or waits for an answer, or when the request takes too long. `usize::MAX` means no limits.
    fn run(&mut self, mut effort: usize) -> bool {
        let start =
            (effort <= LIGHT_BYTES && self.remaining.len() > CLOCK_INTERVAL).then(Instant::now);
        let is_long = || start.is_some_and(|start| start.elapsed() > LIGHT_TIME);
        while let Some(entry) = self.remaining.pop_front() {
            if self.remaining.len().is_multiple_of(CLOCK_INTERVAL) && is_long() {
                self.remaining.push_front(entry);
                return false;
            }
            let appended = match self.append(&entry, &mut effort) {
                Err(ProduceError::TooHeavy | ProduceError::Asked) => {
                    self.remaining.push_front(entry);
                    return false;
                }
                Ok(appended) => appended,
                Err(error) => {
                    let topic = &*self.done[entry.topic].0.name;
                    tracing::debug!(topic, index = entry.index, %error, "batch refused");
                    let mut response = error.to_response(entry.index, &mut self.nameable);
                    let logs = self.logs[entry.topic].as_ref();
                    if error.has_log_start()
                        && let Ok(partition) =
                            partition_lookup::find(logs, entry.index, error.code())
                    {
                        response.log_start_offset = partition.log().first_offset().get();
                    }
                    Outcome { response, wait: None }
                }
            };
            // An entry may fail before it looks at the answer.
            self.answered.set(None);
            self.done[entry.topic].1.push(appended);
        }
        true
    }

    fn reply(self) -> Reply<ProduceResponse> {
        let all = || self.done.iter().flat_map(|(_, partitions)| partitions);
        if self.acks == 0 {
            let failed = all().any(|one| one.response.error_code != 0);
            return if failed { Reply::Close } else { Reply::Silent };
        }
        let waits = all().any(|one| one.wait.is_some());
        let names_leaders = self.version >= LEADER_HINTS_FROM;
        let hints = names_leaders.then_some((self.node, self.listener));
        match waits {
            true => Reply::later(finish(self.done, self.timeout, hints)),
            false => Reply::ready(response(self.done, hints)),
        }
    }

    fn append(&self, entry: &Entry, effort: &mut usize) -> Result<Outcome, ProduceError> {
        let unknown = match self.version >= 13 {
            true => ErrorCode::UnknownTopicId,
            false => ErrorCode::UnknownTopicOrPartition,
        };
        let logs = self.logs[entry.topic].as_ref();
        let partition = partition_lookup::find_led(logs, entry.index, unknown, -1).map_err(
            |code| match code {
                ErrorCode::KafkaStorageError => ProduceError::Message(
                    code,
                    "the partition is offline; see the broker's log".into(),
                ),
                code => ProduceError::Code(code),
            },
        )?;
        let batch = one_batch(entry.records.clone())?;
        if batch.header().codec()? == Codec::Zstd && self.version < 7 {
            return Err(ProduceError::Code(ErrorCode::UnsupportedCompressionType));
        }
        if !(-1..=1).contains(&self.acks) {
            return Err(ProduceError::Code(ErrorCode::InvalidRequiredAcks));
        }
        self.writer.may_write(logs)?;
        let config = {
            let replica = partition.replica();
            if self.acks == ALL_IN_SYNC {
                replica.require_min_isr()?;
            }
            replica.log.config().clone()
        };
        let (batch, checked) = validate(batch, &config, self.now, effort)?;
        self.append_batch(&partition, entry.index, &batch, &checked)
    }

    fn append_batch(
        &self,
        partition: &Arc<Partition>,
        index: i32,
        batch: &Batch,
        checked: &Checked,
    ) -> Result<Outcome, ProduceError> {
        let appended = match batch.header().is_transactional() {
            false => self.node.partitions.append(partition, batch, checked, self.now)?,
            true => self.append_in_transaction(partition, batch, checked)?,
        };
        let placed = appended.placed;
        let response = PartitionProduceResponse {
            index,
            base_offset: placed.base_offset.get(),
            log_append_time_ms: placed.log_append_time.map_or(-1, |time| time.0),
            log_start_offset: appended.log_start.get(),
            ..Default::default()
        };
        let wait = appended.unacknowledged(partition, self.acks == ALL_IN_SYNC);
        let wait = wait.filter(|_| self.acks != 0);
        Ok(Outcome { response, wait })
    }

    fn append_in_transaction(
        &self,
        partition: &Arc<Partition>,
        batch: &Batch,
        checked: &Checked,
    ) -> Result<Appended, ProduceError> {
        // Without a transactional id nobody can be authorized to write to the transaction.
        let unknown = ErrorCode::TransactionalIdAuthorizationFailed;
        let id = self.transaction.clone().ok_or(ProduceError::Code(unknown))?;
        let header = batch.header();
        let transaction = InTransaction {
            id,
            producer: ProducerIdAndEpoch { id: header.producer_id, epoch: header.producer_epoch },
            version: transaction_version(self.version),
        };
        let refused = |refusal: TxnRefusal| {
            ProduceError::Transaction(error_for_version(&refusal, self.version), refusal)
        };
        let guard = match self.answered.take() {
            Some((guard, answer)) => {
                self.added.set(&transaction, answer);
                answer.map_err(|code| refused(TxnRefusal::Coordinator(code)))?;
                Some(guard)
            }
            None => self.verify(partition, batch, &transaction, refused)?,
        };
        let partitions = &self.node.partitions;
        let appended = partitions.append_guarded(partition, batch, checked, self.now, guard);
        appended.map_err(|error| refused(error.into()))
    }

    /// Asks the transaction's coordinator if this is the transaction's first batch in the partition.
    fn verify(
        &self,
        partition: &Partition,
        batch: &Batch,
        transaction: &InTransaction,
        refused: impl Fn(TxnRefusal) -> ProduceError,
    ) -> Result<Option<VerificationGuard>, ProduceError> {
        let bumps_epoch = transaction.version >= TxnVersion::V2;
        let verification = begin_verification(partition, batch, bumps_epoch).map_err(&refused)?;
        let Verification::Needed(guard) = verification else { return Ok(None) };
        let answer = match self.added.get(transaction) {
            Some(answer) => answer,
            None => {
                let (own, others) = (partition.id.clone(), self.remaining_partitions());
                let partitions = partitions_to_add(transaction, own, others);
                match self.node.transactions.admit(transaction, &partitions) {
                    Admission::Decided(answer) => answer,
                    Admission::Pending(answer) => {
                        self.asked.set(Some((guard, answer)));
                        return Err(ProduceError::Asked);
                    }
                }
            }
        };
        self.added.set(transaction, answer);
        answer.map_err(|code| refused(TxnRefusal::Coordinator(code)))?;
        Ok(Some(guard))
    }

    /// The existing partitions among the remaining entries.
    fn remaining_partitions(&self) -> impl Iterator<Item = TopicPartition> {
        self.remaining.iter().filter_map(|entry| {
            let logs = self.logs[entry.topic].as_ref()?;
            let there = usize::try_from(entry.index).is_ok_and(|at| at < logs.slots.len());
            let partition = PartitionIndex::from_wire(entry.index).filter(|_| there)?;
            Some(TopicPartition { topic: logs.name.clone(), partition })
        })
    }
}

/// `timeout` limits the wait for the in-sync replicas.
async fn finish(
    mut topics: Topics,
    timeout: Duration,
    hints: Option<(Arc<Node>, ListenerName)>,
) -> ProduceResponse {
    let deadline = Instant::now() + timeout;
    for one in topics.iter_mut().flat_map(|(_, partitions)| partitions) {
        let Some(wait) = one.wait.take() else { continue };
        let rest = deadline.saturating_duration_since(Instant::now());
        if let Err(error) = wait.acknowledged_within(rest).await {
            one.response = ProduceError::Append(error).to_response(one.response.index, &mut 0);
        }
    }
    response(topics, hints)
}

/// `hints`: names the leaders of partitions that this broker does not lead, to clients of this
/// listener.
fn response(topics: Topics, hints: Option<(Arc<Node>, ListenerName)>) -> ProduceResponse {
    let mut leaders = LeaderHints::default();
    let responses = topics
        .into_iter()
        .filter(|(_, partitions)| !partitions.is_empty())
        .map(|(head, partitions)| {
            let hint = |mut response: PartitionProduceResponse| {
                if response.error_code == ErrorCode::NotLeaderOrFollower.to_wire()
                    && let Some((node, listener)) = &hints
                    && let topic = (head.topic_id, &*head.name)
                    && let Some((leader_id, leader_epoch)) =
                        leaders.leader(node, listener, topic, response.index)
                {
                    response.current_leader =
                        LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };
                }
                response
            };
            let partition_responses =
                partitions.into_iter().map(|one| one.response).map(hint).collect();
            TopicProduceResponse { partition_responses, ..head }
        })
        .collect();
    let node_endpoints = leaders.endpoints.into_iter().map(|(node_id, at)| NodeEndpoint {
        node_id,
        host: at.host,
        port: i32::from(at.port),
        rack: at.rack,
        ..Default::default()
    });
    ProduceResponse { node_endpoints: node_endpoints.collect(), responses, ..Default::default() }
}
