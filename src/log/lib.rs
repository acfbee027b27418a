//! Partition logs in Kafka's on-disk format, and the log directories that hold them.
//! Blocking.
//!
//! [`LogDir`] opens and locks a directory, and opens a [`Log`] for each partition in it. A `Log`
//! has no lock of its own: the caller that shares one between threads locks it.
//!
//! Slow disk work runs without that lock, in three steps: a method of `Log` returns a plan, the
//! plan runs, and another method takes the result.
//!
//! | | plan | result |
//! |---|---|---|
//! | make records durable | [`Log::flush_plan`] → [`FlushPlan::run`] | [`Log::flushed`] |
//! | verify data from before this start | [`SegmentCheck::run`] | [`Log::apply_check`] |
//! | compact | [`Log::clean_plan`] → [`CleanPlan::clean`] | [`Log::replace_segments`] |
//! | repair damage from another replica | [`Log::copies_for`] → [`SegmentCopy::append`] | [`Log::replace_damaged`] |
//!
//! A replica also appends as a follower ([`Log::append_as_follower`]), truncates the log
//! ([`Log::truncate_to`]) and sets the high watermark ([`Log::set_high_watermark`]). A copy in
//! another directory takes the place of a log with [`Log::replace`].
//!
//! Damage is reported, never skipped. A deleted file is renamed first and removed later.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod aborted;
mod append;
mod check;
mod checkpoint_file;
mod close;
mod compaction;
mod deletion;
mod dir;
mod error;
mod file_cache;
pub mod file_names;
mod file_tail;
mod flush;
mod follower_append;
mod future_log;
mod high_watermark;
mod index;
mod leader_epochs;
mod offset_checkpoint;
mod prefetch;
mod producer;
mod read;
mod recovery;
mod retention;
mod scan;
mod segment;
mod segment_copy;
#[cfg(test)]
mod tests;
mod tiering;
mod timestamps;
mod truncation;
mod truncation_count;
mod unsynced_names;

use std::path::{Path, PathBuf};
use std::sync::Arc;

pub use append::AppendInfo;
pub use check::{CheckResult, Read, SegmentCheck};
pub use checkpoint_file::{Checkpoint, PartitionOffsets, read_offsets, write_offsets};
pub use compaction::{
    CleanError, CleanLimits, CleanPlan, CleanedSegment, DirtyRange, KeyOffsets, Replacement,
};
pub use deletion::{Deletion, DeletionReason};
pub use dir::{
    DirMetrics, FutureFolder, LogDir, LogOffsets, MetaProperties, MetaPropertiesFile,
    PartitionFolder, RESERVED_BYTES, SpaceReserve, TrashFolder, partition_of, read_meta_properties,
    topic_id_in, write_meta_properties,
};
pub use error::{AppendError, Damage, LogDirError, OpenError, ReadError, StorageError};
pub use file_cache::FileCache;
pub use file_names::{file_name, offset_of, path_in};
pub use flush::{FlushPlan, FlushPoint};
pub use follower_append::FollowerAppend;
pub use index::{AbortedTxn, IndexEntry, OffsetEntry, TimeEntry, TxnIndexEntry};
pub use leader_epochs::{LeaderEpochs, read as read_epochs};
pub use prefetch::Prefetch;
pub use producer::{
    BatchMetadata, EndTxn, ProducerStateEntry, ProducerStates, SnapshotEntry, SnapshotError,
    TxnMarker, Verification, VerificationGuard, read_producer_snapshot, snapshot_entries,
    write_producer_snapshot,
};
pub use read::{LogSlice, TimedOffset};
pub use recovery::{RecoveryReport, RecoveryStart};
pub use scan::{ChecksumScan, FileBatch, HeaderScan, ScanError};
pub use segment::LargestTimestamp;
pub use segment_copy::{CopyError, SegmentCopy};
pub use tiering::{BUCKET_MARK, Upload};
pub use truncation_count::SeenTruncations;

