//! ListOffsets (key 2), v1 to v11. Offsets by timestamp, or by a special timestamp: -1 latest, -2
//! earliest; v7: -3 largest timestamp; v8: -4 earliest on this disk; v9: -5 latest tiered; v11: -6
//! earliest not yet tiered. In a tiered topic, -2 and searches include the bucket; if it fails, the
//! partition gets KAFKA_STORAGE_ERROR. v4: leader epochs.

use std::sync::Arc;
use std::time::Duration;

use crate::authorization::{Access, Checked, Guarded, repeated, take_refused};
use crate::table::LIST_OFFSETS;
use klog_base::{ErrorCode, HashMap, HashSet, LeaderEpoch, Millis, Offset, TopicPartition, millis};
use klog_connections::Reply;
use klog_dispatch::{Call, Node, blocking_or_panic, partition_lookup};
use klog_log::{Log, ReadError};
use klog_partition::{Partition, RemoteOffset};
use klog_replica::Replica;
use klog_wire::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListOffsetsTopic, ListOffsetsTopicResponse,
};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const LARGEST_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;
/// The wait for the bucket before v10, as in Kafka.
const REMOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// The replica id of consumers.
const CONSUMER: i32 = -1;
/// The replica id of tools that ask a follower.
const DEBUGGING: i32 = -2;

/// The kind of client, which decides where the log ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Reader {
    /// A consumer that stops at open transactions.
    OfStableRecords,
    /// A consumer that reads up to the high watermark.
    OfCommittedRecords,
    /// A follower, which reads all records.
    Replica,
}

impl Reader {
    /// The end of the log for this reader.
    ///
    /// # Errors
    /// OFFSET_NOT_AVAILABLE for a consumer while a new leader's high watermark is behind: an earlier
    /// leader may have told it a later end.
    fn end(self, replica: &Replica) -> Result<Offset, ErrorCode> {
        let log = &replica.log;
        let is_behind =
            replica.leader().is_some_and(|leader| log.high_watermark() < leader.epoch_start());
        match self {
            Reader::Replica => Ok(log.end()),
            _ if is_behind => Err(ErrorCode::OffsetNotAvailable),
            Reader::OfStableRecords => Ok(log.last_stable_offset()),
            Reader::OfCommittedRecords => Ok(log.high_watermark()),
        }
    }
}

/// The first version that supports a timestamp.
fn known_from(timestamp: i64) -> Option<i16> {
    match timestamp {
        0.. | LATEST | EARLIEST => Some(1),
        LARGEST_TIMESTAMP => Some(7),
        EARLIEST_LOCAL => Some(8),
        LATEST_TIERED => Some(9),
        EARLIEST_PENDING_UPLOAD => Some(11),
        _ => None,
    }
}

pub fn handle(call: Call<ListOffsetsRequest>) -> Reply<ListOffsetsResponse> {
    let Call { node, request, version, .. } = call;
    if node.tiering.is_some() && remote_lookups(&node, &request).next().is_some() {
        return Reply::later(look_up_in_both_tiers(node, version, request));
    }
    let by_time = |partition: &ListOffsetsPartition| {
        partition.timestamp >= 0 || partition.timestamp == LARGEST_TIMESTAMP
    };
    let searches = request.topics.iter().flat_map(|topic| &topic.partitions).any(by_time);
    if !searches {
        return Reply::ready(look_up(&node, version, request));
    }
    Reply::later(blocking_or_panic(move || look_up(&node, version, request)))
}

/// The lookups in tiered partitions that the local log cannot answer alone.
fn remote_lookups<'a>(
    node: &'a Node,
    request: &'a ListOffsetsRequest,
) -> impl Iterator<Item = (Arc<Partition>, i64)> + 'a {
    request.topics.iter().flat_map(move |topic| {
        let logs = node.partitions.topic(&topic.name);
        let wanted =
            topic.partitions.iter().filter(|it| !matches!(it.timestamp, LATEST | EARLIEST_LOCAL));
        wanted.filter_map(move |it| {
            let found =
                partition_lookup::find(logs.as_ref(), it.partition_index, ErrorCode::None).ok();
            Some((found.filter(|partition| partition.log().is_tiered())?, it.timestamp))
        })
    })
}

