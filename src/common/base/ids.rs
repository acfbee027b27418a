//! A type per kind of number, so that the compiler keeps offsets and timestamps apart.

use std::fmt;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::TopicName;

/// Declares a number whose negative values mean "absent" on the wire.
macro_rules! non_negative {
    ($(#[$doc:meta])* $name:ident($raw:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
        pub struct $name($raw);

        impl $name {
            pub const ZERO: $name = $name(0);

            /// Wraps a value that klog computed itself.
            ///
            /// # Panics
            /// If `raw` is negative, which is a bug of the caller. Use [`Self::from_wire`] for
            /// values from outside.
            pub const fn new(raw: $raw) -> $name {
                assert!(raw >= 0);
                $name(raw)
            }

            /// Wraps a value from outside. A negative one means "absent".
            pub fn from_wire(raw: $raw) -> Option<$name> {
                (raw >= 0).then_some($name(raw))
            }

            pub const fn get(self) -> $raw {
                self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }
    };
}

non_negative! {
    /// Position of one record in a partition; the first is 0.
    Offset(i64)
}
non_negative! {
    /// Number of leaders that the partition had before this one (KIP-101).
    LeaderEpoch(i32)
}
non_negative! {
    /// A broker's `node.id`.
    BrokerId(i32)
}
non_negative! {
    /// Number of a partition within its topic; the first is 0.
    PartitionIndex(i32)
}
non_negative! {
    /// The id of an idempotent producer, assigned by the cluster (KIP-98).
    ProducerId(i64)
}
non_negative! {
    /// Fences earlier instances of the same producer (KIP-98).
    ProducerEpoch(i16)
}

impl Offset {
    /// The offset after `count` more records; saturates at `i64::MAX`.
    pub fn plus(self, count: i64) -> Offset {
        Offset::new(self.0.saturating_add(count).max(0))
    }
}

/// Milliseconds since the Unix epoch. Negative in some records of old producers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Millis(pub i64);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A topic's stable identity (KIP-516): 16 bytes, shown as 22 characters of URL-safe base64.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct TopicId(pub [u8; 16]);

impl TopicId {
    /// "No id", as older clients send it.
    pub const ZERO: TopicId = TopicId([0; 16]);

    /// The id of `__cluster_metadata`, fixed (Kafka's `Uuid.METADATA_TOPIC_ID`).
    pub const METADATA: TopicId = TopicId([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

    pub fn is_zero(self) -> bool {
        self == TopicId::ZERO
    }

    /// Reads the text that [`Display`](fmt::Display) writes.
    pub fn parse(text: &str) -> Option<TopicId> {
        let bytes = URL_SAFE_NO_PAD.decode(text).ok()?;
        Some(TopicId(bytes.try_into().ok()?))
    }
}

impl fmt::Display for TopicId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&URL_SAFE_NO_PAD.encode(self.0))
    }
}

impl fmt::Debug for TopicId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// A partition, by the name of its topic.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    pub topic: TopicName,
    pub partition: PartitionIndex,
}

impl TopicPartition {
    /// Takes a name and a number from outside; `None` if no topic can have them.
    pub fn from_wire(topic: &str, partition: i32) -> Option<TopicPartition> {
        let partition = PartitionIndex::from_wire(partition)?;
        Some(TopicPartition { topic: TopicName::new(topic).ok()?, partition })
    }

    /// `None` if `partition` is negative.
    pub fn new(topic: &TopicName, partition: i32) -> Option<TopicPartition> {
        let partition = PartitionIndex::from_wire(partition)?;
        Some(TopicPartition { topic: topic.clone(), partition })
    }

    /// The topic and the plain partition number.
    pub fn into_parts(self) -> (TopicName, i32) {
        (self.topic, self.partition.get())
    }
}

impl fmt::Display for TopicPartition {
    /// `topic-3`: the name of the partition's folder.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}

impl fmt::Debug for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn negative_offset_from_the_wire_is_absent() {
        assert_eq!(Offset::from_wire(-1), None);
        assert_eq!(Offset::from_wire(7), Some(Offset::new(7)));
    }

    #[test]
    fn topic_ids_parse_what_they_display() {
        let id = TopicId([7; 16]);
        assert_eq!(TopicId::parse(&id.to_string()), Some(id));
        assert_eq!(TopicId::parse("short"), None);
    }
}
