use super::*;
use crate::consumer::tests::{Cluster, at};
use crate::{Committer, CoordinatorRecord};
use klog_base::{ErrorCode, TopicPartition};

pub(crate) fn internal(name: &str) -> InternalTopic {
    InternalTopic { name: name.into(), ..InternalTopic::default() }
}

/// Subtopology 0 repartitions topic `in`, and subtopology 1 keeps state about the result.
pub(crate) fn counting() -> Topology {
    let first = Subtopology {
        id: "0".into(),
        sources: vec!["in".into()],
        repartition_sinks: vec!["words".into()],
        ..Subtopology::default()
    };
    let configs = vec![("cleanup.policy".into(), "compact".into())];
    let second = Subtopology {
        id: "1".into(),
        repartition_sources: vec![internal("words")],
        changelogs: vec![InternalTopic { configs, ..internal("log") }],
        ..Subtopology::default()
    };
    Topology::new(0, vec![first, second])
}

pub(crate) fn join(id: &str, process: &str) -> StreamsHeartbeat {
    StreamsHeartbeat {
        member_id: id.into(),
        endpoints_epoch: -1,
        rebalance_timeout_ms: Some(10_000),
        topology: Some(counting()),
        owned: Some(Tasks::default()),
        process_id: Some(process.into()),
        ..StreamsHeartbeat::default()
    }
}

/// A group, its topics and its stored records.
pub(crate) struct Run {
    pub group: StreamsGroup,
    pub settings: StreamsSettings,
    pub cluster: Cluster,
    pub now: i64,
    pub stored: Vec<StreamsGroupRecord>,
}

impl Run {
    pub(crate) fn new(partitions: i32) -> Run {
        let settings = StreamsSettings {
            session_timeout_ms: 45_000,
            initial_delay_ms: 0,
            assignment_interval_ms: 0,
            standby_replicas: 0,
            required_tags: Vec::new(),
            max_size: usize::MAX,
        };
        let cluster = Cluster::with(&["in", "words", "log"].map(|name| (name, partitions)));
        Run { group: StreamsGroup::new("g".into()), settings, cluster, now: 0, stored: Vec::new() }
    }

    pub(crate) fn send(
        &mut self,
        heartbeat: StreamsHeartbeat,
    ) -> Result<StreamsHeartbeatReply, ErrorCode> {
        heartbeat.check().map_err(|refused| refused.code)?;
        let (now, before) = (at(self.now), self.stored.len());
        let reply =
            self.group.heartbeat(heartbeat, &self.settings, &self.cluster, now, &mut self.stored);
        assert!(reply.is_ok() || self.stored.len() == before);
        reply.map_err(|refused| refused.code)
    }

    /// Sends a heartbeat, and turns it into the next one of a member that follows its assignment.
    pub(crate) fn beat(&mut self, member: &mut StreamsHeartbeat) -> StreamsHeartbeatReply {
        let reply = self.send(member.clone()).unwrap();
        (member.epoch, member.endpoints_epoch) = (reply.epoch, reply.endpoints_epoch);
        (member.topology, member.owned) = (None, reply.tasks.clone().or(member.owned.take()));
        reply
    }

    fn statuses(&mut self, member: &mut StreamsHeartbeat) -> Vec<StatusCode> {
        self.beat(member).statuses.iter().map(|status| status.code).collect()
    }

    pub(crate) fn pass(&mut self, ms: i64) {
        self.now += ms;
        self.group.on_time(at(self.now), &mut self.stored);
    }

