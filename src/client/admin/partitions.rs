//! Requests to partition leaders: offsets, deletion of records, active producers and elections.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::Instant;

use super::super::config::Isolation;
use super::super::error::ClientError;
use super::super::handle::Purpose;
use super::super::list_offsets::{self, EARLIEST, LATEST};
use super::super::outage::OutageReporter;
use super::{Admin, is_not_controller};
use klog_base::{ErrorCode, Millis, Order as _, TopicName, TopicPartition, group_by_topic};
use klog_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use klog_wire::describe_producers::{DescribeProducersRequest, TopicRequest};
use klog_wire::elect_leaders::{ElectLeadersRequest, ElectLeadersResponse, TopicPartitions};
use klog_wire::list_partition_reassignments::ListPartitionReassignmentsRequest;

/// The offset to look up in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The first record in the log.
    Earliest,
    /// The end of the log.
    Latest,
    /// The record with the largest timestamp (KIP-734).
    MaxTimestamp,
    /// The first record with this or a later timestamp.
    At(Millis),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ListedOffset {
    /// `None` if no record matches.
    pub offset: Option<i64>,
    /// The timestamp of the record; `None` for the start and the end of the log.
    pub timestamp: Option<i64>,
    /// The epoch of the leader that wrote the record.
    pub leader_epoch: Option<i32>,
}

/// A producer with state in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveProducer {
    pub producer_id: i64,
    pub producer_epoch: i32,
    /// The sequence of its last record; −1 for none.
    pub last_sequence: i32,
    /// The time of its last record; −1 for none.
    pub last_timestamp: i64,
    /// The epoch of the coordinator that wrote its last transaction marker.
    pub coordinator_epoch: Option<i32>,
    /// The first offset of its open transaction.
    pub transaction_start: Option<i64>,
}

/// A partition whose replicas are being moved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment {
    pub topic: String,
    pub partition: i32,
    /// All current replicas.
    pub replicas: Vec<i32>,
    /// Replicas that are being added.
    pub adding: Vec<i32>,
    /// Replicas that are being removed.
    pub removing: Vec<i32>,
}

pub(super) type PerPartition<T> = Vec<((TopicName, i32), Result<T, ClientError>)>;

impl Admin {
    /// Groups partitions by leader. Returns those without one separately.
    pub(super) async fn by_leader(
        &self,
        partitions: &[(TopicName, i32)],
    ) -> Result<(BTreeMap<i32, Vec<TopicPartition>>, PerPartition<()>), ClientError> {
        let within = self.client.config().api_timeout;
        let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        let mut failed = Vec::new();
        let topics = self.client.topics(partitions.iter().map(|(topic, _)| topic), within).await;
        let cluster = self.client.cluster();
        for (topic, partition) in partitions {
            let count = match &topics[topic] {
                Ok(topic) => topic.partitions.len(),
                Err(cause) => {
                    failed.push(((topic.clone(), *partition), Err(cause.clone())));
                    continue;
                }
            };
            let key = TopicPartition::new(topic, *partition);
            let cause = match (key, cluster.leader(topic, *partition)) {
                (Some(key), Some((leader, _))) => {
                    by_leader.entry(leader).or_default().push(key);
                    continue;
                }
                (Some(key), None) if *partition < count as i32 => {
                    partition_error(&key, ErrorCode::LeaderNotAvailable, None)
                }
                _ => {
                    let (topic, partition) = (topic.clone(), *partition);
                    ClientError::UnknownPartition { topic, partition, count }
                }
            };
            failed.push(((topic.clone(), *partition), Err(cause)));
        }
        Ok((by_leader, failed))
    }