/// Asks the local logs, and then replaces the answers for which the bucket has a better one.
async fn look_up_in_both_tiers(
    node: Arc<Node>,
    version: i16,
    request: ListOffsetsRequest,
) -> ListOffsetsResponse {
    let timeout = if request.timeout_ms > 0 { millis(request.timeout_ms) } else { REMOTE_TIMEOUT };
    let by_id = |(partition, timestamp): (Arc<Partition>, i64)| {
        (partition.id.clone(), (partition, timestamp))
    };
    let wanted: HashMap<_, _> = remote_lookups(&node, &request).map(by_id).collect();
    let local = node.clone();
    let mut response = blocking_or_panic(move || look_up(&local, version, request)).await;
    let mut lookups = Vec::new();
    for topic in &mut response.topics {
        for answer in topic.partitions.iter_mut().filter(|answer| answer.error_code == 0) {
            let id = TopicPartition::from_wire(&topic.name, answer.partition_index);
            let found = node.tiering.as_ref().zip(id.and_then(|id| wanted.get(&id)));
            let Some((tiering, (partition, timestamp))) = found else { continue };
            let spec = match *timestamp {
                EARLIEST => RemoteOffset::Earliest,
                LATEST_TIERED => RemoteOffset::LastUploaded,
                EARLIEST_PENDING_UPLOAD => RemoteOffset::FirstPending,
                LARGEST_TIMESTAMP => RemoteOffset::Largest(Millis(answer.timestamp)),
                timestamp => RemoteOffset::At(Millis(timestamp)),
            };
            lookups.push(async move {
                let found =
                    match tokio::time::timeout(timeout, tiering.find_offset(partition, spec)).await
                    {
                        Ok(Ok(None)) => return,
                        Ok(Ok(Some(it))) => Ok((it.offset.get(), it.timestamp.0, it.leader_epoch)),
                        Ok(Err(_)) => Err(ErrorCode::KafkaStorageError),
                        Err(_) => Err(ErrorCode::RequestTimedOut),
                    };
                *answer = respond(version, answer.partition_index, found);
            });
        }
    }
    futures_util::future::join_all(lookups).await;
    response
}

fn look_up(node: &Node, version: i16, request: ListOffsetsRequest) -> ListOffsetsResponse {
    let reader = match (request.replica_id, request.isolation_level) {
        (CONSUMER, 1) => Reader::OfStableRecords,
        (CONSUMER, _) => Reader::OfCommittedRecords,
        _ => Reader::Replica,
    };
    let places = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| (topic.name.clone(), partition.partition_index))
    });
    let duplicates =
        if places.clone().nth(1).is_some() { repeated(places) } else { HashSet::default() };
    let asked = request.topics.into_iter().filter(|topic| !topic.partitions.is_empty());
    let topics = asked.map(|mut topic| {
        if !duplicates.is_empty() {
            let mut seen = HashSet::default();
            topic.partitions.retain(|partition| seen.insert(partition.partition_index));
        }
        let logs = node.partitions.topic(&topic.name);
        let one = |wanted: &ListOffsetsPartition| {
            if duplicates.contains(&(topic.name.clone(), wanted.partition_index)) {
                return respond(version, wanted.partition_index, Err(ErrorCode::InvalidRequest));
            }
            if known_from(wanted.timestamp).is_none_or(|from| version < from) {
                return respond(
                    version,
                    wanted.partition_index,
                    Err(ErrorCode::UnsupportedVersion),
                );
            }
            let (logs, index) = (logs.as_ref(), wanted.partition_index);
            let unknown = ErrorCode::UnknownTopicOrPartition;
            let found = match request.replica_id {
                DEBUGGING => partition_lookup::find(logs, index, unknown),
                _ => partition_lookup::find_led(logs, index, unknown, wanted.current_leader_epoch),
            }
            .and_then(|partition| {
                if partition.is_deleted() {
                    return Err(ErrorCode::UnknownTopicOrPartition);
                }
                if node.tiering.is_some() && partition.replica().awaits_bucket() {
                    return Err(ErrorCode::LeaderNotAvailable);
                }
                offset(&partition, wanted.timestamp, reader)
            });
            respond(version, wanted.partition_index, found)
        };
        let partitions = topic.partitions.iter().map(one).collect();
        ListOffsetsTopicResponse { name: topic.name, partitions, ..Default::default() }
    });
    ListOffsetsResponse { topics: topics.collect(), ..Default::default() }
}

