//! Asks the other replicas for their records before a doubted replica leads ([`Comparison`]).
//!
//! The wait for a replica depends on the election:
//! - an eligible replica, or one that an operator has elected, asks the brokers that run, and gives the
//!   other eligible replicas a moment to start;
//! - the last known leader is elected although it may have lost records. It waits for each other
//!   replica for `replica.lag.time.max.ms`;
//! - once a replica has shown committed records, the wait for it has no end, unless the topic allows
//!   unclean elections.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::apply::leader_data;
use super::fetcher::fetch_version;
use super::out_of_range::start_of_replica;
use super::{ClusterContext, PeerError};
use klog_base::{ErrorCode, HashMap, LeaderEpoch, Offset, TopicId, group_by_topic, with_causes};
use klog_image::{allows_unclean, last_unclean_epoch};
use klog_net::{ConnectionError, RequestConnection};
use klog_partition::Partition;
use klog_replica::{Compared, Comparison, FetchPosition};
use klog_wire::Records;
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData, ReplicaState};

/// A broker that starts, or whose metadata lag, answers within this time.
const PATIENCE: Duration = Duration::from_secs(3);
const FETCH_TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(20);
const FETCH_BYTES: i32 = 8 << 20;
const NO_SESSION: i32 = -1;

/// A partition whose elected replica does not lead yet.
struct Elected {
    partition: Arc<Partition>,
    epoch: LeaderEpoch,
    /// The end of the log at the election.
    end: Offset,
    is_last_known_leader: bool,
    /// The other eligible replicas.
    candidates: Vec<i32>,
    /// The unfinished comparisons, by broker.
    open: BTreeMap<i32, Comparison>,
}

/// The connection to another replica's broker.
#[derive(Default)]
struct Peer {
    connection: Option<Arc<RequestConnection>>,
    /// Apache Kafka shows a follower's records only to consumers, and only the committed ones.
    serves_only_consumers: bool,
    has_warned: bool,
}

/// Compares the logs of these partitions, and calls `changed` whenever some of them lead.
pub(crate) async fn run<Changed: Future<Output = ()>>(
    context: Arc<ClusterContext>,
    partitions: Vec<Arc<Partition>>,
    changed: impl Fn() -> Changed,
) {
    let elected = partitions.into_iter().filter_map(|partition| Elected::find(&context, partition));
    let (mut all, begun) = (Vec::from_iter(elected), Instant::now());
    let mut peers: HashMap<i32, Peer> = HashMap::default();
    while !all.is_empty() {
        let brokers: BTreeSet<i32> = all.iter().flat_map(|it| it.open.keys().copied()).collect();
        let mut has_progressed = false;
        for broker in brokers {
            let peer = peers.entry(broker).or_default();
            match ask(&context, (broker, peer), &mut all, begun).await {
                Ok(progressed) => has_progressed |= progressed,
                Err(error) => {
                    peer.connection = None;
                    let is_gone = matches!(
                        error,
                        PeerError::Unknown(_)
                            | PeerError::Connection(ConnectionError::Connect { .. })
                    );
                    for elected in &mut all {
                        let is_awaited = !is_gone || elected.candidates.contains(&broker);
                        let least = if is_awaited { Duration::ZERO } else { PATIENCE };
                        elected.miss(&context, broker, begun.elapsed().max(least));
                    }
                    let waiting = all.iter().find(|it| it.open.contains_key(&broker));
                    if let Some(first) = waiting.filter(|_| begun.elapsed() > PATIENCE) {
                        first.warn(peer, broker, &error);
                    }
                }
            }
        }
        let done: Vec<Elected> = all.extract_if(.., |it| it.open.is_empty()).collect();
        if !done.is_empty() {
            lead(&context, done).await;
            changed().await;
        } else if !has_progressed {
            tokio::time::sleep(PAUSE).await;
        }
    }
}

