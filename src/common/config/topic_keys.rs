//! The keys of a topic: name, type, default, documentation, and how to parse and format the value.

use std::sync::LazyLock;

use super::key::{Key, Kind};
use super::throttled_replicas::ThrottledReplicas;
use super::topic::{CompressionType, TopicConfig};
use super::unused_topic_keys::unused_topic_key;
use super::value::{InvalidValue, boolean, fraction, list, number, word};

const INT: i64 = i32::MAX as i64;
const LONG: i64 = i64::MAX;

const COMPRESSIONS: &[(&str, CompressionType)] = &[
    ("producer", CompressionType::Producer),
    ("uncompressed", CompressionType::Uncompressed),
    ("gzip", CompressionType::Gzip),
    ("snappy", CompressionType::Snappy),
    ("lz4", CompressionType::Lz4),
    ("zstd", CompressionType::Zstd),
];

const TIMESTAMP_TYPES: &[(&str, bool)] = &[("CreateTime", false), ("LogAppendTime", true)];

/// Declares the keys of a topic, each with the broker's key for its default, if there is one.
macro_rules! topic_keys {
    ($($name:literal, $($broker:literal,)? $kind:ident, $default:literal $($remark:literal)?, $effect:literal,
        |$config:ident, $value:ident| $set:expr, |$read:ident| $get:expr;)*) => {
        /// The keys of a topic, sorted by name.
        pub const TOPIC_KEYS: &[Key] =
            &[$(Key {
                name: $name,
                kind: Kind::$kind,
                doc: concat!($effect, " Default: ", $default, $($remark,)? "."),
                dynamic: true,
            },)*];

        const DEFAULTS: &[(&str, &str)] = &[$(($name, $default),)*];

        /// The broker's key for the default of a topic's key. `None` for a key that only topics have.
        pub fn broker_key(topic_key: &str) -> Option<&'static str> {
            match topic_key {
                $($($name => Some($broker),)?)*
                _ => None,
            }
        }

        /// The topic's key for which a broker's key sets the default.
        pub fn topic_key(broker_key: &str) -> Option<&'static str> {
            match broker_key {
                $($($broker => Some($name),)?)*
                _ => None,
            }
        }

        impl TopicConfig {
            /// Sets a key. `None` for an unknown key.
            ///
            /// # Errors
            /// A description of the valid values.
            pub fn set(&mut self, name: &str, value: &str) -> Option<Result<(), InvalidValue>> {
                match name {
                    $($name => Some((|$config: &mut TopicConfig, $value: &str| -> Result<(), InvalidValue> {
                        $set;
                        Ok(())
                    })(self, value)),)*
                    _ => None,
                }
            }

            /// The value of a key as text. `None` for an unknown key.
            pub fn get(&self, name: &str) -> Option<String> {
                match name {
                    $($name => Some((|$read: &TopicConfig| $get.to_string())(self)),)*
                    _ => None,
                }
            }
        }
    };
}

