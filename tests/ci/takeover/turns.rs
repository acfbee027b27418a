//! One data directory, used in turns by Apache Kafka, klog, Apache Kafka and klog.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use klog::base::TopicId;
use klog::wire::delete_groups::DeleteGroupsRequest;
use klog::wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use rdkafka::TopicPartitionList;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer as _};
use rdkafka::error::KafkaResult;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer as _};

use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin, config};
use harness::clients::transactions::{downgrade_transactions, until_stable};
use harness::clients::transactor::Isolation;
use harness::cluster::quorum_state::complaints;
use harness::dump::dump;
use harness::offsets::until_ready;
use harness::raw::Raw;
use harness::records::{Record, one_of_each};
use harness::wait::within;

const CODECS: [&str; 5] = ["none", "gzip", "snappy", "lz4", "zstd"];
const WAIT: Duration = Duration::from_secs(30);
type Configs = &'static [(&'static str, &'static str)];
/// Topics that Kafka creates and klog takes over, with their configs.
const TOPICS: [(&str, i32, Configs); 4] = [
    ("codecs", 2, &[("retention.ms", "-1"), ("segment.bytes", "1048576")]),
    // The records are too old to survive retention by age, which does not apply here.
    (
        "compact",
        1,
        &[
            ("cleanup.policy", "compact"),
            ("retention.ms", "1"),
            ("min.compaction.lag.ms", "9999999"),
        ],
    ),
    ("tx", 1, &[]),
    ("open", 1, &[]),
];

/// Java's hash of the first name is positive, and of the others negative: dropping the sign in
/// another way than Kafka would lead to another partition.
const GROUPS: [&str; 3] = ["g", "orders", "my-group"];
/// Groups that Kafka creates and klog deletes, with hashes of both signs.
const DELETED: [&str; 2] = ["payments", "billing"];
/// Transactional ids that each leave a transaction open, with hashes of both signs.
const OPEN: [&str; 3] = ["u", "orders", "billing"];

/// The ids and configs of topics, as clients see them.
type TopicStates = BTreeMap<String, (TopicId, BTreeMap<String, String>)>;

