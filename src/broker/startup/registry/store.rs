//! Reads and writes the registry's topic: directly if this broker leads it, else through its
//! leader's listener for other brokers.

use std::sync::Arc;

use bytes::Bytes;

use klog_base::{ErrorCode, Millis, Offset, TopicId, with_causes};
use klog_dispatch::Node;
use klog_image::{ConfigResource, NewTopic};
use klog_partition::{Partition, Slot};
use klog_record::{Batch, Checked};
use klog_registry::{MAX_RECORD_BYTES, Store, StoreError, TopicEnd};
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic};
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog_wire::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use klog_wire::{Records, Request};

pub(crate) const MOST_REPLICAS: usize = 3;
const READ_BYTES: usize = 4 << 20;
const PRODUCE_TIMEOUT_MS: i32 = 5000;
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

pub(crate) struct SchemasTopic(pub Arc<Node>);

enum Leader {
    Here(Arc<Partition>),
    Broker { id: i32, epoch: i32 },
}

fn unreachable(error: &dyn std::error::Error) -> StoreError {
    StoreError::Unreachable(with_causes(error))
}

/// The one partition of a response, with its error code.
fn only<T>(found: Option<(i16, T)>) -> Result<T, StoreError> {
    match found.map(|(code, value)| (ErrorCode::from_wire(code), value)) {
        Some((ErrorCode::None, value)) => Ok(value),
        other => Err(StoreError::Code(other.map_or(ErrorCode::UnknownServerError, |it| it.0))),
    }
}

impl SchemasTopic {
    fn name(&self) -> &str {
        &self.0.config.registry_topic
    }

    fn leader(&self) -> Result<(TopicId, Leader), StoreError> {
        let (image, absent) = (self.0.image(), StoreError::Code(ErrorCode::LeaderNotAvailable));
        let topic = image.topic(self.name()).ok_or(absent.clone())?;
        let first = topic.partitions.iter().find(|it| it.partition_id == 0 && it.leader >= 0);
        let first = first.ok_or(absent.clone())?;
        if first.leader != self.0.config.node_id {
            return Ok((topic.id, Leader::Broker { id: first.leader, epoch: first.leader_epoch }));
        }
        match self.0.partitions.topic_by_id(topic.id).as_ref().and_then(|it| it.slots.first()) {
            Some(Slot::Online(partition)) => Ok((topic.id, Leader::Here(partition.clone()))),
            _ => Err(absent),
        }
    }

    async fn create(&self) -> Result<(), StoreError> {
        if self.0.is_in_trash(self.name()) {
            return Err(StoreError::Unusable(format!(
                "it was deleted; `klog topics undelete {}` brings the schemas back",
                self.name()
            )));
        }
        let replicas =
            self.0.image().brokers().filter(|it| !it.fenced).count().clamp(1, MOST_REPLICAS);
        let configs = [
            ("cleanup.policy", "compact".to_owned()),
            // Records keep an id for ever, so its schema must survive a power cut.
            ("flush.messages", "1".to_owned()),
            ("max.message.bytes", (MAX_RECORD_BYTES + (1 << 20)).to_string()),
            ("min.insync.replicas", (replicas / 2 + replicas % 2).to_string()),
            ("unclean.leader.election.enable", "false".to_owned()),
        ];
        let topic = NewTopic {
            name: self.name().to_owned(),
            partitions: 1,
            replication_factor: replicas as i16,
            configs: configs.map(|(key, value)| (key.to_owned(), value)).into(),
            ..NewTopic::default()
        };
        self.0.create_topic(topic).await.map_err(|error| unreachable(&error))
    }

    async fn call<R: Request>(&self, broker: i32, request: &R) -> Result<R::Response, StoreError> {
        let cluster =
            self.0.cluster.as_ref().ok_or(StoreError::Code(ErrorCode::LeaderNotAvailable))?;
        cluster.peers().call(broker, request).await.map_err(|error| unreachable(&error))
    }

    async fn list_offset(
        &self,
        broker: i32,
        epoch: i32,
        timestamp: i64,
    ) -> Result<Offset, StoreError> {
        let partition =
            ListOffsetsPartition { current_leader_epoch: epoch, timestamp, ..Default::default() };
        let topic = ListOffsetsTopic {
            name: self.name().to_owned().into(),
            partitions: vec![partition],
            ..Default::default()
        };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
        let response = self.call(broker, &request).await?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        only(partitions.next().map(|it| (it.error_code, it.offset))).map(Offset::new)
    }

    /// Retention would delete schemas that records still name.
    fn check_policy(&self) -> Result<(), StoreError> {
        let own = self
            .0
            .image()
            .configs(&ConfigResource::topic(self.name()))
            .cloned()
            .unwrap_or_default();
        match own.get("cleanup.policy").is_some_and(|policy| policy.trim() == "compact") {
            true => Ok(()),
            false => Err(StoreError::Unusable(format!(
                "retention may delete its records; run `klog topics alter {} -c cleanup.policy=compact`",
                self.name()
            ))),
        }
    }
}

