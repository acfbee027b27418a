//! DeleteRecords in a cluster of Kafka and klog brokers.

use std::fs;

use klog::base::ErrorCode;
use klog::wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use tempfile::TempDir;

use crate::cluster::peer;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::peers::kafka_tool;
use harness::raw::{Raw, batch};

/// The topics, each with the brokers of its partition, the leader first.
const TOPICS: [(&str, &str); 2] = [("of-klog", "1:2"), ("of-kafka", "2:1")];

/// Deletes the records of `of-klog` before an offset. Returns the low watermark and the error.
fn delete(leader: &mut Raw, offset: i64, timeout_ms: i32) -> (i64, ErrorCode) {
    let partitions = vec![DeleteRecordsPartition { offset, ..Default::default() }];
    let topic = DeleteRecordsTopic { name: TOPICS[0].0.into(), partitions, ..Default::default() };
    let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms, ..Default::default() };
    let result = leader.call(2, &request).topics.remove(0).partitions.remove(0);
    (result.low_watermark, ErrorCode::from_wire(result.error_code))
}

#[test]
fn deletion_of_records_waits_for_the_followers() {
    let mut cluster = KafkaCluster::with(&[peer()], &[Program::Klog, peer()], &[]);
    let bootstrap = cluster.bootstrap();
    for ((topic, replicas), leader) in TOPICS.iter().zip(&cluster.brokers) {
        let create = ["--create", "--topic", topic, "--replica-assignment", replicas];
        let words = [&["--bootstrap-server", &bootstrap], &create[..]].concat();
        kafka_tool("org.apache.kafka.tools.TopicCommand", &words, b"").ok();
        let mut leader = Raw::connect(&leader.address);
        leader.make_topic(topic);
        for _ in 0..10 {
            assert_eq!(leader.produce(topic, &batch(&[b"v"])).error_code, 0);
        }
    }
    cluster.until_in_sync(&TOPICS.map(|(topic, _)| topic), 2);

    let folder = TempDir::new().expect("a temporary folder can be made");
    let plan = folder.path().join("plan.json");
    let one = |(topic, _)| format!(r#"{{"topic":"{topic}","partition":0,"offset":4}}"#);
    let partitions = TOPICS.map(one).join(",");
    fs::write(&plan, format!(r#"{{"version":1,"partitions":[{partitions}]}}"#)).expect("a file");
    let plan = plan.to_str().expect("a path in UTF-8");
    let words = ["--bootstrap-server", &bootstrap, "--offset-json-file", plan];
    let run = || kafka_tool("org.apache.kafka.tools.DeleteRecordsCommand", &words, b"").ok();
    let mut deleted = run();
    // Kafka looks at a waiting request only when a follower's start rises, and can miss a fetch that
    // arrives while it parks the request. A second one still fails if the follower has kept its start.
    if deleted.contains("of-klog-0\tlow_watermark: 4") && deleted.contains("TimeoutException") {
        deleted = run();
    }
    assert_eq!(deleted.matches("low_watermark: 4").count(), 2, "{deleted}");

    let mut leader = Raw::connect(&cluster.brokers[0].address);
    cluster.brokers[1].pause();
    assert_eq!(delete(&mut leader, 6, 1000), (4, ErrorCode::RequestTimedOut));
    cluster.brokers[1].resume();
    assert_eq!(delete(&mut leader, 6, 30_000), (6, ErrorCode::None));
}
