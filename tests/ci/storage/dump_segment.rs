//! `klog dump-segment` and Kafka's DumpLogSegments agree on the files of klog and of Kafka.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use serde_json::Value;

use crate::storage::dump_agree::{ALWAYS, batches_agree, directory_agrees, klogs, records_agree};
use crate::storage::dump_stored;
use crate::takeover::turns;
use harness::broker::Broker;
use harness::peers::kafka_tool;

/// Checks the transactions written by [`takeover::fill`]: one of three was aborted, and one is
/// open.
fn read_committed_shows_what_a_consumer_of_it_sees(data: &Path) {
    let values = |folder: &str, args: &[&str]| -> Vec<String> {
        let records = klogs(&data.join(folder), &[&["--records"], args].concat());
        records.iter().map(|record| record["value"].as_str().expect("a text").to_owned()).collect()
    };
    let all = ["--isolation", "read_uncommitted"];
    assert_eq!(values("tx-0", &[]), ["first", "last"]);
    assert_eq!(values("tx-0", &all), ["first", "never", "last"]);
    let mut dump = harness::checkout::klog();
    let open = dump.args(["dump-segment", "--records"]).arg(data.join("open-0")).output();
    let open = open.expect("klog runs");
    assert_eq!((open.status.code(), open.stdout.len()), (Some(1), 0));
    assert_eq!(values("open-0", &all), ["open"]);
    let overview = klogs(data, &[]);
    let open: Vec<&Value> = overview.iter().filter(|line| line["kind"] == "transaction").collect();
    assert_eq!(open.len(), 1, "{open:?}");
    assert_eq!((&open[0]["topic"], &open[0]["transactional_id"]), (&"open".into(), &"u".into()));
    let group = overview.iter().find(|line| line["group"] == "g").expect("the group");
    assert_eq!((&group["topic"], &group["committed"]), (&"codecs".into(), &77.into()));
}

/// One partition for each internal topic, dense indexes, frequent snapshots, and no delays.
const SETTINGS: [(&str, &str); 6] = [
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("log.index.interval.bytes", "100"),
    ("log.cleaner.backoff.ms", "50"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("metadata.log.max.record.bytes.between.snapshots", "1000"),
];

/// The data directory of a stopped Apache Kafka with transactions, a compacted topic, and groups of
/// both protocols.
pub fn left_by_kafka() -> &'static Path {
    static LEFT: LazyLock<(Broker, PathBuf)> = LazyLock::new(|| {
        let mut kafka = Broker::kafka_with(&SETTINGS);
        turns::fill(&kafka);
        dump_stored::group_of_the_new_protocol(&kafka);
        dump_stored::compact(&kafka);
        kafka.stop();
        let data = kafka.data_dir();
        (kafka, data)
    });
    &LEFT.1
}

#[test]
fn klog_and_kafka_agree_on_kafkas_files() {
    read_committed_shows_what_a_consumer_of_it_sees(left_by_kafka());
    let kinds = [&ALWAYS[..], &["aborted entry", "snapshot record"]].concat();
    directory_agrees(left_by_kafka(), &kinds);
    if std::env::var_os("KLOG_LONG").is_some() {
        let mut kafka = Broker::kafka_with(&SETTINGS);
        turns::fill(&kafka);
        turns::fill_again(&kafka);
        kafka.kill();
        directory_agrees(&kafka.data_dir(), &ALWAYS);
    }
}

#[test]
fn klog_and_kafka_agree_on_klogs_files() {
    let mut klog = Broker::klog(None, &SETTINGS[..3]);
    turns::fill(&klog);
    klog.stop();
    directory_agrees(&klog.data_dir(), &[&ALWAYS[..], &["aborted entry"]].concat());
    dump_stored::small_files_agree(&klog.data_dir(), &[]);
    klog.restart();
    turns::fill_again(&klog);
    klog.kill();
    directory_agrees(&klog.data_dir(), &ALWAYS);
}

#[test]
fn klog_and_kafka_agree_on_every_message_format() {
    let made = tempfile::tempdir().expect("a folder");
    kafka_tool("Batches", &[made.path().to_str().expect("a path of letters")], b"").ok();
    let mut formats = BTreeMap::new();
    for file in fs::read_dir(made.path()).expect("listable") {
        let file = file.expect("an entry").path();
        let name = file.file_name().expect("a name").to_string_lossy().into_owned();
        let Some(format) = name.strip_prefix("kafka-").filter(|name| name.ends_with(".bin")) else {
            continue;
        };
        let base = if format.starts_with("control") { 10 } else { 1000 };
        let segment = made.path().join(format!("{format}-0/{base:020}.log"));
        fs::create_dir(segment.parent().expect("a folder")).expect("a folder is made");
        fs::copy(&file, &segment).expect("copied");
        assert!(batches_agree(&segment) > 0 && records_agree(&segment) > 0);
        *formats.entry(format.split('-').next().unwrap_or_default().to_owned()).or_insert(0) += 1;
    }
    let formats: Vec<String> = formats.into_keys().collect();
    assert_eq!(formats, ["control.bin", "v0", "v1", "v2"]);
}
