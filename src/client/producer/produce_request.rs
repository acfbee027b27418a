//! Builds Produce requests from batches of several partitions, and classifies the results.

use std::time::Duration;

use bytes::{Bytes, BytesMut};

use super::super::config::Acks;
use super::delivery::BatchMetadata;
use super::window::{BatchId, ProducerIdAndEpoch};
use klog_base::{ErrorCode, TopicId, TopicName};
use klog_record::{BatchHeader, HEADER_LEN};
use klog_wire::Records;
use klog_wire::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, ProduceResponse,
    TopicProduceData,
};

/// First version of Produce with topic ids.
pub(super) const FIRST_BY_ID: i16 = 13;

#[derive(Clone, Debug)]
pub(super) struct SentBatch {
    pub(super) sender_index: usize,
    pub(super) batch: BatchId,
    pub(super) topic: TopicName,
    pub(super) topic_id: TopicId,
    pub(super) partition: i32,
}

/// First version of Produce that adds partitions to the transaction implicitly (KIP-890).
pub(super) const FIRST_FOR_TXN_V2: i16 = 12;

/// Builds a request; each partition may have one batch.
pub(super) fn request(
    transactional_id: Option<&str>,
    acks: Acks,
    timeout: Duration,
    batches: Vec<(SentBatch, Bytes)>,
) -> (ProduceRequest, Vec<SentBatch>) {
    let mut topics: Vec<TopicProduceData> = Vec::new();
    let mut sent = Vec::with_capacity(batches.len());
    for (batch, records) in batches {
        let data = PartitionProduceData {
            index: batch.partition,
            records: Some(Records::Bytes(records)),
            ..Default::default()
        };
        match topics.iter_mut().rev().find(|t| *t.name == *batch.topic) {
            Some(topic) => topic.partition_data.push(data),
            None => topics.push(TopicProduceData {
                name: batch.topic.as_str().into(),
                topic_id: batch.topic_id,
                partition_data: vec![data],
                ..Default::default()
            }),
        }
        sent.push(batch);
    }
    let acks = match acks {
        Acks::None => 0,
        Acks::Leader => 1,
        Acks::All => -1,
    };
    let timeout_ms = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
    let transactional_id = transactional_id.map(Into::into);
    let request = ProduceRequest {
        transactional_id,
        acks,
        timeout_ms,
        topic_data: topics,
        ..Default::default()
    };
    (request, sent)
}

/// The result of one batch; `None` if the response lacks it.
pub(super) fn find<'a>(
    response: &'a ProduceResponse,
    sent: &SentBatch,
    version: i16,
) -> Option<&'a PartitionProduceResponse> {
    let named = |name: &str, id: TopicId| match version >= FIRST_BY_ID {
        true => id == sent.topic_id,
        false => name == &*sent.topic,
    };
    let topic = response.responses.iter().find(|t| named(&t.name, t.topic_id))?;
    topic.partition_responses.iter().find(|p| p.index == sent.partition)
}

/// The consequence of a response for a batch.
#[derive(Debug, PartialEq)]
pub(super) enum ProduceResult {
    Written(BatchMetadata),
    /// The batch exceeds the topic's `max.message.bytes` and must be split.
    TooLarge,
    /// The broker expects another sequence number.
    OutOfSequence,
    /// Not written; a retry may succeed. `stale` if the client's metadata may be outdated.
    Refused {
        stale: bool,
    },
    /// The batch may or may not be written.
    Lost {
        /// Whether to look for the leader again.
        stale: bool,
    },
    /// A permanent error.
    Failed,
}

