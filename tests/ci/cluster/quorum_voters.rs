//! Voters that join and leave a quorum led by klog (KIP-853), with Kafka's own tools.

use std::fs;

use crate::cluster::peer;
use harness::cluster::kafka_cluster::{KafkaCluster, KafkaNode, Program};
use harness::cluster::quorum_faults::with_snapshots;
use harness::cluster::quorum_state::{describe, verify};
use harness::cluster::voters::{add, directory, remove_first, replicas};
use harness::loads::topic_load::{TopicLoad, assert_created};
use harness::peers::kafka_tool;
use harness::wait::until;

/// Lowers and raises a feature. The active controller allows this only if all controllers support the
/// new level.
fn change_features(cluster: &KafkaCluster) {
    for change in ["downgrade", "upgrade"] {
        let level = format!("group.version={}", i32::from(change == "upgrade"));
        let words = ["--bootstrap-server", &cluster.bootstrap(), change, "--feature", &level];
        println!("{}", kafka_tool("org.apache.kafka.tools.FeatureCommand", &words, b"").ok());
    }
}

/// A quorum of one becomes one of three, and then loses its founder, the leader.
#[test]
fn kafkas_tools_add_and_remove_controllers_under_klog() {
    let properties = with_snapshots();
    let mut cluster = KafkaCluster::with(&[Program::Klog], &[Program::Klog], &properties);
    let topics = TopicLoad::start(&cluster.bootstrap());
    assert_eq!(replicas(&cluster, "Leader"), [101]);
    add(&mut cluster, Program::Kafka);
    assert_eq!(replicas(&cluster, "Follower"), [102]);
    add(&mut cluster, Program::Klog);
    assert_eq!(replicas(&cluster, "Follower"), [102, 103]);
    change_features(&cluster);
    remove_first(&mut cluster);
    until("another controller leads", || (replicas(&cluster, "Leader") != [101]).then_some(()));
    let voters = [replicas(&cluster, "Leader"), replicas(&cluster, "Follower")].concat();
    assert_eq!(voters.len(), 2, "{voters:?}");
    let created = topics.finish();
    assert_created(&verify(&mut cluster), &created);
}

/// The peer founds the quorum, and klog joins by itself. With an empty disk, klog is another replica: it
/// replaces its former self among the voters.
#[test]
fn klog_joins_by_itself_and_again_with_an_empty_disk() {
    let joins = ("controller.quorum.auto.join.enable", "true");
    let properties = [&with_snapshots()[..], &[joins]].concat();
    let mut cluster = KafkaCluster::with(&[peer()], &[Program::Klog], &properties);
    let topics = TopicLoad::start(&cluster.bootstrap());
    for _ in 0..2 {
        cluster.join_controller(Program::Klog);
    }
    let is_voter = |cluster: &KafkaCluster, node: &KafkaNode| {
        let voters = describe(cluster).current_voters;
        let id = directory(node);
        voters.iter().any(|voter| {
            voter.replica_id == node.id && voter.replica_directory_id.to_string() == id
        })
    };
    let all_vote = |cluster: &KafkaCluster| {
        until("all controllers are voters", || {
            cluster.controllers.iter().all(|node| is_voter(cluster, node)).then_some(())
        });
    };
    all_vote(&cluster);
    let last = cluster.controllers.last_mut().expect("three controllers");
    let former = directory(last);
    last.kill();
    fs::remove_dir_all(last.log_dir("data")).expect("the data can be removed");
    last.start();
    assert_ne!(directory(last), former);
    all_vote(&cluster);
    let mut voters = [replicas(&cluster, "Leader"), replicas(&cluster, "Follower")].concat();
    voters.sort_unstable();
    assert_eq!(voters, [101, 102, 103], "Kafka's tool lists klog");
    change_features(&cluster);
    let created = topics.finish();
    assert_created(&verify(&mut cluster), &created);
}
