//! Streams groups (KIP-1071) with raw heartbeats. klog and Apache Kafka answer them alike, and
//! continue each other's groups in one data directory.

use klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use klog::wire::join_group::{JoinGroupRequest, JoinGroupRequestProtocol};
use klog::wire::streams_group_describe::{DescribedGroup, StreamsGroupDescribeRequest};
use klog::wire::streams_group_heartbeat::{
    CopartitionGroup, Endpoint, KeyValue, StreamsGroupHeartbeatRequest as Heartbeat,
    StreamsGroupHeartbeatResponse, Subtopology, TaskIds, TopicInfo, Topology,
};
use serde_json::Value;

use harness::broker::Broker;
use harness::checkout;
use harness::offsets::{Commit, until_ready};
use harness::process::{Finished, run};
use harness::raw::Raw;
use harness::wait::until;

/// Settings for groups that react at once.
pub const QUICK: [(&str, &str); 4] = [
    ("group.streams.initial.rebalance.delay.ms", "0"),
    ("group.streams.assignment.interval.ms", "0"),
    ("group.streams.heartbeat.interval.ms", "200"),
    ("group.streams.min.heartbeat.interval.ms", "200"),
];

/// A topology that only reads a topic.
pub fn reading(topic: &str) -> Topology {
    let source_topics = vec![topic.into()];
    let only = Subtopology { subtopology_id: "0".into(), source_topics, ..Default::default() };
    Topology { subtopologies: vec![only], ..Default::default() }
}

/// A topology that repartitions a topic and keeps state about it.
pub fn counting(application: &str, topic: &str) -> Topology {
    let internal = |kind: &str| TopicInfo {
        name: format!("{application}-{kind}").into(),
        ..Default::default()
    };
    let compact =
        KeyValue { key: "cleanup.policy".into(), value: "compact".into(), ..Default::default() };
    let mut topology = reading(topic);
    topology.subtopologies[0].repartition_sink_topics = vec![internal("repartition").name];
    topology.subtopologies.push(Subtopology {
        subtopology_id: "1".into(),
        repartition_source_topics: vec![internal("repartition")],
        state_changelog_topics: vec![TopicInfo {
            topic_configs: vec![compact],
            ..internal("changelog")
        }],
        ..Default::default()
    });
    topology
}

/// The first heartbeat of a member, which is a process of its own.
pub fn join(group: &str, member: &str, topology: Topology) -> Heartbeat {
    Heartbeat {
        group_id: group.into(),
        member_id: member.into(),
        endpoint_information_epoch: -1,
        rebalance_timeout_ms: 120_000,
        topology: Some(topology),
        active_tasks: Some(Vec::new()),
        standby_tasks: Some(Vec::new()),
        warmup_tasks: Some(Vec::new()),
        process_id: Some(member.into()),
        ..Default::default()
    }
}

fn run_klog(broker: &Broker, line: &str) -> Finished {
    let mut command = checkout::klog();
    command.args(line.split_whitespace()).env("KLOG_BOOTSTRAP_SERVERS", broker.address());
    run(&mut command, b"", harness::wait::PATIENCE)
}

/// The JSON lines of a `klog groups` command.
pub fn klog_groups(broker: &Broker, line: &str) -> Vec<Value> {
    let text = run_klog(broker, &format!("groups {line} --format json")).text();
    text.lines().map(|line| serde_json::from_str(line).expect("a line is JSON")).collect()
}

/// Sends a heartbeat, and turns it into the next one of a member that follows its assignment.
fn beat(raw: &mut Raw, member: &mut Heartbeat) -> StreamsGroupHeartbeatResponse {
    let (code, response) = until_ready(|| {
        let response = raw.call(1, member);
        (response.error_code, response)
    });
    if code == 0 {
        (member.member_epoch, member.topology) = (response.member_epoch, None);
        if response.active_tasks.is_some() {
            member.active_tasks.clone_from(&response.active_tasks);
            member.standby_tasks.clone_from(&response.standby_tasks);
        }
    }
    response
}

fn count(tasks: &Option<Vec<TaskIds>>) -> usize {
    tasks.iter().flatten().map(|it| it.partitions.len()).sum()
}

fn statuses(response: &StreamsGroupHeartbeatResponse) -> Vec<i8> {
    response.status.iter().flatten().map(|it| it.status_code).collect()
}

fn describe(raw: &mut Raw, group: &str) -> DescribedGroup {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![group.into()],
        include_topology_description: true,
        ..Default::default()
    };
    let (_, mut described) = until_ready(|| {
        let described = raw.call(1, &request).groups.remove(0);
        (described.error_code, described)
    });
    described.members.sort_by(|a, b| a.member_id.cmp(&b.member_id));
    described
}

