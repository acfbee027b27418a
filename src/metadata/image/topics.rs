//! Decisions about topics: creates and deletes them, and adds partitions.

use std::collections::BTreeSet;

use super::command::{Refused, refuse};
use super::directories::{DirLoad, DirPicker};
use super::image::{ConfigResource, Image, config_record};
use super::placement::Placement;
use super::records::topics::{PartitionRecord, RemoveTopicRecord, TopicRecord};
use super::registrations::is_active;
use super::trash::{self, TrashTime};
use super::{MetadataRecord, tiering};
use klog_base::{ErrorCode, Order as _, TopicId, TopicName};
use klog_config::{REMOTE_STORAGE_ENABLE, RESTORE_FROM};

/// The most partitions that one request may create, as in Kafka. More are a mistake or an attack.
pub const MAX_NEW_PARTITIONS: i32 = 10_000;

/// A request to create a topic.
#[derive(Clone, Debug, Default)]
pub struct NewTopic {
    /// The name, not yet validated.
    pub name: String,
    /// The number of partitions. Ignored if there are `assignments`.
    pub partitions: i32,
    /// The number of replicas. Ignored if there are `assignments`.
    pub replication_factor: i16,
    /// The replicas of each partition number.
    pub assignments: Vec<(i32, Vec<i32>)>,
    /// The configs, already validated.
    pub configs: Vec<(String, String)>,
}

/// A request to add partitions to a topic.
#[derive(Clone, Debug)]
pub struct MorePartitions {
    pub topic: String,
    /// The new number of partitions.
    pub count: i32,
    /// The replicas of each new partition.
    pub assignments: Option<Vec<Vec<i32>>>,
}

/// The id of each topic of a request, and the records for all of them.
type Decided = (Vec<Result<TopicId, Refused>>, Vec<MetadataRecord>);

/// Creates a topic. Fails if the name is in use, collides with another, or is invalid, and if the
/// numbers of partitions or replicas are invalid.
fn create_topic(
    image: &Image,
    topic: &NewTopic,
    id: TopicId,
    dirs: &mut DirPicker,
) -> Result<Vec<MetadataRecord>, Refused> {
    let name = match TopicName::new(&topic.name) {
        Ok(name) => name,
        Err(error) => return refuse(ErrorCode::InvalidTopicException, error.to_string()),
    };
    if image.topic(name.as_str()).is_some() {
        return refuse(ErrorCode::TopicAlreadyExists, format!("topic '{name}' already exists"));
    }
    if let Some(other) = image.colliding_topic(&name) {
        let message =
            format!("topic '{name}' collides with '{other}': '.' and '_' count as the same");
        return refuse(ErrorCode::InvalidTopicException, message);
    }
    let assignments = if topic.assignments.is_empty() {
        place(image, id, 0, topic.partitions, topic.replication_factor)?
    } else {
        check_assignments(image, &topic.assignments)?
    };
    let config =
        |key: &str| topic.configs.iter().find(|(name, _)| name == key).map(|(_, it)| &**it);
    let mut records =
        match (config(REMOTE_STORAGE_ENABLE).is_some_and(tiering::is_true), config(RESTORE_FROM)) {
            (true, source) => {
                tiering::enable(image, (&name, id), source.map(|url| (url, assignments.len())))?
            }
            (false, Some(_)) => {
                let message = format!("{RESTORE_FROM} needs {REMOTE_STORAGE_ENABLE}=true");
                return refuse(ErrorCode::InvalidConfig, message);
            }
            (false, None) => Vec::new(),
        };
    records.push(
        TopicRecord { name: topic.name.as_str().into(), topic_id: id, ..Default::default() }.into(),
    );
    for (at, replicas) in assignments.into_iter().enumerate() {
        records.push(new_partition(image, id, at as i32, replicas, dirs)?.into());
    }
    let resource = ConfigResource::topic(&topic.name);
    records.extend(
        topic
            .configs
            .iter()
            .filter(|(name, _)| name != RESTORE_FROM)
            .map(|(name, value)| config_record(&resource, name, Some(value)).into()),
    );
    Ok(records)
}

/// Creates topics. Fails if no log directory is online.
pub(super) fn create_topics(
    image: &Image,
    topics: &[(NewTopic, TopicId)],
    dirs: &[DirLoad],
) -> Result<Decided, Refused> {
    let mut dirs = DirPicker::new(image, dirs)?;
    let (mut next, mut all) = (image.clone(), Vec::new());
    let mut create = |(topic, id): &(NewTopic, TopicId)| {
        let records = create_topic(&next, topic, *id, &mut dirs)?;
        // Replaying never fails here: the records were made for this image.
        let replayed = records.iter().try_for_each(|record| next.replay(record));
        replayed.or_else(|error| refuse(ErrorCode::UnknownServerError, error.to_string()))?;
        all.extend(records);
        Ok(*id)
    };
    let outcomes = topics.iter().map(&mut create).collect();
    Ok((outcomes, all))
}

/// Replicas on brokers that are down join the in-sync replicas once they have fetched.
fn new_partition(
    image: &Image,
    topic_id: TopicId,
    partition_id: i32,
    replicas: Vec<i32>,
    dirs: &mut DirPicker,
) -> Result<PartitionRecord, Refused> {
    let is_live = |id: &i32| image.broker(*id).is_some_and(is_active);
    let isr: Vec<i32> = replicas.iter().copied().filter(is_live).collect();
    let Some(leader) = isr.first().copied() else {
        let message = format!("none of the brokers {replicas:?} is running");
        return refuse(ErrorCode::InvalidReplicaAssignment, message);
    };
    Ok(PartitionRecord {
        partition_id,
        topic_id,
        isr,
        leader,
        directories: replicas.iter().map(|id| dirs.next(image, *id)).collect(),
        replicas,
        leader_epoch: 0,
        partition_epoch: 0,
        ..Default::default()
    })
}

