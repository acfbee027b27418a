//! Records that a program sends and receives.

use bytes::Bytes;
use bytestring::ByteString;

use klog_base::{Millis, TopicName};
use klog_record::TimestampType;

/// A record to send.
#[derive(Clone, Debug)]
pub struct ProducerRecord {
    pub topic: TopicName,
    /// `None`: the partitioner chooses.
    pub partition: Option<i32>,
    /// Milliseconds since the Unix epoch. `None`: the time of `send`. −1: no timestamp.
    pub timestamp: Option<i64>,
    pub key: Option<Bytes>,
    /// `None` is a null value, which deletes the key from a compacted topic.
    pub value: Option<Bytes>,
    /// In order; names may repeat.
    pub headers: Vec<(ByteString, Option<Bytes>)>,
}

impl ProducerRecord {
    /// A record with a value only.
    pub fn new(topic: TopicName, value: impl Into<Bytes>) -> ProducerRecord {
        let value = Some(value.into());
        ProducerRecord {
            topic,
            partition: None,
            timestamp: None,
            key: None,
            value,
            headers: Vec::new(),
        }
    }

    /// The same record with a key. Records with the same key go to the same partition.
    pub fn with_key(mut self, key: impl Into<Bytes>) -> ProducerRecord {
        self.key = Some(key.into());
        self
    }
}

/// The position and timestamp of a delivered record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordMetadata {
    pub topic: TopicName,
    pub partition: i32,
    /// `None` with acks=0, and if the broker no longer knew the offset of a retried batch.
    pub offset: Option<i64>,
    /// The record's own timestamp, or the broker's with `message.timestamp.type=LogAppendTime`; −1
    /// for none.
    pub timestamp: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Header {
    /// UTF-8 by convention; not checked.
    pub key: Bytes,
    pub value: Option<Bytes>,
}

/// A record that was read. Key, value and headers are slices of the fetched batch and keep all of
/// it in memory: copy those that you store for long.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumedRecord {
    pub topic: TopicName,
    pub partition: i32,
    pub offset: i64,
    /// Milliseconds since the Unix epoch; `None` if the record has none.
    pub timestamp: Option<i64>,
    /// Whether the producer or the broker set the timestamp.
    pub timestamp_type: TimestampType,
    /// The epoch of the leader that wrote the record.
    pub leader_epoch: Option<i32>,
    pub key: Option<Bytes>,
    pub value: Option<Bytes>,
    /// In order; names may repeat.
    pub headers: Vec<Header>,
}

/// The position from which a partition is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartAt {
    /// The first record in the log.
    Earliest,
    /// The end of the log at the time when the position is looked up.
    Latest,
    /// This offset. If the log does not have it, `auto.offset.reset` decides.
    Offset(i64),
    /// This many offsets before the end, but not before the start.
    Last(i64),
    /// The first record with this or a later timestamp, else the end.
    Timestamp(Millis),
}
