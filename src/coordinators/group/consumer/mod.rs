//! A consumer group (KIP-848). The coordinator computes each member's target assignment and moves
//! the member there over several heartbeats.
//!
//! State changes only in [`ConsumerGroup::replay`], by [`ConsumerGroupRecord`]s, so a restart that
//! replays the stored records finds the same group. The caller stores the records before it answers
//! a request.

mod classic_member;
mod describe;
mod heartbeat;
mod member;
mod membership;
mod migration;
#[cfg(test)]
mod random_tests;
mod reconcile;
mod records;
mod target;
#[cfg(test)]
pub(super) mod tests;
mod topic_ids;

use std::collections::BTreeMap;

use bytestring::ByteString;

use super::Now;
use super::assignor::{Assignor, PartitionsById};
use klog_base::{ErrorCode, HashMap, TopicId};

pub use describe::{ConsumerGroupDescription, ConsumerGroupState, ConsumerMemberDescription};
pub use heartbeat::{Heartbeat, HeartbeatReply, is_blank};
use member::{ConsumerMemberMetadata, CurrentAssignment, MemberState};
pub use records::ConsumerGroupRecord;
use records::ResolvedPattern;
pub(crate) use records::stored;
pub(super) use records::{body, both};

/// The cluster's topics, as a group sees them.
pub trait Topics {
    /// A number that changes whenever a topic does.
    fn version(&self) -> i64;
    /// The topic's id and its number of partitions.
    fn by_name(&self, name: &str) -> Option<(TopicId, i32)>;
    fn name(&self, id: TopicId) -> Option<ByteString>;
    fn names(&self) -> Vec<ByteString>;
}

/// An error reply of the consumer protocol.
#[derive(Clone, PartialEq, Debug)]
pub struct ConsumerGroupError {
    pub code: ErrorCode,
    /// A description for the client's log.
    pub message: String,
}

impl ConsumerGroupError {
    pub fn new(code: ErrorCode, message: impl Into<String>) -> ConsumerGroupError {
        ConsumerGroupError { code, message: message.into() }
    }
}

/// `group.consumer.migration.policy`: whether a group with members may change its protocol
/// (KIP-848).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum MigrationPolicy {
    #[default]
    Bidirectional,
    /// Only from the classic to the consumer protocol.
    Upgrade,
    /// Only from the consumer to the classic protocol.
    Downgrade,
    /// A group changes its protocol only while it is empty.
    Disabled,
}

/// The broker's settings for consumer groups.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerGroupSettings {
    /// `group.consumer.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `group.consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `group.consumer.max.size`.
    pub max_size: usize,
    /// `group.consumer.assignors`. The first one is the default.
    pub assignors: Vec<Assignor>,
    pub migration: MigrationPolicy,
}

impl Default for ConsumerGroupSettings {
    fn default() -> ConsumerGroupSettings {
        ConsumerGroupSettings {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5_000,
            max_size: i32::MAX as usize,
            assignors: Assignor::ALL.to_vec(),
            migration: MigrationPolicy::default(),
        }
    }
}

/// The stored state of a member.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct ConsumerMember {
    pub metadata: ConsumerMemberMetadata,
    /// The partitions that the member should end up with.
    pub target: PartitionsById,
    /// The partitions that the member has.
    pub current: CurrentAssignment,
}

/// The stored state of a group.
#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct Persisted {
    /// Increases when members, their subscriptions or their topics change.
    pub epoch: i32,
    /// A hash of the subscribed topics at that epoch.
    pub hash: i64,
    /// The epoch for which the target assignments were computed.
    pub target_epoch: i32,
    /// The time of that computation, in ms.
    pub target_at: i64,
    /// By member id. Boxed: most groups have few members, and a map's node reserves room for many.
    pub members: BTreeMap<ByteString, Box<ConsumerMember>>,
    /// The topics that each regular expression matches.
    pub patterns: BTreeMap<ByteString, ResolvedPattern>,
}

/// The deadlines of a member; a member that misses one is removed.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) struct Deadlines {
    /// For the next heartbeat.
    pub session: i64,
    /// For the pending revocation; for a classic member, to rejoin.
    pub rebalance: Option<i64>,
    /// For the SyncGroup of a classic member.
    pub sync: Option<i64>,
}

