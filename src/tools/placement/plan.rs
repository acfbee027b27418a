//! Plans moves: the partitions that get other replicas, with the bytes to copy. Pure.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::{Order as _, TopicName};
use klog_client::ReplicaMove;
use klog_survey::lookup::Partition;

use crate::error::MoveError;
use crate::inventory::{Inventory, Placed};
use crate::solver::{self, Replicas};

#[derive(Default)]
pub struct MovePlan {
    pub moves: Vec<Move>,
}

/// The new replicas of a partition, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub partition: Partition,
    pub from: Vec<i32>,
    pub to: Vec<i32>,
    /// The size of one replica.
    bytes: i64,
    /// Whether the cluster already works on it, since an earlier command.
    is_running: bool,
}

impl MovePlan {
    /// Gives the `selected` partitions the replicas `to`, the preferred leader first.
    ///
    /// # Errors
    /// If one of the brokers does not exist.
    pub fn assign(
        inventory: &Inventory,
        selected: &[Partition],
        to: &[i32],
    ) -> Result<MovePlan, MoveError> {
        if let Some(&id) = to.iter().find(|id| !inventory.has_broker(**id)) {
            return Err(MoveError::UnknownBroker { id });
        }
        let mut plan = MovePlan::default();
        for partition in selected {
            if let Some(now) = inventory.partitions.get(partition) {
                plan.add(partition, now, to.to_vec());
            }
        }
        Ok(plan)
    }

    /// Spreads the `selected` partitions of a topic evenly over racks and brokers.
    ///
    /// # Errors
    /// If a partition has more replicas than there are brokers.
    pub fn spread(
        inventory: &Inventory,
        topic: &TopicName,
        selected: &[Partition],
    ) -> Result<MovePlan, MoveError> {
        let (own, other): (Vec<_>, Vec<_>) =
            inventory.partitions.iter().partition(|((name, _), _)| name == topic);
        let mut others: BTreeMap<i32, usize> = BTreeMap::new();
        for broker in other.iter().flat_map(|(_, placed)| &placed.replicas.brokers) {
            *others.entry(*broker).or_default() += 1;
        }
        let replicas: Vec<Replicas> =
            own.iter().map(|(_, placed)| placed.replicas.clone()).collect();
        let selected: BTreeSet<&Partition> = selected.iter().collect();
        let is_selected = |at: usize| selected.contains(own[at].0);
        let brokers = inventory.open_brokers(None);
        let spread = solver::spread(&replicas, is_selected, &brokers, &others)?;
        let mut plan = MovePlan::default();
        for ((partition, now), to) in own.into_iter().zip(spread) {
            if selected.contains(partition) {
                plan.add(partition, now, to);
            }
        }
        Ok(plan)
    }

    /// Spreads the replicas, preferred leaders and bytes of all topics evenly.
    ///
    /// # Errors
    /// As [`MovePlan::spread`].
    pub fn rebalance(inventory: &Inventory) -> Result<MovePlan, MoveError> {
        let all = Vec::from_iter(&inventory.partitions);
        let topics = all.chunk_by(|(one, _), (other, _)| one.0 == other.0);
        let topics: Vec<Vec<Replicas>> =
            topics.map(|topic| topic.iter().map(|(_, it)| it.replicas.clone()).collect()).collect();
        let placed = solver::rebalance(&topics, &inventory.open_brokers(None))?;
        let mut plan = MovePlan::default();
        all.into_iter().zip(placed).for_each(|((partition, now), to)| plan.add(partition, now, to));
        Ok(plan)
    }

    /// Leaves no replica on a node.
    ///
    /// # Errors
    /// If the other brokers are too few for a partition.
    pub fn drain(inventory: &Inventory, node: i32) -> Result<MovePlan, MoveError> {
        MovePlan::without(inventory, node, &|_| false)
    }

    /// [`MovePlan::drain`] for a node that leaves the cluster. Internal topics have as many replicas as
    /// the brokers allow, so they may lose one.
    ///
    /// # Errors
    /// The same.
    pub fn remove(inventory: &Inventory, node: i32) -> Result<MovePlan, MoveError> {
        MovePlan::without(inventory, node, &TopicName::holds_state)
    }

