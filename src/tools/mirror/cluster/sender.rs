//! Sends planned batches to their leaders, and checks that each gets its planned offset.
//!
//! It never retries: after a failure, the mirror continues at the end of the partition.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use klog_base::ErrorCode;
use klog_client::ConnectionError;
use klog_net::PendingResponse;
use klog_record::{Batch, BatchProducer, HEADER_LEN};
use klog_wire::Records;
use klog_wire::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};

use super::leaders::{LAST_WITH_NAMES, Leaders};
use crate::batches::header_of;
use crate::error::{MirrorError, Step, Transient, failed, refused};
use crate::topic::{Partition, named};

const REQUEST_BYTES: usize = 1 << 20;
/// Requests to one broker that await their responses.
const IN_FLIGHT: usize = 16;

/// Consecutive batches of a partition.
pub(crate) struct Outgoing {
    pub partition: Partition,
    pub producer_id: i64,
    /// The planned offset of the first batch.
    pub offset: i64,
    pub batches: VecDeque<Batch>,
}

/// The sequence of the batch that is planned for this offset. Sequences wrap after 31 bits.
pub(crate) fn sequence_at(offset: i64) -> i32 {
    (offset & i64::from(i32::MAX)) as i32
}

#[derive(Default)]
pub(crate) struct Sender {
    /// Partitions that have accepted a batch in this round. A broker may have forgotten the
    /// producer since the last one, and then accepts any sequence: a second batch in flight could
    /// take the place of a refused first one.
    known: BTreeSet<Partition>,
}

/// The requests for one broker.
struct Queue {
    leader: i32,
    outgoing: Vec<Outgoing>,
    in_flight: VecDeque<(PendingResponse<ProduceRequest>, BTreeMap<Partition, i64>)>,
}

impl Sender {
    pub(crate) async fn send(
        &mut self,
        leaders: &Leaders,
        outgoing: Vec<Outgoing>,
    ) -> Result<(), MirrorError> {
        self.known.clear();
        let mut queues = BTreeMap::new();
        for one in outgoing.into_iter().filter(|one| !one.batches.is_empty()) {
            let (leader, ..) = leaders.of(&one.partition)?;
            let new = || Queue { leader, outgoing: Vec::new(), in_flight: VecDeque::new() };
            queues.entry(leader).or_insert_with(new).outgoing.push(one);
        }
        while !queues.is_empty() {
            for queue in queues.values_mut() {
                while queue.in_flight.len() < IN_FLIGHT && self.enqueue(leaders, queue).await? {}
            }
            for queue in queues.values_mut() {
                self.receive(leaders, queue).await?;
            }
            queues.retain(|_, queue| !queue.outgoing.is_empty() || !queue.in_flight.is_empty());
        }
        Ok(())
    }

    /// Sends the next batch of each partition that may send one. Returns false if none may.
    async fn enqueue(&self, leaders: &Leaders, queue: &mut Queue) -> Result<bool, MirrorError> {
        let mut topic_data: Vec<TopicProduceData> = Vec::new();
        let (mut offsets, mut size) = (BTreeMap::new(), 0);
        for one in &mut queue.outgoing {
            let key = &one.partition;
            let awaits_first = !self.known.contains(key)
                && queue.in_flight.iter().any(|(_, offsets)| offsets.contains_key(key));
            if awaits_first || size >= REQUEST_BYTES {
                continue;
            }
            let Some(batch) = one.batches.pop_front() else { continue };
            let base_sequence = sequence_at(one.offset);
            let producer = BatchProducer { id: one.producer_id, epoch: 0, base_sequence };
            let bytes = [&header_of(&batch, producer, 0), &batch.bytes()[HEADER_LEN..]].concat();
            size += bytes.len();
            offsets.insert(key.clone(), one.offset);
            one.offset += i64::from(batch.header().record_count);
            let records = Some(Records::Bytes(bytes.into()));
            let data = PartitionProduceData { index: key.1, records, ..Default::default() };
            match topic_data.iter_mut().find(|topic| *topic.name == *key.0) {
                Some(topic) => topic.partition_data.push(data),
                None => topic_data.push(TopicProduceData {
                    name: key.0.as_str().into(),
                    topic_id: leaders.of(key)?.2,
                    partition_data: vec![data],
                    ..Default::default()
                }),
            }
        }
        queue.outgoing.retain(|one| !one.batches.is_empty());
        if offsets.is_empty() {
            return Ok(false);
        }
        let has_ids = topic_data.iter().all(|topic| !topic.topic_id.is_zero());
        let timeout = leaders.client.config().request_timeout;
        let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
        let request = ProduceRequest {
            transactional_id: None,
            acks: -1,
            timeout_ms,
            topic_data,
            ..Default::default()
        };
        let connection =
            leaders.client.batch_connection(queue.leader).await.map_err(failed(Step::Produce))?;
        let newest = if has_ids { i16::MAX } else { LAST_WITH_NAMES };
        let version = connection.version_up_to::<ProduceRequest>(newest).map_err(broken)?;
        queue
            .in_flight
            .push_back((connection.enqueue(&request, version).map_err(broken)?, offsets));
        Ok(true)
    }

