//! More kinds of clusters with nodes of Apache Kafka and of klog, under load and faults.

mod observer;
mod queue_moves;
mod quorum_moves;

use harness::cluster::broker_faults::{Fault, brokers, campaign, run_mixed};
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::cluster::node_links::{WITH_CERTIFICATES, WITH_LOGINS};
use harness::cluster::quorum_faults::run_quorum;
use harness::loads::cluster_load::{Clients, PROPERTIES, TOPICS, verify};
use harness::seed::{self, is_long};

const KAFKA: Program = Program::Kafka;
const KLOG: Program = Program::Klog;

#[test]
fn brokers_that_log_in_to_each_other_keep_every_acked_record() {
    run_mixed(&[WITH_LOGINS], &[(1, Fault::Kill), (2, Fault::Cut)]);
}

#[test]
fn klog_controller_keeps_every_acked_record_through_faults() {
    let mut random = seed::chance();
    let mut cluster = KafkaCluster::with(&[Program::Klog], &brokers(2), &PROPERTIES);
    cluster.controllers[0].stop();
    cluster.controllers[0].start();
    let faults = [(0, Fault::Kill), (1, Fault::Kill), (2, Fault::Stop), (0, Fault::Stop)];
    campaign(cluster, &faults, &mut random);
}

#[test]
fn klog_is_one_of_three_controllers_through_faults() {
    run_quorum(&[KAFKA, KLOG, KAFKA], &[]);
}

/// The long form also has controllers that know each other by their certificates.
#[test]
fn controllers_that_authenticate_each_other_survive_faults() {
    run_quorum(&[KLOG, KAFKA, KLOG], &[WITH_LOGINS]);
    if is_long() {
        run_quorum(&[KAFKA, KLOG, KAFKA], &[WITH_CERTIFICATES]);
    }
}

/// The errors of clients while Kafka's own brokers restart one after the other: a coordinator has moved, a
/// connection was lost, or a transaction has outlasted its 3 s.
const ROLLING_RESTART_ERRORS: [&str; 4] = [
    "Consumer commit error: CoordinatorLoadInProgress",
    "Consumer commit error: NotCoordinator",
    "Message consumption error: BrokerTransportFailure",
    "a transactional worker was fenced",
];

/// klog replaces a broker of Apache Kafka in place, with its configuration file and its data. Then
/// Kafka replaces klog the same way. The long form does this with all three brokers, after a rolling
/// restart of Kafka that is held to the same errors.
#[test]
fn brokers_move_to_klog_and_back_under_load() {
    let (others, moved) = if is_long() { (Program::Kafka, 3) } else { (Program::Klog, 1) };
    let mut cluster = KafkaCluster::of(1, &[Program::Kafka, others, others], &PROPERTIES);
    let clients = Clients::start(&cluster);
    let restart = is_long().then_some(Program::Kafka);
    for program in restart.into_iter().chain([Program::Klog, Program::Kafka]) {
        for index in 0..moved {
            cluster.brokers[index].stop();
            cluster.until_in_sync(&TOPICS, 2);
            cluster.brokers[index].program = program;
            cluster.brokers[index].start();
            cluster.until_in_sync(&TOPICS, 3);
            println!("broker {} is {program:?}", cluster.brokers[index].id);
        }
        let mut errors = clients.errors();
        errors.retain(|error| !ROLLING_RESTART_ERRORS.iter().any(|known| error.starts_with(known)));
        assert!(errors.is_empty(), "clients report {errors:?}");
    }
    let acked = clients.finish();
    verify(&cluster, &acked);
}