    fn without(
        inventory: &Inventory,
        node: i32,
        may_shrink: &dyn Fn(&TopicName) -> bool,
    ) -> Result<MovePlan, MoveError> {
        let all: Vec<_> = inventory.partitions.iter().collect();
        let brokers = inventory.open_brokers(Some(node));
        let replicas = all.iter().map(|((topic, _), placed)| {
            let mut replicas = placed.replicas.clone();
            if may_shrink(topic) && replicas.brokers.len() > brokers.len().max(1) {
                replicas.brokers.retain(|id| *id != node);
            }
            replicas
        });
        let replicas = Vec::from_iter(replicas);
        let after = solver::drain(&replicas, &brokers).map_err(|source| {
            let (topic, partition) = all[source.partition].0.clone();
            MoveError::CannotLeave { topic, partition, node, source }
        })?;
        let mut plan = MovePlan::default();
        for ((partition, now), to) in all.into_iter().zip(after) {
            let is_here = now.replicas.brokers.contains(&node);
            if is_here || now.moves_from.as_ref().is_some_and(|from| from.contains(&node)) {
                plan.add(partition, now, to);
            }
        }
        Ok(plan)
    }

    /// Gives each partition of a topic `replicas` replicas. Those on stopped brokers go first.
    ///
    /// # Errors
    /// If too few brokers run.
    pub fn resize(
        inventory: &Inventory,
        topic: &TopicName,
        replicas: usize,
    ) -> Result<MovePlan, MoveError> {
        let brokers = inventory.open_brokers(None);
        let is_stopped =
            |id: &i32| !brokers.iter().any(|broker| broker.id == *id && broker.is_open);
        let own =
            Vec::from_iter(inventory.partitions.iter().filter(|((name, _), _)| name == topic));
        let mut wanted: Vec<Replicas> =
            own.iter().map(|(_, placed)| placed.replicas.clone()).collect();
        for Replicas { brokers, .. } in &mut wanted {
            if brokers.len() > replicas {
                brokers.order_by_key(is_stopped);
            }
            // A replica on a broker that does not exist is moved to the best one.
            *brokers = brokers.iter().copied().chain((1..).map(|id| -id)).take(replicas).collect();
        }
        let placed = solver::drain(&wanted, &brokers).map_err(|error| {
            MoveError::TooManyReplicas { topic: topic.clone(), replicas, brokers: error.brokers }
        })?;
        let mut plan = MovePlan::default();
        own.into_iter().zip(placed).for_each(|((partition, now), to)| plan.add(partition, now, to));
        Ok(plan)
    }

    /// Adds a partition if its replicas change, or are already changing in this way.
    fn add(&mut self, partition: &Partition, now: &Placed, to: Vec<i32>) {
        let is_target = now.replicas.brokers == to;
        if is_target && now.moves_from.is_none() {
            return;
        }
        self.moves.push(Move {
            partition: partition.clone(),
            from: now.moves_from.clone().unwrap_or_else(|| now.replicas.brokers.clone()),
            to,
            bytes: now.replicas.bytes,
            is_running: is_target,
        });
    }

    /// The stopped brokers that a move cannot end without: its new ones, or all of its old ones.
    pub fn awaited(&self, running: &BTreeSet<i32>) -> BTreeSet<i32> {
        let awaited = self.moves.iter().flat_map(|one| {
            let has_source = one.from.iter().any(|id| running.contains(id));
            one.added().chain(one.from.iter().copied().filter(move |_| !has_source))
        });
        awaited.filter(|id| !running.contains(id)).collect()
    }

    pub fn copy_bytes(&self) -> i64 {
        self.moves.iter().map(Move::copy_bytes).sum()
    }

    /// The requests for the controller. It already knows of running moves.
    pub(crate) fn requests(&self) -> Vec<ReplicaMove> {
        let request = |one: &Move| {
            let ((topic, partition), replicas) = (one.partition.clone(), Some(one.to.clone()));
            ReplicaMove { topic, partition, replicas }
        };
        self.moves.iter().filter(|one| !one.is_running).map(request).collect()
    }
}

impl Move {
    /// The brokers that copy the partition.
    pub fn added(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|id| !self.from.contains(id))
    }

    pub fn copy_bytes(&self) -> i64 {
        self.bytes * self.added().count() as i64
    }
}