    async fn receive(&mut self, leaders: &Leaders, queue: &mut Queue) -> Result<(), MirrorError> {
        let Some((pending, mut offsets)) = queue.in_flight.pop_front() else { return Ok(()) };
        let response =
            pending.wait(leaders.client.config().request_timeout).await.map_err(broken)?;
        for topic in response.responses {
            let Some(name) = leaders.name_of(&topic.name, topic.topic_id) else { continue };
            for answer in topic.partition_responses {
                let key = (name.clone(), answer.index);
                let Some(planned) = offsets.remove(&key) else { continue };
                if let Err(code) = ErrorCode::from_wire(answer.error_code).ok() {
                    return Err(refusal(&key, code, answer.error_message.as_deref()));
                }
                if answer.base_offset != planned {
                    return Err(MirrorError::ForeignRecords { partition: key });
                }
                self.known.insert(key);
            }
        }
        match offsets.pop_first() {
            Some((partition, _)) => Err(MirrorError::IncompleteResponse { partition }),
            None => Ok(()),
        }
    }
}

fn broken(error: ConnectionError) -> MirrorError {
    Step::Produce.failed(error.into())
}

fn refusal(partition: &Partition, code: ErrorCode, message: Option<&str>) -> MirrorError {
    let error = refused(named(partition), code, message);
    match code {
        // A batch of an earlier attempt has arrived first.
        ErrorCode::OutOfOrderSequenceNumber
        | ErrorCode::DuplicateSequenceNumber
        | ErrorCode::UnknownProducerId => Step::Produce.retried(error),
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            MirrorError::BatchTooLarge { topic: partition.0.clone(), source: Box::new(error) }
        }
        _ => Step::Produce.failed_for(&partition.0, error),
    }
}

/// Fails while a leader has batches of an earlier attempt that its followers still lack: they
/// belong to the offsets that were planned then. Takes the producer id and the end of partitions.
pub(crate) async fn require_settled(
    leaders: &Leaders,
    ends: &[(Partition, i64, i64)],
) -> Result<(), MirrorError> {
    if ends.is_empty() {
        return Ok(());
    }
    let failed = failed(Step::DescribeProducers);
    let keys: Vec<Partition> = ends.iter().map(|(key, ..)| key.clone()).collect();
    let described = leaders.admin.describe_producers(&keys).await.map_err(&failed)?;
    let mut described: BTreeMap<_, _> = described.into_iter().collect();
    for (key, producer_id, end) in ends {
        let producers = described.remove(key).transpose().map_err(&failed)?;
        let own = producers.iter().flatten().find(|it| it.producer_id == *producer_id);
        if own.is_some_and(|own| own.last_sequence != sequence_at(end - 1)) {
            return Err(Transient::Replicating { partition: key.clone() }.into());
        }
    }
    Ok(())
}
