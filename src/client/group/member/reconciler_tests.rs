use std::time::Duration;

use super::super::{MemberConfig, RebalanceEvent, Step};
use super::*;
use klog_wire::consumer_group_heartbeat::{Assignment, TopicPartitions};

const T: TopicId = TopicId([1; 16]);
const OTHER: TopicId = TopicId([2; 16]);

struct Fixture {
    member: Member,
    reconciler: Reconciler,
    topics: BTreeSet<TopicName>,
    now: Instant,
}

impl Fixture {
    /// A member in epoch 1 that owns the partitions 0 to 2 of `t`.
    fn stable() -> Fixture {
        let config = MemberConfig {
            cooperative: true,
            is_static: false,
            heartbeat_interval: Duration::from_secs(3),
            max_poll_interval: Duration::from_secs(300),
        };
        let (now, reconciler) = (Instant::now(), Reconciler::new("m".into()));
        let mut it =
            Fixture { member: Member::new(config, now), reconciler, topics: BTreeSet::new(), now };
        it.learn("t", T);
        assert_eq!(it.request(), Some((0, Some(vec![]))));
        it.respond(1, &[(T, &[0, 1, 2])]);
        assert_eq!(it.request(), Some((1, Some(vec![0, 1, 2]))));
        assert_eq!(it.poll(), "assigned t0 t1 t2");
        it
    }

    fn learn(&mut self, topic: &str, id: TopicId) {
        let topic = TopicName::new(topic).unwrap();
        self.reconciler.on_topic(&mut self.member, &topic, id);
        self.topics.insert(topic);
    }

    /// The epoch and the owned partitions of the heartbeat that is due.
    fn request(&mut self) -> Option<(i32, Option<Vec<i32>>)> {
        self.reconciler.reconcile(&mut self.member, &self.topics, self.now);
        matches!(self.member.step(self.now), Step::Join | Step::Heartbeat).then(|| {
            let (epoch, report) = self.reconciler.on_request(&mut self.member, &self.topics);
            (epoch, report.map(|it| it.owned.iter().map(|(_, at)| *at).collect()))
        })
    }

    fn respond(&mut self, member_epoch: i32, assigned: &[(TopicId, &[i32])]) {
        let topics = assigned.iter().map(|(topic_id, partitions)| TopicPartitions {
            topic_id: *topic_id,
            partitions: partitions.to_vec(),
            ..Default::default()
        });
        let assignment = Assignment { topic_partitions: topics.collect(), ..Default::default() };
        let response = ConsumerGroupHeartbeatResponse {
            member_epoch,
            heartbeat_interval_ms: 5000,
            assignment: Some(assignment),
            ..Default::default()
        };
        self.reconciler.on_response(&mut self.member, response, self.now);
    }

    fn fail(&mut self, code: Option<ErrorCode>) {
        self.reconciler.on_error(&mut self.member, code, self.now);
    }

    fn poll(&mut self) -> String {
        self.member.on_poll();
        self.reconciler.reconcile(&mut self.member, &self.topics, self.now);
        for key in self.member.partitions_without_offset() {
            self.member.on_committed(&key, None);
        }
        let (event, keys) = match self.member.next_event() {
            None => ("", BTreeSet::new()),
            Some(RebalanceEvent::Lost(keys)) => ("lost", keys),
            Some(RebalanceEvent::Revoked(keys)) => ("revoked", keys),
            Some(RebalanceEvent::Assigned(added)) => {
                ("assigned", added.into_iter().map(|(key, _)| key).collect())
            }
        };
        keys.iter().fold(event.into(), |text, key| format!("{text} {}{}", key.topic, key.partition))
    }
}

#[test]
fn each_revocation_is_acknowledged_after_its_next_poll() {
    let mut it = Fixture::stable();
    it.respond(1, &[(T, &[0, 1])]);
    assert_eq!((it.request(), it.poll()), (None, "revoked t2".into()));
    it.respond(1, &[(T, &[0])]);
    assert_eq!((it.request(), it.poll()), (None, "revoked t1".into()));
    assert_eq!(it.request(), Some((1, Some(vec![0, 1]))));
    assert_eq!(it.poll(), "assigned");
    assert_eq!(it.request(), Some((1, Some(vec![0]))));
}

#[test]
fn heartbeat_is_full_only_after_a_change_or_an_error() {
    let (mut it, full) = (Fixture::stable(), Some((1, Some(vec![0, 1, 2]))));
    it.now += Duration::from_secs(5);
    assert_eq!(it.request(), Some((1, None)));
    for code in [None, Some(ErrorCode::NotCoordinator)] {
        it.fail(code);
        assert_eq!(it.request(), full);
    }
    it.learn("u", OTHER);
    it.member.request_rebalance();
    assert_eq!((it.request(), it.poll()), (full, String::new()));
}

#[test]
fn fenced_member_loses_its_partitions_and_joins_again() {
    use ErrorCode as E;
    for code in [E::FencedMemberEpoch, E::UnknownMemberId, E::GroupIdNotFound] {
        let mut it = Fixture::stable();
        it.fail(Some(code));
        assert_eq!((it.request(), &*it.member.id), (Some((0, Some(vec![]))), "m"));
        it.respond(5, &[(T, &[0])]);
        assert_eq!(it.poll(), "lost t0 t1 t2");
        assert_eq!(it.member.lost_as, Some(("m".into(), 1)));
        assert_eq!((it.poll(), it.member.lost_as), ("assigned t0".into(), None));
    }
}

#[test]
fn late_response_does_not_revive_a_removed_member() {
    let mut it = Fixture::stable();
    it.member.on_refused(ErrorCode::UnknownMemberId, it.now);
    it.respond(1, &[(T, &[0, 1, 2])]);
    assert_eq!(it.request(), Some((0, Some(vec![]))));
}

#[test]
fn unknown_topic_id_delays_additions_but_no_revocation() {
    let mut it = Fixture::stable();
    it.respond(2, &[(T, &[0, 1, 3]), (OTHER, &[0])]);
    assert_eq!([it.poll(), it.poll(), it.poll()], ["revoked t2", "assigned", ""]);
    it.learn("u", OTHER);
    assert_eq!(it.poll(), "assigned t3 u0");
}

#[test]
fn partitions_of_a_recreated_topic_are_lost() {
    let mut it = Fixture::stable();
    it.respond(2, &[(OTHER, &[0])]);
    it.request();
    it.learn("t", OTHER);
    assert_eq!([it.poll(), it.poll()], ["lost t0 t1 t2", "assigned t0"]);
}
