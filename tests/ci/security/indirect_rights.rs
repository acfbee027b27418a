//! A topology or a config lets a user do no more than a direct request would.

use klog::base::ErrorCode;
use klog::wire::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::streams_group_heartbeat::{
    KeyValue, StreamsGroupHeartbeatResponse, TopicInfo, Topology,
};
use klog::wire::vote::VoteRequest;
use klog::wire::vote::request::{PartitionData, TopicData};
use klog::wire::{alter_configs as whole, incremental_alter_configs as incremental};
use rand::RngExt as _;
use rand::rngs::StdRng;

use super::guarded_node::GuardedNode;
use crate::groups::streams::{join, reading};
use harness::nodes::Nodes;
use harness::offsets::until_ready;
use harness::raw::Raw;
use harness::seed::{chance, rounds};
use harness::wait::until;

const GROUP: i8 = 32;

fn allow(node: &GuardedNode, operations: &str, resource: &str) {
    node.klog("admin", &format!("acls create --allow User:eve --do {operations} --on {resource}"))
        .text();
}

fn exists(node: &GuardedNode, topic: &str) -> bool {
    node.klog("admin", "topics list").text().split_whitespace().any(|word| word == topic)
}

fn joined(raw: &mut Raw, group: &str, topology: &Topology) -> StreamsGroupHeartbeatResponse {
    let member = format!("member-{}", topology.epoch);
    let (_, response) = until_ready(|| {
        raw.call(0, &FindCoordinatorRequest { key: group.into(), ..Default::default() });
        let response = raw.call(1, &join(group, &member, topology.clone()));
        (response.error_code, response)
    });
    response
}

fn with_changelog(source: &str, name: &str, configs: &[(&str, &str)]) -> Topology {
    let pair =
        |it: &(&str, &str)| KeyValue { key: it.0.into(), value: it.1.into(), ..Default::default() };
    let topic_configs = configs.iter().map(pair).collect();
    let mut topology = reading(source);
    topology.subtopologies[0].state_changelog_topics =
        vec![TopicInfo { name: name.into(), topic_configs, ..Default::default() }];
    topology
}

fn random_configs(random: &mut StdRng) -> Vec<(&'static str, &'static str)> {
    let (keys, values) = (klog::config::TOPIC_KEYS, ["true", "1", "20000000", "compact", ""]);
    let count = random.random_range(0..3);
    let one = |_| {
        (
            keys[random.random_range(0..keys.len())].name,
            values[random.random_range(0..values.len())],
        )
    };
    (0..count).map(one).collect()
}

#[test]
fn topology_creates_only_what_create_topics_would() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let (node, mut random) = (GuardedNode::start(&format!("klog.remote.url={url}")), chance());
    let folder = format!("{url}/cluster/salaries-AAAAAAAAAAAAAAAAAAAAAg");
    node.client("admin").make_topic("own-in");
    allow(&node, "create,describe", "topic:own-*");
    allow(&node, "describe", "topic:seen-*");
    allow(&node, "read", "group:*");
    let mut eve = node.client("eve");
    for round in 0..rounds(600, 36) {
        let name = format!("{}-{round}", ["own", "seen", "hidden"][round % 3]);
        let mut configs = if round < 6 { Vec::new() } else { random_configs(&mut random) };
        if round % 2 == 1 {
            configs.extend([("remote.storage.enable", "true"), ("klog.remote.restore", &folder)]);
        }
        let config = |it: &(&str, &str)| CreatableTopicConfig {
            name: it.0.into(),
            value: Some(it.1.into()),
            ..Default::default()
        };
        let topics = vec![CreatableTopic {
            name: (&*name).into(),
            num_partitions: 1,
            replication_factor: 1,
            configs: configs.iter().map(config).collect(),
            ..Default::default()
        }];
        let direct = eve
            .call(7, &CreateTopicsRequest { topics, validate_only: true, ..Default::default() })
            .topics
            .remove(0);
        let response = joined(&mut eve, &name, &with_changelog("own-in", &name, &configs));
        if direct.error_code == 0 {
            until("the changelog exists", || exists(&node, &name).then_some(()));
            continue;
        }
        assert!(!exists(&node, &name), "{name} was created with {configs:?}");
        if direct.error_code != ErrorCode::TopicAuthorizationFailed.to_wire() {
            let cause = direct.error_message.unwrap();
            let mut statuses = response.status.iter().flatten();
            assert!(statuses.any(|it| it.status_detail.contains(&*cause)), "{cause}: {response:?}");
        }
    }
}

