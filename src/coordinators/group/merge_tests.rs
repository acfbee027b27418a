use super::merge::{GroupCopy, TimedRecord, merge};
use super::{ClassicGroupRecord, CommittedOffset, ConsumerGroupRecord, CoordinatorRecord};
use klog_base::TopicPartition;

const WEEK: i64 = 7 * 24 * 3_600_000;

fn commit(partition: i32, offset: i64) -> CoordinatorRecord {
    let offset = CommittedOffset {
        offset,
        leader_epoch: -1,
        metadata: "".into(),
        committed_at: 0,
        expires_at: None,
    };
    CoordinatorRecord::Offset("g".into(), t(partition), Some(offset))
}

fn t(partition: i32) -> TopicPartition {
    TopicPartition::from_wire("t", partition).unwrap()
}

fn delete_offset(partition: i32) -> CoordinatorRecord {
    CoordinatorRecord::Offset("g".into(), t(partition), None)
}

fn group(generation: i32) -> CoordinatorRecord {
    let record = ClassicGroupRecord {
        protocol_type: "consumer".into(),
        generation,
        protocol: None,
        leader: None,
        state_since: -1,
        members: Vec::new(),
    };
    CoordinatorRecord::Group("g".into(), Some(record))
}

fn delete_group() -> CoordinatorRecord {
    CoordinatorRecord::Group("g".into(), None)
}

/// The batches of a partition, each with the time of its records.
type Batches<'a> = &'a [(i64, &'a [CoordinatorRecord])];

fn copy(batches: Batches<'_>) -> GroupCopy {
    let (mut copy, mut offset) = (GroupCopy::default(), 0);
    for (at_ms, records) in batches {
        copy.apply(timed(records, *at_ms, &mut offset), None, WEEK);
    }
    copy
}

fn timed(records: &[CoordinatorRecord], at_ms: i64, offset: &mut i64) -> Vec<TimedRecord> {
    let mut timed = |record: &CoordinatorRecord| {
        *offset += 1;
        let key = record.encode().unwrap().0;
        TimedRecord { record: record.clone(), key, at_ms, offset: *offset }
    };
    records.iter().map(&mut timed).collect()
}

/// Merges two copies. Also checks that a second merge has nothing left to write.
fn merged(own: Batches<'_>, other: Batches<'_>) -> Vec<(CoordinatorRecord, i64)> {
    let (mut own, other) = (copy(own), [copy(other)]);
    let missing = merge(&"g".into(), &own, &other);
    for (record, at_ms) in &missing {
        own.apply(timed(std::slice::from_ref(record), *at_ms, &mut 100), None, WEEK);
    }
    assert_eq!(merge(&"g".into(), &own, &other), []);
    missing
}

#[test]
fn newest_commit_of_each_partition_wins() {
    let own: Batches<'_> = &[(10, &[commit(0, 5), commit(1, 5)]), (30, &[commit(0, 7)])];
    let other: Batches<'_> = &[(20, &[commit(0, 6), commit(1, 6), commit(2, 6)])];
    assert_eq!(merged(own, other), [(commit(1, 6), 20), (commit(2, 6), 20)]);
}

#[test]
fn group_deleted_in_another_partition_stays_deleted() {
    let own: Batches<'_> = &[(10, &[group(1), commit(0, 5), commit(1, 5)])];
    let other: Batches<'_> =
        &[(15, &[commit(0, 6)]), (20, &[delete_offset(0), delete_group()]), (30, &[commit(2, 1)])];
    let all =
        [(delete_group(), 20), (delete_offset(0), 20), (delete_offset(1), 20), (commit(2, 1), 30)];
    assert_eq!(merged(own, other), all);
}

#[test]
fn group_deleted_in_its_own_partition_stays_deleted() {
    let own: Batches<'_> =
        &[(10, &[group(1), commit(0, 5)]), (30, &[delete_offset(0), delete_group()])];
    let other: Batches<'_> = &[(20, &[group(2), commit(0, 6), commit(1, 6)])];
    assert_eq!(merged(own, other), []);
}

#[test]
fn expiry_in_another_partition_deletes_nothing() {
    let own: Batches<'_> = &[(WEEK - 50, &[group(1), commit(0, 9)])];
    let other: Batches<'_> =
        &[(10, &[group(1), commit(0, 6)]), (WEEK + 10, &[delete_offset(0), delete_group()])];
    assert_eq!(merged(own, other), []);
}

#[test]
fn members_come_from_a_single_copy() {
    let classic = group(3);
    let consumer =
        CoordinatorRecord::Consumer("g".into(), ConsumerGroupRecord::Group(Some((4, 0))));
    let own: Batches<'_> = &[(10, &[classic, commit(0, 5)])];
    // A group that changed its protocol keeps its offsets.
    let other: Batches<'_> = &[(20, &[delete_group(), consumer.clone()])];
    assert_eq!(merged(own, other), [(delete_group(), 20), (consumer, 20)]);
}

#[test]
fn offset_of_an_open_transaction_is_not_merged() {
    let mut other = GroupCopy::default();
    other.apply(timed(&[commit(0, 6)], 20, &mut 0), Some(7), WEEK);
    assert_eq!(merge(&"g".into(), &GroupCopy::default(), std::slice::from_ref(&other)), []);
    assert_eq!(other.pending().count(), 1);
    other.end_transaction(7, true);
    assert_eq!(merge(&"g".into(), &GroupCopy::default(), &[other]), [(commit(0, 6), 20)]);
}

#[test]
fn members_are_deleted_before_their_group() {
    let of = |record: ConsumerGroupRecord| CoordinatorRecord::Consumer("g".into(), record);
    let [epoch, target] = [ConsumerGroupRecord::Group, ConsumerGroupRecord::TargetEpoch];
    let own: Batches<'_> =
        &[(10, &[of(epoch(Some((1, 0)))), of(target(Some((1, 0)))), commit(0, 5)])];
    let other: Batches<'_> = &[(20, &[group(2)])];
    assert_eq!(merged(own, other), [(of(target(None)), 20), (of(epoch(None)), 20), (group(2), 20)]);
}

#[test]
fn removal_of_a_copy_by_kafka_deletes_nothing() {
    let own: Batches<'_> = &[(10, &[group(1), commit(0, 5)])];
    assert_eq!(merged(own, &[(20, &[delete_group()])]), []);
    assert_eq!(merged(own, &[(5, &[group(1)]), (20, &[delete_group()])]), []);
}

#[test]
fn group_with_only_offsets_is_deleted_too() {
    let other: Batches<'_> = &[(15, &[commit(0, 6)]), (20, &[delete_offset(0), delete_group()])];
    assert_eq!(
        merged(&[(10, &[commit(0, 5)])], other),
        [(delete_group(), 20), (delete_offset(0), 20)]
    );
}
