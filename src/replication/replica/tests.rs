use super::leader::*;
use super::*;

const LIMITS: ReplicationLimits = ReplicationLimits { now_ms: 0, max_lag_ms: 30_000, min_isr: 1 };

fn at(now_ms: i64) -> ReplicationLimits {
    ReplicationLimits { now_ms, ..LIMITS }
}

/// All brokers run since their first registration.
fn all(_: i32) -> Option<i64> {
    Some(7)
}

fn offset(offset: i64) -> Offset {
    Offset::new(offset)
}

fn leader(isr: &[i32], end: i64) -> Leader {
    let assignment = Assignment {
        leader: 1,
        replicas: vec![1, 2, 3],
        isr: isr.to_vec(),
        ..Assignment::default()
    };
    Leader::new(1, &assignment, offset(end), 0)
}

fn fetch(leader: &mut Leader, replica: i32, from: i64, end: i64, at_ms: i64) {
    let (offset, log_start) = (offset(from), None);
    let fetch = ReplicaFetch { replica, broker_epoch: 7, offset, log_start, at_ms };
    leader.fetched(&fetch, Offset::new(end)).unwrap();
}

/// A fetch from offset 10.
fn fetch_of(replica: i32, log_start: Option<i64>, at_ms: i64) -> ReplicaFetch {
    let log_start = log_start.map(offset);
    ReplicaFetch { replica, broker_epoch: 7, offset: offset(10), log_start, at_ms }
}

fn high_watermark(leader: &Leader, end: i64, current: i64, limits: &ReplicationLimits) -> i64 {
    leader.high_watermark(offset(end), offset(current), limits, &all).get()
}

/// The controller removes the third replica from those in sync.
fn remove_third(leader: &mut Leader) {
    leader.update(&Assignment {
        leader: 1,
        partition_epoch: 1,
        replicas: vec![1, 2, 3],
        isr: vec![1, 2],
        ..Assignment::default()
    });
}

fn ids(change: Option<IsrChange>) -> Option<Vec<i32>> {
    change.map(|change| change.isr.iter().map(|(id, _)| *id).collect())
}

#[test]
fn high_watermark_is_the_lowest_end_of_the_in_sync_replicas() {
    let mut leader = leader(&[1, 2, 3], 0);
    assert_eq!(high_watermark(&leader, 10, 0, &LIMITS), 0, "nobody has fetched");
    fetch(&mut leader, 2, 8, 10, 1);
    assert_eq!(high_watermark(&leader, 10, 0, &LIMITS), 0);
    fetch(&mut leader, 3, 5, 10, 1);
    assert_eq!(high_watermark(&leader, 10, 0, &LIMITS), 5);
    assert_eq!(high_watermark(&leader, 10, 6, &LIMITS), 6, "it never goes back");
}

#[test]
fn high_watermark_stays_while_too_few_replicas_are_in_sync() {
    let leader = leader(&[1], 0);
    assert_eq!(high_watermark(&leader, 10, 0, &at(40_000)), 10);
    let two = ReplicationLimits { min_isr: 2, ..at(40_000) };
    assert_eq!(high_watermark(&leader, 10, 0, &two), 0);
}

#[test]
fn lagging_replica_leaves_and_returns_after_it_has_caught_up() {
    let mut leader = leader(&[1, 2, 3], 0);
    fetch(&mut leader, 2, 10, 10, 29_000);
    assert_eq!(ids(leader.next_change(offset(10), offset(0), &at(30_000), &all)), None);
    let removed = leader.next_change(offset(10), offset(0), &at(30_001), &all).unwrap();
    assert_eq!(removed.isr, [(1, 7), (2, 7)]);
    assert_eq!(high_watermark(&leader, 10, 0, &at(30_001)), 0, "the controller has not answered");
    let changed = IsrAnswer::Changed { isr: vec![1, 2], partition_epoch: 1 };
    leader.answered(&removed, changed);
    assert_eq!(high_watermark(&leader, 10, 0, &at(30_001)), 10);
    fetch(&mut leader, 3, 9, 10, 30_002);
    assert_eq!(ids(leader.next_change(offset(10), offset(10), &at(30_002), &all)), None);
    fetch(&mut leader, 3, 10, 10, 30_003);
    let joined = leader.next_change(offset(10), offset(10), &at(30_003), &all);
    assert_eq!(ids(joined), Some(vec![1, 2, 3]));
}

#[test]
fn silent_replica_stays_out_while_no_records_are_committed() {
    let mut leader = leader(&[1, 2, 3], 0);
    fetch(&mut leader, 2, 10, 10, 1);
    let removed = leader.next_change(offset(12), offset(10), &at(40_000), &all).unwrap();
    assert_eq!(removed.isr, [(1, 7)]);
    leader.answered(&removed, IsrAnswer::Changed { isr: vec![1], partition_epoch: 1 });
    let next =
        |leader: &mut Leader| ids(leader.next_change(offset(12), offset(10), &at(40_001), &all));
    assert_eq!(next(&mut leader), None);
    fetch(&mut leader, 2, 10, 12, 40_001);
    assert_eq!(next(&mut leader), Some(vec![1, 2]));
}

