//! Clusters and quorums, of klog alone and mixed with Apache Kafka.

mod commands;
mod damage;
mod delete_records;
mod log_dirs;
mod mixed;
mod quorum_tools;
mod quorum_voters;
mod secured;
mod secured_cli;
mod throttle;
mod transactions;

use harness::cluster::kafka_cluster::Program;
use harness::seed::is_long;

/// The program of a node that only accompanies the klog under test: Apache Kafka in a campaign, and
/// otherwise klog, which starts much faster.
pub fn peer() -> Program {
    if is_long() { Program::Kafka } else { Program::Klog }
}

/// klog, and in a campaign also Apache Kafka.
pub fn programs() -> Vec<Program> {
    if is_long() { vec![Program::Klog, Program::Kafka] } else { vec![Program::Klog] }
}
