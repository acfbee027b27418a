//! The share session with one broker: fetches and acknowledgements.

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::error::{ClientError, ConsumeError};
use super::records::acquired_records;
use super::{Acknowledgement, ShareConsumer, ShareRecord};
use klog_base::{ErrorCode, TopicId, TopicName, group_by_topic, millis};
use klog_wire::UnknownTags;
use klog_wire::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use klog_wire::share_fetch::{
    FetchPartition, FetchTopic, ForgottenTopic, ShareFetchRequest, ShareFetchResponse,
};

const MAX_BYTES: i32 = 50 << 20;
const GAP: i8 = 0;
const CLOSE: i32 = -1;

type PartitionId = (TopicId, i32);
pub(super) type Partitions = BTreeMap<PartitionId, TopicName>;

#[derive(Debug, Default)]
pub(super) struct Session {
    /// Of the next request; 0 opens a session. It is 0 while a request is under way.
    epoch: i32,
    /// The partitions that the broker knows.
    partitions: Partitions,
    /// The type for each offset.
    acknowledgements: BTreeMap<PartitionId, BTreeMap<i64, i8>>,
}

/// The last request of a session.
#[derive(Clone, Copy)]
pub(super) struct Closing {
    /// The member has not judged the records that it still holds.
    pub are_unused: bool,
}

impl Session {
    pub(crate) fn note(&mut self, partition: PartitionId, offset: i64, kind: i8) {
        self.acknowledgements.entry(partition).or_default().insert(offset, kind);
    }
}

