use super::user_data::{cooperative, sticky};
use super::*;

const HAD_IN: i32 = 4;

fn places(places: &[(&str, &[i32])]) -> PartitionsByName {
    places.iter().map(|(topic, numbers)| ((*topic).into(), numbers.to_vec())).collect()
}

fn topics(topics: &[(&str, i32)]) -> Topics {
    let info = |partitions| TopicInfo { partitions, racks: Vec::new() };
    topics.iter().map(|(topic, count)| ((*topic).into(), info(*count))).collect()
}

fn reads(topics: &[&str]) -> Member {
    let topics = topics.iter().map(|topic| (*topic).into()).collect();
    Member { instance_id: None, subscription: Subscription { topics, ..Subscription::default() } }
}

/// Subscribes to `t`, and reports these partitions of it in every format.
fn had(partitions: &[i32], generation_id: i32) -> Member {
    let mut member = reads(&["t"]);
    member.subscription.owned = places(&[("t", partitions)]);
    member.subscription.user_data = sticky(&member.subscription.owned, generation_id);
    member.subscription.generation_id = generation_id;
    member
}

fn members<const N: usize>(members: [(&str, Member); N]) -> Members {
    members.into_iter().map(|(id, member)| (id.into(), member)).collect()
}

fn of_t(assignments: &Assignments, id: &str) -> Vec<i32> {
    assignments[id].get("t").cloned().unwrap_or_default()
}

#[test]
fn range_and_round_robin_assign_as_in_kafka() {
    let both = ["t", "u"];
    let members = members([("a", reads(&both)), ("b", reads(&both)), ("c", reads(&["u"]))]);
    let topics = topics(&[("t", 3), ("u", 4)]);
    let range = Assignor::Range.assign(&members, &topics);
    assert_eq!(range["a"], places(&[("t", &[0, 1]), ("u", &[0, 1])]));
    assert_eq!(range["b"], places(&[("t", &[2]), ("u", &[2])]));
    assert_eq!(range["c"], places(&[("u", &[3])]));
    let in_turn = Assignor::RoundRobin.assign(&members, &topics);
    assert_eq!(in_turn["a"], places(&[("t", &[0, 2]), ("u", &[2])]));
    assert_eq!(in_turn["b"], places(&[("t", &[1]), ("u", &[0, 3])]));
    assert_eq!(in_turn["c"], places(&[("u", &[1])]));
}

#[test]
fn static_members_come_first_by_instance_id() {
    let named = |name: &str| Member { instance_id: Some(name.into()), ..reads(&["t"]) };
    let members = members([("a", reads(&["t"])), ("b", named("2")), ("c", named("1"))]);
    for assignor in [Assignor::Range, Assignor::RoundRobin] {
        let assignments = assignor.assign(&members, &topics(&[("t", 3)]));
        assert_eq!(["c", "b", "a"].map(|id| of_t(&assignments, id)[0]), [0, 1, 2]);
    }
}

#[test]
fn names_are_sorted_as_in_java() {
    // By code point the second name comes first; in UTF-16 the first one does.
    let members = members([("\u{1f600}", reads(&["t"])), ("\u{fffd}", reads(&["t"]))]);
    let assignments = Assignor::Range.assign(&members, &topics(&[("t", 1)]));
    assert_eq!(
        (of_t(&assignments, "\u{1f600}"), of_t(&assignments, "\u{fffd}")),
        (vec![0], vec![])
    );
}

#[test]
fn range_prefers_replicas_in_the_members_rack() {
    let in_rack = |rack: &str| {
        let mut member = reads(&["t", "u"]);
        member.subscription.rack_id = Some(rack.into());
        member
    };
    let members = members([("a", in_rack("y")), ("b", in_rack("x"))]);
    let racks = |racks: &[&str]| TopicInfo {
        partitions: racks.len() as i32,
        racks: racks.iter().map(|rack| [(*rack).into()].into()).collect(),
    };
    let topics = Topics::from([("t".into(), racks(&["x", "y"])), ("u".into(), racks(&["x", "y"]))]);
    let assignments = Assignor::Range.assign(&members, &topics);
    assert_eq!(assignments["a"], places(&[("t", &[1]), ("u", &[1])]));
    // Co-partitioning has priority over racks.
    let topics = Topics::from([("t".into(), racks(&["x", "y"])), ("u".into(), racks(&["y", "x"]))]);
    let assignments = Assignor::Range.assign(&members, &topics);
    assert_eq!(assignments["a"], places(&[("t", &[0]), ("u", &[0])]));
}

