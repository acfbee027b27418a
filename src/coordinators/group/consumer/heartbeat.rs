//! ConsumerGroupHeartbeat, the one request of the consumer protocol: members join, stay and leave
//! with it, report their subscription and their partitions, and receive their assignment.

use std::collections::BTreeSet;

use bytestring::ByteString;

use super::member::ConsumerMemberMetadata;
use super::{ConsumerGroup, ConsumerGroupError, ConsumerGroupRecord, Topics};
use crate::assignor::{Assignor, PartitionsById};
use crate::{Now, pattern};
use klog_base::ErrorCode;

/// The epoch in the heartbeat of a member that leaves for good.
const LEAVE: i32 = -1;
/// The epoch in the heartbeat of a static member that leaves temporarily.
pub(super) const LEAVE_STATIC: i32 = -2;

/// A ConsumerGroupHeartbeat. `None` means that the value has not changed.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Heartbeat {
    pub member_id: ByteString,
    /// The member's epoch; 0 to join, −1 to leave, −2 for a static member to leave temporarily.
    pub epoch: i32,
    pub instance_id: Option<ByteString>,
    pub rack_id: Option<ByteString>,
    pub rebalance_timeout_ms: Option<i32>,
    pub topics: Option<BTreeSet<ByteString>>,
    /// A regular expression over topic names, in addition to `topics`.
    pub pattern: Option<ByteString>,
    pub assignor: Option<ByteString>,
    /// The partitions that the member has.
    pub owned: Option<PartitionsById>,
    pub client_id: ByteString,
    pub host: ByteString,
}

#[derive(Clone, PartialEq, Debug)]
pub struct HeartbeatReply {
    pub member_id: ByteString,
    pub epoch: i32,
    /// `None` if the assignment has not changed.
    pub assignment: Option<PartitionsById>,
}

impl ConsumerGroup {
    /// Handles a heartbeat. The records in `out` have to be stored before the reply is sent, even
    /// if it is an error.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID and FENCED_MEMBER_EPOCH: the member has to drop its partitions and rejoin.
    /// INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, INVALID_REGULAR_EXPRESSION, GROUP_MAX_SIZE_REACHED,
    /// UNRELEASED_INSTANCE_ID and FENCED_INSTANCE_ID: the member cannot join like this.
    pub fn heartbeat(
        &mut self,
        heartbeat: Heartbeat,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        self.check(&heartbeat)?;
        if heartbeat.epoch < 0 {
            return self.leave(&heartbeat, now, out);
        }
        let is_new_member = self.find_or_add_member(&heartbeat, out)?;
        let id = &heartbeat.member_id;
        let changed = self.subscribe(&heartbeat, out) || is_new_member;
        self.update_member(
            id,
            changed,
            heartbeat.owned.as_ref(),
            heartbeat.is_full(),
            topics,
            now,
            out,
        )
    }

