//! Finds hanging transactions: open in a partition, but unknown to their coordinator.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::super::super::error::ClientError;
use super::super::Admin;
use super::super::partitions::ActiveProducer;
use super::{TransactionDescription, TransactionFilter};
use klog_base::{ErrorCode, Millis, TopicName};

/// Most partitions or producers in one request.
const AT_ONCE: usize = 500;

/// A transaction that is open in a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpenTransaction {
    pub topic: TopicName,
    pub partition: i32,
    /// The transaction's producer. `transaction_start` is its first offset.
    pub producer: ActiveProducer,
}

impl Admin {
    /// Lists transactions that are open in these partitions, with no record since `idle_since`.
    /// Asks `broker` for the state of its replicas; `None` asks the leaders.
    ///
    /// # Errors
    /// If a broker does not answer or refuses.
    pub async fn open_transactions(
        &self,
        partitions: &[(TopicName, i32)],
        broker: Option<i32>,
        idle_since: Millis,
    ) -> Result<Vec<OpenTransaction>, ClientError> {
        let mut out = Vec::new();
        for some in partitions.chunks(AT_ONCE) {
            for ((topic, partition), producers) in self.describe_producers_at(broker, some).await? {
                let open = producers?.into_iter().filter(|producer| {
                    producer.transaction_start.is_some() && producer.last_timestamp < idle_since.0
                });
                out.extend(open.map(|producer| OpenTransaction {
                    topic: topic.clone(),
                    partition,
                    producer,
                }));
            }
        }
        Ok(out)
    }

    /// Returns those of the open transactions that hang: no transactional id has the producer, or
    /// its transaction does not include the partition. Kafka's tool uses the same rule. Only pass
    /// transactions that are open for longer than the largest transaction timeout. For younger
    /// ones, the coordinator and the partition may not agree yet.
    ///
    /// # Errors
    /// If a broker does not answer or refuses.
    pub async fn hanging_transactions(
        &self,
        open: Vec<OpenTransaction>,
    ) -> Result<Vec<OpenTransaction>, ClientError> {
        let producers: BTreeSet<i64> = open.iter().map(|one| one.producer.producer_id).collect();
        let producers: Vec<i64> = producers.into_iter().collect();
        let mut ids: BTreeMap<i64, String> = BTreeMap::new();
        for some in producers.chunks(AT_ONCE) {
            let filter =
                TransactionFilter { producer_ids: some.to_vec(), ..TransactionFilter::default() };
            let listed = self.list_transactions(&filter).await?;
            ids.extend(listed.into_iter().map(|one| (one.producer_id, one.transactional_id)));
        }
        let names: Vec<String> = ids.values().cloned().collect();
        let mut known: BTreeMap<String, TransactionDescription> = BTreeMap::new();
        for (id, result) in self.describe_transactions(&names).await {
            match result {
                Ok(result) => drop(known.insert(id, result)),
                Err(cause) if cause.code() == Some(ErrorCode::TransactionalIdNotFound) => {}
                Err(cause) => return Err(cause),
            }
        }
        let reached = |one: &OpenTransaction| -> Option<&[(TopicName, i32)]> {
            let id = ids.get(&one.producer.producer_id)?;
            Some(&known.get(id)?.partitions)
        };
        Ok(open.into_iter().filter(|one| hangs(one, reached(one))).collect())
    }
}

/// Whether no coordinator will write the transaction's marker. `reached`: the partitions that still
/// need one, according to the coordinator.
fn hangs(open: &OpenTransaction, reached: Option<&[(TopicName, i32)]>) -> bool {
    let here = |(topic, partition): &(TopicName, i32)| {
        (topic, *partition) == (&open.topic, open.partition)
    };
    !reached.is_some_and(|reached| reached.iter().any(here))
}

impl OpenTransaction {
    /// Time since the transaction's last record.
    pub fn idle_for(&self, now: Millis) -> Duration {
        let idle = now.0.saturating_sub(self.producer.last_timestamp);
        Duration::from_millis(u64::try_from(idle).unwrap_or(0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_without_a_pending_marker_hangs() {
        let topic = TopicName::new("t").unwrap();
        let producer = ActiveProducer {
            producer_id: 7,
            producer_epoch: 0,
            last_sequence: 0,
            last_timestamp: 1000,
            coordinator_epoch: None,
            transaction_start: Some(5),
        };
        let open = OpenTransaction { topic: topic.clone(), partition: 1, producer };
        assert!(hangs(&open, None));
        assert!(hangs(&open, Some(&[])));
        assert!(hangs(&open, Some(&[(topic.clone(), 0)])));
        assert!(!hangs(&open, Some(&[(topic.clone(), 0), (topic, 1)])));
        assert_eq!(open.idle_for(Millis(1500)), Duration::from_millis(500));
        assert_eq!(open.idle_for(Millis(500)), Duration::ZERO);
    }
}
