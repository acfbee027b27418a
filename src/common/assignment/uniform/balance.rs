//! Moves partitions until the loads are as even as possible.

use std::collections::{BTreeSet, VecDeque};

use super::builder::{AssignmentBuilder, Move, Pool};

/// A breadth-first search for paths from the member with the most partitions to one with at least
/// two fewer.
///
/// If no path leads from a member, none ever will: the members reachable from it reach only each
/// other, and later searches start from members with no more partitions. The search closes all of
/// them.
struct PathSearch {
    only_new: bool,
    /// Members that are not closed, by load.
    open: BTreeSet<(usize, usize)>,
    is_closed: Vec<bool>,
    /// The member and the class by which this round's search reached each member.
    predecessor: Vec<Option<(usize, usize)>>,
    /// The round that last reached each member.
    reached_in: Vec<usize>,
    class_seen_in: Vec<usize>,
    round: usize,
}

impl AssignmentBuilder<'_> {
    /// Moves partitions until no path leads from a member to one with at least two fewer. With
    /// `only_new`, partitions stay with a member that had them before.
    pub(crate) fn balance(&mut self, only_new: bool) {
        let members = self.loads.len();
        let mut search = PathSearch {
            only_new,
            open: self.loads.iter().copied().zip(0..).collect(),
            is_closed: vec![false; members],
            predecessor: vec![None; members],
            reached_in: vec![0; members],
            class_seen_in: vec![0; self.input.subscribers.len()],
            round: 0,
        };
        while let Some(path) = search.next_path(self) {
            let ends = [path[0].to, path[path.len() - 1].from];
            for at in ends {
                search.open.remove(&(self.loads[at], at));
            }
            path.into_iter().for_each(|step| self.apply(step));
            for at in ends {
                search.open.insert((self.loads[at], at));
            }
        }
    }
}

impl PathSearch {
    /// Returns the moves of a path, the last one first.
    fn next_path(&mut self, builder: &AssignmentBuilder<'_>) -> Option<Vec<Move>> {
        loop {
            let ((least, _), (most, source)) = (*self.open.first()?, *self.open.last()?);
            if least + 2 > most {
                return None;
            }
            let reached = self.reach(builder, source);
            match reached {
                Ok(end) => return Some(self.trace(end)),
                Err(reached) => {
                    for at in reached {
                        self.is_closed[at] = true;
                        self.open.remove(&(builder.loads[at], at));
                    }
                }
            }
        }
    }

    /// Returns the nearest member with at least two partitions fewer than `source`, or else every
    /// member that can be reached.
    fn reach(
        &mut self,
        builder: &AssignmentBuilder<'_>,
        source: usize,
    ) -> Result<usize, Vec<usize>> {
        self.round += 1;
        self.reached_in[source] = self.round;
        self.predecessor[source] = None;
        let (mut queue, mut reached) = (VecDeque::from([source]), vec![source]);
        let mut least = source;
        while let Some(from) = queue.pop_front() {
            for (class, pool) in &builder.pools[from] {
                if !self.can_give(pool) || self.class_seen_in[*class] == self.round {
                    continue;
                }
                self.class_seen_in[*class] = self.round;
                for to in &builder.input.subscribers[*class] {
                    if self.is_closed[*to] || self.reached_in[*to] == self.round {
                        continue;
                    }
                    self.reached_in[*to] = self.round;
                    self.predecessor[*to] = Some((from, *class));
                    queue.push_back(*to);
                    reached.push(*to);
                    if builder.loads[*to] < builder.loads[least] {
                        least = *to;
                    }
                }
                if builder.loads[least] + 2 <= builder.loads[source] {
                    return Ok(least);
                }
            }
        }
        Err(reached)
    }

    fn can_give(&self, pool: &Pool) -> bool {
        !pool.new.is_empty() || !self.only_new
    }

    fn trace(&self, end: usize) -> Vec<Move> {
        let (mut path, mut to) = (Vec::new(), end);
        while let Some((from, class)) = self.predecessor[to] {
            path.push(Move { from, class, to });
            to = from;
        }
        path
    }
}
