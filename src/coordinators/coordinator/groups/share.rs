//! Share groups in the group coordinator: heartbeats, and changes of their state at the share
//! coordinator.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytestring::ByteString;

use super::{CoordinatedGroup, GroupCoordinator, SharedGroup, copied};
use crate::leadership::{Durable, until_durable};
use crate::shares::StateClient;
use klog_base::{ErrorCode, TopicId};
use klog_group::{
    ConsumerGroupError, CoordinatorRecord, Group, ShareGroup, ShareGroupRecord, ShareGroupSettings,
    ShareHeartbeat, ShareHeartbeatReply, StateChange, StatePartition,
};
use klog_image::{SHARE_VERSION_FEATURE, share_group_config};
use klog_os::TaskSet;
use klog_share::ShareKey;

/// A change that its group has stored as an intent. The group makes no other one until this one has
/// [run](GroupCoordinator::initialize).
pub struct PendingChange {
    group: SharedGroup,
    change: StateChange,
    durable: Result<Durable, ErrorCode>,
}

/// The outcome for each partition of a change.
pub type Outcomes = Vec<(StatePartition, Result<(), ErrorCode>)>;

/// Runs a closure on a share group, and stores its records. With `create`, an unused group becomes one.
fn in_share_group<T>(
    coordinated: &mut CoordinatedGroup,
    create: bool,
    change: impl FnOnce(&mut ShareGroup, &mut Vec<ShareGroupRecord>) -> Result<T, ConsumerGroupError>,
) -> Result<T, ConsumerGroupError> {
    let id = coordinated.group.id().clone();
    if coordinated.deleted {
        return Err(refused(ErrorCode::CoordinatorNotAvailable));
    }
    let is_unused =
        !coordinated.stored && coordinated.offsets.is_empty() && coordinated.group.is_empty();
    if create && is_unused && matches!(coordinated.group, Group::Classic(_)) {
        coordinated.group = Group::Share(ShareGroup::new(id.clone()));
    }
    let Group::Share(group) = &mut coordinated.group else {
        let message = format!("Group {id} is not a share group.");
        return Err(ConsumerGroupError::new(ErrorCode::GroupIdNotFound, message));
    };
    let mut records = Vec::new();
    let result = change(group, &mut records);
    let records = records.into_iter().map(|record| CoordinatorRecord::Share(id.clone(), record));
    coordinated.unwritten.extend(records);
    result
}

fn refused(code: ErrorCode) -> ConsumerGroupError {
    ConsumerGroupError::new(code, String::new())
}

impl GroupCoordinator {
    /// Whether the cluster's `share.version` allows share groups.
    pub fn has_share_groups(&self) -> bool {
        self.storage.image().features().contains_key(SHARE_VERSION_FEATURE)
    }

    fn find_share(&self, id: &ByteString, create: bool) -> Result<SharedGroup, ConsumerGroupError> {
        let partition = self.partition(id).map_err(refused)?;
        let found =
            if create { Some(self.find_or_create(&partition, id)) } else { partition.find(id) };
        found.ok_or_else(|| {
            ConsumerGroupError::new(ErrorCode::GroupIdNotFound, format!("Group {id} not found."))
        })
    }

    /// A copy of a share group.
    ///
    /// # Errors
    /// GROUP_ID_NOT_FOUND; as [`GroupCoordinator::check`].
    pub fn share_group(
        &self,
        id: &ByteString,
    ) -> Result<(ShareGroup, Durable), ConsumerGroupError> {
        let found = self.find_share(id, false)?;
        let mut coordinated = found.lock();
        let group = in_share_group(&mut coordinated, false, |group, _| Ok(group.clone()))?;
        Ok((group, coordinated.leadership.until_committed()))
    }

    /// Handles a ShareGroupHeartbeat. The caller waits for [`Durable`] before it answers, and runs the
    /// change, also after an error.
    pub fn share_heartbeat(
        &self,
        id: &ByteString,
        heartbeat: ShareHeartbeat,
        session_timeout_ms: i32,
    ) -> (Result<(ShareHeartbeatReply, Durable), ConsumerGroupError>, Option<PendingChange>) {
        let is_join = heartbeat.epoch == 0;
        let found = match heartbeat.check().and_then(|()| self.find_share(id, is_join)) {
            Ok(found) => found,
            Err(error) => return (Err(error), None),
        };
        let settings =
            ShareGroupSettings { session_timeout_ms, max_size: self.storage.config.share_max_size };
        let (topics, heartbeat) = (self.topics(), copied::share_heartbeat(heartbeat));
        let (mut reply, durable) = self.update_group(&found, |coordinated, _| {
            in_share_group(coordinated, is_join, |group, records| {
                group.heartbeat(heartbeat, (settings, &topics, self.now()), records)
            })
        });
        let change = reply.as_mut().ok().and_then(|reply| reply.initialize.take());
        let pending =
            change.map(|change| PendingChange { group: found, change, durable: durable.clone() });
        (reply.and_then(|reply| Ok((reply, durable.map_err(refused)?))), pending)
    }