    /// Loads the group from its encoded records; with `compacted`, from the last one of each key.
    pub(crate) fn restart(&mut self, compacted: bool) {
        let encoded = self.stored.iter().map(|record| record.encode(&"g".into()).unwrap());
        let encoded: Vec<_> = encoded.collect();
        let last: HashMap<_, _> = encoded.iter().enumerate().map(|(at, it)| (&it.0, at)).collect();
        let mut loaded = StreamsGroup::new("g".into());
        for (at, (key, value)) in encoded.iter().enumerate() {
            let decoded = CoordinatorRecord::decode(key.clone(), value.clone()).unwrap();
            assert_eq!(decoded, CoordinatorRecord::Streams("g".into(), self.stored[at].clone()));
            if !compacted || last[key] == at {
                loaded.replay(&self.stored[at]);
            }
        }
        loaded.restart_deadlines(self.settings.session_timeout_ms, at(self.now));
        assert_eq!(loaded.persisted, self.group.persisted);
        assert_eq!(loaded.holders, self.group.holders);
        assert_eq!(loaded.static_members, self.group.static_members);
        self.group = loaded;
    }
}

/// The numbers of a member's active and standby tasks.
fn counts(member: &StreamsHeartbeat) -> (usize, usize) {
    member.owned.as_ref().map_or((0, 0), |owned| (owned.active.len(), owned.standby.len()))
}

#[test]
fn group_waits_for_its_source_and_internal_topics() {
    let mut run = Run { cluster: Cluster::default(), ..Run::new(0) };
    let mut a = join("a", "p");
    assert_eq!(run.statuses(&mut a), [StatusCode::MissingSourceTopics]);
    run.cluster.set("in", 3);
    let missing = run.beat(&mut a).missing_topics;
    let missing: Vec<(&str, i32)> = missing.iter().map(|it| (&*it.name, it.partitions)).collect();
    assert_eq!(missing, [("log", 3), ("words", 3)]);
    assert_eq!((run.group.state_name(), counts(&a)), ("NotReady", (0, 0)));
    ["log", "words"].iter().for_each(|name| run.cluster.set(name, 3));
    assert_eq!(run.statuses(&mut a), []);
    assert_eq!((run.group.state_name(), counts(&a)), ("Stable", (6, 0)));
    run.cluster.set("in", 4);
    assert_eq!(run.statuses(&mut a), [StatusCode::IncorrectlyPartitionedTopics]);
    assert_eq!(counts(&a), (0, 0));
}

#[test]
fn steady_heartbeat_writes_nothing() {
    let mut run = Run::new(2);
    let mut a = join("a", "p");
    run.beat(&mut a);
    let written = run.stored.len();
    run.cluster.set("unrelated", 1);
    assert_eq!(run.beat(&mut a).tasks, None);
    run.restart(false);
    run.beat(&mut a);
    assert_eq!(run.stored.len(), written);
}

#[test]
fn assignment_waits_for_the_delay_and_the_interval() {
    let mut run = Run::new(2);
    (run.settings.initial_delay_ms, run.settings.assignment_interval_ms) = (3_000, 1_000);
    let (mut a, mut b) = (join("a", "p"), join("b", "q"));
    assert_eq!(run.statuses(&mut a), [StatusCode::AssignmentDelayed]);
    run.pass(2_999);
    assert_eq!(run.statuses(&mut b), [StatusCode::AssignmentDelayed]);
    assert_eq!((a.epoch, run.group.state_name()), (1, "Assigning"));
    run.pass(1);
    assert_eq!((run.statuses(&mut a), counts(&a)), (vec![], (2, 0)));
    run.send(StreamsHeartbeat { epoch: -1, ..b }).unwrap();
    assert_eq!(run.statuses(&mut a), [StatusCode::AssignmentDelayed]);
    run.pass(1_000);
    assert_eq!((run.statuses(&mut a), counts(&a)), (vec![], (4, 0)));
}

#[test]
fn task_moves_only_after_its_revocation() {
    let mut run = Run::new(1);
    run.settings.standby_replicas = 1;
    let (mut a, mut b) = (join("a", "p"), join("b", "q"));
    run.beat(&mut a);
    run.beat(&mut b);
    assert_eq!((counts(&a), counts(&b)), ((2, 0), (0, 1)));
    run.beat(&mut a);
    run.beat(&mut b);
    assert_eq!((counts(&a), counts(&b)), ((1, 0), (0, 1)), "a has not confirmed yet");
    run.beat(&mut a);
    run.beat(&mut b);
    assert_eq!((counts(&b), run.group.state_name()), ((1, 1), "Stable"));
}

