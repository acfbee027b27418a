//! Moves a member towards its target assignment. The member first revokes partitions and then
//! receives new ones, but none that another member still has.

use std::collections::BTreeSet;

use bytestring::ByteString;

use super::member::{CurrentAssignment, MemberState, PartitionEpochs};
use super::{ConsumerGroup, ConsumerGroupError, ConsumerGroupRecord, Topics};
use crate::assignor::PartitionsById;
use klog_base::{ErrorCode, TopicId};

impl ConsumerGroup {
    /// Moves the member one step further, if possible. `owned` holds the partitions that the member
    /// reported, if any.
    pub(super) fn reconcile(
        &mut self,
        id: &ByteString,
        owned: Option<&PartitionsById>,
        topics: &dyn Topics,
        out: &mut Vec<ConsumerGroupRecord>,
    ) -> Result<(), ConsumerGroupError> {
        let Some(member) = self.persisted.members.get(id) else { return Ok(()) };
        let subscribed_ids = self.subscribed_ids(&member.metadata, topics);
        let step = Reconciliation {
            current: &member.current,
            target_epoch: self.persisted.target_epoch,
            target: &member.target,
            subscribed_ids: &subscribed_ids,
            owned,
            is_free: &|partition| self.owners.get(&partition).is_none_or(|owner| owner == id),
        };
        if let Some(next) = step.next_assignment()? {
            self.persist(ConsumerGroupRecord::Current(id.clone(), Some(next)), out);
        }
        Ok(())
    }
}

struct Reconciliation<'a> {
    current: &'a CurrentAssignment,
    target_epoch: i32,
    target: &'a PartitionsById,
    subscribed_ids: &'a BTreeSet<TopicId>,
    owned: Option<&'a PartitionsById>,
    is_free: &'a dyn Fn((TopicId, i32)) -> bool,
}

impl Reconciliation<'_> {
    /// The member's next state; `None` if nothing changes.
    fn next_assignment(&self) -> Result<Option<CurrentAssignment>, ConsumerGroupError> {
        let has_only_subscribed =
            self.current.assigned.keys().all(|(topic, _)| self.subscribed_ids.contains(topic));
        let next = match self.current.state {
            MemberState::Stable
                if self.current.epoch == self.target_epoch && has_only_subscribed =>
            {
                return Ok(None);
            }
            MemberState::UnrevokedPartitions if self.still_has(&self.current.revoking) => {
                if has_only_subscribed {
                    return Ok(None);
                }
                self.revoke_more()
            }
            MemberState::Stable
            | MemberState::UnrevokedPartitions
            | MemberState::UnreleasedPartitions => self.towards_target(),
            MemberState::Unknown(_) if self.owned.is_none_or(|owned| !owned.is_empty()) => {
                let message = "The member's state is unknown. The member must abandon all its partitions and rejoin.";
                return Err(ConsumerGroupError::new(ErrorCode::FencedMemberEpoch, message));
            }
            MemberState::Unknown(_) => self.towards_target(),
        };
        let unchanged =
            CurrentAssignment { previous_epoch: self.current.previous_epoch, ..next.clone() };
        if unchanged == *self.current {
            return Ok(None);
        }
        Ok(Some(CurrentAssignment { previous_epoch: self.current.epoch, ..next }))
    }

    /// The member dropped topics from its subscription during a revocation: their partitions have
    /// to be revoked too.
    fn revoke_more(&self) -> CurrentAssignment {
        let (assigned, dropped): (PartitionEpochs, PartitionEpochs) = self
            .current
            .assigned
            .iter()
            .partition(|((topic, _), _)| self.subscribed_ids.contains(topic));
        let revoking =
            self.current.revoking.iter().chain(&dropped).map(|(a, b)| (*a, *b)).collect();
        CurrentAssignment { assigned, revoking, ..self.current.clone() }
    }

    fn towards_target(&self) -> CurrentAssignment {
        let wanted = |topic: TopicId, partition: i32| {
            self.subscribed_ids.contains(&topic)
                && self.target.get(&topic).is_some_and(|target| target.contains(&partition))
        };
        let (mut assigned, revoking): (PartitionEpochs, PartitionEpochs) =
            self.current.assigned.iter().partition(|((topic, at), _)| wanted(*topic, *at));
        if self.still_has(&revoking) {
            // The member keeps its epoch until it confirms the revocation.
            let state = MemberState::UnrevokedPartitions;
            return CurrentAssignment { state, assigned, revoking, ..self.current.clone() };
        }
        let mut state = MemberState::Stable;
        for (topic, partitions) in
            self.target.iter().filter(|(topic, _)| self.subscribed_ids.contains(topic))
        {
            for partition in partitions.iter().map(|partition| (*topic, *partition)) {
                if assigned.contains_key(&partition) {
                    continue;
                }
                if (self.is_free)(partition) {
                    assigned.insert(partition, self.target_epoch);
                } else {
                    state = MemberState::UnreleasedPartitions;
                }
            }
        }
        CurrentAssignment {
            epoch: self.target_epoch,
            state,
            assigned,
            revoking: PartitionEpochs::new(),
            ..self.current.clone()
        }
    }

    /// Whether the member may still have some of these partitions. A heartbeat that does not list
    /// partitions confirms nothing.
    fn still_has(&self, revoking: &PartitionEpochs) -> bool {
        !revoking.is_empty()
            && self.owned.is_none_or(|owned| {
                let owns = |(topic, at): &(TopicId, i32)| {
                    owned.get(topic).is_some_and(|owned| owned.contains(at))
                };
                revoking.keys().any(owns)
            })
    }
}
