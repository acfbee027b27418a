//! The topics whose segments klog keeps in a bucket, and those whose objects have to be deleted.
//!
//! Like an entry of the trash, an entry is stored as the configs of a topic with an invalid name. A
//! topic with `remote.storage.enable=true` and without an entry is tiered by Apache Kafka. Only an
//! entry that says so justifies deleting a topic's objects: metadata from a backup may lack a topic
//! that is alive in the bucket. They may also have an older retention, or a topic in the trash that
//! has returned since. So an entry dates these changes, and the bucket repeats the dates.

use std::collections::BTreeMap;

use super::command::{Refused, refuse};
use super::configs::{ConfigChange, ConfigOp, ConfigScope, change_configs};
use super::features::node_without;
use super::image::{ConfigResource, Image, ResourceKind, Topic};
use super::{CLAIMED_FEATURES, MetadataRecord};
use klog_base::{ErrorCode, Millis, TopicId, TopicName};
use klog_config::{BrokerConfig, BucketUrl, REMOTE_STORAGE_ENABLE};

/// The feature that nodes with a bucket claim. It is never finalized.
const FEATURE: &str = "klog.remote.version";
const RESOURCE: &str = "klog-remote:";
const BUCKET: &str = "klog-bucket:";
const NAME: &str = "name";
const SOURCE: &str = "source";
const SOURCE_PARTITIONS: &str = "source.partitions";
const DISCARDED: &str = "discarded";
/// A value of [`DISCARDED`].
const BEFORE_FORK: &str = "before.fork";
const FORKED: &str = "forked.ms";
/// The configs that limit a topic, and the fields with the times at which they were set.
const LIMITS: [(&str, &str); 2] =
    [("retention.ms", "retention.ms.set.ms"), ("retention.bytes", "retention.bytes.set.ms")];
const UNDELETES: &str = "undeletes";

/// The features in the registration of a node with this configuration.
pub fn claimed_features(config: &BrokerConfig) -> Vec<(&'static str, i16, i16)> {
    let bucket = config.remote.url.is_some().then_some((FEATURE, 0, 1));
    CLAIMED_FEATURES.into_iter().chain(bucket).collect()
}

/// A topic that has a folder in the bucket.
#[derive(Clone, Copy, Debug)]
pub struct Tiered<'a> {
    pub id: TopicId,
    fields: &'a BTreeMap<String, String>,
}

impl<'a> Tiered<'a> {
    pub fn name(&self) -> &'a str {
        self.fields.get(NAME).map_or("", String::as_str)
    }

    /// The folder of the topic that this one was restored from.
    pub fn source(&self) -> Option<&'a str> {
        self.fields.get(SOURCE).map(String::as_str)
    }

    /// The number of partitions that continue the source. Partitions that were added later are new.
    pub fn source_partitions(&self) -> i32 {
        self.fields.get(SOURCE_PARTITIONS).and_then(|it| it.parse().ok()).unwrap_or(i32::MAX)
    }

    /// The time of the last fork of the metadata in the topic's life, or 0.
    pub fn forked_ms(&self) -> i64 {
        self.number(FORKED)
    }

    /// The times at which the topic got or inherited `retention.ms` and `retention.bytes`, or 0.
    pub fn retention_set_ms(&self) -> (i64, i64) {
        LIMITS.map(|(_, field)| self.number(field)).into()
    }

    /// How often the topic has returned from the trash.
    pub fn undeletes(&self) -> i64 {
        self.number(UNDELETES)
    }

    /// Whether another branch may have used the folder since the topic was discarded.
    pub fn is_discarded_before_fork(&self) -> bool {
        self.fields.get(DISCARDED).is_some_and(|it| it == BEFORE_FORK)
    }

    fn number(&self, field: &str) -> i64 {
        self.fields.get(field).and_then(|it| it.parse().ok()).unwrap_or(0)
    }

    /// Raises a number by one, or to `least`.
    fn raise(&self, image: &Image, field: &str, least: i64) -> Vec<MetadataRecord> {
        let raised = self.number(field).saturating_add(1).max(least);
        change_configs(image, &resource(self.id), &[(field.to_owned(), Some(raised.to_string()))])
    }

    /// Whether the topic was deleted, or has turned tiered storage off.
    pub fn is_discarded(&self) -> bool {
        self.fields.contains_key(DISCARDED)
    }
}

