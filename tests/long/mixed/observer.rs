//! klog reads the metadata of a cluster under Apache Kafka's controllers.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use klog::base::{BrokerId, ErrorCode, TopicId, TopicName};
use klog::client::{Admin, Client, ClientError, ConfigChange, ConfigOp, ConfigResource, NewTopic};
use klog::meta::{Command, Image, MetadataRecord};
use klog::net::ConnectionSettings;
use klog::os::Os;
use klog::quorum::{MetadataStore as _, Observer, ObserverSettings};
use klog::record::{records, split_batches};
use tokio::time::{Instant, sleep};

use harness::cluster::kafka_cluster::KafkaCluster;
use harness::cluster::quorum_state::content;
use harness::peers::kafka_tool;

const TOPICS: usize = 200;
const PARTITIONS: i32 = 3;
/// Controllers write a snapshot at least this often, and records without a change in between.
const SNAPSHOT_INTERVAL: (&str, &str) = ("metadata.log.max.snapshot.interval.ms", "3000");
const PROPERTIES: [(&str, &str); 5] = [
    SNAPSHOT_INTERVAL,
    ("metadata.log.max.record.bytes.between.snapshots", "50000"),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("allow.everyone.if.no.acl.found", "true"),
    ("super.users", "User:ANONYMOUS"),
];

fn name(at: usize) -> TopicName {
    TopicName::new(&format!("topic-{at}")).expect("a valid name")
}

fn check<T>(outcomes: &[(TopicName, Result<T, ClientError>)], repeated: ErrorCode) {
    for (topic, outcome) in outcomes {
        // A broker repeats a request that its controller did not answer.
        let is_repeated = |error: &ClientError| error.code() == Some(repeated);
        assert!(
            outcome.as_ref().err().is_none_or(is_repeated),
            "{topic}: {:?}",
            outcome.as_ref().err()
        );
    }
}

async fn create_topics(admin: &Admin) {
    let topic = |at: usize| NewTopic {
        partitions: Some(PARTITIONS),
        replication_factor: Some(2),
        configs: vec![("retention.ms".into(), at.to_string())],
        ..NewTopic::new(name(at))
    };
    let topics: Vec<NewTopic> = (0..TOPICS).map(topic).collect();
    let created = admin.create_topics(&topics, false).await.expect("a broker answers");
    check(&created, ErrorCode::TopicAlreadyExists);
}

/// Changes the configs of all topics, and adds partitions to the first half. Deletes every third.
async fn change_topics(admin: &Admin) {
    let change = |(name, op, value): (&str, ConfigOp, Option<&str>)| ConfigChange {
        name: name.into(),
        op,
        value: value.map(Into::into),
    };
    let changes = [
        ("retention.ms", ConfigOp::Delete, None),
        ("cleanup.policy", ConfigOp::Set, Some("compact")),
        ("segment.ms", ConfigOp::Set, Some("100000")),
    ];
    let configs = (0..TOPICS).map(|at| {
        let resource = ConfigResource::Topic(name(at).to_string());
        (resource, changes.map(change).into())
    });
    let configs: Vec<_> = configs.collect();
    let changed = admin.alter_configs(&configs, false).await.expect("a broker answers");
    changed.into_iter().for_each(|(_, changed)| changed.expect("the configs are valid"));
    let totals: Vec<_> = (0..TOPICS / 2).map(|at| (name(at), PARTITIONS + 2)).collect();
    let extended = admin.create_partitions(&totals, false).await.expect("a broker answers");
    check(&extended, ErrorCode::InvalidPartitions);
    let names: Vec<_> = (0..TOPICS).step_by(3).map(name).collect();
    let deleted = admin.delete_topics(&names).await.expect("a broker answers");
    check(&deleted, ErrorCode::UnknownTopicOrPartition);
}

/// Adds ACLs, and removes some of them. Sets quotas and a password.
fn change_security(bootstrap: &str) {
    let run = |tool: &str, words: &str| {
        let words: Vec<&str> =
            ["--bootstrap-server", bootstrap].into_iter().chain(words.split(' ')).collect();
        kafka_tool(tool, &words, b"").ok();
    };
    let principals: Vec<String> =
        (0..20).map(|at| format!("--allow-principal User:u{at}")).collect();
    let acls = "org.apache.kafka.tools.AclCommand";
    let operations = "--operation Read --operation Write --operation Describe --topic secret";
    run(acls, &format!("--add {} {operations}", principals.join(" ")));
    run(acls, &format!("--remove --force {} {operations}", principals[..5].join(" ")));
    let configs = "org.apache.kafka.tools.ConfigCommand";
    let quota = "--alter --entity-type users --entity-name u1 --add-config";
    run(configs, &format!("{quota} producer_byte_rate=1024,consumer_byte_rate=2048"));
    run(configs, &format!("{quota} producer_byte_rate=4096"));
    run(configs, &format!("{quota} SCRAM-SHA-256=[iterations=4096,password=p]"));
}

