//! A consumer that is a member of a consumer group, with the classic or the consumer protocol.
//!
//! A task joins the group and sends heartbeats, independent of the program; another one fetches
//! and commits offsets. The program polls for records and for changes of its assignment. A
//! revocation completes when the program polls again. Until then the program owns the partitions,
//! and can finish its work and commit.

mod commit;
mod consumer_protocol;
mod leader;
mod member;
#[cfg(test)]
mod member_tests;
mod membership;
#[cfg(test)]
mod random_tests;
mod requests;
mod start_offsets;
mod stored_offsets;
mod subscription;

use std::collections::BTreeSet;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::subscription::Subscription;

use self::member::{Member, MemberConfig, RebalanceEvent};
use self::stored_offsets::{StoredOffset, StoredOffsets};
use super::config::{ConsumerConfig, GroupProtocol};
use super::consumer::{Consumer, InitialPosition};
use super::coordinator::{Coordinator, CoordinatorType};
use super::error::{ClientError, ConsumeError, GroupError};
use super::group_offsets::CommittedOffset;
use super::handle::{Client, Purpose};
use super::producer::transaction::GroupMetadata;
use super::record::{ConsumedRecord, StartAt};
use klog_base::{TopicName, TopicPartition};
use klog_os::sync::Mutex;

/// Consumes topics as a member of a consumer group. All methods take `&self`; use one `poll` at a
/// time.
#[derive(Debug)]
pub struct GroupConsumer {
    shared: Arc<GroupShared>,
    stop: CancellationToken,
    membership: JoinHandle<()>,
}

/// The result of [`GroupConsumer::poll`]: records, or a change of the assignment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GroupEvent {
    /// Empty if no records arrived in time.
    Records(Vec<ConsumedRecord>),
    /// Additional partitions, each with the committed offset from which it is read. With `None`,
    /// `auto.offset.reset` decides. [`GroupConsumer::seek`] changes the position. The list is empty
    /// if a rebalance added no partitions.
    Assigned(Vec<(TopicName, i32, Option<CommittedOffset>)>),
    /// Partitions that the next poll gives up. Until then the program owns them and may commit
    /// their offsets.
    Revoked(Vec<(TopicName, i32)>),
    /// Partitions that other members may already own. Records after the last committed offset will
    /// be read again.
    Lost(Vec<(TopicName, i32)>),
}

/// Shared by the program and the tasks.
#[derive(Debug)]
struct GroupShared {
    client: Client,
    config: ConsumerConfig,
    consumer: Consumer,
    coordinator: Coordinator,
    /// Separates this member's connections from others.
    purpose: Purpose,
    subscription: Subscription,
    state: Mutex<MembershipState>,
    /// Locked during a commit, so that an older commit never follows a newer one.
    committing: tokio::sync::Mutex<()>,
    /// Wakes the membership task.
    membership: Notify,
    /// Wakes the offset task.
    bookkeeping: Notify,
    /// Wakes `poll`.
    events: Notify,
}

#[derive(Debug)]
struct MembershipState {
    member: Member,
    offsets: StoredOffsets,
    /// The subscribed topics; `None` until a pattern was first matched.
    topics: Option<BTreeSet<TopicName>>,
    /// Whether [`GroupConsumer::commit_soon`] was called.
    commit_soon: bool,
    /// The error that ended the membership, if its code needs the message.
    refusal: Option<ClientError>,
}

impl Drop for GroupConsumer {
    fn drop(&mut self) {
        self.stop.cancel();
        self.shared.client.close_connections(self.shared.purpose);
    }
}

/// Ends a poll when dropped, even if the poll is cancelled.
struct PollGuard<'a>(&'a GroupShared);

impl Drop for PollGuard<'_> {
    fn drop(&mut self) {
        self.0.state.lock().member.on_poll_end(Instant::now());
    }
}

impl GroupConsumer {
    /// Joins the group that `config.group.id` names. Records arrive after the first assignment.
    ///
    /// # Errors
    /// `NoGroup` if the config has no group id.
    pub fn new(
        client: &Client,
        config: ConsumerConfig,
        subscription: Subscription,
    ) -> Result<GroupConsumer, GroupError> {
        let group = &config.group;
        let id = group.id.clone().filter(|id| !id.is_empty()).ok_or(GroupError::NoGroup)?;
        let is_classic = group.protocol == GroupProtocol::Classic;
        let member_config = MemberConfig {
            cooperative: !is_classic
                || group.assignors.iter().all(|assignor| assignor.is_cooperative()),
            is_static: is_classic && group.instance_id.is_some(),
            heartbeat_interval: group.heartbeat_interval,
            max_poll_interval: group.max_poll_interval,
        };
        if let Subscription::Topics(topics) = &subscription {
            client.track_or_create(topics);
        }
        let state = MembershipState {
            member: Member::new(member_config, Instant::now()),
            offsets: StoredOffsets::default(),
            topics: subscription.named(),
            commit_soon: false,
            refusal: None,
        };
        let shared = Arc::new(GroupShared {
            client: client.clone(),
            consumer: Consumer::new(client, config.clone()),
            coordinator: Coordinator::of(CoordinatorType::Group, id.into()),
            purpose: client.new_member_purpose(),
            config,
            subscription,
            state: Mutex::new(state),
            committing: tokio::sync::Mutex::default(),
            membership: Notify::new(),
            bookkeeping: Notify::new(),
            events: Notify::new(),
        });
        let stop = CancellationToken::new();
        let membership = match is_classic {
            true => spawn_until(&stop, Box::pin(membership::run(shared.clone()))),
            false => spawn_until(&stop, Box::pin(consumer_protocol::run(shared.clone()))),
        };
        spawn_until(&stop, Box::pin(commit::run_offset_task(shared.clone())));
        spawn_until(&stop, Box::pin(subscription::watch(shared.clone())));
        Ok(GroupConsumer { shared, stop, membership })
    }

