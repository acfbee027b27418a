use proptest::prelude::*;

use super::*;

fn broker(id: i32, rack: &str) -> Broker {
    Broker { id, rack: Some(rack.to_owned()).filter(|rack| !rack.is_empty()), is_open: true }
}

fn plain(ids: std::ops::RangeInclusive<i32>) -> Vec<Broker> {
    ids.map(|id| broker(id, "")).collect()
}

fn replicas(all: &[&[i32]]) -> Vec<Replicas> {
    all.iter().map(|brokers| Replicas { brokers: brokers.to_vec(), bytes: 100 }).collect()
}

fn spread_all(topic: &[Replicas], brokers: &[Broker]) -> Vec<Vec<i32>> {
    spread(topic, |_| true, brokers, &BTreeMap::new()).expect("enough brokers")
}

fn counts(after: &[Vec<i32>], brokers: &[Broker]) -> Vec<usize> {
    let count = |broker: &Broker| after.iter().flatten().filter(|id| **id == broker.id).count();
    brokers.iter().map(count).collect()
}

/// The number of replicas that are copied.
fn copied(before: &[Replicas], after: &[Vec<i32>]) -> usize {
    let pairs = before.iter().zip(after);
    pairs.map(|(old, new)| new.iter().filter(|id| !old.brokers.contains(id)).count()).sum()
}

#[test]
fn even_topic_does_not_move() {
    let before = replicas(&[&[1, 2], &[2, 3], &[3, 1]]);
    let after = spread_all(&before, &plain(1..=3));
    assert_eq!(after, [[1, 2], [2, 3], [3, 1]]);
}

#[test]
fn new_broker_gets_its_share_and_no_more() {
    let before = replicas(&[&[1], &[2], &[1], &[2], &[1], &[2]]);
    let brokers = plain(1..=3);
    let after = spread_all(&before, &brokers);
    assert_eq!((counts(&after, &brokers), copied(&before, &after)), (vec![2, 2, 2], 2));
}

#[test]
fn rebalance_swaps_large_replicas_for_small_ones_once() {
    let sized = |broker, gib: i64| Replicas { brokers: vec![broker], bytes: gib << 30 };
    let mut topic = vec![sized(1, 10), sized(1, 10), sized(2, 1), sized(2, 1)];
    let after = rebalance(std::slice::from_ref(&topic), &plain(1..=2)).unwrap();
    assert_eq!(after, [[1], [2], [1], [2]]);
    topic.iter_mut().zip(&after).for_each(|(partition, to)| partition.brokers.clone_from(to));
    assert_eq!(rebalance(&[topic], &plain(1..=2)).unwrap(), after);
    let alone = [vec![sized(1, 10)], vec![sized(2, 1)]];
    assert_eq!(rebalance(&alone, &plain(1..=2)).unwrap(), [[1], [2]], "a swap narrows nothing");
}

#[test]
fn small_replicas_move_first() {
    let mut before = replicas(&[&[1], &[1], &[1], &[2]]);
    before[1].bytes = 5;
    let after = spread_all(&before, &plain(1..=2));
    assert_eq!(after, [[1], [2], [1], [2]]);
}

#[test]
fn replicas_leave_a_rack_that_has_too_many() {
    let brokers = [broker(1, "a"), broker(2, "a"), broker(3, "b"), broker(4, "c")];
    let after = spread_all(&replicas(&[&[1, 2, 3]]), &brokers);
    let mut first = after[0].clone();
    first.sort_unstable();
    assert!(first == [1, 3, 4] || first == [2, 3, 4], "{first:?}");
}

#[test]
fn single_partitions_prefer_the_broker_with_fewer_replicas_of_other_topics() {
    let others = BTreeMap::from([(1, 10), (2, 10), (3, 0)]);
    let after = spread(&replicas(&[&[1], &[2]]), |_| true, &plain(1..=3), &others);
    assert_eq!(counts(&after.expect("enough brokers"), &plain(1..=3))[2], 1);
}

#[test]
fn only_wanted_partitions_move() {
    let before = replicas(&[&[1], &[1], &[1], &[1]]);
    let after = spread(&before, |at| at == 3, &plain(1..=2), &BTreeMap::new());
    assert_eq!(after.expect("enough brokers"), [[1], [1], [1], [2]]);
}

#[test]
fn drained_broker_is_replaced_where_it_was() {
    let before = replicas(&[&[1, 2], &[2, 3], &[3, 4], &[1, 4], &[4, 2]]);
    let after = drain(&before, &plain(1..=3)).expect("enough brokers");
    assert_eq!((&after[0], &after[1]), (&vec![1, 2], &vec![2, 3]));
    assert_eq!(copied(&before, &after), 3);
    let counts = counts(&after, &plain(1..=3));
    assert_eq!(counts.iter().max().zip(counts.iter().min()), Some((&4, &3)));
}

