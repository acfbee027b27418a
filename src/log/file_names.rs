//! Names of the files and folders in a log directory, as Apache Kafka gives them.

use std::path::{Path, PathBuf};

// In a log directory.

/// Cluster, node and directory id.
pub const META_PROPERTIES: &str = "meta.properties";
/// The `meta.properties` of a Kafka with ZooKeeper, whose directory klog took over.
pub const ZOOKEEPER_META_PROPERTIES: &str = "meta.properties.zookeeper";
/// Present while no broker runs, if the last one shut down cleanly.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
pub const LOCK: &str = ".lock";
/// Recovery points: all records below them are on disk.
pub const RECOVERY_POINT_CHECKPOINT: &str = "recovery-point-offset-checkpoint";
pub const LOG_START_CHECKPOINT: &str = "log-start-offset-checkpoint";
/// High watermarks.
pub const REPLICATION_CHECKPOINT: &str = "replication-offset-checkpoint";
/// First dirty offsets of compacted logs.
pub const CLEANER_CHECKPOINT: &str = "cleaner-offset-checkpoint";
/// Records that a new cluster starts with, written by `kafka-storage format`.
pub const BOOTSTRAP_CHECKPOINT: &str = "bootstrap.checkpoint";

// In a partition's folder.

/// The topic id.
pub const PARTITION_METADATA: &str = "partition.metadata";
pub const LEADER_EPOCH_CHECKPOINT: &str = "leader-epoch-checkpoint";
/// Epoch and vote of the metadata quorum.
pub const QUORUM_STATE: &str = "quorum-state";

// Suffixes of files that are named by an offset.

/// A segment's batches.
pub const LOG_SUFFIX: &str = ".log";
/// File positions by offset.
pub const INDEX_SUFFIX: &str = ".index";
/// Offsets by timestamp.
pub const TIME_INDEX_SUFFIX: &str = ".timeindex";
/// Aborted transactions.
pub const TXN_INDEX_SUFFIX: &str = ".txnindex";
/// State of the producers below the offset in the name.
pub const PRODUCER_SNAPSHOT_SUFFIX: &str = ".snapshot";
/// A snapshot of the metadata log, named by end offset and epoch.
pub const METADATA_SNAPSHOT_SUFFIX: &str = ".checkpoint";

// Suffixes that follow a file's own name.

/// Deleted after `file.delete.delay.ms`.
pub const DELETED_SUFFIX: &str = ".deleted";
/// Written by compaction, which has not finished.
pub const CLEANED_SUFFIX: &str = ".cleaned";
/// Complete, and about to replace the segments that it was compacted from.
pub const SWAP_SUFFIX: &str = ".swap";
/// Written in part.
pub const TMP_SUFFIX: &str = ".tmp";

// Suffixes of partition folders.

/// The topic was deleted.
pub const DELETE_DIR_SUFFIX: &str = "-delete";
/// A future log: a copy that will replace the partition's log in another log directory.
pub const FUTURE_DIR_SUFFIX: &str = "-future";
/// The partition belongs to no topic of the cluster.
pub const STRAY_DIR_SUFFIX: &str = "-stray";

// klog's own files, which Kafka ignores.

/// Present after a failed fsync: the page cache may hold data that the disk has lost.
pub const FSYNC_FAILED: &str = ".klog-fsync-failed";
/// The broker epoch of klog's last registration, and the run of the machine that it belongs to.
pub const REGISTERED: &str = ".klog-registered";
/// The offset before which this node knew the metadata log as committed.
pub const METADATA_COMMITTED: &str = ".klog-committed";
/// Present from the start of a controller with an empty metadata log until it has copied the log.
pub const REJOINING: &str = ".klog-rejoining";
/// Present once a node of `--peers` or `--join` has registered with this directory.
pub const MEMBER: &str = ".klog-member";
/// Keeps a directory out of its cluster, and has the reason.
pub const RETIRED: &str = ".klog-retired";
/// Has the id of the cluster that this directory's cluster is a copy of.
pub const COPY_OF: &str = ".klog-copy-of";
/// Space that klog frees when the disk is full.
pub const SPACE_RESERVE: &str = ".klog-reserve";

/// A file named by an offset, such as `00000000000000000042.log`.
pub fn file_name(offset: i64, suffix: &str) -> String {
    format!("{offset:020}{suffix}")
}

/// The offset in a name that [`file_name`] made.
pub fn offset_of(name: &str, suffix: &str) -> Option<i64> {
    let digits = name.strip_suffix(suffix)?;
    (digits.len() == 20 && digits.bytes().all(|byte| byte.is_ascii_digit()))
        .then(|| digits.parse().ok())?
}

/// The path of a file named by an offset.
pub fn path_in(folder: &Path, offset: i64, suffix: &str) -> PathBuf {
    folder.join(file_name(offset, suffix))
}