#[derive(Clone, Debug)]
pub struct ConsumerGroup {
    pub(super) id: ByteString,
    pub(super) config: ConsumerGroupSettings,
    pub(super) persisted: Persisted,
    /// The member that has each partition, until that member confirms its revocation.
    pub(super) owners: HashMap<(TopicId, i32), ByteString>,
    /// Member ids by `group.instance.id`.
    pub(super) static_members: HashMap<ByteString, ByteString>,
    pub(super) deadlines: BTreeMap<ByteString, Deadlines>,
    /// The topics' version at the last look.
    seen: Option<i64>,
    /// The topics' version and the time at the last search for each regular expression.
    matched: BTreeMap<ByteString, (i64, i64)>,
}

impl ConsumerGroup {
    pub fn new(id: ByteString, config: ConsumerGroupSettings) -> ConsumerGroup {
        ConsumerGroup {
            id,
            config,
            persisted: Persisted::default(),
            owners: HashMap::default(),
            static_members: HashMap::default(),
            deadlines: BTreeMap::new(),
            seen: None,
            matched: BTreeMap::new(),
        }
    }

    pub fn id(&self) -> &ByteString {
        &self.id
    }

    pub fn epoch(&self) -> i32 {
        self.persisted.epoch
    }

    pub fn member_count(&self) -> usize {
        self.persisted.members.len()
    }

    pub fn is_empty(&self) -> bool {
        self.persisted.members.is_empty()
    }

    /// Applies a record. Accepts records in any order that compaction leaves.
    pub fn replay(&mut self, record: &ConsumerGroupRecord) {
        match record {
            ConsumerGroupRecord::Group(value) => {
                (self.persisted.epoch, self.persisted.hash) = value.unwrap_or_default();
            }
            ConsumerGroupRecord::TargetEpoch(value) => {
                (self.persisted.target_epoch, self.persisted.target_at) = value.unwrap_or_default();
            }
            ConsumerGroupRecord::Member(id, Some(metadata)) => {
                self.release_instance_id(id);
                if let Some(instance) = &metadata.instance_id {
                    self.static_members.insert(instance.clone(), id.clone());
                }
                self.persisted.members.entry(id.clone()).or_default().metadata = metadata.clone();
            }
            ConsumerGroupRecord::Member(id, None) => {
                self.release_instance_id(id);
                self.set_current(id, CurrentAssignment::default());
                self.persisted.members.remove(id);
                self.deadlines.remove(id);
                if self.is_empty() {
                    // An emptied map would keep its last node allocated.
                    (self.persisted.members, self.deadlines) = Default::default();
                }
            }
            ConsumerGroupRecord::Target(id, Some(target)) => {
                self.persisted.members.entry(id.clone()).or_default().target = target.clone();
            }
            ConsumerGroupRecord::Target(id, None) => {
                self.persisted.members.entry(id.clone()).and_modify(|member| member.target.clear());
            }
            ConsumerGroupRecord::Current(id, Some(current)) => {
                self.persisted.members.entry(id.clone()).or_default();
                self.set_current(id, current.clone());
            }
            ConsumerGroupRecord::Current(id, None) => {
                self.set_current(id, CurrentAssignment::default())
            }
            ConsumerGroupRecord::Pattern(pattern, Some(resolved)) => {
                self.persisted.patterns.insert(pattern.clone(), resolved.clone());
            }
            ConsumerGroupRecord::Pattern(pattern, None) => {
                self.persisted.patterns.remove(pattern);
                self.matched.remove(pattern);
            }
        }
    }

    /// Starts all session and rebalance timeouts again in full, after a restart.
    pub fn restart_deadlines(&mut self, now: Now) {
        // Compaction may leave an assignment record of a member whose own record is gone.
        let members = self.persisted.members.iter();
        let rest =
            members.filter(|(_, member)| member.metadata == ConsumerMemberMetadata::default());
        let rest: Vec<ByteString> = rest.map(|(id, _)| id.clone()).collect();
        rest.into_iter().for_each(|id| self.replay(&ConsumerGroupRecord::Member(id, None)));
        let ids: Vec<ByteString> = self.persisted.members.keys().cloned().collect();
        ids.iter().for_each(|id| {
            self.renew_session(id, now);
            self.await_revocation(id, now);
        });
    }

    /// The tombstones that delete the group from `__consumer_offsets`.
    pub fn to_tombstones(&self) -> Vec<ConsumerGroupRecord> {
        let patterns = self.persisted.patterns.keys();
        let mut records: Vec<ConsumerGroupRecord> =
            patterns.map(|pattern| ConsumerGroupRecord::Pattern(pattern.clone(), None)).collect();
        records.extend(self.persisted.members.keys().flat_map(member_tombstones));
        records.extend([ConsumerGroupRecord::TargetEpoch(None), ConsumerGroupRecord::Group(None)]);
        records
    }

