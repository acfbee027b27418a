//! The partition of `__consumer_offsets` or `__transaction_state` to which an id belongs.

/// Assigns group ids and transactional ids to the partitions of a coordinator's topic, as Kafka
/// does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct IdPartitioner {
    count: i32,
}

impl IdPartitioner {
    /// `None` if the topic has no partitions.
    pub(crate) fn new(partitions: usize) -> Option<IdPartitioner> {
        let count = i32::try_from(partitions).ok().filter(|count| *count > 0)?;
        Some(IdPartitioner { count })
    }

    /// Kafka takes the absolute value of the hash, and 0 for `i32::MIN`, which has none.
    pub(crate) fn partition_for(self, id: &str) -> i32 {
        (java_hash(id).wrapping_abs() & i32::MAX) % self.count
    }

    /// Whether klog up to f17d341 stored this id in another partition. A record of such an id in
    /// the right partition is by Kafka or by a newer klog.
    pub(crate) fn differs_in_old_klog(self, id: &str) -> bool {
        let hash = java_hash(id);
        hash < 0 && (hash & i32::MAX) % self.count != self.partition_for(id)
    }
}

/// Java's `String.hashCode`, over UTF-16.
fn java_hash(text: &str) -> i32 {
    text.encode_utf16()
        .fold(0, |hash: i32, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn id_hash_matches_java() {
        for (text, hash) in [
            ("", 0),
            ("a", 97),
            ("billing", -109_829_509),
            ("gr\u{fc}ppe-\u{1f600}", -1_039_948_164),
            ("polygenelubricants", i32::MIN),
        ] {
            assert_eq!(java_hash(text), hash, "{text}");
        }
    }

    #[test]
    fn id_partition_matches_kafka() {
        let partitioner = IdPartitioner::new(50).unwrap();
        for (id, partition) in [
            ("my-group", 12),
            ("orders", 31),
            ("billing", 9),
            ("payments", 13),
            ("polygenelubricants", 0),
        ] {
            assert_eq!(partitioner.partition_for(id), partition, "{id}");
        }
        assert!(partitioner.differs_in_old_klog("orders"));
        assert!(!partitioner.differs_in_old_klog("payments"));
        assert!(IdPartitioner::new(0).is_none());
    }
}
