//! Replicas that move between the log directories of their broker while they are served.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use klog::wire::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest};
use klog::wire::describe_log_dirs::{DescribeLogDirsPartition, DescribeLogDirsRequest};
use klog::wire::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};
use tempfile::TempDir;

use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::history::{Promise, assert_none, check};
use harness::loads::load::{IDEMPOTENT, LibrdkafkaLoad, Target, read_all};
use harness::raw::{Raw, batch};
use harness::wait::{ensure, until, within};

const DEADLINE: Duration = harness::wait::PATIENCE;
const LOG_DIR_NOT_FOUND: i16 = 57;
const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
const INVALID_REQUEST: i16 = 42;
const INVALID_REPLICATION_FACTOR: i16 = 38;
const INVALID_REPLICA_ASSIGNMENT: i16 = 39;
const CORDONED: &str = "cordoned.log.dirs";
const RATE: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// Two log directories.
struct Dirs {
    home: TempDir,
}

impl Dirs {
    fn new() -> Dirs {
        Dirs { home: TempDir::new().expect("a temporary folder can be made") }
    }

    fn all(&self) -> [PathBuf; 2] {
        ["one", "two"].map(|name| self.home.path().join(name))
    }

    /// `log.dirs`.
    fn value(&self) -> PathBuf {
        self.all().map(|dir| dir.display().to_string()).join(",").into()
    }

    /// The directory with the folder of a partition, and the other one.
    fn of(&self, partition: &str) -> (PathBuf, PathBuf) {
        let [one, two] = self.all();
        if one.join(partition).is_dir() { (one, two) } else { (two, one) }
    }
}

/// Asks for a move of partition 0. Returns the error code.
pub fn move_to(raw: &mut Raw, topic: &str, dir: &Path) -> i16 {
    let topic =
        AlterReplicaLogDirTopic { name: topic.into(), partitions: vec![0], ..Default::default() };
    let path = dir.display().to_string().into();
    let dir = AlterReplicaLogDir { path, topics: vec![topic], ..Default::default() };
    let request = AlterReplicaLogDirsRequest { dirs: vec![dir], ..Default::default() };
    raw.call(2, &request).results[0].partitions[0].error_code
}

/// What DescribeLogDirs reports about partition 0, by directory.
pub fn described(raw: &mut Raw, topic: &str) -> BTreeMap<PathBuf, DescribeLogDirsPartition> {
    let request = DescribeLogDirsRequest { topics: None, ..Default::default() };
    let mut found = BTreeMap::new();
    for dir in raw.call(4, &request).results {
        let topics = dir.topics.into_iter().filter(|it| *it.name == *topic);
        for partition in topics.flat_map(|it| it.partitions) {
            found.insert(PathBuf::from(dir.log_dir.to_string()), partition);
        }
    }
    found
}

/// Waits until partition 0 is in this directory alone.
pub fn until_in(raw: &mut Raw, topic: &str, dir: &Path) {
    until(&format!("{topic} is in {}", dir.display()), || {
        let found = described(raw, topic);
        ensure(found.len() == 1 && found.get(dir).is_some_and(|it| !it.is_future_key), found)
    });
}

/// Limits the copy. `None` removes the limit.
fn limit(raw: &mut Raw, bytes_per_second: Option<u64>) {
    let rate = bytes_per_second.map(|rate| rate.to_string());
    assert_eq!(configure(raw, RATE, rate.as_deref()), 0);
}

/// Sets or removes a config of the broker with id 1. Returns the error code.
fn configure(raw: &mut Raw, name: &str, value: Option<&str>) -> i16 {
    let config = AlterableConfig {
        name: name.into(),
        config_operation: i8::from(value.is_none()),
        value: value.map(Into::into),
        ..Default::default()
    };
    let broker = AlterConfigsResource {
        resource_type: 4,
        resource_name: "1".into(),
        configs: vec![config],
        ..Default::default()
    };
    let request = IncrementalAlterConfigsRequest { resources: vec![broker], ..Default::default() };
    raw.call(1, &request).responses[0].error_code
}