#[test]
fn replica_that_is_joining_holds_the_high_watermark_back() {
    let mut leader = leader(&[1, 2], 0);
    fetch(&mut leader, 2, 10, 10, 1);
    fetch(&mut leader, 3, 10, 10, 1);
    assert!(leader.next_change(offset(10), offset(10), &at(1), &all).is_some());
    fetch(&mut leader, 2, 20, 20, 2);
    assert_eq!(high_watermark(&leader, 20, 10, &at(60_000)), 10);
}

#[test]
fn fenced_or_restarted_replica_does_not_join() {
    let mut leader = leader(&[1], 0);
    fetch(&mut leader, 2, 10, 10, 1);
    let change = |leader: &mut Leader, epoch: Option<i64>| {
        let followers = move |id: i32| if id == 2 { epoch } else { Some(7) };
        ids(leader.next_change(offset(10), offset(10), &at(1), &followers))
    };
    assert_eq!(change(&mut leader, None), None, "fenced");
    assert_eq!(change(&mut leader, Some(8)), None, "its fetch is from before its last start");
    assert_eq!(change(&mut leader, Some(7)), Some(vec![1, 2]));
}

#[test]
fn replica_below_the_start_of_the_epoch_does_not_join() {
    let mut leader = leader(&[1], 20);
    fetch(&mut leader, 2, 15, 20, 1);
    assert_eq!(ids(leader.next_change(offset(20), offset(10), &at(1), &all)), None);
    fetch(&mut leader, 2, 20, 20, 1);
    assert!(leader.next_change(offset(20), offset(10), &at(1), &all).is_some());
}

#[test]
fn outdated_change_waits_for_the_metadata() {
    let mut leader = leader(&[1], 0);
    fetch(&mut leader, 2, 0, 0, 1);
    let asked = leader.next_change(offset(0), offset(0), &at(1), &all).unwrap();
    leader.answered(&asked, IsrAnswer::Outdated);
    assert_eq!(leader.next_change(offset(0), offset(0), &at(1), &all), None);
    let newer = Assignment {
        leader: 1,
        partition_epoch: 1,
        replicas: vec![1, 2, 3],
        isr: vec![1, 3],
        ..Assignment::default()
    };
    leader.update(&newer);
    assert!(leader.next_change(offset(0), offset(0), &at(1), &all).is_some());
}

#[test]
fn fetch_that_is_read_again_reports_nothing_new() {
    let mut leader = leader(&[1, 2], 0);
    let first = fetch_of(2, Some(0), 1);
    assert!(!leader.has_noted(&first));
    leader.fetched(&first, offset(10)).unwrap();
    assert!(leader.has_noted(&first));
    assert!(!leader.has_noted(&ReplicaFetch { offset: offset(11), ..first }));
    assert!(!leader.has_noted(&ReplicaFetch { at_ms: 2, ..first }));
}

#[test]
fn fetch_of_a_stranger_is_refused() {
    let mut leader = leader(&[1], 0);
    assert_eq!(leader.fetched(&fetch_of(9, None, 0), offset(10)), Err(NotAReplica));
}

#[test]
fn low_watermark_follows_the_slowest_running_replica() {
    let mut leader = leader(&[1, 2], 10);
    let low = |leader: &Leader, running: &[i32]| {
        leader.low_watermark(offset(5), |id| running.contains(&id)).map(Offset::get)
    };
    assert_eq!(low(&leader, &[1, 2, 3]), None, "no follower has fetched");
    leader.fetched(&fetch_of(2, Some(3), 1), offset(10)).unwrap();
    assert_eq!(low(&leader, &[1, 2, 3]), None, "3 is out of sync, but runs");
    assert_eq!(low(&leader, &[1, 2]), Some(3));
    leader.fetched(&fetch_of(3, Some(4), 1), offset(10)).unwrap();
    leader.fetched(&fetch_of(2, Some(7), 2), offset(10)).unwrap();
    assert_eq!(low(&leader, &[1, 2, 3]), Some(4));
    assert_eq!(low(&leader, &[1, 2]), Some(5), "the leader's own start");
}

#[test]
fn replica_that_the_controller_removed_must_fetch_again() {
    let mut leader = leader(&[1, 2, 3], 0);
    fetch(&mut leader, 2, 10, 10, 1);
    fetch(&mut leader, 3, 10, 10, 1);
    remove_third(&mut leader);
    fetch(&mut leader, 2, 20, 20, 2);
    assert_eq!(ids(leader.next_change(offset(20), offset(10), &at(2), &all)), None);
    assert_eq!(high_watermark(&leader, 20, 10, &at(2)), 20, "it does not hold records back");
    fetch(&mut leader, 3, 20, 20, 3);
    assert!(leader.next_change(offset(20), offset(20), &at(3), &all).is_some());
}

#[test]
fn returning_replica_holds_no_records_back_before_it_has_caught_up() {
    let mut leader = leader(&[1, 2, 3], 0);
    fetch(&mut leader, 2, 10, 10, 1);
    fetch(&mut leader, 3, 10, 10, 1);
    remove_third(&mut leader);
    fetch(&mut leader, 2, 100, 100, 2);
    fetch(&mut leader, 3, 10, 100, 3);
    assert_eq!(high_watermark(&leader, 100, 10, &at(3)), 100);
    fetch(&mut leader, 2, 110, 110, 4);
    fetch(&mut leader, 3, 100, 110, 4);
    assert_eq!(high_watermark(&leader, 110, 100, &at(4)), 100, "it is about to join");
}
