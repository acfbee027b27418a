//! WriteTxnMarkers (key 27), v1 to v2. Ends transactions in single partitions, for coordinators and
//! for tools that abort hanging transactions (KIP-664). v2: the transaction version (KIP-1228).

use crate::authorization::{Access, Checked, Guarded};
use crate::table::{ABORT_TRANSACTION, WRITE_MARKERS};
use klog_auth::CLUSTER_NAME;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{Durable, Marker};
use klog_dispatch::{Call, Node, blocking_or_panic};
use klog_partition::Unacknowledged;
use klog_wire::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};

/// Markers that the response has to wait for, each with the indexes of its marker, topic and partition.
type PendingMarkers = Vec<([usize; 3], Unacknowledged)>;

pub fn handle(call: Call<WriteTxnMarkersRequest>) -> Reply<WriteTxnMarkersResponse> {
    let Call { node, request, .. } = call;
    // There may be many markers, each of which is a write to a log.
    Reply::later(async move {
        let (mut response, waits) = blocking_or_panic(move || write_all(&node, request)).await;
        for ([marker, topic, at], written) in waits {
            if let Err(error) = written.acknowledged().await {
                response.markers[marker].topics[topic].partitions[at].error_code =
                    error.code().to_wire();
            }
        }
        response
    })
}

fn write_all(
    node: &Node,
    request: WriteTxnMarkersRequest,
) -> (WriteTxnMarkersResponse, PendingMarkers) {
    let mut waits = PendingMarkers::new();
    let mut markers = Vec::with_capacity(request.markers.len());
    for (of, wanted) in request.markers.into_iter().enumerate() {
        let mut topics = Vec::with_capacity(wanted.topics.len());
        for (at, topic) in wanted.topics.iter().enumerate() {
            topics.push(write_topic(node, &wanted, topic, |partition, durable| {
                waits.push(([of, at, partition], durable));
            }));
        }
        let producer_id = wanted.producer_id;
        markers.push(WritableTxnMarkerResult { producer_id, topics, ..Default::default() });
    }
    (WriteTxnMarkersResponse { markers, ..Default::default() }, waits)
}

fn write_topic(
    node: &Node,
    wanted: &WritableTxnMarker,
    topic: &WritableTxnMarkerTopic,
    mut wait: impl FnMut(usize, Unacknowledged),
) -> WritableTxnMarkerTopicResult {
    let marker = Marker {
        producer_id: wanted.producer_id,
        producer_epoch: wanted.producer_epoch,
        coordinator_epoch: wanted.coordinator_epoch,
        commit: wanted.transaction_result,
        transaction_version: i16::from(wanted.transaction_version),
    };
    let indexes = topic.partition_indexes.iter().enumerate();
    let partitions = indexes.map(|(at, index)| {
        let written: Result<Durable, ErrorCode> = node.markers.write(&topic.name, *index, marker);
        let code =
            written.as_ref().err().map_or(ErrorCode::None, |code| error_for_coordinator(*code));
        written.ok().flatten().into_iter().for_each(|durable| wait(at, durable));
        WritableTxnMarkerPartitionResult {
            partition_index: *index,
            error_code: code.to_wire(),
            ..Default::default()
        }
    });
    let partitions = partitions.collect();
    WritableTxnMarkerTopicResult { name: topic.name.clone(), partitions, ..Default::default() }
}

/// Replaces the errors of a group coordinator that has not loaded the partition yet. Kafka's
/// transaction coordinator does not expect them, and would never complete the transaction.
fn error_for_coordinator(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => ErrorCode::NotLeaderOrFollower,
        code => code,
    }
}

impl Guarded for WriteTxnMarkersRequest {
    fn authorize(&mut self, access: &Access) -> Checked<WriteTxnMarkersResponse> {
        if access.permits(ABORT_TRANSACTION, CLUSTER_NAME) || access.allows_cluster(WRITE_MARKERS) {
            return Checked::Allowed;
        }
        let topic = |topic: &WritableTxnMarkerTopic| {
            let partitions =
                topic.partition_indexes.iter().map(|index| WritableTxnMarkerPartitionResult {
                    partition_index: *index,
                    error_code: WRITE_MARKERS.error().to_wire(),
                    ..Default::default()
                });
            let partitions = partitions.collect();
            WritableTxnMarkerTopicResult {
                name: topic.name.clone(),
                partitions,
                ..Default::default()
            }
        };
        let markers = self.markers.iter().map(|marker| WritableTxnMarkerResult {
            producer_id: marker.producer_id,
            topics: marker.topics.iter().map(topic).collect(),
            ..Default::default()
        });
        let markers = markers.collect();
        Checked::Refused(WriteTxnMarkersResponse { markers, ..Default::default() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_coordinator_retries_while_groups_load() {
        let code = error_for_coordinator(ErrorCode::CoordinatorLoadInProgress);
        assert_eq!(code, ErrorCode::NotLeaderOrFollower);
        let fenced = ErrorCode::TransactionCoordinatorFenced;
        assert_eq!(error_for_coordinator(fenced), fenced);
    }
}
