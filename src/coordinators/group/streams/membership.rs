//! Joining and leaving a Streams group, static members included (KIP-345), and the checks of member
//! ids and epochs.

use bytestring::ByteString;

use super::heartbeat::{LEAVE_STATIC, StreamsHeartbeat, StreamsHeartbeatReply};
use super::member::{CurrentTasks, MemberState, Tasks};
use super::{StreamsGroup, StreamsGroupRecord, StreamsSettings, member_tombstones};
use crate::{Committer, ConsumerGroupError};
use klog_base::{ErrorCode, TopicPartition, shortened};

impl StreamsGroup {
    /// Checks the sender of a heartbeat that joins or stays. Returns the id of the static member
    /// that the sender replaces, if any.
    pub(super) fn admit(
        &self,
        heartbeat: &StreamsHeartbeat,
        settings: &StreamsSettings,
    ) -> Result<Option<ByteString>, ConsumerGroupError> {
        let (id, members) = (&heartbeat.member_id, &self.persisted.members);
        if heartbeat.epoch != 0 {
            return check_epoch(self.sender(heartbeat)?, heartbeat).map(|()| None);
        }
        let holder = heartbeat.instance_id.as_ref().and_then(|it| self.static_members.get(it));
        if let Some(holder) = holder.filter(|holder| *holder != id) {
            if members.get(holder).is_some_and(|it| it.current.epoch == LEAVE_STATIC) {
                return Ok(Some(holder.clone()));
            }
            let message = format!("member {} still uses the instance id", shortened(holder, 300));
            return Err(ConsumerGroupError::new(ErrorCode::UnreleasedInstanceId, message));
        }
        if members.len() >= settings.max_size && !members.contains_key(id) {
            let message = format!("group.streams.max.size allows {} members", settings.max_size);
            return Err(ConsumerGroupError::new(ErrorCode::GroupMaxSizeReached, message));
        }
        Ok(None)
    }

    /// The tasks of the member that sent a heartbeat.
    fn sender(&self, heartbeat: &StreamsHeartbeat) -> Result<&CurrentTasks, ConsumerGroupError> {
        let unknown =
            || ConsumerGroupError::new(ErrorCode::UnknownMemberId, "the group has no such member");
        if let Some(instance) = &heartbeat.instance_id
            && *self.static_members.get(instance).ok_or_else(unknown)? != heartbeat.member_id
        {
            let message = "another member has taken over the instance id";
            return Err(ConsumerGroupError::new(ErrorCode::FencedInstanceId, message));
        }
        self.persisted.members.get(&heartbeat.member_id).map(|it| &it.current).ok_or_else(unknown)
    }

    /// Gives the tasks of a static member that left temporarily to the member `id`. Returns whether
    /// that member was in the group before, and so loses its own tasks.
    pub(super) fn replace_static_member(
        &mut self,
        old: &ByteString,
        id: &ByteString,
        out: &mut Vec<StreamsGroupRecord>,
    ) -> bool {
        let Some(member) = self.persisted.members.get(old).cloned() else { return false };
        let displaces = self.persisted.members.contains_key(id);
        let current = CurrentTasks { epoch: 0, previous_epoch: 0, ..member.current };
        // The group is empty for a moment if the old member is its only one.
        let shutdown_by = self.shutdown_by.take();
        member_tombstones(old).into_iter().for_each(|record| self.persist(record, out));
        self.persist(StreamsGroupRecord::Member(id.clone(), member.metadata), out);
        self.persist(StreamsGroupRecord::Target(id.clone(), Some(member.target)), out);
        self.persist(StreamsGroupRecord::Current(id.clone(), Some(current)), out);
        self.shutdown_by = shutdown_by;
        displaces
    }