    /// Begins to set the start offsets of a group without members, and creates it if necessary.
    ///
    /// # Errors
    /// As [`ShareGroup::check_idle`] and [`GroupCoordinator::check`]; GROUP_ID_NOT_FOUND for a group of
    /// another type.
    pub fn reset_share_group(
        &self,
        id: &ByteString,
        partitions: Vec<StatePartition>,
    ) -> Result<PendingChange, ConsumerGroupError> {
        let group = self.find_share(id, true)?;
        let (change, durable) = self.update_group(&group, |coordinated, _| {
            in_share_group(coordinated, true, |group, records| {
                group.check_idle().map_err(refused)?;
                Ok(group.begin_reset(partitions, records))
            })
        });
        Ok(PendingChange { change: change?, group, durable })
    }

    /// Initializes the partitions of a change at the share coordinator. Run this to its end.
    pub async fn initialize(&self, states: &Arc<StateClient>, pending: PendingChange) -> Outcomes {
        let PendingChange { group, change: StateChange { state_epoch, partitions }, durable } =
            pending;
        let id = group.lock().group.id().clone();
        let initialize = |key, start| {
            let states = states.clone();
            async move { states.initialize(&key, state_epoch, start).await }
        };
        let outcomes = for_each(&id, durable, partitions, initialize).await;
        let done = outcomes.iter().filter(|(_, outcome)| outcome.is_ok());
        let done = Vec::from_iter(done.map(|(partition, _)| partition.clone()));
        self.finish(&group, outcomes, |group, records| group.end_initializing(&done, records)).await
    }

    /// Deletes the state of topics in a group without members; `None` means all topics. Run this to its
    /// end.
    ///
    /// # Errors
    /// As [`ShareGroup::check_idle`] and [`GroupCoordinator::share_group`].
    pub async fn delete_share_state(
        &self,
        states: &Arc<StateClient>,
        id: &ByteString,
        wanted: Option<BTreeSet<TopicId>>,
    ) -> Result<Outcomes, ConsumerGroupError> {
        let group = self.find_share(id, false)?;
        let (topics, durable) = self.update_group(&group, |coordinated, _| {
            in_share_group(coordinated, false, |group, records| {
                group.check_idle().map_err(refused)?;
                let mut topics = group.topics_with_state();
                topics.retain(|id| wanted.as_ref().is_none_or(|wanted| wanted.contains(id)));
                group.begin_deleting(&topics, records);
                Ok(topics)
            })
        });
        let (mut topics, image, mut partitions) = (topics?, self.storage.image(), Vec::new());
        // The share coordinator removes the state of deleted topics by itself.
        for topic in topics.iter().filter_map(|id| image.topic_by_id(*id)) {
            partitions.extend(topic.partitions.iter().map(|it| StatePartition {
                topic_id: topic.id,
                topic: topic.name.as_str().into(),
                partition: it.partition_id,
                start: -1,
            }));
        }
        let delete = |key, _| {
            let states = states.clone();
            async move { states.delete(&key).await }
        };
        let outcomes = for_each(id, durable, partitions, delete).await;
        for (failed, _) in outcomes.iter().filter(|(_, outcome)| outcome.is_err()) {
            topics.remove(&failed.topic_id);
        }
        Ok(self
            .finish(&group, outcomes, |group, records| group.end_deleting(&topics, records))
            .await)
    }

    async fn finish(
        &self,
        group: &SharedGroup,
        mut outcomes: Outcomes,
        end: impl FnOnce(&mut ShareGroup, &mut Vec<ShareGroupRecord>),
    ) -> Outcomes {
        let (_, durable) = self.update_group(group, |coordinated, _| {
            in_share_group(coordinated, false, |group, records| {
                end(group, records);
                Ok(())
            })
        });
        let stored = stored(durable).await;
        outcomes.iter_mut().for_each(|(_, outcome)| *outcome = outcome.and(stored));
        outcomes
    }

    /// Lets a share group forget the topics that cannot return.
    pub(super) fn forget_deleted_topics(&self, coordinated: &mut CoordinatedGroup) {
        let (is_current, image) = (self.storage.store.is_current(), self.storage.image());
        let is_gone =
            |id| is_current && image.topic_by_id(id).is_none() && image.trashed(id).is_none();
        let forgotten = in_share_group(coordinated, false, |group, records| {
            group.forget_topics(is_gone, records);
            Ok(())
        });
        // After a failure, the group's next change writes the record.
        drop(forgotten.map(|()| self.write_pending_records(coordinated)));
    }

    pub(super) fn share_session_ms(&self, id: &str) -> i32 {
        share_group_config(&self.storage.config, &self.storage.image(), id).session_timeout_ms
    }
}

async fn stored(written: Result<Durable, ErrorCode>) -> Result<(), ErrorCode> {
    until_durable(written?).await
}

/// Makes a call for all partitions at once, as soon as the group's intent is stored.
async fn for_each<F: Future<Output = Result<(), ErrorCode>> + Send + 'static>(
    group: &ByteString,
    intent: Result<Durable, ErrorCode>,
    partitions: Vec<StatePartition>,
    call: impl Fn(ShareKey, i64) -> F,
) -> Outcomes {
    if let Err(code) = stored(intent).await {
        return partitions.into_iter().map(|partition| (partition, Err(code))).collect();
    }
    let mut calls = TaskSet::default();
    for it in partitions {
        let key = ShareKey { group: group.clone(), topic_id: it.topic_id, partition: it.partition };
        let outcome = call(key, it.start);
        calls.spawn(async move { (it, outcome.await) });
    }
    calls.join_all().await
}
