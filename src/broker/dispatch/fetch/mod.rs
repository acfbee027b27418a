//! Fetch (key 1), v4 to v18. Returns whole batches as stored, without decoding them. One byte limit
//! applies to the whole response, but the first batch is sent even if it is larger (KIP-74). With
//! too little data, the request is parked until `min_bytes` are there or `max_wait_ms` has passed.
//! A follower's request also tells the leader how far the follower is.
//!
//! - v7: sessions (KIP-227)
//! - v9: leader epochs (KIP-320)
//! - v11: consumers may read from a replica in their rack (KIP-392)
//! - v12: flexible
//! - v13: topic ids
//! - v14: a follower gets OFFSET_MOVED_TO_TIERED_STORAGE below the local log of a tiered topic (KIP-405)
//! - v16: a client with an old leader epoch gets the leader and its address (KIP-951)

mod access;
mod answer;
mod park;
mod preferred_replica;
mod prepare;
mod read;

use std::collections::hash_map::Entry;
use std::sync::Arc;

use bytes::Bytes;
use bytestring::ByteString;
use tokio::time::Instant;

#[cfg(test)]
pub(crate) use self::access::REPLICATE;
pub use self::access::{FETCH, RIGHTS};

use self::access::FetchAccess;
use self::answer::answer;
use self::park::park;
use self::prepare::Preparation;
use self::read::{NotRead, PartitionRead, find, read};
use crate::Node;
use crate::dispatch::{self, Call, Handler};
use klog_base::{ErrorCode, HashMap, TopicId, millis};
use klog_connections::{Dispatched, Origin, Refusal, Reply, RequestQuota};
use klog_net::ListenerName;
use klog_os::steady_ms;
use klog_partition::{
    FetchPlan, FetchPosition, Partition, PartitionKey, PlannedPartition, SessionRequest, Waiter,
    WakeOn,
};
use klog_wire::fetch::{EpochEndOffset, FetchRequest, FetchResponse, PartitionData};
use klog_wire::{Fields as _, Records, RequestHeader};

/// Fetches of more partitions take milliseconds, and are served in the pool for heavy requests.
const MANY_PARTITIONS: usize = 500;

/// The options of a fetch, apart from its partitions.
#[derive(Clone, Debug)]
struct FetchOptions {
    version: i16,
    listener: ListenerName,
    read_committed: bool,
    /// The consumer's rack; empty if it has none.
    rack: ByteString,
    /// The follower that sent the request; `None` for a consumer.
    follower: Option<Follower>,
    access: FetchAccess,
    max_bytes: usize,
    min_bytes: usize,
    deadline: Instant,
    /// Whether missing data was already loaded into the page cache. This happens only once per
    /// fetch.
    is_loaded: bool,
    /// `None` if the consumer has no quotas.
    quota: Option<Arc<RequestQuota>>,
}

/// A follower that fetches.
#[derive(Clone, Copy, Debug)]
struct Follower {
    id: i32,
    broker_epoch: i64,
    /// The time of the request, by a steady clock in ms.
    at_ms: i64,
}

impl FetchOptions {
    fn wakes_on(&self) -> WakeOn {
        if self.follower.is_some() { WakeOn::Append } else { WakeOn::Commit }
    }

    fn uses_topic_ids(&self) -> bool {
        self.version >= 13
    }

    /// The error code for an unknown topic.
    fn unknown(&self) -> ErrorCode {
        match self.uses_topic_ids() {
            true => ErrorCode::UnknownTopicId,
            false => ErrorCode::UnknownTopicOrPartition,
        }
    }
}

/// The result for one partition.
struct FetchedPartition {
    planned: PlannedPartition,
    read: PartitionRead,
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
    let handler = Handler { repetitions: |_| 0, authorize: access::authorize, handle };
    dispatch::handle(node, origin, header, rest, handler)
}

fn handle(call: Call<FetchRequest>) -> Reply<FetchResponse> {
    if call.origin.is_for_controller {
        return super::quorum_api::fetch(call);
    }
    let Call { node, version, request, origin, quota, .. } = call;
    let follower = follower(&request);
    if let Some(quota) = quota.as_ref().filter(|_| follower.is_some()) {
        quota.exempt();
    }
    let quota = quota.filter(|_| follower.is_none());
    let max_bytes =
        usize::try_from(request.max_bytes).unwrap_or(0).min(node.config.fetch_max_bytes);
    let max_bytes = quota.as_ref().map_or(max_bytes, |quota| max_bytes.min(quota.most_fetched()));
    let wait = millis(request.max_wait_ms);
    let now = Instant::now();
    let access = FetchAccess::new(&node, &origin, version, follower.is_some());
    let options = FetchOptions {
        version,
        listener: origin.listener,
        read_committed: request.isolation_level == 1,
        rack: request.rack_id.clone(),
        follower,
        access,
        max_bytes,
        min_bytes: usize::try_from(request.min_bytes).unwrap_or(0).min(max_bytes),
        deadline: now + wait,
        is_loaded: false,
        quota,
    };
    let mut plan = match plan(&node, version, &request, now) {
        Ok(plan) => plan,
        Err(code) => {
            return Reply::ready(FetchResponse::failed(code));
        }
    };
    let many = plan.partitions.len() > MANY_PARTITIONS;
    let serve = move || {
        let (fetched, first) = collect(&node, &mut plan, &options);
        if first.is_empty() && (is_complete(&fetched, &plan, &options) || wait.is_zero()) {
            return Reply::Ready(answer(&node, &plan, fetched, &options));
        }
        let is_known = plan.session_id != 0 && first.is_empty();
        let sizes = fetched.iter().map(|it| it.read.slice.bytes).collect();
        Reply::later(park(node, plan, options, is_known.then_some(sizes)))
    };
    if many && !origin.offloaded { Reply::Offload(Box::new(serve)) } else { serve() }
}