#[test]
fn sticky_members_keep_their_partitions() {
    let members = members([("a", had(&[0, 1, 2, 3], 4)), ("b", had(&[], -1))]);
    let assignments = Assignor::Sticky.assign(&members, &topics(&[("t", 4)]));
    assert_eq!((of_t(&assignments, "a").len(), of_t(&assignments, "b").len()), (2, 2));
    let gone = Members::from([("b".into(), had(&of_t(&assignments, "b"), 5))]);
    assert_eq!(of_t(&Assignor::Sticky.assign(&gone, &topics(&[("t", 4)])), "b"), [0, 1, 2, 3]);
}

#[test]
fn cooperative_partition_moves_after_its_revocation() {
    let topics = topics(&[("t", 5)]);
    let mut members = members([("a", had(&[0, 1, 2, 3], HAD_IN)), ("b", had(&[], -1))]);
    let first = Assignor::CooperativeSticky.assign(&members, &topics);
    let kept = of_t(&first, "a");
    assert_eq!(kept.len(), 3, "one member has three of five partitions, the one that had more");
    assert_eq!(of_t(&first, "b"), [4], "a free partition is assigned at once");
    members.insert("a".into(), had(&kept, HAD_IN + 1));
    members.insert("b".into(), had(&[4], HAD_IN + 1));
    let second = Assignor::CooperativeSticky.assign(&members, &topics);
    assert_eq!((of_t(&second, "a"), of_t(&second, "b").len()), (kept, 2));
}

#[test]
fn newest_of_two_claims_wins() {
    let topics = topics(&[("t", 3)]);
    for assignor in [Assignor::Sticky, Assignor::CooperativeSticky] {
        let older = members([("a", had(&[0, 1], 3)), ("b", had(&[1], 4))]);
        let assignments = assignor.assign(&older, &topics);
        assert!(of_t(&assignments, "b").contains(&1), "{assignor:?}: {assignments:?}");
        assert!(of_t(&assignments, "a").contains(&0), "no newer claim exists: {assignments:?}");
    }
    let alike = members([("a", had(&[0, 1], 4)), ("b", had(&[1, 2], 4))]);
    let assignments = Assignor::CooperativeSticky.assign(&alike, &topics);
    assert_eq!((of_t(&assignments, "a"), of_t(&assignments, "b")), (vec![0], vec![2]));
    let assignments = Assignor::Sticky.assign(&alike, &topics);
    let all: Vec<i32> = ["a", "b"].iter().flat_map(|id| of_t(&assignments, id)).collect();
    assert_eq!(all.len(), 3, "all partitions are assigned: {assignments:?}");
}

#[test]
fn generation_is_read_from_old_and_new_subscriptions() {
    let old = |partitions: &[i32], generation| {
        let mut member = had(partitions, -1);
        member.subscription.user_data = Some(cooperative(generation));
        member
    };
    let members = members([("a", old(&[0], 7)), ("b", had(&[0], 6))]);
    let assignments = Assignor::CooperativeSticky.assign(&members, &topics(&[("t", 1)]));
    assert_eq!((of_t(&assignments, "a"), of_t(&assignments, "b")), (vec![0], vec![]));
}

#[test]
fn sticky_user_data_is_read_in_both_versions() {
    let had = places(&[("t", &[1]), ("u", &[0, 2])]);
    let said = Assignor::Sticky.user_data(&had, 9).unwrap();
    assert_eq!(user_data::read_sticky(Some(&said)), (had.clone(), 9));
    let v0 = said.slice(..said.len() - 4);
    assert_eq!(user_data::read_sticky(Some(&v0)), (had, -1));
    for length in 0..v0.len() {
        let (had, generation) = user_data::read_sticky(Some(&said.slice(..length)));
        assert_eq!((had, generation), (PartitionsByName::new(), -1));
    }
    assert_eq!(Assignor::Sticky.user_data(&PartitionsByName::new(), -1), None);
    assert_eq!(Assignor::Range.user_data(&PartitionsByName::new(), 9), None);
    let said = Assignor::CooperativeSticky.user_data(&PartitionsByName::new(), 9).unwrap();
    assert_eq!(said[..], [0, 0, 0, 9]);
    assert_eq!(user_data::read_cooperative(Some(&said.slice(..3))), -1);
}

#[test]
fn assignment_has_all_members_and_no_missing_topics() {
    let members = members([("a", reads(&["t", "gone"])), ("b", reads(&[]))]);
    for assignor in Assignor::ALL {
        let assignments =
            assignor.assign(&members, &topics(&[("t", 2), ("gone", 0), ("other", 3)]));
        assert_eq!(assignments["a"], places(&[("t", &[0, 1])]), "{assignor:?}");
        assert_eq!(assignments["b"], PartitionsByName::new());
        assert_eq!(assignor.assign(&Members::new(), &topics(&[("t", 2)])), Assignments::new());
        assert_eq!(Assignor::named(assignor.name()), Some(assignor));
    }
    assert_eq!(Assignor::named("uniform"), None);
}
