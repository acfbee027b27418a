//! The schemas of the records of Streams groups in `__consumer_offsets`.

use bytestring::ByteString;

use klog_wire::{Fields, StoredRecord, message};

message! {
    StreamsGroupMetadataKey {
        group_id: ByteString, [0..=0];
    }

    StreamsGroupMetadataValue {
        epoch: i32, [0..];
        metadata_hash: i64, [0..];
        validated_topology_epoch: i32, [0..], tag 0 [0..], default -1;
        last_assignment_configs: Option<Vec<LastAssignmentConfig>>, [0..], nullable [0..], tag 1 [0..], default Some(Vec::new());
        stored_description_topology_epoch: i32, [0..], tag 2 [0..], default -1;
        failed_description_topology_epoch: i32, [0..], tag 3 [0..], default -1;
    }

    LastAssignmentConfig {
        key: ByteString, [0..];
        value: ByteString, [0..];
    }

    StreamsGroupMemberMetadataKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    StreamsGroupMemberMetadataValue {
        instance_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        rack_id: Option<ByteString>, [0..], nullable [0..], default Some(ByteString::new());
        client_id: ByteString, [0..];
        client_host: ByteString, [0..];
        rebalance_timeout_ms: i32, [0..], default -1;
        topology_epoch: i32, [0..];
        process_id: ByteString, [0..];
        user_endpoint: Option<Endpoint>, [0..], nullable [0..];
        client_tags: Vec<KeyValue>, [0..];
    }

    Endpoint {
        host: ByteString, [0..];
        port: u16, [0..];
    }

    KeyValue {
        key: ByteString, [0..];
        value: ByteString, [0..];
    }

    StreamsGroupTargetAssignmentMetadataKey {
        group_id: ByteString, [0..=0];
    }

    StreamsGroupTargetAssignmentMetadataValue {
        assignment_epoch: i32, [0..];
        assignment_timestamp: i64, [0..], tag 0 [0..], ignorable = true;
    }

    StreamsGroupTargetAssignmentMemberKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    StreamsGroupCurrentMemberAssignmentKey {
        group_id: ByteString, [0..=0];
        member_id: ByteString, [0..=0];
    }

    StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: i32, [0..];
        previous_member_epoch: i32, [0..];
        state: i8, [0..];
        active_tasks: Vec<TaskIds>, [0..];
        standby_tasks: Vec<TaskIds>, [0..];
        warmup_tasks: Vec<TaskIds>, [0..];
        active_tasks_pending_revocation: Vec<TaskIds>, [0..];
        standby_tasks_pending_revocation: Vec<TaskIds>, [0..];
        warmup_tasks_pending_revocation: Vec<TaskIds>, [0..];
    }

    TaskIds {
        subtopology_id: ByteString, [0..];
        partitions: Vec<i32>, [0..];
        assignment_epochs: Option<Vec<i32>>, [0..], nullable [0..], tag 0 [0..], default Some(Vec::new());
    }

    StreamsGroupTopologyKey {
        group_id: ByteString, [0..=0];
    }

    StreamsGroupTopologyValue {
        epoch: i32, [0..];
        subtopologies: Vec<Subtopology>, [0..];
    }

    Subtopology {
        subtopology_id: ByteString, [0..];
        source_topics: Vec<ByteString>, [0..];
        source_topic_regex: Vec<ByteString>, [0..];
        state_changelog_topics: Vec<TopicInfo>, [0..];
        repartition_sink_topics: Vec<ByteString>, [0..];
        repartition_source_topics: Vec<TopicInfo>, [0..];
        copartition_groups: Vec<CopartitionGroup>, [0..];
    }

    CopartitionGroup {
        source_topics: Vec<i16>, [0..];
        source_topic_regex: Vec<i16>, [0..];
        repartition_source_topics: Vec<i16>, [0..];
    }

    TopicInfo {
        name: ByteString, [0..];
        partitions: i32, [0..];
        replication_factor: i16, [0..];
        topic_configs: Vec<TopicConfig>, [0..];
    }

    TopicConfig {
        key: ByteString, [0..];
        value: ByteString, [0..];
    }
}

/// Kafka has two structures named `TaskIds`.
pub(crate) mod target {
    use super::{ByteString, message};

    message! {
        StreamsGroupTargetAssignmentMemberValue {
            active_tasks: Vec<TaskIds>, [0..];
            standby_tasks: Vec<TaskIds>, [0..];
            warmup_tasks: Vec<TaskIds>, [0..];
        }

        TaskIds {
            subtopology_id: ByteString, [0..];
            partitions: Vec<i32>, [0..];
        }
    }
}

pub(crate) const GROUP: i16 = 17;
pub(crate) const MEMBER: i16 = 19;
pub(crate) const TARGET_EPOCH: i16 = 20;
pub(crate) const TARGET: i16 = 21;
pub(crate) const CURRENT: i16 = 22;
pub(crate) const TOPOLOGY: i16 = 23;

/// The schemas of all kinds, for tools that show records.
pub fn stored() -> [StoredRecord; 6] {
    fn of<Key: Fields, Value: Fields>(kind: i16) -> StoredRecord {
        StoredRecord { kind, key: Key::SCHEMA, value: Value::SCHEMA, newest: 0, flexible_from: 0 }
    }
    [
        of::<StreamsGroupMetadataKey, StreamsGroupMetadataValue>(GROUP),
        of::<StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue>(MEMBER),
        of::<StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue>(
            TARGET_EPOCH,
        ),
        of::<StreamsGroupTargetAssignmentMemberKey, target::StreamsGroupTargetAssignmentMemberValue>(
            TARGET,
        ),
        of::<StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue>(
            CURRENT,
        ),
        of::<StreamsGroupTopologyKey, StreamsGroupTopologyValue>(TOPOLOGY),
    ]
}
