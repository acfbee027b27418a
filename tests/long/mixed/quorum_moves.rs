//! klog replaces controllers of Apache Kafka in place, and Kafka replaces klog.

use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::cluster::quorum_faults::with_snapshots;
use harness::cluster::quorum_state::{until_caught_up, verify};
use harness::loads::cluster_load::{Clients, TOPICS, verify as verify_records};
use harness::loads::topic_load::{TopicLoad, assert_created};
use harness::seed::is_long;

/// One controller after the other changes its program, with its id, its configuration file and its
/// directory, while brokers and clients work. The active controller comes last. The long form begins with
/// three controllers of Kafka.
#[test]
fn controllers_move_to_klog_and_back_under_load() {
    let (others, moved) = if is_long() { (Program::Kafka, 3) } else { (Program::Klog, 1) };
    let controllers = [Program::Kafka, others, others];
    let mut cluster = KafkaCluster::with(&controllers, &[Program::Klog; 3], &with_snapshots());
    let (clients, topics) = (Clients::start(&cluster), TopicLoad::start(&cluster.bootstrap()));
    for program in [Program::Klog, Program::Kafka] {
        let active = cluster.active_controller();
        let mut order: Vec<usize> = (0..moved).collect();
        order.sort_by_key(|at| *at == active);
        for at in order {
            cluster.controllers[at].stop();
            cluster.active_controller();
            cluster.controllers[at].program = program;
            cluster.controllers[at].start();
            until_caught_up(&cluster);
            println!("controller {} is {program:?}", cluster.controllers[at].id);
        }
    }
    let created = topics.finish();
    let acked = clients.finish();
    cluster.until_in_sync(&TOPICS, 3);
    verify_records(&cluster, &acked);
    assert_created(&verify(&mut cluster), &created);
}