use dir::DirCheckpoints;
use klog_base::{Millis, Offset, TopicPartition};
use klog_config::TopicConfig;
use klog_os::{Disk, Os};
use producer::{UnsettledMarkers, VerificationStates};
use segment::Segment;
use truncation_count::TruncationCount;
use unsynced_names::UnsyncedNames;

/// The log of one partition.
#[derive(Debug)]
pub struct Log {
    os: Os,
    files: Arc<FileCache>,
    folder: PathBuf,
    partition: TopicPartition,
    config: Arc<TopicConfig>,
    /// Never empty, in order of offset. The last one is active.
    segments: Vec<Segment>,
    start: Offset,
    /// The highest log start offset that the leader epoch checkpoint confirms.
    confirmed_start: Offset,
    /// The log start offset in the directory's checkpoint.
    stored_start: Offset,
    end: Offset,
    /// `None`: the end of the log.
    high_watermark: Option<Offset>,
    recovery_point: Offset,
    epochs: LeaderEpochs,
    producers: ProducerStates,
    unsettled_markers: UnsettledMarkers,
    verifications: VerificationStates,
    /// Subtracted from `segment.ms` for the active segment.
    jitter_ms: i64,
    was_compacted: bool,
    /// Renamed files, each with the time at which it is removed.
    pending_deletes: Vec<(PathBuf, i64)>,
    unsynced_names: UnsyncedNames,
    offline: bool,
    /// A failed write was undone, and the disk may still have its batches.
    has_undone_write: bool,
    truncations: TruncationCount,
    /// `None` for a log that was opened without its directory.
    checkpoints: Option<Arc<DirCheckpoints>>,
    bucket: tiering::BucketState,
    appended_bytes: u64,
    metrics: Arc<DirMetrics>,
}

impl Log {
    pub fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Log start offset: the first one that can be read.
    pub fn start(&self) -> Offset {
        self.start
    }

    /// Log end offset: the next record gets it.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// All records below this offset are on disk.
    pub fn recovery_point(&self) -> Offset {
        self.recovery_point
    }

    /// Size of all batches.
    pub fn size_bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.size).sum()
    }

    pub fn segment_count(&self) -> usize {
        self.segments.len()
    }

    /// Size of all batches that were appended since the log was opened.
    pub fn appended_bytes(&self) -> u64 {
        self.appended_bytes
    }

    pub fn config(&self) -> &Arc<TopicConfig> {
        &self.config
    }

    pub fn set_config(&mut self, config: Arc<TopicConfig>) {
        if self.is_tiered() && !config.tiering.enable {
            self.forget_bucket();
        }
        self.config = config;
    }

    /// An offline log refuses appends.
    pub fn is_offline(&self) -> bool {
        self.offline
    }

    /// Refuses all further appends, because the disk has failed.
    pub fn take_offline(&mut self) {
        self.offline = true;
        self.mark_unflushed_unverified();
    }

    /// Recently active producers, in ascending order of id.
    pub fn producers(&self) -> impl Iterator<Item = (i64, &ProducerStateEntry)> {
        self.producers.iter()
    }

    /// Forgets producers without an open transaction whose last write is older than `limit`, in ms.
    pub fn expire_producers(&mut self, limit: i64) {
        self.producers.expire(limit);
        self.verifications.expire(limit);
    }

    fn disk(&self) -> &dyn Disk {
        &*self.os.disk
    }

    /// When the log last got records; `None` if it has none, or its file does not tell.
    pub fn appended_at(&self) -> Option<Millis> {
        let newest = self.segments.iter().rfind(|segment| segment.size > 0)?;
        newest.file(&self.files).ok()?.modified().ok()
    }

    fn active(&mut self) -> &mut Segment {
        self.segments.last_mut().expect("a log has an active segment")
    }

    fn assert_invariants(&self) {
        assert!(self.start <= self.end);
        assert!(self.recovery_point <= self.end);
        assert!(self.segments.last().is_some_and(|active| active.base <= self.end.get()));
    }
}
