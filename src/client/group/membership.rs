//! The task that keeps a member in its group with the classic protocol. Sends the requests that
//! [`Member::step`] returns, and reports their results to the member.
//!
//! [`Member::step`]: super::member::Member::step

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::super::assignor::{Assignments, Assignor};
use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::GroupShared;
use super::leader::{self, TopicSnapshot};
use super::member::Step;
use super::requests::{self, JoinMetadata, MemberGeneration};
use klog_base::ErrorCode;
use klog_wire::join_group::{JoinGroupRequest, JoinGroupResponse};
use klog_wire::leave_group::LeaveGroupRequest;

/// Additional time for the coordinator to complete a rebalance; Kafka's consumer allows the same.
const REBALANCE_GRACE: Duration = Duration::from_secs(5);

/// Longest time for leaving the group.
pub(super) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs until the member has left the group.
pub(super) async fn run(shared: Arc<GroupShared>) {
    let mut updates = shared.client.watch_metadata();
    let (mut lead, mut failures): (Option<TopicSnapshot>, u32) = (None, 0);
    loop {
        let step = {
            let mut state = shared.state.lock();
            // A member cannot join before its topics are known.
            match (state.member.step(Instant::now()), &state.topics) {
                (Step::Join, None) => Step::Wait(Instant::now() + Duration::from_secs(1)),
                (step, _) => step,
            }
        };
        let asked = match step {
            Step::Join => join(&shared, &mut lead, failures).await,
            Step::Heartbeat => heartbeat(&shared, failures).await,
            Step::Leave => {
                leave(&shared).await;
                Ok(())
            }
            Step::Wait(until) => {
                tokio::select! {
                    biased;
                    () = shared.membership.notified() => {}
                    () = tokio::time::sleep_until(until) => {}
                    Ok(()) = updates.changed() => {}
                }
                let cluster = updates.borrow_and_update().clone();
                check_topics(&shared, lead.as_ref(), &cluster);
                continue;
            }
            Step::Done => return,
        };
        failures = match asked {
            Ok(()) => 0,
            Err(cause) => {
                tracing::debug!(%cause, "request to the group coordinator failed");
                failures + 1
            }
        };
        shared.events.notify_one();
        shared.bookkeeping.notify_one();
    }
}

/// Requests a rebalance if topics have changed since this member, as the leader, assigned them.
fn check_topics(
    shared: &GroupShared,
    lead: Option<&TopicSnapshot>,
    cluster: &super::super::cluster::Cluster,
) {
    let Some(lead) = lead else { return };
    if lead.is_outdated(cluster) {
        shared.state.lock().member.request_rebalance();
        shared.membership.notify_one();
    } else if lead.misses_topics() {
        shared.client.refresh_metadata();
    }
}

/// Joins the group, assigns partitions if the member is the leader, and fetches its assignment.
async fn join(
    shared: &GroupShared,
    lead: &mut Option<TopicSnapshot>,
    failures: u32,
) -> Result<(), ClientError> {
    let request = {
        let mut state = shared.state.lock();
        let Some(owned) = state.member.on_join() else { return Ok(()) };
        let topics = state.topics.clone().unwrap_or_default();
        let joining = JoinMetadata {
            topics: &topics,
            owned: &owned,
            last_assignment: &state.member.last_assignment,
            rack: &shared.client.config().client_rack,
        };
        requests::join(&shared.member_generation(&state.member), &shared.config.group, &joining)
    };
    *lead = None;
    let result = async {
        match join_group(shared, &request).await? {
            Some(response) => sync_group(shared, response, lead).await,
            None => Ok(()),
        }
    };
    let result = tokio::select! {
        biased;
        result = result => result,
        () = until_closing(shared) => return Ok(()),
    };
    on_result(shared, result, failures)
}

/// Returns once the program closes the consumer.
pub(super) async fn until_closing(shared: &GroupShared) {
    while !shared.state.lock().member.is_closing() {
        shared.membership.notified().await;
    }
}

/// Returns `None` if the member must join again with the member id that it was given.
async fn join_group(
    shared: &GroupShared,
    request: &JoinGroupRequest,
) -> Result<Option<JoinGroupResponse>, ClientError> {
    let connection = shared.coordinator.connection(&shared.client, shared.purpose).await?;
    let within = shared.config.group.max_poll_interval + REBALANCE_GRACE;
    let timeout = within.max(shared.client.config().request_timeout);
    let response = connection.call(request, timeout).await?;
    let code = ErrorCode::from_wire(response.error_code);
    let mut state = shared.state.lock();
    if code == ErrorCode::MemberIdRequired {
        state.member.on_member_id(response.member_id);
        return Ok(None);
    }
    ClientError::check(response.error_code, None, || "JoinGroup".into())?;
    state.member.on_joined(response.member_id.clone(), response.generation_id);
    Ok(Some(response))
}

