//! The leaders and offsets of a cluster's partitions, and raw fetches from them.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use klog_base::{ErrorCode, TopicId, TopicName};
use klog_client::{Admin, Client, ClientError, Isolation, OffsetSpec, TopicDescription};
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic};

use crate::error::{MirrorError, Step, Transient, refused};
use crate::job::Side;
use crate::topic::{Extent, Partition, ROUND_BYTES, named};

/// The last version of Fetch and of Produce that names topics, for brokers without topic ids.
pub(crate) const LAST_WITH_NAMES: i16 = 12;

/// What a broker returned for one partition.
pub(crate) struct Fetched {
    pub partition: Partition,
    pub bytes: Bytes,
    /// The first offset and the producer id of aborted transactions.
    pub aborted: Vec<(i64, i64)>,
}

pub(crate) struct Leaders {
    pub client: Client,
    pub admin: Admin,
    pub side: Side,
    pub topics: BTreeMap<TopicName, TopicDescription>,
}

impl Leaders {
    pub(crate) fn new(client: &Client, side: Side) -> Leaders {
        Leaders { client: client.clone(), admin: Admin::new(client), side, topics: BTreeMap::new() }
    }

    /// Describes topics; those that do not exist are left out.
    pub(crate) async fn describe(
        &self,
        names: &[TopicName],
    ) -> Result<BTreeMap<TopicName, TopicDescription>, MirrorError> {
        let mut found = BTreeMap::new();
        if names.is_empty() {
            return Ok(found);
        }
        let step = Step::DescribeTopics(self.side);
        for (name, topic) in
            self.admin.describe_topics(names).await.map_err(|error| step.failed(error))?
        {
            if !matches!(topic, Err(ClientError::UnknownTopic { .. })) {
                found.insert(name.clone(), topic.map_err(|error| step.failed_for(&name, error))?);
            }
        }
        Ok(found)
    }

    pub(crate) async fn refresh(&mut self, names: &[TopicName]) -> Result<(), MirrorError> {
        self.topics = self.describe(names).await?;
        Ok(())
    }

    /// The leader, its epoch and the topic's id.
    pub(crate) fn of(&self, partition: &Partition) -> Result<(i32, i32, TopicId), MirrorError> {
        let found = self.topics.get(&partition.0).and_then(|topic| {
            let at = topic.partitions.binary_search_by_key(&partition.1, |it| it.partition).ok()?;
            let described = &topic.partitions[at];
            Some((described.leader?, described.leader_epoch.unwrap_or(-1), topic.id))
        });
        found.ok_or_else(|| {
            Transient::NoLeader { partition: partition.clone(), side: self.side }.into()
        })
    }

    /// The name of the topic that a response names by its name or its id.
    pub(crate) fn name_of(&self, name: &str, id: TopicId) -> Option<TopicName> {
        let by_id = || self.topics.values().find(|topic| topic.id == id);
        self.topics.get(name).or_else(by_id).map(|topic| topic.name.clone())
    }

    /// The offsets of all partitions of the described topics.
    pub(crate) async fn extents(&self) -> Result<BTreeMap<Partition, Extent>, MirrorError> {
        // Ends only grow, so this order gives start ≤ end ≤ high watermark.
        let starts = self.offsets(OffsetSpec::Earliest, Isolation::ReadUncommitted).await?;
        let ends = self.offsets(OffsetSpec::Latest, Isolation::ReadCommitted).await?;
        let marks = self.offsets(OffsetSpec::Latest, Isolation::ReadUncommitted).await?;
        let extent = |key: Partition| {
            let offsets = [&starts, &ends, &marks].map(|offsets| offsets.get(&key).copied());
            let [Some(start), Some(end), Some(high_watermark)] = offsets else {
                return Err(Transient::NoOffsets { partition: key, side: self.side }.into());
            };
            Ok((key, Extent::new(start, end, high_watermark)))
        };
        self.partitions().map(extent).collect()
    }

    fn partitions(&self) -> impl Iterator<Item = Partition> {
        let topics = self.topics.values();
        topics
            .flat_map(|topic| topic.partitions.iter().map(|it| (topic.name.clone(), it.partition)))
    }

