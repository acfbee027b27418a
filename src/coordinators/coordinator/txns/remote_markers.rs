//! Sends transaction markers to the brokers that lead the partitions. While a broker handles one
//! request, the markers of further transactions collect for the next one.

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};

use super::markers::Marker;
use klog_base::{ErrorCode, HashMap, TopicPartition, group_by_topic};
use klog_interbroker::Peers;
use klog_os::sync::Mutex;
use klog_wire::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerResult, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

/// The results of a transaction's markers. Partitions without one need another attempt.
pub(crate) type MarkerResults = Vec<(TopicPartition, ErrorCode)>;

/// The markers of one transaction for one broker.
struct Queued {
    marker: Marker,
    partitions: Vec<TopicPartition>,
    done: oneshot::Sender<MarkerResults>,
}

/// The queues of markers, one for each broker.
#[derive(Debug)]
pub(crate) struct RemoteMarkers {
    peers: Arc<Peers>,
    queues: Mutex<HashMap<i32, mpsc::UnboundedSender<Queued>>>,
}

impl RemoteMarkers {
    pub(crate) fn new(peers: Arc<Peers>) -> RemoteMarkers {
        RemoteMarkers { peers, queues: Mutex::default() }
    }

    /// Has a broker write a transaction's markers to partitions that it leads. The results follow;
    /// they are empty if the broker did not answer.
    pub(crate) fn write(
        &self,
        broker: i32,
        marker: Marker,
        partitions: Vec<TopicPartition>,
    ) -> oneshot::Receiver<MarkerResults> {
        let (done, results) = oneshot::channel();
        let queued = Queued { marker, partitions, done };
        let start = || {
            let (queue, waiting) = mpsc::unbounded_channel();
            klog_os::spawn(send(self.peers.clone(), broker, waiting));
            queue
        };
        // Sending fails only while the runtime stops.
        let _ = self.queues.lock().entry(broker).or_insert_with(start).send(queued);
        results
    }
}

async fn send(peers: Arc<Peers>, broker: i32, mut queue: mpsc::UnboundedReceiver<Queued>) {
    while let Some(first) = queue.recv().await {
        let mut batch = vec![first];
        while let Ok(next) = queue.try_recv() {
            batch.push(next);
        }
        let markers = batch.iter().map(to_wire).collect();
        let request = WriteTxnMarkersRequest { markers, ..Default::default() };
        let answered = match peers.call(broker, &request).await {
            Ok(response) => response.markers,
            Err(error) => {
                tracing::debug!(broker, %error, "could not send transaction markers; retrying");
                Vec::new()
            }
        };
        for queued in batch {
            // A producer has one transaction at a time, so its id identifies the marker.
            let of = |it: &&WritableTxnMarkerResult| it.producer_id == queued.marker.producer_id;
            let results = answered.iter().find(of).map(|result| results(result, &queued));
            // Receiving fails only while the runtime stops.
            let _ = queued.done.send(results.unwrap_or_default());
        }
    }
}

fn to_wire(queued: &Queued) -> WritableTxnMarker {
    let Queued { marker, partitions, .. } = queued;
    let partitions = partitions.iter().map(|at| (at.topic.clone(), at.partition.get()));
    let topics = group_by_topic(partitions).into_iter().map(|(name, partition_indexes)| {
        let name = name.as_str().into();
        WritableTxnMarkerTopic { name, partition_indexes, ..Default::default() }
    });
    WritableTxnMarker {
        producer_id: marker.producer_id,
        producer_epoch: marker.producer_epoch,
        transaction_result: marker.commit,
        topics: topics.collect(),
        coordinator_epoch: marker.coordinator_epoch,
        transaction_version: i8::try_from(marker.transaction_version).unwrap_or(i8::MAX),
        ..Default::default()
    }
}

fn results(result: &WritableTxnMarkerResult, queued: &Queued) -> MarkerResults {
    let code = |at: &TopicPartition| {
        let topic = result.topics.iter().find(|topic| *topic.name == *at.topic.as_str())?;
        let index = at.partition.get();
        let partition = topic.partitions.iter().find(|one| one.partition_index == index)?;
        Some((at.clone(), ErrorCode::from_wire(partition.error_code)))
    };
    queued.partitions.iter().filter_map(code).collect()
}
