//! Record types that Kafka 4.0 wrote to `__consumer_offsets` and newer versions do not use
//! (KIP-1101).

use bytestring::ByteString;

use klog_wire::{Fields, Schema, Uuid, message};

message! {
    ConsumerGroupPartitionMetadataKey {
        group_id: ByteString, [0..=0];
    }

    ConsumerGroupPartitionMetadataValue {
        topics: Vec<TopicMetadata>, [0..];
    }

    TopicMetadata {
        topic_id: Uuid, [0..];
        topic_name: ByteString, [0..];
        num_partitions: i32, [0..];
        partition_metadata: Vec<PartitionMetadata>, [0..];
    }

    PartitionMetadata {
        partition: i32, [0..];
        racks: Vec<ByteString>, [0..];
    }
}

/// Record type, key schema, value schema.
pub(crate) const OF_GROUPS: [(i16, &Schema, &Schema); 1] =
    [(4, ConsumerGroupPartitionMetadataKey::SCHEMA, ConsumerGroupPartitionMetadataValue::SCHEMA)];
