//! The rules of delivery, one by one.

use super::AckType::{Accept, Reject, Release, Renew};
use super::*;
use klog_base::ErrorCode;

pub(crate) const RULES: DeliveryRules = DeliveryRules {
    lock_ms: 100,
    max_deliveries: 5,
    window: 100,
    backoff_ms: 0,
    max_backoff_ms: 1000,
    has_dead_letters: false,
};

fn delivery(rules: DeliveryRules) -> Delivery {
    Delivery::new(&ShareState::new(1, 0), rules)
}

/// Fetches from a log with batches of 60 records.
fn fetch(it: &mut Delivery, (records, is_exact): (i64, bool), now: i64) -> Vec<(i64, i64, i16)> {
    let Some(from) = it.next_offset(now) else { return Vec::new() };
    let batch = |at| LogBatch { first: at * 60, last: at * 60 + 59, is_visible: true };
    let batches = Vec::from_iter((from / 60..10).map(batch));
    let acquired =
        it.acquire(&Demand { member: "a".into(), records, is_exact }, (from, &batches), now);
    acquired.iter().map(|it| (it.first, it.last, it.deliveries)).collect()
}

fn ack(first: i64, last: i64, kind: AckType) -> AckRange {
    AckRange { first, last, kind }
}

#[test]
fn limits_are_exact_or_rounded_up_to_a_batch() {
    assert_eq!(fetch(&mut delivery(RULES), (7, false), 0), [(0, 59, 1)]);
    assert_eq!(fetch(&mut delivery(RULES), (7, true), 0), [(0, 6, 1)]);
    assert_eq!(fetch(&mut delivery(RULES), (500, false), 0), [(0, 119, 1)]);
    assert_eq!(fetch(&mut delivery(RULES), (500, true), 0), [(0, 99, 1)]);
}

#[test]
fn slow_record_stalls_a_full_window() {
    let mut it = delivery(RULES);
    fetch(&mut it, (500, true), 0);
    it.acknowledge("a", &[ack(1, 99, Accept)], 0).unwrap();
    assert_eq!((it.next_offset(0), it.take_update().complete), (None, 99));
    it.acknowledge("a", &[ack(0, 0, Reject)], 0).unwrap();
    assert_eq!((it.start(), it.next_offset(0)), (100, Some(100)));
}

#[test]
fn acknowledgements_succeed_or_fail_together() {
    let mut it = delivery(RULES);
    fetch(&mut it, (10, true), 0);
    it.acknowledge("a", &[ack(5, 5, Release)], 0).unwrap();
    let acks = [ack(0, 1, Accept), ack(5, 5, Accept)];
    assert_eq!(it.acknowledge("a", &acks, 0), Err(ErrorCode::InvalidRecordState));
    assert_eq!(it.acknowledge("b", &acks[..1], 0), Err(ErrorCode::InvalidRecordState));
    assert_eq!(it.acknowledge("a", &[ack(9, 10, Accept)], 0), Err(ErrorCode::InvalidRequest));
    assert_eq!((it.start(), it.held()), (0, 9));
}

#[test]
fn renewed_lock_outlasts_the_others_and_is_not_stored() {
    let mut it = delivery(RULES);
    fetch(&mut it, (3, true), 0);
    it.acknowledge("a", &[ack(1, 1, Renew)], 90).unwrap();
    assert!(!it.has_update());
    assert_eq!((it.expire_locks(99), it.expire_locks(100)), (0, 2));
    assert_eq!(it.next_deadline(100), Some(190));
    assert_eq!(fetch(&mut it, (3, true), 100), [(0, 0, 2), (2, 2, 2), (3, 3, 1)]);
}

#[test]
fn failing_records_come_in_halves_and_at_last_alone() {
    let mut it = delivery(DeliveryRules { window: 60, has_dead_letters: true, ..RULES });
    for expected in [(0, 59, 1), (0, 59, 2), (0, 59, 3), (0, 29, 4), (0, 0, 5)] {
        assert_eq!(fetch(&mut it, (500, false), 0), [expected]);
        it.release("a");
    }
    let dead = DeadLetters { first: 0, last: 0, deliveries: 5, is_rejected: false };
    assert_eq!((it.dead_letters(), it.start()), (Some(dead), 0));
    it.archive(0, 0);
    assert_eq!((it.dead_letters(), it.start()), (None, 1));
}

#[test]
fn backoff_doubles_up_to_its_limit() {
    let rules = DeliveryRules { window: 1, backoff_ms: 10, max_backoff_ms: 30, ..RULES };
    let (mut it, mut now) = (delivery(rules), 0);
    for wait in [10, 20, 30] {
        assert_eq!(fetch(&mut it, (1, true), now).len(), 1);
        it.acknowledge("a", &[ack(0, 0, Release)], now).unwrap();
        now += wait;
        assert_eq!((it.next_offset(now - 1), it.next_deadline(now - 1)), (None, Some(now)));
    }
}

#[test]
fn malformed_acknowledgements_are_refused() {
    let read = |all: &[(i64, i64, &[i8])]| ack_ranges(all.iter().copied(), false);
    let joined = vec![ack(0, 2, Accept), ack(3, 3, Reject)];
    assert_eq!(read(&[(0, 1, &[1]), (2, 3, &[1, 3])]), Ok(joined));
    let wrong: [&[(i64, i64, &[i8])]; 7] = [
        &[(1, 0, &[1])],
        &[(-1, 0, &[1])],
        &[(0, i64::MAX, &[1])],
        &[(0, 2, &[1, 1])],
        &[(0, 0, &[])],
        &[(0, 0, &[4])],
        &[(0, 5, &[1]), (5, 6, &[1])],
    ];
    wrong.iter().for_each(|all| assert_eq!(read(all), Err(ErrorCode::InvalidRequest), "{all:?}"));
}
