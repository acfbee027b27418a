//! Ends abandoned transactions: fences their producers through the coordinator, or writes an abort
//! marker to one partition if the coordinator does not know the transaction.

use super::super::super::coordinator::CoordinatorType;
use super::super::super::error::ClientError;
use super::super::{Admin, millis};
use super::{OpenTransaction, PerId};
use klog_base::ErrorCode;
use klog_wire::init_producer_id::InitProducerIdRequest;
use klog_wire::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

/// The producer id and epoch of a transactional id after fencing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FencedProducer {
    pub producer_id: i64,
    /// The lowest epoch that is not fenced.
    pub producer_epoch: i16,
}

impl Admin {
    /// Fences the producers of these transactional ids and aborts their open transactions. Creates
    /// unknown ids. The same as `Admin.fenceProducers` in Java.
    ///
    /// # Errors
    /// Per id the coordinator's error after retries within `api_timeout`.
    pub async fn fence_producers(&self, ids: &[String]) -> PerId<FencedProducer> {
        let timeout = self.client.config().request_timeout;
        self.call_coordinators(CoordinatorType::Transaction, ids, |connection, _, ids| async move {
            let mut out = Vec::new();
            for id in ids {
                let request = InitProducerIdRequest {
                    transactional_id: Some(id.as_str().into()),
                    // required, but no transaction will begin
                    transaction_timeout_ms: millis(timeout),
                    ..InitProducerIdRequest::default()
                };
                let response = connection.call(&request, timeout).await?;
                let result = CoordinatorType::Transaction.check(&id, response.error_code, None);
                let fenced = FencedProducer {
                    producer_id: response.producer_id,
                    producer_epoch: response.producer_epoch,
                };
                out.push((id, result.map(|()| fenced)));
            }
            Ok(out)
        })
        .await
    }

    /// Writes an abort marker for an open transaction in one partition. Only use it for hanging
    /// transactions: the coordinator may still commit others, and this partition's records would be
    /// missing.
    ///
    /// # Errors
    /// If the leader does not answer. INVALID_PRODUCER_EPOCH if the producer has a newer epoch;
    /// TRANSACTION_COORDINATOR_FENCED if a newer coordinator has written a marker.
    pub async fn abort_open_transaction(&self, open: &OpenTransaction) -> Result<(), ClientError> {
        let key = (open.topic.clone(), open.partition);
        let what = || format!("{}[{}]", open.topic, open.partition);
        let (led, failed) = self.by_leader(std::slice::from_ref(&key)).await?;
        failed.into_iter().try_for_each(|(_, failed)| failed)?;
        let leader = led.into_keys().next().ok_or(ClientError::Closed)?;
        let marker = WritableTxnMarker {
            producer_id: open.producer.producer_id,
            producer_epoch: i16::try_from(open.producer.producer_epoch).unwrap_or(i16::MAX),
            transaction_result: false,
            // Without an earlier marker any coordinator epoch is valid.
            coordinator_epoch: open.producer.coordinator_epoch.unwrap_or(0),
            topics: vec![WritableTxnMarkerTopic {
                name: open.topic.as_str().into(),
                partition_indexes: vec![open.partition],
                ..WritableTxnMarkerTopic::default()
            }],
            ..WritableTxnMarker::default()
        };
        let request = WriteTxnMarkersRequest { markers: vec![marker], ..Default::default() };
        let response = self.client.call_broker(leader, &request).await?;
        let topics = response.markers.iter().flat_map(|marker| &marker.topics);
        let partition = topics.flat_map(|topic| &topic.partitions).next();
        let code = partition
            .map_or(ErrorCode::UnknownServerError.to_wire(), |partition| partition.error_code);
        ClientError::check(code, None, what)
    }
}