fn future_folders(dir: &Path) -> Vec<String> {
    let names = fs::read_dir(dir).expect("a folder").flatten();
    let names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.ends_with("-future")).collect()
}

#[test]
fn partition_moves_back_and_forth_under_load() {
    let dirs = Dirs::new();
    let mut broker = Broker::on(&dirs.value(), &[]);
    let small = vec![("segment.bytes", "1048576".to_owned()), ("flush.messages", "1".to_owned())];
    let target = Target { topic: "t".into(), partitions: 1, configs: small, codec: "none" };
    target.create(broker.address());
    let load = LibrdkafkaLoad::start(broker.address(), &target, IDEMPOTENT.0);
    let mut raw = Raw::connect(broker.address());
    for _ in 0..4 {
        load.wait_for_progress();
        let (from, to) = dirs.of("t-0");
        assert_eq!(move_to(&mut raw, "t", &to), 0);
        until_in(&mut raw, "t", &to);
        assert!(to.join("t-0").is_dir() && !from.join("t-0").exists());
    }
    load.wait_for_progress();
    let (acked, failed) = load.finish();
    assert_eq!(failed, 0);
    assert_none(&check(Promise::Once, &acked, &read_all(broker.address(), &target)));
    broker.stop();
    broker.restart();
    Raw::connect(broker.address()).make_topic("t");
    assert_none(&check(Promise::Once, &acked, &read_all(broker.address(), &target)));
}

#[test]
fn killed_move_continues_after_the_restart() {
    let dirs = Dirs::new();
    let mut broker = Broker::on(&dirs.value(), &[]);
    let mut raw = slow_move(&broker, &dirs);
    let (from, to) = dirs.of("t-0");
    let end = raw.latest("t");
    broker.kill();
    assert_eq!((future_folders(&to).len(), future_folders(&from).len()), (1, 0));
    broker.restart();
    let mut raw = Raw::connect(broker.address());
    limit(&mut raw, None);
    until_in(&mut raw, "t", &to);
    assert_eq!(raw.latest("t"), end);
    assert_eq!(future_folders(&to), [""; 0]);
}

/// Begins a move that takes minutes, and returns once a part is copied.
fn slow_move(broker: &Broker, dirs: &Dirs) -> Raw {
    let mut raw = Raw::connect(broker.address());
    Admin::new(broker.address()).create("t", 1, &[("segment.bytes", "1048576")]);
    let mebibyte = batch(&[&[7; 500_000]]);
    for _ in 0..20 {
        assert_eq!(raw.produce("t", &mebibyte).error_code, 0);
    }
    limit(&mut raw, Some(1_000_000));
    let (_, to) = dirs.of("t-0");
    assert_eq!(move_to(&mut raw, "t", &to), 0);
    within(DEADLINE).every(Duration::from_millis(20)).until("the copy has begun", || {
        let found = described(&mut raw, "t");
        let copy = found.get(&to).expect("the copy is described");
        assert!(copy.is_future_key, "the copy is not complete: {found:?}");
        let has_begun = copy.partition_size > 0;
        assert!(!has_begun || (1..20).contains(&copy.offset_lag), "{found:?}");
        ensure(has_begun, found)
    });
    raw
}

#[test]
fn move_to_its_own_directory_ends_a_move() {
    let dirs = Dirs::new();
    let broker = Broker::on(&dirs.value(), &[]);
    let mut raw = slow_move(&broker, &dirs);
    let (from, to) = dirs.of("t-0");
    assert_eq!(move_to(&mut raw, "t", &from), 0);
    until_in(&mut raw, "t", &from);
    assert_eq!(future_folders(&to), [""; 0]);
}

