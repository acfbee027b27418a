use std::path::Path;

use super::*;
use crate::format_with;
use crate::snapshot::{self, Content, SnapshotId};
use klog_base::{BrokerId, Millis};
use klog_image::records::cluster::FeatureLevelRecord;
use klog_image::records::nodes::RegisterBrokerRecord;
use klog_image::{ClusterCommand, DirLoad, Image, Joining, METADATA_VERSION, NewTopic};
use klog_log::{FileCache, OpenError};
use klog_record::control::ControlRecord;

fn start(folder: &Path) -> (LogDir, Result<ControllerStore, StartError>) {
    start_with(folder, u64::MAX)
}

/// Starts a node that is alone and writes a snapshot after so many bytes.
fn start_with(folder: &Path, snapshot_bytes: u64) -> (LogDir, Result<ControllerStore, StartError>) {
    let os = Os::real();
    let dir = LogDir::open(&os, folder, Arc::new(FileCache::new(os.disk.clone(), 16))).unwrap();
    let settings = QuorumSettings::alone(BrokerId::new(1), TopicId([7; 16]), snapshot_bytes);
    let store = ControllerStore::start(&os, &dir, settings);
    (dir, store)
}

fn create(store: &ControllerStore, name: &str) -> Result<(), SubmitError> {
    let topic =
        NewTopic { name: name.into(), partitions: 2, replication_factor: 1, ..NewTopic::default() };
    let id = TopicId(store.os.random_id());
    let dirs =
        vec![DirLoad { id: TopicId::ZERO, is_full: false, is_cordoned: false, partitions: 0 }];
    let created = store.submit(Command::CreateTopics { topics: vec![(topic, id)], dirs });
    block_on(created)?.topics().remove(0)?;
    Ok(())
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

fn register(store: &ControllerStore) {
    let broker = RegisterBrokerRecord { broker_id: 1, fenced: false, ..Default::default() };
    block_on(
        store.submit(Command::Cluster(ClusterCommand::Join(Box::new(Joining::alone(broker))))),
    )
    .unwrap();
}

#[test]
fn committed_topics_survive_a_crash_and_epochs_increase() {
    let folder = tempfile::tempdir().unwrap();
    let mut epochs = Vec::new();
    for round in 0..5 {
        let (dir, store) = start(folder.path());
        let store = store.unwrap();
        epochs.push(store.status().leader_epoch);
        register(&store);
        assert_eq!(store.image().topics().len(), round);
        create(&store, &format!("topic-{round}")).unwrap();
        assert!(matches!(create(&store, "topic-0"), Err(SubmitError::Refused(_))));
        // Not a clean stop: no directory is marked.
        drop((store, dir));
    }
    assert_eq!(epochs, [1, 2, 3, 4, 5]);
}

#[test]
fn truncated_metadata_log_keeps_whole_decisions_only() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, store) = start(folder.path());
    let store = store.unwrap();
    register(&store);
    create(&store, "kept").unwrap();
    let log = folder.path().join("__cluster_metadata-0/00000000000000000000.log");
    let keep = std::fs::metadata(&log).unwrap().len();
    create(&store, "torn").unwrap();
    drop((store, dir));
    let whole = std::fs::read(&log).unwrap();
    for length in keep..whole.len() as u64 {
        let copy = tempfile::tempdir().unwrap();
        let inner = copy.path().join("__cluster_metadata-0");
        std::fs::create_dir(&inner).unwrap();
        std::fs::write(inner.join("00000000000000000000.log"), &whole[..length as usize]).unwrap();
        let (_dir, store) = start(copy.path());
        let image = store.unwrap().image();
        assert!(image.topic("kept").is_some());
        assert!(image.topic("torn").is_none(), "cut at {length}");
    }
}

/// Guards against recovery that cuts the metadata log at the first damaged byte: this would lose
/// acknowledged decisions.
#[test]
fn flipped_bit_before_whole_decisions_refuses_the_start() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, store) = start(folder.path());
    let store = store.unwrap();
    register(&store);
    let log = folder.path().join("__cluster_metadata-0/00000000000000000000.log");
    let before = std::fs::metadata(&log).unwrap().len() as usize;
    create(&store, "one").unwrap();
    create(&store, "two").unwrap();
    drop((store, dir));
    let mut bytes = std::fs::read(&log).unwrap();
    bytes[before + 80] ^= 1;
    std::fs::write(&log, &bytes).unwrap();
    let (_dir, store) = start(folder.path());
    assert!(matches!(store, Err(StartError::Open(OpenError::Damaged { .. }))), "{store:?}");
    assert_eq!(std::fs::read(&log).unwrap(), bytes);
}