    /// Handles the heartbeat of a member that leaves, for good or temporarily.
    pub(super) fn leave(
        &mut self,
        heartbeat: &StreamsHeartbeat,
        out: &mut Vec<StreamsGroupRecord>,
    ) -> Result<StreamsHeartbeatReply, ConsumerGroupError> {
        let id = &heartbeat.member_id;
        // A member that was removed meanwhile still stops the others.
        if heartbeat.shutdown && !self.is_empty() {
            self.shutdown_by.get_or_insert_with(|| id.clone());
        }
        let current = self.sender(heartbeat)?;
        if heartbeat.epoch == LEAVE_STATIC {
            let paused = CurrentTasks {
                epoch: LEAVE_STATIC,
                previous_epoch: current.previous_epoch,
                state: MemberState::Stable,
                assigned: current.assigned.clone(),
                revoking: Tasks::default(),
                // The next member with this instance id has had the tasks in all its epochs.
                active_since: current.assigned.active.iter().map(|it| (it.clone(), 0)).collect(),
            };
            self.persist(StreamsGroupRecord::Current(id.clone(), Some(paused)), out);
        } else {
            self.remove(std::slice::from_ref(id), out);
        }
        Ok(StreamsHeartbeatReply { epoch: heartbeat.epoch, ..StreamsHeartbeatReply::default() })
    }

    /// Checks the sender of an OffsetCommit: a member in its current epoch, or any client without
    /// an epoch while the group is empty. An older epoch is valid for the tasks that the member has
    /// had since then. `version` is the request's: before v9 it has no member epoch.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH, UNSUPPORTED_VERSION.
    pub fn check_commit<'a>(
        &self,
        by: &Committer,
        version: i16,
        mut partitions: impl Iterator<Item = &'a TopicPartition>,
    ) -> Result<(), ErrorCode> {
        let epoch = by.generation;
        if epoch < 0 && self.is_empty() || by.transactional && by.is_anonymous() {
            return Ok(());
        }
        let member = self.persisted.members.get(&by.member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if version < 9 && !by.transactional {
            return Err(ErrorCode::UnsupportedVersion);
        }
        if epoch == member.current.epoch {
            return Ok(());
        }
        let readers = self.persisted.topology.as_ref().map(|it| it.readers()).unwrap_or_default();
        let had = |partition: &TopicPartition| {
            let Some(subtopology) = readers.get(partition.topic.as_str()) else { return false };
            let task = (ByteString::clone(subtopology), partition.partition.get());
            member.current.active_since.get(&task).is_some_and(|since| *since <= epoch)
        };
        match epoch < member.current.epoch && partitions.all(had) {
            true => Ok(()),
            false => Err(ErrorCode::StaleMemberEpoch),
        }
    }

    /// Checks the sender of an OffsetFetch. A request without a member is valid.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH.
    pub fn check_fetch(&self, id: Option<&ByteString>, epoch: i32) -> Result<(), ErrorCode> {
        let Some(id) = id.filter(|_| epoch >= 0) else { return Ok(()) };
        let member = self.persisted.members.get(id).ok_or(ErrorCode::UnknownMemberId)?;
        if epoch == member.current.epoch { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }
}

/// Accepts the current epoch. Also accepts the previous one from a member that runs no tasks beyond
/// its assignment: the reply with the newer epoch was lost.
fn check_epoch(
    current: &CurrentTasks,
    heartbeat: &StreamsHeartbeat,
) -> Result<(), ConsumerGroupError> {
    let (sent, own) = (heartbeat.epoch, current.epoch);
    let is_within = heartbeat.owned.as_ref().is_some_and(|it| it.is_subset(&current.assigned));
    let lost_reply = sent < own && sent == current.previous_epoch && is_within;
    let message = match current.state {
        MemberState::Unknown(state) => format!("the member has the unknown state {state}"),
        _ if sent == own || lost_reply => return Ok(()),
        _ => format!("the member sent epoch {sent}, but has epoch {own}"),
    };
    let message = format!("{message}; the member has to drop its tasks and join again");
    Err(ConsumerGroupError::new(ErrorCode::FencedMemberEpoch, message))
}
