use proptest::collection::{btree_set, vec};
use proptest::option;
use proptest::prelude::*;

use super::*;

/// A group small enough to try every assignment.
#[derive(Debug)]
struct Case {
    reads: Vec<BTreeSet<u8>>,
    counts: BTreeMap<u8, i32>,
    had: Vec<BTreeMap<u8, BTreeSet<i32>>>,
}

type Assignments = Vec<BTreeMap<u8, BTreeSet<i32>>>;

prop_compose! {
    fn case()(members in 1..5_usize, counts in vec(1..4_i32, 1..5))(
        reads in vec(btree_set(0..4_u8, 0..4), members),
        had_by in vec(option::of(0..members), counts.iter().sum::<i32>() as usize),
        counts in Just(counts),
    ) -> Case {
        let mut had = vec![BTreeMap::new(); reads.len()];
        let partitions = (0..).zip(&counts).flat_map(|(topic, count)| (0..*count).map(move |at| (topic, at)));
        for ((topic, partition), by) in partitions.zip(had_by) {
            if let Some(by) = by {
                let had: &mut BTreeMap<u8, BTreeSet<i32>> = &mut had[by];
                had.entry(topic).or_default().insert(partition);
            }
        }
        Case { reads, counts: (0..).zip(counts).collect(), had }
    }
}

impl Case {
    fn assign(&self) -> Assignments {
        let readers = self.reads.iter().zip(&self.had);
        let subscribers: Vec<Subscriber<'_, u8>> =
            readers.map(|(topics, had)| Subscriber { topics, previous: had }).collect();
        assign(&subscribers, &self.counts)
    }

    /// The sum of the squared loads, and the number of partitions that moved to a new member.
    fn score(&self, assignments: &Assignments) -> (usize, usize) {
        let load =
            |assignment: &BTreeMap<u8, BTreeSet<i32>>| assignment.values().map(BTreeSet::len).sum();
        let uneven = assignments.iter().map(load).map(|load: usize| load * load).sum();
        let moved = assignments.iter().zip(&self.had).map(|(assignment, had)| {
            let new = |(topic, assignment): (&u8, &BTreeSet<i32>)| match had.get(topic) {
                Some(had) => assignment.difference(had).count(),
                None => assignment.len(),
            };
            assignment.iter().map(new).sum::<usize>()
        });
        (uneven, moved.sum())
    }

    /// The best result of all possible assignments: the most even, and of those the one with the
    /// fewest moves.
    fn best(&self) -> (usize, usize) {
        let mut partitions = Vec::new();
        for (topic, count) in &self.counts {
            let reads = |at: &usize| self.reads[*at].contains(topic);
            let readers: Vec<usize> = (0..self.reads.len()).filter(reads).collect();
            for partition in (0..*count).filter(|_| !readers.is_empty()) {
                let has = |had: &BTreeMap<u8, BTreeSet<i32>>| {
                    had.get(topic).is_some_and(|had| had.contains(&partition))
                };
                partitions.push((readers.clone(), self.had.iter().position(has)));
            }
        }
        try_all(&partitions, &mut vec![0; self.reads.len()], 0)
    }
}

/// Tries every way to assign the remaining partitions. Each entry of `partitions` holds a
/// partition's subscribers and its previous owner.
fn try_all(
    partitions: &[(Vec<usize>, Option<usize>)],
    loads: &mut Vec<usize>,
    moved: usize,
) -> (usize, usize) {
    let Some(((readers, had_by), rest)) = partitions.split_first() else {
        return (loads.iter().map(|load| load * load).sum(), moved);
    };
    let mut best = (usize::MAX, 0);
    for at in readers {
        loads[*at] += 1;
        best = best.min(try_all(rest, loads, moved + usize::from(*had_by != Some(*at))));
        loads[*at] -= 1;
    }
    best
}

proptest! {
    #[test]
    fn assignment_is_most_even_with_fewest_moves(case in case()) {
        let assignments = case.assign();
        prop_assert_eq!(case.score(&assignments), case.best(), "{:?}", assignments);
        let all: BTreeSet<(u8, i32)> = assignments.iter().flatten()
            .flat_map(|(topic, assignment)| assignment.iter().map(|partition| (*topic, *partition)))
            .collect();
        let read: BTreeSet<&u8> = case.reads.iter().flatten().collect();
        let read = case.counts.iter().filter(|(topic, _)| read.contains(topic));
        prop_assert_eq!(all.len(), read.map(|(_, count)| *count as usize).sum::<usize>());
        for (assignment, reads) in assignments.iter().zip(&case.reads) {
            prop_assert!(assignment.keys().all(|topic| reads.contains(topic)));
        }
        let again = Case { had: assignments.clone(), ..case };
        prop_assert_eq!(again.assign(), assignments, "a second assignment changes nothing");
    }
}

#[test]
fn longer_path_wins_if_it_moves_fewer_partitions() {
    let [a, b, c, d, e] = [0, 1, 2, 4, 3];
    let reads = [&[a, c][..], &[a, b], &[c, d], &[d, e], &[e, b]];
    let had = [&[(a, 0..3), (c, 0..1)][..], &[(b, 0..3)], &[], &[], &[(b, 3..5)]];
    let case = Case {
        reads: reads.iter().map(|reads| reads.iter().copied().collect()).collect(),
        counts: [(a, 3), (b, 5), (c, 1), (d, 3), (e, 3)].into(),
        had: had
            .iter()
            .map(|had| had.iter().map(|(topic, had)| (*topic, had.clone().collect())).collect())
            .collect(),
    };
    let assignments = case.assign();
    // The partitions without an owner move on from the third member to the fourth and then to the
    // last, so that only one owned partition has to move, to the third.
    assert_eq!(case.score(&assignments), (5 * 3 * 3, 6 + 1), "{assignments:?}");
    assert_eq!(case.best(), (5 * 3 * 3, 6 + 1));
}
