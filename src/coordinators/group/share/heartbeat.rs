//! ShareGroupHeartbeat: a member joins, stays or leaves, and learns its partitions.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::assignor::{Subscribed, assign};
use super::records::{ShareGroupMemberMetadataValue, ShareGroupTargetAssignmentMetadataValue};
use super::{ShareGroup, ShareGroupRecord, ShareMember, StateChange};
use crate::{ConsumerGroupError, Now, PartitionsById, Topics, is_blank};
use klog_base::ErrorCode;

const JOIN: i32 = 0;
const LEAVE: i32 = -1;
const MAX_MEMBER_ID: usize = 36;
/// The most bytes in a member's topics and other texts. They have to fit into a batch.
const MAX_METADATA_BYTES: usize = 512 << 10;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ShareGroupSettings {
    pub session_timeout_ms: i32,
    pub max_size: usize,
}

/// `None` is a field that has not changed.
#[derive(Clone, Debug, Default)]
pub struct ShareHeartbeat {
    pub member_id: ByteString,
    pub epoch: i32,
    pub rack: Option<ByteString>,
    pub topics: Option<BTreeSet<ByteString>>,
    pub client_id: ByteString,
    pub host: ByteString,
}

#[derive(Clone, PartialEq, Debug, Default)]
pub struct ShareHeartbeatReply {
    pub epoch: i32,
    /// `None` if the member knows it.
    pub assignment: Option<PartitionsById>,
    /// The partitions that the coordinator has to initialize.
    pub initialize: Option<StateChange>,
    /// Whether more partitions can be assigned in a moment.
    pub is_initializing: bool,
}

impl ShareHeartbeat {
    /// # Errors
    /// INVALID_REQUEST.
    pub fn check(&self) -> Result<(), ConsumerGroupError> {
        let texts = self.topics.iter().flatten().chain(&self.rack);
        let problem = match self.epoch {
            _ if is_blank(&self.member_id) => "MemberId can't be empty.",
            _ if self.member_id.len() > MAX_MEMBER_ID => "MemberId has more than 36 characters.",
            _ if self.rack.as_deref().is_some_and(is_blank) => "RackId can't be empty.",
            _ if texts.map(|it| it.len() + 2).sum::<usize>() > MAX_METADATA_BYTES => {
                "The subscription is too large."
            }
            JOIN if self.topics.as_ref().is_none_or(BTreeSet::is_empty) => {
                "SubscribedTopicNames must be set in first request."
            }
            epoch if epoch < LEAVE => "MemberEpoch is invalid.",
            _ => return Ok(()),
        };
        Err(ConsumerGroupError::new(ErrorCode::InvalidRequest, problem))
    }
}

impl ShareGroup {
    /// Handles a heartbeat that has passed its [check](ShareHeartbeat::check).
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID; FENCED_MEMBER_EPOCH; GROUP_MAX_SIZE_REACHED.
    pub fn heartbeat(
        &mut self,
        heartbeat: ShareHeartbeat,
        (settings, topics, now): (ShareGroupSettings, &dyn Topics, Now),
        records: &mut Vec<ShareGroupRecord>,
    ) -> Result<ShareHeartbeatReply, ConsumerGroupError> {
        self.admit(&heartbeat, settings)?;
        let id = heartbeat.member_id.clone();
        if heartbeat.epoch == LEAVE {
            self.remove(&id, records);
            return Ok(ShareHeartbeatReply { epoch: LEAVE, ..Default::default() });
        }
        let (known_epoch, is_whole) = (heartbeat.epoch, heartbeat.topics.is_some());
        let has_new_topics = self.update_member(heartbeat, records);
        let mut reply = ShareHeartbeatReply::default();
        if has_new_topics || self.settled_at != Some(topics.version()) {
            reply.initialize = self.follow_topics(has_new_topics, topics, now, records);
        }
        let assignment_epoch = self.assignment_epoch;
        let member = self.members.entry(id.clone()).or_default();
        member.deadline = now.after(settings.session_timeout_ms.into());
        // A member with its previous epoch has missed a reply.
        let is_news = is_whole || known_epoch != member.epoch || member.assigned != member.target;
        reply.assignment = is_news.then(|| member.target.clone());
        if member.epoch != assignment_epoch || member.assigned != member.target {
            let epochs = (assignment_epoch, member.epoch);
            let record = ShareGroupRecord::current(&id, epochs, &member.target);
            self.write(record, records);
        }
        Ok(ShareHeartbeatReply { epoch: assignment_epoch, is_initializing: self.is_busy, ..reply })
    }