pub(super) fn classify(response: &PartitionProduceResponse) -> (ErrorCode, ProduceResult) {
    use ErrorCode as E;
    let code = E::from_wire(response.error_code);
    let result = match code {
        E::None => ProduceResult::Written(BatchMetadata {
            base_offset: Some(response.base_offset).filter(|o| *o >= 0),
            log_append_time: Some(response.log_append_time_ms).filter(|t| *t >= 0),
        }),
        E::DuplicateSequenceNumber => ProduceResult::Written(BatchMetadata::WITHOUT_OFFSET),
        E::MessageTooLarge | E::RecordListTooLarge => ProduceResult::TooLarge,
        E::OutOfOrderSequenceNumber | E::UnknownProducerId | E::InvalidProducerEpoch => {
            ProduceResult::OutOfSequence
        }
        E::NotEnoughReplicasAfterAppend | E::RequestTimedOut | E::NetworkException => {
            ProduceResult::Lost { stale: false }
        }
        // A leader also answers so if it loses the partition while it waits for its followers.
        E::NotLeaderOrFollower => ProduceResult::Lost { stale: true },
        E::LeaderNotAvailable
        | E::UnknownTopicOrPartition
        | E::UnknownTopicId
        | E::InconsistentTopicId
        | E::FencedLeaderEpoch
        | E::KafkaStorageError
        | E::ReplicaNotAvailable => ProduceResult::Refused { stale: true },
        other if other.is_retriable() => ProduceResult::Refused { stale: false },
        _ => ProduceResult::Failed,
    };
    (code, result)
}

/// Sets the batch's producer id, epoch and sequence, and updates the checksum. Copies the batch
/// only if its buffer is shared.
pub(super) fn with_producer(batch: Bytes, producer: Option<(ProducerIdAndEpoch, i32)>) -> Bytes {
    let Ok(mut header) = BatchHeader::parse(&batch) else { return batch };
    let (id, epoch, sequence) = match producer {
        Some((identity, sequence)) => (identity.id, identity.epoch, sequence),
        None => (-1, -1, -1),
    };
    if (header.producer_id, header.producer_epoch, header.base_sequence) == (id, epoch, sequence) {
        return batch;
    }
    (header.producer_id, header.producer_epoch, header.base_sequence) = (id, epoch, sequence);
    let mut bytes = batch.try_into_mut().unwrap_or_else(|shared| BytesMut::from(&shared[..]));
    bytes[..HEADER_LEN].copy_from_slice(&header.to_bytes());
    header.crc = crc32c::crc32c(&bytes[CRC_COVERS_FROM..]);
    bytes[..HEADER_LEN].copy_from_slice(&header.to_bytes());
    bytes.freeze()
}

/// The checksum covers a batch from its attributes on.
const CRC_COVERS_FROM: usize = 21;

#[cfg(test)]
mod tests {
    use super::*;
    use klog_record::{BatchBuilder, BatchOptions, check_crc};

    #[test]
    fn batch_with_a_new_producer_has_a_valid_checksum() {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(1, None, Some(b"v"), []).unwrap();
        let batch = builder.build().unwrap();
        for producer in [Some((ProducerIdAndEpoch { id: 9, epoch: 2 }, 77)), None] {
            let with_producer = with_producer(batch.clone(), producer);
            check_crc(&with_producer).unwrap();
            let header = BatchHeader::parse(&with_producer).unwrap();
            let wanted = producer.map_or((-1, -1, -1), |(i, s)| (i.id, i.epoch, s));
            assert_eq!((header.producer_id, header.producer_epoch, header.base_sequence), wanted);
        }
    }

    #[test]
    fn ambiguous_errors_count_as_lost() {
        let of = |code: ErrorCode| {
            classify(&PartitionProduceResponse {
                error_code: code.to_wire(),
                ..PartitionProduceResponse::default()
            })
            .1
        };
        assert_eq!(of(ErrorCode::NotEnoughReplicas), ProduceResult::Refused { stale: false });
        let after_append = ErrorCode::NotEnoughReplicasAfterAppend;
        assert_eq!(of(after_append), ProduceResult::Lost { stale: false });
        assert_eq!(of(ErrorCode::NotLeaderOrFollower), ProduceResult::Lost { stale: true });
        assert_eq!(of(ErrorCode::InvalidRecord), ProduceResult::Failed);
        assert_eq!(of(ErrorCode::UnknownProducerId), ProduceResult::OutOfSequence);
    }
}