topic_keys! {
    "cleanup.policy", "log.cleanup.policy", List, "delete",
        "What happens to old records: `delete` deletes whole segments by age and size, `compact` keeps the last record of each key, `compact,delete` does both, and an empty value keeps all records.",
        |c, v| (c.compact, c.delete) = policy(v)?, |c| match (c.compact, c.delete) { (true, true) => "compact,delete", (true, false) => "compact", (false, true) => "delete", (false, false) => "" };
    "compression.gzip.level", "compression.gzip.level", Int, "-1",
        "The level for `compression.type=gzip`, from 1 (fast) to 9 (small), or -1 for gzip's own default.",
        |c, v| c.gzip_level = level(v, 9, &[-1])?, |c| c.gzip_level;
    "compression.lz4.level", "compression.lz4.level", Int, "9",
        "The level for `compression.type=lz4`, from 1 to 17. klog accepts the level, but its lz4 has only one.",
        |c, v| c.lz4_level = number(v, 1, 17)? as i32, |c| c.lz4_level;
    "compression.type", "compression.type", String, "producer",
        "The codec of stored batches. `producer` keeps the codec of the producer; `uncompressed`, `gzip`, `snappy`, `lz4` and `zstd` recompress all other batches.",
        |c, v| c.compression = word(v, COMPRESSIONS)?, |c| name_of(COMPRESSIONS, c.compression);
    "compression.zstd.level", "compression.zstd.level", Int, "3",
        "The level for `compression.type=zstd`, from -131072 (fast) to 22 (small).",
        |c, v| c.zstd_level = number(v, -131_072, 22)? as i32, |c| c.zstd_level;
    "delete.retention.ms", "log.cleaner.delete.retention.ms", Long, "86400000" " (1 day)",
        "How long a compacted topic keeps a tombstone (a record without a value) after removing the records that it deletes, in ms. Consumers must read the tombstone within this time.",
        |c, v| c.delete_retention_ms = number(v, 0, LONG)?, |c| c.delete_retention_ms;
    "file.delete.delay.ms", "log.segment.delete.delay.ms", Long, "60000",
        "How long the files of a deleted segment stay on disk, in ms.",
        |c, v| c.file_delete_delay_ms = number(v, 0, LONG)?, |c| c.file_delete_delay_ms;
    "flush.messages", "log.flush.interval.messages", Long, "9223372036854775807" " (never)",
        "Flushes a partition to disk after this many records. With 1, a produce request waits until its records are on disk.",
        |c, v| c.flush_messages = number(v, 1, LONG)?, |c| c.flush_messages;
    "flush.ms", "log.flush.interval.ms", Long, "1000",
        "Flushes a partition to disk at the latest this time after a write, in ms. A power loss can lose the records of this time.",
        |c, v| c.flush_ms = number(v, 0, LONG)?, |c| c.flush_ms;
    "follower.replication.throttled.replicas", List, "empty",
        "The replicas to which `follower.replication.throttled.rate` applies, as `partition:broker`, separated by commas; `*` for all. No effect on a single node.",
        |c, v| c.follower_throttled = ThrottledReplicas::parse(v)?, |c| c.follower_throttled;
    "index.interval.bytes", "log.index.interval.bytes", Int, "4096",
        "The distance between two index entries, in bytes of batches.",
        |c, v| c.index_interval_bytes = number(v, 0, INT)? as u32, |c| c.index_interval_bytes;
    "leader.replication.throttled.replicas", List, "empty",
        "The replicas to which `leader.replication.throttled.rate` applies, as `partition:broker`, separated by commas; `*` for all. No effect on a single node.",
        |c, v| c.leader_throttled = ThrottledReplicas::parse(v)?, |c| c.leader_throttled;
    "local.retention.bytes", "log.local.retention.bytes", Long, "-2" " (as `retention.bytes`)",
        "With tiered storage, deletes the oldest uploaded segments from the broker's disk while at least this many bytes remain there; -1 disables this.",
        |c, v| c.tiering.local_retention_bytes = number(v, -2, LONG)?, |c| c.tiering.local_retention_bytes;
    "local.retention.ms", "log.local.retention.ms", Long, "-2" " (as `retention.ms`)",
        "With tiered storage, deletes an uploaded segment from the broker's disk when its newest record is older than this, in ms; -1 disables this.",
        |c, v| c.tiering.local_retention_ms = number(v, -2, LONG)?, |c| c.tiering.local_retention_ms;
    "max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", Long, "9223372036854775807" " (no limit)",
        "The longest time until a record is compacted, in ms, whatever `min.cleanable.dirty.ratio` is.",
        |c, v| c.max_compaction_lag_ms = number(v, 1, LONG)?, |c| c.max_compaction_lag_ms;
    "max.decompressed.message.bytes", "max.decompressed.message.bytes", Int, "2147483639" " (2 GiB)",
        "The maximum size of a record in a compressed batch after decompression, in bytes.",
        |c, v| c.max_record_bytes = number(v, 1, 2_147_483_639)? as u32, |c| c.max_record_bytes;
    "max.message.bytes", "message.max.bytes", Int, "1048588" " (1 MiB)",
        "The maximum size of a batch, in bytes, as the producer sends it.",
        |c, v| c.max_message_bytes = number(v, 0, INT)? as u32, |c| c.max_message_bytes;
    "message.timestamp.after.max.ms", "log.message.timestamp.after.max.ms", Long, "3600000" " (1 hour)",
        "How far a record's timestamp may be ahead of the broker's clock, in ms.",
        |c, v| c.timestamp_after_max_ms = number(v, 0, LONG)?, |c| c.timestamp_after_max_ms;
    "message.timestamp.before.max.ms", "log.message.timestamp.before.max.ms", Long, "9223372036854775807" " (no limit)",
        "How far a record's timestamp may be behind the broker's clock, in ms.",
        |c, v| c.timestamp_before_max_ms = number(v, 0, LONG)?, |c| c.timestamp_before_max_ms;
    "message.timestamp.type", "log.message.timestamp.type", String, "CreateTime",
        "The clock that sets a record's timestamp: the producer's (`CreateTime`) or the broker's (`LogAppendTime`).",
        |c, v| c.log_append_time = word(v, TIMESTAMP_TYPES)?, |c| name_of(TIMESTAMP_TYPES, c.log_append_time);
    "min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio", Double, "0.5",
        "Compacts a partition when this fraction of its bytes, from 0 to 1, is not compacted yet.",
        |c, v| c.min_cleanable_dirty_ratio = fraction(v)?, |c| format!("{:?}", c.min_cleanable_dirty_ratio);
    "min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", Long, "0",
        "The shortest time until a record is compacted, in ms.",
        |c, v| c.min_compaction_lag_ms = number(v, 0, LONG)?, |c| c.min_compaction_lag_ms;
    "min.insync.replicas", "min.insync.replicas", Int, "1",
        "How many replicas must have a record before klog acknowledges it to a producer with acks=all.",
        |c, v| c.min_insync_replicas = number(v, 1, INT)? as i32, |c| c.min_insync_replicas;
    "remote.copy.lag.bytes", "log.remote.copy.lag.bytes", Long, "-1" " (as `local.retention.bytes`)",
        "Ends the delay of an upload once this many bytes follow the segment.",
        |c, v| c.tiering.copy_lag_bytes = number(v, -1, LONG)?, |c| c.tiering.copy_lag_bytes;
    "remote.copy.lag.ms", "log.remote.copy.lag.ms", Long, "0",
        "Delays the upload of a segment until its newest record is this old, in ms; -1 means `local.retention.ms`.",
        |c, v| c.tiering.copy_lag_ms = number(v, -1, LONG)?, |c| c.tiering.copy_lag_ms;
    "remote.log.copy.disable", Boolean, "false",
        "Stops the uploads of a tiered topic. Its records in the bucket stay readable.",
        |c, v| c.tiering.copy_disable = boolean(v)?, |c| c.tiering.copy_disable;
    "remote.log.delete.on.disable", Boolean, "false",
        "Allows turning `remote.storage.enable` off, which deletes the topic's records in the bucket.",
        |c, v| c.tiering.delete_on_disable = boolean(v)?, |c| c.tiering.delete_on_disable;
    "remote.storage.enable", Boolean, "false",
        "Uploads the topic's sealed segments to the bucket in `klog.remote.url`.",
        |c, v| c.tiering.enable = boolean(v)?, |c| c.tiering.enable;
    "retention.bytes", "log.retention.bytes", Long, "-1",
        "Deletes the oldest segments of a partition while at least this many bytes remain; -1 disables this.",
        |c, v| c.retention_bytes = number(v, i64::MIN, LONG)?.max(-1), |c| c.retention_bytes;
    "retention.ms", "log.retention.ms", Long, "604800000" " (7 days)",
        "Deletes a segment when its newest record is older than this, in ms; -1 disables this.",
        |c, v| c.retention_ms = number(v, -1, LONG)?, |c| c.retention_ms;
    "segment.bytes", "log.segment.bytes", Int, "1073741824" " (1 GiB)",
        "The maximum size of a segment file, in bytes.",
        |c, v| c.segment_bytes = number(v, 1024, INT)? as u32, |c| c.segment_bytes;
    "segment.index.bytes", "log.index.size.max.bytes", Int, "10485760" " (10 MiB)",
        "The maximum size of a segment's offset index, in bytes.",
        |c, v| c.segment_index_bytes = number(v, 4, INT)? as u32, |c| c.segment_index_bytes;
    "segment.jitter.ms", "log.roll.jitter.ms", Long, "0",
        "Starts new segments up to this time earlier than `segment.ms`, in ms. The random time keeps partitions from starting them all at once.",
        |c, v| c.segment_jitter_ms = number(v, 0, LONG)?, |c| c.segment_jitter_ms;
    "segment.ms", "log.roll.ms", Long, "604800000" " (7 days)",
        "Starts a new segment after this time, in ms, so that retention can delete the old one.",
        |c, v| c.segment_ms = number(v, 1, LONG)?, |c| c.segment_ms;
}

