//! Describes transactions: DescribeTransactions to their coordinators.

use std::time::Duration;

use super::super::super::coordinator::CoordinatorType;
use super::super::super::error::ClientError;
use super::super::Admin;
use super::{PerId, TransactionState};
use klog_base::{Millis, Order as _, TopicName};
use klog_wire::describe_transactions::{self as wire, DescribeTransactionsRequest};

/// A transactional id with its open or last transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionDescription {
    pub transactional_id: String,
    /// The coordinator's `node.id`.
    pub coordinator: i32,
    pub state: TransactionState,
    pub producer_id: i64,
    /// Producers with lower epochs are fenced.
    pub producer_epoch: i16,
    /// `transaction.timeout.ms` of the producer.
    pub timeout: Duration,
    /// Start of the open transaction.
    pub started_at: Option<Millis>,
    /// Partitions in which the transaction still needs a marker, sorted.
    pub partitions: Vec<(TopicName, i32)>,
}

impl Admin {
    /// Describes these transactional ids; the results are in the order of `ids`.
    ///
    /// # Errors
    /// Per id the coordinator's error. TRANSACTIONAL_ID_NOT_FOUND if the id does not exist.
    pub async fn describe_transactions(&self, ids: &[String]) -> PerId<TransactionDescription> {
        let timeout = self.client.config().request_timeout;
        self.call_coordinators(
            CoordinatorType::Transaction,
            ids,
            |connection, node, ids| async move {
                let request = DescribeTransactionsRequest {
                    transactional_ids: ids.iter().map(|id| id.as_str().into()).collect(),
                    ..DescribeTransactionsRequest::default()
                };
                let response = connection.call(&request, timeout).await?;
                Ok(response
                    .transaction_states
                    .into_iter()
                    .map(|transaction| description(node, transaction))
                    .collect())
            },
        )
        .await
    }
}

fn description(
    coordinator: i32,
    transaction: wire::TransactionState,
) -> (String, Result<TransactionDescription, ClientError>) {
    let id = transaction.transactional_id.to_string();
    if let Err(cause) = CoordinatorType::Transaction.check(&id, transaction.error_code, None) {
        return (id, Err(cause));
    }
    let mut partitions = Vec::new();
    for topic in transaction.topics {
        let Ok(name) = TopicName::new(&topic.topic) else { continue };
        partitions.extend(topic.partitions.into_iter().map(|partition| (name.clone(), partition)));
    }
    partitions.order();
    let described = TransactionDescription {
        transactional_id: id.clone(),
        coordinator,
        state: TransactionState::from_broker(&transaction.transaction_state),
        producer_id: transaction.producer_id,
        producer_epoch: transaction.producer_epoch,
        timeout: Duration::from_millis(transaction.transaction_timeout_ms.try_into().unwrap_or(0)),
        started_at: Some(Millis(transaction.transaction_start_time_ms)).filter(|at| at.0 >= 0),
        partitions,
    };
    (id, Ok(described))
}
