//! The task that fetches and commits a member's offsets. One commit runs at a time, always with the
//! newest offsets.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::super::error::{ClientError, GroupError};
use super::super::group_offsets::{self, CommittedOffset};
use super::super::handle::Purpose;
use super::super::runtime::sleep_until;
use super::GroupShared;
use super::requests::{self, MemberGeneration};
use super::start_offsets::fetch_start_offsets;
use super::stored_offsets::StoredOffset;
use klog_base::{ErrorCode, TopicPartition};

/// Runs until the consumer is dropped: fetches committed offsets of new partitions, and commits at
/// intervals and on demand.
pub(super) async fn run_offset_task(shared: Arc<GroupShared>) {
    let interval = shared.config.group.auto_commit;
    let mut commit_at = interval.map(|every| Instant::now() + every);
    let (mut retry_at, mut failures) = (None, 0);
    loop {
        let wake_at = [commit_at, retry_at].into_iter().flatten().min();
        tokio::select! {
            biased;
            () = shared.bookkeeping.notified() => {}
            () = sleep_until(wake_at) => {}
        }
        if retry_at.is_none_or(|at| at <= Instant::now()) {
            (retry_at, failures) = match fetch_start_offsets(&shared).await {
                Ok(()) => (None, 0),
                Err(cause) => {
                    match failures == 0 && !cause.retriable() && cause.code().is_none() {
                        true => tracing::warn!(%cause, "cannot fetch committed offsets; retrying"),
                        false => tracing::debug!(%cause, "cannot fetch committed offsets"),
                    }
                    shared.end_if_refused(&cause);
                    (Some(shared.retry_at(failures)), failures + 1)
                }
            };
            shared.events.notify_one();
        }
        let due = commit_at.is_some_and(|at| at <= Instant::now());
        let asked = std::mem::take(&mut shared.state.lock().commit_soon);
        if due || asked {
            commit_at = interval.map(|every| Instant::now() + every);
            // A short limit, because new partitions may be waiting for their committed offsets.
            let within = shared.client.config().request_timeout.min(Duration::from_secs(5));
            if let Err(cause) = commit(&shared, within).await {
                let cause = klog_base::with_causes(&cause);
                tracing::warn!(%cause, "cannot commit offsets; the next commit tries again");
            }
        }
    }
}

enum CommitResult {
    Done,
    /// A transient error.
    Retry(GroupError),
    /// A permanent error.
    Failed(GroupError),
}

/// Commits the stored offsets that have changed. Retries transient errors for `within`.
pub(super) async fn commit(shared: &GroupShared, within: Duration) -> Result<(), GroupError> {
    let give_up_at = Instant::now() + within;
    let _one_at_a_time = shared.committing.lock().await;
    let mut failures = 0;
    loop {
        let (dirty, member) = {
            let state = shared.state.lock();
            let mut dirty = state.offsets.dirty();
            if dirty.is_empty() {
                return Ok(());
            }
            // The member may have joined again before a poll has reported its lost partitions.
            dirty.retain(|key, _| state.member.owns(key));
            (dirty, shared.member_generation(&state.member))
        };
        if dirty.is_empty() || member.generation < 0 {
            return Err(GroupError::NotMember);
        }
        let cause = match try_commit(shared, &dirty, &member).await {
            CommitResult::Done => return Ok(()),
            CommitResult::Failed(cause) => return Err(cause),
            CommitResult::Retry(cause) => cause,
        };
        let retry_at = shared.retry_at(failures);
        failures += 1;
        if retry_at >= give_up_at || shared.client.is_closed() {
            return Err(cause);
        }
        tokio::time::sleep_until(retry_at).await;
    }
}

async fn try_commit(
    shared: &GroupShared,
    dirty: &BTreeMap<TopicPartition, StoredOffset>,
    member: &MemberGeneration,
) -> CommitResult {
    let answered = async {
        let connection = shared.coordinator.connection(&shared.client, Purpose::General).await?;
        let request = requests::commit(member, dirty);
        let timeout = shared.client.config().request_timeout;
        Ok::<_, ClientError>(group_offsets::commit(&connection, &request, timeout).await?)
    };
    let response = match answered.await {
        Ok(response) => response,
        Err(cause) => {
            shared.coordinator.forget();
            let again = cause.retriable();
            return if again {
                CommitResult::Retry(cause.into())
            } else {
                CommitResult::Failed(cause.into())
            };
        }
    };
    let codes: BTreeMap<(&str, i32), ErrorCode> = group_offsets::partition_errors(&response)
        .map(|(topic, partition, code)| ((topic, partition), ErrorCode::from_wire(code)))
        .collect();
    let mut tried = CommitResult::Done;
    for (key, StoredOffset { at, .. }) in dirty {
        let code = codes.get(&(key.topic.as_str(), key.partition.get())).copied();
        match shared.on_code(key, at, code.unwrap_or(ErrorCode::UnknownServerError), member) {
            CommitResult::Done => {}
            failed @ CommitResult::Failed(_) => return failed,
            again @ CommitResult::Retry(_) => tried = again,
        }
    }
    tried
}

impl GroupShared {
    /// Ends the membership if the coordinator refuses for good: without committed offsets the
    /// assignment is of no use. The next `poll` returns the error.
    fn end_if_refused(&self, cause: &ClientError) {
        if let Some(code) = cause.code().filter(|_| !cause.retriable()) {
            self.state.lock().member.on_refused(code, Instant::now());
            self.membership.notify_one();
        }
    }

    /// Handles the error code of one partition's offset.
    fn on_code(
        &self,
        key: &TopicPartition,
        at: &CommittedOffset,
        code: ErrorCode,
        member: &MemberGeneration,
    ) -> CommitResult {
        use ErrorCode as E;
        let (topic, partition) = key.clone().into_parts();
        let refused = GroupError::Offset { topic, partition, code };
        let mut state = self.state.lock();
        match code {
            E::None => {
                state.offsets.on_committed(key, at);
                CommitResult::Done
            }
            E::UnknownTopicOrPartition | E::UnknownTopicId => {
                tracing::info!(
                    "offset of {}[{}] not committed: the partition no longer exists",
                    key.topic,
                    key.partition
                );
                state.offsets.drop_stored(key);
                CommitResult::Done
            }
            // Commit again in this generation, or in the next one if the member has joined it
            // already.
            E::RebalanceInProgress => CommitResult::Retry(refused),
            _ if self.member_generation(&state.member) != *member => CommitResult::Retry(refused),
            // A cooperative member commits while it joins: the coordinator may be in the next
            // generation before the JoinGroup response arrives.
            E::IllegalGeneration if state.member.is_joining() => CommitResult::Retry(refused),
            // The next heartbeat returns the current epoch, or fences the member.
            E::StaleMemberEpoch | E::FencedMemberEpoch | E::GroupIdNotFound => {
                state.member.request_heartbeat(Instant::now());
                self.membership.notify_one();
                CommitResult::Retry(refused)
            }
            E::UnknownMemberId | E::IllegalGeneration | E::FencedInstanceId => {
                state.member.on_refused(code, Instant::now());
                self.membership.notify_one();
                self.events.notify_one();
                CommitResult::Failed(GroupError::NotMember)
            }
            code if code.is_retriable() => {
                self.coordinator.forget_if_moved(code);
                CommitResult::Retry(refused)
            }
            _ => CommitResult::Failed(refused),
        }
    }
}
