//! The trash: deleted topics that can still return.
//!
//! An entry holds the name, the configs and the replicas of a topic. It is stored as the configs of a
//! topic whose name is invalid, which Apache Kafka replays without effect.

use std::collections::BTreeMap;

use super::command::{Refused, refuse};
use super::configs::{ConfigChange, change_configs};
use super::features::node_without;
use super::image::{ConfigResource, Image, ResourceKind, Topic, config_record};
use super::records::topics::{PartitionRecord, TopicRecord};
use super::registrations::is_active;
use super::{MetadataRecord, tiering};
use klog_base::{ErrorCode, Millis, TopicId, TopicName};
use klog_config::{BrokerConfig, REMOTE_STORAGE_ENABLE};

/// The feature that nodes with a trash claim. It is never finalized.
pub(super) const TRASH_FEATURE: &str = "klog.trash.version";

const RESOURCE: &str = "klog-trash:";
const CONFIG: &str = "config.";
const REPLICAS: &str = "replicas.";
/// A value of a config has room for one more partition beyond this.
const VALUE_BYTES: usize = 16_384;
/// An entry outlasts the return of its topic, so that brokers expect the topic's logs.
const RESTORED_MS: i64 = 600_000;

/// A topic in the trash, or one that has just returned from there.
#[derive(Clone, Copy, Debug)]
pub struct Trashed<'a> {
    pub id: TopicId,
    fields: &'a BTreeMap<String, String>,
}

impl<'a> Trashed<'a> {
    pub fn name(&self) -> &'a str {
        self.fields.get("name").map_or("", String::as_str)
    }

    pub fn partitions(&self) -> usize {
        usize::try_from(self.number("partitions")).unwrap_or(0)
    }

    pub fn deleted_at(&self) -> Millis {
        Millis(self.number("deleted.ms"))
    }

    pub fn expires_at(&self) -> Millis {
        Millis(self.number("expires.ms"))
    }

    pub fn is_restored(&self) -> bool {
        self.fields.contains_key("restored")
    }

    fn number(&self, key: &str) -> i64 {
        self.fields.get(key).and_then(|value| value.parse().ok()).unwrap_or(0)
    }

    fn with_prefix(&self, prefix: &'static str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let fields = self.fields.iter();
        fields.filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?, value.as_str())))
    }
}

impl Image {
    /// All entries of the trash, also those of topics that have returned.
    pub fn trash(&self) -> impl Iterator<Item = Trashed<'_>> {
        let entries = self.configs.range(ConfigResource::topic(RESOURCE)..);
        entries.map_while(|(resource, fields)| Some(Trashed { id: id_in(resource)?, fields }))
    }

    pub fn trash_entry(&self, id: TopicId) -> Option<Trashed<'_>> {
        self.configs(&resource(id)).map(|fields| Trashed { id, fields })
    }

    /// The entry of a topic that is deleted and can return.
    pub fn trashed(&self, id: TopicId) -> Option<Trashed<'_>> {
        self.trash_entry(id).filter(|entry| !entry.is_restored())
    }

    /// A registered node that would remove the files of deleted topics.
    pub fn node_without_trash(&self) -> Option<String> {
        node_without(self, TRASH_FEATURE, 1).map(|(node, _)| node)
    }
}

fn resource(id: TopicId) -> ConfigResource {
    ConfigResource::topic(&format!("{RESOURCE}{id}"))
}

/// The topic whose entry a resource is.
pub(super) fn id_in(resource: &ConfigResource) -> Option<TopicId> {
    let id = resource.name.strip_prefix(RESOURCE)?;
    TopicId::parse(id).filter(|_| resource.kind == ResourceKind::Topic as i8)
}

/// How long topics that are deleted now stay in the trash, unless they set `file.delete.delay.ms`.
#[derive(Clone, Copy, Debug)]
pub struct TrashTime {
    pub now: Millis,
    pub ms: i64,
}

