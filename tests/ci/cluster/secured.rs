//! klog and Apache Kafka in one cluster whose nodes reach each other only with TLS and a login.

use crate::cluster::peer;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::cluster::node_links::{WITH_CERTIFICATES, WITH_LOGINS, WITH_TOKENS};
use harness::history::{Promise, assert_none, check};
use harness::loads::client_load::ClientLoad;
use harness::loads::load::{Target, read_all};

const TOPIC: &str = "t";

/// A leader fails, and its records are all there.
fn records_are_replicated(controllers: &[Program], other: Program, links: (&str, &str)) {
    let brokers = [Program::Klog, other, Program::Klog];
    let properties = [links, ("leader.imbalance.check.interval.seconds", "1")];
    let mut cluster = KafkaCluster::with(controllers, &brokers, &properties);
    cluster.create_replicated(TOPIC, &[]);
    cluster.until_in_sync(&[TOPIC], 3);
    let load = ClientLoad::start(&cluster.bootstrap(), TOPIC, 3, None);
    for at in 0..3 {
        cluster.brokers[at].stop();
        cluster.brokers[at].start();
        cluster.until_in_sync(&[TOPIC], 3);
    }
    let target = Target { topic: TOPIC.into(), partitions: 3, configs: vec![], codec: "none" };
    assert_none(&check(Promise::Once, &load.finish(), &read_all(&cluster.bootstrap(), &target)));
}

#[test]
fn nodes_log_in_to_each_other_over_tls() {
    records_are_replicated(
        &[Program::Klog, Program::Kafka, Program::Klog],
        Program::Kafka,
        WITH_LOGINS,
    );
}

#[test]
fn nodes_log_in_to_each_other_with_tokens() {
    records_are_replicated(&[Program::Klog], peer(), WITH_TOKENS);
}

#[test]
fn nodes_know_each_other_by_their_certificates() {
    records_are_replicated(&[Program::Klog], peer(), WITH_CERTIFICATES);
}
