//! WriteTxnMarkers (key 27): the coordinator ends a transaction in its partitions (KIP-98,
//! KIP-1228).

use bytestring::ByteString;

use super::macros::{message, request};

message! {
    WriteTxnMarkersRequest {
        markers: Vec<WritableTxnMarker>, [0..];
    }

    WritableTxnMarker {
        producer_id: i64, [0..];
        producer_epoch: i16, [0..];
        transaction_result: bool, [0..];
        topics: Vec<WritableTxnMarkerTopic>, [0..];
        coordinator_epoch: i32, [0..];
        transaction_version: i8, [2..], ignorable = true;
    }

    WritableTxnMarkerTopic {
        name: ByteString, [0..];
        partition_indexes: Vec<i32>, [0..];
    }

    WriteTxnMarkersResponse {
        markers: Vec<WritableTxnMarkerResult>, [0..];
    }

    WritableTxnMarkerResult {
        producer_id: i64, [0..];
        topics: Vec<WritableTxnMarkerTopicResult>, [0..];
    }

    WritableTxnMarkerTopicResult {
        name: ByteString, [0..];
        partitions: Vec<WritableTxnMarkerPartitionResult>, [0..];
    }

    WritableTxnMarkerPartitionResult {
        partition_index: i32, [0..];
        error_code: i16, [0..];
    }
}

request!(WriteTxnMarkersRequest => WriteTxnMarkersResponse, "WriteTxnMarkers" 27, [1..=2], flexible 1);
