//! The metadata image: the state after replaying the metadata log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use imbl::OrdMap;

use super::records::cluster::{ConfigRecord, FeatureLevelRecord, ProducerIdsRecord};
use super::records::nodes::{
    BrokerRegistrationChangeRecord, RegisterBrokerRecord, RegisterControllerRecord,
};
use super::records::security::AccessControlEntryRecord;
use super::records::topics::{PartitionRecord, TopicRecord};
use super::stored::StoredRecords;
use super::{
    METADATA_VERSION, METADATA_VERSION_FEATURE, MetadataRecord, OLDEST_METADATA_VERSION, acls,
    partitions,
};
use klog_auth::AclIndex;
use klog_base::{InvalidTopicName, TopicId, TopicName};

/// The feature whose level the quorum stores apart from the metadata (KIP-853).
pub(super) const KRAFT_VERSION_FEATURE: &str = "kraft.version";

/// The kind of a resource that has configs, with the protocol's numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ResourceKind {
    /// A topic.
    Topic = 2,
    /// A broker, or all brokers if the name is empty.
    Broker = 4,
    /// A subscription to the metrics of clients.
    ClientMetrics = 16,
    Group = 32,
}

/// A resource that has configs.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ConfigResource {
    /// The protocol's number for the kind.
    pub kind: i8,
    pub name: String,
}

impl ConfigResource {
    /// The resource of a topic.
    pub fn topic(name: &str) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Topic as i8, name: name.into() }
    }

    /// The resource of a broker, or of all brokers if `name` is empty.
    pub fn broker(name: &str) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Broker as i8, name: name.into() }
    }

    /// The resource of a group.
    pub fn group(name: &str) -> ConfigResource {
        ConfigResource { kind: ResourceKind::Group as i8, name: name.into() }
    }
}

/// A topic.
#[derive(Clone, Debug, PartialEq)]
pub struct Topic {
    pub name: TopicName,
    pub id: TopicId,
    /// The partitions, by number.
    pub partitions: Vec<PartitionRecord>,
}

// No field is a float. `Eq` lets two `Arc`s of one topic compare by address.
impl Eq for Topic {}

/// The cluster's metadata at one offset of the metadata log. Clones share their content, and a
/// change copies only the path to the changed entry. So changing a topic costs the same among a
/// hundred and among a hundred thousand topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Image {
    pub(super) topics: OrdMap<TopicName, Arc<Topic>>,
    names: OrdMap<TopicId, TopicName>,
    /// Names with a '.' or '_', by their name in Kafka's metrics, where both are the same
    /// character. Two topics must not have the same name there.
    colliding: OrdMap<String, BTreeSet<TopicName>>,
    brokers: Arc<BTreeMap<i32, RegisterBrokerRecord>>,
    pub(super) configs: OrdMap<ConfigResource, Arc<BTreeMap<String, String>>>,
    features: BTreeMap<String, i16>,
    next_producer_id: i64,
    pub(super) stored: StoredRecords,
    /// The ACLs among the stored records.
    acls: AclIndex,
    /// The records of an open metadata transaction, which do not apply yet.
    pending: Option<Vec<MetadataRecord>>,
}

/// The reason why a record cannot be applied.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The record names an unknown topic.
    #[error("{record} names topic {topic}, which does not exist")]
    NoTopic {
        /// The record's type.
        record: &'static str,
        topic: TopicId,
    },
    /// The record names an unknown partition, or skips a partition number.
    #[error("partition {partition} of topic {topic} does not exist")]
    NoPartition { topic: TopicId, partition: i32 },
    /// The topic's name is invalid.
    #[error(transparent)]
    Name(#[from] InvalidTopicName),
    /// The metadata.version is unknown to this version of klog.
    #[error(
        "unsupported metadata.version {0}: this klog supports {OLDEST_METADATA_VERSION} to {METADATA_VERSION}"
    )]
    MetadataVersion(i16),
    /// A transaction ends without a start, or starts twice.
    #[error("{0} outside of a metadata transaction, or inside another one")]
    Transaction(&'static str),
}

