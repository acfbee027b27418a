//! Compares `klog dump-segment` with Kafka's own classes where DumpLogSegments does not help: small
//! files, records of internal topics as the console consumer shows them, and a compacted log.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use rdkafka::consumer::{CommitMode, Consumer as _};
use serde_json::Value;

use crate::groups::classic::{member_with, poll_until_assigned};
use crate::storage::dump_agree::{Seen, decoded_agree, first_json, folder_agrees, klogs, within};
use crate::storage::dump_segment::left_by_kafka;
use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin};
use harness::peers::kafka_tool;
use harness::records::Record;
use harness::wait::until;

const CONSUMER: &str = "org.apache.kafka.tools.consumer";

/// All files below a folder.
fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("listable").flatten() {
        match entry.path() {
            path if path.is_dir() => files.extend(files_below(&path)),
            path => files.push(path),
        }
    }
    files.sort();
    files
}

/// True for files that a Kafka class can read.
fn is_small(path: &&PathBuf) -> bool {
    let name = path.file_name().expect("a name").to_string_lossy();
    let whole = ["partition.metadata", "meta.properties", ".kafka_cleanshutdown", "quorum-state"];
    let end = ["-offset-checkpoint", "leader-epoch-checkpoint", ".snapshot"];
    whole.contains(&&*name) || end.iter().any(|end| name.ends_with(end))
}

/// Files in every data directory of a stopped broker.
const SMALL: [&str; 7] = [
    "leader-epoch-checkpoint",
    "partition.metadata",
    "meta.properties",
    "recovery-point-offset-checkpoint",
    ".kafka_cleanshutdown",
    "quorum-state",
    "snapshot",
];

/// Compares the small files in a data directory. Files of every kind in `SMALL` and `own` must
/// exist.
pub fn small_files_agree(data: &Path, own: &[&str]) {
    let files = files_below(data);
    let files: Vec<&str> =
        files.iter().filter(is_small).map(|path| path.to_str().expect("UTF-8")).collect();
    let theirs = kafka_tool("SmallFiles", &files, b"").ok();
    let (last, others) = files.split_last().expect("there are files");
    let ours = klogs(Path::new(last), others);
    let mut counts = BTreeMap::<String, usize>::new();
    let mut said = BTreeMap::<&str, usize>::new();
    for line in theirs.lines() {
        let theirs: Value = serde_json::from_str(line).expect("a line is JSON");
        let file = theirs["file"].as_str().expect("a file");
        let of_it = ours.iter().filter(|ours| ours["file"] == file);
        // Kafka's class returns the checkpoint as an unordered map.
        assert!(of_it.clone().any(|ours| within(&theirs, ours)), "{line} of {of_it:#?}");
        let name = Path::new(file).file_name().expect("a name").to_string_lossy();
        let kind = if name.ends_with(".snapshot") { "snapshot" } else { &*name };
        *counts.entry(kind.to_owned()).or_default() += 1;
        *said
            .entry(files.iter().find(|it| **it == file).expect("it was asked for"))
            .or_default() += 1;
    }
    for file in files {
        let ours = ours.iter().filter(|ours| ours["file"] == file).count();
        // klog shows all fields of these files, Kafka's classes only some.
        let is_json = file.ends_with("quorum-state") || file.ends_with(".kafka_cleanshutdown");
        assert!(is_json || said.get(file).copied().unwrap_or(0) == ours, "{file} has {ours} lines");
    }
    for kind in SMALL.iter().chain(own) {
        assert!(counts.contains_key(*kind), "no {kind} of {counts:?}");
    }
}

#[test]
fn klog_and_kafka_agree_on_checkpoints_and_snapshots() {
    let own = ["replication-offset-checkpoint", "cleaner-offset-checkpoint"];
    small_files_agree(left_by_kafka(), &own);
}

/// Creates a KIP-848 group that subscribes to a pattern.
pub fn group_of_the_new_protocol(broker: &Broker) {
    let one = member_with(broker, "new", "^codec.*", &[("group.protocol", "consumer")]);
    poll_until_assigned(&[&one], &[2]);
    let mut offsets = one.assignment().expect("it has partitions");
    offsets.set_all_offsets(rdkafka::Offset::Offset(0)).expect("they are set");
    one.commit(&offsets, CommitMode::Sync).expect("committed");
}

