//! Apache Kafka's administration tools with a cluster of klog nodes.

use std::fs;

use tempfile::TempDir;

use harness::local_cluster::LocalCluster;
use harness::peers::kafka_tool;
use harness::wait::until;

/// Runs the tool `org.apache.kafka.tools.NAME`. It must succeed.
fn tool(cluster: &LocalCluster, name: &str, arguments: &str) -> String {
    let main = format!("org.apache.kafka.tools.{name}");
    let bootstrap = cluster.bootstrap();
    let mut words = vec!["--bootstrap-server", &bootstrap];
    words.extend(arguments.split_whitespace());
    kafka_tool(&main, &words, b"").ok()
}

#[test]
fn kafkas_tools_administer_klogs_cluster() {
    let cluster = LocalCluster::start(&[]);
    let has = |shown: &str, wanted: &str| assert!(shown.contains(wanted), "{wanted} in\n{shown}");

    let topic = "--create --topic t --replica-assignment 1:2,2:1";
    tool(&cluster, "TopicCommand", topic);
    let described = tool(&cluster, "TopicCommand", "--describe --topic t");
    has(&described, "PartitionCount: 2");
    has(&described, "ReplicationFactor: 2");

    let configs = "--entity-type topics --entity-name t";
    tool(&cluster, "ConfigCommand", &format!("--alter {configs} --add-config retention.ms=12345"));
    has(&tool(&cluster, "ConfigCommand", &format!("--describe {configs}")), "retention.ms=12345");

    let home = TempDir::new().expect("a temporary folder can be made");
    let plan = home.path().join("plan.json");
    let moved = r#"{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[3,2]}]}"#;
    fs::write(&plan, moved).expect("can be written");
    let plan = format!("--reassignment-json-file {}", plan.display());
    tool(&cluster, "reassign.ReassignPartitionsCommand", &format!("{plan} --execute"));
    until("the partition has moved", || {
        let shown =
            tool(&cluster, "reassign.ReassignPartitionsCommand", &format!("{plan} --verify"));
        shown.contains("Reassignment of partition t-0 is completed").then_some(())
    });
    tool(&cluster, "LeaderElectionCommand", "--election-type preferred --topic t --partition 0");
    let described = tool(&cluster, "TopicCommand", "--describe --topic t");
    let partition = described.lines().find(|line| line.contains("Partition: 0")).unwrap_or("");
    has(partition, "Leader: 3\t");

    has(&tool(&cluster, "FeatureCommand", "describe"), "Feature: metadata.version");
    let words = ["cluster-id", "--bootstrap-server", &cluster.bootstrap()];
    has(&kafka_tool("org.apache.kafka.tools.ClusterTool", &words, b"").ok(), "Cluster ID: ");
    let quorum = tool(&cluster, "MetadataQuorumCommand", "describe --replication");
    let roles = |role: &str| quorum.lines().filter(|line| line.trim_end().ends_with(role)).count();
    assert_eq!(["Leader", "Follower", "Observer"].map(roles), [1, 2, 1], "{quorum}");
}