    /// Looks up offsets; the results are in the order of `wanted`.
    ///
    /// # Errors
    /// If no broker answers; per partition the leader's error after retries.
    pub async fn list_offsets(
        &self,
        wanted: &[(TopicName, i32, OffsetSpec)],
        isolation: Isolation,
    ) -> Result<PerPartition<ListedOffset>, ClientError> {
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let timestamp = |spec: &OffsetSpec| match spec {
            OffsetSpec::Earliest => EARLIEST,
            OffsetSpec::Latest => LATEST,
            OffsetSpec::MaxTimestamp => -3,
            OffsetSpec::At(at) => at.0.max(0),
        };
        let mut done: PerPartition<ListedOffset> = Vec::new();
        // A request can have each partition only once. Repeated partitions go into further rounds.
        let mut rounds: Vec<BTreeMap<(TopicName, i32), i64>> = Vec::new();
        for (topic, partition, spec) in wanted {
            let key = (topic.clone(), *partition);
            match rounds.iter_mut().find(|round| !round.contains_key(&key)) {
                Some(round) => drop(round.insert(key, timestamp(spec))),
                None => rounds.push(BTreeMap::from([(key, timestamp(spec))])),
            }
        }
        let mut responses: Vec<BTreeMap<(TopicName, i32), Result<ListedOffset, ClientError>>> =
            Vec::new();
        for round in rounds {
            responses.push(self.list_round(round, isolation, give_up_at).await?);
        }
        for (topic, partition, _) in wanted {
            let key = (topic.clone(), *partition);
            // Repeated partitions were added to the rounds in this order.
            if let Some(response) = responses.iter_mut().find_map(|round| round.remove(&key)) {
                done.push((key, response));
            }
        }
        Ok(done)
    }