    pub(crate) async fn offsets(
        &self,
        spec: OffsetSpec,
        isolation: Isolation,
    ) -> Result<BTreeMap<Partition, i64>, MirrorError> {
        let wanted: Vec<_> = self.partitions().map(|(name, number)| (name, number, spec)).collect();
        let step = Step::ListOffsets(self.side);
        let mut offsets = BTreeMap::new();
        for (key, listed) in
            self.admin.list_offsets(&wanted, isolation).await.map_err(|error| step.failed(error))?
        {
            let listed = listed.map_err(|error| match error {
                // The client's own metadata is older than the description.
                ClientError::UnknownPartition { .. } => step.retried(error),
                error => step.failed_for(&key.0, error),
            })?;
            offsets.extend(listed.offset.map(|offset| (key, offset)));
        }
        Ok(offsets)
    }

    /// Asks all leaders at once for up to `each` bytes per partition, in the given order. A broker
    /// returns at least one batch if it has one.
    pub(crate) async fn fetch<'a>(
        &self,
        from: impl Iterator<Item = (&'a Partition, &'a i64)>,
        each: usize,
        isolation: Isolation,
        wait: Duration,
    ) -> Result<Vec<Fetched>, MirrorError> {
        let mut by_leader: BTreeMap<i32, Vec<FetchTopic>> = BTreeMap::new();
        for (key, offset) in from {
            let (leader, current_leader_epoch, topic_id) = self.of(key)?;
            let wanted = FetchPartition {
                partition: key.1,
                current_leader_epoch,
                fetch_offset: *offset,
                partition_max_bytes: i32::try_from(each).unwrap_or(i32::MAX),
                ..FetchPartition::default()
            };
            let topics = by_leader.entry(leader).or_default();
            match topics.last_mut().filter(|last| *last.topic == *key.0) {
                Some(last) => last.partitions.push(wanted),
                None => {
                    let (topic, partitions) = (key.0.as_str().into(), vec![wanted]);
                    topics.push(FetchTopic { topic, topic_id, partitions, ..Default::default() });
                }
            }
        }
        let step = Step::Fetch(self.side);
        let max_bytes = i32::try_from(ROUND_BYTES / by_leader.len().max(1)).unwrap_or(i32::MAX);
        let mut pending = Vec::new();
        for (leader, topics) in by_leader {
            let has_ids = topics.iter().all(|topic| !topic.topic_id.is_zero());
            let request = FetchRequest {
                max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
                min_bytes: 1,
                max_bytes,
                isolation_level: i8::from(isolation == Isolation::ReadCommitted),
                topics,
                ..FetchRequest::default()
            };
            let connection =
                self.client.fetch_connection(leader).await.map_err(|error| step.failed(error))?;
            let newest = if has_ids { i16::MAX } else { LAST_WITH_NAMES };
            let sent = connection.version_up_to::<FetchRequest>(newest);
            let sent = sent.and_then(|version| connection.enqueue(&request, version));
            pending.push(sent.map_err(|error| step.failed(error.into()))?);
        }
        let mut fetched = Vec::new();
        for response in pending {
            let response = response.wait(self.client.config().request_timeout + wait).await;
            let response = response.map_err(|error| step.failed(error.into()))?;
            self.check(None, response.error_code)?;
            for topic in response.responses {
                let name = self.name_of(&topic.topic, topic.topic_id);
                let name = name.ok_or(MirrorError::UnrequestedTopic)?;
                for data in topic.partitions {
                    let partition = (name.clone(), data.partition_index);
                    if data.error_code != 0 {
                        self.check(Some(&partition), data.error_code)?;
                    }
                    let aborted = data.aborted_transactions.iter().flatten();
                    let aborted = aborted.map(|it| (it.first_offset, it.producer_id)).collect();
                    let bytes = data.records.unwrap_or_default().into_bytes();
                    fetched.push(Fetched { partition, bytes, aborted });
                }
            }
        }
        Ok(fetched)
    }

    fn check(&self, partition: Option<&Partition>, code: i16) -> Result<(), MirrorError> {
        let subject = partition.map_or_else(|| "the fetch".to_owned(), named);
        let step = Step::Fetch(self.side);
        match ErrorCode::from_wire(code).ok() {
            Ok(()) => Ok(()),
            // The next attempt compares the offsets, and names the cause.
            Err(code @ ErrorCode::OffsetOutOfRange) => {
                Err(step.retried(refused(subject, code, None)))
            }
            Err(code) => Err(match partition {
                Some((topic, _)) => step.failed_for(topic, refused(subject, code, None)),
                None => step.failed(refused(subject, code, None)),
            }),
        }
    }
}