#[test]
fn damaged_snapshot_refuses_the_start_and_is_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, store) = start(folder.path());
    drop((store, dir));
    let log_folder = folder.path().join("__cluster_metadata-0");
    let path = SnapshotId { end_offset: 2, epoch: 1 }.path(&log_folder);
    std::fs::write(&path, b"not a snapshot").unwrap();
    let replaced = log_folder.join("00000000000000000009.log.deleted");
    std::fs::write(&replaced, b"records").unwrap();
    let (_dir, store) = start(folder.path());
    assert!(matches!(store, Err(StartError::Damaged { .. })));
    assert_eq!(std::fs::read(&path).unwrap(), b"not a snapshot");
    assert!(replaced.exists(), "the snapshot may have been the only other copy");
}

#[test]
fn start_from_a_snapshot_restores_the_image() {
    let folder = tempfile::tempdir().unwrap();
    let (dir, store) = start(folder.path());
    let store = store.unwrap();
    register(&store);
    create(&store, "events").unwrap();
    let before = store.image();
    drop((store, dir));
    let log_folder = folder.path().join("__cluster_metadata-0");
    let path = SnapshotId { end_offset: 4, epoch: 1 }.path(&log_folder);
    let content = Content { records: before.to_records(), ..Content::default() };
    snapshot::write(&*Os::real().disk, &path, 1, &content, METADATA_VERSION, Millis(0)).unwrap();
    let (_dir, store) = start(folder.path());
    let store = store.unwrap();
    assert_eq!(*store.image(), *before);
}

fn write_kafka_snapshot(folder: &Path, voters: &[i32]) {
    let voter = |id: &i32| klog_record::control::Voter {
        id: *id,
        directory_id: TopicId([7; 16]),
        endpoints: vec![("CONTROLLER".into(), "localhost".into(), 9093)],
        kraft_versions: (0, 1),
    };
    let quorum = vec![
        ControlRecord::KraftVersion { version: 1 },
        ControlRecord::Voters(voters.iter().map(voter).collect()),
    ];
    let inner = folder.join("__cluster_metadata-0");
    std::fs::create_dir_all(&inner).unwrap();
    let path = SnapshotId { end_offset: 0, epoch: 0 }.path(&inner);
    let content = Content { quorum, ..Content::default() };
    snapshot::write(&*Os::real().disk, &path, 0, &content, METADATA_VERSION, Millis(0)).unwrap();
}

#[test]
fn quorum_with_other_voters_is_refused_and_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    write_kafka_snapshot(folder.path(), &[1, 2, 3]);
    let (_dir, store) = start(folder.path());
    let refused = store.unwrap_err();
    assert!(matches!(&refused, StartError::Voters { voters, .. } if voters == &[1, 2, 3]));
    assert!(!folder.path().join("__cluster_metadata-0/quorum-state").exists());
}