impl ShareConsumer {
    /// `None` if the broker cannot serve the fetch now.
    pub(super) async fn fetch(
        &mut self,
        broker: i32,
        partitions: Partitions,
        wait: Duration,
    ) -> Result<Option<Vec<ShareRecord>>, ConsumeError> {
        let response = match self.send_fetch(broker, &partitions, wait).await {
            Ok(response) => response,
            Err(error) if error.retriable() => {
                self.client.refresh_metadata();
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };
        let lock_ms = response.acquisition_lock_timeout_ms;
        self.lock_duration = (lock_ms > 0).then(|| millis(lock_ms)).or(self.lock_duration);
        let (mut records, mut failure) = (Vec::new(), None);
        for topic in response.responses {
            for data in topic.partitions {
                let id = (topic.topic_id, data.partition_index);
                let Some(name) = partitions.get(&id) else { continue };
                let what = || format!("{name}[{}]", id.1);
                if let Err(error) =
                    ClientError::check(data.error_code, data.error_message.as_deref(), what)
                {
                    self.client.refresh_metadata();
                    failure = Some(error);
                    continue;
                }
                if let Some(lost) = data.unknown_tags.klog().and_then(|it| it.first_chunk()) {
                    self.lost = self.lost.saturating_add(u64::from_be_bytes(*lost));
                }
                let (held, gaps) = acquired_records((name, id.0, broker), data)?;
                records.extend(held);
                let session = self.sessions.entry(broker).or_default();
                gaps.into_iter().for_each(|offset| session.note(id, offset, GAP));
            }
        }
        let is_passing =
            |it: &ClientError| it.retriable() || it.code() == Some(ErrorCode::UnknownServerError);
        match failure.filter(|_| records.is_empty()) {
            Some(error) if is_passing(&error) => Ok(None),
            Some(error) => Err(error.into()),
            None if records.is_empty() => Ok(self.commit().await.ok().map(|()| records)),
            None => Ok(Some(records)),
        }
    }

    async fn send_fetch(
        &mut self,
        broker: i32,
        partitions: &Partitions,
        wait: Duration,
    ) -> Result<ShareFetchResponse, ClientError> {
        let session = self.sessions.entry(broker).or_default();
        let epoch = std::mem::take(&mut session.epoch);
        let mut known = std::mem::replace(&mut session.partitions, partitions.clone());
        known.retain(|_, _| epoch != 0);
        let added = partitions.keys().filter(|id| !known.contains_key(id));
        let added = added.map(|(topic, at)| {
            (*topic, FetchPartition { partition_index: *at, ..Default::default() })
        });
        let forgotten = known.keys().filter(|id| !partitions.contains_key(id)).copied();
        let max_records = i32::try_from(self.config.max_records.max(1)).unwrap_or(i32::MAX);
        let request = ShareFetchRequest {
            group_id: Some(self.member.group.clone()),
            member_id: Some(self.member.id.clone()),
            share_session_epoch: epoch,
            max_wait_ms: wait.as_millis() as i32,
            min_bytes: 1,
            max_bytes: MAX_BYTES,
            max_records,
            batch_size: max_records,
            unknown_tags: UnknownTags::klog_flag(true),
            share_acquire_mode: self.config.is_limit_exact.into(),
            topics: group_by_topic(added)
                .into_iter()
                .map(|(topic_id, partitions)| FetchTopic {
                    topic_id,
                    partitions,
                    ..Default::default()
                })
                .collect(),
            forgotten_topics_data: group_by_topic(forgotten)
                .into_iter()
                .map(|(topic_id, partitions)| ForgottenTopic {
                    topic_id,
                    partitions,
                    ..Default::default()
                })
                .collect(),
            ..Default::default()
        };
        let connection = self.client.broker(broker, self.purpose).await?;
        let response =
            connection.call(&request, self.client.config().request_timeout + wait).await?;
        self.member.check(response.error_code, response.error_message.as_deref())?;
        session.epoch = epoch.checked_add(1).unwrap_or(1);
        Ok(response)
    }

    /// Returns whether the broker has heeded [`Closing::are_unused`].
    pub(super) async fn send_acknowledgements(
        &mut self,
        broker: i32,
        closing: Option<Closing>,
    ) -> Result<bool, ClientError> {
        let closes = closing.is_some();
        let session = self.sessions.entry(broker).or_default();
        let noted = std::mem::take(&mut session.acknowledgements);
        if noted.is_empty() && (!closes || session.epoch == 0) {
            return Ok(true);
        }
        let epoch = std::mem::take(&mut session.epoch);
        let partitions = noted.iter().map(|((topic, partition_index), types)| {
            let (partition_index, acknowledgement_batches) = (*partition_index, batches(types));
            (
                *topic,
                AcknowledgePartition {
                    partition_index,
                    acknowledgement_batches,
                    ..Default::default()
                },
            )
        });
        let topic = |(topic_id, partitions)| AcknowledgeTopic {
            topic_id,
            partitions,
            ..Default::default()
        };
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.member.group.clone()),
            member_id: Some(self.member.id.clone()),
            share_session_epoch: if closes { CLOSE } else { epoch },
            is_renew_ack: noted
                .values()
                .flat_map(BTreeMap::values)
                .any(|it| *it == Acknowledgement::Renew as i8),
            topics: group_by_topic(partitions).into_iter().map(topic).collect(),
            unknown_tags: UnknownTags::klog_flag(closing.is_some_and(|it| it.are_unused)),
        };
        let connection = self.client.broker(broker, self.purpose).await?;
        let response = connection.call(&request, self.client.config().request_timeout).await?;
        self.member.check(response.error_code, response.error_message.as_deref())?;
        session.epoch = epoch.checked_add(1).unwrap_or(1);
        let mut results = response.responses.iter().flat_map(|topic| &topic.partitions);
        results.try_for_each(|it| self.member.check(it.error_code, it.error_message.as_deref()))?;
        Ok(response.unknown_tags.klog().is_some())
    }
}

/// One batch for each run of offsets with the same type.
fn batches(types: &BTreeMap<i64, i8>) -> Vec<AcknowledgementBatch> {
    let mut batches: Vec<AcknowledgementBatch> = Vec::new();
    for (offset, kind) in types {
        let continues = |it: &&mut AcknowledgementBatch| {
            it.last_offset + 1 == *offset && it.acknowledge_types == [*kind]
        };
        match batches.last_mut().filter(continues) {
            Some(batch) => batch.last_offset = *offset,
            None => batches.push(AcknowledgementBatch {
                first_offset: *offset,
                last_offset: *offset,
                acknowledge_types: vec![*kind],
                ..Default::default()
            }),
        }
    }
    batches
}
