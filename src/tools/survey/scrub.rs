//! Compares the records of the replicas of a partition, by their checksums.

use std::time::{Duration, Instant};

use klog_base::{ErrorCode, TopicName};
use klog_client::{
    Admin, BatchChecksum, ClientError, ConfigResource, Isolation, OffsetSpec, PartitionDescription,
    ReplicaBatches,
};
use serde::Serialize;

/// A replica may need so long to get what its leader has committed.
const PATIENCE: Duration = Duration::from_secs(30);

/// A replica with a problem.
#[derive(Serialize)]
pub struct Finding {
    pub topic: String,
    pub partition: i32,
    pub broker: i32,
    /// The first offset with this problem.
    pub offset: i64,
    pub problem: String,
}

/// Compacted topics may differ between replicas.
pub async fn is_compacted(admin: &Admin, topic: &TopicName) -> bool {
    let resource = ConfigResource::Topic(topic.to_string());
    // A user without the right to see configs gets a comparison.
    let described = admin.describe_configs(&[resource], false).await.unwrap_or_default();
    let mut configs = described.into_iter().filter_map(|(_, configs)| configs.ok()).flatten();
    let policy = configs.find(|config| config.name == "cleanup.policy");
    policy.and_then(|policy| policy.value).is_some_and(|policy| policy.contains("compact"))
}

/// Reads a partition from all replicas, a few megabytes at a time. `show` gets the offset of each
/// read.
///
/// # Errors
/// If the partition's offsets are unknown.
pub async fn partition(
    admin: &Admin,
    topic: &TopicName,
    partition: &PartitionDescription,
    is_compacted: bool,
    show: impl Fn(i64),
) -> Result<Vec<Finding>, ClientError> {
    let number = partition.partition;
    let finding = |broker, offset, problem: String| Finding {
        topic: topic.to_string(),
        partition: number,
        broker,
        offset,
        problem,
    };
    let Some(leader) = partition.leader else {
        let first = partition.replicas.first().copied().unwrap_or(-1);
        return Ok(vec![finding(first, 0, "the partition has no leader".to_owned())]);
    };
    let mut found = Vec::new();
    let mut others = partition.replicas.clone();
    others.retain(|id| *id != leader && !partition.offline.contains(id));
    let offline = partition.offline.iter().filter(|id| **id != leader);
    found.extend(offline.map(|id| finding(*id, 0, "the replica is offline".to_owned())));

    let offset = async |spec| {
        let wanted = [(topic.clone(), number, spec)];
        let listed = admin.list_offsets(&wanted, Isolation::ReadUncommitted).await?;
        let found = listed.into_iter().next().map(|(_, at)| at).transpose()?;
        Ok::<_, ClientError>(found.and_then(|at| at.offset))
    };
    let mut from = offset(OffsetSpec::Earliest).await?.unwrap_or(0);
    // A read at the end would wait for records.
    if offset(OffsetSpec::Latest).await? == Some(from) {
        return Ok(found);
    }
    let mut end = None;
    loop {
        show(from);
        let read = match admin.batches_of_replica(leader, topic, number, from).await {
            Ok(read) => read,
            Err(error) => {
                found.push(finding(leader, from, problem(&error)));
                return Ok(found);
            }
        };
        let end = *end.get_or_insert(read.high_watermark);
        let Some(last) = read.batches.last() else { return Ok(found) };
        let up_to = last.last_offset + 1;
        let mut same = Vec::new();
        for other in others {
            match read_range(admin, (other, topic, number), from..up_to).await {
                Err(error) => found.push(finding(other, from, problem(&error))),
                Ok(None) => found.push(finding(other, from, "the replica is behind".to_owned())),
                Ok(Some(theirs)) => match first_difference(&read.batches, &theirs) {
                    Some(offset) if !is_compacted => {
                        let problem = format!("other records than on broker {leader}");
                        found.push(finding(other, offset, problem));
                    }
                    _ => same.push(other),
                },
            }
        }
        others = same;
        from = up_to;
        if from >= end {
            return Ok(found);
        }
    }
}

/// The batches of a replica in a range of offsets; `None` if it does not get them in time.
async fn read_range(
    admin: &Admin,
    (broker, topic, partition): (i32, &TopicName, i32),
    range: std::ops::Range<i64>,
) -> Result<Option<Vec<BatchChecksum>>, ClientError> {
    let (mut all, mut from, begun) = (Vec::new(), range.start, Instant::now());
    while from < range.end {
        let read = admin.batches_of_replica(broker, topic, partition, from).await?;
        let ReplicaBatches { batches, .. } = read;
        match batches.last() {
            Some(last) => from = last.last_offset + 1,
            None if begun.elapsed() > PATIENCE => return Ok(None),
            None => {}
        }
        all.extend(batches.into_iter().filter(|batch| batch.first_offset < range.end));
    }
    Ok(Some(all))
}

fn first_difference(one: &[BatchChecksum], other: &[BatchChecksum]) -> Option<i64> {
    let same = one.iter().zip(other).take_while(|(a, b)| a == b).count();
    let next = [one.get(same), other.get(same)];
    next.into_iter().flatten().map(|batch| batch.first_offset).min()
}

fn problem(error: &ClientError) -> String {
    match error.code() {
        Some(ErrorCode::CorruptMessage) => "a record does not match its checksum".to_owned(),
        Some(ErrorCode::KafkaStorageError) => "damaged, or its disk failed".to_owned(),
        _ => error.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_difference_is_the_lowest_offset_that_only_one_replica_has() {
        let batch = |first_offset, checksum| BatchChecksum {
            first_offset,
            last_offset: first_offset + 9,
            checksum,
        };
        let whole = [batch(0, 7), batch(10, 8), batch(20, 9)];
        assert_eq!(first_difference(&whole, &whole), None);
        assert_eq!(first_difference(&whole, &whole[..2]), Some(20));
        assert_eq!(first_difference(&whole[..2], &whole), Some(20));
        assert_eq!(first_difference(&whole, &[batch(0, 7), batch(10, 1)]), Some(10));
        assert_eq!(first_difference(&[whole[0], whole[2]], &whole), Some(10));
    }
}