    fn admit(
        &self,
        heartbeat: &ShareHeartbeat,
        settings: ShareGroupSettings,
    ) -> Result<(), ConsumerGroupError> {
        let (code, message) = match (self.members.get(&heartbeat.member_id), heartbeat.epoch) {
            (None, JOIN) if self.members.len() >= settings.max_size => (
                ErrorCode::GroupMaxSizeReached,
                format!("The group has its maximum of {} members.", settings.max_size),
            ),
            (None, JOIN) | (Some(_), JOIN | LEAVE) => return Ok(()),
            (None, _) => (ErrorCode::UnknownMemberId, "The group has no such member.".to_owned()),
            (Some(it), epoch) if epoch == it.epoch || epoch == it.previous_epoch => return Ok(()),
            (Some(it), epoch) => (
                ErrorCode::FencedMemberEpoch,
                format!("The member's epoch is {}, not {epoch}. It has to rejoin.", it.epoch),
            ),
        };
        Err(ConsumerGroupError::new(code, message))
    }

    /// Returns whether the member is new, or has other topics.
    fn update_member(&mut self, new: ShareHeartbeat, records: &mut Vec<ShareGroupRecord>) -> bool {
        let none = ShareMember::default();
        let old = self.members.get(&new.member_id).unwrap_or(&none);
        let topics = new.topics.map(Vec::from_iter).filter(|topics| *topics != old.topics);
        let (has_new_topics, rack_id) = (topics.is_some(), new.rack.or(old.rack.clone()));
        if has_new_topics
            || (&rack_id, &new.client_id, &new.host) != (&old.rack, &old.client_id, &old.host)
        {
            let value = ShareGroupMemberMetadataValue {
                subscribed_topic_names: topics.unwrap_or_else(|| old.topics.clone()),
                rack_id,
                client_id: new.client_id,
                client_host: new.host,
                ..Default::default()
            };
            self.write(ShareGroupRecord::Member(new.member_id, Some(value)), records);
        }
        has_new_topics
    }

    /// Assigns the initialized partitions, and returns the others.
    fn follow_topics(
        &mut self,
        has_new_topics: bool,
        topics: &dyn Topics,
        now: Now,
        records: &mut Vec<ShareGroupRecord>,
    ) -> Option<StateChange> {
        let mut subscribed: BTreeMap<ByteString, Vec<ByteString>> = BTreeMap::new();
        for (id, member) in &self.members {
            for name in &member.topics {
                subscribed.entry(name.clone()).or_default().push(id.clone());
            }
        }
        let (mut assignable, mut missing) = (Vec::new(), Vec::new());
        for (name, members) in subscribed {
            let Some((topic_id, count)) = topics.by_name(&name) else { continue };
            let (partitions, new) = self.partitions.sort(topic_id, &name, count);
            missing.extend(new);
            assignable.push(Subscribed { topic_id, partitions, members });
        }
        let hash = hash(&assignable);
        if has_new_topics || hash != self.metadata_hash {
            self.next_epoch(hash, records);
        }
        if self.assignment_epoch != self.epoch {
            self.assign(&assignable, now, records);
        }
        if missing.is_empty() {
            self.settled_at = Some(topics.version());
        }
        (!missing.is_empty() && !self.is_busy).then(|| self.begin_initializing(missing, records))
    }

    fn assign(&mut self, topics: &[Subscribed], now: Now, records: &mut Vec<ShareGroupRecord>) {
        let mut targets = assign(topics, |id| self.members.get(id).map(|member| &member.target));
        let changed = self.members.iter().filter_map(|(id, member)| {
            let target = targets.remove(id).unwrap_or_default();
            (target != member.target || member.epoch == 0)
                .then(|| ShareGroupRecord::target(id, &target))
        });
        for record in Vec::from_iter(changed) {
            self.write(record, records);
        }
        let value = ShareGroupTargetAssignmentMetadataValue {
            assignment_epoch: self.epoch,
            assignment_timestamp: now.wall_ms,
            ..Default::default()
        };
        self.write(ShareGroupRecord::TargetEpoch(Some(value)), records);
    }
}

fn hash(topics: &[Subscribed]) -> i64 {
    let numbers = topics.iter().filter(|topic| !topic.partitions.is_empty()).flat_map(|topic| {
        let id = topic.topic_id.0.into_iter().map(i32::from);
        id.chain(topic.partitions.iter().copied())
    });
    numbers.fold(0, |hash: i64, it| (hash ^ (i64::from(it) + 1)).wrapping_mul(0x100_0000_01b3))
}
