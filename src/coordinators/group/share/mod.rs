//! The members of a share group (KIP-932), and their partitions. Members share partitions, so nobody
//! has to give one up before another member gets it.
//!
//! The group changes only by replaying its own records, which the coordinator stores.

mod assignor;
mod heartbeat;
mod partitions;
mod records;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use bytestring::ByteString;

pub use self::heartbeat::{ShareGroupSettings, ShareHeartbeat, ShareHeartbeatReply};
pub use self::partitions::{StateChange, StatePartition};
pub use self::records::ShareGroupRecord;
pub(super) use self::records::stored;

use self::partitions::StatePartitions;
use self::records::ShareGroupMetadataValue;
use super::{Now, PartitionsById};
use klog_base::Order as _;

#[derive(Clone, PartialEq, Debug, Default)]
pub struct ShareMember {
    pub rack: Option<ByteString>,
    pub client_id: ByteString,
    pub host: ByteString,
    /// Sorted.
    pub topics: Vec<ByteString>,
    pub epoch: i32,
    previous_epoch: i32,
    pub assigned: PartitionsById,
    target: PartitionsById,
    /// The end of the session.
    deadline: i64,
}

#[derive(Clone, Debug)]
pub struct ShareGroup {
    id: ByteString,
    epoch: i32,
    /// Of the partitions that could be assigned in this epoch.
    metadata_hash: i64,
    assignment_epoch: i32,
    members: BTreeMap<ByteString, ShareMember>,
    partitions: StatePartitions,
    /// The version of the topics for which nothing is left to do.
    settled_at: Option<i64>,
    /// Whether a [`StateChange`] is under way.
    is_busy: bool,
}

impl ShareGroup {
    pub fn new(id: ByteString) -> ShareGroup {
        ShareGroup {
            id,
            epoch: 1,
            metadata_hash: 0,
            assignment_epoch: 1,
            members: BTreeMap::new(),
            partitions: StatePartitions::default(),
            settled_at: None,
            is_busy: false,
        }
    }

    pub fn id(&self) -> &ByteString {
        &self.id
    }

    /// The epoch of the group, and that of its assignment.
    pub fn epochs(&self) -> (i32, i32) {
        (self.epoch, self.assignment_epoch)
    }

    pub fn members(&self) -> &BTreeMap<ByteString, ShareMember> {
        &self.members
    }

    pub fn state_name(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    pub fn next_deadline(&self) -> Option<i64> {
        self.members.values().map(|member| member.deadline).min()
    }

    /// Gives all members a whole session, after the group was loaded.
    pub fn restart_sessions(&mut self, session_timeout_ms: i32, now: Now) {
        let deadline = now.after(session_timeout_ms.into());
        self.members.values_mut().for_each(|member| member.deadline = deadline);
    }

    /// Removes the members whose sessions have ended.
    pub fn on_time(&mut self, now: Now, records: &mut Vec<ShareGroupRecord>) {
        let ended = self.members.iter().filter(|(_, member)| member.deadline <= now.steady_ms);
        for id in Vec::from_iter(ended.map(|(id, _)| id.clone())) {
            self.remove(&id, records);
        }
    }

    fn remove(&mut self, member: &ByteString, records: &mut Vec<ShareGroupRecord>) {
        self.write(ShareGroupRecord::Current(member.clone(), None), records);
        self.write(ShareGroupRecord::Target(member.clone(), None), records);
        self.write(ShareGroupRecord::Member(member.clone(), None), records);
        self.next_epoch(self.metadata_hash, records);
    }

    fn next_epoch(&mut self, metadata_hash: i64, records: &mut Vec<ShareGroupRecord>) {
        let epoch = self.epoch.saturating_add(1);
        let value = ShareGroupMetadataValue { epoch, metadata_hash, ..Default::default() };
        self.write(ShareGroupRecord::Group(Some(value)), records);
    }

    /// The tombstones of a group without members, in the order that Kafka needs.
    pub fn to_tombstones(&self) -> Vec<ShareGroupRecord> {
        use ShareGroupRecord::{Group, Partitions, TargetEpoch};
        vec![TargetEpoch(None), Partitions(None), Group(None)]
    }

    fn write(&mut self, record: ShareGroupRecord, records: &mut Vec<ShareGroupRecord>) {
        self.replay(&record);
        records.push(record);
    }

    pub fn replay(&mut self, record: &ShareGroupRecord) {
        match record {
            ShareGroupRecord::Member(id, Some(value)) => {
                let member = self.members.entry(id.clone()).or_default();
                member.rack.clone_from(&value.rack_id);
                member.client_id = value.client_id.clone();
                member.host = value.client_host.clone();
                member.topics.clone_from(&value.subscribed_topic_names);
                member.topics.order();
            }
            ShareGroupRecord::Member(id, None) => drop(self.members.remove(id)),
            ShareGroupRecord::Group(Some(value)) => {
                (self.epoch, self.metadata_hash) = (value.epoch, value.metadata_hash);
                self.settled_at = None;
            }
            ShareGroupRecord::TargetEpoch(Some(value)) => {
                self.assignment_epoch = value.assignment_epoch;
            }
            ShareGroupRecord::Target(id, Some(value)) => {
                let topics = value.topic_partitions.iter();
                self.members.entry(id.clone()).or_default().target = topics
                    .map(|it| (it.topic_id, it.partitions.iter().copied().collect()))
                    .collect();
            }
            ShareGroupRecord::Current(id, Some(value)) => {
                let member = self.members.entry(id.clone()).or_default();
                member.epoch = value.member_epoch;
                member.previous_epoch = value.previous_member_epoch;
                let topics = value.assigned_partitions.iter();
                member.assigned = topics
                    .map(|it| (it.topic_id, it.partitions.iter().copied().collect()))
                    .collect();
            }
            ShareGroupRecord::Partitions(value) => {
                self.partitions = value.as_ref().map(StatePartitions::from).unwrap_or_default();
                self.settled_at = None;
            }
            // The tombstone of the member or of the group follows.
            ShareGroupRecord::Group(None)
            | ShareGroupRecord::TargetEpoch(None)
            | ShareGroupRecord::Target(_, None)
            | ShareGroupRecord::Current(_, None) => {}
        }
    }
}
