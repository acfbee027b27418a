//! Asks klog and Apache Kafka every API with each right alone. Clients without a login are told apart by
//! their addresses: the administrator and the nodes use 127.0.0.1, and the client 127.0.0.2.

mod cases;
mod share;
mod streams;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::time::{Duration, Instant};

use klog::auth::{Operation, ResourceType};
use klog::base::TopicId;
use klog::broker::{APIS, Right};
use klog::wire::allocate_producer_ids::AllocateProducerIdsRequest;
use klog::wire::alter_partition::AlterPartitionRequest;
use klog::wire::broker_heartbeat::BrokerHeartbeatRequest;
use klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use klog::wire::create_acls::{AclCreation, CreateAclsRequest};
use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest};
use klog::wire::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use klog::wire::delete_groups::DeleteGroupsRequest;
use klog::wire::describe_acls::DescribeAclsRequest;
use klog::wire::fetch_snapshot::FetchSnapshotRequest;
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::list_groups::ListGroupsRequest;
use klog::wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use klog::wire::vote::VoteRequest;
use klog::wire::{Fields, Request};

use crate::cluster::programs;
use harness::broker::Broker;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::Raw;
use harness::recording::{Answers, assert_same_as_kafka};
use harness::wait::until;

const CLIENT: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const ADMIN: &str = "127.0.0.1";
const SETTINGS: [(&str, &str); 7] = [
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    // Until the first ACLs close it.
    ("allow.everyone.if.no.acl.found", "true"),
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("share.coordinator.state.topic.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("auto.create.topics.enable", "true"),
];
/// The errors of a coordinator or partition that is not ready.
const TRANSIENT: [i16; 5] = [6, 14, 15, 16, 51];

/// The names of a round's resources. Only the first topic and group exist.
struct Names {
    topic: String,
    missing: String,
    new: String,
    group: String,
    transaction: String,
}

struct Side {
    address: String,
    admin: Raw,
    /// The controller, if it is a process of its own.
    controller: Option<Raw>,
}

impl Side {
    fn new(address: &str) -> Side {
        Side::closed(address, None)
    }

    fn of_cluster(cluster: &KafkaCluster) -> Side {
        Side::closed(&cluster.bootstrap(), Some(Raw::connect(&cluster.controllers[0].address)))
    }

    /// Closes the broker to everyone but the administrator.
    fn closed(address: &str, controller: Option<Raw>) -> Side {
        let mut side = Side { admin: Raw::connect(address), address: address.into(), controller };
        let types = [
            (ResourceType::Cluster, "kafka-cluster"),
            (ResourceType::Topic, "*"),
            (ResourceType::Group, "*"),
            (ResourceType::TransactionalId, "*"),
        ];
        for (resource, name) in types {
            side.allow(ADMIN, Operation::All, resource, name);
        }
        side
    }

    fn allow(&mut self, host: &str, operation: Operation, resource: ResourceType, name: &str) {
        let acl = AclCreation {
            resource_type: resource.to_wire(),
            resource_name: name.into(),
            resource_pattern_type: 3,
            principal: "User:ANONYMOUS".into(),
            host: host.into(),
            operation: operation.to_wire(),
            permission_type: 3,
            ..Default::default()
        };
        let created =
            self.admin.call(3, &CreateAclsRequest { creations: vec![acl], ..Default::default() });
        assert_eq!(created.results[0].error_code, 0, "{created:?}");
        self.until_listed(host, operation, resource, true);
    }

    /// Takes all rights from the client.
    fn forbid(&mut self) {
        let all = DeleteAclsFilter {
            resource_type_filter: 1,
            resource_name_filter: None,
            pattern_type_filter: 1,
            principal_filter: None,
            host_filter: Some(CLIENT.to_string().into()),
            operation: 1,
            permission_type: 1,
            ..Default::default()
        };
        let deleted =
            self.admin.call(3, &DeleteAclsRequest { filters: vec![all], ..Default::default() });
        assert_eq!(deleted.filter_results[0].error_code, 0, "{deleted:?}");
        for acl in &deleted.filter_results[0].matching_acls {
            let operation = Operation::from_wire(acl.operation).expect("an operation");
            let resource = ResourceType::from_wire(acl.resource_type).expect("a type");
            self.until_listed(&CLIENT.to_string(), operation, resource, false);
        }
    }

    /// In Kafka, the authorizers of broker and controller each learn of a change after its commit.
    fn until_listed(
        &mut self,
        host: &str,
        operation: Operation,
        resource: ResourceType,
        is_there: bool,
    ) {
        let wanted = DescribeAclsRequest {
            resource_type_filter: resource.to_wire(),
            resource_name_filter: None,
            pattern_type_filter: 1,
            principal_filter: None,
            host_filter: Some(host.into()),
            operation: operation.to_wire(),
            permission_type: 1,
            ..Default::default()
        };
        for node in std::iter::once(&mut self.admin).chain(&mut self.controller) {
            until("each node learns of a changed ACL", || {
                node.call(3, &wanted).resources.is_empty() != is_there
            });
        }
    }

    /// The resources of a round.
    fn prepare(&mut self, round: usize) -> Names {
        let name = |kind: &str| format!("{kind}-{round:02}");
        let names = Names {
            topic: name("topic"),
            missing: name("missing"),
            new: name("new"),
            group: name("group"),
            transaction: name("transaction"),
        };
        self.admin.make_topic(&names.topic);
        let partition = OffsetCommitRequestPartition { committed_offset: 0, ..Default::default() };
        let topic = OffsetCommitRequestTopic {
            name: names.topic.as_str().into(),
            partitions: vec![partition],
            ..Default::default()
        };
        let commit = OffsetCommitRequest {
            group_id: names.group.as_str().into(),
            topics: vec![topic],
            ..Default::default()
        };
        cases::find_coordinators(&mut self.admin, &names);
        let committed = answer(&mut self.admin, 8, &commit, |_| String::new());
        assert_eq!(committed, "[0] ");
        names
    }

    /// The answer that the client gets: its error codes, and what `show` finds.
    fn ask<R: Request>(
        &self,
        version: i16,
        request: &R,
        show: impl Fn(&R::Response) -> String,
    ) -> String {
        let mut raw = Raw::connect_from(CLIENT, &self.address);
        answer(&mut raw, version, request, show)
    }
}

fn answer<R: Request>(
    raw: &mut Raw,
    version: i16,
    request: &R,
    show: impl Fn(&R::Response) -> String,
) -> String {
    let end = Instant::now() + Duration::from_secs(5);
    until("the coordinator or the partition is ready", || {
        raw.send(version, request);
        let Some(response) = raw.try_receive::<R>(version) else { return Some("closed".into()) };
        let mut codes = BTreeSet::new();
        response.error_codes(&mut |code| {
            codes.insert(code);
        });
        let is_final = !codes.iter().any(|code| TRANSIENT.contains(code)) || Instant::now() >= end;
        is_final.then(|| format!("{:?} {}", Vec::from_iter(codes), show(&response)))
    })
}

fn answers_with_each_right(broker: &Broker) -> Answers {
    let mut side = Side::new(broker.address());
    let rights: BTreeSet<Right> = APIS.iter().flat_map(|api| api.rights).copied().collect();
    let rounds = std::iter::once(None).chain(rights.into_iter().map(Some));
    let mut all = Answers::new();
    for (round, right) in rounds.enumerate() {
        let names = side.prepare(round);
        if let Some(Right { operation, resource }) = right {
            let name = if resource == ResourceType::Cluster { "kafka-cluster" } else { "*" };
            side.allow(&CLIENT.to_string(), operation, resource, name);
        }
        let answers = [
            share::ask_all(&mut side, &names),
            streams::ask_all(&mut side, &names),
            cases::ask_all(&side, &names),
        ];
        side.forbid();
        let with = right.map_or("nothing".into(), |it| format!("{} {}", it.operation, it.resource));
        // Equal answers of several rounds share a line of the recording.
        let unnumbered = |text: &str| text.replace(&format!("-{round:02}"), "");
        for (what, answer) in answers.concat() {
            let what = unnumbered(&what).replace(", ", "; ");
            all.push((format!("{what}, {with}"), unnumbered(&answer)));
        }
    }
    all
}

#[test]
fn each_right_alone_allows_the_same_as_in_apache_kafka() {
    let klogs = answers_with_each_right(&Broker::klog(None, &SETTINGS));
    let ask_kafka = || answers_with_each_right(&Broker::kafka_with(&SETTINGS));
    assert_same_as_kafka("permissions", klogs, ask_kafka);
}

/// The broker sends the request on, and the controller learns who asks.
#[test]
fn controller_authorizes_the_client_of_a_forwarded_request() {
    for controller in programs() {
        let cluster = KafkaCluster::with(&[controller], &[Program::Klog], &SETTINGS);
        let mut side = Side::of_cluster(&cluster);
        let create = |name: &str| {
            let topic = CreatableTopic {
                name: name.into(),
                num_partitions: 1,
                replication_factor: 1,
                ..Default::default()
            };
            CreateTopicsRequest { topics: vec![topic], ..Default::default() }
        };
        let codes = |side: &Side, name| side.ask(7, &create(name), |_| String::new());
        assert_eq!(codes(&side, "refused"), "[29] ", "{controller:?}");
        side.allow(&CLIENT.to_string(), Operation::Create, ResourceType::Topic, "orders");
        assert_eq!(codes(&side, "refused"), "[29] ", "{controller:?}");
        assert_eq!(codes(&side, "orders"), "[0] ", "{controller:?}");
    }
}

/// The log of the controller tells the operator of a node without rights what to do.
#[test]
fn controller_refuses_requests_of_nodes_from_a_client() {
    for controller in programs() {
        let cluster = KafkaCluster::with(&[controller], &[Program::Klog], &SETTINGS);
        let address = cluster.controllers[0].address.clone();
        let side = Side { address, ..Side::of_cluster(&cluster) };
        let answers = [
            side.ask(1, &BrokerHeartbeatRequest::default(), |_| String::new()),
            side.ask(3, &AlterPartitionRequest::default(), |_| String::new()),
            side.ask(0, &AllocateProducerIdsRequest::default(), |_| String::new()),
            side.ask(1, &VoteRequest::default(), |_| String::new()),
            side.ask(1, &FetchSnapshotRequest::default(), |_| String::new()),
        ];
        assert_eq!(answers, ["[31] "; 5], "{controller:?}");
        if controller == Program::Klog {
            let log = cluster.controllers[0].log();
            let remedy = "User:ANONYMOUS needs cluster-action, as a node of the cluster: add it to super.users";
            assert!(log.contains(remedy), "{log}");
        }
    }
}

/// An administrator finds each refusal in the log, with the command that allows the request.
#[test]
fn audit_log_names_the_command_that_allows_a_refused_request() {
    let broker = klog_with(KlogOnly::LogText, &SETTINGS);
    let side = Side::new(broker.address());
    let list = ListGroupsRequest::default();
    assert_eq!(side.ask(4, &list, |_| String::new()), "[0] ");
    let delete = DeleteGroupsRequest { groups_names: vec!["billing".into()], ..Default::default() };
    assert_eq!(side.ask(2, &delete, |_| String::new()), "[30] ");
    let lines = broker.log_lines("klog::audit");
    let command = "klog acls create --allow User:ANONYMOUS --do delete --on group:billing";
    assert!(lines.len() == 1 && lines[0].contains(command), "{lines:?}");
    assert!(lines[0].contains("127.0.0.2") && lines[0].contains("DeleteGroups"), "{lines:?}");
    assert_eq!(broker.log_lines("allow.everyone.if.no.acl.found=true").len(), 1);
}

/// A consumer that subscribes to a regular expression gets only topics that it may describe.
#[test]
fn regular_expression_matches_only_described_topics() {
    let broker = Broker::with(&SETTINGS);
    let mut side = Side::new(broker.address());
    let (own, _) = (side.admin.make_topic("orders-own"), side.admin.make_topic("orders-other"));
    side.allow(&CLIENT.to_string(), Operation::Read, ResourceType::Group, "*");
    side.allow(&CLIENT.to_string(), Operation::Read, ResourceType::Topic, "orders-own");
    let find = FindCoordinatorRequest { key: "readers".into(), ..Default::default() };
    assert_eq!(answer(&mut side.admin, 2, &find, |_| String::new()), "[0] ");
    let mut raw = Raw::connect_from(CLIENT, broker.address());
    let mut request = ConsumerGroupHeartbeatRequest {
        group_id: "readers".into(),
        member_id: "b0c7f2f6-2a52-4d3f-8c3b-0e0f4ab5a001".into(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_regex: Some("orders-.*".into()),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    let assigned = until("the member gets a topic", || {
        let response = raw.call(1, &request);
        if !TRANSIENT.contains(&response.error_code) {
            assert_eq!(response.error_code, 0, "{response:?}");
            // The expression stays as it is.
            request.subscribed_topic_regex = None;
            request.member_epoch = response.member_epoch;
            request.topic_partitions = None;
            request.rebalance_timeout_ms = -1;
        }
        response.assignment.map(|it| it.topic_partitions).filter(|topics| !topics.is_empty())
    });
    let ids: Vec<TopicId> = assigned.iter().map(|topic| topic.topic_id).collect();
    assert_eq!(ids, [own]);
}