fn set_config(raw: &mut Raw, group: &str, name: &str, value: &str) {
    let config =
        AlterableConfig { name: name.into(), value: Some(value.into()), ..Default::default() };
    let resource = AlterConfigsResource {
        resource_type: 32,
        resource_name: group.into(),
        configs: vec![config],
        ..Default::default()
    };
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource], ..Default::default() };
    assert_eq!(raw.call(1, &request).responses[0].error_code, 0);
}

/// The answers of one broker, without the parts that depend on its assignor.
struct Script<'a> {
    broker: &'a Broker,
    raw: Raw,
    /// Starts the names of all groups.
    prefix: &'static str,
    lines: Vec<String>,
}

impl Script<'_> {
    fn run(broker: &Broker, prefix: &'static str) -> Vec<String> {
        let mut script =
            Script { broker, raw: Raw::connect(broker.address()), prefix, lines: Vec::new() };
        script.rebalance();
        script.refusals();
        script.statuses();
        script.static_members();
        script.other_types();
        script.lines.iter().map(|line| line.replace(prefix, "")).collect()
    }

    fn name(&self, group: &str) -> String {
        format!("{}{group}", self.prefix)
    }

    fn note(&mut self, what: &str, value: impl std::fmt::Debug) {
        self.lines.push(format!("{what}: {value:?}"));
    }

    fn beat(&mut self, what: &str, member: &mut Heartbeat) -> StreamsGroupHeartbeatResponse {
        let it = beat(&mut self.raw, member);
        let timing =
            (it.heartbeat_interval_ms, it.task_offset_interval_ms, it.acceptable_recovery_lag);
        let state = (it.error_code, it.member_epoch, statuses(&it), count(&member.active_tasks));
        self.note(what, (state, timing));
        it
    }

    fn once(&mut self, what: &str, member: &Heartbeat, change: impl FnOnce(&mut Heartbeat)) {
        let mut changed = member.clone();
        change(&mut changed);
        self.beat(what, &mut changed);
    }

    fn describe(&mut self, what: &str, group: &str) {
        let mut group = describe(&mut self.raw, group);
        group.error_message = None;
        for member in &mut group.members {
            (member.assignment, member.target_assignment) = Default::default();
        }
        self.note(what, group);
    }

    fn commit(&mut self, what: &str, commit: &Commit) {
        let (code, ()) = until_ready(|| (self.raw.commit(commit), ()));
        self.note(what, code);
    }

    fn klog(&mut self, line: &str) {
        let finished = run_klog(self.broker, &format!("groups {line} --format json"));
        self.note(line, (finished.ok, String::from_utf8_lossy(&finished.stdout)));
    }

    fn rebalance(&mut self) {
        let group = &self.name("count");
        let (mut a, mut b) =
            (join(group, "a", counting(group, "t")), join(group, "b", counting(group, "t")));
        self.commit("commit before the first member", &Commit { group, ..Commit::default() });
        self.beat("a joins", &mut a);
        until("the topics exist", || {
            statuses(&beat(&mut self.raw, &mut a)).is_empty().then_some(())
        });
        self.beat("a has all tasks", &mut a);
        self.describe("one member", group);
        self.klog(&format!("describe {group} --members"));
        let first_epoch = a.member_epoch;
        b.user_endpoint = Some(Endpoint { host: "b".into(), port: 80, ..Default::default() });
        self.beat("b joins", &mut b);
        self.describe("reconciling", group);
        self.beat("a has to revoke", &mut a);
        self.beat("b waits", &mut b);
        self.beat("a has revoked", &mut a);
        self.once("a has lost a reply", &a, |it| it.member_epoch = first_epoch);
        let endpoints = self.beat("b gets tasks", &mut b).partitions_by_user_endpoint;
        let partitions = endpoints.iter().flatten().flat_map(|it| &it.active_partitions);
        self.note(
            "partitions of endpoints",
            partitions.map(|it| it.partitions.len()).sum::<usize>(),
        );
        self.describe("stable", group);
        self.once("a is ahead", &a, |it| it.member_epoch += 1);
        self.once("a is behind", &a, |it| it.member_epoch = 1);
        self.once("a runs an unknown task", &a, |it| {
            let unknown =
                TaskIds { subtopology_id: "0".into(), partitions: vec![9], ..Default::default() };
            it.active_tasks = Some(vec![unknown]);
        });
        self.once("another topology", &join(group, "c", reading("t")), |_| ());
        let commit = Commit { group, member: "b", epoch: b.member_epoch, ..Commit::default() };
        self.commit("commit", &commit);
        self.commit("commit of an old epoch", &Commit { epoch: 1, ..commit });
        self.commit("commit of a new epoch", &Commit { epoch: 99, ..commit });
        self.commit("commit in an old version", &Commit { version: 8, ..commit });
        self.commit("commit of a stranger", &Commit { group, ..Commit::default() });
        self.klog(&format!("delete {group} --yes"));
        self.klog(&format!("delete-offsets {group} --topic t --yes"));
        self.once("b stops the application", &b, |it| {
            (it.member_epoch, it.shutdown_application) = (-1, true)
        });
        self.beat("a learns of it", &mut a);
        self.once("b is gone", &b, |_| ());
        self.once("a leaves", &a, |it| it.member_epoch = -1);
        self.describe("empty", group);
        self.klog(&format!("describe {group} --state"));
        self.klog(&format!("reset {group} --topic t --to earliest"));
        self.klog(&format!("delete {group} --yes"));
        self.describe("deleted", group);
    }

    fn refusals(&mut self) {
        let group = &self.name("refused");
        let good = &join(group, "a", counting(group, "t"));
        fn part(heartbeat: &mut Heartbeat, at: usize) -> &mut Subtopology {
            &mut heartbeat.topology.as_mut().expect("it joins").subtopologies[at]
        }
        self.once("no group id", good, |it| it.group_id = "".into());
        self.once("no member id", good, |it| it.member_id = " ".into());
        self.once("empty rack", good, |it| it.rack_id = Some("".into()));
        self.once("no timeout", good, |it| it.rebalance_timeout_ms = -1);
        self.once("no standby list", good, |it| it.standby_tasks = None);
        self.once("no topology", good, |it| it.topology = None);
        self.once("late topology", good, |it| it.member_epoch = 2);
        self.once("low epoch", good, |it| (it.member_epoch, it.topology) = (-3, None));
        self.once("not static", good, |it| (it.member_epoch, it.topology) = (-2, None));
        self.once("unknown group", good, |it| (it.member_epoch, it.topology) = (2, None));
        self.once("pattern", good, |it| part(it, 0).source_topic_regex = vec!["t.*".into()]);
        self.once("bad name", good, |it| part(it, 0).source_topics = vec!["a b".into()]);
        self.once("broker's topic", good, |it| {
            part(it, 0).source_topics = vec!["__consumer_offsets".into()]
        });
        self.once("sized changelog", good, |it| {
            part(it, 1).state_changelog_topics[0].partitions = 2
        });
        self.once("no writer", good, |it| part(it, 0).repartition_sink_topics.clear());
        self.describe("no group is left", group);
    }

    fn statuses(&mut self) {
        let group = &self.name("missing");
        self.beat("missing source", &mut join(group, "a", counting(group, "absent")));
        self.describe("not ready", group);
        let mut joined = reading("t");
        joined.subtopologies[0].source_topics.push("wide".into());
        self.beat("inputs of two sizes", &mut join(&self.name("merge"), "a", joined.clone()));
        self.klog(&format!("describe {} --members", self.name("merge")));
        let both = CopartitionGroup { source_topics: vec![0, 1], ..Default::default() };
        joined.subtopologies[0].copartition_groups = vec![both];
        self.beat("not copartitioned", &mut join(&self.name("join"), "a", joined));
        let group = &self.name("stale");
        self.beat("new topology", &mut join(group, "a", Topology { epoch: 2, ..reading("t") }));
        self.beat("old topology", &mut join(group, "b", Topology { epoch: 1, ..reading("wide") }));
        for (name, value, status) in
            [("initial.rebalance.delay.ms", "600000", 5), ("rack.aware.assignment.tags", "zone", 6)]
        {
            let group = &self.name(name);
            set_config(&mut self.raw, group, &format!("streams.{name}"), value);
            until("the config takes effect", || {
                let mut member = join(group, "a", reading("t"));
                let found = statuses(&beat(&mut self.raw, &mut member));
                beat(&mut self.raw, &mut Heartbeat { member_epoch: -1, ..member });
                (found == [status]).then_some(())
            });
        }
    }

    fn static_members(&mut self) {
        let group = &self.name("static");
        let member = |id| Heartbeat {
            instance_id: Some("i".into()),
            process_id: Some("p".into()),
            ..join(group, id, reading("t"))
        };
        let (mut old, mut new) = (member("old"), member("new"));
        self.beat("static member", &mut old);
        self.beat("its id is in use", &mut new);
        self.once("it pauses", &old, |it| it.member_epoch = -2);
        self.describe("paused", group);
        self.beat("its successor", &mut new);
        self.beat("it is fenced", &mut old);
        self.describe("replaced", group);
    }

    fn other_types(&mut self) {
        let group = &self.name("types");
        let mut member = join(group, "a", reading("t"));
        let protocol = JoinGroupRequestProtocol { name: "any".into(), ..Default::default() };
        let classic = JoinGroupRequest {
            group_id: group.as_str().into(),
            session_timeout_ms: 60_000,
            rebalance_timeout_ms: 60_000,
            protocol_type: "other".into(),
            protocols: vec![protocol],
            ..Default::default()
        };
        let mut consumer = ConsumerGroupHeartbeatRequest {
            group_id: group.as_str().into(),
            member_id: "m".into(),
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec!["t".into()]),
            topic_partitions: Some(Vec::new()),
            ..Default::default()
        };
        self.beat("Streams member", &mut member);
        let codes = (self.raw.call(3, &classic).error_code, self.raw.call(1, &consumer).error_code);
        self.note("other members", codes);
        self.once("it leaves", &member, |it| it.member_epoch = -1);
        let codes = (self.raw.call(1, &consumer).error_code, self.raw.call(3, &classic).error_code);
        self.note("other members of the empty group", codes);
        self.beat("in a classic group", &mut join(group, "a", reading("t")));
        self.describe("a classic group", group);
        consumer.group_id = self.name("consumers").into();
        assert_eq!(self.raw.call(1, &consumer).error_code, 0);
        self.beat("in a consumer group", &mut join(&consumer.group_id, "a", reading("t")));
    }
}