impl TrashTime {
    /// Without a `klog.topic.trash.ms` of the operator, a delay that was set for deleting files applies.
    pub fn of(config: &BrokerConfig, image: &Image, now: Millis) -> TrashTime {
        let is_set = |key: &str| {
            config.sources.contains_key(key)
                || image.broker_configs(config.node_id).any(|(name, _)| name == key)
        };
        let is_set = is_set("log.segment.delete.delay.ms") && !is_set("klog.topic.trash.ms");
        let delay = || super::topic_defaults(config, image).file_delete_delay_ms;
        TrashTime { now, ms: if is_set { delay() } else { config.trash_ms } }
    }
}

/// The entry of a topic that is being deleted.
pub(super) fn put(image: &Image, topic: &Topic, time: TrashTime) -> Vec<MetadataRecord> {
    let configs = image.configs(&ConfigResource::topic(&topic.name));
    let own = configs.and_then(|it| it.get("file.delete.delay.ms")?.trim().parse().ok());
    let ms = own.unwrap_or(time.ms);
    if ms <= 0 || topic.name.is_internal() || image.node_without_trash().is_some() {
        return Vec::new();
    }
    let mut fields = BTreeMap::from([
        ("name".to_owned(), topic.name.to_string()),
        ("partitions".to_owned(), topic.partitions.len().to_string()),
        ("deleted.ms".to_owned(), time.now.0.to_string()),
        ("expires.ms".to_owned(), time.now.0.saturating_add(ms).to_string()),
    ]);
    let configs = configs.into_iter().flatten();
    fields.extend(configs.map(|(key, value)| (format!("{CONFIG}{key}"), value.clone())));
    let mut part = 0;
    for partition in &topic.partitions {
        let value = fields.entry(format!("{REPLICAS}{part:06}")).or_default();
        *value += &encode(partition);
        part += usize::from(value.len() > VALUE_BYTES);
    }
    replace(image, topic.id, fields)
}

fn replace(image: &Image, id: TopicId, fields: BTreeMap<String, String>) -> Vec<MetadataRecord> {
    let old = image.trash_entry(id).into_iter().flat_map(|entry| entry.fields.keys());
    let mut changes: Vec<ConfigChange> =
        old.filter(|key| !fields.contains_key(*key)).map(|key| (key.clone(), None)).collect();
    changes.extend(fields.into_iter().map(|(key, value)| (key, Some(value))));
    change_configs(image, &resource(id), &changes)
}

/// `LEADER_EPOCH:PARTITION_EPOCH:REPLICAS:COMPLETE_REPLICAS;`. An unfinished move is given up.
fn encode(partition: &PartitionRecord) -> String {
    let eligible = [&partition.eligible_leader_replicas, &partition.last_known_elr];
    let mut candidates = [&partition.isr].into_iter().chain(eligible.into_iter().flatten());
    let complete = candidates.find(|ids| !ids.is_empty()).unwrap_or(&partition.isr);
    let is_old = |id: &i32| !partition.adding_replicas.contains(id);
    let needs_new = !complete.iter().any(is_old);
    let list = |ids: &[i32]| {
        let kept = ids.iter().filter(|id| needs_new || is_old(id));
        kept.map(i32::to_string).collect::<Vec<_>>().join(",")
    };
    let PartitionRecord { leader_epoch, partition_epoch, replicas, .. } = partition;
    format!("{leader_epoch}:{partition_epoch}:{}:{};", list(replicas), list(complete))
}

/// The partition in its next epoch, without a leader.
fn decode(text: &str) -> Option<PartitionRecord> {
    let mut fields = text.split(':').map(|field| {
        field.split(',').map(|number| number.parse::<i32>().ok()).collect::<Option<Vec<i32>>>()
    });
    Some(PartitionRecord {
        leader_epoch: fields.next()??.first()?.checked_add(1)?,
        partition_epoch: fields.next()??.first()?.checked_add(1)?,
        replicas: fields.next()??,
        isr: fields.next()??,
        ..Default::default()
    })
}

