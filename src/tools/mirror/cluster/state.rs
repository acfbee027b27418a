//! The state of a mirror in a compacted topic of the target cluster.
//!
//! The key `TOPIC` has a [`Link`], and the key `TOPIC/PARTITION/NUMBER` a [`Chunk`] of the
//! partition's offset map. `TOPIC/PARTITION/group/ID` has the last offsets that the mirror has
//! committed for a group, and `TOPIC/PARTITION/append/SOURCE` an [`Appended`]. All values are JSON.
//! Each change is a transaction: it is atomic, and a mirror that starts fences an earlier one.

use std::collections::BTreeMap;
use std::num::ParseIntError;
use std::str::Utf8Error;
use std::time::Duration;

use klog_base::{ErrorCode, InvalidTopicName, TopicName};
use klog_client::{
    Client, Compression, ErrorClass, Isolation, NewTopic, ProduceError, ProducerConfig,
    ProducerRecord, TransactionError, TransactionalProducer,
};
use klog_record::Record;
use serde::{Deserialize, Serialize};

use super::leaders::Leaders;
use super::topics;
use crate::batches::{committed, decode};
use crate::error::{MirrorError, Transient};
use crate::job::Side;
use crate::offset_map::{Chunk, OffsetMap};
use crate::target::Access;
use crate::topic::{Partition, ROUND_BYTES};

/// Ties a topic of the target to one of the source.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Link {
    pub source_id: String,
    pub target_id: String,
    /// The producer id of all batches that the mirror writes to the topic.
    pub producer_id: i64,
    /// The topic's own configs that the mirror has replaced, and has yet to restore.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub replaced: BTreeMap<String, Option<String>>,
    /// When the copied offsets of groups were read from their cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups_ms: Option<i64>,
}

/// A key of the state with its new value; `None` removes the key.
pub(crate) type Entry = (String, Option<Vec<u8>>);

pub(crate) fn link_entry(topic: &TopicName, link: &Link) -> Entry {
    (topic.to_string(), Some(serde_json::to_vec(link).expect("texts and numbers fit JSON")))
}

pub(crate) fn chunk_entry(key: &Partition, number: u64, chunk: Option<Chunk>) -> Entry {
    let value = chunk.map(|chunk| serde_json::to_vec(&chunk).expect("numbers fit JSON"));
    (format!("{}/{}/{number}", key.0, key.1), value)
}

/// The offsets that the mirror has committed, by group and partition.
pub(crate) type Commits = BTreeMap<(String, Partition), Vec<i64>>;

pub(crate) fn commit_entry(group: &str, key: &Partition, offsets: &[i64]) -> Entry {
    let value = serde_json::to_vec(offsets).expect("numbers fit JSON");
    (format!("{}/{}/group/{group}", key.0, key.1), Some(value))
}

/// The offsets of a source's partition that were appended to a topic.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Appended {
    pub source_id: String,
    pub target_id: String,
    pub first: i64,
    pub next: i64,
}

/// `key` has the name of the target's topic, and the number of the source's partition.
pub(crate) fn appended_entry(source: &TopicName, key: &Partition, appended: &Appended) -> Entry {
    let value = serde_json::to_vec(appended).expect("texts and numbers fit JSON");
    (format!("{}/{}/append/{source}", key.0, key.1), Some(value))
}