/// Kafka and klog each complete what the other has begun.
#[test]
#[ignore = "campaign kafka"]
fn move_continues_in_the_other_broker() {
    let dirs = Dirs::new();
    let mut broker = Broker::kafka_on(&dirs.value());
    let mut raw = slow_move(&broker, &dirs);
    let end = raw.latest("t");
    for _ in 0..2 {
        let (_, to) = dirs.of("t-0");
        broker.kill();
        broker.hand_over();
        let mut raw = Raw::connect(broker.address());
        raw.make_topic("t");
        limit(&mut raw, None);
        until_in(&mut raw, "t", &to);
        assert_eq!(raw.latest("t"), end);
        limit(&mut raw, Some(1_000_000));
        let (_, to) = dirs.of("t-0");
        assert_eq!(move_to(&mut raw, "t", &to), 0);
    }
}

#[test]
fn moves_that_cannot_begin_get_kafkas_errors() {
    let dirs = Dirs::new();
    let broker = Broker::on(&dirs.value(), &[]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("t");
    assert_eq!(move_to(&mut raw, "t", Path::new("/no/such/dir")), LOG_DIR_NOT_FOUND);
    let [one, two] = dirs.all();
    // The directory is remembered for a partition that comes later.
    for (topic, dir) in [("a", &one), ("b", &one), ("c", &two), ("d", &two)] {
        assert_eq!(move_to(&mut raw, topic, dir), UNKNOWN_TOPIC_OR_PARTITION);
        raw.make_topic(topic);
        until_in(&mut raw, topic, dir);
    }
}

#[test]
fn cordoned_directory_gets_no_new_partitions() {
    let dirs = Dirs::new();
    let broker = Broker::on(&dirs.value(), &[]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("before");
    let (cordoned, open) = dirs.of("before-0");
    let text = |dir: &Path| dir.display().to_string();
    assert_eq!(configure(&mut raw, CORDONED, Some("/no/such/dir")), INVALID_REQUEST);
    assert_eq!(configure(&mut raw, CORDONED, Some(&text(&cordoned))), 0);
    until_cordoned(&mut raw, &[&cordoned]);
    for topic in ["a", "b", "c"] {
        raw.make_topic(topic);
        until_in(&mut raw, topic, &open);
    }
    assert_eq!(move_to(&mut raw, "a", &cordoned), INVALID_REPLICA_ASSIGNMENT);
    assert_eq!(raw.produce("before", &batch(&[b"1"])).error_code, 0, "it is served");

    assert_eq!(configure(&mut raw, CORDONED, Some("*")), 0);
    until_cordoned(&mut raw, &[&cordoned, &open]);
    // Kafka's controller learns of it with a heartbeat.
    let mut names = (0..).map(|number| format!("refused{number}"));
    until("the controller refuses a topic", || {
        let code = create(&mut raw, &names.next().expect("a name"));
        assert!(code == 0 || code == INVALID_REPLICATION_FACTOR, "error {code}");
        code != 0
    });
    assert_eq!(configure(&mut raw, CORDONED, None), 0);
    until_cordoned(&mut raw, &[]);
    assert_eq!(move_to(&mut raw, "a", &cordoned), 0);
    until_in(&mut raw, "a", &cordoned);
}

fn create(raw: &mut Raw, name: &str) -> i16 {
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let request =
        CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
    raw.call(7, &request).topics[0].error_code
}

/// Waits until DescribeLogDirs reports exactly these directories as cordoned.
fn until_cordoned(raw: &mut Raw, wanted: &[&Path]) {
    until(&format!("{wanted:?} are cordoned"), || {
        let request = DescribeLogDirsRequest { topics: None, ..Default::default() };
        let dirs = raw.call(5, &request).results.into_iter();
        let cordoned = dirs.filter(|dir| dir.is_cordoned).map(|dir| dir.log_dir.to_string());
        let cordoned: BTreeSet<PathBuf> = cordoned.map(PathBuf::from).collect();
        let wanted = BTreeSet::from_iter(wanted.iter().copied());
        ensure(cordoned.iter().map(PathBuf::as_path).eq(wanted), cordoned)
    });
}
