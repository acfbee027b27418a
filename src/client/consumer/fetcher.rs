//! The background task that fetches ahead of `poll`: looks up offsets and sends Fetch requests to
//! the leaders.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::super::cluster::Cluster;
use super::super::config::Isolation;
use super::super::error::{ClientError, ConsumeError};
use super::super::handle::Purpose;
use super::super::list_offsets::{self, EARLIEST, LATEST, isolation_level};
use super::super::record::StartAt;
use super::ConsumerShared;
use super::fetch_plan::Lookup;
use super::fetch_session::{FetchSession, PartitionRequest};
use super::partition_state::{FetchState, Watermarks};
use super::subscription_state::{FetchedPartition, RETRY, SubscriptionState};
use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use klog_net::RequestConnection;
use klog_wire::Records;
use klog_wire::fetch::{FetchRequest, FetchResponse, PartitionData};
use klog_wire::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

/// First version of Fetch with topic ids.
const FETCH_BY_ID: i16 = 13;

/// Runs until the consumer is dropped.
pub(super) async fn run(shared: Arc<ConsumerShared>, stop: CancellationToken) {
    let mut updates = shared.client.watch_metadata();
    let mut stopped = pin!(stop.cancelled());
    loop {
        let wake_at = step(&shared, &stop);
        tokio::select! {
            biased;
            () = &mut stopped => break,
            () = shared.fetch_wakeup.notified() => {}
            Ok(()) = updates.changed() => { updates.borrow_and_update(); }
            () = tokio::time::sleep_until(wake_at) => {}
        }
    }
    shared.client.close_connections(shared.purpose);
}

/// Starts all lookups and fetches that are due; returns the time of the next step.
fn step(shared: &Arc<ConsumerShared>, stop: &CancellationToken) -> Instant {
    let now = Instant::now();
    let cluster = shared.client.cluster();
    let (mut state, mut plan) = (shared.state.lock(), shared.plan.lock());
    if state.on_cluster(&cluster, &shared.config, now) {
        shared.client.refresh_metadata();
    }
    if !state.errors.is_empty() {
        shared.records_ready.notify_one();
    }
    let lookups = plan.update(&mut state, &cluster, now);
    let fetches = plan.begin_fetches(&state, &shared.config, now);
    let wake_at = plan.next_timer().into_iter().fold(now + Duration::from_secs(1), Instant::min);
    drop((plan, state));
    for (broker, request) in fetches {
        let (shared, stop) = (shared.clone(), stop.clone());
        klog_os::spawn(async move {
            tokio::select! {
                biased; // do not open a connection after the consumer has closed its own
                () = stop.cancelled() => {}
                () = fetch(&shared, broker, request) => {}
            }
            shared.plan.lock().end_fetch(broker);
            shared.fetch_wakeup.notify_one();
        });
    }
    for (leader, lookups) in lookups {
        let shared = shared.clone();
        klog_os::spawn(async move {
            look_up(&shared, leader, lookups).await;
            shared.fetch_wakeup.notify_one();
            shared.records_ready.notify_one();
        });
    }
    wake_at
}

