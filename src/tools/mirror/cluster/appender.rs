//! Adds records to topics that have other producers, each record once.
//!
//! The end of such a topic says nothing about the mirror's position. So each round commits its
//! records and the source's next offsets in one transaction.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicName;
use klog_client::{Client, ProducerRecord};
use klog_record::Record;

use super::configs::{Limits, value};
use super::leaders::Leaders;
use super::state::{Appended, Link, State, appended_entry};
use super::topics::{configs_of, create_missing};
use crate::batches::{BatchFault, decode};
use crate::error::{MirrorError, Transient};
use crate::job::{MirrorJob, MirrorNote, Side};
use crate::target::Access;
use crate::topic::{Partition, Piece, Positions, Topic};

/// A header of each dead letter.
const DEAD_LETTER_OFFSET: &[u8] = b"__dlq.errors.offset";
const DEAD_LETTER_QUEUE: &[u8] = b"__dlq.errors.topic";

pub(crate) struct Appender {
    leaders: Leaders,
    access: Access,
    state: State,
    /// The exact copies of the mirror with the same name.
    copies: BTreeMap<TopicName, Link>,
    appended: BTreeMap<(TopicName, Partition), Appended>,
    routes: BTreeMap<TopicName, Route>,
}

/// The way of a source's topic into a topic of the target.
struct Route {
    source: TopicName,
    source_partitions: usize,
    target_partitions: usize,
    limits: Limits,
}

impl Route {
    /// The queue of a dead letter that must not become a job of `target`. A topic of letters takes
    /// all, and a record that names its own topic is a replayed job.
    fn other_queue(&self, record: &Record, target: &TopicName) -> Option<TopicName> {
        if self.source == *target || target.starts_with("dlq.") {
            return None;
        }
        let header = record.headers.iter().rfind(|header| header.key == DEAD_LETTER_QUEUE)?;
        let queue = TopicName::new(str::from_utf8(header.value.as_deref()?).ok()?).ok()?;
        (queue != *target && queue != self.source).then_some(queue)
    }

    /// With another number of partitions, the producer places a key as Java's clients do.
    fn partition_for(&self, original: i32, record: &Record) -> Option<i32> {
        if record.key.is_some() && self.source_partitions != self.target_partitions {
            return None;
        }
        original.checked_rem(i32::try_from(self.target_partitions).ok()?)
    }
}

impl Appender {
    pub(crate) async fn open(
        client: &Client,
        mirror: &str,
        access: Access,
    ) -> Result<Appender, MirrorError> {
        // A state of its own does not stop a running copy from the same source.
        let (state, own) = State::open(client, &format!("{mirror}.append"), access).await?;
        let copies = match State::open(client, mirror, Access::Inspect).await {
            // A user who may not read this state has not made these copies.
            Err(MirrorError::StateDenied { .. }) => BTreeMap::new(),
            opened => opened?.1.links,
        };
        Ok(Appender {
            leaders: Leaders::new(client, Side::Target),
            access,
            state,
            copies,
            appended: own.appended,
            routes: BTreeMap::new(),
        })
    }

    pub(crate) fn limits(&self, topic: &TopicName) -> Option<Limits> {
        Some(self.routes.get(topic)?.limits)
    }

    pub(crate) fn origin(&self, partition: &Partition) -> Option<i64> {
        let source = self.routes.get(&partition.0)?.source.clone();
        Some(self.appended.get(&(source, partition.clone()))?.first)
    }