#[test]
fn stale_member_neither_sees_nor_creates_topics() {
    let node = GuardedNode::start("");
    let (mut admin, mut eve) = (node.client("admin"), node.client("eve"));
    admin.make_topic("seen-in");
    allow(&node, "describe", "topic:seen-*");
    allow(&node, "read", "group:*");
    assert_eq!(joined(&mut admin, "a", &Topology { epoch: 1, ..reading("merger") }).error_code, 0);
    let refused = joined(&mut eve, "a", &reading("seen-in"));
    assert_eq!(refused.error_code, ErrorCode::TopicAuthorizationFailed.to_wire());
    assert!(!format!("{refused:?}").contains("merger"));

    let planted = Topology { epoch: 1, ..with_changelog("seen-in", "seen-log", &[]) };
    assert_eq!(joined(&mut eve, "b", &planted).error_code, 0);
    assert_eq!(joined(&mut admin, "b", &reading("seen-in")).error_code, 0);
    assert!(!exists(&node, "seen-log"));
}

/// Sets configs of a group, and returns whether that was accepted.
macro_rules! set {
    ($raw:expr, $api:ident::$request:ident, $group:expr, $configs:expr) => {{
        let mut resource = $api::AlterConfigsResource::default();
        (resource.resource_type, resource.resource_name) = (GROUP, $group.into());
        resource.configs.resize_with($configs.len(), Default::default);
        for (config, (key, value)) in resource.configs.iter_mut().zip($configs) {
            (config.name, config.value) = ((*key).into(), Some((*value).into()));
        }
        let request = $api::$request { resources: vec![resource], ..Default::default() };
        $raw.call(1, &request).responses[0].error_code == 0
    }};
}

#[test]
fn group_configs_need_the_rights_for_their_effects() {
    let node = GuardedNode::start("errors.deadletterqueue.auto.create.topics.enable=true");
    let (mut admin, mut eve, mut random) = (node.client("admin"), node.client("eve"), chance());
    admin.make_topic("dlq.write");
    admin.make_topic("dlq.foreign");
    allow(&node, "write", "topic:dlq.write*");
    allow(&node, "create", "topic:dlq.write-create");
    allow(&node, "alter-configs", "group:*");
    allow(&node, "read", "group:true-*");
    let topics = [
        ("dlq.write", true),
        ("dlq.write-create", true),
        ("dlq.write-new", false),
        ("dlq.foreign", false),
    ];
    for round in 0..rounds(2000, 100) {
        let (topic, may_write) = topics[round % topics.len()];
        let [reads, copies, is_preset, is_padded, is_whole]: [bool; 5] = random.random();
        let (group, topic) = (
            format!("{reads}-{round}"),
            if is_padded { format!(" {topic} ") } else { topic.into() },
        );
        let configs = [
            ("errors.deadletterqueue.topic.name", &*topic),
            ("errors.deadletterqueue.copy.record.enable", if copies { "TRUE" } else { "false" }),
        ];
        assert!(!is_preset || set!(admin, whole::AlterConfigsRequest, &*group, &configs[..1]));
        let is_accepted = match is_whole {
            true => set!(eve, whole::AlterConfigsRequest, &*group, &configs),
            false => set!(
                eve,
                incremental::IncrementalAlterConfigsRequest,
                &*group,
                &configs[is_preset.into()..]
            ),
        };
        let expected = if copies { reads && may_write } else { is_preset || may_write };
        assert_eq!(is_accepted, expected, "{group}: {configs:?}, preset: {is_preset}");
    }
}

#[test]
fn trash_and_super_users_need_their_own_rights() {
    let node = GuardedNode::start("");
    node.client("admin").make_topic("gone");
    node.klog("admin", "topics delete gone --yes").text();
    allow(&node, "describe-configs,alter", "cluster");
    assert!(!node.klog("eve", "topics undelete").text().contains("gone"));
    allow(&node, "alter-configs,describe", "topic:gone");
    assert!(!node.klog("eve", "topics undelete gone").ok);
    allow(&node, "create", "topic:gone");
    node.klog("eve", "topics undelete gone").text();

    let file = node.nodes.path("password");
    std::fs::write(&file, "secret").unwrap();
    let create = |user| {
        node.klog("eve", &format!("users create {user} --password-file {}", file.display())).ok
    };
    assert_eq!(["bob", "admin"].map(create), [true, false]);
}

#[test]
fn empty_controller_ignores_a_vote_of_a_user() {
    let mut node = GuardedNode { nodes: Nodes::new() };
    let at = node.nodes.controller_at(1).to_owned();
    node.start_node(
        1,
        &format!("process.roles=broker,controller\ncontroller.quorum.bootstrap.servers={at}"),
    );
    until("the controller listens", || std::net::TcpStream::connect(&at).ok());
    let partitions = vec![PartitionData { replica_epoch: 5, replica_id: 7, ..Default::default() }];
    let topics = vec![TopicData {
        topic_name: "__cluster_metadata".into(),
        partitions,
        ..Default::default()
    }];
    let mut eve = Raw::log_in(&at, "eve");
    eve.send(0, &VoteRequest { cluster_id: Some("invented".into()), topics, ..Default::default() });
    node.nodes.until_listening(1);
}
