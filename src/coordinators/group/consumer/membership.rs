//! Joining and leaving a consumer group, static members included (KIP-345), and the checks of
//! member ids and epochs.

use bytestring::ByteString;

use super::heartbeat::{Heartbeat, HeartbeatReply, LEAVE_STATIC};
use super::member::{CurrentAssignment, MemberState, PartitionEpochs};
use super::{
    ConsumerGroup, ConsumerGroupError, ConsumerGroupRecord, ConsumerMember, member_tombstones,
};
use crate::assignor::PartitionsById;
use crate::{Committer, Now};
use klog_base::{ErrorCode, TopicId};

/// Member ids have to fit the key of a record.
const ID_AT_MOST: usize = 32_000;

impl ConsumerGroup {
    /// Finds the sender of a heartbeat and checks its epoch, or lets a new member join. Returns
    /// whether the member is new.
    pub(super) fn find_or_add_member(
        &mut self,
        heartbeat: &Heartbeat,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<bool, ConsumerGroupError> {
        let id = &heartbeat.member_id;
        if let Some(instance) = &heartbeat.instance_id {
            match self.static_members.get(instance).cloned() {
                Some(holder) if holder != *id => {
                    return self.replace_static_member(instance, &holder, heartbeat, out);
                }
                Some(_) => {}
                None if heartbeat.epoch == 0 => return self.check_new(id),
                None => return Err(unknown(id)),
            }
        }
        let Some(member) = self.persisted.members.get(id) else {
            return match heartbeat.epoch {
                0 => self.check_new(id),
                _ => Err(unknown(id)),
            };
        };
        if heartbeat.epoch == 0 {
            // A member that joins again has no partitions.
            if member.current.epoch != 0 {
                self.persist(
                    ConsumerGroupRecord::Current(id.clone(), Some(CurrentAssignment::default())),
                    out,
                );
            }
            return Ok(false);
        }
        check_epoch(&member.current, heartbeat.epoch, heartbeat.owned.as_ref()).map(|()| false)
    }

    /// Checks that a new member with this id may join.
    pub(super) fn check_new(&self, id: &ByteString) -> Result<bool, ConsumerGroupError> {
        if id.len() > ID_AT_MOST {
            let message = format!("MemberId has {} bytes; the limit is {ID_AT_MOST}.", id.len());
            return Err(ConsumerGroupError::new(ErrorCode::InvalidRequest, message));
        }
        let most = self.config.max_size;
        if self.persisted.members.len() < most {
            return Ok(true);
        }
        let message =
            format!("The consumer group has reached its maximum capacity of {most} members.");
        Err(ConsumerGroupError::new(ErrorCode::GroupMaxSizeReached, message))
    }

    /// Gives the membership of a static member that left temporarily to a new member with the same
    /// `group.instance.id`.
    fn replace_static_member(
        &mut self,
        instance: &ByteString,
        holder: &ByteString,
        heartbeat: &Heartbeat,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<bool, ConsumerGroupError> {
        let id = &heartbeat.member_id;
        let Some(old) = self.persisted.members.get(holder) else { return Err(unknown(id)) };
        let old = ConsumerMember::clone(old);
        if heartbeat.epoch != 0 {
            return Err(fenced_name(id, instance));
        }
        if old.current.epoch != LEAVE_STATIC && old.metadata.classic.is_none() {
            let message = format!(
                "Static member {id} with instance id {instance} cannot join the group because the instance id is owned by member {holder}."
            );
            return Err(ConsumerGroupError::new(ErrorCode::UnreleasedInstanceId, message));
        }
        let current = CurrentAssignment { epoch: 0, previous_epoch: 0, ..old.current };
        self.move_member(holder, id, ConsumerMember { current, ..old }, out);
        Ok(false)
    }

    /// Stores the state of member `holder` under the id `id`.
    pub(super) fn move_member(
        &mut self,
        holder: &ByteString,
        id: &ByteString,
        member: ConsumerMember,
        out: &mut Vec<ConsumerGroupRecord>,
    ) {
        member_tombstones(holder).into_iter().for_each(|record| self.persist(record, out));
        self.persist(ConsumerGroupRecord::Member(id.clone(), Some(member.metadata)), out);
        self.persist(ConsumerGroupRecord::Target(id.clone(), Some(member.target)), out);
        self.persist(ConsumerGroupRecord::Current(id.clone(), Some(member.current)), out);
    }

    /// Handles the heartbeat of a member that leaves, for good or temporarily.
    pub(super) fn leave(
        &mut self,
        heartbeat: &Heartbeat,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        let id = &heartbeat.member_id;
        if let Some(instance) = &heartbeat.instance_id {
            match self.static_members.get(instance) {
                Some(holder) if holder == id => {}
                Some(_) => return Err(fenced_name(id, instance)),
                None => return Err(unknown(id)),
            }
        }
        let Some(member) = self.persisted.members.get(id) else { return Err(unknown(id)) };
        if heartbeat.epoch == LEAVE_STATIC {
            let current = CurrentAssignment {
                epoch: LEAVE_STATIC,
                previous_epoch: member.current.epoch,
                state: MemberState::Stable,
                assigned: member.current.assigned.clone(),
                revoking: PartitionEpochs::new(),
            };
            self.persist(ConsumerGroupRecord::Current(id.clone(), Some(current)), out);
            self.await_revocation(id, now);
        } else {
            self.remove(std::slice::from_ref(id), out);
        }
        Ok(HeartbeatReply { member_id: id.clone(), epoch: heartbeat.epoch, assignment: None })
    }

    /// Checks the sender of an OffsetCommit: a member in its current epoch, or any client without
    /// an epoch while the group is empty. An older epoch is valid for partitions that the member
    /// has had since then (KIP-1251). `version` is the request's: before v9 it has no member epoch.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH, UNSUPPORTED_VERSION; ILLEGAL_GENERATION for a classic
    /// member.
    pub fn check_commit(
        &self,
        by: &Committer,
        version: i16,
        partitions: &[(TopicId, i32)],
    ) -> Result<(), ErrorCode> {
        let epoch = by.generation;
        if epoch < 0 && self.is_empty() || by.transactional && by.is_anonymous() {
            return Ok(());
        }
        let member = self.persisted.members.get(&by.member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if version < 9 && member.metadata.classic.is_none() && !by.transactional {
            return Err(ErrorCode::UnsupportedVersion);
        }
        if epoch == member.current.epoch {
            return Ok(());
        }
        if member.metadata.classic.is_some() {
            return Err(ErrorCode::IllegalGeneration);
        }
        let since = |partition: &(TopicId, i32)| member.current.since(partition.0, partition.1);
        let had = |partition| since(partition).is_some_and(|since| since <= epoch);
        match epoch < member.current.epoch && partitions.iter().all(had) {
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

/// Accepts the current epoch. Also accepts the previous one from a member that claims no partitions
/// beyond its assignment: the reply with the newer epoch was lost.
fn check_epoch(
    current: &CurrentAssignment,
    epoch: i32,
    owned: Option<&PartitionsById>,
) -> Result<(), ConsumerGroupError> {
    if epoch == current.epoch {
        return Ok(());
    }
    let may_have = |(topic, partitions): (&TopicId, &std::collections::BTreeSet<i32>)| {
        partitions.iter().all(|at| current.assigned.contains_key(&(*topic, *at)))
    };
    let lost =
        epoch == current.previous_epoch && owned.is_some_and(|owned| owned.iter().all(may_have));
    if lost {
        return Ok(());
    }
    let message = format!(
        "The consumer group member has a {} member epoch ({epoch}) than the one known by the group coordinator ({}). The member must abandon all its partitions and rejoin.",
        if epoch > current.epoch { "greater" } else { "smaller" },
        current.epoch
    );
    Err(ConsumerGroupError::new(ErrorCode::FencedMemberEpoch, message))
}

fn unknown(id: &ByteString) -> ConsumerGroupError {
    ConsumerGroupError::new(
        ErrorCode::UnknownMemberId,
        format!("Member {id} is not a member of the group."),
    )
}

fn fenced_name(id: &ByteString, instance: &ByteString) -> ConsumerGroupError {
    let message =
        format!("Static member {id} with instance id {instance} was fenced by another member.");
    ConsumerGroupError::new(ErrorCode::FencedInstanceId, message)
}