    /// Returns up to `max_poll_records` records or a change of the assignment. Returns no records
    /// after `max_wait`.
    ///
    /// Call it at least every `max.poll.interval.ms`, or the partitions go to other members. With
    /// `enable.auto.offset.store` (the default) each poll stores the offsets of the records that
    /// earlier polls returned, for the next commit.
    ///
    /// # Errors
    /// `Group` if the coordinator refused the member; every later poll fails too. Otherwise the
    /// error of one partition; call `poll` again to continue.
    pub async fn poll(&self, max_wait: Duration) -> Result<GroupEvent, ConsumeError> {
        let give_up_at = Instant::now() + max_wait;
        let polling = self.begin_poll().await;
        loop {
            let event = polling.0.events.notified();
            if let Some(polled) = self.next_event()? {
                return Ok(polled);
            }
            let left = give_up_at.saturating_duration_since(Instant::now());
            tokio::select! {
                biased;
                records = self.shared.consumer.poll(left) => return records.map(GroupEvent::Records),
                () = event => {}
            }
        }
    }

    /// Returns up to `max_poll_records` records, or none after `max_wait`. For programs that need
    /// not know their partitions: the next call completes a revocation, after an automatic commit of
    /// the records that this call returned.
    ///
    /// # Errors
    /// As [`Self::poll`].
    pub async fn records(&self, max_wait: Duration) -> Result<Vec<ConsumedRecord>, ConsumeError> {
        let give_up_at = Instant::now() + max_wait;
        loop {
            let left = give_up_at.saturating_duration_since(Instant::now());
            if let GroupEvent::Records(records) = self.poll(left).await? {
                return Ok(records);
            }
        }
    }