#[test]
fn member_that_does_not_revoke_in_time_is_removed() {
    let mut run = Run::new(2);
    let (mut a, mut b) = (join("a", "p"), join("b", "q"));
    run.beat(&mut a);
    run.beat(&mut b);
    run.send(a.clone()).unwrap();
    run.pass(9_999);
    assert!(run.send(a.clone()).unwrap().tasks.is_some(), "the reply may have been lost");
    run.pass(1);
    assert_eq!(run.send(a), Err(ErrorCode::UnknownMemberId));
    run.beat(&mut b);
    assert_eq!(counts(&b), (4, 0));
    run.pass(45_000);
    assert_eq!((run.group.state_name(), run.group.next_deadline()), ("Empty", None));
}

#[test]
fn shutdown_request_lasts_until_the_group_is_empty() {
    let mut run = Run::new(1);
    let mut a = StreamsHeartbeat { shutdown: true, ..join("a", "p") };
    run.beat(&mut a);
    assert_eq!(run.statuses(&mut join("b", "q")), [StatusCode::ShutdownApplication]);
    run.pass(45_000);
    assert_eq!(run.statuses(&mut join("b", "q")), []);
}

#[test]
fn endpoints_are_sent_when_they_change() {
    let mut run = Run::new(1);
    let endpoint = Some(Endpoint { host: "h".into(), port: 80 });
    let mut a = StreamsHeartbeat { endpoint, ..join("a", "p") };
    let topics = |reply: StreamsHeartbeatReply| {
        reply.endpoints.map(|all| all.iter().map(|it| it.active.len()).collect::<Vec<_>>())
    };
    assert_eq!(topics(run.beat(&mut a)), Some(vec![2]));
    assert_eq!(topics(run.beat(&mut a)), None);
    let mut b = join("b", "q");
    run.beat(&mut b);
    assert_eq!(topics(run.beat(&mut a)), Some(vec![1]));
    run.send(StreamsHeartbeat { epoch: -1, ..a }).unwrap();
    assert_eq!(topics(run.beat(&mut b)), Some(vec![]));
}

#[test]
fn old_epoch_commits_only_for_tasks_held_since() {
    let mut run = Run::new(1);
    let (mut a, mut b) = (join("a", "p"), join("b", "q"));
    run.beat(&mut a);
    let first = a.epoch;
    run.beat(&mut b);
    (0..2).for_each(|_| drop(run.beat(&mut a)));
    let commit = |generation, topic| {
        let by =
            Committer { member_id: "a".into(), instance_id: None, generation, transactional: true };
        run.group.check_commit(&by, 5, TopicPartition::from_wire(topic, 0).iter())
    };
    assert_eq!(commit(first, "words"), Ok(()));
    assert_eq!(commit(first, "in"), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(commit(first - 1, "words"), Err(ErrorCode::StaleMemberEpoch));
    assert_eq!(commit(a.epoch + 1, "words"), Err(ErrorCode::StaleMemberEpoch));
}

#[test]
fn full_group_admits_only_the_successor_of_a_static_member() {
    let mut run = Run::new(1);
    run.settings.max_size = 1;
    let member = |id| StreamsHeartbeat { instance_id: Some("i".into()), ..join(id, "p") };
    let (mut old, mut new) = (member("old"), member("new"));
    run.beat(&mut old);
    assert_eq!(run.send(join("b", "q")), Err(ErrorCode::GroupMaxSizeReached));
    run.send(StreamsHeartbeat { epoch: -2, ..old.clone() }).unwrap();
    run.beat(&mut new);
    assert_eq!((new.epoch, new.owned), (old.epoch, old.owned));
}

#[test]
fn tombstones_leave_no_group() {
    let mut run = Run::new(1);
    run.beat(&mut join("a", "p"));
    run.group.to_tombstones().iter().for_each(|record| run.group.replay(record));
    assert_eq!(run.group.persisted, Persisted::default());
}