impl Elected {
    fn find(context: &ClusterContext, partition: Arc<Partition>) -> Option<Elected> {
        let (epoch, end) = {
            let replica = partition.replica();
            (replica.compares()?, replica.log.end())
        };
        let image = context.store.image();
        let topic = image.topic_by_id(partition.topic_id)?;
        let record = topic.partitions.get(usize::try_from(partition.id.partition.get()).ok()?)?;
        let others = record.replicas.iter().filter(|id| **id != context.config.node_id);
        Some(Elected {
            open: others.map(|id| (*id, Comparison::new(epoch))).collect(),
            is_last_known_leader: record.leader_recovery_state > 0
                && last_unclean_epoch(record) != Some(epoch.get()),
            candidates: record.eligible_leader_replicas.clone().unwrap_or_default(),
            partition,
            epoch,
            end,
        })
    }

    /// Gives up a broker that has not answered for so long, unless its records are needed.
    fn miss(&mut self, context: &ClusterContext, broker: i32, waited: Duration) {
        let Some(comparison) = self.open.get(&broker) else { return };
        let image = context.store.image();
        let topic = image.topic_by_id(self.partition.topic_id);
        let lag = Duration::from_millis(context.config.replica_lag_ms.unsigned_abs());
        let patience = match topic.is_none_or(|topic| allows_unclean(&image, topic)) {
            false if comparison.is_behind(&self.partition.replica()) => Duration::MAX,
            false if self.is_last_known_leader => lag,
            _ => PATIENCE,
        };
        if waited >= patience {
            self.open.remove(&broker);
        }
    }

    fn warn(&self, peer: &mut Peer, broker: i32, error: &PeerError) {
        if !std::mem::replace(&mut peer.has_warned, true) {
            tracing::warn!(
                partition = %self.partition.id,
                error = with_causes(error),
                "waiting for node {broker} before leading: it may have records that this replica has lost. Start it; `klog topics alter {} -c unclean.leader.election.enable=true` continues without that node",
                self.partition.id.topic
            );
        }
    }
}

/// Sends one fetch for all partitions that wait for a broker. Returns whether any has got further.
async fn ask(
    context: &Arc<ClusterContext>,
    (broker, peer): (i32, &mut Peer),
    all: &mut [Elected],
    begun: Instant,
) -> Result<bool, PeerError> {
    // A long copy does not delay the partitions that need none.
    let is_copying = all.iter().filter_map(|it| it.open.get(&broker)).all(Comparison::has_copied);
    let mut asked: BTreeMap<(TopicId, i32), (&mut Elected, FetchPosition)> = BTreeMap::new();
    for elected in all.iter_mut() {
        let (Some(comparison), partition) = (elected.open.get(&broker), &elected.partition) else {
            continue;
        };
        let position = comparison.position(&partition.replica());
        match position.filter(|_| !partition.is_deleted()) {
            Some(_) if comparison.has_copied() && !is_copying => {}
            Some(position) => {
                let key = (partition.topic_id, partition.id.partition.get());
                asked.insert(key, (elected, position));
            }
            None => elected.open.clear(),
        }
    }
    if asked.is_empty() {
        return Ok(true);
    }
    let connection = match peer.connection.take() {
        Some(open) => open,
        None => connect(context, broker).await?,
    };
    peer.connection = Some(connection.clone());
    let replica_id = if peer.serves_only_consumers { -1 } else { context.config.node_id };
    let version = fetch_version(&context.store.image());
    let positions = asked.iter().map(|(key, (_, position))| (*key, *position));
    let request = request(positions, replica_id, version);
    let response = connection.call_at(&request, version, FETCH_TIMEOUT).await?;
    let bytes = |data: &PartitionData| data.records.as_ref().map_or(0, Records::len);
    // Only a response without any records proves that no limit on bytes has kept some back.
    let has_records =
        response.responses.iter().flat_map(|it| &it.partitions).any(|it| bytes(it) > 0);
    let mut has_progressed = false;
    for topic in response.responses {
        for data in topic.partitions {
            let Some((elected, position)) = asked.remove(&(topic.topic_id, data.partition_index))
            else {
                continue;
            };
            match ErrorCode::from_wire(data.error_code) {
                ErrorCode::None if has_records && bytes(&data) == 0 => continue,
                ErrorCode::None => apply(context, elected, broker, position, Ok(data)).await,
                ErrorCode::OffsetOutOfRange | ErrorCode::OffsetMovedToTieredStorage => {
                    let start =
                        start_of_replica(&connection, &elected.partition, &position).await?;
                    let start = Err(start.unwrap_or_default());
                    apply(context, elected, broker, position, start).await;
                }
                ErrorCode::NotLeaderOrFollower if replica_id >= 0 => {
                    peer.serves_only_consumers = true
                }
                // The broker has not read of the election yet.
                ErrorCode::UnknownLeaderEpoch | ErrorCode::UnknownTopicId => {
                    elected.miss(context, broker, begun.elapsed());
                    continue;
                }
                _ => drop(elected.open.remove(&broker)),
            }
            has_progressed = true;
        }
    }
    asked.into_values().for_each(|(elected, _)| elected.miss(context, broker, begun.elapsed()));
    Ok(has_progressed)
}

