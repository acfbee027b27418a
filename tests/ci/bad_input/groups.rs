//! Groups and members that no client should create.

use klog::wire::consumer_group_describe::ConsumerGroupDescribeRequest;
use klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use klog::wire::delete_groups::DeleteGroupsRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use klog::wire::leave_group::{LeaveGroupRequest, MemberIdentity};
use klog::wire::list_groups::ListGroupsRequest;

use super::{FIRST, MIB, assert_memory_below, assert_still_serves};
use harness::broker::Broker;
use harness::offsets::Commit;
use harness::raw::Raw;
use harness::wait::until;

/// A connection to a broker whose group coordinator is ready.
fn coordinator(broker: &Broker) -> Raw {
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    let find = FindCoordinatorRequest { coordinator_keys: vec!["g".into()], ..Default::default() };
    until("the coordinator is ready", || {
        raw.call(4, &find).coordinators[0].error_code == 0
            && beat(&mut raw, "warm", "m", 0).error_code == 0
    });
    beat(&mut raw, "warm", "m", -1);
    raw
}

fn joining(group: &str, member: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: group.to_owned().into(),
        member_id: member.to_owned().into(),
        member_epoch: epoch,
        rebalance_timeout_ms: 1000,
        subscribed_topic_names: Some(vec!["t".into()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    }
}

fn beat(
    raw: &mut Raw,
    group: &str,
    member: &str,
    epoch: i32,
) -> klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatResponse {
    raw.call(1, &joining(group, member, epoch))
}

#[test]
fn strange_group_and_member_names_leave_nothing_behind() {
    let broker = Broker::start();
    let mut raw = coordinator(&broker);
    for blank in ["", " ", "\u{1}\n"] {
        assert_eq!(beat(&mut raw, blank, "m", 0).error_code, 42, "{blank:?}");
        assert_eq!(beat(&mut raw, "g", blank, 0).error_code, 42, "{blank:?}");
    }
    let long = "g".repeat(32_001);
    if broker.is_klog() {
        assert_eq!(beat(&mut raw, &long, "m", 0).error_code, 24);
        assert_eq!(beat(&mut raw, "long", &long, 0).error_code, 42);
    }
    let strange = ["\u{1}\u{7f}\n", "..", "\u{1f600}", &long[..32_000]];
    for group in strange {
        assert_eq!(beat(&mut raw, group, "m\n\u{1}", 0).error_code, 0, "{group:?}");
        let ids = vec![group.to_owned().into()];
        let describe =
            ConsumerGroupDescribeRequest { group_ids: ids.clone(), ..Default::default() };
        assert_eq!(raw.call(1, &describe).groups[0].members[0].member_id, "m\n\u{1}");
        let delete = DeleteGroupsRequest { groups_names: ids, ..Default::default() };
        assert_eq!(raw.call(2, &delete).results[0].error_code, 68, "{group:?} has a member");
        assert_eq!(beat(&mut raw, group, "m\n\u{1}", -1).error_code, 0);
        assert_eq!(raw.call(2, &delete).results[0].error_code, 0, "{group:?}");
    }
    let listed = raw.call(5, &ListGroupsRequest::default()).groups;
    let left: Vec<_> = listed.iter().filter(|group| group.group_id != "warm").collect();
    assert!(left.is_empty(), "{left:?}");
    assert_still_serves(&broker);
}

#[test]
fn member_with_a_megabyte_of_topics_harms_no_other() {
    let broker = Broker::start();
    let mut raw = coordinator(&broker);
    let names = (0..8_000).map(|at| format!("{at:0128}").into()).collect();
    let mut huge = joining("g", "huge", 0);
    huge.subscribed_topic_names = Some(names);
    assert_eq!(beat(&mut raw, "g", "small", 0).error_code, 0);
    assert_memory_below(FIRST + 96 * MIB, &broker, || {
        for _ in 0..50 {
            assert_eq!(raw.call(1, &huge).error_code, 0);
        }
    });
    let mut hungry = joining("g", "hungry", 0);
    hungry.subscribed_topic_regex = Some("((a{100}){100}){100}".into());
    assert_eq!(raw.call(1, &hungry).error_code, if broker.is_klog() { 128 } else { 0 });
    let small = beat(&mut raw, "g", "small", 0);
    assert_eq!(small.assignment.expect("it is told").topic_partitions[0].partitions, [0]);
}

#[test]
fn member_does_not_keep_its_request_in_memory() {
    let broker = Broker::start();
    let mut raw = coordinator(&broker);
    // The same topic name repeated, 300 KB in total.
    let mut long = joining("g", "", 0);
    long.subscribed_topic_names = Some(vec!["t".repeat(99).into(); 3000]);
    assert_memory_below(FIRST + 48 * MIB, &broker, || {
        for at in 0..300 {
            long.member_id = format!("member-{at}").into();
            assert_eq!(raw.call(1, &long).error_code, 0);
        }
    });
}

#[test]
fn invalid_commits_and_too_many_members_are_refused() {
    let broker = Broker::with(&[
        ("group.consumer.max.size", "2"),
        ("group.max.size", "1"),
        ("group.initial.rebalance.delay.ms", "0"),
    ]);
    let mut raw = coordinator(&broker);
    let epoch = beat(&mut raw, "g", "a", 0).member_epoch;
    let mut commit =
        |member: &str, epoch: i32| raw.commit(&Commit { member, epoch, ..Commit::default() });
    assert_eq!(commit("a", epoch), 0);
    assert_eq!(commit("a", epoch + 1), 113);
    assert_eq!(commit("stranger", epoch), 25);
    assert_eq!(commit("", -1), 25, "the group has members");
    let metadata = &"m".repeat(32_000);
    assert_eq!(raw.commit(&Commit { member: "a", epoch, metadata, ..Commit::default() }), 12);
    assert_eq!(raw.commit(&Commit { member: "a", epoch, version: 8, ..Commit::default() }), 35);
    assert_eq!(beat(&mut raw, "g", "b", 0).error_code, 0);
    assert_eq!(beat(&mut raw, "g", "c", 0).error_code, 81);
    let (named, first) = join(&mut raw, "old", "");
    assert_eq!(named, 79);
    assert_eq!(join(&mut raw, "old", &first).0, 0);
    assert_eq!(join(&mut raw, "old", "").0, 81);
}

fn join(raw: &mut Raw, group: &str, member: &str) -> (i16, String) {
    let protocol = JoinGroupRequestProtocol { name: "range".into(), ..Default::default() };
    let request = JoinGroupRequest {
        group_id: group.to_owned().into(),
        member_id: member.to_owned().into(),
        session_timeout_ms: 10_000,
        rebalance_timeout_ms: 1_000,
        protocol_type: "consumer".into(),
        protocols: vec![protocol],
        ..Default::default()
    };
    let answer = raw.call(9, &request);
    (answer.error_code, answer.member_id.to_string())
}

#[test]
fn ten_thousand_short_lived_groups_leave_no_memory() {
    let broker = Broker::with(&[
        ("group.initial.rebalance.delay.ms", "0"),
        ("offsets.retention.check.interval.ms", "500"),
    ]);
    let mut raw = coordinator(&broker);
    assert_memory_below(FIRST + 32 * MIB, &broker, || {
        for at in 0..10_000 {
            let group = format!("group-{at}");
            if at % 10 == 0 {
                // Kafka may remove the group before its member joins.
                let id = loop {
                    let (_, id) = join(&mut raw, &group, "");
                    if join(&mut raw, &group, &id).0 == 0 {
                        break id;
                    }
                };
                let who = MemberIdentity { member_id: id.into(), ..Default::default() };
                let leave = LeaveGroupRequest {
                    group_id: group.into(),
                    members: vec![who],
                    ..Default::default()
                };
                assert_eq!(raw.call(5, &leave).members[0].error_code, 0);
            } else {
                // COORDINATOR_NOT_AVAILABLE: the broker has just removed the new, empty group.
                let mut codes =
                    std::iter::repeat_with(|| beat(&mut raw, &group, "m", 0).error_code);
                assert_eq!(codes.by_ref().take(10).find(|code| *code != 15), Some(0));
                assert_eq!(beat(&mut raw, &group, "m", -1).error_code, 0);
            }
        }
    });
    until("groups without members and offsets are removed", || {
        raw.call(5, &ListGroupsRequest::default()).groups.is_empty()
    });
}