/// A change of the trash.
#[derive(Clone, Copy, Debug)]
pub enum TrashCommand {
    /// Brings a topic back.
    Restore(TopicId),
    /// Lets the brokers remove the files of a topic.
    Purge(TopicId),
    /// Removes the entries whose time is over.
    Expire(Millis),
}

impl TrashCommand {
    pub(super) fn decide(self, image: &Image) -> Result<Vec<MetadataRecord>, Refused> {
        let find = |id| match image.trashed(id) {
            Some(entry) => Ok(entry),
            None => refuse(ErrorCode::UnknownTopicId, "the topic is not in the trash"),
        };
        let remove = |entry: Trashed<'_>| replace(image, entry.id, BTreeMap::new());
        match self {
            TrashCommand::Restore(id) => restore(image, find(id)?),
            TrashCommand::Purge(id) => find(id).map(remove),
            TrashCommand::Expire(now) => {
                let expired = image.trash().filter(|entry| entry.expires_at() <= now);
                Ok(expired.take(1000).flat_map(remove).collect())
            }
        }
    }
}

fn restore(image: &Image, entry: Trashed<'_>) -> Result<Vec<MetadataRecord>, Refused> {
    let damaged = || refuse(ErrorCode::InvalidRecord, "the topic's entry in the trash is damaged");
    let Ok(name) = TopicName::new(entry.name()) else { return damaged() };
    if let Some(other) = image.topic(&name).map(|it| &it.name).or(image.colliding_topic(&name)) {
        return refuse(ErrorCode::TopicAlreadyExists, format!("topic '{other}' already exists"));
    }
    if let Some(node) = image.node_without_trash() {
        let message = format!("{node} is Apache Kafka or an older klog, and has no trash");
        return refuse(ErrorCode::PolicyViolation, message);
    }
    let topic_id = entry.id;
    let topic = TopicRecord { name: name.as_str().into(), topic_id, ..Default::default() };
    let is_tiered = entry
        .with_prefix(CONFIG)
        .any(|(key, value)| key == REMOTE_STORAGE_ENABLE && tiering::is_true(value));
    let mut records = vec![topic.into()];
    let partitions = entry.with_prefix(REPLICAS).flat_map(|(_, all)| all.split_terminator(';'));
    for (partition_id, text) in (0..).zip(partitions) {
        let Some(mut partition) = decode(text) else { return damaged() };
        let complete = partition.isr.clone();
        partition.isr.retain(|id| image.broker(*id).is_some_and(is_active));
        let Some(leader) = partition.replicas.iter().find(|id| partition.isr.contains(id)) else {
            let message = format!(
                "none of the brokers {complete:?} is running, and only they have all records of partition {partition_id}"
            );
            return refuse(ErrorCode::InvalidReplicaAssignment, message);
        };
        let (leader, directories) = (*leader, vec![TopicId::ZERO; partition.replicas.len()]);
        records.push(
            PartitionRecord { topic_id, partition_id, leader, directories, ..partition }.into(),
        );
    }
    if records.len() != 1 + entry.partitions() {
        return damaged();
    }
    if is_tiered {
        records.splice(..0, tiering::set_discarded(image, topic_id, false));
    }
    let topic = ConfigResource::topic(&name);
    let configs = entry.with_prefix(CONFIG);
    records.extend(configs.map(|(key, value)| config_record(&topic, key, Some(value)).into()));
    let fields = [
        ("restored", "true".to_owned()),
        ("partitions", entry.partitions().to_string()),
        ("expires.ms", entry.expires_at().0.saturating_add(RESTORED_MS).to_string()),
    ];
    records.extend(replace(image, topic_id, fields.map(|(key, it)| (key.to_owned(), it)).into()));
    Ok(records)
}

#[cfg(test)]
#[path = "trash_tests.rs"]
mod tests;