/// A fenced broker may be starting: its port takes connections, and it answers soon.
async fn connect(
    context: &ClusterContext,
    broker: i32,
) -> Result<Arc<RequestConnection>, PeerError> {
    let address = context.peers.registered_address(broker).ok_or(PeerError::Unknown(broker))?;
    let opened = timeout(PATIENCE, RequestConnection::open(&address, context.peers.settings()));
    Ok(opened.await.map_err(|_| PeerError::Unknown(broker))??)
}

fn request(
    positions: impl Iterator<Item = ((TopicId, i32), FetchPosition)>,
    replica_id: i32,
    version: i16,
) -> FetchRequest {
    let wanted = positions.map(|((topic, partition), position)| {
        let wanted = FetchPartition {
            partition,
            current_leader_epoch: position.leader_epoch.get(),
            fetch_offset: position.offset.get(),
            last_fetched_epoch: position.last_epoch.map_or(-1, LeaderEpoch::get),
            partition_max_bytes: FETCH_BYTES,
            ..Default::default()
        };
        (topic, wanted)
    });
    let topic = |(topic_id, partitions)| FetchTopic { topic_id, partitions, ..Default::default() };
    let (replica_id, in_state) = if version < 15 { (replica_id, -1) } else { (-1, replica_id) };
    FetchRequest {
        replica_id,
        replica_state: ReplicaState { replica_id: in_state, ..Default::default() },
        max_bytes: FETCH_BYTES,
        session_epoch: NO_SESSION,
        topics: group_by_topic(wanted).into_iter().map(topic).collect(),
        ..Default::default()
    }
}

/// `answer` is the data of the other replica, or the start of its log if that lies elsewhere.
async fn apply(
    context: &Arc<ClusterContext>,
    elected: &mut Elected,
    broker: i32,
    position: FetchPosition,
    answer: Result<PartitionData, Offset>,
) {
    let Some(mut comparison) = elected.open.remove(&broker) else { return };
    let (partition, now) = (elected.partition.clone(), context.os.clock.now());
    let applied = klog_os::blocking(move || {
        let mut replica = partition.replica();
        let compared = match answer {
            _ if partition.is_deleted() => Ok(Compared::Done),
            Ok(data) => comparison.apply(&mut replica, &position, leader_data(data), now),
            Err(start) => comparison.reset(&mut replica, start, now),
        };
        partition.truncated(&replica);
        (comparison, compared)
    });
    match applied.await {
        Ok((comparison, Ok(Compared::Unfinished))) => drop(elected.open.insert(broker, comparison)),
        Ok((_, Err(error))) => {
            tracing::error!(partition = %elected.partition.id, error = with_causes(&error), "cannot copy the records of node {broker}");
        }
        Ok((_, Ok(Compared::Done))) | Err(_) => {}
    }
}

async fn lead(context: &Arc<ClusterContext>, done: Vec<Elected>) {
    for Elected { partition, end: before, .. } in &done {
        let (end, has_promise) = {
            let log = partition.log();
            (log.end(), log.config().flush_messages != i64::MAX)
        };
        if end != *before {
            tracing::info!(partition = %partition.id, from = %before, to = %end, "copied records from another replica before leading");
            context.partitions.mark_dirty(partition);
        }
        if end != *before && has_promise {
            let _ = partition.durable(end).await; // a failure takes the directory offline
        }
    }
    let partitions = context.partitions.clone();
    let lead = move || done.iter().for_each(|it| partitions.lead(&it.partition, it.epoch));
    if let Err(error) = klog_os::blocking(lead).await {
        tracing::error!(%error, "bug: ending a comparison panicked");
    }
}