impl Default for TopicConfig {
    fn default() -> TopicConfig {
        static PARSED: LazyLock<TopicConfig> = LazyLock::new(|| {
            let mut config = TopicConfig::blank();
            for (name, value) in DEFAULTS.iter().filter(|(_, value)| *value != "empty") {
                assert_eq!(config.set(name, value), Some(Ok(())), "the default of {name}");
            }
            config
        });
        PARSED.clone()
    }
}

impl TopicConfig {
    /// [`TopicConfig::set`] for values from the cluster's metadata, which Kafka may have written.
    /// With an unknown policy, klog deletes nothing.
    pub fn take(&mut self, key: &str, value: &str) -> Option<Result<(), InvalidValue>> {
        if key == "cleanup.policy" {
            let has = |wanted: &str| list(value).iter().any(|word| word == wanted);
            (self.compact, self.delete) = (has("compact"), has("delete"));
            return Some(Ok(()));
        }
        // klog behaves like the default of these keys.
        if unused_topic_key(key).is_some_and(|spec| spec.default == Some(value.trim())) {
            return Some(Ok(()));
        }
        self.set(key, value)
    }
}

/// Parses `cleanup.policy`: whether to compact, and whether to delete.
fn policy(value: &str) -> Result<(bool, bool), InvalidValue> {
    let words = list(value);
    let has = |wanted: &str| words.iter().any(|word| word == wanted);
    let is_known = |word: &String| word == "compact" || word == "delete";
    // A single comma is not an empty list.
    if !words.iter().all(is_known) || (words.is_empty() && !value.trim().is_empty()) {
        return Err("must be delete, compact, both, or empty to keep all records".into());
    }
    Ok((has("compact"), has("delete")))
}

fn level(value: &str, most: i64, also: &[i64]) -> Result<i32, InvalidValue> {
    let number = number(value, i64::from(i32::MIN), INT)?;
    let fits = (1..=most).contains(&number) || also.contains(&number);
    if fits {
        Ok(number as i32)
    } else {
        Err(format!("must be between 1 and {most}, or one of {also:?}"))
    }
}

fn name_of<T: PartialEq>(words: &[(&'static str, T)], value: T) -> &'static str {
    words.iter().find(|(_, other)| *other == value).map_or("", |(word, _)| word)
}
