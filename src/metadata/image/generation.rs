//! Forks of a cluster's history. After `klog cluster recover` or a restore, two branches may have the
//! same cluster id, node ids, epochs and offsets. So each fork gets a name, and moves the counters
//! that logs, clients and the bucket remember.
//!
//! The first generation is the cluster id, and has no record. Later ones are stored like an entry of
//! the trash: as the configs of a topic with an invalid name.
//!
//! Raft's messages carry no generation: `klog cluster recover` raises the quorum's epoch far beyond
//! that of the old branch instead.

use super::MetadataRecord;
use super::configs::change_configs;
use super::image::{ConfigResource, Image};
use super::records::cluster::ProducerIdsRecord;
use super::records::nodes::RegisterBrokerRecord;
use super::records::topics::PartitionRecord;
use super::registrations::{self, BrokerChange};
use klog_base::{Millis, Protection, TopicId};

const RESOURCE: &str = "klog-generation:";

/// The counters follow the clock, so that a second restore of one backup also passes the first. These
/// steps cover a clock that is behind.
const PRODUCER_ID_STEP: i64 = 1 << 32;
const EPOCH_STEP: i32 = 100_000;
/// One block of ids. The ids stay below 2^53, which JSON's readers can hold.
const PRODUCER_IDS_PER_MS: i64 = 1000;
/// Leader epochs count the seconds since 2026, which lasts for 34 years.
const EPOCHS_BEGIN_S: i64 = 1_767_225_600;
const HIGHEST_EPOCH_BY_CLOCK: i64 = 1 << 30;

/// A branch of the cluster's history that began with a fork.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Generation {
    pub id: TopicId,
    /// Zero for the first generation.
    pub parent: TopicId,
    pub forked_at: Millis,
    /// The parent's metadata log is this branch's before this offset.
    pub offset: i64,
    /// The quorum's epoch at the fork.
    pub epoch: i32,
    /// Differs from the parent's in a copy that is a cluster of its own.
    pub cluster_id: String,
}

/// The facts that the active controller adds to a fork.
#[derive(Clone, Debug)]
pub struct Fork {
    /// The new generation, without its parent.
    pub generation: Generation,
    /// A single node has no other branch to meet, and its logs are as old as its metadata.
    pub is_single_node: bool,
    /// The cluster is a copy that may run beside the original.
    pub is_copy: bool,
}

impl Image {
    /// `None` in the first generation.
    pub fn generation(&self) -> Option<Generation> {
        let fields = self.configs(&ConfigResource::topic(RESOURCE))?;
        let number = |key: &str| fields.get(key)?.parse::<i64>().ok();
        Some(Generation {
            id: TopicId::parse(fields.get("id")?)?,
            parent: TopicId::parse(fields.get("parent")?)?,
            forked_at: Millis(number("forked.ms")?),
            offset: number("offset")?,
            epoch: number("epoch")?.try_into().ok()?,
            cluster_id: fields.get("cluster.id")?.clone(),
        })
    }

    /// The id of [`Image::generation`]; zero in the first one.
    pub fn generation_id(&self) -> TopicId {
        self.generation().map_or(TopicId::ZERO, |generation| generation.id)
    }
}

impl Fork {
    /// The records that begin the generation. One epoch of the quorum has at most one fork.
    pub fn records(&self, image: &Image) -> Vec<MetadataRecord> {
        let Generation { id, forked_at, offset, epoch, ref cluster_id, .. } = self.generation;
        let parent = image.generation();
        if parent.as_ref().is_some_and(|parent| parent.epoch == epoch) {
            return Vec::new();
        }
        let mut records = super::tiering::note_fork(image, forked_at);
        if !Protection::Counters.is_off() {
            records.push(skip_producer_ids(image, forked_at));
        }
        if self.is_single_node {
            return records;
        }
        let fields = [
            ("id", id.to_string()),
            ("parent", image.generation_id().to_string()),
            ("forked.ms", forked_at.0.to_string()),
            ("offset", offset.to_string()),
            ("epoch", epoch.to_string()),
            ("cluster.id", cluster_id.clone()),
        ];
        let fields = fields.map(|(key, value)| (key.to_owned(), Some(value)));
        records.extend(change_configs(image, &ConfigResource::topic(RESOURCE), &fields));
        if !Protection::Counters.is_off() {
            let partitions = image.topics().flat_map(|topic| &topic.partitions);
            records.extend(partitions.map(|partition| skip_epochs(partition, forked_at)));
        }
        if self.is_copy && parent.is_none_or(|parent| parent.cluster_id != *cluster_id) {
            forget_addresses(image, &mut records);
        }
        records
    }
}