async fn observe(cluster: &KafkaCluster, node: i32) -> Arc<Observer> {
    let settings = ObserverSettings {
        probes_machines: false,
        os: Os::real(),
        node: BrokerId::new(node),
        directory_id: TopicId([7; 16]),
        cluster_id: None,
        controllers: cluster.controllers.iter().map(|node| node.address.clone()).collect(),
        connection: ConnectionSettings::default(),
    };
    let started = tokio::time::timeout(Duration::from_secs(30), Observer::start(settings));
    started.await.expect("the controllers answer in time").expect("the metadata can be applied")
}

/// Waits for a snapshot of Kafka that ends at offset `from` or later. Returns its end and image.
async fn kafkas_image(cluster: &KafkaCluster, from: i64) -> (i64, Image) {
    let folders = || cluster.controllers.iter().map(|node| node.metadata_folder());
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        let files = folders().flat_map(|folder| fs::read_dir(folder).expect("a folder"));
        let snapshot = files.filter_map(|file| {
            let path: PathBuf = file.expect("an entry").path();
            let id = path.file_name()?.to_str()?.strip_suffix(".checkpoint")?;
            Some((id.split_once('-')?.0.parse::<i64>().ok()?, path))
        });
        if let Some((end, path)) = snapshot.max().filter(|(end, _)| *end >= from) {
            let mut image = Image::default();
            for batch in split_batches(fs::read(path).expect("a snapshot").into()) {
                let batch = batch.expect("a whole batch");
                for record in records(&batch, 1 << 30).expect("records") {
                    let value = record.expect("a record").value.unwrap_or_default();
                    if !batch.header().is_control() {
                        let record = MetadataRecord::decode(value).expect("a known record");
                        image.replay(&record).expect("the records agree");
                    }
                }
            }
            return (end, image);
        }
        assert!(Instant::now() < end, "no snapshot at {from} or later");
        sleep(Duration::from_millis(100)).await;
    }
}

/// Compares the observer's image with Kafka's newest snapshot until they agree: a controller that
/// was started or resumed may still register itself. `from` is the end of the test's own changes.
async fn assert_same(observer: &Observer, cluster: &KafkaCluster, from: i64) {
    let deadline = Instant::now() + Duration::from_secs(30);
    loop {
        let (end, kafkas) = kafkas_image(cluster, from).await;
        while observer.applied().get() < end {
            assert!(Instant::now() < deadline, "the observer does not reach offset {end}");
            sleep(Duration::from_millis(20)).await;
        }
        let (own, kafkas) = (content(&observer.image()), content(&kafkas));
        if own == kafkas {
            return;
        }
        let differs = own.iter().zip(&kafkas).find(|(own, kafkas)| own != kafkas);
        let lengths = (own.len(), kafkas.len());
        assert!(Instant::now() < deadline, "klog and Kafka differ: {lengths:?} {differs:#?}");
        sleep(Duration::from_millis(500)).await;
    }
}

/// One controller is killed, one paused, and one broker stopped. The second observer begins with a
/// snapshot.
#[tokio::test(flavor = "multi_thread")]
async fn observer_has_kafkas_image_after_thousands_of_changes() {
    let mut cluster = KafkaCluster::start(3, 2, &PROPERTIES);
    let first = observe(&cluster, 7).await;
    let client = Client::connect_to(&cluster.bootstrap()).await.expect("a broker answers");
    let admin = Admin::new(&client);
    create_topics(&admin).await;
    change_security(&cluster.bootstrap());
    let killed = cluster.active_controller();
    cluster.controllers[killed].kill();
    change_topics(&admin).await;
    // The topic's partitions change, and nothing changes them back before the comparison.
    cluster.brokers[1].stop();
    cluster.controllers[killed].start();

    // The observer finds the next controller, and with it the commands of this node.
    let paused = cluster.active_controller();
    cluster.controllers[paused].pause();
    let epoch = first.image().broker(1).expect("broker 1 is registered").broker_epoch;
    let reserve =
        || Command::AllocateProducerIds { broker_id: 1, broker_epoch: epoch, count: 1000 };
    let one = first.submit(reserve()).await.expect("another controller answers").producer_ids();
    let two = first.submit(reserve()).await.expect("the controller answers").producer_ids();
    assert!(one.end <= two.start && two.end - two.start == 1000, "{one:?} {two:?}");
    let topic = klog::meta::NewTopic {
        name: "by-observer".into(),
        partitions: 2,
        replication_factor: 1,
        ..Default::default()
    };
    let create = Command::CreateTopics { topics: vec![(topic, TopicId::ZERO)], dirs: Vec::new() };
    let id = first.submit(create).await.expect("the controller answers").topics().remove(0);
    assert!(first.image().topic_by_id(id.expect("the topic is new")).is_some());
    cluster.controllers[paused].resume();

    let second = observe(&cluster, 8).await;
    assert!(first.image().topics().len() > TOPICS / 2 && first.status().leader_epoch > 2);
    let from = first.applied().get();
    assert_same(&first, &cluster, from).await;
    assert_same(&second, &cluster, from).await;
}
