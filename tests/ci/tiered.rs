//! Tiered storage with the consumers of Java and librdkafka: on klog with SeaweedFS as its S3, and on
//! Apache Kafka with its `LocalTieredStorage`.

use std::collections::BTreeMap;
use std::time::Duration;

use harness::broker::Broker;
use harness::clients::librdkafka;
use harness::managed::{bastion, unresolvable};
use harness::peers::{fetched, kafka_tool};
use harness::proxy::Proxy;
use harness::raw::Raw;
use harness::seaweed::{self, Seaweed};
use harness::tiered::*;
use harness::toolkit::User;
use harness::wait::{PATIENCE, until};
use klog::base::ErrorCode;
use rdkafka::consumer::{BaseConsumer, Consumer as _};
use rdkafka::error::KafkaError;
use rdkafka::producer::{BaseRecord, DefaultProducerContext, Producer as _, ThreadedProducer};
use rdkafka::{Message as _, Offset, TopicPartitionList};

const COMMON: [(&str, &str); 5] = [
    ("remote.log.manager.task.interval.ms", "100"),
    ("log.retention.check.interval.ms", "100"),
    ("transaction.state.log.num.partitions", "1"),
    ("offsets.topic.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
];
/// Kafka's smallest segment.
const SEGMENT_BYTES: usize = 1 << 20;
const RECORD_BYTES: usize = 50_000;

type Found = Vec<(i64, String)>;
type Producer = ThreadedProducer<DefaultProducerContext>;

fn klog(store: &str) -> Broker {
    let own = seaweed::settings(store);
    let own = own.iter().map(|(key, value)| (&**key, &**value));
    Broker::klog(
        None,
        &Vec::from_iter(own.chain(COMMON).chain([("klog.remote.url", seaweed::URL)])),
    )
}

fn create_topic(broker: &Broker, segment_bytes: usize) {
    let (segment, local) = (segment_bytes.to_string(), SEGMENT_BYTES.to_string());
    let tiered = [("remote.storage.enable", "true"), ("retention.ms", "-1"), ("flush.ms", "10")];
    // Markers have the time of today, and would begin segments.
    let sizes = [
        ("segment.ms", "9223372036854775807"),
        ("segment.bytes", &*segment),
        ("local.retention.bytes", &*local),
    ];
    broker.create_topic("t", 1, &[&tiered[..], &sizes].concat());
}

fn transactional(broker: &Broker, id: &str) -> Producer {
    let producer: Producer =
        librdkafka::config(broker.address()).set("transactional.id", id).create().unwrap();
    producer.init_transactions(PATIENCE).unwrap();
    producer
}

/// A large record whose value and timestamp have this number.
fn send(producer: &Producer, number: i64) {
    let (key, value) = (vec![b'k'; RECORD_BYTES], number.to_string());
    let record = BaseRecord::to("t").key(&key).payload(&value).timestamp(FIRST_MS + number);
    producer.send(record).unwrap();
}

fn flush(producer: &Producer) {
    until("the records are written", || (producer.in_flight_count() == 0).then_some(()));
}

fn read_by_librdkafka(broker: &Broker, (how, number): (&str, i64)) -> Found {
    let mut config = librdkafka::config(broker.address());
    config.set("group.id", "unused").set("enable.auto.commit", "false").set("check.crcs", "true");
    config.set("auto.offset.reset", "error").set("enable.partition.eof", "true");
    let (consumer, mut wanted): (BaseConsumer, _) =
        (config.create().unwrap(), TopicPartitionList::new());
    let offset = if how == "start" { Offset::Beginning } else { Offset::Offset(number) };
    wanted.add_partition_offset("t", 0, offset).unwrap();
    if how == "time" {
        wanted = consumer.offsets_for_times(wanted, PATIENCE).unwrap();
    }
    consumer.assign(&wanted).unwrap();
    let mut found = Found::new();
    loop {
        match consumer.poll(PATIENCE).expect("the consumer reaches the end") {
            Ok(it) => {
                found.push((it.offset(), String::from_utf8_lossy(it.payload().unwrap()).into()))
            }
            Err(KafkaError::PartitionEOF(_)) => return found,
            Err(error) => panic!("{error}"),
        }
    }
}

fn read_by_java(broker: &Broker, (how, number): (&str, i64)) -> Found {
    let printed = kafka_tool("Seek", &[broker.address(), "t", how, &number.to_string()], b"").ok();
    let pairs = printed.lines().map(|line| line.split_once(' ').expect("an offset and a value"));
    pairs.map(|(offset, value)| (offset.parse().unwrap(), value.to_owned())).collect()
}

/// Two producers write 24 MB in overlapping transactions that span segments, and abort every third.
fn consumers_read_both_tiers(broker: &Broker) {
    create_topic(broker, SEGMENT_BYTES);
    let producers = ["one", "two"].map(|id| transactional(broker, id));
    let (mut committed, mut open) = (Vec::new(), [Vec::new(), Vec::new()]);
    for turn in 0..32_i64 {
        let (producer, open) = (&producers[turn as usize % 2], &mut open[turn as usize % 2]);
        if open.is_empty() {
            producer.begin_transaction().unwrap();
        }
        open.extend((turn * 15..(turn + 1) * 15).inspect(|number| send(producer, *number)));
        flush(producer);
        match turn % 12 {
            _ if turn % 4 < 2 => continue,
            2 | 7 => producer.abort_transaction(PATIENCE).unwrap(),
            _ => {
                producer.commit_transaction(PATIENCE).unwrap();
                committed.extend(open.iter().copied());
            }
        }
        open.clear();
    }
    committed.sort_unstable();
    harness::clients::transactions::until_stable(broker, "t", 1);
    let mut raw = Raw::connect(broker.address());
    let local_start = raw.until_local_start(440);
    let uploaded = raw.offset_at(LATEST_TIERED).unwrap();
    assert!(uploaded >= local_start - 1 && raw.offset_at(PENDING_UPLOAD).unwrap() > uploaded);
    assert_eq!(raw.offset_at(EARLIEST), Ok(0));

    let all = read_by_librdkafka(broker, ("start", 0));
    assert_eq!(Vec::from_iter(all.iter().map(|(_, it)| it.parse::<i64>().unwrap())), committed);
    let offsets: BTreeMap<i64, usize> =
        committed.iter().enumerate().map(|(at, it)| (*it, at)).collect();
    assert_eq!(read_by_java(broker, ("start", 0)), all);
    // Record 110 is in the middle of an aborted transaction. Markers have the broker's time, so the
    // search by time ends before the first one.
    let (aborted, early) = (*offsets.range(110..).next().unwrap().1, offsets[&28]);
    for (start, first) in
        [(("offset", all[aborted].0 - 5), aborted), (("time", FIRST_MS + 28), early)]
    {
        assert_eq!(read_by_librdkafka(broker, start), all[first..], "{start:?}");
        assert_eq!(read_by_java(broker, start), all[first..], "{start:?}");
    }
}

#[test]
fn consumers_read_both_tiers_of_klog() {
    let store = Seaweed::start();
    let broker = klog(&store.address);
    consumers_read_both_tiers(&broker);
}

#[test]
#[ignore = "campaign kafka"]
fn consumers_read_both_tiers_of_apache_kafka() {
    let (folder, jar) =
        (tempfile::tempdir().unwrap(), fetched("kafka-storage-4.4.0-test-fixtures.jar"));
    let remote = [
        ("remote.log.storage.system.enable", "true"),
        ("remote.log.storage.manager.class.path", jar.to_str().unwrap()),
        (
            "remote.log.storage.manager.class.name",
            "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        ),
        ("rsm.config.dir", folder.path().to_str().unwrap()),
        ("remote.log.metadata.manager.listener.name", "PLAINTEXT"),
        ("rlmm.config.remote.log.metadata.topic.replication.factor", "1"),
        ("rlmm.config.remote.log.metadata.topic.min.isr", "1"),
        ("rlmm.config.remote.log.metadata.topic.num.partitions", "1"),
    ];
    consumers_read_both_tiers(&Broker::kafka_with(&[&COMMON[..], &remote].concat()));
}

/// Segments of several blocks, a store that loses answers, and a transaction that the end of the
/// bucket tears.
#[test]
fn topic_in_s3_survives_faults_and_is_restored() {
    let store = Seaweed::start();
    let proxy = Proxy::to(&store.address);
    let mut old = klog(proxy.address());
    create_topic(&old, 9 << 20);
    let (producer, mut raw) = (transactional(&old, "one"), Raw::connect(old.address()));
    let write = |numbers: std::ops::Range<i64>| {
        producer.begin_transaction().unwrap();
        numbers.for_each(|number| send(&producer, number));
        flush(&producer);
        producer.commit_transaction(PATIENCE).unwrap();
    };
    write(0..250);
    raw.until_local_start(150);
    proxy.drop_responses_during(|| {
        write(250..450);
        assert_eq!(raw.fetch_from(0, 500), Ok(Vec::new()));
    });
    let end = raw.until_local_start(300);
    assert_eq!(read_by_librdkafka(&old, ("start", 0)).len(), 450);
    old.kill();

    let (tool, url) =
        (User { options: Vec::new() }.with(&seaweed::options(&store.address)), seaweed::URL);
    tool.run(&format!("dump-segment --verify --deep {url}"))
        .has(0, &["no damage found in 2 segments"]);
    let listed = tool.run(&format!("dump-segment --format json {url}")).json();
    assert_eq!(listed[0]["end"], end);
    let batches = tool
        .run(&format!("dump-segment {} --offsets 200..201", listed[0]["url"].as_str().unwrap()));
    batches.has(0, &["/t-0/"]);
    let wrong = "--set klog.remote.secret.access.key=wrong";
    tool.clone().with(wrong).run(&format!("dump-segment {url}")).has(1, &["SignatureDoesNotMatch"]);

    let new = klog(&store.address);
    let hidden = store.address.replace("127.0.0.1", &unresolvable("bucket"));
    let tunnel = format!("klog.proxy=socks5h://{}@{}", bastion::LOGIN, bastion::start());
    let remote = User { options: Vec::new() }.with(&seaweed::options(&hidden));
    remote.run(&format!("dump-segment --verify {url} --set {tunnel}")).has(0, &["2 segments"]);
    let user =
        remote.with(&format!("-b {0} -X klog.address.map={0}={0} -X {tunnel}", new.address()));
    user.run(&format!("topics restore --all --from {url}"))
        .has(0, &[&format!("from offset {end} on")]);
    // This producer has the id of the old one.
    let producer = transactional(&new, "one");
    producer.begin_transaction().unwrap();
    send(&producer, 1000);
    producer.commit_transaction(Duration::from_secs(60)).unwrap();
    harness::clients::transactions::until_stable(&new, "t", 1);
    let expected =
        Vec::from_iter((0..250).map(|it| (it, it.to_string())).chain([(end, "1000".into())]));
    assert_eq!(read_by_librdkafka(&new, ("start", 0)), expected);
    assert_eq!(read_by_java(&new, ("start", 0)), expected);

    User::at(new.address()).run("topics trim t --before 200 --yes").ok();
    assert_eq!(Raw::connect(new.address()).fetch_from(199, 0), Err(ErrorCode::OffsetOutOfRange));
    User::at(new.address()).run("topics delete t --yes --purge").ok();
    new.log_lines("deleted s3://");
    tool.run(&format!("dump-segment --verify {url}")).has(0, &["2 segments"]);
}