/// Offset, timestamp and leader epoch.
type FoundOffset = (i64, i64, Option<LeaderEpoch>);

fn respond(
    version: i16,
    partition_index: i32,
    found: Result<FoundOffset, ErrorCode>,
) -> ListOffsetsPartitionResponse {
    match found {
        Ok((offset, timestamp, epoch)) => ListOffsetsPartitionResponse {
            partition_index,
            offset,
            timestamp,
            leader_epoch: epoch.filter(|_| version >= 4).map_or(-1, LeaderEpoch::get),
            ..Default::default()
        },
        Err(code) => ListOffsetsPartitionResponse {
            partition_index,
            error_code: code.to_wire(),
            ..Default::default()
        },
    }
}

fn offset(
    partition: &Arc<Partition>,
    timestamp: i64,
    reader: Reader,
) -> Result<FoundOffset, ErrorCode> {
    let failed = |error: ReadError| error.code();
    let by_time = match timestamp {
        LATEST => {
            let replica = partition.replica();
            return Ok((reader.end(&replica)?.get(), -1, Some(replica.leader_epoch())));
        }
        EARLIEST | EARLIEST_LOCAL => {
            let replica = partition.replica();
            let log = &replica.log;
            let epoch = log.epoch_of(log.start());
            // An empty log has no epochs; the next records get the leader's.
            let epoch = epoch.or((log.start() == log.end()).then_some(replica.leader_epoch()));
            return Ok((log.start().get(), -1, epoch));
        }
        LATEST_TIERED | EARLIEST_PENDING_UPLOAD => return Ok((-1, -1, None)),
        LARGEST_TIMESTAMP => partition.read(Log::offset_of_max_timestamp).map_err(failed)?,
        timestamp if timestamp >= 0 => {
            partition.read(|log| log.offset_for_timestamp(Millis(timestamp))).map_err(failed)?
        }
        _ => return Err(ErrorCode::UnsupportedVersion),
    };
    let end = reader.end(&partition.replica());
    match by_time {
        Some(found) if end.is_ok_and(|end| found.offset < end) => {
            Ok((found.offset.get(), found.timestamp.0, found.leader_epoch))
        }
        Some(_) => end.map(|_| (-1, -1, None)),
        None => Ok((-1, -1, None)),
    }
}

impl Guarded for ListOffsetsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListOffsetsResponse> {
        let refused =
            take_refused(&mut self.topics, |topic| access.check(LIST_OFFSETS, &topic.name));
        let refusal = |(topic, error_code): (ListOffsetsTopic, i16)| {
            let partitions =
                topic.partitions.iter().map(|partition| ListOffsetsPartitionResponse {
                    partition_index: partition.partition_index,
                    error_code,
                    ..Default::default()
                });
            let partitions = partitions.collect();
            ListOffsetsTopicResponse { name: topic.name, partitions, ..Default::default() }
        };
        Checked::except(refused, refusal, |response| &mut response.topics)
    }
}