impl Image {
    pub fn tiered_topics(&self) -> impl Iterator<Item = Tiered<'_>> {
        let entries = self.configs.range(ConfigResource::topic(RESOURCE)..);
        entries.map_while(|(resource, fields)| Some(Tiered { id: id_in(resource)?, fields }))
    }

    /// The id of the cluster's folder in the bucket, once a controller has found or written it.
    pub fn bucket_id(&self) -> Option<&str> {
        self.configs(&ConfigResource::topic(BUCKET))?.get("id").map(String::as_str)
    }

    /// The entry of a topic that uses its folder.
    pub fn tiered(&self, id: TopicId) -> Option<Tiered<'_>> {
        self.tiering_entry(id).filter(|entry| !entry.is_discarded())
    }

    /// Whether no topic can use the objects in a topic's folder again.
    pub fn may_sweep(&self, id: TopicId) -> bool {
        self.tiering_entry(id).is_some_and(|it| it.is_discarded()) && self.trashed(id).is_none()
    }

    fn tiering_entry(&self, id: TopicId) -> Option<Tiered<'_>> {
        self.configs(&resource(id)).map(|fields| Tiered { id, fields })
    }
}

fn resource(id: TopicId) -> ConfigResource {
    ConfigResource::topic(&format!("{RESOURCE}{id}"))
}

/// The topic whose entry this is.
pub(super) fn id_in(resource: &ConfigResource) -> Option<TopicId> {
    let id = TopicId::parse(resource.name.strip_prefix(RESOURCE)?);
    id.filter(|_| resource.kind == ResourceKind::Topic as i8)
}

pub(super) fn is_true(value: &str) -> bool {
    value.trim().eq_ignore_ascii_case("true")
}

/// The entry of a topic that turns tiered storage on. A restored one has a source, and its number of
/// partitions.
pub(super) fn enable(
    image: &Image,
    (name, id): (&TopicName, TopicId),
    source: Option<(&str, usize)>,
) -> Result<Vec<MetadataRecord>, Refused> {
    let invalid = |why: String| {
        refuse(ErrorCode::InvalidConfig, format!("{REMOTE_STORAGE_ENABLE}=true: {why}"))
    };
    if let Some(node) = image.node_without_trash() {
        return invalid(format!(
            "{node} is Apache Kafka or an older klog, and cannot read klog's segments in a bucket"
        ));
    }
    if let Some((node, _)) = node_without(image, FEATURE, 1) {
        return invalid(format!(
            "tiered storage is disabled in {node}; set klog.remote.url on all nodes, and restart them"
        ));
    }
    if name.is_internal() {
        return invalid("coordinators read their topics only from their own disks".to_owned());
    }
    if image.tiering_entry(id).is_some() {
        return invalid(
            "the topic's earlier objects are being deleted; try again in a few minutes".to_owned(),
        );
    }
    if let Some(Err(why)) = source.map(|(url, _)| BucketUrl::parse(url)) {
        return invalid(format!("the address to restore from {why}"));
    }
    let fields = [
        (NAME.to_owned(), Some(name.to_string())),
        (SOURCE.to_owned(), source.map(|(url, _)| url.to_owned())),
        (SOURCE_PARTITIONS.to_owned(), source.map(|(_, partitions)| partitions.to_string())),
    ];
    Ok(change_configs(image, &resource(id), &fields))
}

/// The changes of a topic's entry that new configs need.
pub(super) fn after_change(
    image: &Image,
    topic: &Topic,
    (current, wanted): (&BTreeMap<String, String>, &BTreeMap<String, String>),
) -> Result<Vec<MetadataRecord>, Refused> {
    let has =
        |configs: &BTreeMap<String, String>, key| configs.get(key).is_some_and(|it| is_true(it));
    match (has(current, REMOTE_STORAGE_ENABLE), has(wanted, REMOTE_STORAGE_ENABLE)) {
        (false, true) => enable(image, (&topic.name, topic.id), None),
        (true, false) if !has(wanted, "remote.log.delete.on.disable") => refuse(
            ErrorCode::InvalidConfig,
            "turning tiered storage off deletes the records that are only in the bucket; set \
             remote.log.delete.on.disable=true to accept that, after `klog topics recall` has copied them to the disks; \
             or set remote.log.copy.disable=true to keep them",
        ),
        (true, false) => Ok(set_discarded(image, topic.id, true)),
        _ => Ok(Vec::new()),
    }
}

