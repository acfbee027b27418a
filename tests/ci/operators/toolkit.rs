//! `klog doctor`, `export`, `apply` and `top` with Apache Kafka, and with several nodes of klog.

use harness::broker::Broker;
use harness::nodes::Nodes;
use harness::toolkit::secured::SecuredNode;
use harness::toolkit::{User, cluster, field};

/// The shared Kafka has the topics of other tests, and no logins. One test starts one node.
#[test]
fn toolkit_works_with_a_secured_apache_kafka() {
    let node = SecuredNode::start(Broker::kafka_with);
    node.apply_and_export_agree();
    node.doctor_explains_failed_connections();
    node.doctor_finds_planted_faults();
    node.missing_rights_are_notes();
}

#[test]
fn toolkit_works_with_three_nodes() {
    let mut nodes = Nodes::new();
    let quick = "--set broker.session.timeout.ms=5000 --set broker.heartbeat.interval.ms=300";
    for node in 1..=3 {
        nodes
            .start(node, &format!("--peers {} --listen {} {quick}", nodes.peers(), nodes.at(node)));
    }
    (1..=3).for_each(|node| nodes.until_listening(node));
    nodes.until_voters(3);
    let user = User::at(&format!("{},{}", nodes.at(1), nodes.at(2)));
    user.until_found(&[]);
    User::at(nodes.controller_at(1)).until_found(&["wrong-protocol"]);
    cluster::doctor_finds_faults_of_placement(&user);
    cluster::top_and_doctor_report_a_dead_broker(&user, || nodes.kill(3));
}

#[test]
fn doctor_finds_two_voters_with_one_address() {
    let mut nodes = Nodes::new();
    let voters = format!("1@{},2@{}", nodes.controller_at(1), nodes.controller_at(2));
    for node in 1..=2 {
        let own = format!(
            "--set controller.quorum.voters={voters} --set advertised.listeners=PLAINTEXT://{}",
            nodes.at(1)
        );
        nodes.start(node, &format!("{} {own}", nodes.as_kafka(node)));
    }
    // Node 1 refuses to describe the configs of node 2.
    let checks = ["duplicate-address", "even-voters", "not-checked", "too-few-brokers"];
    let findings = User::at(nodes.at(1)).with("--timeout 5s").until_found(&checks);
    assert!(field(&findings, "duplicate-address", "problem").contains("nodes 1,2"));
    User::paste(&findings);
}