/// Sends one Fetch request to one broker. `request` has the session and the partitions.
async fn fetch(shared: &ConsumerShared, broker: i32, request: FetchRequest) {
    let by_name = shared.plan.lock().session(broker).topic_name(TopicId::ZERO).is_some();
    let config = &shared.config;
    let max_wait = config.fetch_max_wait;
    let request = FetchRequest {
        replica_id: -1,
        max_wait_ms: i32::try_from(max_wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: config.fetch_min_bytes,
        max_bytes: config.fetch_max_bytes,
        isolation_level: isolation_level(config.isolation),
        rack_id: shared.client.config().client_rack.as_str().into(),
        ..request
    };
    let answered = async {
        let connection = shared.client.broker(broker, shared.purpose).await?;
        let cap = if by_name { FETCH_BY_ID - 1 } else { i16::MAX };
        let version = connection.version_up_to::<FetchRequest>(cap)?;
        let timeout = shared.client.config().request_timeout + max_wait;
        Ok::<_, ClientError>((connection.call_at(&request, version, timeout).await?, version))
    };
    let answered = answered.await;
    let (mut state, mut plan) = (shared.state.lock(), shared.plan.lock());
    let session = plan.session(broker);
    match answered {
        Ok((response, version)) => on_answer(shared, &mut state, session, response, version),
        Err(cause) => {
            tracing::debug!(broker, %cause, "fetch failed");
            session.reset();
            shared.client.refresh_metadata();
            let until = Instant::now() + RETRY;
            for key in session.partitions() {
                state.clear_preferred_replica(key);
                state.delay(key, until);
            }
        }
    }
    drop((plan, state));
    shared.records_ready.notify_one();
}

fn on_answer(
    shared: &ConsumerShared,
    state: &mut SubscriptionState,
    session: &mut FetchSession,
    response: FetchResponse,
    version: i16,
) {
    if let Err(code) = session.on_response(response.error_code, response.session_id) {
        tracing::debug!(%code, "new fetch session");
        return;
    }
    for topic in response.responses {
        let name = match version >= FETCH_BY_ID {
            true => session.topic_name(topic.topic_id).cloned(),
            false => TopicName::new(&topic.topic).ok(),
        };
        let Some(name) = name else { continue };
        for data in topic.partitions {
            let key = TopicPartition::new(&name, data.partition_index);
            if let Some((want, key)) = key.and_then(|key| Some((session.get(&key)?, key))) {
                on_partition(shared, state, session, &key, &want, data);
            }
        }
    }
}

fn on_partition(
    shared: &ConsumerShared,
    state: &mut SubscriptionState,
    session: &mut FetchSession,
    key: &TopicPartition,
    want: &PartitionRequest,
    data: PartitionData,
) {
    use ErrorCode as E;
    let code = E::from_wire(data.error_code);
    match code {
        // The response has no records; they are to be fetched from that replica.
        E::None if data.preferred_read_replica >= 0 => {
            let (now, replica) = (Instant::now(), data.preferred_read_replica);
            state.set_preferred_replica(
                key,
                replica,
                now + shared.client.config().metadata_max_age,
            );
            if !shared.client.cluster().has_live_replica(&key.topic, key.partition.get(), replica) {
                shared.client.refresh_metadata(); // the leader's metadata is newer
                state.delay(key, now + RETRY);
            }
        }
        E::None => {
            let aborted = data.aborted_transactions.unwrap_or_default();
            let records = match data.records {
                Some(Records::Bytes(bytes)) => bytes,
                _ => bytes::Bytes::new(),
            };
            let fetched = FetchedPartition {
                records,
                aborted: aborted.iter().map(|a| (a.first_offset, a.producer_id)).collect(),
                watermarks: Watermarks {
                    log_start: data.log_start_offset,
                    high_watermark: data.high_watermark,
                    last_stable: data.last_stable_offset,
                },
            };
            state.on_fetched(key, want, fetched);
        }
        // A follower may lag behind; ask the leader before resetting the position.
        E::OffsetOutOfRange if state.clear_preferred_replica(key) => {}
        E::OffsetOutOfRange => state.on_out_of_range(key, want, &shared.config),
        code if code.is_retriable() && code != E::CorruptMessage => {
            state.clear_preferred_replica(key);
            session.resend(key);
            state.refused(key, Some(code), Instant::now() + RETRY);
            shared.client.refresh_metadata();
        }
        code => {
            let (topic, partition) = key.clone().into_parts();
            state.errors.push_back(ConsumeError::Refused { topic, partition, code });
            state.delay(key, Instant::now() + Duration::from_secs(1));
            session.resend(key);
        }
    }
}

/// Finds offsets and validates positions at one leader.
async fn look_up(shared: &ConsumerShared, leader: i32, lookups: Vec<Lookup>) {
    let (find, validate): (Vec<_>, Vec<_>) = lookups
        .iter()
        .partition(|(_, _, fetch_state, _)| matches!(fetch_state, FetchState::AwaitReset(_)));
    let found = find_offsets(shared, leader, &find).await;
    retry_failed(shared, &find, found);
    let validated = check_epochs(shared, leader, &validate).await;
    retry_failed(shared, &validate, validated);
}

/// Schedules another attempt for all lookups of a failed request.
fn retry_failed(shared: &ConsumerShared, lookups: &[&Lookup], done: Result<(), ClientError>) {
    let Err(cause) = done else { return };
    tracing::debug!(%cause, "lookup failed");
    shared.client.refresh_metadata();
    let mut state = shared.state.lock();
    for (key, ..) in lookups {
        state.delay(key, Instant::now() + RETRY);
    }
    if !cause.retriable() {
        state.errors.push_back(cause.into());
    }
}

async fn find_offsets(
    shared: &ConsumerShared,
    leader: i32,
    lookups: &[&Lookup],
) -> Result<(), ClientError> {
    if lookups.is_empty() {
        return Ok(());
    }
    let connection = shared.client.broker(leader, Purpose::General).await?;
    let isolation = shared.config.isolation;
    let (mut first, mut second) = (BTreeMap::new(), BTreeMap::new());
    for (key, _, fetch_state, _) in lookups {
        let FetchState::AwaitReset(start) = fetch_state else { continue };
        match start {
            StartAt::Earliest | StartAt::Offset(_) => first.insert(key.clone(), EARLIEST),
            StartAt::Latest => first.insert(key.clone(), LATEST),
            StartAt::Timestamp(at) => {
                second.insert(key.clone(), LATEST);
                first.insert(key.clone(), at.0.max(0))
            }
            StartAt::Last(_) => {
                second.insert(key.clone(), EARLIEST);
                first.insert(key.clone(), LATEST)
            }
        };
    }
    let found = list_offsets::list_offsets(&shared.client, &connection, &first, isolation).await?;
    let more = match second.is_empty() {
        true => BTreeMap::new(),
        false => {
            list_offsets::list_offsets(&shared.client, &connection, &second, isolation).await?
        }
    };
    let lost = lost(shared, lookups);
    let bounds = bounds(shared, &connection, &lost, isolation).await?;
    let mut state = shared.state.lock();
    for (key, generation, fetch_state, _) in lookups {
        let (one, other) = (found.get(key), more.get(key));
        let failed = one.into_iter().chain(other).map(|f| f.error).find(|code| !code.is_none());
        let offset = match (fetch_state, one, other) {
            (FetchState::AwaitReset(StartAt::Last(n)), Some(end), Some(start)) => {
                Some((end.offset - n).max(start.offset))
            }
            // No record is so late: use the end.
            (_, Some(one), Some(end)) if one.offset < 0 => Some(end.offset),
            (_, Some(one), _) => Some(one.offset),
            _ => None,
        };
        match (failed, offset) {
            (None, Some(offset)) => {
                let offset = offset.max(0);
                if let (Some(lost), Some((start, end))) = (lost.get(key), bounds.get(key)) {
                    tracing::warn!(
                        "{}[{}] has no offset {lost}, only {start} to {end}; \
                         reading on from {offset}, as auto.offset.reset says",
                        key.topic,
                        key.partition
                    );
                }
                state.on_found(key, *generation, offset);
            }
            (Some(code), _) if !code.is_retriable() => {
                let (topic, partition) = key.clone().into_parts();
                state.errors.push_back(ConsumeError::Refused { topic, partition, code });
                state.delay(key, Instant::now() + Duration::from_secs(1));
            }
            (failed, _) => {
                state.refused(key, failed, Instant::now() + RETRY);
                shared.client.refresh_metadata();
            }
        }
    }
    Ok(())
}

/// The partitions whose position is outside their log, with that position.
fn lost(shared: &ConsumerShared, lookups: &[&Lookup]) -> BTreeMap<TopicPartition, i64> {
    let state = shared.state.lock();
    let lost = lookups
        .iter()
        .filter_map(|(key, ..)| Some((key.clone(), state.partitions.get(key)?.lost?)));
    lost.collect()
}

/// Start and end offsets of these partitions.
async fn bounds(
    shared: &ConsumerShared,
    connection: &Arc<RequestConnection>,
    partitions: &BTreeMap<TopicPartition, i64>,
    isolation: Isolation,
) -> Result<BTreeMap<TopicPartition, (i64, i64)>, ClientError> {
    if partitions.is_empty() {
        return Ok(BTreeMap::new());
    }
    let at = |point| partitions.keys().map(|key| (key.clone(), point)).collect();
    let starts =
        list_offsets::list_offsets(&shared.client, connection, &at(EARLIEST), isolation).await?;
    let watermarks =
        list_offsets::list_offsets(&shared.client, connection, &at(LATEST), isolation).await?;
    let both = starts.into_iter().filter_map(|(key, start)| {
        let end = watermarks.get(&key)?;
        Some((key, (start.offset, end.offset)))
    });
    Ok(both.collect())
}

/// Asks where the log of the last epoch read ends, to detect truncation (KIP-320).
async fn check_epochs(
    shared: &ConsumerShared,
    leader: i32,
    lookups: &[&Lookup],
) -> Result<(), ClientError> {
    if lookups.is_empty() {
        return Ok(());
    }
    let cluster = shared.client.cluster();
    let connection = shared.client.broker(leader, Purpose::General).await?;
    let partitions = lookups.iter().map(|(key, _, _, last_epoch)| {
        let partition = OffsetForLeaderPartition {
            partition: key.partition.get(),
            current_leader_epoch: epoch_of(&cluster, key),
            leader_epoch: *last_epoch,
            ..Default::default()
        };
        (&key.topic, partition)
    });
    let topic = |(name, partitions): (&TopicName, _)| OffsetForLeaderTopic {
        topic: name.as_str().into(),
        partitions,
        ..Default::default()
    };
    let request = OffsetForLeaderEpochRequest {
        replica_id: -1,
        topics: group_by_topic(partitions).into_iter().map(topic).collect(),
        ..Default::default()
    };
    let response = connection.call(&request, shared.client.config().request_timeout).await?;
    let mut state = shared.state.lock();
    for (key, generation, _, _) in lookups {
        let result = response.topics.iter().filter(|t| *t.topic == *key.topic);
        let result =
            result.flat_map(|t| &t.partitions).find(|p| p.partition == key.partition.get());
        match result.map(|p| (ErrorCode::from_wire(p.error_code), p.end_offset)) {
            Some((ErrorCode::None, end)) => {
                state.on_validated(key, *generation, end, &shared.config);
            }
            result => {
                state.refused(key, result.map(|(code, _)| code), Instant::now() + RETRY);
                shared.client.refresh_metadata();
            }
        }
    }
    Ok(())
}

fn epoch_of(cluster: &Cluster, key: &TopicPartition) -> i32 {
    cluster.leader(&key.topic, key.partition.get()).map_or(-1, |(_, epoch)| epoch)
}