impl Image {
    /// All topics, ordered by name.
    pub fn topics(&self) -> impl ExactSizeIterator<Item = &Arc<Topic>> {
        self.topics.values()
    }

    pub fn topic(&self, name: &str) -> Option<&Arc<Topic>> {
        self.topics.get(name)
    }

    /// Another topic whose name differs only in '.' and '_', which are the same in Kafka's metrics.
    pub fn colliding_topic(&self, name: &TopicName) -> Option<&TopicName> {
        self.colliding.get(&name.collision_key())?.iter().find(|other| *other != name)
    }

    pub fn topic_by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.topics.get(self.names.get(&id)?)
    }

    /// The registered brokers, ordered by id.
    pub fn brokers(&self) -> impl ExactSizeIterator<Item = &RegisterBrokerRecord> {
        self.brokers.values()
    }

    pub fn broker(&self, id: i32) -> Option<&RegisterBrokerRecord> {
        self.brokers.get(&id)
    }

    /// The configs that were set on a resource.
    pub fn configs(&self, resource: &ConfigResource) -> Option<&BTreeMap<String, String>> {
        self.configs.get(resource).map(|entries| &**entries)
    }

    /// The configs that were set on a broker at run time (KIP-226). Later entries override earlier
    /// ones: those of all brokers come first.
    pub fn broker_configs(&self, id: i32) -> impl Iterator<Item = (&String, &String)> {
        let defaults = self.configs(&ConfigResource::broker(""));
        let own = self.configs(&ConfigResource::broker(&id.to_string()));
        defaults.into_iter().chain(own).flatten()
    }

    /// The configs of each resource of a kind.
    pub fn configs_of(
        &self,
        kind: ResourceKind,
    ) -> impl Iterator<Item = &BTreeMap<String, String>> {
        let all = self.configs.range(ConfigResource { kind: kind as i8, name: String::new() }..);
        all.map_while(move |(resource, configs)| {
            (resource.kind == kind as i8).then_some(&**configs)
        })
    }

    /// The resources with configs.
    pub fn configured(&self) -> impl Iterator<Item = &ConfigResource> {
        self.configs.keys()
    }

    /// The registration of a controller.
    pub fn controller(&self, id: i32) -> Option<&RegisterControllerRecord> {
        self.stored.controller(id)
    }

    /// The registered controllers.
    pub fn controllers(&self) -> impl Iterator<Item = &RegisterControllerRecord> {
        self.stored.controllers()
    }

    pub fn acls(&self) -> &AclIndex {
        &self.acls
    }

    pub(super) fn stored_acls(&self) -> impl Iterator<Item = &AccessControlEntryRecord> {
        self.stored.acls()
    }

    pub fn features(&self) -> &BTreeMap<String, i16> {
        &self.features
    }

    /// The finalized metadata.version, or the newest one if there is none.
    pub fn metadata_version(&self) -> i16 {
        self.features.get(METADATA_VERSION_FEATURE).copied().unwrap_or(METADATA_VERSION)
    }

    /// The first unreserved producer id.
    pub fn next_producer_id(&self) -> i64 {
        self.next_producer_id
    }

    /// Whether a change of several batches is not complete.
    pub fn has_transaction(&self) -> bool {
        self.pending.is_some()
    }

    /// Applies one record. An image changes in no other way.
    ///
    /// # Errors
    /// See [`ReplayError`]. The image must not be used then.
    pub fn replay(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        match (record, &mut self.pending) {
            (MetadataRecord::BeginTransaction(_), None) => self.pending = Some(Vec::new()),
            (MetadataRecord::AbortTransaction(_), Some(_)) => self.pending = None,
            (MetadataRecord::EndTransaction(_), Some(_)) => {
                let records = self.pending.take().unwrap_or_default();
                records.iter().try_for_each(|record| self.apply(record))?;
            }
            (
                MetadataRecord::BeginTransaction(_)
                | MetadataRecord::AbortTransaction(_)
                | MetadataRecord::EndTransaction(_),
                _,
            ) => return Err(ReplayError::Transaction(record.name())),
            (record, Some(pending)) => pending.push(record.clone()),
            (record, None) => self.apply(record)?,
        }
        Ok(())
    }

    fn apply(&mut self, record: &MetadataRecord) -> Result<(), ReplayError> {
        match record {
            MetadataRecord::Topic(topic) => self.add_topic(topic)?,
            MetadataRecord::RemoveTopic(removed) => self.remove_topic(removed.topic_id)?,
            MetadataRecord::Partition(partition) => {
                self.change_topic(partition.topic_id, record.name(), |topic| {
                    partitions::put(topic, partition)
                })?;
            }
            MetadataRecord::PartitionChange(change) => {
                self.change_topic(change.topic_id, record.name(), |topic| {
                    partitions::change(topic, change)
                })?;
            }
            MetadataRecord::Config(config) => self.set_config(config),
            MetadataRecord::FeatureLevel(feature) => self.set_feature(feature)?,
            MetadataRecord::ProducerIds(block) => self.next_producer_id = block.next_producer_id,
            MetadataRecord::RegisterBroker(broker) => {
                Arc::make_mut(&mut self.brokers).insert(broker.broker_id, broker.clone());
            }
            MetadataRecord::UnregisterBroker(broker) => {
                Arc::make_mut(&mut self.brokers).remove(&broker.broker_id);
            }
            MetadataRecord::FenceBroker(fenced) => self.set_fenced(fenced.id, true),
            MetadataRecord::UnfenceBroker(unfenced) => self.set_fenced(unfenced.id, false),
            MetadataRecord::BrokerRegistrationChange(change) => self.change_broker(change),
            MetadataRecord::ClearElr(cleared) => self.clear_elr(&cleared.topic_name),
            MetadataRecord::NoOp(_) => {}
            other => {
                acls::replay(&mut self.acls, &self.stored, other);
                self.stored.replay(other);
            }
        }
        Ok(())
    }

    fn add_topic(&mut self, record: &TopicRecord) -> Result<(), ReplayError> {
        let name = TopicName::new(&record.name)?;
        let topic = Topic { name: name.clone(), id: record.topic_id, partitions: Vec::new() };
        if has_collisions(&name) {
            self.colliding.entry(name.collision_key()).or_default().insert(name.clone());
        }
        self.names.insert(record.topic_id, name.clone());
        self.topics.insert(name, Arc::new(topic));
        Ok(())
    }

    fn remove_topic(&mut self, id: TopicId) -> Result<(), ReplayError> {
        let name = self
            .names
            .remove(&id)
            .ok_or(ReplayError::NoTopic { record: "RemoveTopicRecord", topic: id })?;
        if has_collisions(&name) {
            let key = name.collision_key();
            let others = self.colliding.get_mut(&key);
            if others.is_some_and(|others| others.remove(&name) && others.is_empty()) {
                self.colliding.remove(&key);
            }
        }
        self.topics.remove(&name);
        self.configs.remove(&ConfigResource::topic(name.as_str()));
        Ok(())
    }

    fn change_topic(
        &mut self,
        id: TopicId,
        record: &'static str,
        change: impl FnOnce(&mut Topic) -> Result<(), ReplayError>,
    ) -> Result<(), ReplayError> {
        let none = || ReplayError::NoTopic { record, topic: id };
        let name = self.names.get(&id).ok_or_else(none)?;
        let topic = self.topics.get_mut(name).ok_or_else(none)?;
        change(Arc::make_mut(topic))
    }

    fn set_config(&mut self, record: &ConfigRecord) {
        let resource =
            ConfigResource { kind: record.resource_type, name: record.resource_name.to_string() };
        let entries = Arc::make_mut(self.configs.entry(resource.clone()).or_default());
        match &record.value {
            Some(value) => {
                entries.insert(record.name.to_string(), value.to_string());
            }
            None => {
                entries.remove(&*record.name);
            }
        }
        if entries.is_empty() {
            self.configs.remove(&resource);
        }
    }

    fn set_feature(&mut self, record: &FeatureLevelRecord) -> Result<(), ReplayError> {
        let (name, level) = (record.name.to_string(), record.feature_level);
        // Some versions of Kafka wrote such records. The level is in the log's control records.
        if name == KRAFT_VERSION_FEATURE {
            return Ok(());
        }
        if name == METADATA_VERSION_FEATURE
            && !(OLDEST_METADATA_VERSION..=METADATA_VERSION).contains(&level)
        {
            return Err(ReplayError::MetadataVersion(level));
        }
        match level {
            0 => self.features.remove(&name),
            level => self.features.insert(name, level),
        };
        Ok(())
    }

    fn set_fenced(&mut self, id: i32, fenced: bool) {
        if let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&id) {
            broker.fenced = fenced;
        }
    }

    fn change_broker(&mut self, change: &BrokerRegistrationChangeRecord) {
        let Some(broker) = Arc::make_mut(&mut self.brokers).get_mut(&change.broker_id) else {
            return;
        };
        match change.fenced {
            1 => broker.fenced = true,
            -1 => broker.fenced = false,
            _ => {}
        }
        broker.in_controlled_shutdown |= change.in_controlled_shutdown == 1;
        if !change.log_dirs.is_empty() {
            broker.log_dirs.clone_from(&change.log_dirs);
        }
        if change.cordoned_log_dirs.is_some() {
            broker.cordoned_log_dirs.clone_from(&change.cordoned_log_dirs);
        }
    }

    /// Clears the eligible leader replicas of a topic, or of all topics if the name is empty.
    fn clear_elr(&mut self, name: &str) {
        let has_elr = |topic: &&Arc<Topic>| topic.partitions.iter().any(partitions::has_elr);
        let wanted = self.topics.values().filter(|topic| name.is_empty() || *topic.name == *name);
        let names: Vec<TopicName> =
            wanted.filter(has_elr).map(|topic| topic.name.clone()).collect();
        for topic in names {
            if let Some(topic) = self.topics.get_mut(&topic) {
                partitions::clear_elr(Arc::make_mut(topic));
            }
        }
    }

    /// The records that turn an empty image into this one: the content of a snapshot.
    pub fn to_records(&self) -> Vec<MetadataRecord> {
        let mut out: Vec<MetadataRecord> = Vec::new();
        out.extend(self.features.iter().map(|(name, level)| {
            let name = name.as_str().into();
            FeatureLevelRecord { name, feature_level: *level, ..Default::default() }.into()
        }));
        out.extend(self.brokers.values().cloned().map(MetadataRecord::from));
        for topic in self.topics.values() {
            let name = topic.name.as_str().into();
            out.push(TopicRecord { name, topic_id: topic.id, ..Default::default() }.into());
            out.extend(topic.partitions.iter().cloned().map(MetadataRecord::from));
        }
        for (resource, entries) in &self.configs {
            out.extend(
                entries
                    .iter()
                    .map(|(name, value)| config_record(resource, name, Some(value)).into()),
            );
        }
        if self.next_producer_id > 0 {
            // As in Kafka's snapshots, no broker: the broker that reserved the last block.
            let next_producer_id = self.next_producer_id;
            let record =
                ProducerIdsRecord { broker_id: -1, next_producer_id, ..Default::default() };
            out.push(record.into());
        }
        out.extend(self.stored.iter().cloned());
        out
    }
}

/// A record that sets a config, or unsets it if there is no value.
pub(super) fn config_record(
    resource: &ConfigResource,
    name: &str,
    value: Option<&str>,
) -> ConfigRecord {
    ConfigRecord {
        resource_type: resource.kind,
        resource_name: resource.name.as_str().into(),
        name: name.into(),
        value: value.map(Into::into),
        ..Default::default()
    }
}

fn has_collisions(name: &TopicName) -> bool {
    name.contains(['.', '_'])
}