async fn sync_group(
    shared: &GroupShared,
    joined: JoinGroupResponse,
    lead: &mut Option<TopicSnapshot>,
) -> Result<(), ClientError> {
    let mut assignments = Assignments::new();
    if joined.leader == joined.member_id {
        let chosen = joined.protocol_name.as_deref().unwrap_or_default();
        let assignor = Assignor::named(chosen).ok_or_else(|| ClientError::Refused {
            what: format!("unknown assignor {chosen:?}"),
            code: ErrorCode::InconsistentGroupProtocol,
            message: None,
        })?;
        let (given, leading) =
            leader::assign_partitions(&shared.client, assignor, joined.members).await;
        *lead = Some(leading);
        // When a static leader returns after a restart, the coordinator keeps the assignment
        // (KIP-814).
        if !joined.skip_assignment {
            assignments = given;
        }
    }
    let member = shared.member_generation(&shared.state.lock().member);
    let request = requests::sync(&member, joined.protocol_name, assignments);
    let connection = shared.coordinator.connection(&shared.client, shared.purpose).await?;
    let within = shared.config.group.max_poll_interval + REBALANCE_GRACE;
    let timeout = within.max(shared.client.config().request_timeout);
    let response = connection.call(&request, timeout).await?;
    ClientError::check(response.error_code, None, || "SyncGroup".into())?;
    let assignment =
        requests::read_assignment(response.assignment).ok_or_else(|| ClientError::Refused {
            what: "invalid assignment from the group leader".into(),
            code: ErrorCode::InconsistentGroupProtocol,
            message: None,
        })?;
    let mut state = shared.state.lock();
    tracing::debug!(generation = member.generation, partitions = assignment.len(), "joined");
    state.member.on_synced(assignment, Instant::now());
    Ok(())
}

async fn heartbeat(shared: &GroupShared, failures: u32) -> Result<(), ClientError> {
    let request = requests::heartbeat(&shared.member_generation(&shared.state.lock().member));
    let result = async {
        let connection = shared.coordinator.connection(&shared.client, shared.purpose).await?;
        let timeout =
            shared.client.config().request_timeout.min(shared.config.group.session_timeout);
        let response = connection.call(&request, timeout).await?;
        ClientError::check(response.error_code, None, || "Heartbeat".into())?;
        shared.state.lock().member.on_heartbeat();
        Ok(())
    };
    let result = tokio::select! {
        biased;
        result = result => result,
        () = until_closing(shared) => return Ok(()),
    };
    on_result(shared, result, failures)
}

/// Passes an error to the member. REBALANCE_IN_PROGRESS is part of the protocol and not returned as
/// an error.
fn on_result(
    shared: &GroupShared,
    result: Result<(), ClientError>,
    failures: u32,
) -> Result<(), ClientError> {
    let Err(cause) = result else { return Ok(()) };
    let retry_at = shared.retry_at(failures);
    let mut state = shared.state.lock();
    match cause.code() {
        Some(code) => {
            shared.coordinator.forget_if_moved(code);
            state.member.on_refused(code, retry_at);
            match code {
                ErrorCode::RebalanceInProgress => Ok(()),
                _ => Err(cause),
            }
        }
        None => {
            shared.coordinator.forget();
            state.member.on_no_response(retry_at);
            Err(cause)
        }
    }
}

/// Leaves the group, so that its partitions are reassigned before the session expires.
async fn leave(shared: &GroupShared) {
    let member = shared.member_generation(&shared.state.lock().member);
    let left = async {
        // The member's own connection may be waiting for a JoinGroup response.
        let connection = shared.coordinator.connection(&shared.client, Purpose::General).await?;
        let version = connection.version_up_to::<LeaveGroupRequest>(i16::MAX)?;
        let request = requests::leave(&member, version);
        let response = connection.call_at(&request, version, LEAVE_TIMEOUT).await?;
        ClientError::check(response.error_code, None, || "LeaveGroup".into())
    };
    let left = tokio::time::timeout(LEAVE_TIMEOUT, left).await;
    if !matches!(left, Ok(Ok(()))) {
        tracing::debug!(?left, "LeaveGroup failed; the session must expire first");
    }
    shared.state.lock().member.on_left();
}

impl GroupShared {
    pub(super) fn member_generation(&self, member: &super::member::Member) -> MemberGeneration {
        let group = &self.config.group;
        MemberGeneration {
            group_id: group.id.as_deref().unwrap_or_default().into(),
            member_id: member.id.clone(),
            instance_id: group.instance_id.as_deref().map(Into::into),
            generation: member.generation,
        }
    }
}
