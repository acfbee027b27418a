//! The partitions for which a group has a state at the share coordinator.
//!
//! The group stores its intent before the coordinator asks the share coordinator, and the outcome
//! afterwards. One such change is under way at a time: a late one would reset a state that is in use.

use std::collections::{BTreeMap, BTreeSet};

use bytestring::ByteString;

use super::records::{ShareGroupStatePartitionMetadataValue, TopicInfo, TopicPartitionsInfo};
use super::{ShareGroup, ShareGroupRecord};
use klog_base::{ErrorCode, TopicId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatePartition {
    pub topic_id: TopicId,
    pub topic: ByteString,
    pub partition: i32,
    /// The start offset; −1 lets the leader choose.
    pub start: i64,
}

/// Partitions to initialize, or to delete.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StateChange {
    pub state_epoch: i32,
    pub partitions: Vec<StatePartition>,
}

type ByTopic = BTreeMap<TopicId, (ByteString, BTreeSet<i32>)>;

#[derive(Clone, PartialEq, Debug, Default)]
pub(super) struct StatePartitions {
    initializing: ByTopic,
    initialized: ByTopic,
    deleting: BTreeMap<TopicId, ByteString>,
}

impl StatePartitions {
    /// Sorts the partitions of a topic into the initialized ones and the others. A partition that was
    /// added to a known topic is read from its start.
    pub(crate) fn sort(
        &self,
        topic_id: TopicId,
        name: &ByteString,
        count: i32,
    ) -> (Vec<i32>, Vec<StatePartition>) {
        let known = self.initialized.get(&topic_id).map(|(_, partitions)| partitions);
        let (ready, others): (Vec<i32>, Vec<i32>) =
            (0..count).partition(|number| known.is_some_and(|it| it.contains(number)));
        let start = if known.is_some() { 0 } else { -1 };
        let new = others.into_iter().map(|partition| StatePartition {
            topic_id,
            topic: name.clone(),
            partition,
            start,
        });
        (ready, new.collect())
    }

    fn to_record(&self) -> ShareGroupRecord {
        let infos = |topics: &ByTopic| {
            let topics = topics.iter().filter(|(_, (_, partitions))| !partitions.is_empty());
            Vec::from_iter(topics.map(|(topic_id, (name, partitions))| TopicPartitionsInfo {
                topic_id: *topic_id,
                topic_name: name.clone(),
                partitions: partitions.iter().copied().collect(),
                ..Default::default()
            }))
        };
        let deleting = self.deleting.iter().map(|(topic_id, name)| TopicInfo {
            topic_id: *topic_id,
            topic_name: name.clone(),
            ..Default::default()
        });
        ShareGroupRecord::Partitions(Some(ShareGroupStatePartitionMetadataValue {
            initializing_topics: infos(&self.initializing),
            initialized_topics: infos(&self.initialized),
            deleting_topics: deleting.collect(),
            ..Default::default()
        }))
    }
}

impl From<&ShareGroupStatePartitionMetadataValue> for StatePartitions {
    fn from(value: &ShareGroupStatePartitionMetadataValue) -> StatePartitions {
        let topic = |it: &TopicPartitionsInfo| {
            (it.topic_id, (it.topic_name.clone(), it.partitions.iter().copied().collect()))
        };
        let deleting = value.deleting_topics.iter().map(|it| (it.topic_id, it.topic_name.clone()));
        StatePartitions {
            initializing: value.initializing_topics.iter().map(topic).collect(),
            initialized: value.initialized_topics.iter().map(topic).collect(),
            deleting: deleting.collect(),
        }
    }
}

fn add(topics: &mut ByTopic, new: &StatePartition) {
    let topic = topics.entry(new.topic_id).or_insert_with(|| (new.topic.clone(), BTreeSet::new()));
    topic.1.insert(new.partition);
}

impl ShareGroup {
    /// The partitions that have a state, by topic.
    pub fn initialized(&self) -> impl Iterator<Item = (TopicId, &BTreeSet<i32>)> {
        self.partitions.initialized.iter().map(|(id, (_, partitions))| (*id, partitions))
    }

