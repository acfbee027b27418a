//! Partitioners choose the partition of records that name none.

mod murmur2;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use super::record::ProducerRecord;

pub use murmur2::murmur2;

/// The parts of a record that most partitioners use; [`Partitioner::choose_for_record`] gets all.
#[derive(Clone, Copy, Debug)]
pub struct PartitionerInput<'a> {
    pub topic: &'a str,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
}

/// A partitioner's decision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionChoice {
    /// This partition, which must be less than the number of partitions.
    Partition(u32),
    /// The producer's current sticky partition. After `batch.size` bytes the producer changes to
    /// another random partition that has a leader (KIP-480, KIP-794).
    Sticky,
}

/// Chooses partitions. Called from any thread for each record without a partition; must not block.
pub trait Partitioner: Send + Sync + fmt::Debug {
    /// Chooses one of `partitions` partitions (at least 1).
    fn choose(&self, record: PartitionerInput<'_>, partitions: u32) -> PartitionChoice;

    /// Chooses by the whole record, with its headers. The producer calls this method, whose default
    /// calls [`Self::choose`].
    fn choose_for_record(&self, record: &ProducerRecord, partitions: u32) -> PartitionChoice {
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        self.choose(PartitionerInput { topic: record.topic.as_str(), key, value }, partitions)
    }
}

/// Java's default: murmur2 of the key; sticky without a key.
#[derive(Clone, Copy, Debug, Default)]
pub struct DefaultPartitioner;

impl Partitioner for DefaultPartitioner {
    fn choose(&self, record: PartitionerInput<'_>, partitions: u32) -> PartitionChoice {
        match record.key {
            Some(key) => PartitionChoice::Partition((murmur2(key) & 0x7fff_ffff) % partitions),
            None => PartitionChoice::Sticky,
        }
    }
}

/// librdkafka's default, `consistent_random`: CRC-32 of the key; sticky without a key or with an
/// empty one.
#[derive(Clone, Copy, Debug, Default)]
pub struct Crc32Partitioner;

impl Partitioner for Crc32Partitioner {
    fn choose(&self, record: PartitionerInput<'_>, partitions: u32) -> PartitionChoice {
        match record.key {
            Some(key) if !key.is_empty() => {
                PartitionChoice::Partition(crc32fast::hash(key) % partitions)
            }
            _ => PartitionChoice::Sticky,
        }
    }
}

/// Sticky for every record; ignores keys.
#[derive(Clone, Copy, Debug, Default)]
pub struct StickyPartitioner;

impl Partitioner for StickyPartitioner {
    fn choose(&self, _: PartitionerInput<'_>, _: u32) -> PartitionChoice {
        PartitionChoice::Sticky
    }
}

/// Each partition in turn; ignores keys.
#[derive(Debug, Default)]
pub struct RoundRobinPartitioner {
    next: AtomicU32,
}

impl Partitioner for RoundRobinPartitioner {
    fn choose(&self, _: PartitionerInput<'_>, partitions: u32) -> PartitionChoice {
        PartitionChoice::Partition(self.next.fetch_add(1, Ordering::Relaxed) % partitions)
    }
}

/// A random partition for each record; ignores keys.
#[derive(Debug)]
pub struct RandomPartitioner {
    state: AtomicU32,
}

impl RandomPartitioner {
    /// Equal seeds give equal choices.
    pub fn new(seed: u32) -> RandomPartitioner {
        RandomPartitioner { state: AtomicU32::new(seed) }
    }
}

impl Partitioner for RandomPartitioner {
    fn choose(&self, _: PartitionerInput<'_>, partitions: u32) -> PartitionChoice {
        // A mixed Weyl sequence: every call gets another number without a lock.
        let mut x = self.state.fetch_add(0x9e37_79b9, Ordering::Relaxed);
        x = (x ^ (x >> 16)).wrapping_mul(0x85eb_ca6b);
        x = (x ^ (x >> 13)).wrapping_mul(0xc2b2_ae35);
        x ^= x >> 16;
        PartitionChoice::Partition(((u64::from(x) * u64::from(partitions)) >> 32) as u32)
    }
}

/// Finds a partitioner by its `--partitioner` or librdkafka name.
///
/// # Errors
/// The valid names, as text.
pub fn by_name(name: &str) -> Result<Arc<dyn Partitioner>, &'static str> {
    match name {
        "murmur2" | "murmur2_random" => Ok(Arc::new(DefaultPartitioner)),
        "crc32" | "consistent_random" => Ok(Arc::new(Crc32Partitioner)),
        "sticky" => Ok(Arc::new(StickyPartitioner)),
        "round-robin" => Ok(Arc::<RoundRobinPartitioner>::default()),
        "random" => Ok(Arc::new(RandomPartitioner::new(super::random::random_u32()))),
        _ => Err("murmur2, sticky, round-robin, random or crc32"),
    }
}

/// Finds a partitioner by the name of its class in Java's client.
pub(super) fn by_java_class(name: &str) -> Result<Arc<dyn Partitioner>, &'static str> {
    match name {
        "org.apache.kafka.clients.producer.RoundRobinPartitioner" => by_name("round-robin"),
        _ => Err(
            "org.apache.kafka.clients.producer.RoundRobinPartitioner, the only one that klog knows",
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(key: Option<&'static [u8]>) -> PartitionerInput<'static> {
        PartitionerInput { topic: "t", key, value: None }
    }

    fn chosen(partitioner: &dyn Partitioner, key: &'static [u8], partitions: u32) -> u32 {
        match partitioner.choose(record(Some(key)), partitions) {
            PartitionChoice::Partition(index) => index,
            PartitionChoice::Sticky => panic!("the key was ignored"),
        }
    }

    #[test]
    fn keyed_records_get_the_same_partition_as_in_java() {
        // Utils.toPositive(-973932308) % 10 = 1173551340 % 10, and so on.
        assert_eq!(chosen(&DefaultPartitioner, b"21", 10), 0);
        assert_eq!(chosen(&DefaultPartitioner, b"foobar", 1000), 166);
        assert_eq!(DefaultPartitioner.choose(record(None), 10), PartitionChoice::Sticky);
        assert_ne!(DefaultPartitioner.choose(record(Some(b"")), 10), PartitionChoice::Sticky);
    }

    #[test]
    fn crc32_partitioner_matches_librdkafka() {
        // The check value of CRC-32: "123456789" hashes to 0xcbf43926.
        assert_eq!(chosen(&Crc32Partitioner, b"123456789", 1000), 0xcbf4_3926 % 1000);
        assert_eq!(Crc32Partitioner.choose(record(Some(b"")), 7), PartitionChoice::Sticky);
    }

    #[test]
    fn round_robin_and_random_use_all_partitions() {
        let robin = RoundRobinPartitioner::default();
        let got: Vec<u32> = (0..5).map(|_| chosen(&robin, b"same", 3)).collect();
        assert_eq!(got, [0, 1, 2, 0, 1]);
        let random = RandomPartitioner::new(1);
        let mut seen = [0u32; 7];
        for _ in 0..7_000 {
            seen[chosen(&random, b"same", 7) as usize] += 1;
        }
        assert!(seen.iter().all(|n| (800..1200).contains(n)), "{seen:?}");
    }

    #[test]
    fn unknown_partitioner_names_are_refused() {
        assert!(by_name("fnv1a").is_err());
        assert!(by_name("round-robin").is_ok());
        assert!(by_java_class("com.example.Mine").is_err());
    }
}