    /// Updates the group's epoch and target assignments, then moves this member a step further.
    /// With `full_reply`, the reply has the assignment even if it has not changed.
    #[expect(clippy::too_many_arguments, reason = "it is one step, shared by both protocols")]
    pub(super) fn update_member(
        &mut self,
        id: &ByteString,
        changed: bool,
        owned: Option<&PartitionsById>,
        full_reply: bool,
        topics: &dyn Topics,
        now: Now,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<HeartbeatReply, ConsumerGroupError> {
        self.refresh_topics(id, changed, topics, now, out);
        self.update_targets(topics, now, out);
        let before = self.partitions_of(id);
        self.reconcile(id, owned, topics, out)?;
        self.renew_session(id, now);
        self.await_revocation(id, now);
        let after = self.partitions_of(id);
        let epoch = self.persisted.members.get(id).map_or(0, |member| member.current.epoch);
        let assignment = (full_reply || after != before).then_some(after);
        Ok(HeartbeatReply { member_id: id.clone(), epoch, assignment })
    }

    fn partitions_of(&self, id: &ByteString) -> PartitionsById {
        self.persisted.members.get(id).map(|member| member.current.partitions()).unwrap_or_default()
    }

    fn check(&self, heartbeat: &Heartbeat) -> Result<(), ConsumerGroupError> {
        let invalid =
            |message: &str| Err(ConsumerGroupError::new(ErrorCode::InvalidRequest, message));
        if is_blank(&heartbeat.member_id) {
            return invalid("MemberId can't be empty.");
        }
        if heartbeat.instance_id.as_deref().is_some_and(is_blank) {
            return invalid("InstanceId can't be empty.");
        }
        if heartbeat.rack_id.as_deref().is_some_and(is_blank) {
            return invalid("RackId can't be empty.");
        }
        match heartbeat.epoch {
            0 => {
                if heartbeat.rebalance_timeout_ms.is_none() {
                    return invalid("RebalanceTimeoutMs must be provided in first request.");
                }
                if heartbeat.owned.as_ref().is_none_or(|owned| !owned.is_empty()) {
                    return invalid("TopicPartitions must be empty when (re-)joining.");
                }
                if heartbeat.topics.is_none() && heartbeat.pattern.is_none() {
                    return invalid(
                        "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
                    );
                }
            }
            LEAVE_STATIC if heartbeat.instance_id.is_none() => {
                return invalid("InstanceId can't be null.");
            }
            LEAVE | LEAVE_STATIC => {}
            ..LEAVE_STATIC => return invalid("MemberEpoch is invalid."),
            _ => {}
        }
        if let Some(name) = heartbeat.assignor.as_deref()
            && !self.config.assignors.iter().any(|assignor| assignor.name() == name)
        {
            let names: Vec<&str> = self.config.assignors.iter().map(|one| one.name()).collect();
            let message = format!(
                "ServerAssignor {name} is not supported. Supported assignors: {}.",
                names.join(", ")
            );
            return Err(ConsumerGroupError::new(ErrorCode::UnsupportedAssignor, message));
        }
        self.check_pattern(heartbeat)
    }

    fn check_pattern(&self, heartbeat: &Heartbeat) -> Result<(), ConsumerGroupError> {
        let Some(text) = heartbeat.pattern.as_deref().filter(|text| !text.is_empty()) else {
            return Ok(());
        };
        if self.persisted.patterns.contains_key(text) {
            return Ok(());
        }
        pattern::compile(text).map(drop).map_err(|error| {
            let message = format!(
                "SubscribedTopicRegex `{text}` is not a valid regular expression: {error}."
            );
            ConsumerGroupError::new(ErrorCode::InvalidRegularExpression, message)
        })
    }

    /// Stores the member's metadata. Returns whether the change needs a new assignment.
    fn subscribe(&mut self, heartbeat: &Heartbeat, out: &mut Vec<ConsumerGroupRecord>) -> bool {
        let (member, nothing) =
            (self.persisted.members.get(&heartbeat.member_id), ConsumerMemberMetadata::default());
        let before = member.map_or(&nothing, |member| &member.metadata);
        let mut metadata = before.clone();
        metadata.client_id = heartbeat.client_id.clone();
        metadata.host = heartbeat.host.clone();
        let new = |new: &Option<ByteString>, old: &mut Option<ByteString>| {
            if new.is_some() {
                old.clone_from(new);
            }
        };
        new(&heartbeat.instance_id, &mut metadata.instance_id);
        new(&heartbeat.rack_id, &mut metadata.rack_id);
        new(&heartbeat.assignor, &mut metadata.assignor);
        new(&heartbeat.pattern, &mut metadata.pattern);
        metadata.rebalance_timeout_ms =
            heartbeat.rebalance_timeout_ms.unwrap_or(metadata.rebalance_timeout_ms);
        if let Some(topics) = &heartbeat.topics {
            metadata.topics.clone_from(topics);
        }
        // A classic member that sends this heartbeat has changed to the consumer protocol.
        metadata.classic = None;
        if metadata == *before && member.is_some() {
            return false;
        }
        let reads_others = metadata.topics != before.topics
            || metadata.pattern() != before.pattern()
            || metadata.assignor.as_deref().and_then(Assignor::named)
                != before.assignor.as_deref().and_then(Assignor::named);
        self.persist(ConsumerGroupRecord::Member(heartbeat.member_id.clone(), Some(metadata)), out);
        self.drop_unused_patterns(out);
        reads_others
    }
}

impl Heartbeat {
    /// Whether the request has every field: the member joins, or retries after an error and needs a
    /// full reply.
    fn is_full(&self) -> bool {
        let all = self.rebalance_timeout_ms.is_some()
            && (self.topics.is_some() || self.pattern.is_some())
            && self.owned.is_some();
        self.epoch == 0 || all
    }
}

/// Whether Java's `trim` would leave nothing of the text.
pub fn is_blank(text: &str) -> bool {
    text.chars().all(|letter| letter <= ' ')
}
