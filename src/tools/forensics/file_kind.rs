//! The kinds of files in a data directory, recognised by name.

use klog_log::file_names::{
    BOOTSTRAP_CHECKPOINT, CLEAN_SHUTDOWN, CLEANED_SUFFIX, CLEANER_CHECKPOINT, DELETED_SUFFIX,
    INDEX_SUFFIX, LEADER_EPOCH_CHECKPOINT, LOCK, LOG_START_CHECKPOINT, LOG_SUFFIX, META_PROPERTIES,
    METADATA_SNAPSHOT_SUFFIX, PARTITION_METADATA, PRODUCER_SNAPSHOT_SUFFIX, QUORUM_STATE,
    RECOVERY_POINT_CHECKPOINT, REPLICATION_CHECKPOINT, SWAP_SUFFIX, TIME_INDEX_SUFFIX, TMP_SUFFIX,
    TXN_INDEX_SUFFIX,
};
use klog_log::offset_of;

/// A checkpoint file with one offset per partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CheckpointKind {
    /// `recovery-point-offset-checkpoint`: all records below the offset are on disk.
    RecoveryPoint,
    /// `log-start-offset-checkpoint`: all records below the offset are deleted.
    LogStart,
    /// `replication-offset-checkpoint`: the high watermark.
    Replication,
    /// `cleaner-offset-checkpoint`: all records below the offset are compacted.
    Cleaner,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum FileKind {
    /// `00000000000000000042.log`: record batches.
    Segment {
        base: i64,
    },
    /// `.index`: file positions by offset.
    OffsetIndex {
        base: i64,
    },
    /// `.timeindex`: offsets by timestamp.
    TimeIndex {
        base: i64,
    },
    /// `.txnindex`: aborted transactions.
    TxnIndex {
        base: i64,
    },
    /// `.snapshot`: the state of all producers below the offset in the name.
    ProducerSnapshot {
        offset: i64,
    },
    /// `00000000000000000042-0000000007.checkpoint`: a snapshot of the metadata log up to this
    /// offset and epoch.
    MetadataSnapshot {
        end: i64,
        epoch: i32,
    },
    /// `bootstrap.checkpoint`: the first metadata records of a new cluster, as a snapshot.
    Bootstrap,
    /// `leader-epoch-checkpoint`: the first offset of each leader epoch.
    LeaderEpochs,
    /// `partition.metadata`: the topic id.
    PartitionMetadata,
    /// `meta.properties`: cluster id, node id and directory id.
    MetaProperties,
    /// `quorum-state`: the metadata quorum's epoch and vote.
    QuorumState,
    /// `.kafka_cleanshutdown`: marks a clean shutdown.
    CleanShutdown,
    Checkpoint(CheckpointKind),
    /// A file that a deletion, a compaction or an interrupted write left behind, with its suffix
    /// and original kind.
    Leftover {
        suffix: &'static str,
        of: Box<FileKind>,
    },
    /// `.lock`
    Lock,
    /// Not a file of Kafka or klog.
    Other,
}

/// Suffixes that Kafka and klog append to a file name.
const LEFTOVERS: [&str; 5] = [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX, TMP_SUFFIX, ".part"];

impl FileKind {
    /// True for all kinds but [`FileKind::Other`], also with a left-over suffix.
    pub fn is_known(&self) -> bool {
        match self {
            FileKind::Leftover { of, .. } => of.is_known(),
            kind => *kind != FileKind::Other,
        }
    }

    /// The base offset of a file with batches; `None` for other files.
    pub fn base_of_batches(&self) -> Option<i64> {
        match self {
            FileKind::Segment { base } => Some(*base),
            FileKind::MetadataSnapshot { .. } | FileKind::Bootstrap => Some(0),
            FileKind::Leftover { of, .. } => of.base_of_batches(),
            _ => None,
        }
    }

    /// Recognises a file by its name.
    pub fn of(name: &str) -> FileKind {
        for suffix in LEFTOVERS {
            if let Some(before) = name.strip_suffix(suffix) {
                return FileKind::Leftover { suffix, of: Box::new(FileKind::of(before)) };
            }
        }
        let by_base = |suffix: &str| offset_of(name, suffix);
        if let Some(base) = by_base(LOG_SUFFIX) {
            return FileKind::Segment { base };
        }
        if let Some(base) = by_base(INDEX_SUFFIX) {
            return FileKind::OffsetIndex { base };
        }
        if let Some(base) = by_base(TIME_INDEX_SUFFIX) {
            return FileKind::TimeIndex { base };
        }
        if let Some(base) = by_base(TXN_INDEX_SUFFIX) {
            return FileKind::TxnIndex { base };
        }
        if let Some(offset) = by_base(PRODUCER_SNAPSHOT_SUFFIX) {
            return FileKind::ProducerSnapshot { offset };
        }
        if let Some((end, epoch)) = snapshot_id(name) {
            return FileKind::MetadataSnapshot { end, epoch };
        }
        match name {
            LEADER_EPOCH_CHECKPOINT => FileKind::LeaderEpochs,
            PARTITION_METADATA => FileKind::PartitionMetadata,
            META_PROPERTIES => FileKind::MetaProperties,
            QUORUM_STATE => FileKind::QuorumState,
            CLEAN_SHUTDOWN => FileKind::CleanShutdown,
            RECOVERY_POINT_CHECKPOINT => FileKind::Checkpoint(CheckpointKind::RecoveryPoint),
            LOG_START_CHECKPOINT => FileKind::Checkpoint(CheckpointKind::LogStart),
            REPLICATION_CHECKPOINT => FileKind::Checkpoint(CheckpointKind::Replication),
            CLEANER_CHECKPOINT => FileKind::Checkpoint(CheckpointKind::Cleaner),
            BOOTSTRAP_CHECKPOINT => FileKind::Bootstrap,
            LOCK => FileKind::Lock,
            _ => FileKind::Other,
        }
    }
}

/// Parses end offset and epoch from `00000000000000000042-0000000007.checkpoint`.
fn snapshot_id(name: &str) -> Option<(i64, i32)> {
    let (end, epoch) = name.strip_suffix(METADATA_SNAPSHOT_SUFFIX)?.split_once('-')?;
    let number = |text: &str, digits: usize| {
        text.len() == digits && text.bytes().all(|byte| byte.is_ascii_digit())
    };
    if !number(end, 20) || !number(epoch, 10) {
        return None;
    }
    Some((end.parse().ok()?, epoch.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_kind_follows_from_the_name() {
        let of = FileKind::of;
        assert_eq!(of("00000000000000000042.log"), FileKind::Segment { base: 42 });
        assert_eq!(of("00000000000000000042.timeindex"), FileKind::TimeIndex { base: 42 });
        assert_eq!(of("00000000000000000042.snapshot"), FileKind::ProducerSnapshot { offset: 42 });
        assert_eq!(
            of("00000000000000000042-0000000007.checkpoint"),
            FileKind::MetadataSnapshot { end: 42, epoch: 7 }
        );
        assert_eq!(
            of("00000000000000000042.log.deleted"),
            FileKind::Leftover { suffix: ".deleted", of: Box::new(FileKind::Segment { base: 42 }) }
        );
        assert_eq!(of("42.log"), FileKind::Other);
        assert_eq!(of("99999999999999999999.log"), FileKind::Other);
    }
}