#[test]
fn closed_broker_keeps_its_replicas_and_gets_no_other() {
    let mut brokers = plain(1..=3);
    brokers[2].is_open = false;
    let before = replicas(&[&[3, 4], &[3, 1], &[4, 1], &[4, 2]]);
    let after = drain(&before, &brokers).expect("enough brokers");
    assert_eq!(after[1], [3, 1]);
    assert_eq!((counts(&after, &brokers)[2], copied(&before, &after)), (2, 3));
}

#[test]
fn too_few_brokers_are_reported() {
    let refused = drain(&replicas(&[&[1], &[1, 2, 3]]), &plain(1..=2));
    assert_eq!(refused, Err(TooFewBrokers { partition: 1, replicas: 3, brokers: 2 }));
}

/// Brokers in racks, and partitions on random brokers: some of them are gone.
fn clusters() -> impl Strategy<Value = (Vec<Broker>, Vec<Replicas>)> {
    (3..8_i32, 1..4_usize, 1..4_usize).prop_flat_map(|(brokers, racks, most)| {
        let all: Vec<i32> = (1..=brokers + 1).collect();
        let partition = (prop::sample::subsequence(all, 1..=most).prop_shuffle(), 1..1000_i64);
        let partition = partition.prop_map(|(brokers, bytes)| Replicas { brokers, bytes });
        let rack = move |id: i32| broker(id, ["", "b", "c"][id as usize % racks]);
        let brokers: Vec<Broker> = (1..=brokers).map(rack).collect();
        (Just(brokers), prop::collection::vec(partition, 1..30))
    })
}

/// How many racks the replicas use.
fn racks(replicas: &[i32], brokers: &[Broker]) -> usize {
    let racks = brokers.iter().filter(|it| replicas.contains(&it.id)).map(|it| &it.rack);
    racks.collect::<BTreeSet<_>>().len()
}

fn check_rules(before: &[Replicas], after: &[Vec<i32>], brokers: &[Broker]) {
    for (old, new) in before.iter().zip(after) {
        let distinct: BTreeSet<&i32> = new.iter().collect();
        assert_eq!((new.len(), distinct.len()), (old.brokers.len(), old.brokers.len()));
        assert!(new.iter().all(|id| brokers.iter().any(|broker| broker.id == *id)), "{new:?}");
    }
}

proptest! {
    #[test]
    fn spread_topics_are_even((brokers, topic) in clusters()) {
        let after = spread_all(&topic, &brokers);
        check_rules(&topic, &after, &brokers);
        let all: BTreeSet<&Option<String>> = brokers.iter().map(|broker| &broker.rack).collect();
        for new in &after {
            prop_assert_eq!(racks(new, &brokers), new.len().min(all.len()));
        }
        if all.len() == 1 {
            let counts = counts(&after, &brokers);
            let (most, least) = (counts.iter().max(), counts.iter().min());
            prop_assert!(most <= least.map(|least| least + 1).as_ref(), "{:?}", counts);
            // A replica only moves if its broker is gone or has too many.
            let old: Vec<Vec<i32>> = topic.iter().map(|it| it.brokers.clone()).collect();
            let total: usize = old.iter().map(Vec::len).sum();
            let here = super::tests::counts(&old, &brokers);
            let mut room: Vec<usize> = here.clone();
            room.sort_unstable_by(|a, b| b.cmp(a));
            let (share, more) = (total / brokers.len(), total % brokers.len());
            let kept = room.iter().enumerate().map(|(at, n)| (*n).min(share + usize::from(at < more)));
            // A partition with more replicas may have to use a broker that is full.
            if old.iter().all(|replicas| replicas.len() == 1) {
                prop_assert_eq!(copied(&topic, &after), total - kept.sum::<usize>());
            }
        }
        let again: Vec<Replicas> =
            after.iter().map(|it| Replicas { brokers: it.clone(), bytes: 1 }).collect();
        prop_assert_eq!(spread_all(&again, &brokers), after);
    }

    #[test]
    fn drain_moves_only_what_is_on_the_drained_broker((brokers, partitions) in clusters()) {
        let after = drain(&partitions, &brokers).expect("enough brokers");
        check_rules(&partitions, &after, &brokers);
        let gone = |id: &&i32| !brokers.iter().any(|broker| broker.id == **id);
        let leaving = partitions.iter().flat_map(|it| &it.brokers).filter(gone).count();
        prop_assert_eq!(copied(&partitions, &after), leaving);
    }
}
