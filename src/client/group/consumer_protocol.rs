//! The task that keeps a member in its group with ConsumerGroupHeartbeat (KIP-848).

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::super::cluster::Cluster;
use super::super::coordinator::CoordinatorType;
use super::super::error::{ClientError, Withheld};
use super::super::random::member_id;
use super::member::{Reconciler, Step};
use super::membership::{LEAVE_TIMEOUT, until_closing};
use super::{GroupShared, MembershipState, requests};
use klog_base::ErrorCode;
use klog_wire::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};

/// The member epoch of a heartbeat that leaves the group.
const LEAVE: i32 = -1;
/// The same for a static member, whose partitions stay reserved until its session expires.
const LEAVE_STATIC: i32 = -2;

const ABSENT: &str = "the cluster does not offer the consumer protocol (KIP-848), which needs \
    Kafka 4.0 or later with the feature group.version=1; set group.protocol=classic";

enum Action {
    Send(Box<ConsumerGroupHeartbeatRequest>),
    Wait(Instant),
    Stop,
}

/// Runs until the member has left the group.
pub(super) async fn run(shared: Arc<GroupShared>) {
    let mut updates = shared.client.watch_metadata();
    let (mut reconciler, mut failures) = (Reconciler::new(member_id()), 0);
    loop {
        let cluster = updates.borrow_and_update().clone();
        let action = next_action(&shared, &mut reconciler, &cluster);
        shared.events.notify_one();
        shared.bookkeeping.notify_one();
        match action {
            Action::Stop => return,
            Action::Wait(until) => tokio::select! {
                biased;
                () = shared.membership.notified() => {}
                () = tokio::time::sleep_until(until) => {}
                Ok(()) = updates.changed() => {}
            },
            Action::Send(request) if request.member_epoch < 0 => {
                let left = tokio::time::timeout(LEAVE_TIMEOUT, leave(&shared, &request)).await;
                if left != Ok(true) {
                    tracing::debug!("cannot leave the group; the session must expire first");
                }
                shared.state.lock().member.on_left();
            }
            Action::Send(request) => {
                let result = tokio::select! {
                    biased;
                    result = send(&shared, &request) => result,
                    () = until_closing(&shared) => continue,
                };
                match result {
                    Ok(response) => {
                        failures = 0;
                        let member = &mut shared.state.lock().member;
                        reconciler.on_response(member, response, Instant::now());
                    }
                    Err(cause) => {
                        on_error(&shared, &mut reconciler, cause, failures);
                        failures += 1;
                    }
                }
            }
        }
    }
}

fn next_action(shared: &GroupShared, reconciler: &mut Reconciler, cluster: &Cluster) -> Action {
    let (now, config) = (Instant::now(), &shared.config.group);
    let MembershipState { member, topics, .. } = &mut *shared.state.lock();
    let Some(topics) = &*topics else {
        // A member cannot join before its pattern was matched.
        let later = now + Duration::from_secs(1);
        return if member.is_closing() { Action::Stop } else { Action::Wait(later) };
    };
    for name in topics {
        if let Some(topic) = cluster.topic(name).filter(|topic| !topic.id.is_zero()) {
            reconciler.on_topic(member, name, topic.id);
        }
    }
    if !reconciler.reconcile(member, topics, now) {
        shared.client.track(topics);
        shared.client.refresh_metadata();
    }
    let (epoch, report) = match member.step(now) {
        Step::Join | Step::Heartbeat => reconciler.on_request(member, topics),
        Step::Leave if config.instance_id.is_some() => (LEAVE_STATIC, None),
        Step::Leave => (LEAVE, None),
        Step::Wait(until) => return Action::Wait(until),
        Step::Done => return Action::Stop,
    };
    let sender =
        requests::MemberGeneration { generation: epoch, ..shared.member_generation(member) };
    let rack = &shared.client.config().client_rack;
    Action::Send(Box::new(requests::consumer_heartbeat(sender, config, rack, report)))
}

/// Tries twice, because the coordinator may have moved since the last heartbeat.
async fn leave(shared: &GroupShared, request: &ConsumerGroupHeartbeatRequest) -> bool {
    for _ in 0..2 {
        if send(shared, request).await.is_ok() {
            return true;
        }
        shared.coordinator.forget();
    }
    false
}

async fn send(
    shared: &GroupShared,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ClientError> {
    let connection = shared.coordinator.connection(&shared.client, shared.purpose).await?;
    let response = connection.call(request, shared.client.config().request_timeout).await?;
    let message = response.error_message.as_deref();
    CoordinatorType::Group.check(&request.group_id, response.error_code, message)?;
    Ok(response)
}

fn on_error(
    shared: &GroupShared,
    reconciler: &mut Reconciler,
    mut cause: ClientError,
    failures: u32,
) {
    use ErrorCode as E;
    tracing::debug!(%cause, "request to the group coordinator failed");
    if cause.withheld() == Some(Withheld::Absent) {
        let group = shared.config.group.id.as_deref().unwrap_or_default();
        cause = CoordinatorType::Group.error(group, E::UnsupportedVersion, ABSENT);
    }
    match cause.code() {
        Some(code) => shared.coordinator.forget_if_moved(code),
        None => shared.coordinator.forget(),
    }
    let mut state = shared.state.lock();
    reconciler.on_error(&mut state.member, cause.code(), shared.retry_at(failures));
    // These codes say little without their message.
    if let Some(
        E::UnsupportedVersion | E::UnsupportedAssignor | E::InvalidRequest | E::GroupIdNotFound,
    ) = state.member.failed
    {
        state.refusal = Some(cause);
    }
}
