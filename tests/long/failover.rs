//! How long producers wait when a node of a cluster dies, and what remains.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use klog::base::TopicName;
use klog::client::{Admin, Client, NewTopic, Producer, ProducerConfig, ProducerRecord};
use tokio::runtime::Runtime;

use harness::cluster::kafka_cluster::KafkaCluster;
use harness::history::{Promise, RecordLocation, assert_none, check};
use harness::loads::load::{Target, read_all, value};
use harness::local_cluster::LocalCluster;

const TOPIC: &str = "t";
const NODES: i32 = 3;
const SETTINGS: [&str; 1] = ["leader.imbalance.check.interval.seconds=1"];

/// One producer with acks=all for each partition, which sends the next record after the last one is
/// acknowledged.
struct Producers {
    stop: Arc<AtomicBool>,
    /// The time of each acknowledgement, by partition.
    acks: Arc<Vec<Mutex<Vec<Instant>>>>,
    threads: Vec<thread::JoinHandle<Vec<RecordLocation>>>,
}

impl Producers {
    fn start(bootstrap: &str) -> Producers {
        let (stop, next) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicU64::new(0)));
        let acks: Arc<Vec<Mutex<Vec<Instant>>>> =
            Arc::new((0..NODES).map(|_| Mutex::default()).collect());
        let produce = |partition: i32| {
            let (stop, next, acks) = (stop.clone(), next.clone(), acks.clone());
            let bootstrap = bootstrap.to_owned();
            thread::spawn(move || {
                Runtime::new().expect("a runtime can be made").block_on(async {
                    let client = Client::connect_to(&bootstrap).await.expect("a broker answers");
                    let config = ProducerConfig { linger: Duration::ZERO, ..Default::default() };
                    let producer = Producer::new(&client, config);
                    let topic = TopicName::new(TOPIC).expect("a valid name");
                    let mut acked = Vec::new();
                    while !stop.load(Ordering::Relaxed) {
                        let number = next.fetch_add(1, Ordering::Relaxed);
                        let record = ProducerRecord {
                            partition: Some(partition),
                            ..ProducerRecord::new(topic.clone(), value(number))
                        };
                        let delivery = producer.send(record).await.expect("the buffer has room");
                        let written = delivery.await.expect("the record is acknowledged");
                        let offset = written.offset.unwrap_or(-1);
                        acked.push(RecordLocation { number, partition, offset });
                        acks[partition as usize].lock().unwrap().push(Instant::now());
                        tokio::time::sleep(Duration::from_millis(2)).await;
                    }
                    acked
                })
            })
        };
        let threads = (0..NODES).map(produce).collect();
        Producers { stop, acks, threads }
    }

    /// The longest time between two acknowledgements since `begin`, of any partition.
    fn longest_gap(&self, begin: Instant) -> Duration {
        let gap = |acks: &Mutex<Vec<Instant>>| {
            let acks = acks.lock().unwrap();
            let first = acks.partition_point(|at| *at < begin).saturating_sub(1);
            let gaps = acks[first..].windows(2).map(|pair| pair[1] - pair[0]);
            gaps.max().unwrap_or(begin.elapsed())
        };
        self.acks.iter().map(gap).max().unwrap_or_default()
    }

    fn finish(self) -> Vec<RecordLocation> {
        self.stop.store(true, Ordering::Relaxed);
        let mut acked: Vec<RecordLocation> =
            self.threads.into_iter().flat_map(|thread| thread.join().expect("it sends")).collect();
        acked.sort_by_key(|place| place.number);
        acked
    }
}

/// Partition N is led by node N + 1.
async fn create_topic(admin: &Admin) {
    let assignment = |first: i32| (0..NODES).map(|at| (first + at) % NODES + 1).collect();
    let topic = NewTopic {
        assignments: (0..NODES).map(assignment).collect(),
        ..NewTopic::new(TopicName::new(TOPIC).expect("a valid name"))
    };
    let created = admin.create_topics(&[topic], false).await.expect("the controller answers");
    assert!(created.iter().all(|(_, created)| created.is_ok()), "{created:?}");
}