/// Creates a topic and waits until its older segments are compacted.
pub fn compact(broker: &Broker) {
    let settings = [
        ("cleanup.policy", "compact"),
        ("segment.ms", "500"),
        ("min.cleanable.dirty.ratio", "0.01"),
    ];
    Admin::new(broker.address()).create("compacted", 1, &settings);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_millis() as i64;
    let folder = broker.data_dir().join("compacted-0");
    // Compaction keeps the last batch of a producer, even without records.
    let producer = librdkafka::producer(broker.address(), "none");
    for round in 0..4 {
        let record = |at: i64| Record {
            partition: 0,
            offset: 0,
            timestamp: now - 60_000 + round * 1000 + at,
            key: Some(format!("key {}", at % 7).into_bytes()),
            value: (at % 5 != 0).then(|| format!("round {round}, record {at}").into_bytes()),
            headers: Vec::new(),
        };
        (0..30).for_each(|at| librdkafka::send(&producer, "compacted", &record(at)));
        librdkafka::flush(&producer);
    }
    let first = folder.join("00000000000000000000.log");
    until("the first segment is compacted", || klogs(&first, &["--records"]).len() < 30);
}

#[test]
fn log_compacted_by_kafka_is_shown_correctly_and_is_sound() {
    let mut seen = Seen::new();
    folder_agrees(&left_by_kafka().join("compacted-0"), &mut seen);
    assert!(seen.get("record").is_some_and(|count| *count < 4 * 30), "{seen:?}");
    assert_eq!(klogs(left_by_kafka(), &["--verify", "--deep"]), [] as [Value; 0]);
}

/// Compares the records shown by a formatter of the console consumer, and returns their number.
fn shown_agree(file: &Path, formatter: &str) -> usize {
    let path = file.to_str().expect("UTF-8");
    let theirs = kafka_tool("Stored", &["show", path, &format!("{CONSUMER}.{formatter}")], b"");
    let ours = klogs(file, &["--records", "--isolation", "read_uncommitted"]);
    let mut count = 0;
    for line in theirs.ok().lines() {
        let (offset, shown) = line.split_once(' ').expect("an offset");
        let shown = first_json(shown).expect("JSON");
        let ours = ours
            .iter()
            .find(|ours| ours["offset"] == offset.parse::<i64>().expect("a number"))
            .expect("it is there");
        for half in ["key", "value"] {
            assert!(within(&shown[half], &ours[half]), "{line}\n{ours}");
        }
        count += 1;
    }
    count
}

/// Folder, option of DumpLogSegments, and formatters of the console consumer.
const STORED: [(&str, &str, &[&str]); 3] = [
    (
        "__consumer_offsets-0",
        "--offsets-decoder",
        &["OffsetsMessageFormatter", "GroupMetadataMessageFormatter"],
    ),
    ("__transaction_state-0", "--transaction-log-decoder", &["TransactionLogMessageFormatter"]),
    (
        "__share_group_state-0",
        "--share-group-state-decoder",
        &["group.share.ShareGroupStateMessageFormatter"],
    ),
];

#[test]
fn internal_records_match_kafkas_dump_tool() {
    let made = tempfile::tempdir().expect("a folder");
    let folder = made.path().to_str().expect("UTF-8");
    kafka_tool("Stored", &["write", folder], b"").ok();
    for (topic, decoder, formatters) in STORED {
        let file = made.path().join(topic).join("00000000000000000000.log");
        assert!(decoded_agree(&file, decoder) > 3, "{topic}");
        for formatter in formatters {
            assert!(shown_agree(&file, formatter) > 2, "{formatter}");
        }
        let records = klogs(&file, &["--records"]);
        let undecoded = records.iter().find(|record| record.to_string().contains("\"hex\""));
        assert_eq!(undecoded, None);
    }
}

#[test]
fn groups_of_both_protocols_match_kafkas_output() {
    let file = left_by_kafka().join("__consumer_offsets-0/00000000000000000000.log");
    assert!(decoded_agree(&file, "--offsets-decoder") > 8);
    assert!(shown_agree(&file, "OffsetsMessageFormatter") > 1);
    let records = klogs(&file, &["--records"]);
    let names: Vec<&str> = records.iter().filter_map(|it| it["value"]["name"].as_str()).collect();
    for name in ["MemberMetadata", "CurrentMemberAssignment", "RegularExpression"] {
        let name = format!("ConsumerGroup{name}Value");
        assert!(names.contains(&&*name), "no {name} in {names:?}");
    }
}
