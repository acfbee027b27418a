//! An assignment under construction. Members, partitions and classes of partitions are plain
//! numbers.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use klog_base::HashMap;

#[derive(Debug)]
pub(super) struct AssignmentInput {
    /// The class of each partition. Topics with the same subscribers share a class.
    pub class_of: Vec<usize>,
    /// The subscribers of each class, ascending.
    pub subscribers: Vec<Vec<usize>>,
    /// The member that had each partition and is still subscribed to it.
    pub previous_owner: Vec<Option<usize>>,
}

impl AssignmentInput {
    /// `topics` yields the subscribers and the partition count of each topic.
    pub(crate) fn new(
        topics: impl Iterator<Item = (Vec<usize>, usize)>,
        previous_owner: Vec<Option<usize>>,
    ) -> AssignmentInput {
        let mut classes: HashMap<Vec<usize>, usize> = HashMap::default();
        let mut class_of = Vec::with_capacity(previous_owner.len());
        for (subscribers, count) in topics {
            let next = classes.len();
            let class = *classes.entry(subscribers).or_insert(next);
            class_of.extend(std::iter::repeat_n(class, count));
        }
        let mut subscribers = vec![Vec::new(); classes.len()];
        classes.into_iter().for_each(|(of, class)| subscribers[class] = of);
        AssignmentInput { class_of, subscribers, previous_owner }
    }
}

/// The partitions of one class that a member has.
#[derive(Debug, Default)]
pub(super) struct Pool {
    /// Partitions that the member had before.
    pub kept: BTreeSet<usize>,
    /// Partitions that are new to the member.
    pub new: BTreeSet<usize>,
}

/// Moves any one partition of a class between two members.
#[derive(Clone, Copy, Debug)]
pub(super) struct Move {
    pub from: usize,
    pub class: usize,
    pub to: usize,
}

#[derive(Debug)]
pub(super) struct AssignmentBuilder<'a> {
    pub input: &'a AssignmentInput,
    /// The partitions of each member by class; no pool is empty.
    pub pools: Vec<BTreeMap<usize, Pool>>,
    /// The number of partitions of each member.
    pub loads: Vec<usize>,
}

impl AssignmentBuilder<'_> {
    /// Starts with each partition at its previous owner.
    pub(crate) fn with_previous_owners(
        members: usize,
        input: &AssignmentInput,
    ) -> AssignmentBuilder<'_> {
        let pools = (0..members).map(|_| BTreeMap::new()).collect();
        let mut builder = AssignmentBuilder { input, pools, loads: vec![0; members] };
        for (partition, owner) in input.previous_owner.iter().enumerate() {
            if let Some(owner) = owner {
                builder.assign(*owner, partition);
            }
        }
        builder
    }

    /// Gives each partition without an owner to its subscriber with the fewest partitions. Classes
    /// with few subscribers go first, as they have the least choice.
    pub(crate) fn assign_unowned(&mut self) {
        let mut free = vec![Vec::new(); self.input.subscribers.len()];
        for (partition, class) in self.input.class_of.iter().enumerate() {
            if self.input.previous_owner[partition].is_none() {
                free[*class].push(partition);
            }
        }
        let mut order: Vec<usize> = (0..free.len()).collect();
        order.sort_by_key(|class| self.input.subscribers[*class].len());
        for class in order.into_iter().filter(|class| !free[*class].is_empty()) {
            let subscribers = self.input.subscribers[class].iter();
            let mut by_load: BinaryHeap<Reverse<(usize, usize)>> =
                subscribers.map(|at| Reverse((self.loads[*at], *at))).collect();
            for partition in &free[class] {
                let Some(Reverse((load, at))) = by_load.pop() else { break };
                self.assign(at, *partition);
                by_load.push(Reverse((load + 1, at)));
            }
        }
    }

    pub(crate) fn assign(&mut self, to: usize, partition: usize) {
        let pool = self.pools[to].entry(self.input.class_of[partition]).or_default();
        if self.input.previous_owner[partition] == Some(to) {
            pool.kept.insert(partition)
        } else {
            pool.new.insert(partition)
        };
        self.loads[to] += 1;
    }

    pub(crate) fn move_partition(&mut self, from: usize, partition: usize, to: usize) {
        let class = self.input.class_of[partition];
        let Some(pool) = self.pools[from].get_mut(&class) else { return };
        if !pool.new.remove(&partition) && !pool.kept.remove(&partition) {
            return;
        }
        if pool.new.is_empty() && pool.kept.is_empty() {
            self.pools[from].remove(&class);
        }
        self.loads[from] -= 1;
        self.assign(to, partition);
    }

    /// Prefers a partition that is new to its present owner: moving it on costs nothing.
    pub(crate) fn apply(&mut self, step: Move) {
        let Some(pool) = self.pools[step.from].get(&step.class) else { return };
        let partition = pool.new.last().or_else(|| pool.kept.last()).copied();
        if let Some(partition) = partition {
            self.move_partition(step.from, partition, step.to);
        }
    }

    /// Whether the member has a partition that previously belonged to another member.
    pub(crate) fn holds_others_partitions(&self, at: usize) -> bool {
        let mut new = self.pools[at].values().flat_map(|pool| &pool.new);
        new.any(|partition| self.input.previous_owner[*partition].is_some())
    }

    /// All pairs of a member and a partition that it has.
    pub(crate) fn assignments(&self) -> impl Iterator<Item = (usize, usize)> {
        self.pools.iter().enumerate().flat_map(|(at, pools)| {
            let partitions = pools.values().flat_map(|pool| pool.kept.iter().chain(&pool.new));
            partitions.map(move |partition| (at, *partition))
        })
    }
}
