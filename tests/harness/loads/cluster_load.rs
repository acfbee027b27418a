//! Load for a cluster of three brokers, and what must hold afterwards: every acknowledged record is
//! there once and in order, and all replicas have the same bytes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use klog::base::TopicName;
use klog::client::{Admin, Client as KlogClient, NewTopic};
use rdkafka::consumer::BaseConsumer;

use crate::clients::librdkafka;
use crate::clients::transactor::Client;
use crate::cluster::kafka_cluster::{KafkaCluster, KafkaNode};
use crate::cluster::replicas::{Newest, batches, differences, newest, segments};
use crate::history::{Finding, Promise, RecordLocation, assert_none, check};
use crate::loads::client_load::{ClientLoad, key};
use crate::loads::cluster_chain::{Chain, SOURCE, TARGET};
use crate::loads::cluster_groups::{GROUPS, GroupLoad};
use crate::loads::forgotten_batches::{ForgottenBatches, copies, explains, forgotten};
use crate::loads::java_load::JavaLoad;
use crate::loads::load::{IDEMPOTENT, LibrdkafkaLoad, Target, read_all, value};
use crate::raw::Raw;

pub const PARTITIONS: i32 = 3;
const INTERNAL_PARTITIONS: i32 = 5;
/// Those of a compacted topic.
pub const KEYS: u64 = 100;
const PLAIN: &str = "plain";
const ROLLED: &str = "rolled";
const JAVA: &str = "java";
const COMPACTED: &str = "compacted";
pub const INTERNAL: [&str; 2] = ["__consumer_offsets", "__transaction_state"];
/// Topics with new records in each partition at any time.
pub const BUSY_TOPICS: [&str; 2] = [PLAIN, ROLLED];
/// All topics of a cluster under load.
pub const TOPICS: [&str; 8] =
    [PLAIN, ROLLED, JAVA, COMPACTED, SOURCE, TARGET, INTERNAL[0], INTERNAL[1]];

/// Time after which the controller fences a silent broker.
pub const SESSION: Duration = Duration::from_secs(3);
pub const PROPERTIES: [(&str, &str); 13] = [
    ("broker.session.timeout.ms", "3000"),
    ("broker.heartbeat.interval.ms", "500"),
    ("replica.lag.time.max.ms", "5000"),
    // Brokers that come back soon lead again.
    ("leader.imbalance.check.interval.seconds", "2"),
    ("log.cleaner.backoff.ms", "500"),
    ("offsets.topic.replication.factor", "3"),
    ("offsets.topic.num.partitions", "5"),
    ("transaction.state.log.replication.factor", "3"),
    ("transaction.state.log.num.partitions", "5"),
    ("transaction.state.log.min.isr", "2"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "500"),
    ("group.min.session.timeout.ms", "100"),
    ("group.initial.rebalance.delay.ms", "0"),
];

/// Clients of every kind. All producers are idempotent and use acks=all.
pub struct Clients {
    plain: ClientLoad,
    rolled: LibrdkafkaLoad,
    compacted: ClientLoad,
    java: JavaLoad,
    groups: [GroupLoad; 2],
    chain: Chain,
}

/// The acknowledged records of each topic.
pub struct Acked {
    plain: Vec<RecordLocation>,
    rolled: Vec<RecordLocation>,
    compacted: Vec<RecordLocation>,
    java: Vec<RecordLocation>,
}

fn target(topic: &str) -> Target {
    Target { topic: topic.to_owned(), partitions: PARTITIONS, configs: vec![], codec: "none" }
}

/// Creates the topics with three replicas, of which two must be in sync.
fn create_topics(cluster: &KafkaCluster) {
    let (min_isr, small) = (("min.insync.replicas", "2"), ("segment.bytes", "1048576"));
    let compact = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01")];
    let topic = |name: &&str| {
        let configs: &[(&str, &str)] = match *name {
            ROLLED => &[min_isr, small],
            COMPACTED => &[min_isr, small, compact[0], compact[1]],
            _ => &[min_isr],
        };
        NewTopic {
            partitions: Some(PARTITIONS),
            replication_factor: Some(3),
            configs: configs.iter().map(|(key, value)| ((*key).into(), (*value).into())).collect(),
            ..NewTopic::new(TopicName::new(name).expect("a valid name"))
        }
    };
    let topics: Vec<NewTopic> =
        TOPICS.iter().filter(|topic| !INTERNAL.contains(topic)).map(topic).collect();
    create(cluster, &topics);
}