    /// The next time at which [`ConsumerGroup::on_time`] has something to do.
    pub fn next_deadline(&self) -> Option<i64> {
        let all = self.deadlines.values();
        all.flat_map(|one| [Some(one.session), one.rebalance, one.sync]).flatten().min()
    }

    /// Applies from each member's next heartbeat on.
    pub fn set_session_timeout(&mut self, ms: i32) {
        self.config.session_timeout_ms = ms;
    }

    /// Removes members whose session expired or that did not revoke, rejoin or sync in time.
    pub fn on_time(&mut self, now: Now, out: &mut Vec<ConsumerGroupRecord>) {
        let due = |deadline: i64| deadline <= now.steady_ms;
        let late = self.deadlines.iter().filter(|(_, one)| {
            due(one.session) || one.rebalance.is_some_and(due) || one.sync.is_some_and(due)
        });
        let late: Vec<ByteString> = late.map(|(id, _)| id.clone()).collect();
        self.remove(&late, out);
    }

    /// Applies a record and adds it to those that the caller has to store.
    pub(super) fn persist(
        &mut self,
        record: ConsumerGroupRecord,
        out: &mut Vec<ConsumerGroupRecord>,
    ) {
        self.replay(&record);
        out.push(record);
    }

    /// Removes members; their partitions become free.
    pub(super) fn remove(&mut self, ids: &[ByteString], out: &mut Vec<ConsumerGroupRecord>) {
        if ids.is_empty() {
            return;
        }
        ids.iter().flat_map(member_tombstones).for_each(|record| self.persist(record, out));
        self.drop_unused_patterns(out);
        self.bump_epoch(self.persisted.hash, out);
    }

    /// Starts a new epoch, for which new target assignments have to be computed.
    pub(super) fn bump_epoch(&mut self, hash: i64, out: &mut Vec<ConsumerGroupRecord>) {
        let next = self.persisted.epoch.checked_add(1).unwrap_or(1);
        self.persist(ConsumerGroupRecord::Group(Some((next, hash))), out);
    }

    pub(super) fn renew_session(&mut self, id: &ByteString, now: Now) {
        let Some(member) = self.persisted.members.get(id) else { return };
        let session = match &member.metadata.classic {
            Some(classic) => classic.session_timeout_ms,
            None => self.config.session_timeout_ms,
        };
        let session = now.after(i64::from(session));
        let new = Deadlines { session, rebalance: None, sync: None };
        self.deadlines.entry(id.clone()).or_insert(new).session = session;
    }

    /// Sets the deadline of a pending revocation, if the member has one, and keeps it if it is set.
    pub(super) fn await_revocation(&mut self, id: &ByteString, now: Now) {
        let Some(member) = self.persisted.members.get(id) else { return };
        let awaited = member.current.state == MemberState::UnrevokedPartitions;
        let deadline = self.rebalance_deadline(id, now).filter(|_| awaited);
        if let Some(deadlines) = self.deadlines.get_mut(id) {
            deadlines.rebalance = deadline.map(|deadline| deadlines.rebalance.unwrap_or(deadline));
        }
    }

    /// The deadline for a rebalance step that starts now.
    pub(super) fn rebalance_deadline(&self, id: &ByteString, now: Now) -> Option<i64> {
        let member = self.persisted.members.get(id)?;
        Some(now.after(i64::from(member.metadata.rebalance_timeout_ms.max(0))))
    }

    fn release_instance_id(&mut self, id: &ByteString) {
        let Some(member) = self.persisted.members.get(id) else { return };
        if let Some(instance) = &member.metadata.instance_id
            && self.static_members.get(instance) == Some(id)
        {
            self.static_members.remove(instance);
        }
    }

    fn set_current(&mut self, id: &ByteString, current: CurrentAssignment) {
        let Some(member) = self.persisted.members.get_mut(id) else { return };
        for partition in member.current.assigned.keys().chain(member.current.revoking.keys()) {
            if self.owners.get(partition) == Some(id) {
                self.owners.remove(partition);
            }
        }
        for partition in current.assigned.keys().chain(current.revoking.keys()) {
            self.owners.insert(*partition, id.clone());
        }
        member.current = current;
    }
}

fn member_tombstones(id: &ByteString) -> [ConsumerGroupRecord; 3] {
    [
        ConsumerGroupRecord::Current(id.clone(), None),
        ConsumerGroupRecord::Target(id.clone(), None),
        ConsumerGroupRecord::Member(id.clone(), None),
    ]
}