    /// The first offset on the leader's disk, and the last offset in remote storage (KIP-1005), for
    /// partitions of tiered topics. Partitions that fail are left out.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn list_tier_offsets(
        &self,
        partitions: &[(TopicName, i32)],
    ) -> Result<BTreeMap<(TopicName, i32), (Option<i64>, Option<i64>)>, ClientError> {
        const EARLIEST_LOCAL: i64 = -4;
        const LATEST_TIERED: i64 = -5;
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let ask = |timestamp| {
            let wanted = partitions.iter().map(|key| (key.clone(), timestamp)).collect();
            self.list_round(wanted, Isolation::ReadUncommitted, give_up_at)
        };
        let (local, mut tiered) = (ask(EARLIEST_LOCAL).await?, ask(LATEST_TIERED).await?);
        let both = local.into_iter().filter_map(|(key, local)| {
            let tiered = tiered.remove(&key)?.ok()?;
            Some((key, (local.ok()?.offset, tiered.offset)))
        });
        Ok(both.collect())
    }

    async fn list_round(
        &self,
        mut left: BTreeMap<(TopicName, i32), i64>,
        isolation: Isolation,
        give_up_at: Instant,
    ) -> Result<BTreeMap<(TopicName, i32), Result<ListedOffset, ClientError>>, ClientError> {
        let (mut done, mut failures, mut outage) = (BTreeMap::new(), 0, OutageReporter::default());
        loop {
            let keys: Vec<(TopicName, i32)> = left.keys().cloned().collect();
            let (by_leader, failed) = self.by_leader(&keys).await?;
            let mut last = None;
            for (key, result) in failed {
                last = result.err();
                if let Some(cause) = last
                    .clone()
                    .filter(|c| !c.retriable() || matches!(c, ClientError::UnknownTopic { .. }))
                {
                    left.remove(&key);
                    done.insert(key, Err(cause));
                }
            }
            for (leader, keys) in by_leader {
                let timestamp = |key: &TopicPartition| left[&key.clone().into_parts()];
                let part = keys.into_iter().map(|key| (timestamp(&key), key));
                let part = part.map(|(timestamp, key)| (key, timestamp)).collect();
                let found = match self.client.broker(leader, Purpose::General).await {
                    Ok(connection) => {
                        list_offsets::list_offsets(&self.client, &connection, &part, isolation)
                            .await
                    }
                    Err(cause) => Err(cause.into()),
                };
                match found {
                    Err(cause) => last = Some(cause),
                    Ok(found) => {
                        for (key, one) in found {
                            if one.error.is_retriable() {
                                last = Some(partition_error(&key, one.error, None));
                                continue;
                            }
                            let result = one.error.ok();
                            let result = result.map_err(|code| partition_error(&key, code, None));
                            let key = key.into_parts();
                            left.remove(&key);
                            done.insert(key, result.map(|()| listed_offset(&one)));
                        }
                    }
                }
            }
            if left.is_empty() {
                return Ok(done);
            }
            let cause = last.unwrap_or(ClientError::Closed);
            if outage.should_report(Instant::now(), Duration::MAX) {
                tracing::warn!("{cause}; retrying");
            }
            self.client.refresh_metadata();
            if !self.client.pause_before_retry(&cause, &mut failures, give_up_at).await {
                done.extend(left.into_keys().map(|key| (key, Err(cause.clone()))));
                return Ok(done);
            }
        }
    }

    /// Deletes all records before an offset of each partition. −1 stands for the high watermark.
    /// Returns the new start offset of each partition.
    ///
    /// # Errors
    /// If no broker answers; per partition the leader's error.
    pub async fn delete_records(
        &self,
        before: &[(TopicName, i32, i64)],
    ) -> Result<PerPartition<i64>, ClientError> {
        let offsets: BTreeMap<(TopicName, i32), i64> =
            before.iter().map(|(t, p, offset)| ((t.clone(), *p), *offset)).collect();
        let keys: Vec<(TopicName, i32)> = offsets.keys().cloned().collect();
        let (by_leader, failed) = self.by_leader(&keys).await?;
        let mut out: PerPartition<i64> =
            failed.into_iter().map(|(key, result)| (key, result.map(|()| -1))).collect();
        for (leader, keys) in by_leader {
            let partitions = keys.iter().map(|key| {
                let partition = DeleteRecordsPartition {
                    partition_index: key.partition.get(),
                    offset: offsets[&key.clone().into_parts()],
                    ..DeleteRecordsPartition::default()
                };
                (&key.topic, partition)
            });
            let topic = |(name, partitions): (&TopicName, _)| DeleteRecordsTopic {
                name: name.as_str().into(),
                partitions,
                ..DeleteRecordsTopic::default()
            };
            let request = DeleteRecordsRequest {
                topics: group_by_topic(partitions).into_iter().map(topic).collect(),
                timeout_ms: self.broker_timeout_ms(),
                ..DeleteRecordsRequest::default()
            };
            let response = self.client.call_broker(leader, &request).await?;
            for key in keys {
                let topics = response.topics.iter().filter(|t| *t.name == *key.topic);
                let partition = topics
                    .flat_map(|t| &t.partitions)
                    .find(|p| p.partition_index == key.partition.get());
                let code = partition
                    .map_or(ErrorCode::UnknownServerError, |p| ErrorCode::from_wire(p.error_code));
                let result = code.ok().map_err(|code| partition_error(&key, code, None));
                let low = partition.map_or(-1, |p| p.low_watermark);
                out.push((key.into_parts(), result.map(|()| low)));
            }
        }
        out.order_by(|a, b| a.0.cmp(&b.0));
        Ok(out)
    }

    /// Describes the active producers of these partitions.
    ///
    /// # Errors
    /// If no broker answers; per partition the leader's error.
    pub async fn describe_producers(
        &self,
        partitions: &[(TopicName, i32)],
    ) -> Result<PerPartition<Vec<ActiveProducer>>, ClientError> {
        self.describe_producers_at(None, partitions).await
    }

    /// Like [`Self::describe_producers`], but asks `broker` for the state of its replicas. `None`
    /// asks the leaders.
    ///
    /// # Errors
    /// As [`Self::describe_producers`].
    pub async fn describe_producers_at(
        &self,
        broker: Option<i32>,
        partitions: &[(TopicName, i32)],
    ) -> Result<PerPartition<Vec<ActiveProducer>>, ClientError> {
        let (by_broker, failed) = match broker {
            Some(broker) => {
                let partitions = partitions.iter();
                let keys =
                    partitions.filter_map(|(topic, number)| TopicPartition::new(topic, *number));
                (BTreeMap::from([(broker, keys.collect())]), Vec::new())
            }
            None => self.by_leader(partitions).await?,
        };
        let mut out: PerPartition<Vec<ActiveProducer>> =
            failed.into_iter().map(|(key, result)| (key, result.map(|()| Vec::new()))).collect();
        for (broker, keys) in by_broker {
            let topic = |(name, partition_indexes): (&TopicName, Vec<i32>)| TopicRequest {
                name: name.as_str().into(),
                partition_indexes,
                ..TopicRequest::default()
            };
            let topics = group_by_topic(keys.iter().map(|key| (&key.topic, key.partition.get())));
            let request = DescribeProducersRequest {
                topics: topics.into_iter().map(topic).collect(),
                ..DescribeProducersRequest::default()
            };
            let response = self.client.call_broker(broker, &request).await?;
            for topic in &response.topics {
                let Ok(name) = TopicName::new(&topic.name) else { continue };
                for partition in &topic.partitions {
                    let Some(key) = TopicPartition::new(&name, partition.partition_index) else {
                        continue;
                    };
                    let message = partition.error_message.as_ref().map(ToString::to_string);
                    let code = ErrorCode::from_wire(partition.error_code);
                    let result = code.ok().map_err(|code| partition_error(&key, code, message));
                    let producer =
                        |p: &klog_wire::describe_producers::ProducerState| ActiveProducer {
                            producer_id: p.producer_id,
                            producer_epoch: p.producer_epoch,
                            last_sequence: p.last_sequence,
                            last_timestamp: p.last_timestamp,
                            coordinator_epoch: Some(p.coordinator_epoch).filter(|e| *e >= 0),
                            transaction_start: Some(p.current_txn_start_offset).filter(|o| *o >= 0),
                        };
                    let producers = || partition.active_producers.iter().map(producer).collect();
                    out.push((key.into_parts(), result.map(|()| producers())));
                }
            }
        }
        Ok(out)
    }

    /// Elects the preferred replica as the leader of these partitions; `None` means all. With
    /// `unclean`, elects any online replica if none is in sync.
    ///
    /// # Errors
    /// If no broker answers, or the whole request is refused; per partition the broker's error, for
    /// example ELECTION_NOT_NEEDED.
    pub async fn elect_leaders(
        &self,
        partitions: Option<&[(TopicName, i32)]>,
        unclean: bool,
    ) -> Result<PerPartition<()>, ClientError> {
        let topic = |(name, partitions): (&TopicName, Vec<i32>)| TopicPartitions {
            topic: name.as_str().into(),
            partitions,
            ..TopicPartitions::default()
        };
        let topics = |partitions: &[(TopicName, i32)]| {
            let groups = group_by_topic(partitions.iter().map(|(topic, number)| (topic, *number)));
            groups.into_iter().map(topic).collect()
        };
        let request = ElectLeadersRequest {
            election_type: i8::from(unclean),
            topic_partitions: partitions.map(topics),
            timeout_ms: self.broker_timeout_ms(),
            ..ElectLeadersRequest::default()
        };
        let refuses = |response: &ElectLeadersResponse| {
            let topics = response.replica_election_results.iter();
            let codes = topics.flat_map(|topic| &topic.partition_result).map(|p| p.error_code);
            is_not_controller([response.error_code]) || is_not_controller(codes)
        };
        let response = self.client.call_controller(&request, refuses).await?;
        ClientError::check(response.error_code, None, || "ElectLeaders".into())?;
        let mut out = Vec::new();
        for topic in &response.replica_election_results {
            let Ok(name) = TopicName::new(&topic.topic) else { continue };
            for partition in &topic.partition_result {
                let Some(key) = TopicPartition::new(&name, partition.partition_id) else {
                    continue;
                };
                let message = partition.error_message.as_ref().map(ToString::to_string);
                let code = ErrorCode::from_wire(partition.error_code);
                let result = code.ok().map_err(|code| partition_error(&key, code, message));
                out.push((key.into_parts(), result));
            }
        }
        Ok(out)
    }

    /// Lists the partitions whose replicas are being moved.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn list_reassignments(&self) -> Result<Vec<Reassignment>, ClientError> {
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: self.broker_timeout_ms(),
            topics: None,
            ..ListPartitionReassignmentsRequest::default()
        };
        let response =
            self.client.call_controller(&request, |it| is_not_controller([it.error_code])).await?;
        let message = response.error_message.as_deref();
        ClientError::check(response.error_code, message, || "ListPartitionReassignments".into())?;
        let moving = response.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|p| Reassignment {
                topic: topic.name.to_string(),
                partition: p.partition_index,
                replicas: p.replicas.clone(),
                adding: p.adding_replicas.clone(),
                removing: p.removing_replicas.clone(),
            })
        });
        Ok(moving.collect())
    }
}

fn listed_offset(found: &list_offsets::FoundOffset) -> ListedOffset {
    ListedOffset {
        offset: Some(found.offset).filter(|o| *o >= 0),
        timestamp: Some(found.timestamp).filter(|t| *t >= 0),
        leader_epoch: Some(found.leader_epoch).filter(|e| *e >= 0),
    }
}

pub(super) fn partition_error(
    key: &TopicPartition,
    code: ErrorCode,
    message: Option<String>,
) -> ClientError {
    ClientError::Refused { what: format!("{}[{}]", key.topic, key.partition), code, message }
}