pub fn create(cluster: &KafkaCluster, topics: &[NewTopic]) {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime can be made");
    let created = runtime.block_on(async {
        let client = KlogClient::connect_to(&cluster.bootstrap()).await.expect("a broker answers");
        Admin::new(&client).create_topics(topics, false).await.expect("the controller answers")
    });
    assert!(created.iter().all(|(_, created)| created.is_ok()), "the topics are new: {created:?}");
}

impl Clients {
    /// Creates the topics and starts the clients. Returns once all replicas are in sync.
    pub fn start(cluster: &KafkaCluster) -> Clients {
        create_topics(cluster);
        let bootstrap = cluster.bootstrap();
        let clients = Clients {
            plain: ClientLoad::start(&bootstrap, PLAIN, PARTITIONS, None),
            rolled: LibrdkafkaLoad::start(&bootstrap, &target(ROLLED), IDEMPOTENT.0),
            compacted: ClientLoad::start(&bootstrap, COMPACTED, PARTITIONS, Some(KEYS)),
            java: JavaLoad::start(&bootstrap, JAVA, PARTITIONS),
            groups: GROUPS.map(|it| GroupLoad::start(&bootstrap, PLAIN, it)),
            chain: Chain::start(&bootstrap, PARTITIONS, [Client::FranzGo, Client::Java]),
        };
        cluster.until_in_sync(&TOPICS, 3);
        clients
    }

    /// What consumers and transactional workers have reported so far. Producers fail the test at once.
    pub fn errors(&self) -> BTreeSet<String> {
        let groups = self.groups.iter().flat_map(GroupLoad::errors);
        groups.chain(self.chain.errors()).collect()
    }

    /// Stops the producers, waits for the consumers, and checks what they saw.
    pub fn finish(self) -> Acked {
        let (rolled, failed) = self.rolled.finish();
        assert_eq!(failed, 0, "librdkafka delivers every record");
        let (plain, compacted, java) =
            (self.plain.finish(), self.compacted.finish(), self.java.finish());
        self.groups.into_iter().for_each(|group| group.finish(PARTITIONS));
        self.chain.finish();
        Acked { plain, rolled, compacted, java }
    }
}

/// Checks what consumers find, and the files of all brokers.
pub fn verify(cluster: &KafkaCluster, acked: &Acked) {
    cluster.until_in_sync(&TOPICS, 3);
    for (topic, acked) in [(PLAIN, &acked.plain), (ROLLED, &acked.rolled), (JAVA, &acked.java)] {
        let found = read_all(&cluster.bootstrap(), &target(topic));
        println!("{topic}: {} acked, {} found", acked.len(), found.len());
        let mut findings = check(Promise::Once, acked, &found);
        if !findings.is_empty() {
            explain_duplicates(&mut findings, cluster, topic);
        }
        assert_none(&findings);
    }
    assert_same_bytes(cluster, &[PLAIN, ROLLED, JAVA, SOURCE, TARGET]);
    for partition in 0..PARTITIONS {
        let mut folders = cluster.brokers.iter().map(|it| it.partition_folder(ROLLED, partition));
        let rolled = |folder: PathBuf| segments(&folder).is_some_and(|all| all.len() > 1);
        assert!(folders.all(rolled), "{ROLLED}-{partition}: one segment");
    }
    for topic in INTERNAL {
        let newest = same_newest(cluster, topic, INTERNAL_PARTITIONS);
        println!("{topic}: {} keys", newest.len());
        assert!(newest.len() >= 2, "{topic} has the groups and transactional ids of all clients");
    }
    assert_newest(cluster, COMPACTED, &acked.compacted);
}

/// Compares the records of all replicas below the high watermark, byte by byte.
pub fn assert_same_bytes(cluster: &KafkaCluster, topics: &[&str]) {
    let consumer = uncommitted(cluster);
    for (topic, partition) in topics.iter().flat_map(|it| (0..PARTITIONS).map(move |at| (it, at))) {
        let high_watermark = high_watermark(&consumer, topic, partition);
        let found = differences(&replicas(cluster, topic, partition), high_watermark);
        assert_eq!(found, [], "{topic}-{partition} below {high_watermark}");
    }
}