fn skip_producer_ids(image: &Image, now: Millis) -> MetadataRecord {
    let stepped = image.next_producer_id().saturating_add(PRODUCER_ID_STEP);
    let next_producer_id = stepped.max(now.0.saturating_mul(PRODUCER_IDS_PER_MS));
    ProducerIdsRecord { broker_id: -1, next_producer_id, ..Default::default() }.into()
}

fn skip_epochs(partition: &PartitionRecord, now: Millis) -> MetadataRecord {
    let by_clock = (now.0 / 1000 - EPOCHS_BEGIN_S).clamp(0, HIGHEST_EPOCH_BY_CLOCK) as i32;
    let skip = |epoch: i32| epoch.saturating_add(EPOCH_STEP).max(by_clock);
    let (leader_epoch, partition_epoch) =
        (skip(partition.leader_epoch), skip(partition.partition_epoch));
    PartitionRecord { leader_epoch, partition_epoch, ..partition.clone() }.into()
}

/// Fences all brokers and removes their addresses, which are those of the original cluster.
fn forget_addresses(image: &Image, records: &mut Vec<MetadataRecord>) {
    let (mut next, mut replayed) = (image.clone(), 0);
    for broker in image.brokers() {
        for record in &records[replayed..] {
            let _ = next.replay(record); // appending them reports what is wrong
        }
        replayed = records.len();
        let id = (broker.broker_id, broker.broker_epoch);
        records.extend(registrations::change(&next, id, &BrokerChange::Fence).unwrap_or_default());
        let nowhere =
            RegisterBrokerRecord { end_points: Vec::new(), fenced: true, ..broker.clone() };
        records.push(nowhere.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::nodes::BrokerEndpoint;
    use crate::records::topics::TopicRecord;

    const NOW_MS: i64 = 1_800_000_000_000;

    fn replayed(mut image: Image, records: Vec<MetadataRecord>) -> Image {
        records.iter().for_each(|record| image.replay(record).unwrap());
        image
    }

    fn backup() -> Image {
        let (topic_id, end_points) = (TopicId([1; 16]), vec![BrokerEndpoint::default()]);
        let (replicas, isr) = (vec![1], vec![1]);
        let records = vec![
            RegisterBrokerRecord { broker_id: 1, fenced: false, end_points, ..Default::default() }
                .into(),
            TopicRecord { name: "t".into(), topic_id, ..Default::default() }.into(),
            PartitionRecord {
                topic_id,
                partition_id: 0,
                replicas,
                isr,
                leader: 1,
                ..Default::default()
            }
            .into(),
        ];
        replayed(Image::default(), records)
    }

    fn fork(epoch: i32, now_ms: i64) -> Fork {
        let generation = Generation {
            id: TopicId([epoch as u8; 16]),
            parent: TopicId::ZERO,
            forked_at: Millis(now_ms),
            offset: 3,
            epoch,
            cluster_id: "c".into(),
        };
        Fork { generation, is_single_node: false, is_copy: false }
    }

    fn forked(image: Image, fork: &Fork) -> Image {
        let records = fork.records(&image);
        replayed(image, records)
    }

    fn counters(image: &Image) -> (i64, i32) {
        (image.next_producer_id(), image.topic("t").unwrap().partitions[0].leader_epoch)
    }

    #[test]
    fn second_restore_of_a_backup_passes_the_counters_of_the_first() {
        let first = counters(&forked(backup(), &fork(5, NOW_MS)));
        let second = counters(&forked(backup(), &fork(5, NOW_MS + 60_000)));
        assert!(second.0 >= first.0 + 1_000_000 && second.1 >= first.1 + 60, "{second:?}");
        let without_clock = counters(&forked(backup(), &fork(5, 0)));
        assert_eq!(without_clock, (PRODUCER_ID_STEP, counters(&backup()).1 + EPOCH_STEP));
    }

    #[test]
    fn generation_knows_its_parent_and_an_epoch_forks_once() {
        let child = forked(backup(), &fork(5, NOW_MS));
        assert_eq!(child.generation(), Some(fork(5, NOW_MS).generation));
        assert_eq!(fork(5, NOW_MS + 1).records(&child), []);
        let grandchild = forked(child.clone(), &fork(6, NOW_MS));
        assert_eq!(grandchild.generation().unwrap().parent, child.generation_id());
    }

    #[test]
    fn copy_forgets_the_addresses_of_the_original_once() {
        let copy = forked(backup(), &Fork { is_copy: true, ..fork(5, NOW_MS) });
        let broker = copy.broker(1).unwrap();
        assert!(broker.fenced && broker.end_points.is_empty());
        assert_eq!(copy.topic("t").unwrap().partitions[0].leader, -1);
        let running = replayed(copy, vec![backup().broker(1).unwrap().clone().into()]);
        let moved = forked(running, &Fork { is_copy: true, ..fork(6, NOW_MS) });
        assert_eq!(moved.broker(1), backup().broker(1));
    }
}