    /// Creates missing topics, and changes no existing one. A missing new name is likely a typo.
    pub(crate) async fn prepare(
        &mut self,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<Positions, MirrorError> {
        let names = Vec::from_iter(topics.iter().map(|topic| topic.name.clone()));
        self.leaders.refresh(&names).await?;
        let mut missing = topics.to_vec();
        missing.retain(|topic| !self.leaders.topics.contains_key(&topic.name));
        if let Some(topic) = missing.iter().find(|it| *job.source_name(&it.name) != it.name) {
            return Err(MirrorError::NothingToAppendTo { topic: topic.name.clone() });
        }
        for topic in missing.iter().filter(|topic| topic.configs.is_none()) {
            (job.on_note)(MirrorNote::ConfigsUnknown { topic: topic.name.clone() });
        }
        let is_writing = self.access == Access::Write;
        if is_writing && create_missing(&self.leaders, &missing, &*job.on_note).await? {
            self.leaders.refresh(&names).await?;
        }
        let configs = configs_of(&self.leaders).await?;
        let mut positions = Positions::new();
        for topic in topics {
            let name = &topic.name;
            let Some(target) = self.leaders.topics.get(name) else {
                if is_writing {
                    return Err(Transient::StaleMetadata { topic: name.clone() }.into());
                }
                continue;
            };
            let source = job.source_name(name);
            let source_id = topic.id.to_string();
            let target_id = target.id.to_string();
            let is_copy = |link: &Link| link.source_id == source_id && link.target_id == target_id;
            if self.copies.get(name).is_some_and(is_copy) {
                return Err(MirrorError::AlreadyCopied { topic: name.clone() });
            }
            for (key, extent) in topic.extents() {
                let new = Appended {
                    source_id: source_id.clone(),
                    target_id: target_id.clone(),
                    first: extent.from,
                    next: extent.from,
                };
                let known = self.appended.entry((source.clone(), key.clone()));
                let known = known.or_insert_with(|| new.clone());
                // A topic that was created again on either side starts from the beginning.
                if known.source_id != source_id || known.target_id != target_id {
                    *known = new;
                }
                positions.insert(key, known.next);
            }
            let entries = configs.get(name);
            let is_unknown = entries.is_none() && missing.iter().all(|it| it.name != *name);
            let route = Route {
                source: source.clone(),
                source_partitions: topic.partitions.len(),
                target_partitions: target.partitions.len(),
                limits: Limits::new(topic, job, &|key| value(entries?, key), is_unknown),
            };
            self.routes.insert(name.clone(), route);
        }
        Ok(positions)
    }

    pub(crate) async fn write(
        &mut self,
        pieces: Vec<Piece>,
        job: &MirrorJob,
    ) -> Result<(), MirrorError> {
        let mut entries = Vec::new();
        let mut batches = Vec::new();
        for Piece { partition, batches: own, next } in &pieces {
            let not_prepared = || MirrorError::NotPrepared { partition: partition.clone() };
            let route = self.routes.get(&partition.0).ok_or_else(not_prepared)?;
            route.limits.check_age(&partition.0, own)?;
            let key = (route.source.clone(), partition.clone());
            let appended = self.appended.get_mut(&key).ok_or_else(not_prepared)?;
            appended.next = *next;
            entries.push(appended_entry(&route.source, partition, appended));
            batches.extend(own.iter().map(|batch| (route, partition, batch)));
        }
        // One batch at a time is decompressed.
        let mut records = batches.into_iter().flat_map(|(route, partition, batch)| {
            match decode(batch).and_then(|records| convert(records, partition, route, job)) {
                Ok(records) => Vec::from_iter(records.into_iter().map(Ok)),
                Err(source) => {
                    let partition = partition.clone();
                    vec![Err(MirrorError::Unreadable { partition, side: Side::Source, source })]
                }
            }
        });
        self.state.store_with(entries, &mut records).await
    }
}

fn convert(
    mut records: Vec<Record>,
    (topic, number): &Partition,
    route: &Route,
    job: &MirrorJob,
) -> Result<Vec<ProducerRecord>, BatchFault> {
    let mut queues = BTreeSet::new();
    records.retain(|record| route.other_queue(record, topic).map(|it| queues.insert(it)).is_none());
    for queue in queues {
        (job.on_note)(MirrorNote::OtherQueue { letters: route.source.clone(), queue });
    }
    let all = records.len();
    records.retain(|record| !is_empty_dead_letter(record));
    if records.len() < all {
        (job.on_note)(MirrorNote::EmptyDeadLetters { topic: topic.clone() });
    }
    let convert = |record: Record| {
        let mut headers = Vec::new();
        for header in &record.headers {
            let name = header.key_str();
            let name = name.map_err(|_| BatchFault::HeaderName { offset: record.offset })?;
            headers.push((name.into(), header.value.clone()));
        }
        Ok(ProducerRecord {
            topic: topic.clone(),
            partition: route.partition_for(*number, &record),
            timestamp: Some(record.timestamp),
            key: record.key,
            value: record.value,
            headers,
        })
    };
    records.into_iter().map(convert).collect()
}

/// Such a letter only names its record. A worker would get an empty job.
fn is_empty_dead_letter(record: &Record) -> bool {
    record.key.is_none()
        && record.value.is_none()
        && record.headers.iter().any(|header| header.key == DEAD_LETTER_OFFSET)
}