/// Places the replicas of `count` new partitions, from number `first` on.
fn place(
    image: &Image,
    topic: TopicId,
    first: i32,
    count: i32,
    factor: i16,
) -> Result<Vec<Vec<i32>>, Refused> {
    if !(1..=MAX_NEW_PARTITIONS).contains(&count) {
        let code =
            if count < 1 { ErrorCode::InvalidPartitions } else { ErrorCode::PolicyViolation };
        let message =
            format!("a request can create 1 to {MAX_NEW_PARTITIONS} partitions, not {count}");
        return refuse(code, message);
    }
    // Topic ids are random, so topics start at different brokers.
    let placement = Placement::new(image, usize::from(topic.0[0]));
    let (factor, brokers) = (usize::try_from(factor).unwrap_or(0), placement.brokers());
    if factor == 0 || factor > brokers || !placement.has_live_brokers() {
        let message = format!("replication factor {factor} is not possible with {brokers} brokers");
        return refuse(ErrorCode::InvalidReplicationFactor, message);
    }
    let partitions = first as usize..(first + count) as usize;
    Ok(partitions.map(|partition| placement.replicas(partition, factor)).collect())
}

fn check_assignments(
    image: &Image,
    assignments: &[(i32, Vec<i32>)],
) -> Result<Vec<Vec<i32>>, Refused> {
    let mut sorted = assignments.to_vec();
    sorted.order();
    let width = sorted[0].1.len();
    for (at, (partition, replicas)) in sorted.iter().enumerate() {
        if usize::try_from(*partition) != Ok(at) {
            return refuse(
                ErrorCode::InvalidReplicaAssignment,
                "partitions must be numbered from 0, without gaps or duplicates",
            );
        }
        check_replicas(image, replicas, width)?;
    }
    Ok(sorted.into_iter().map(|(_, replicas)| replicas).collect())
}

pub(super) fn check_replicas(image: &Image, replicas: &[i32], width: usize) -> Result<(), Refused> {
    let distinct: BTreeSet<&i32> = replicas.iter().collect();
    if replicas.is_empty() || distinct.len() != replicas.len() || replicas.len() != width {
        let message = format!(
            "invalid replicas {replicas:?}: every partition needs the same number of different brokers"
        );
        return refuse(ErrorCode::InvalidReplicaAssignment, message);
    }
    match replicas.iter().find(|id| image.broker(**id).is_none()) {
        Some(id) => {
            refuse(ErrorCode::InvalidReplicaAssignment, format!("broker {id} is not registered"))
        }
        None => Ok(()),
    }
}

/// Deletes topics, and puts them into the trash.
pub(super) fn delete_topics(image: &Image, ids: &[TopicId], time: TrashTime) -> Decided {
    let mut records = Vec::new();
    let mut delete = |id: &TopicId| match image.topic_by_id(*id) {
        Some(topic) => {
            records.extend(trash::put(image, topic, time));
            records.push(RemoveTopicRecord { topic_id: *id, ..Default::default() }.into());
            records.extend(tiering::set_discarded(image, *id, true));
            Ok(*id)
        }
        None => refuse(ErrorCode::UnknownTopicId, "the topic does not exist"),
    };
    let outcomes = ids.iter().map(&mut delete).collect();
    (outcomes, records)
}

/// Adds partitions to topics. Fails if no log directory is online.
pub(super) fn create_partitions(
    image: &Image,
    topics: &[MorePartitions],
    dirs: &[DirLoad],
) -> Result<Decided, Refused> {
    let (mut dirs, mut all) = (DirPicker::new(image, dirs)?, Vec::new());
    let mut extend = |more: &MorePartitions| {
        let (id, records) = add_partitions(image, more, &mut dirs)?;
        all.extend(records);
        Ok(id)
    };
    let outcomes = topics.iter().map(&mut extend).collect();
    Ok((outcomes, all))
}

/// Adds partitions to a topic. Fails if the topic does not exist or has `count` or more partitions
/// already, and if the assignments are invalid.
fn add_partitions(
    image: &Image,
    more: &MorePartitions,
    dirs: &mut DirPicker,
) -> Result<(TopicId, Vec<MetadataRecord>), Refused> {
    let (name, count) = (more.topic.as_str(), more.count);
    let Some(topic) = image.topic(name) else {
        return refuse(
            ErrorCode::UnknownTopicOrPartition,
            format!("topic '{name}' does not exist"),
        );
    };
    let current = topic.partitions.len() as i32;
    if count <= current {
        let partitions = if current == 1 { "partition" } else { "partitions" };
        let message =
            format!("topic '{name}' already has {current} {partitions}; the number can only grow");
        return refuse(ErrorCode::InvalidPartitions, message);
    }
    let factor = topic.partitions.first().map_or(1, |partition| partition.replicas.len());
    let replicas = match &more.assignments {
        None => place(image, topic.id, current, count - current, factor as i16)?,
        Some(given) => {
            if given.len() as i32 != count - current {
                let message =
                    format!("{} assignments for {} new partitions", given.len(), count - current);
                return refuse(ErrorCode::InvalidReplicaAssignment, message);
            }
            given.iter().try_for_each(|replicas| check_replicas(image, replicas, factor))?;
            given.clone()
        }
    };
    replicas.iter().try_for_each(|replicas| tiering::check_hosts(image, topic.id, replicas))?;
    let numbered = (current..).zip(replicas);
    let record = |(at, replicas)| {
        new_partition(image, topic.id, at, replicas, dirs).map(MetadataRecord::from)
    };
    Ok((topic.id, numbered.map(record).collect::<Result<_, _>>()?))
}