/// Marks a topic's objects for deletion, or takes the mark back. Nothing for other topics.
pub(super) fn set_discarded(image: &Image, id: TopicId, is_discarded: bool) -> Vec<MetadataRecord> {
    let change = (DISCARDED.to_owned(), is_discarded.then(|| "true".to_owned()));
    let Some(entry) = image.tiering_entry(id) else { return Vec::new() };
    let mut records = change_configs(image, &resource(id), &[change]);
    if !is_discarded {
        records.extend(entry.raise(image, UNDELETES, 0));
    }
    records
}

pub(super) fn note_fork(image: &Image, now: Millis) -> Vec<MetadataRecord> {
    let note = |entry: Tiered<'_>| {
        let mark = (DISCARDED.to_owned(), entry.is_discarded().then(|| BEFORE_FORK.to_owned()));
        [entry.raise(image, FORKED, now.0), change_configs(image, &resource(entry.id), &[mark])]
    };
    image.tiered_topics().flat_map(note).flatten().collect()
}

/// Dates the limits of tiered topics that an accepted request sets. One that repeats a value counts too:
/// an operator confirms the retention of a backup with it.
pub(super) fn note_request(
    image: &Image,
    scope: &ConfigScope,
    (changes, replace): (&[(String, ConfigOp)], bool),
    now: Millis,
) -> Vec<MetadataRecord> {
    let sets =
        |key: &str| replace || changes.iter().any(|it| it.0.trim_start_matches("log.") == key);
    let applies = |entry: &Tiered<'_>, key: &str| match scope {
        ConfigScope::Topic(name) => entry.name() == name,
        ConfigScope::Broker(_) => {
            let own = image.configs(&ConfigResource::topic(entry.name()));
            own.is_none_or(|own| !own.contains_key(key))
        }
        ConfigScope::Group(_) | ConfigScope::ClientMetrics(_) => false,
    };
    let mut records = Vec::new();
    for (key, field) in LIMITS.into_iter().filter(|(key, _)| sets(key)) {
        let entries = image.tiered_topics().filter(|entry| applies(entry, key));
        records.extend(entries.flat_map(|entry| entry.raise(image, field, now.0)));
    }
    records
}

/// Dates the entries that these records make for existing topics. A backup from before that may find
/// the topic's folder in use, and so is a fork of its own there.
pub(super) fn note_enabled(
    image: &Image,
    records: &[MetadataRecord],
    now: Millis,
) -> Vec<MetadataRecord> {
    let new_entry = |record: &MetadataRecord| match record {
        MetadataRecord::Config(it) if *it.name == *NAME => {
            id_in(&ConfigResource::topic(&it.resource_name))
        }
        _ => None,
    };
    let date = [(FORKED.to_owned(), Some(now.0.to_string()))];
    let ids = records.iter().filter_map(new_entry);
    ids.flat_map(|id| change_configs(image, &resource(id), &date)).collect()
}

/// Removes the entry of a topic whose objects are deleted.
pub(super) fn forget(image: &Image, id: TopicId) -> Vec<MetadataRecord> {
    let entry = image.tiering_entry(id).filter(|_| image.may_sweep(id));
    let keys = entry.into_iter().flat_map(|entry| entry.fields.keys());
    let changes: Vec<ConfigChange> = keys.map(|key| (key.clone(), None)).collect();
    change_configs(image, &resource(id), &changes)
}

/// Notes the id of the bucket unless it has one. A cluster without tiered topics forgets it, and so may
/// take another bucket.
pub(super) fn set_bucket_id(image: &Image, id: Option<&str>) -> Vec<MetadataRecord> {
    let is_used = image.tiered_topics().next().is_some();
    let id = image.bucket_id().or(id).filter(|_| is_used).map(str::to_owned);
    change_configs(image, &ConfigResource::topic(BUCKET), &[("id".to_owned(), id)])
}

/// Refuses replicas of a tiered topic on brokers that cannot read its bucket.
pub(super) fn check_hosts(image: &Image, topic: TopicId, replicas: &[i32]) -> Result<(), Refused> {
    let lacks_bucket = |id: &&i32| {
        image.broker(**id).is_some_and(|it| it.features.iter().all(|it| *it.name != *FEATURE))
    };
    match image.tiered(topic).and_then(|_| replicas.iter().find(lacks_bucket)) {
        Some(id) => refuse(
            ErrorCode::InvalidReplicaAssignment,
            format!(
                "the topic is tiered, and broker {id} is Apache Kafka or lacks klog.remote.url"
            ),
        ),
        None => Ok(()),
    }
}
