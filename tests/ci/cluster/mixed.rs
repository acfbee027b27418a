//! Nodes of Apache Kafka and of klog in one cluster, under load and faults. In a quorum, klog is follower,
//! candidate and leader: a wrong response would end the process of Kafka's controllers.

use harness::cluster::broker_faults::{Fault, run_mixed};
use harness::cluster::kafka_cluster::{FIXED_VOTERS, Program};
use harness::cluster::quorum_faults::run_quorum;

const KAFKA: Program = Program::Kafka;
const KLOG: Program = Program::Klog;

#[test]
fn mixed_cluster_keeps_every_acked_record_through_faults() {
    let faults = [(1, Fault::Kill), (2, Fault::Stop), (1, Fault::Pause), (2, Fault::Cut)];
    run_mixed(&[], &[&faults[..], &[(0, Fault::Kill)]].concat());
}

#[test]
fn klog_is_two_of_three_controllers_through_faults() {
    run_quorum(&[KLOG, KAFKA, KLOG], &[]);
}

/// Without directory ids and without voters in the log, as in clusters before Kafka 3.9.
#[test]
#[ignore = "campaign kafka"]
fn klog_is_one_of_three_fixed_voters_through_faults() {
    run_quorum(&[KLOG, KAFKA, KAFKA], &[FIXED_VOTERS]);
}