    /// Completes a revocation: stores and commits the offsets, if that is automatic, and gives up
    /// the partitions.
    async fn begin_poll(&self) -> PollGuard<'_> {
        let shared = &*self.shared;
        if shared.config.group.auto_store {
            self.store_all();
        }
        if shared.state.lock().member.is_revoking() && shared.config.group.auto_commit.is_some() {
            let committed = commit::commit(shared, shared.client.config().api_timeout).await;
            if let Err(cause) = committed {
                tracing::warn!(
                    %cause,
                    "cannot commit offsets of revoked partitions; \
                     other members will read some records again"
                );
            }
        }
        let mut state = shared.state.lock();
        let waited_for = state.member.waits_for_poll();
        let given_up = state.member.on_poll();
        state.offsets.forget(&given_up);
        drop(state);
        // Most polls change nothing. Waking the membership task for each would cost a tenth of the
        // throughput with small records.
        if waited_for {
            shared.consumer.remove(&given_up);
            shared.membership.notify_one();
        }
        PollGuard(shared)
    }

    fn next_event(&self) -> Result<Option<GroupEvent>, ConsumeError> {
        let shared = &*self.shared;
        let mut state = shared.state.lock();
        let Some(event) = state.member.next_event() else {
            let Some(code) = state.member.failed else { return Ok(None) };
            let refusal = state.refusal.clone().map(GroupError::Client);
            return Err(refusal.unwrap_or_else(|| shared.refused(code)).into());
        };
        let list = |keys: BTreeSet<TopicPartition>| {
            keys.into_iter().map(TopicPartition::into_parts).collect()
        };
        Ok(Some(match event {
            RebalanceEvent::Revoked(keys) => GroupEvent::Revoked(list(keys)),
            RebalanceEvent::Lost(keys) => {
                state.offsets.forget(&keys);
                drop(state);
                shared.consumer.remove(&keys);
                GroupEvent::Lost(list(keys))
            }
            RebalanceEvent::Assigned(added) => {
                state.offsets.begin(&added);
                drop(state);
                let reset = shared.config.offset_reset.start();
                shared
                    .consumer
                    .add(added.iter().map(|(key, at)| (key.clone(), start(at.as_ref(), reset))));
                let partitions = added.into_iter().map(|(key, committed)| {
                    let (topic, partition) = key.into_parts();
                    (topic, partition, committed)
                });
                GroupEvent::Assigned(partitions.collect())
            }
        }))
    }

    /// Stores the offsets of all records that polls have returned, for the next commit.
    pub fn store_all(&self) {
        let positions = self.shared.consumer.positions();
        let mut state = self.shared.state.lock();
        for (key, offset, leader_epoch, topic_id) in positions {
            let at = CommittedOffset { leader_epoch, ..CommittedOffset::at(offset) };
            state.store(key, StoredOffset { topic_id, at });
        }
    }

    /// Stores an offset of one partition for the next commit: all records before `upto.offset` are
    /// processed. Ignored if the member does not own the partition.
    pub fn store(&self, topic: &TopicName, partition: i32, upto: CommittedOffset) {
        if let Some(key) = TopicPartition::new(topic, partition) {
            let topic_id = self.shared.consumer.read_topic_id(&key);
            self.shared.state.lock().store(key, StoredOffset { topic_id, at: upto });
        }
    }

    /// Commits the stored offsets and waits for the response.
    ///
    /// # Errors
    /// `NotMember` if other members may own the partitions; `Offset` if the coordinator refused an
    /// offset; `Client` if no response arrived in time.
    pub async fn commit(&self) -> Result<(), GroupError> {
        commit::commit(&self.shared, self.shared.client.config().api_timeout).await
    }

    /// Commits the stored offsets in the background. Errors are logged, and the next commit tries
    /// again.
    pub fn commit_soon(&self) {
        self.shared.state.lock().commit_soon = true;
        self.shared.bookkeeping.notify_one();
    }

    /// Commits the stored offsets if commits are automatic, and leaves the group. A static member
    /// remains in the group until its session expires.
    ///
    /// # Errors
    /// As [`Self::commit`]. The member leaves the group even then.
    pub async fn close(mut self) -> Result<(), GroupError> {
        let shared = &*self.shared;
        if shared.config.group.auto_store {
            self.store_all();
        }
        let committed = match shared.config.group.auto_commit {
            Some(_) => commit::commit(shared, shared.client.config().api_timeout).await,
            None => Ok(()),
        };
        shared.state.lock().member.close();
        shared.membership.notify_one();
        let _ = (&mut self.membership).await; // the session expires if LeaveGroup failed
        committed
    }

    /// Changes the position in an assigned partition. The next commit stores the new position.
    ///
    /// # Errors
    /// `NotAssigned`.
    pub fn seek(&self, topic: &TopicName, partition: i32, to: StartAt) -> Result<(), ConsumeError> {
        self.shared.consumer.seek(topic, partition, to)
    }

    /// The current membership, for `TransactionalProducer::send_offsets`. Changes with each
    /// rebalance. If transactions commit the offsets, set `config.group.auto_commit` to `None`.
    ///
    /// After a loss of partitions, this is the former membership until a poll reports the next
    /// assignment. So a transaction cannot commit records that another member reads again.
    pub fn group_metadata(&self) -> GroupMetadata {
        let member = &self.shared.state.lock().member;
        let mut identity = self.shared.member_generation(member);
        if let Some(former) = member.lost_as.clone() {
            (identity.member_id, identity.generation) = former;
        }
        GroupMetadata {
            group_id: identity.group_id.to_string(),
            generation: identity.generation,
            member_id: identity.member_id.to_string(),
            instance_id: identity.instance_id.map(|id| id.to_string()),
        }
    }

    /// The consumer that reads the assigned partitions, for positions, watermarks and pauses. Its
    /// assignment belongs to the group.
    pub fn reader(&self) -> &Consumer {
        &self.shared.consumer
    }
}

impl MembershipState {
    fn store(&mut self, key: TopicPartition, upto: StoredOffset) {
        if self.member.owns(&key) {
            self.offsets.store(key, upto);
        }
    }
}

impl GroupShared {
    fn refused(&self, code: klog_base::ErrorCode) -> GroupError {
        let group = self.config.group.id.clone().unwrap_or_default();
        GroupError::Refused { group, code }
    }

    /// The time of the next attempt after a transient error.
    fn retry_at(&self, failures: u32) -> Instant {
        let config = self.client.config();
        let pause =
            super::random::backoff(config.retry_backoff, config.retry_backoff_max, failures);
        Instant::now() + pause
    }
}

fn start(committed: Option<&CommittedOffset>, reset: Option<StartAt>) -> InitialPosition {
    match committed {
        Some(at) => InitialPosition {
            at: Some(StartAt::Offset(at.offset)),
            epoch: at.leader_epoch,
            is_committed: true,
        },
        None => InitialPosition { at: reset, epoch: None, is_committed: false },
    }
}

fn spawn_until(
    stop: &CancellationToken,
    task: Pin<Box<dyn Future<Output = ()> + Send>>,
) -> JoinHandle<()> {
    let stop = stop.clone();
    klog_os::spawn(async move {
        tokio::select! {
            biased;
            () = task => {}
            () = stop.cancelled() => {}
        }
    })
}