/// Waits until every replica is in sync and each node leads its partition again.
async fn until_whole(admin: &Admin) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let name = TopicName::new(TOPIC).expect("a valid name");
        let described = admin.describe_topics(&[name]).await;
        let is_whole = described.iter().flatten().all(|(_, topic)| {
            topic.as_ref().is_ok_and(|topic| {
                topic
                    .partitions
                    .iter()
                    .all(|it| it.isr.len() == NODES as usize && Some(it.partition + 1) == it.leader)
            })
        });
        if described.is_ok() && is_whole {
            return;
        }
        assert!(Instant::now() < deadline, "all replicas return: {described:?}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// How long the same producers wait for a dead leader of Apache Kafka.
fn measure_kafka(runtime: &Runtime) {
    let settings = [("leader.imbalance.check.interval.seconds", "1")];
    let mut cluster = KafkaCluster::start(1, NODES, &settings);
    let admin = runtime.block_on(connect(&cluster.bootstrap()));
    runtime.block_on(create_topic(&admin));
    let producers = Producers::start(&cluster.bootstrap());
    let mut gaps = BTreeSet::new();
    for broker in &mut cluster.brokers {
        runtime.block_on(until_whole(&admin));
        let begin = Instant::now();
        broker.kill();
        // Longer than a broker's session.
        thread::sleep(Duration::from_secs(14));
        gaps.insert(producers.longest_gap(begin).as_millis());
        broker.start();
    }
    println!("Leader of Apache Kafka: {gaps:?} ms");
    producers.finish();
}

async fn connect(bootstrap: &str) -> Admin {
    let client = Client::connect_to(bootstrap).await.expect("a node answers");
    Admin::new(&client)
}

#[derive(Clone, Copy, Debug)]
enum Victim {
    /// It leads a partition.
    Leader,
    /// It leads a partition and the quorum.
    ControllerAndLeader,
}

#[test]
fn producers_hardly_notice_a_dead_node() {
    let mut cluster =
        LocalCluster::fully_replicated("each node leads one partition", NODES as usize, &SETTINGS);
    let runtime = Runtime::new().expect("a runtime can be made");
    let admin = runtime.block_on(connect(&cluster.bootstrap()));
    runtime.block_on(create_topic(&admin));
    let producers = Producers::start(&cluster.bootstrap());
    for victim in [Victim::Leader, Victim::ControllerAndLeader] {
        let mut gaps = BTreeSet::new();
        for _ in 0..50 {
            runtime.block_on(until_whole(&admin));
            thread::sleep(Duration::from_millis(200));
            let controller = cluster.active_controller();
            let node = match victim {
                Victim::Leader => controller % NODES + 1,
                Victim::ControllerAndLeader => controller,
            };
            let begin = Instant::now();
            cluster.kill(node);
            thread::sleep(Duration::from_secs(3));
            gaps.insert(producers.longest_gap(begin));
        }
        let sorted: Vec<u128> = gaps.iter().map(Duration::as_millis).collect();
        let (median, worst) = (sorted[sorted.len() / 2], sorted[sorted.len() - 1]);
        println!("{victim:?}: longest gap median {median} ms, worst {worst} ms: {sorted:?}");
        assert!(median <= 1000 && worst <= 3000, "{victim:?}: {sorted:?} ms");
    }
    runtime.block_on(until_whole(&admin));
    (1..=NODES).for_each(|node| cluster.kill(node));
    thread::sleep(Duration::from_secs(1));
    runtime.block_on(until_whole(&admin));
    let acked = producers.finish();
    cluster.restart(&SETTINGS);
    runtime.block_on(until_whole(&admin));
    let target = Target { topic: TOPIC.into(), partitions: NODES, configs: vec![], codec: "none" };
    assert_none(&check(Promise::Once, &acked, &read_all(&cluster.bootstrap(), &target)));
    measure_kafka(&runtime);
}
