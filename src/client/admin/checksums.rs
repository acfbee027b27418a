//! Reads one replica of a partition, to compare its records with those of the others.

use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::Admin;
use super::partitions::partition_error;
use klog_base::{ErrorCode, TopicName, TopicPartition};
use klog_record::split_fetched;
use klog_wire::Records;
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic};
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};

/// Last version of Fetch with topic names. Followers answer consumers from version 11 on.
const BY_NAME: i16 = 12;
/// The replica id with which any replica answers ListOffsets, and the timestamps for the ends of its log.
const DEBUGGING: i32 = -2;
const LATEST: i64 = -1;
const EARLIEST_LOCAL: i64 = -4;
const BYTES: i32 = 4 << 20;
/// The time for which a replica may wait for committed records.
const MAX_WAIT_MS: i32 = 500;

/// The checksum of a batch, which was compared with its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchChecksum {
    pub first_offset: i64,
    pub last_offset: i64,
    pub checksum: u32,
}

/// Some batches of a replica.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReplicaBatches {
    pub batches: Vec<BatchChecksum>,
    /// All committed records that this replica knows of are below this offset.
    pub high_watermark: i64,
}

impl Admin {
    /// The end of the log of the replica on `broker`, also if the partition has no leader.
    ///
    /// # Errors
    /// If the broker does not answer, or has no such replica.
    pub async fn end_of_replica(
        &self,
        broker: i32,
        topic: &TopicName,
        partition: i32,
    ) -> Result<i64, ClientError> {
        self.offset_of_replica(broker, topic, partition, LATEST).await
    }

    /// The first offset that the replica on `broker` has on its disk.
    ///
    /// # Errors
    /// As [`Self::end_of_replica`].
    pub async fn start_of_replica(
        &self,
        broker: i32,
        topic: &TopicName,
        partition: i32,
    ) -> Result<i64, ClientError> {
        self.offset_of_replica(broker, topic, partition, EARLIEST_LOCAL).await
    }

    async fn offset_of_replica(
        &self,
        broker: i32,
        topic: &TopicName,
        partition: i32,
        timestamp: i64,
    ) -> Result<i64, ClientError> {
        let wanted =
            ListOffsetsPartition { partition_index: partition, timestamp, ..Default::default() };
        let (name, partitions) = (topic.as_str().into(), vec![wanted]);
        let topics = vec![ListOffsetsTopic { name, partitions, ..Default::default() }];
        let request = ListOffsetsRequest { replica_id: DEBUGGING, topics, ..Default::default() };
        let response = self.client.call_broker(broker, &request).await?;
        let found = response.topics.iter().flat_map(|topic| &topic.partitions).next();
        let code = found.map_or(ErrorCode::UnknownServerError.to_wire(), |it| it.error_code);
        ClientError::check(code, None, || format!("{topic}[{partition}] on broker {broker}"))?;
        Ok(found.map_or(0, |found| found.offset))
    }

    /// Reads the batches of a partition from the replica on `broker`, beginning with the one that
    /// contains offset `from`. There are none at the high watermark.
    ///
    /// # Errors
    /// `Refused` with the broker's error code, or with `CorruptMessage` for a wrong checksum.
    pub async fn batches_of_replica(
        &self,
        broker: i32,
        topic: &TopicName,
        partition: i32,
        from: i64,
    ) -> Result<ReplicaBatches, ClientError> {
        let refused = |code| match TopicPartition::new(topic, partition) {
            Some(key) => partition_error(&key, code, None),
            None => ClientError::Refused { what: topic.to_string(), code, message: None },
        };
        let wanted = FetchPartition {
            partition,
            fetch_offset: from,
            partition_max_bytes: BYTES,
            ..FetchPartition::default()
        };
        let topics = vec![FetchTopic {
            topic: topic.as_str().into(),
            partitions: vec![wanted],
            ..FetchTopic::default()
        }];
        let request = FetchRequest {
            max_wait_ms: MAX_WAIT_MS,
            min_bytes: 1,
            max_bytes: BYTES,
            topics,
            ..FetchRequest::default()
        };
        let connection = self.client.broker(broker, Purpose::General).await?;
        let version = connection.version_up_to::<FetchRequest>(BY_NAME)?;
        let timeout = self.client.config().request_timeout;
        let response = connection.call_at(&request, version, timeout).await?;
        ClientError::check(response.error_code, None, || format!("Fetch from broker {broker}"))?;
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let data = data.ok_or_else(|| refused(ErrorCode::UnknownServerError))?;
        ErrorCode::from_wire(data.error_code).ok().map_err(refused)?;
        let bytes = data.records.map(Records::into_bytes).unwrap_or_default();
        let mut batches = Vec::new();
        for batch in split_fetched(bytes) {
            let batch = batch.map_err(|_| refused(ErrorCode::CorruptMessage))?;
            batch.check_crc().map_err(|_| refused(ErrorCode::CorruptMessage))?;
            let header = batch.header();
            batches.push(BatchChecksum {
                first_offset: header.base_offset,
                last_offset: header.last_offset(),
                checksum: header.crc,
            });
        }
        Ok(ReplicaBatches { batches, high_watermark: data.high_watermark })
    }
}
