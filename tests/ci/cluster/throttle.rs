//! Reassignments with `--throttle`, from and to a klog broker.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use klog::base::TopicName;
use klog::client::{Client, Producer, ProducerConfig, ProducerRecord};
use tempfile::TempDir;

use crate::cluster::peer;
use harness::assert_speed;
use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::peers::kafka_tool;
use harness::raw::{Raw, batch};

const TOPIC: &str = "moved";
const RATE: u64 = 4_000_000;
const BATCH: usize = 1_000_000;
const BATCHES: usize = 20;
/// A producer waits for a new leader, but not for a throttled follower.
const LONGEST_SEND: Duration = Duration::from_secs(2);

/// Calls one of Kafka's tools with the cluster's address.
fn tool(cluster: &KafkaCluster, main: &str, arguments: &str) -> String {
    let bootstrap = cluster.bootstrap();
    let words = ["--bootstrap-server", &bootstrap].into_iter().chain(arguments.split(' '));
    kafka_tool(main, &words.collect::<Vec<_>>(), b"").ok()
}

/// Moves the partition to a broker, and returns the time that it took.
fn move_to(cluster: &KafkaCluster, broker: i32) -> Duration {
    const REASSIGN: &str = "org.apache.kafka.tools.reassign.ReassignPartitionsCommand";
    let folder = TempDir::new().expect("a temporary folder can be made");
    let plan = folder.path().join("plan.json");
    let partition = format!(r#"{{"topic":"{TOPIC}","partition":0,"replicas":[{broker}]}}"#);
    fs::write(&plan, format!(r#"{{"version":1,"partitions":[{partition}]}}"#)).expect("a new file");
    let plan = format!("--reassignment-json-file {}", plan.display());
    let begun = Instant::now();
    tool(cluster, REASSIGN, &format!("{plan} --execute --throttle {RATE}"));
    // Without the peer's throttle, only that of the klog under test is left.
    let rates = "leader.replication.throttled.rate,follower.replication.throttled.rate";
    let of_peer = format!("--alter --entity-type brokers --entity-name 1 --delete-config {rates}");
    tool(cluster, "org.apache.kafka.tools.ConfigCommand", &of_peer);
    while !tool(cluster, REASSIGN, &format!("{plan} --verify")).contains("is completed") {
        assert!(begun.elapsed() < Duration::from_secs(60), "the partition moves");
    }
    let took = begun.elapsed();
    let configs =
        tool(cluster, "org.apache.kafka.tools.ConfigCommand", "--describe --entity-type topics");
    assert!(!configs.contains("throttled"), "--verify removes the throttle: {configs}");
    took
}

/// Sends records one by one with acks=all until `done`. Returns the longest time of one.
async fn longest_send(bootstrap: &str, done: &AtomicBool) -> Duration {
    let client = Client::connect_to(bootstrap).await.expect("a broker answers");
    let producer = Producer::new(&client, ProducerConfig::default());
    let mut longest = Duration::ZERO;
    while !done.load(Ordering::Relaxed) {
        let record = ProducerRecord::new(TopicName::new(TOPIC).expect("a valid name"), "v");
        let begun = Instant::now();
        let delivery = producer.send(record).await.expect("the buffer has room");
        delivery.await.expect("the record is acknowledged");
        longest = longest.max(begun.elapsed());
    }
    longest
}

#[test]
fn throttled_reassignment_keeps_to_its_rate() {
    let cluster = KafkaCluster::with(&[peer()], &[peer(), Program::Klog], &[]);
    let create = format!("--create --topic {TOPIC} --replica-assignment 1");
    tool(&cluster, "org.apache.kafka.tools.TopicCommand", &create);
    let mut leader = Raw::connect(&cluster.brokers[0].address);
    leader.make_topic(TOPIC);
    for _ in 0..BATCHES {
        assert_eq!(leader.produce(TOPIC, &batch(&[&vec![7; BATCH]])).error_code, 0);
    }
    let done = Arc::new(AtomicBool::new(false));
    let producer = thread::spawn({
        let (bootstrap, done) = (cluster.bootstrap(), done.clone());
        let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
        move || runtime.block_on(longest_send(&bootstrap, &done))
    });
    let expected = Duration::from_secs((BATCHES * BATCH) as u64 / RATE);
    for (what, broker) in [("from the peer to klog", 2), ("from klog to the peer", 1)] {
        let took = move_to(&cluster, broker);
        println!("{what}: {took:?} for {} MB at {RATE} bytes/s", BATCHES * BATCH / 1_000_000);
        assert!(took > expected.mul_f32(0.8), "{what}: faster than the throttle, {took:?}");
        assert_speed!(took < expected * 3, "{what}: much slower than the throttle, {took:?}");
    }
    done.store(true, Ordering::Relaxed);
    let longest = producer.join().expect("every record is acknowledged");
    println!("longest send: {longest:?}");
    assert_speed!(longest < LONGEST_SEND, "a producer waited {longest:?}");
}
