//! The classic protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup, for groups of either
//! protocol.

use bytestring::ByteString;
use tokio::sync::oneshot;

use super::partition::PendingReply;
use super::{CoordinatedGroup, GroupCoordinator, copied};
use crate::leadership::Durable;
use klog_base::ErrorCode;
use klog_group::{
    ClassicGroup, Group, JoinGroup, JoinGroupReply, LeavingMember, SyncGroup, SyncGroupReply,
};

impl GroupCoordinator {
    /// Handles a JoinGroup. The reply follows through the channel.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID if the group does not exist and the request has a member id; as
    /// [`GroupCoordinator::check`].
    pub fn join(
        &self,
        id: &ByteString,
        join: JoinGroup,
    ) -> Result<PendingReply<JoinGroupReply>, ErrorCode> {
        let partition = self.partition(id)?;
        let (now, join) = (self.now(), copied::join(join));
        let found = match join.member_id.is_empty() {
            true => self.find_or_create(&partition, id),
            false => partition.find(id).ok_or(ErrorCode::UnknownMemberId)?,
        };
        let (sender, receiver) = oneshot::channel();
        let ticket = self.next_ticket();
        let member_id = join.member_id.clone();
        let (mut sender, topics) = (Some(sender), self.topics());
        let (reply, written) = self.update_group(&found, |coordinated, changes| {
            let failed = |code| Some(JoinGroupReply::failed(code, join.member_id.clone()));
            if coordinated.deleted {
                return failed(ErrorCode::CoordinatorNotAvailable);
            }
            if let Err(code) = self.write_pending_records(coordinated) {
                return failed(code);
            }
            self.revert_to_classic(coordinated);
            match &mut coordinated.group {
                Group::Share(_) => failed(ErrorCode::InconsistentGroupProtocol),
                Group::Consumer(group) => {
                    let settings = &self.classic_settings;
                    Some(group.join(join, settings, &topics, now, &mut changes.records))
                }
                Group::Streams(_) => failed(ErrorCode::InconsistentGroupProtocol),
                Group::Classic(group) => {
                    coordinated.joins.extend(sender.take().map(|sender| (ticket, sender)));
                    group.join(join, ticket, now, &mut changes.effects);
                    None
                }
            }
        });
        if let Some((sender, reply)) = sender.zip(reply) {
            let failed = |code| JoinGroupReply::failed(code, member_id);
            // Sending fails if the client has disconnected.
            let _ = sender.send(match written {
                Ok(durable) => (reply, durable),
                Err(code) => (failed(code), None),
            });
        }
        partition.remove_if_unused(id, &found, now);
        Ok(PendingReply(receiver))
    }

    /// Handles a SyncGroup. The reply follows through the channel.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID if the group does not exist; as [`GroupCoordinator::check`].
    pub fn sync(
        &self,
        id: &ByteString,
        sync: SyncGroup,
    ) -> Result<PendingReply<SyncGroupReply>, ErrorCode> {
        let now = self.now();
        let found = self.partition(id)?.find(id).ok_or(ErrorCode::UnknownMemberId)?;
        let (sender, receiver) = oneshot::channel();
        let ticket = self.next_ticket();
        let (topics, sync) = (self.topics(), copied::sync(sync));
        // The outcome of the write does not matter here: a classic group stores assignments as an
        // effect and replies after that, and a consumer group has stored them already.
        let _ = self.update_group(&found, |coordinated, changes| match &mut coordinated.group {
            Group::Share(_) => {
                drop(sender.send((SyncGroupReply::failed(ErrorCode::UnknownMemberId), None)))
            }
            Group::Consumer(group) => {
                let durable = coordinated.leadership.until_committed();
                drop(sender.send((group.sync(&sync, &topics, now), durable)));
            }
            Group::Streams(_) => {
                drop(sender.send((SyncGroupReply::failed(ErrorCode::UnknownMemberId), None)));
            }
            Group::Classic(group) => {
                coordinated.syncs.insert(ticket, sender);
                group.sync(sync, ticket, now, &mut changes.effects);
            }
        });
        Ok(PendingReply(receiver))
    }

    /// Handles a Heartbeat. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// As [`ClassicGroup::heartbeat`] and [`GroupCoordinator::check`].
    pub fn heartbeat(
        &self,
        id: &ByteString,
        member: &ByteString,
        instance: Option<&ByteString>,
        generation: i32,
    ) -> Result<Durable, ErrorCode> {
        let found = self.partition(id)?.find(id).ok_or(ErrorCode::UnknownMemberId)?;
        let (now, topics) = (self.now(), self.topics());
        let (done, written) =
            self.update_group(&found, |coordinated, changes| match &mut coordinated.group {
                Group::Share(_) => Err(ErrorCode::UnknownMemberId),
                Group::Classic(group) => group.heartbeat(member, instance, generation, now),
                Group::Streams(_) => Err(ErrorCode::UnknownMemberId),
                Group::Consumer(group) => {
                    let records = &mut changes.records;
                    group.classic_heartbeat(member, instance, generation, &topics, now, records)
                }
            });
        let durable = written?;
        done.map(|()| durable)
    }

    /// Handles a LeaveGroup, and returns the result for each member. The caller waits for
    /// [`Durable`] before it answers.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID if the group does not exist; as [`GroupCoordinator::check`].
    pub fn leave(
        &self,
        id: &ByteString,
        leaving: &[LeavingMember],
    ) -> Result<(Vec<Result<(), ErrorCode>>, Durable), ErrorCode> {
        let now = self.now();
        let found = self.partition(id)?.find(id).ok_or(ErrorCode::UnknownMemberId)?;
        let (results, written) = self.update_group(&found, |coordinated, changes| {
            let members = leaving.iter();
            match &mut coordinated.group {
                Group::Share(_) => members.map(|_| Err(ErrorCode::UnknownMemberId)).collect(),
                Group::Classic(group) => {
                    members.map(|member| group.leave(member, now, &mut changes.effects)).collect()
                }
                Group::Consumer(group) => members
                    .map(|member| group.classic_leave(member, &mut changes.records))
                    .collect(),
                Group::Streams(_) => members.map(|_| Err(ErrorCode::UnknownMemberId)).collect(),
            }
        });
        written.map(|durable| (results, durable))
    }

    /// Turns another type of group without members into a classic one, for a classic member.
    fn revert_to_classic(&self, coordinated: &mut CoordinatedGroup) {
        let group = &coordinated.group;
        if !matches!(group, Group::Consumer(_) | Group::Streams(_)) || !group.is_empty() {
            return;
        }
        let settings = self.classic_settings;
        let classic = ClassicGroup::new(group.id().clone(), settings, self.now());
        let tombstones = coordinated.tombstones();
        coordinated.unwritten.extend(tombstones);
        coordinated.group = Group::Classic(classic);
    }
}