fn follower(request: &FetchRequest) -> Option<Follower> {
    let state = &request.replica_state;
    let (id, broker_epoch) = match request.replica_id {
        ..0 => (state.replica_id, state.replica_epoch),
        id => (id, -1),
    };
    (id >= 0).then(|| Follower { id, broker_epoch, at_ms: steady_ms() })
}

/// Whether to respond at once. An unknown partition is no reason for that if there are others: a
/// consumer of both would retry without a pause.
fn is_complete(fetched: &[FetchedPartition], plan: &FetchPlan, options: &FetchOptions) -> bool {
    let bytes: usize = fetched.iter().map(|fetched| fetched.read.slice.bytes).sum();
    let code = |fetched: &FetchedPartition| ErrorCode::from_wire(fetched.read.data.error_code);
    let has_changes = |fetched: &FetchedPartition| match code(fetched) {
        ErrorCode::None => is_urgent(&fetched.read.data),
        code => !is_unknown(code),
    };
    let unknown = fetched.iter().filter(|fetched| is_unknown(code(fetched))).count();
    bytes >= options.min_bytes || fetched.iter().any(has_changes) || unknown == plan.in_session
}

fn is_unknown(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId)
}

/// Whether the client has to know at once: the logs have parted, or another replica is nearer.
fn is_urgent(data: &PartitionData) -> bool {
    data.diverging_epoch != EpochEndOffset::default() || data.preferred_read_replica >= 0
}

fn plan(
    node: &Node,
    version: i16,
    request: &FetchRequest,
    now: klog_os::Instant,
) -> Result<FetchPlan, ErrorCode> {
    let key = |topic: &bytestring::ByteString, id: TopicId, partition: i32| {
        if version >= 13 {
            PartitionKey { topic: Default::default(), topic_id: id, partition }
        } else {
            PartitionKey { topic: topic.clone(), topic_id: TopicId::ZERO, partition }
        }
    };
    let mut positions = Vec::new();
    for topic in &request.topics {
        positions.extend(topic.partitions.iter().map(|partition| {
            let position = FetchPosition {
                offset: partition.fetch_offset,
                leader_epoch: partition.current_leader_epoch,
                last_epoch: partition.last_fetched_epoch,
                log_start: partition.log_start_offset,
                max_bytes: partition.partition_max_bytes,
            };
            (key(&topic.topic, topic.topic_id, partition.partition), position)
        }));
    }
    if positions.len() > 1 {
        // A partition that is named twice is fetched once, with the last values.
        let mut indexes: HashMap<PartitionKey, usize> =
            HashMap::with_capacity_and_hasher(positions.len(), Default::default());
        let mut distinct: Vec<(PartitionKey, FetchPosition)> = Vec::with_capacity(positions.len());
        for (key, position) in positions {
            match indexes.entry(key.clone()) {
                Entry::Occupied(index) => distinct[*index.get()].1 = position,
                Entry::Vacant(index) => {
                    index.insert(distinct.len());
                    distinct.push((key, position));
                }
            }
        }
        positions = distinct;
    }
    let forgotten: Vec<PartitionKey> = request
        .forgotten_topics_data
        .iter()
        .flat_map(|topic| topic.partitions.iter().map(|at| key(&topic.topic, topic.topic_id, *at)))
        .collect();
    let (id, epoch) =
        if version >= 7 { (request.session_id, request.session_epoch) } else { (0, -1) };
    let request = SessionRequest { id, epoch, uses_topic_ids: version >= 13, now };
    node.fetch_sessions.plan(request, positions, &forgotten)
}

/// Has the partition wake the fetch at its next change. Do this before reading it, so that no
/// change in between is missed.
fn watch(
    planned: &mut PlannedPartition,
    partition: &Partition,
    changes: &Arc<Waiter>,
    options: &FetchOptions,
) {
    if !planned.is_watched {
        partition.wait(changes, planned.number, options.wakes_on());
        planned.is_watched = true;
    }
}

/// Reads all partitions of a plan, and watches them for a session. Also returns the
/// preparation that some of them need first.
fn collect(
    node: &Node,
    plan: &mut FetchPlan,
    options: &FetchOptions,
) -> (Vec<FetchedPartition>, Vec<Preparation>) {
    let mut todo = Vec::new();
    let mut left = options.max_bytes;
    let mut is_empty = true;
    let mut out = Vec::with_capacity(plan.partitions.len());
    for planned in &mut plan.partitions {
        let read = find(node, &planned.key, options).map_err(NotRead::from).and_then(|it| {
            if let Some(changes) = &plan.changes {
                watch(planned, &it, changes, options);
            }
            read(node, &it, &planned.position, options, left, is_empty)
        });
        let read = read.unwrap_or_else(|reason| {
            let code = match reason {
                NotRead::Refused(code) => code,
                NotRead::Prepare(first) => {
                    left = left.saturating_sub(first.bytes());
                    is_empty = false;
                    todo.push(first);
                    ErrorCode::KafkaStorageError
                }
            };
            PartitionRead::empty(failed(planned.key.partition, code))
        });
        left = left.saturating_sub(read.slice.bytes);
        is_empty &= read.slice.bytes == 0;
        out.push(FetchedPartition { planned: planned.clone(), read });
    }
    (out, todo)
}

fn failed(partition_index: i32, code: ErrorCode) -> PartitionData {
    PartitionData {
        partition_index,
        error_code: code.to_wire(),
        high_watermark: -1,
        aborted_transactions: is_unknown(code).then(Vec::new),
        records: Some(Records::Bytes(Default::default())),
        ..Default::default()
    }
}