    /// The topics that may have a state.
    pub fn topics_with_state(&self) -> BTreeSet<TopicId> {
        let StatePartitions { initializing, initialized, deleting } = &self.partitions;
        initializing.keys().chain(initialized.keys()).chain(deleting.keys()).copied().collect()
    }

    fn change(
        &mut self,
        records: &mut Vec<ShareGroupRecord>,
        change: impl FnOnce(&mut StatePartitions),
    ) {
        let mut next = self.partitions.clone();
        change(&mut next);
        if next != self.partitions {
            self.write(next.to_record(), records);
        }
    }

    pub(super) fn begin_initializing(
        &mut self,
        partitions: Vec<StatePartition>,
        records: &mut Vec<ShareGroupRecord>,
    ) -> StateChange {
        self.is_busy = true;
        self.change(records, |next| {
            for new in &partitions {
                next.deleting.remove(&new.topic_id);
                let known = next.initialized.get(&new.topic_id);
                if known.is_none_or(|(_, known)| !known.contains(&new.partition)) {
                    add(&mut next.initializing, new);
                }
            }
        });
        StateChange { state_epoch: self.epoch, partitions }
    }

    /// Ends a change, in which these partitions were initialized.
    pub fn end_initializing(
        &mut self,
        done: &[StatePartition],
        records: &mut Vec<ShareGroupRecord>,
    ) {
        self.is_busy = false;
        self.change(records, |next| {
            for new in done {
                next.initializing
                    .entry(new.topic_id)
                    .and_modify(|(_, it)| _ = it.remove(&new.partition));
                add(&mut next.initialized, new);
            }
        });
    }

    /// Checks that an operator may change the group's state.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP; COORDINATOR_LOAD_IN_PROGRESS, which clients retry, during another change.
    pub fn check_idle(&self) -> Result<(), ErrorCode> {
        match (self.members.is_empty(), self.is_busy) {
            (false, _) => Err(ErrorCode::NonEmptyGroup),
            (true, true) => Err(ErrorCode::CoordinatorLoadInProgress),
            (true, false) => Ok(()),
        }
    }

    /// Checks that the group is idle, and has no state left.
    ///
    /// # Errors
    /// As [`ShareGroup::check_idle`].
    pub fn check_deletion(&self) -> Result<(), ErrorCode> {
        self.check_idle()?;
        self.topics_with_state()
            .is_empty()
            .then_some(())
            .ok_or(ErrorCode::CoordinatorLoadInProgress)
    }

    /// Begins to set the start offsets of an [idle](ShareGroup::check_idle) group. The new epoch fences
    /// the leaders.
    pub fn begin_reset(
        &mut self,
        partitions: Vec<StatePartition>,
        records: &mut Vec<ShareGroupRecord>,
    ) -> StateChange {
        self.next_epoch(self.metadata_hash, records);
        self.begin_initializing(partitions, records)
    }

    /// Begins to delete the state of topics in an [idle](ShareGroup::check_idle) group.
    pub fn begin_deleting(
        &mut self,
        topics: &BTreeSet<TopicId>,
        records: &mut Vec<ShareGroupRecord>,
    ) {
        self.is_busy = true;
        self.change(records, |next| {
            for id in topics {
                let known = [next.initializing.remove(id), next.initialized.remove(id)];
                next.deleting.extend(known.into_iter().flatten().map(|(name, _)| (*id, name)));
            }
        });
    }

    /// Ends a change, in which the state of these topics was deleted.
    pub fn end_deleting(&mut self, done: &BTreeSet<TopicId>, records: &mut Vec<ShareGroupRecord>) {
        self.is_busy = false;
        self.forget_topics(|id| done.contains(&id), records);
    }

    pub fn forget_topics(
        &mut self,
        is_gone: impl Fn(TopicId) -> bool,
        records: &mut Vec<ShareGroupRecord>,
    ) {
        self.change(records, |next| {
            next.initializing.retain(|id, _| !is_gone(*id));
            next.initialized.retain(|id, _| !is_gone(*id));
            next.deleting.retain(|id, _| !is_gone(*id));
        });
    }
}
