//! Looks up single topics, their partitions and their offsets.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicName;
use klog_client::{Admin, ClientError, Isolation, ListedOffset, OffsetSpec, TopicDescription};

/// A topic-partition.
pub type Partition = (TopicName, i32);

/// Offsets by partition.
pub type Offsets = BTreeMap<Partition, ListedOffset>;

/// A failure of [`offsets`].
#[derive(Clone, Debug, thiserror::Error)]
pub enum OffsetsError {
    #[error(transparent)]
    Client(#[from] ClientError),
    #[error("cannot read the offsets of {topic}[{partition}]")]
    Partition {
        topic: TopicName,
        partition: i32,
        #[source]
        cause: ClientError,
    },
}

/// Describes topics.
///
/// # Errors
/// If a topic does not exist.
pub async fn describe(
    admin: &Admin,
    names: &[TopicName],
) -> Result<Vec<TopicDescription>, ClientError> {
    let described = admin.describe_topics(names).await?;
    described.into_iter().map(|(_, topic)| topic).collect()
}

/// The partitions of a topic: those in `only`, or all if it is empty.
///
/// # Errors
/// If the topic or a partition does not exist.
pub async fn partitions_of(
    admin: &Admin,
    topic: &TopicName,
    only: &[i32],
) -> Result<Vec<Partition>, ClientError> {
    let described = describe(admin, std::slice::from_ref(topic)).await?;
    let existing: Vec<i32> =
        described.iter().flat_map(|t| &t.partitions).map(|p| p.partition).collect();
    if let Some(missing) = only.iter().find(|wanted| !existing.contains(wanted)) {
        let (topic, count) = (topic.clone(), existing.len());
        return Err(ClientError::UnknownPartition { topic, partition: *missing, count });
    }
    let is_wanted = |partition: &i32| only.is_empty() || only.contains(partition);
    let wanted = existing.into_iter().filter(is_wanted);
    Ok(wanted.map(|partition| (topic.clone(), partition)).collect())
}

/// Removes partitions that do not exist.
///
/// # Errors
/// If no broker answers.
pub async fn existing(
    admin: &Admin,
    partitions: BTreeSet<Partition>,
) -> Result<Vec<Partition>, ClientError> {
    let topics: BTreeSet<&TopicName> = partitions.iter().map(|(topic, _)| topic).collect();
    let topics: Vec<TopicName> = topics.into_iter().cloned().collect();
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let described = admin.describe_topics(&topics).await?;
    let counts: BTreeMap<TopicName, usize> = described
        .into_iter()
        .filter_map(|(topic, described)| Some((topic, described.ok()?.partitions.len())))
        .collect();
    let exists = |(topic, partition): &Partition| {
        counts.get(topic).is_some_and(|count| (0..*count as i64).contains(&i64::from(*partition)))
    };
    Ok(partitions.into_iter().filter(exists).collect())
}

/// The first offset and the end of each partition. Logs a warning for partitions that cannot be
/// read.
///
/// # Errors
/// If no broker answers.
pub async fn readable_ends(
    admin: &Admin,
    partitions: &[Partition],
) -> Result<(Offsets, Offsets), ClientError> {
    let isolation = Isolation::ReadUncommitted;
    let earliest = readable_offsets(admin, partitions, OffsetSpec::Earliest, isolation).await?;
    let readable: Vec<Partition> = earliest.keys().cloned().collect();
    let latest = readable_offsets(admin, &readable, OffsetSpec::Latest, isolation).await?;
    Ok((earliest, latest))
}

async fn readable_offsets(
    admin: &Admin,
    partitions: &[Partition],
    at: OffsetSpec,
    isolation: Isolation,
) -> Result<Offsets, ClientError> {
    if partitions.is_empty() {
        return Ok(Offsets::new());
    }
    let wanted: Vec<_> = partitions.iter().map(|(topic, p)| (topic.clone(), *p, at)).collect();
    let listed = admin.list_offsets(&wanted, isolation).await?;
    let mut found = Offsets::new();
    for ((topic, partition), offset) in listed {
        match offset {
            Ok(offset) => drop(found.insert((topic, partition), offset)),
            Err(error) => {
                tracing::warn!("cannot read the offsets of {topic}[{partition}]: {error}")
            }
        }
    }
    Ok(found)
}

/// The offset of a position in each partition.
///
/// # Errors
/// If a partition cannot be read.
pub async fn offsets(
    admin: &Admin,
    partitions: &[Partition],
    at: OffsetSpec,
    isolation: Isolation,
) -> Result<Offsets, OffsetsError> {
    if partitions.is_empty() {
        return Ok(Offsets::new());
    }
    let wanted: Vec<_> = partitions.iter().map(|(topic, p)| (topic.clone(), *p, at)).collect();
    let listed = admin.list_offsets(&wanted, isolation).await?;
    let found = listed.into_iter().map(|((topic, partition), found)| match found {
        Ok(found) => Ok(((topic, partition), found)),
        Err(cause) => Err(OffsetsError::Partition { topic, partition, cause }),
    });
    found.collect()
}