#[test]
fn version_and_voters_of_the_quorum_outlive_snapshots() {
    let folder = tempfile::tempdir().unwrap();
    write_kafka_snapshot(folder.path(), &[1]);
    let os = Os::real();
    for round in 0..3 {
        // Writes a snapshot after every change.
        let (dir, store) = start_with(folder.path(), 1);
        let store = store.unwrap();
        register(&store);
        create(&store, &format!("topic-{round}")).unwrap();
        drop((store, dir));
        let inner = folder.path().join("__cluster_metadata-0");
        let id = *snapshot::list(&*os.disk, &inner).unwrap().last().unwrap();
        assert!(id.end_offset > 0);
        let content = snapshot::read(&*os.disk, &id.path(&inner)).unwrap();
        assert_eq!(content.quorum.len(), 2, "{:?}", content.quorum);
        let state = std::fs::read_to_string(inner.join("quorum-state")).unwrap();
        assert!(state.contains(r#""data_version":1"#), "{state}");
    }
}

/// A controller of Kafka may stop within a change of several batches.
#[test]
fn open_transaction_of_an_earlier_leader_is_aborted() {
    use crate::metadata_log::MetadataLog;
    use klog_image::MetadataRecord;
    use klog_image::records::topics::TopicRecord;
    let folder = tempfile::tempdir().unwrap();
    let os = Os::real();
    let dir = LogDir::open(&os, folder.path(), Arc::new(FileCache::new(os.disk.clone(), 16)));
    let dir = dir.unwrap();
    let mut log = MetadataLog::open(&os, &dir, u64::MAX).unwrap();
    let (name, topic_id) = ("half".into(), TopicId([5; 16]));
    let records = [
        MetadataRecord::BeginTransaction(Default::default()),
        TopicRecord { name, topic_id, ..Default::default() }.into(),
    ];
    log.append(&Image::default(), &records, klog_base::LeaderEpoch::new(1)).unwrap();
    log.close().unwrap();
    drop((log, dir));
    let (_dir, store) = start(folder.path());
    let store = store.unwrap();
    register(&store);
    create(&store, "whole").unwrap();
    let image = store.image();
    assert!(image.topic("whole").is_some() && image.topic("half").is_none());
}

/// Guards against a second snapshot at the end of the last one. Its epoch was unknown, and deleting old
/// snapshots removed both.
#[test]
fn snapshot_is_not_due_before_more_is_committed() {
    use crate::metadata_log::MetadataLog;
    use klog_base::LeaderEpoch;
    let folder = tempfile::tempdir().unwrap();
    let os = Os::real();
    let dir = LogDir::open(&os, folder.path(), Arc::new(FileCache::new(os.disk.clone(), 16)));
    let mut log = MetadataLog::open(&os, &dir.unwrap(), 1).unwrap();
    let broker = RegisterBrokerRecord { broker_id: 1, ..Default::default() };
    let image = Image::default();
    let append = |log: &mut MetadataLog| {
        log.append(&image, &[broker.clone().into()], LeaderEpoch::new(1)).unwrap().1.end
    };
    let committed = append(&mut log);
    assert!(log.is_snapshot_due(committed));
    log.write_snapshot(committed, Vec::new(), &image).unwrap();
    let uncommitted = append(&mut log);
    assert!(!log.is_snapshot_due(committed) && log.is_snapshot_due(uncommitted));
}

/// Each reading is a millisecond later than the one before.
#[derive(Debug)]
struct BusyClock(std::sync::atomic::AtomicI64);

impl klog_os::Clock for BusyClock {
    fn now(&self) -> Millis {
        Millis(self.0.fetch_add(1, std::sync::atomic::Ordering::Relaxed))
    }
}

#[test]
fn time_index_has_the_timestamp_of_the_record() {
    use crate::metadata_log::MetadataLog;
    use klog_base::LeaderEpoch;
    let folder = tempfile::tempdir().unwrap();
    let os = Os { clock: Arc::new(BusyClock(1000.into())), ..Os::real() };
    let dir = LogDir::open(&os, folder.path(), Arc::new(FileCache::new(os.disk.clone(), 16)));
    let mut log = MetadataLog::open(&os, &dir.unwrap(), u64::MAX).unwrap();
    let broker = RegisterBrokerRecord { broker_id: 1, ..Default::default() };
    log.append(&Image::default(), &[broker.into()], LeaderEpoch::new(1)).unwrap();
    log.close().unwrap();
    let file = |kind: &str| {
        std::fs::read(log.folder().join(format!("{:020}.{kind}", 0))).expect("the log has it")
    };
    // The timestamp of the first record is 27 bytes into the batch's header, the largest one 35 bytes.
    let log_file = file("log");
    assert_eq!(log_file[27..35], log_file[35..43]);
    assert_eq!(file("timeindex")[..8], log_file[27..35]);
}

/// The records about the quorum after the start of a node with a listener for controllers, in a
/// directory that was formatted with this metadata.version.
fn quorum_records_at(metadata_version: i16) -> Vec<ControlRecord> {
    let (folder, os) = (tempfile::tempdir().unwrap(), Os::real());
    let inner = folder.path().join("__cluster_metadata-0");
    std::fs::create_dir_all(&inner).unwrap();
    let level = FeatureLevelRecord {
        name: "metadata.version".into(),
        feature_level: metadata_version,
        ..Default::default()
    };
    let content = Content { records: vec![level.into()], ..Content::default() };
    let path = SnapshotId { end_offset: 0, epoch: 0 }.path(&inner);
    snapshot::write(&*os.disk, &path, 0, &content, metadata_version, Millis(0)).unwrap();
    let dir = LogDir::open(&os, folder.path(), Arc::new(FileCache::new(os.disk.clone(), 16)));
    let dir = dir.unwrap();
    // Writes a snapshot after every change.
    let alone = QuorumSettings::alone(BrokerId::new(1), TopicId([7; 16]), 1);
    let endpoints = vec![("CONTROLLER".to_owned(), "localhost".to_owned(), 9093)];
    let store = ControllerStore::start(&os, &dir, QuorumSettings { endpoints, ..alone }).unwrap();
    register(&store);
    drop(store);
    let newest = *snapshot::list(&*os.disk, &inner).unwrap().last().unwrap();
    snapshot::read(&*os.disk, &newest.path(&inner)).unwrap().quorum
}

#[test]
fn only_a_kafka_that_can_read_them_gets_changeable_voters() {
    assert_eq!(quorum_records_at(20), []);
    assert_eq!(quorum_records_at(21)[0], ControlRecord::KraftVersion { version: 1 });
}

/// As after a takeover from ZooKeeper: a batch has at most 10,000 records.
#[test]
fn large_cluster_begins_with_all_its_records() {
    use klog_image::records::topics::TopicRecord;
    let home = tempfile::tempdir().unwrap();
    let topic = |number: u32| {
        let mut id = [1; 16];
        id[..4].copy_from_slice(&number.to_be_bytes());
        let name = number.to_string().into();
        TopicRecord { name, topic_id: TopicId(id), ..Default::default() }.into()
    };
    format_with(&Os::real(), home.path(), (0..25_000).map(topic).collect()).unwrap();
    for _ in 0..2 {
        let store = start(home.path()).1.unwrap();
        let image = store.image();
        assert_eq!((image.topics().len(), image.has_transaction()), (25_000, false));
        assert!(image.features().contains_key(klog_image::METADATA_VERSION_FEATURE));
        store.stop();
    }
}
