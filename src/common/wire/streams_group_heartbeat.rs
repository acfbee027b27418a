//! StreamsGroupHeartbeat (key 88): joins, stays in and leaves a Streams group, and returns the
//! member's tasks (KIP-1071).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    StreamsGroupHeartbeatRequest {
        group_id: ByteString, [0..];
        member_id: ByteString, [0..];
        member_epoch: i32, [0..];
        endpoint_information_epoch: i32, [0..];
        instance_id: Option<ByteString>, [0..], nullable [0..];
        rack_id: Option<ByteString>, [0..], nullable [0..];
        rebalance_timeout_ms: i32, [0..], default -1;
        topology: Option<Topology>, [0..], nullable [0..];
        active_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        standby_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        warmup_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        process_id: Option<ByteString>, [0..], nullable [0..];
        user_endpoint: Option<Endpoint>, [0..], nullable [0..];
        client_tags: Option<Vec<KeyValue>>, [0..], nullable [0..];
        task_offsets: Option<Vec<TaskOffset>>, [0..], nullable [0..];
        task_end_offsets: Option<Vec<TaskOffset>>, [0..], nullable [0..];
        shutdown_application: bool, [0..];
    }

    Topology {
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

    KeyValue {
        key: ByteString, [0..];
        value: ByteString, [0..];
    }

    TopicInfo {
        name: ByteString, [0..];
        partitions: i32, [0..];
        replication_factor: i16, [0..];
        topic_configs: Vec<KeyValue>, [0..];
    }

    Endpoint {
        host: ByteString, [0..];
        port: u16, [0..];
    }

    TaskOffset {
        subtopology_id: ByteString, [0..];
        partition: i32, [0..];
        offset: i64, [0..];
    }

    TaskIds {
        subtopology_id: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }

    StreamsGroupHeartbeatResponse {
        throttle_time_ms: i32, [0..];
        error_code: i16, [0..];
        error_message: Option<ByteString>, [0..], nullable [0..];
        member_id: ByteString, [0..];
        member_epoch: i32, [0..];
        heartbeat_interval_ms: i32, [0..];
        acceptable_recovery_lag_legacy: i32, [0..=0];
        task_offset_interval_ms: i32, [0..];
        acceptable_recovery_lag: i64, [1..], default -1, ignorable = true;
        status: Option<Vec<Status>>, [0..], nullable [0..], default Some(Vec::new());
        active_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        standby_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        warmup_tasks: Option<Vec<TaskIds>>, [0..], nullable [0..];
        topology_description_required: bool, [1..];
        endpoint_information_epoch: i32, [0..];
        partitions_by_user_endpoint: Option<Vec<EndpointToPartitions>>, [0..], nullable [0..];
    }

    EndpointToPartitions {
        user_endpoint: Endpoint, [0..];
        active_partitions: Vec<TopicPartition>, [0..];
        standby_partitions: Vec<TopicPartition>, [0..];
    }

    Status {
        status_code: i8, [0..];
        status_detail: ByteString, [0..];
    }

    TopicPartition {
        topic: ByteString, [0..];
        partitions: Vec<i32>, [0..];
    }
}

request!(StreamsGroupHeartbeatRequest => StreamsGroupHeartbeatResponse, "StreamsGroupHeartbeat" 88, [0..=1], flexible 0);