impl Store for SchemasTopic {
    async fn end(&self) -> Result<TopicEnd, StoreError> {
        if self.0.image().topic(self.name()).is_none() {
            self.create().await?;
        }
        let (topic, leader) = self.leader()?;
        let offset = match leader {
            Leader::Broker { id, epoch } => self.list_offset(id, epoch, LATEST).await?,
            Leader::Here(partition) => {
                let replica = partition.replica();
                let end = replica.log.high_watermark();
                // The high watermark of a new leader may be behind what the last one acknowledged.
                let is_current = replica.leader().is_some_and(|leader| end >= leader.epoch_start());
                is_current.then_some(end).ok_or(StoreError::Code(ErrorCode::OffsetNotAvailable))?
            }
        };
        Ok(TopicEnd { topic, offset })
    }

    async fn read(&self, from: Offset) -> Result<(Offset, Bytes), StoreError> {
        let (topic_id, broker, epoch) = match self.leader()? {
            (topic, Leader::Broker { id, epoch }) => (topic, id, epoch),
            (_, Leader::Here(partition)) => {
                let read = klog_os::blocking(move || read_here(&partition, from));
                return read.await.map_err(|error| unreachable(&error))?;
            }
        };
        let partition = FetchPartition {
            current_leader_epoch: epoch,
            fetch_offset: from.get(),
            partition_max_bytes: READ_BYTES as i32,
            ..Default::default()
        };
        let topic = FetchTopic {
            topic: self.name().to_owned().into(),
            topic_id,
            partitions: vec![partition],
            ..Default::default()
        };
        let response =
            self.call(broker, &FetchRequest { topics: vec![topic], ..Default::default() }).await?;
        let mut partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
        match only(partitions.next().map(|it| (it.error_code, it.records))) {
            Ok(Some(Records::Bytes(bytes))) => Ok((from, bytes)),
            Ok(_) => Ok((from, Bytes::new())),
            Err(StoreError::Code(ErrorCode::OffsetOutOfRange)) => {
                Ok((self.list_offset(broker, epoch, EARLIEST).await?, Bytes::new()))
            }
            Err(error) => Err(error),
        }
    }

    async fn append(&self, batch: &Batch) -> Result<(), StoreError> {
        let (topic_id, leader) = self.leader()?;
        self.check_policy()?;
        let broker = match leader {
            Leader::Broker { id, .. } => id,
            Leader::Here(partition) => {
                return append_here(&self.0, &partition, batch).await.map_err(StoreError::Code);
            }
        };
        let records = Some(Records::Bytes(batch.bytes().clone()));
        let partition_data = vec![PartitionProduceData { records, ..Default::default() }];
        let topic_data = vec![TopicProduceData {
            name: self.name().to_owned().into(),
            topic_id,
            partition_data,
            ..Default::default()
        }];
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: PRODUCE_TIMEOUT_MS,
            topic_data,
            ..Default::default()
        };
        let response = self.call(broker, &request).await?;
        let mut partitions = response.responses.iter().flat_map(|topic| &topic.partition_responses);
        only(partitions.next().map(|it| (it.error_code, ())))
    }

    fn now(&self) -> Millis {
        self.0.now()
    }
}

/// Blocking.
fn read_here(partition: &Arc<Partition>, from: Offset) -> Result<(Offset, Bytes), StoreError> {
    let start = partition.log().start();
    let slice =
        partition.read(|log| log.slice(from.max(start), log.high_watermark(), READ_BYTES, true));
    let parts: Result<Vec<Bytes>, _> =
        slice.map_err(|error| unreachable(&error))?.slices.iter().map(|part| part.read()).collect();
    Ok((start, parts.map_err(|error| unreachable(&error))?.concat().into()))
}

async fn append_here(
    node: &Node,
    partition: &Arc<Partition>,
    batch: &Batch,
) -> Result<(), ErrorCode> {
    if batch.size_in_bytes() > partition.log().config().max_message_bytes as usize {
        return Err(ErrorCode::MessageTooLarge);
    }
    partition.replica().require_min_isr().map_err(|error| error.code())?;
    let (max_timestamp, decompressed_bytes) =
        (Millis(batch.header().max_timestamp), batch.size_in_bytes());
    let appended = node.partitions.append(
        partition,
        batch,
        &Checked { max_timestamp, decompressed_bytes },
        node.now(),
    );
    match appended.map_err(|error| error.code())?.unacknowledged(partition, true) {
        Some(records) => records.acknowledged().await.map_err(|error| error.code()),
        None => Ok(()),
    }
}