/// The reason why a record of the state topic is not valid.
#[derive(Debug, thiserror::Error)]
pub enum StateFault {
    #[error("the record has no key")]
    NoKey,
    #[error("the record has an unknown key")]
    UnknownKey,
    #[error(transparent)]
    NotText(#[from] Utf8Error),
    #[error(transparent)]
    TopicName(#[from] InvalidTopicName),
    #[error(transparent)]
    Number(#[from] ParseIntError),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
}

/// The topic that holds the state of the mirror with this name.
pub fn state_topic(mirror: &str) -> Result<TopicName, InvalidTopicName> {
    TopicName::new(&format!("__klog_mirror-{mirror}"))
}

/// The state as it was stored.
#[derive(Default)]
pub(crate) struct Stored {
    pub links: BTreeMap<TopicName, Link>,
    pub maps: BTreeMap<Partition, OffsetMap>,
    pub commits: Commits,
    /// By the source's topic, and the key of [`appended_entry`].
    pub appended: BTreeMap<(TopicName, Partition), Appended>,
}

pub(crate) struct State {
    topic: TopicName,
    /// `None` if the target is only inspected.
    producer: Option<TransactionalProducer>,
}

impl State {
    pub(crate) async fn open(
        client: &Client,
        mirror: &str,
        access: Access,
    ) -> Result<(State, Stored), MirrorError> {
        let topic = state_topic(mirror).map_err(MirrorError::MirrorName)?;
        let mut leaders = Leaders::new(client, Side::Target);
        let names = std::slice::from_ref(&topic);
        leaders.refresh(names).await.map_err(|error| with_rights(error, mirror))?;
        let mut producer = None;
        if access == Access::Write {
            if leaders.topics.is_empty() {
                create(&leaders, &topic).await?;
            }
            let config = ProducerConfig {
                transactional_id: Some(format!("klog-mirror-{mirror}")),
                // A transaction that times out looks like a takeover, so the commit gives up first.
                max_block: client.config().api_timeout.min(Duration::from_secs(30)),
                request_timeout: client.config().request_timeout,
                linger: Duration::from_millis(1),
                // For appended records. The topic's own limit decides which ones are too large.
                compression: Compression::Lz4(None),
                max_request_bytes: ProducerConfig::default().buffer_bytes,
                ..ProducerConfig::default()
            };
            let started = TransactionalProducer::init(client, config).await;
            producer = Some(started.map_err(|error| with_rights(failure(error), mirror))?);
            leaders.refresh(names).await?;
            if leaders.topics.is_empty() {
                return Err(Transient::UnknownStateTopic { topic }.into());
            }
        }
        let stored = read(&leaders, access).await.map_err(|error| with_rights(error, mirror))?;
        Ok((State { topic, producer }, stored))
    }

    /// Stores all entries or none.
    pub(crate) async fn store(&self, entries: Vec<Entry>) -> Result<(), MirrorError> {
        self.store_with(entries, &mut std::iter::empty()).await
    }

    /// Stores the entries and the records of other topics, or nothing.
    pub(crate) async fn store_with(
        &self,
        entries: Vec<Entry>,
        records: &mut (dyn Iterator<Item = Result<ProducerRecord, MirrorError>> + Send),
    ) -> Result<(), MirrorError> {
        let Some(producer) = self.producer.as_ref().filter(|_| !entries.is_empty()) else {
            return Ok(());
        };
        producer.begin().map_err(failure)?;
        if let Err(error) = send_all(producer, records).await {
            // Consumers wait for an open transaction. If the abort fails, its timeout ends it.
            drop(producer.abort().await);
            return Err(error);
        }
        for (key, value) in entries {
            let record = ProducerRecord {
                partition: Some(0),
                value: value.map(Into::into),
                ..ProducerRecord::new(self.topic.clone(), "").with_key(key)
            };
            match producer.send(record).await {
                Ok(_) => {}
                Err(ProduceError::Transaction(error)) => return Err(failure(error)),
                // The commit fails with this cause.
                Err(_) => break,
            }
        }
        producer.commit().await.map_err(failure)
    }
}

/// Sends records within the open transaction, and waits until they are written.
async fn send_all(
    producer: &TransactionalProducer,
    records: &mut (dyn Iterator<Item = Result<ProducerRecord, MirrorError>> + Send),
) -> Result<(), MirrorError> {
    let mut deliveries = Vec::new();
    let mut failures = Vec::new();
    for record in records {
        let record = record?;
        let topic = record.topic.clone();
        match producer.send(record).await {
            Ok(delivery) => deliveries.push((topic, delivery)),
            Err(error) => {
                failures.push((topic, error));
                break;
            }
        }
    }
    for (topic, delivery) in deliveries {
        failures.extend(delivery.await.err().map(|error| (topic, error)));
    }
    // One refused record fails the rest of its transaction.
    let is_consequence = |error: &ProduceError| {
        matches!(error, ProduceError::Aborted { .. } | ProduceError::Transaction(_))
    };
    let Some((topic, error)) = failures.into_iter().min_by_key(|it| is_consequence(&it.1)) else {
        return Ok(());
    };
    Err(match error {
        ProduceError::Transaction(error) => failure(error),
        error if error.retriable() => Transient::NotAppended { cause: Box::new(error) }.into(),
        error => MirrorError::AppendRefused { topic, source: Box::new(error) },
    })
}

async fn create(leaders: &Leaders, topic: &TopicName) -> Result<(), MirrorError> {
    let defaults = topics::Defaults::of(leaders, topic).await?;
    // Small segments keep the part short that is not compacted yet, which each start reads.
    let configs = [("cleanup.policy", "compact"), ("segment.bytes", "8388608")];
    let new = NewTopic {
        partitions: Some(1),
        replication_factor: i16::try_from(defaults.replicas_for(3)).ok(),
        configs: configs.map(|(key, value)| (key.to_owned(), value.to_owned())).into(),
        ..NewTopic::new(topic.clone())
    };
    topics::create(leaders, &[new]).await
}

fn failure(error: TransactionError) -> MirrorError {
    let is_denied = matches!(
        error.code(),
        Some(ErrorCode::TopicAuthorizationFailed | ErrorCode::TransactionalIdAuthorizationFailed)
    );
    // A leader's refusal of the epoch only aborts the transaction. To start again then would fence
    // the mirror that has taken over.
    let is_fenced =
        matches!(error.code(), Some(ErrorCode::ProducerFenced | ErrorCode::InvalidProducerEpoch));
    match error.class() {
        _ if is_fenced => MirrorError::Fenced(Box::new(error)),
        ErrorClass::Retriable | ErrorClass::Abortable if !is_denied => {
            Transient::StateNotStored { cause: Box::new(error) }.into()
        }
        _ => MirrorError::StateNotStored(Box::new(error)),
    }
}

/// Marks a missing ACL, so that the caller can name all permissions on the state at once.
fn with_rights(error: MirrorError, mirror: &str) -> MirrorError {
    let code = match &error {
        MirrorError::Request { source: cause, .. }
        | MirrorError::TopicRefused { source: cause, .. }
        | MirrorError::Transient(Transient::Request { cause, .. }) => cause.code(),
        MirrorError::StateNotStored(cause)
        | MirrorError::Transient(Transient::StateNotStored { cause }) => cause.code(),
        _ => None,
    };
    match code {
        Some(
            ErrorCode::TopicAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed,
        ) => MirrorError::StateDenied { mirror: mirror.to_owned(), source: Box::new(error) },
        _ => error,
    }
}

async fn read(leaders: &Leaders, access: Access) -> Result<Stored, MirrorError> {
    let Some((key, extent)) = leaders.extents().await?.pop_first() else {
        return Ok(Stored::default());
    };
    // The last transaction of the mirror before may be committed, but not visible yet.
    if access == Access::Write && extent.end < extent.high_watermark {
        return Err(Transient::OpenTransaction { partition: key }.into());
    }
    let (mut stored, mut chunks) = (Stored::default(), BTreeMap::new());
    let mut position = extent.start;
    while position < extent.end {
        let (from, wait) = ([(&key, &position)].into_iter(), Duration::from_millis(200));
        for fetched in leaders.fetch(from, ROUND_BYTES, Isolation::ReadCommitted, wait).await? {
            let (batches, next) = committed(fetched.bytes, position, fetched.aborted)?;
            for batch in &batches {
                for record in decode(batch)? {
                    let offset = record.offset;
                    replay(record, &mut stored, &mut chunks).map_err(|source| {
                        MirrorError::InvalidState { partition: key.clone(), offset, source }
                    })?;
                }
            }
            position = next;
        }
    }
    for (partition, chunks) in chunks.into_iter().filter(|(_, chunks)| !chunks.is_empty()) {
        let Some(map) = OffsetMap::from_chunks(chunks.into_values().collect()) else {
            return Err(MirrorError::IncompleteState { topic: key.0, partition });
        };
        stored.maps.insert(partition, map);
    }
    Ok(stored)
}

fn replay(
    record: Record,
    stored: &mut Stored,
    chunks: &mut BTreeMap<Partition, BTreeMap<u64, Chunk>>,
) -> Result<(), StateFault> {
    let key = record.key.ok_or(StateFault::NoKey)?;
    match (&str::from_utf8(&key)?.splitn(4, '/').collect::<Vec<_>>()[..], record.value) {
        ([topic], Some(value)) => {
            stored.links.insert(TopicName::new(topic)?, serde_json::from_slice(&value)?);
        }
        ([topic, partition, number], value) => {
            let chunks = chunks.entry((TopicName::new(topic)?, partition.parse()?)).or_default();
            match value {
                Some(value) => chunks.insert(number.parse()?, serde_json::from_slice(&value)?),
                None => chunks.remove(&number.parse()?),
            };
        }
        ([topic, partition, "group", group], Some(value)) => {
            let key = ((*group).to_owned(), (TopicName::new(topic)?, partition.parse()?));
            stored.commits.insert(key, serde_json::from_slice(&value)?);
        }
        ([topic, partition, "append", source], Some(value)) => {
            let key = (TopicName::new(source)?, (TopicName::new(topic)?, partition.parse()?));
            stored.appended.insert(key, serde_json::from_slice(&value)?);
        }
        _ => return Err(StateFault::UnknownKey),
    }
    Ok(())
}
