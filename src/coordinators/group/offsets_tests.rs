use bytes::Bytes;
use bytestring::ByteString;

use super::classic::tests::{at, settings, stable};
use super::*;
use klog_base::{TopicId, TopicPartition};

fn partition(topic: &str, partition: i32) -> TopicPartition {
    TopicPartition::from_wire(topic, partition).unwrap()
}

fn committed(offset: i64) -> CommittedOffset {
    CommittedOffset {
        offset,
        leader_epoch: -1,
        metadata: ByteString::new(),
        committed_at: 0,
        expires_at: None,
    }
}

#[test]
fn offsets_are_removed_with_their_topic() {
    let names = ["kept", "deleted", "recreated"];
    let mut offsets = CommittedOffsets::default();
    offsets.set(partition("kept", 0), committed(1), 0);
    offsets.set(partition("deleted", 0), committed(1), 1);
    offsets.set_pending(7, partition("recreated", 0), committed(1), 2);
    let find = |ids: [u8; 3]| {
        move |name: &str| {
            let id = names.iter().position(|other| *other == name).map(|at| ids[at]);
            id.filter(|id| *id > 0).map(|id| TopicId([id; 16]))
        }
    };
    assert_eq!(offsets.remove_deleted_topics(find([1, 2, 3])), []);
    let removed = [partition("deleted", 0), partition("recreated", 0)];
    assert_eq!(offsets.remove_deleted_topics(find([1, 0, 4])), removed);
    assert!(!offsets.has_pending() && offsets.iter().count() == 1);
}

#[test]
fn offsets_expire_by_kafkas_rules() {
    let offset =
        |expires_at| CommittedOffset { committed_at: 1_000_000, expires_at, ..committed(5) };
    let mut offsets = CommittedOffsets::default();
    offsets.set(partition("t", 0), offset(None), 0);
    offsets.set(partition("t", 1), offset(Some(1_000_050)), 0);
    let without_members = Group::Classic(ClassicGroup::new("g".into(), settings(), at(0)));
    assert_eq!(offsets.expired(&without_members, 100, 1_000_049).len(), 0);
    assert_eq!(offsets.expired(&without_members, 100, 1_000_050), [partition("t", 1)]);
    assert_eq!(offsets.expired(&without_members, 100, 1_000_100).len(), 2);
    let (mut run, leader, follower) = stable();
    let subscribed = Group::Classic(run.group.clone());
    assert!(offsets.expired(&subscribed, 100, i64::MAX).is_empty());
    run.now = 500;
    run.leave(&leader.member_id).unwrap();
    run.leave(&follower.member_id).unwrap();
    let emptied = Group::Classic(run.group.clone());
    assert_eq!(offsets.expired(&emptied, 100, 1_000_599).len(), 1);
    assert_eq!(offsets.expired(&emptied, 100, 1_000_600).len(), 2);
}

#[test]
fn pending_offsets_never_replace_later_commits() {
    let t = |number| partition("t", number);
    let mut offsets = CommittedOffsets::default();
    offsets.set(t(0), committed(1), 10);
    offsets.set_pending(7, t(0), committed(5), 11);
    offsets.set_pending(7, t(1), committed(6), 12);
    offsets.set_pending(8, t(2), committed(9), 13);
    assert!(offsets.is_pending(&t(0)) && offsets.has_pending_from(7));
    assert_eq!(offsets.get(&t(0)).unwrap().offset, 1, "the transaction is still open");
    offsets.set(t(1), committed(20), 14);
    offsets.end_transaction(7, true);
    offsets.end_transaction(8, false);
    let offset = |number| offsets.get(&t(number)).map(|found| found.offset);
    assert_eq!([offset(0), offset(1), offset(2)], [Some(5), Some(20), None]);
    assert!(!offsets.has_pending());
}

#[test]
fn group_records_survive_a_round_trip() {
    let (run, ..) = stable();
    let offset = CommittedOffset { leader_epoch: 7, metadata: "m".into(), ..committed(42) };
    let expiring = CommittedOffset { expires_at: Some(10), ..committed(42) };
    for record in [
        CoordinatorRecord::Group("g".into(), Some(run.group.to_record())),
        CoordinatorRecord::Group("g".into(), None),
        CoordinatorRecord::Offset("g".into(), partition("t", 3), Some(offset)),
        CoordinatorRecord::Offset("g".into(), partition("t", 3), Some(expiring)),
        CoordinatorRecord::Offset("g".into(), partition("t", 3), None),
    ] {
        let (key, value) = record.encode().unwrap();
        assert_eq!(CoordinatorRecord::decode(key, value).unwrap(), record);
    }
    let decode = |key: &'static [u8]| CoordinatorRecord::decode(Bytes::from_static(key), None);
    assert_eq!(decode(&[0, 9, 1]).unwrap(), CoordinatorRecord::Unknown(9));
    assert!(decode(&[0]).is_err());
    let (key, _) = CoordinatorRecord::Group("g".into(), None).encode().unwrap();
    assert!(CoordinatorRecord::decode(key, Some(Bytes::from_static(&[0, 9]))).is_err());
    // Group `g`, topic `a/b`, partition 1.
    let impossible = decode(b"\0\x01\0\x01g\0\x03a/b\0\0\0\x01").unwrap();
    assert_eq!(impossible, CoordinatorRecord::Unknown(1));
}