/// Compares the newest value of each key with the last one acknowledged, on all replicas.
pub fn assert_newest(cluster: &KafkaCluster, topic: &str, acked: &[RecordLocation]) {
    let compacted = same_newest(cluster, topic, PARTITIONS);
    let found: Vec<(Bytes, Option<Bytes>)> =
        compacted.into_iter().map(|(key, (_, value))| (key, value)).collect();
    let mut wanted: BTreeMap<Bytes, Option<Bytes>> = BTreeMap::new();
    for record in acked {
        wanted.insert(key(record.number, KEYS).into(), Some(value(record.number).into()));
    }
    let wanted: Vec<(Bytes, Option<Bytes>)> = wanted.into_iter().collect();
    assert!(found == wanted, "the newest value of each key is the last one acknowledged");
}

/// Prints the batches of all duplicates. Removes those that Apache Kafka's brokers and producer make
/// together: a leader has refused a batch that it had. No other client repeats such a batch, and no
/// leader of klog refuses one.
fn explain_duplicates(findings: &mut Vec<Finding>, cluster: &KafkaCluster, topic: &str) {
    let logs = cluster.brokers.iter().map(KafkaNode::log);
    let forgotten: Vec<ForgottenBatches> = logs.flat_map(|log| forgotten(&log)).collect();
    println!("{topic}: leaders of Apache Kafka have refused {forgotten:?}");
    for partition in 0..PARTITIONS {
        let (_, batches) = replicas(cluster, topic, partition).remove(0);
        copies(findings, partition, &batches).iter().for_each(|copy| println!("{copy:?}"));
        let is_known = |it: &Finding| explains(&forgotten, it, topic, partition, &batches);
        findings.retain(|finding| topic != JAVA || !is_known(finding));
    }
}

fn uncommitted(cluster: &KafkaCluster) -> BaseConsumer {
    let mut settings = librdkafka::config(&cluster.bootstrap());
    settings.set("isolation.level", "read_uncommitted").set("group.id", "unused");
    settings.create().expect("a consumer can be made")
}

fn high_watermark(consumer: &BaseConsumer, topic: &str, partition: i32) -> i64 {
    librdkafka::offset_range(consumer, topic, partition).1
}

fn replicas(
    cluster: &KafkaCluster,
    topic: &str,
    partition: i32,
) -> Vec<(i32, Vec<klog::record::Batch>)> {
    let read = |node: &KafkaNode| {
        let end = Instant::now() + Duration::from_secs(10);
        loop {
            match batches(&node.partition_folder(topic, partition)) {
                Some(batches) => return (node.id, batches),
                None => assert!(Instant::now() < end, "{topic}-{partition} cannot be read"),
            }
        }
    };
    let partitions = Raw::connect(&cluster.brokers[0].address).describe(topic).partitions;
    let known = partitions.iter().find(|it| it.partition_index == partition).expect("a partition");
    let has_one = |node: &&KafkaNode| known.replica_nodes.contains(&node.id);
    cluster.brokers.iter().filter(has_one).map(read).collect()
}

/// The newest values of a compacted topic, the same on all replicas. Waits while brokers swap
/// segments.
pub fn same_newest(cluster: &KafkaCluster, topic: &str, partitions: i32) -> Newest {
    let consumer = uncommitted(cluster);
    let end = Instant::now() + Duration::from_secs(10);
    let mut found = Newest::new();
    for partition in 0..partitions {
        let high_watermark = high_watermark(&consumer, topic, partition);
        loop {
            let replicas = replicas(cluster, topic, partition);
            let mut all: Vec<Newest> =
                replicas.iter().map(|(_, batches)| newest(batches, high_watermark)).collect();
            if all.iter().all(|one| *one == all[0]) {
                found.extend(all.remove(0));
                break;
            }
            assert!(
                Instant::now() < end,
                "{topic}-{partition} below {high_watermark}: the replicas' newest values differ"
            );
            thread::sleep(Duration::from_millis(100));
        }
    }
    found
}
