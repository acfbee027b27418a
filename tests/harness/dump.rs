//! Runs Kafka's DumpLogSegments on the files of a broker.

use std::path::Path;

use crate::broker::Broker;
use crate::peers::kafka_tool;

/// Messages of DumpLogSegments about damage. Its exit code is 0 in any case.
const DAMAGE: [&str; 9] = [
    "isvalid: false",
    "invalid bytes",
    "Mismatches",
    "mismatch",
    "out of order",
    "Exception",
    "don't match",
    "Found",
    "not found in",
];

/// Dumps all files of a partition. Panics if the tool reports damage.
pub fn dump(broker: &Broker, partition: &str) -> String {
    dump_folder(&broker.data_dir().join(partition))
}

/// Like [`dump`], for a folder.
pub fn dump_folder(folder: &Path) -> String {
    dump_decoded(folder, &["--deep-iteration"])
}

/// Like [`dump`], for the metadata log with decoded records.
pub fn dump_metadata(broker: &Broker) -> String {
    let folder = broker.data_dir().join("__cluster_metadata-0");
    dump_decoded(&folder, &["--cluster-metadata-decoder"])
}

/// Like [`dump`], for all non-empty partitions of `__consumer_offsets` with decoded records.
pub fn dump_offsets(broker: &Broker) -> String {
    let partitions = std::fs::read_dir(broker.data_dir()).expect("a data directory is listable");
    let mut all = String::new();
    for entry in partitions {
        let folder = entry.expect("a data directory is listable").path();
        let log = folder.join("00000000000000000000.log");
        let is_offsets = folder.to_string_lossy().contains("__consumer_offsets-");
        if is_offsets && log.metadata().is_ok_and(|log| log.len() > 0) {
            all.push_str(&dump_decoded(&folder, &["--offsets-decoder"]));
        }
    }
    all
}

/// Checks the indexes of a partition with `--verify-index-only` and `--index-sanity-check`.
pub fn verify_indexes(folder: &Path) {
    let indexes = files_of(folder, &[".index", ".timeindex"]);
    dump_files(&indexes, &["--verify-index-only"]);
    let checked = dump_files(&indexes, &["--index-sanity-check"]);
    assert_eq!(checked.matches("passed sanity check").count(), indexes.len(), "{checked}");
}

fn dump_decoded(folder: &Path, how: &[&str]) -> String {
    dump_files(&files_of(folder, &KINDS), how)
}

/// Files in a folder with one of these suffixes.
fn files_of(folder: &Path, kinds: &[&str]) -> Vec<String> {
    let listed = std::fs::read_dir(folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    let mut files: Vec<String> = listed
        .map(|entry| entry.expect("a partition's folder is listable").path().display().to_string())
        .filter(|path| kinds.iter().any(|kind| path.ends_with(kind)))
        .collect();
    files.sort();
    assert!(!files.is_empty(), "no segment in {}", folder.display());
    files
}

fn dump_files(files: &[String], how: &[&str]) -> String {
    let files = files.join(",");
    let arguments = [how, &["--files", &files]].concat();
    let dumped = kafka_tool("org.apache.kafka.tools.DumpLogSegments", &arguments, b"").ok();
    for damage in DAMAGE {
        assert!(!dumped.contains(damage), "{damage:?} in\n{dumped}");
    }
    dumped
}

/// File types that the tool supports.
const KINDS: [&str; 5] = [".log", ".index", ".timeindex", ".txnindex", ".snapshot"];
