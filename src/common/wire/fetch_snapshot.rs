//! FetchSnapshot (key 59): reads a snapshot of the metadata log in chunks (KIP-630).

use bytestring::ByteString;

pub use super::begin_quorum_epoch::NodeEndpoint;

use super::Records;
use super::macros::{message, request};

message! {
    FetchSnapshotRequest {
        replica_id: i32, [0..], default -1;
        max_bytes: i32, [0..], default i32::MAX;
        topics: Vec<request::TopicSnapshot>, [0..];
        cluster_id: Option<ByteString>, [0..], nullable [0..], tag 0 [0..];
    }

    FetchSnapshotResponse {
        throttle_time_ms: i32, [0..], ignorable = true;
        error_code: i16, [0..];
        topics: Vec<TopicSnapshot>, [0..];
        node_endpoints: Vec<NodeEndpoint>, [1..], tag 0 [1..];
    }

    TopicSnapshot {
        name: ByteString, [0..];
        partitions: Vec<PartitionSnapshot>, [0..];
    }

    PartitionSnapshot {
        index: i32, [0..];
        error_code: i16, [0..];
        snapshot_id: SnapshotId, [0..];
        size: i64, [0..];
        position: i64, [0..];
        unaligned_records: Records, [0..];
        current_leader: LeaderIdAndEpoch, [0..], tag 0 [0..];
    }

    SnapshotId {
        end_offset: i64, [0..];
        epoch: i32, [0..];
    }

    LeaderIdAndEpoch {
        leader_id: i32, [0..];
        leader_epoch: i32, [0..];
    }
}

/// The request's structures, in a module of their own: Kafka gives them the names of the
/// response's.
pub mod request {
    use bytestring::ByteString;

    pub use super::SnapshotId;
    use crate::{Uuid, message};

    message! {
        TopicSnapshot {
            name: ByteString, [0..];
            partitions: Vec<PartitionSnapshot>, [0..];
        }

        PartitionSnapshot {
            partition: i32, [0..];
            current_leader_epoch: i32, [0..];
            snapshot_id: SnapshotId, [0..];
            position: i64, [0..];
            replica_directory_id: Uuid, [1..], tag 0 [1..], ignorable = true;
        }
    }
}

request!(FetchSnapshotRequest => FetchSnapshotResponse, "FetchSnapshot" 59, [0..=1], flexible 0);