/// Sends heartbeats until the group is stable.
fn settle(broker: &Broker, members: &mut [Heartbeat]) {
    let mut raw = Raw::connect(broker.address());
    until("the group is stable", || {
        for member in members.iter_mut() {
            let response = beat(&mut raw, member);
            assert_eq!(response.error_code, 0, "{response:?}");
        }
        let standbys: usize = members.iter().map(|it| count(&it.standby_tasks)).sum();
        (describe(&mut raw, "kept").group_state == "Stable" && standbys == 2).then_some(())
    });
    assert_eq!(members.iter().map(|it| count(&it.active_tasks)).sum::<usize>(), 4);
}

/// Starts both brokers, whatever is under test.
#[test]
fn streams_groups_behave_as_in_kafka_and_survive_takeovers() {
    let more = [("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")];
    let mut broker = Broker::kafka_with(&[&QUICK[..], &more].concat());
    broker.create_topic("t", 2, &[]);
    broker.create_topic("wide", 3, &[]);
    let mut raw = Raw::connect(broker.address());
    let find = FindCoordinatorRequest { key: "kept".into(), ..Default::default() };
    until_ready(|| (raw.call(2, &find).error_code, ()));
    let theirs = Script::run(&broker, "first-");
    set_config(&mut raw, "kept", "streams.num.standby.replicas", "1");
    let member = |id| join("kept", id, counting("kept", "t"));
    let mut members = vec![member("a"), member("b")];
    settle(&broker, &mut members);
    let described = describe(&mut raw, "kept");

    broker.stop();
    broker.hand_over();
    let mut raw = Raw::connect(broker.address());
    assert_eq!(describe(&mut raw, "kept").members, described.members);
    settle(&broker, &mut members);
    assert_eq!(describe(&mut raw, "kept").topology, described.topology);
    let ours = Script::run(&broker, "second-");
    let differing = ours.iter().zip(&theirs).filter(|(ours, theirs)| ours != theirs);
    let differing: String = differing.map(|(a, b)| format!("klog  {a}\nKafka {b}\n")).collect();
    members.push(member("c"));
    settle(&broker, &mut members);
    let described = describe(&mut raw, "kept");

    broker.stop();
    broker.hand_over();
    let mut raw = Raw::connect(broker.address());
    // Just after its start, Kafka may describe the group without its members.
    until("Kafka shows the same members", || {
        let members = describe(&mut raw, "kept").members;
        if members == described.members { Ok(()) } else { Err(members) }
    });
    settle(&broker, &mut members);
    assert_eq!(describe(&mut raw, "kept").topology, described.topology);
    assert_eq!(describe(&mut raw, "second-count").error_code, 69, "klog has deleted it");
    assert!(differing.is_empty(), "{differing}");
}

#[test]
fn streams_version_feature_turns_streams_groups_off() {
    let broker = Broker::with(&QUICK);
    let mut raw = Raw::connect(broker.address());
    let find = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    until_ready(|| (raw.call(2, &find).error_code, ()));
    for (level, code) in [(0, 35), (1, 0)] {
        run_klog(&broker, &format!("cluster features --set streams.version={level}")).text();
        until("the level takes effect", || {
            (beat(&mut raw, &mut join("g", "a", reading("t"))).error_code == code).then_some(())
        });
        assert_eq!(describe(&mut raw, "g").error_code, code);
    }
}