fn topic_states(broker: &Broker, topics: &[&str]) -> TopicStates {
    let mut raw = Raw::connect(broker.address());
    let mut of = |topic: &&str| {
        let id = raw.make_topic(topic);
        let resource = DescribeConfigsResource {
            resource_type: 2,
            resource_name: (*topic).into(),
            configuration_keys: None,
            ..Default::default()
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let configs = raw.call(4, &request).results.remove(0).configs.into_iter();
        let own = configs.filter(|config| config.config_source == 1);
        let own = own
            .map(|config| (config.name.to_string(), config.value.unwrap_or_default().to_string()));
        (topic.to_string(), (id, own.collect()))
    };
    topics.iter().map(&mut of).collect()
}

/// The segments of all partitions, except for internal topics, which keep changing.
fn segments(broker: &Broker) -> BTreeMap<String, Vec<u8>> {
    let mut found = BTreeMap::new();
    for folder in fs::read_dir(broker.data_dir()).expect("listable") {
        let folder = folder.expect("an entry").path();
        let name = folder.file_name().expect("named").to_string_lossy().into_owned();
        if !folder.is_dir() || name.starts_with("__") || name.ends_with("-delete") {
            continue;
        }
        for file in fs::read_dir(&folder).expect("listable") {
            let file = file.expect("an entry").path();
            if file.extension().is_some_and(|kind| kind == "log") {
                let path = format!("{name}/{}", file.file_name().expect("named").to_string_lossy());
                found.insert(path, fs::read(&file).expect("readable"));
            }
        }
    }
    found
}

/// Checks that every byte of `before` is still in its place.
fn assert_kept(before: &BTreeMap<String, Vec<u8>>, after: &BTreeMap<String, Vec<u8>>) {
    for (path, bytes) in before {
        let now = after.get(path).unwrap_or_else(|| panic!("{path} is gone"));
        assert!(now.starts_with(bytes), "{path} is not what it was");
    }
}

/// The values of the committed records in partition 0. Waits for `count` of them, and then briefly
/// for more.
fn values(broker: &Broker, topic: &str, count: usize) -> Vec<String> {
    let consumer = librdkafka::consumer(&config(broker.address()), topic, 1);
    let text =
        |record: Record| String::from_utf8_lossy(&record.value.unwrap_or_default()).into_owned();
    let mut found = Vec::new();
    while let Some(record) = librdkafka::next(
        &consumer,
        if found.len() < count { WAIT } else { Duration::from_millis(500) },
    ) {
        found.push(text(record));
    }
    found
}

fn transactional(broker: &Broker, id: &str) -> BaseProducer {
    let producer: BaseProducer =
        config(broker.address()).set("transactional.id", id).create().expect("a producer");
    producer.init_transactions(WAIT).expect("transactions begin");
    producer
}

fn begin(producer: &BaseProducer, topic: &str, value: &str) {
    producer.begin_transaction().expect("a transaction");
    let record = BaseRecord::<str, str>::to(topic).partition(0).payload(value);
    producer.send(record).map_err(|(error, _)| error).expect("taken");
    producer.flush(WAIT).expect("delivered");
}

/// Records that a compacted topic accepts.
fn keyed() -> Vec<Record> {
    one_of_each(0).into_iter().filter(|record| record.key.is_some()).collect()
}

/// Fills Kafka with everything that a used one has: all codecs, deleted topics, groups,
/// transactions.
pub fn fill(kafka: &Broker) {
    let admin = Admin::new(kafka.address());
    admin.create("gone", 1, &[]);
    admin.delete("gone");
    for (topic, partitions, configs) in TOPICS {
        admin.create(topic, partitions, configs);
        Raw::connect(kafka.address()).make_topic(topic);
    }
    for codec in CODECS {
        librdkafka::produce(kafka.address(), "codecs", codec, &one_of_each(0));
        librdkafka::produce(kafka.address(), "codecs", codec, &one_of_each(1));
        librdkafka::produce(kafka.address(), "compact", codec, &keyed());
    }
    let producer = transactional(kafka, "t");
    for (value, commit) in [("first", true), ("never", false), ("last", true)] {
        begin(&producer, "tx", value);
        match commit {
            true => producer.commit_transaction(WAIT).expect("committed"),
            false => producer.abort_transaction(WAIT).expect("aborted"),
        }
    }
    // The producer disappears with an open transaction.
    let producer = transactional(kafka, OPEN[0]);
    begin(&producer, "open", "open");
    std::mem::forget(producer);
    commit_all(kafka, 77);
}

/// Adds more of the same to existing topics.
pub fn fill_again(broker: &Broker) {
    for codec in CODECS {
        librdkafka::produce(broker.address(), "codecs", codec, &one_of_each(0));
    }
    let producer = transactional(broker, "t");
    begin(&producer, "tx", "never");
    producer.abort_transaction(WAIT).expect("aborted");
    commit_all(broker, 78);
}

fn commit_all(broker: &Broker, offset: i64) {
    for group in GROUPS {
        assert_eq!(committed(broker, group, Some(offset)), offset, "{group}");
    }
}

fn assert_committed(broker: &Broker, offset: i64) {
    for group in GROUPS {
        assert_eq!(committed(broker, group, None), offset, "what was committed last by {group}");
    }
}

/// Commits an offset of a group if one is given. Returns the committed offset.
fn committed(kafka: &Broker, group: &str, commit: Option<i64>) -> i64 {
    let group: BaseConsumer =
        config(kafka.address()).set("group.id", group).create().expect("a consumer");
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition("codecs", 0);
    if let Some(offset) = commit {
        offsets.set_partition_offset("codecs", 0, rdkafka::Offset::Offset(offset)).expect("set");
        // The coordinator may not be ready yet.
        until_done(|| group.commit(&offsets, CommitMode::Sync));
    }
    let committed = until_done(|| group.committed_offsets(offsets.clone(), WAIT));
    committed.elements()[0].offset().to_raw().map_or(-1, |offset| offset.max(-1))
}

fn until_done<T>(work: impl FnMut() -> KafkaResult<T>) -> T {
    within(WAIT).until("the call succeeds", work)
}

fn delete_group(broker: &Broker, group: &str) {
    let request = DeleteGroupsRequest { groups_names: vec![group.into()], ..Default::default() };
    let mut raw = Raw::connect(broker.address());
    let code = until_ready(|| (raw.call(2, &request).results[0].error_code, ())).0;
    assert_eq!(code, 0, "{group}");
}

/// klog's turn: reads everything, then appends, creates, changes and deletes.
fn use_directory(klog: &Broker, before: &TopicStates, files: &BTreeMap<String, Vec<u8>>) {
    assert_eq!(&topic_states(klog, &["codecs", "compact", "tx"]), before);
    assert_kept(files, &segments(klog));
    let records = CODECS.len() * one_of_each(0).len();
    let read = librdkafka::consume(klog.address(), "codecs", 2, 2 * records);
    assert_eq!(read.len(), 2 * records);
    let records = CODECS.len() * keyed().len();
    assert_eq!(librdkafka::consume(klog.address(), "compact", 1, records).len(), records);
    assert_eq!(values(klog, "tx", 2), ["first", "last"], "what was aborted is not shown");
    continue_open_transactions(klog, OPEN[0], OPEN[1]);

    assert_committed(klog, 77);
    commit_all(klog, 78);
    committed(klog, "console-consumer", Some(78));
    DELETED.iter().for_each(|group| delete_group(klog, group));

    let admin = Admin::new(klog.address());
    librdkafka::produce(klog.address(), "codecs", "zstd", &one_of_each(0));
    librdkafka::produce(klog.address(), "compact", "lz4", &keyed());
    begin_plain(klog, "tx", "klog's");
    admin.create("passing", 1, &[]);
    admin.delete("passing");
    // The records are too old for the default retention.
    admin.create("klogs", 3, &[("retention.ms", "-1")]);
    librdkafka::produce(klog.address(), "klogs", "gzip", &one_of_each(2));
    admin.delete("compact");
}

/// Readers of committed records do not see the open transaction of the producer `left`, and it is
/// aborted when that producer returns. The producer `leaves` then leaves another one open.
fn continue_open_transactions(broker: &Broker, left: &str, leaves: &str) {
    let mut raw = Raw::connect(broker.address());
    let last = raw.end("open", 0, Isolation::Uncommitted);
    assert_eq!(raw.end("open", 0, Isolation::Committed), last - 1, "its one record is not stable");
    let producer = transactional(broker, left);
    until_stable(broker, "open", 1);
    begin(&producer, "open", left);
    producer.commit_transaction(WAIT).expect("committed");
    let producer = transactional(broker, leaves);
    begin(&producer, "open", leaves);
    std::mem::forget(producer);
}

fn begin_plain(broker: &Broker, topic: &str, value: &str) {
    let producer: BaseProducer = config(broker.address()).create().expect("a producer");
    let record = BaseRecord::<str, str>::to(topic).partition(0).payload(value);
    producer.send(record).map_err(|(error, _)| error).expect("taken");
    producer.flush(WAIT).expect("delivered");
}

/// Passes one directory through four brokers. `end` ends each of the first two. The cluster's
/// `transaction.version` is Kafka's newest or the one before.
fn in_turns(end: fn(&mut Broker), transactions_v1: bool) -> Broker {
    // A snapshot after every change, so that each broker reads the other's.
    let settings = [
        // Retention runs often, so that wrongly deleted records are gone when the test reads.
        ("log.retention.check.interval.ms", "100"),
        ("metadata.log.max.record.bytes.between.snapshots", "1000"),
    ];
    let mut broker = Broker::kafka_with(&settings);
    if transactions_v1 {
        downgrade_transactions(&broker);
    }
    fill(&broker);
    DELETED.iter().for_each(|group| assert_eq!(committed(&broker, group, Some(77)), 77));
    let before = topic_states(&broker, &["codecs", "compact", "tx"]);
    end(&mut broker);
    let files = segments(&broker);

    broker.hand_over();
    use_directory(&broker, &before, &files);
    let log = broker.log();
    // Kafka creates its checkpoints empty, and fills them later.
    assert!(!log.contains("the checkpoint cannot be read"), "{log}");
    let during = topic_states(&broker, &["codecs", "tx", "klogs"]);
    end(&mut broker);
    let files = segments(&broker);
    let seen = broker.log().len();

    broker.hand_over();
    assert_eq!(topic_states(&broker, &["codecs", "tx", "klogs"]), during);
    assert_eq!(during["codecs"], before["codecs"]);
    assert_eq!(values(&broker, "tx", 3), ["first", "last", "klog's"]);
    let records = one_of_each(0).len();
    assert_eq!(
        librdkafka::consume(broker.address(), "codecs", 2, 11 * records).len(),
        11 * records
    );
    assert_eq!(librdkafka::consume(broker.address(), "klogs", 3, records).len(), records);
    assert_committed(&broker, 78);
    assert_eq!(committed(&broker, "console-consumer", None), 78, "a group that klog made");
    DELETED.iter().for_each(|group| assert_eq!(committed(&broker, group, None), -1, "{group}"));
    continue_open_transactions(&broker, OPEN[1], OPEN[2]);
    assert_eq!(values(&broker, "open", 2), OPEN[..2], "only what was committed");
    commit_all(&broker, 79);
    delete_group(&broker, "console-consumer");
    librdkafka::produce(broker.address(), "klogs", "zstd", &one_of_each(0));
    broker.stop();
    let after = segments(&broker);
    assert_kept(&files, &after);
    assert!(!after.keys().any(|path| path.starts_with("compact-") || path.starts_with("passing-")));
    for entry in complaints(&broker.log()[seen..], &[" ERROR ", " WARN "]) {
        let line = entry.lines().next().unwrap_or_default();
        assert!(EXPECTED.iter().any(|known| line.contains(known)), "{entry}");
    }

    broker.hand_over();
    assert_committed(&broker, 79);
    for group in DELETED.iter().chain(&["console-consumer"]) {
        assert_eq!(committed(&broker, group, None), -1, "{group} was deleted");
    }
    continue_open_transactions(&broker, OPEN[2], OPEN[0]);
    assert_eq!(values(&broker, "open", 3), OPEN, "only what was committed");
    broker.stop();
    broker
}

/// Warnings that Kafka logs at every start, or after its own stop.
const EXPECTED: [&str; 3] = [
    "Performing controller activation",
    "Attempting to close NetworkClient that has already been",
    // klog stops as leader of the coordinator partitions. Kafka starts to load them, elects itself
    // again, and loads again.
    "the partition is not online or is no longer the leader",
];

#[test]
fn klog_takes_over_a_stopped_kafka_and_hands_it_back() {
    let broker = in_turns(Broker::stop, false);
    let dumped = dump(&broker, "codecs-0");
    assert!(dumped.contains("compresscodec: zstd"));
}

#[test]
fn klog_takes_over_a_killed_kafka_and_is_killed_itself() {
    in_turns(Broker::kill, true);
}
