//! A follower whose log ends outside of its leader's asks for the bounds of that log.

use std::sync::Arc;
use std::time::Duration;

use super::{ClusterContext, PeerError, cuts};
use klog_base::{ErrorCode, Offset, with_causes};
use klog_net::RequestConnection;
use klog_partition::Partition;
use klog_replica::FetchPosition;
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

const TIMEOUT: Duration = Duration::from_secs(30);
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const EARLIEST_LOCAL: i64 = -4;
/// The replica id with which a follower answers too.
const DEBUGGING: i32 = -2;

/// The leader has not told the bounds of its log, or the disk failed.
#[derive(Debug)]
pub(crate) struct NotReset;

/// Truncates the replica to its leader's log, or begins it anew where that log starts.
///
/// # Errors
/// See [`NotReset`]. The fetcher tries again.
pub(crate) async fn reset(
    context: &Arc<ClusterContext>,
    connection: &Arc<RequestConnection>,
    partition: &Arc<Partition>,
    position: &FetchPosition,
) -> Result<(), NotReset> {
    let own = context.config.node_id;
    let end = offset(own, connection, partition, position, LATEST).await;
    let start = offset(own, connection, partition, position, earliest(partition)).await;
    let (start, end) = match (start, end) {
        (Ok(Some(start)), Ok(Some(end))) => (start, end),
        (Err(error), _) | (_, Err(error)) => {
            tracing::debug!(partition = %partition.id, error = %with_causes(&error), "cannot ask for the bounds of the leader's log");
            return Err(NotReset);
        }
        _ => return Err(NotReset),
    };
    let (partition, position, now) = (partition.clone(), *position, context.os.clock.now());
    let context = context.clone();
    let reset = move || {
        if !cuts::may_cut(&context, &partition, &position, (end, end.get())) {
            return Err(NotReset);
        }
        let before = partition.log().end();
        let mut replica = partition.replica();
        let done = replica.reset_to(&position, (start, end), now);
        partition.truncated(&replica);
        drop(replica);
        match done {
            Ok(()) => {
                tracing::warn!(partition = %partition.id, %before, leader_start = %start, leader_end = %end,
                    "fetch offset out of range; reset the replica to the leader's log");
                Ok(())
            }
            Err(error) => {
                partition.fail(&error);
                Err(NotReset)
            }
        }
    };
    klog_os::blocking(reset).await.unwrap_or(Err(NotReset))
}

/// Lets the replica begin where the leader's local log starts, unless a request fails.
pub(crate) async fn begin_behind_bucket(
    context: &ClusterContext,
    connection: &Arc<RequestConnection>,
    partition: &Arc<Partition>,
    position: FetchPosition,
) {
    let start =
        offset(context.config.node_id, connection, partition, &position, EARLIEST_LOCAL).await;
    if let (Some(tiering), Ok(Some(start))) = (&context.tiering, start) {
        tiering.begin_follower(partition, position, start);
    }
}

/// Replicas copy only from each other's disks. Older Kafkas do not know EARLIEST_LOCAL.
fn earliest(partition: &Partition) -> i64 {
    if partition.log().is_tiered() { EARLIEST_LOCAL } else { EARLIEST }
}

/// The start of a log on a broker that need not lead.
///
/// # Errors
/// The broker does not answer.
pub(crate) async fn start_of_replica(
    connection: &Arc<RequestConnection>,
    partition: &Partition,
    position: &FetchPosition,
) -> Result<Option<Offset>, PeerError> {
    offset(DEBUGGING, connection, partition, position, earliest(partition)).await
}

async fn offset(
    replica_id: i32,
    connection: &Arc<RequestConnection>,
    partition: &Partition,
    position: &FetchPosition,
    timestamp: i64,
) -> Result<Option<Offset>, PeerError> {
    let wanted = ListOffsetsPartition {
        partition_index: partition.id.partition.get(),
        current_leader_epoch: position.leader_epoch.get(),
        timestamp,
        ..Default::default()
    };
    let topic = ListOffsetsTopic {
        name: partition.id.topic.as_str().into(),
        partitions: vec![wanted],
        ..Default::default()
    };
    let request = ListOffsetsRequest { replica_id, topics: vec![topic], ..Default::default() };
    let response = connection.call(&request, TIMEOUT).await?;
    let found = response.topics.iter().flat_map(|topic| &topic.partitions).next();
    let found = found.filter(|found| ErrorCode::from_wire(found.error_code) == ErrorCode::None);
    Ok(found.and_then(|found| Offset::from_wire(found.offset)))
}
