//! Describes and lists transactions.

use bytestring::ByteString;
use regex::Regex;

use super::TransactionCoordinator;
use crate::leadership::Durable;
use klog_base::{ErrorCode, Order as _};
use klog_txn::Transaction;

/// A transactional id and its state.
pub type ListedTransaction = (ByteString, Transaction);

/// Selects transactions by all given criteria.
#[derive(Debug, Default)]
pub struct TransactionFilter {
    /// Names of states; empty for any state.
    pub states: Vec<ByteString>,
    /// Empty for any producer.
    pub producer_ids: Vec<i64>,
    /// The minimum age in ms; negative for any age.
    pub longer_than_ms: i64,
    /// Has to match the whole id.
    pub pattern: Option<Regex>,
}

impl TransactionFilter {
    fn matches(&self, id: &str, transaction: &Transaction, now_ms: i64) -> bool {
        let has_state = |name: &ByteString| *name == transaction.state.name();
        let is_old_enough = self.longer_than_ms < 0
            || now_ms.saturating_sub(transaction.started_at) > self.longer_than_ms;
        is_old_enough
            && (self.states.is_empty() || self.states.iter().any(has_state))
            && (self.producer_ids.is_empty()
                || self.producer_ids.contains(&transaction.producer_id))
            && self.pattern.as_ref().is_none_or(|pattern| pattern.is_match(id))
    }
}

impl TransactionCoordinator {
    /// Returns the state of a transactional id. The caller waits for [`Durable`] before it answers.
    ///
    /// # Errors
    /// TRANSACTIONAL_ID_NOT_FOUND; as [`TransactionCoordinator::check`].
    pub fn describe(&self, id: &ByteString) -> Result<(Transaction, Durable), ErrorCode> {
        let partition = self.partition(id)?;
        let transaction = partition.find(id).and_then(|found| found.lock().state.clone());
        let transaction = transaction.ok_or(ErrorCode::TransactionalIdNotFound)?;
        Ok((transaction, partition.leadership.until_committed()))
    }

    /// Returns the matching transactions, sorted by id. The caller waits for each [`Durable`] before
    /// it answers.
    ///
    /// # Errors
    /// COORDINATOR_LOAD_IN_PROGRESS until all transactions are loaded.
    pub fn list(
        &self,
        filter: &TransactionFilter,
    ) -> Result<(Vec<ListedTransaction>, Vec<Durable>), ErrorCode> {
        if self.partitions.is_loading() {
            return Err(ErrorCode::CoordinatorLoadInProgress);
        }
        let now = self.storage.now().0;
        let (mut listed, mut durable) = (Vec::<ListedTransaction>::new(), Vec::new());
        for partition in self.partitions.all() {
            let all = partition.all().into_iter();
            let all = all.filter_map(|(id, found)| Some((id, found.lock().state.clone()?)));
            listed.extend(all.filter(|(id, transaction)| filter.matches(id, transaction, now)));
            durable.push(partition.leadership.until_committed());
        }
        listed.order_by(|one, other| one.0.cmp(&other.0));
        Ok((listed, durable))
    }
}
