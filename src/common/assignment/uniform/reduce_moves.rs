//! Returns moved partitions to their previous owners where the loads stay as even.

use std::collections::BTreeMap;

use super::builder::{AssignmentBuilder, Move};

/// Bounds the search. A group of a thousand members needs far fewer edges; beyond the bound, more
/// partitions move than necessary.
const EDGES_AT_MOST: usize = 20_000_000;

/// A node of the graph in which each cycle is an exchange of partitions.
///
/// A cycle may pass through a load: one member then gains a partition and another one loses one,
/// and as many members as before have each load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum GraphNode {
    Member(usize),
    Class(usize),
    /// Loads are numbered from the lowest.
    Load(usize),
}

#[derive(Clone, Copy, Debug)]
struct Predecessor {
    from: usize,
    /// The partition that returns to its previous owner along this edge, if any.
    partition: Option<usize>,
}

/// Start, end, and the partition that returns to its previous owner, if any.
type Edge = (GraphNode, GraphNode, Option<usize>);

/// Finds negative cycles (Bellman-Ford). An edge costs 1 if it takes a partition from its previous
/// owner, and −1 if it returns one.
struct CycleSearch {
    nodes: Vec<GraphNode>,
    costs: Vec<i64>,
    predecessor: Vec<Option<Predecessor>>,
    /// The nodes to relax in this round, and in the next.
    queue: Vec<usize>,
    next: Vec<usize>,
    is_next: Vec<bool>,
    /// The node number of each load.
    load_nodes: BTreeMap<usize, usize>,
    /// The members with each load.
    members_by_load: Vec<Vec<usize>>,
    /// The node number of the first class.
    classes_at: usize,
}

impl AssignmentBuilder<'_> {
    /// Exchanges partitions until none can return to its previous owner without taking another one
    /// from its own, or making the loads less even.
    pub(crate) fn reduce_moves(&mut self) {
        let mut left = EDGES_AT_MOST;
        while let Some(cycles) = CycleSearch::new(self).run(self, &mut left) {
            cycles.into_iter().for_each(|cycle| self.apply_cycle(&cycle));
        }
    }

    fn apply_cycle(&mut self, cycle: &[Edge]) {
        for (at, (from, to, partition)) in cycle.iter().enumerate() {
            match (*from, *to, partition) {
                (GraphNode::Member(from), GraphNode::Member(to), Some(partition)) => {
                    self.move_partition(from, *partition, to);
                }
                (GraphNode::Member(from), GraphNode::Class(class), _) => {
                    let next = cycle[(at + 1) % cycle.len()].1;
                    if let GraphNode::Member(to) = next {
                        self.apply(Move { from, class, to });
                    }
                }
                _ => {}
            }
        }
    }
}

impl CycleSearch {
    fn new(builder: &AssignmentBuilder<'_>) -> CycleSearch {
        let classes_at = builder.loads.len();
        let loads_at = classes_at + builder.input.subscribers.len();
        let mut by_load: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (at, load) in builder.loads.iter().enumerate() {
            by_load.entry(*load).or_default().push(at);
        }
        let members = (0..classes_at).map(GraphNode::Member);
        let classes = (0..builder.input.subscribers.len()).map(GraphNode::Class);
        let loads = (0..by_load.len()).map(GraphNode::Load);
        let nodes: Vec<GraphNode> = members.chain(classes).chain(loads).collect();
        let count = nodes.len();
        CycleSearch {
            nodes,
            costs: vec![0; count],
            predecessor: vec![None; count],
            // Only cycles through a member with another member's partition can be negative.
            queue: (0..classes_at).filter(|at| builder.holds_others_partitions(*at)).collect(),
            next: Vec::new(),
            is_next: vec![false; count],
            load_nodes: by_load.keys().copied().zip(loads_at..).collect(),
            members_by_load: by_load.into_values().collect(),
            classes_at,
        }
    }

    /// Returns disjoint negative cycles; `None` if there are none or the edge budget is used up.
    fn run(mut self, builder: &AssignmentBuilder<'_>, left: &mut usize) -> Option<Vec<Vec<Edge>>> {
        while !self.queue.is_empty() {
            for number in std::mem::take(&mut self.queue) {
                *left = left.checked_sub(self.relax_edges(number, builder))?;
            }
            std::mem::swap(&mut self.queue, &mut self.next);
            self.queue.iter().for_each(|number| self.is_next[*number] = false);
            let cycles = self.cycles();
            if !cycles.is_empty() {
                return Some(cycles);
            }
        }
        None
    }

    /// Relaxes the edges that leave a node, and returns their number.
    fn relax_edges(&mut self, number: usize, builder: &AssignmentBuilder<'_>) -> usize {
        let cost = self.costs[number];
        let mut edges = 0;
        match self.nodes[number] {
            GraphNode::Member(at) => {
                for (class, pool) in &builder.pools[at] {
                    for partition in &pool.new {
                        edges += 1;
                        if let Some(owner) = builder.input.previous_owner[*partition] {
                            self.reach(owner, cost - 1, number, Some(*partition));
                        }
                    }
                    edges += 1;
                    let takes_kept = i64::from(pool.new.is_empty());
                    self.reach(self.classes_at + class, cost + takes_kept, number, None);
                }
                if let Some(load) = self.load_nodes.get(&(builder.loads[at] + 1)) {
                    self.reach(*load, cost, number, None);
                }
            }
            GraphNode::Class(class) => {
                for reader in &builder.input.subscribers[class] {
                    edges += 1;
                    self.reach(*reader, cost, number, None);
                }
            }
            GraphNode::Load(load) => {
                for at in 0..self.members_by_load[load].len() {
                    edges += 1;
                    self.reach(self.members_by_load[load][at], cost, number, None);
                }
            }
        }
        edges + 1
    }

    fn reach(&mut self, number: usize, cost: i64, from: usize, partition: Option<usize>) {
        if cost < self.costs[number] {
            self.costs[number] = cost;
            self.predecessor[number] = Some(Predecessor { from, partition });
            if !std::mem::replace(&mut self.is_next[number], true) {
                self.next.push(number);
            }
        }
    }

    /// Collects the cycles among the predecessors; each of them is negative.
    fn cycles(&self) -> Vec<Vec<Edge>> {
        let mut seen_from = vec![usize::MAX; self.nodes.len()];
        let mut cycles = Vec::new();
        for start in 0..self.nodes.len() {
            let mut at = start;
            while seen_from[at] == usize::MAX {
                seen_from[at] = start;
                let Some(predecessor) = self.predecessor[at] else { break };
                at = predecessor.from;
            }
            if seen_from[at] == start && self.predecessor[at].is_some() {
                cycles.extend(self.cycle(at));
            }
        }
        cycles
    }

    /// The cycle through a node, from its first edge to its last; `None` if the node is in none.
    fn cycle(&self, member: usize) -> Option<Vec<Edge>> {
        let (mut cycle, mut at) = (Vec::new(), member);
        loop {
            let predecessor = self.predecessor[at]?;
            cycle.push((self.nodes[predecessor.from], self.nodes[at], predecessor.partition));
            at = predecessor.from;
            if at == member {
                cycle.reverse();
                return Some(cycle);
            }
            if cycle.len() > self.nodes.len() {
                return None;
            }
        }
    }
}
