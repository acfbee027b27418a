//! The typed configuration of a topic. `topic_keys.rs` documents the keys.

use super::key_table::filled_by_rows;
use super::remote::TopicTiering;
use super::throttled_replicas::ThrottledReplicas;

/// `compression.type`
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CompressionType {
    /// klog keeps the producer's codec.
    Producer,
    /// klog stores all batches uncompressed.
    Uncompressed,
    /// klog compresses all batches with gzip.
    Gzip,
    /// klog compresses all batches with snappy.
    Snappy,
    /// klog compresses all batches with lz4.
    Lz4,
    /// klog compresses all batches with zstd.
    Zstd,
}

filled_by_rows! {
    /// The configuration of a topic. The defaults are Kafka's, except for `flush.ms`.
    #[derive(Clone, PartialEq, Debug)]
    pub struct TopicConfig {
        /// `segment.bytes`.
        pub segment_bytes: u32,
        /// `segment.ms`.
        pub segment_ms: i64,
        /// `segment.jitter.ms`.
        pub segment_jitter_ms: i64,
        /// `segment.index.bytes`.
        pub segment_index_bytes: u32,
        /// `index.interval.bytes`.
        pub index_interval_bytes: u32,
        /// `retention.ms`.
        pub retention_ms: i64,
        /// `retention.bytes`.
        pub retention_bytes: i64,
        /// `max.message.bytes`.
        pub max_message_bytes: u32,
        /// `max.decompressed.message.bytes`.
        pub max_record_bytes: u32,
        /// `flush.messages`.
        pub flush_messages: i64,
        /// `flush.ms`.
        pub flush_ms: i64,
        /// `file.delete.delay.ms`.
        pub file_delete_delay_ms: i64,
        /// `message.timestamp.type` is `LogAppendTime`, not `CreateTime`.
        pub log_append_time: bool,
        /// `message.timestamp.before.max.ms`.
        pub timestamp_before_max_ms: i64,
        /// `message.timestamp.after.max.ms`.
        pub timestamp_after_max_ms: i64,
        /// `compression.type`.
        pub compression: CompressionType = CompressionType::Producer,
        /// `compression.gzip.level`.
        pub gzip_level: i32,
        /// `compression.lz4.level`.
        pub lz4_level: i32,
        /// `compression.zstd.level`.
        pub zstd_level: i32,
        /// `cleanup.policy` names `delete`.
        pub delete: bool,
        /// `cleanup.policy` names `compact`.
        pub compact: bool,
        /// `delete.retention.ms`.
        pub delete_retention_ms: i64,
        /// `min.cleanable.dirty.ratio`.
        pub min_cleanable_dirty_ratio: f64,
        /// `min.compaction.lag.ms`.
        pub min_compaction_lag_ms: i64,
        /// `max.compaction.lag.ms`.
        pub max_compaction_lag_ms: i64,
        /// `min.insync.replicas`.
        pub min_insync_replicas: i32,
        /// `leader.replication.throttled.replicas`.
        pub leader_throttled: ThrottledReplicas = ThrottledReplicas::NONE,
        /// `follower.replication.throttled.replicas`.
        pub follower_throttled: ThrottledReplicas = ThrottledReplicas::NONE,
        /// `remote.*` and `local.retention.*`.
        pub tiering: TopicTiering = TopicTiering::blank(),
    }
}
