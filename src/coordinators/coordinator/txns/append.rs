//! Appends records to a transaction. The first batch in a partition needs the coordinator's consent
//! (KIP-890).

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::{InTransaction, TransactionCoordinator};
use crate::leadership::{Durable, until_durable};
use crate::topic::CoordinatorTopic;
use klog_base::{ErrorCode, Order as _, TopicPartition, group_by_topic};
use klog_image::verifies_transactions;
use klog_interbroker::Peers;
use klog_txn::TxnVersion;
use klog_wire::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};

/// The defaults of `add.partitions.to.txn.retry.backoff.max.ms` and `….backoff.ms`.
const RETRY_CONCURRENT_FOR: Duration = Duration::from_millis(100);
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// The answer of a transaction's coordinator that is not there yet.
pub type PendingAdmission = Pin<Box<dyn Future<Output = Result<(), ErrorCode>> + Send>>;

/// The answer of a transaction's coordinator to the leader of a partition.
pub enum Admission {
    Decided(Result<(), ErrorCode>),
    /// The coordinator is another broker, or its own record is not durable yet. If that were lost,
    /// the producer could commit the transaction without its records in this partition.
    Pending(PendingAdmission),
}

impl TransactionCoordinator {
    /// Adds partitions to a transaction, or, for older clients, checks that it has them.
    ///
    /// The errors are those of [`TransactionCoordinator::add`] and
    /// [`TransactionCoordinator::verify`].
    pub fn admit(&self, transaction: &InTransaction, partitions: &[TopicPartition]) -> Admission {
        match (self.admit_here(transaction, partitions), &self.peers) {
            (Err(ErrorCode::NotCoordinator), Some(peers)) => {
                let request = to_request(transaction, partitions);
                let topic = CoordinatorTopic::Transactions;
                match topic.leader_for(&self.storage.image(), &transaction.id) {
                    Some(broker) if broker != self.storage.config.node_id => {
                        Admission::Pending(Box::pin(ask(peers.clone(), broker, request)))
                    }
                    _ => Admission::Decided(Err(ErrorCode::CoordinatorNotAvailable)),
                }
            }
            (Err(code), _) => Admission::Decided(Err(code)),
            (Ok(None), _) => Admission::Decided(Ok(())),
            (Ok(durable), _) => Admission::Pending(Box::pin(until_durable(durable))),
        }
    }

    fn admit_here(
        &self,
        transaction: &InTransaction,
        partitions: &[TopicPartition],
    ) -> Result<Durable, ErrorCode> {
        if transaction.version >= TxnVersion::V2 {
            return self.add(transaction, partitions);
        }
        let mut durable = None;
        if verifies_transactions(&self.storage.config, &self.storage.image()) {
            for partition in partitions {
                durable = self.verify(transaction, partition)?;
            }
        }
        Ok(durable)
    }
}

fn to_request(
    transaction: &InTransaction,
    partitions: &[TopicPartition],
) -> AddPartitionsToTxnRequest {
    let mut sorted: Vec<&TopicPartition> = partitions.iter().collect();
    sorted.order();
    let topics = group_by_topic(sorted.into_iter().map(|at| (&at.topic, at.partition.get())));
    let topics = topics.into_iter().map(|(name, partitions)| AddPartitionsToTxnTopic {
        name: name.as_str().into(),
        partitions,
        ..Default::default()
    });
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: transaction.id.clone(),
        producer_id: transaction.producer.id,
        producer_epoch: transaction.producer.epoch,
        verify_only: transaction.version < TxnVersion::V2,
        topics: topics.collect(),
        ..Default::default()
    };
    AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() }
}

/// Asks a coordinator on another broker. A Kafka coordinator answers EndTxn before the markers are
/// written, and refuses the next transaction until then. As in Kafka, the leader asks again for a
/// moment: franz-go waits for 5 s after this error.
async fn ask(
    peers: Arc<Peers>,
    broker: i32,
    request: AddPartitionsToTxnRequest,
) -> Result<(), ErrorCode> {
    let until = Instant::now() + RETRY_CONCURRENT_FOR;
    loop {
        let answer = ask_once(&peers, broker, &request).await;
        if answer != Err(ErrorCode::ConcurrentTransactions) || Instant::now() >= until {
            return answer;
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn ask_once(
    peers: &Peers,
    broker: i32,
    request: &AddPartitionsToTxnRequest,
) -> Result<(), ErrorCode> {
    let response = peers.call(broker, request).await.map_err(|error| {
        tracing::debug!(broker, %error, "could not ask a transaction's coordinator");
        ErrorCode::CoordinatorNotAvailable
    })?;
    let results = response.results_by_transaction.iter().flat_map(|one| &one.topic_results);
    let results = results.flat_map(|topic| &topic.results_by_partition);
    let codes = results.map(|partition| partition.partition_error_code);
    let refused = [response.error_code].into_iter().chain(codes).find(|code| *code != 0);
    refused.map_or(Ok(()), |code| Err(ErrorCode::from_wire(code)))
}
