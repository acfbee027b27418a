//! Lists transactional ids: ListTransactions to every broker (KIP-664), filtered by duration
//! (KIP-994) or pattern (KIP-1152).

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::super::error::ClientError;
use super::super::super::handle::Purpose;
use super::super::text_enum::text_enum;
use super::super::{Admin, refuse_filters};
use klog_wire::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};

/// First version of ListTransactions with a filter by duration.
const WITH_DURATION: i16 = 1;
/// First version of ListTransactions with a filter by pattern.
const WITH_PATTERN: i16 = 2;

text_enum! {
    /// The state of a transactional id.
    TransactionState {
        /// No transaction yet.
        Empty = "Empty",
        /// A transaction is open.
        Ongoing = "Ongoing",
        /// Committing: markers are being written.
        PrepareCommit = "PrepareCommit",
        /// Aborting: markers are being written.
        PrepareAbort = "PrepareAbort",
        /// The last transaction was committed.
        CompleteCommit = "CompleteCommit",
        /// The last transaction was aborted.
        CompleteAbort = "CompleteAbort",
        /// The id has expired and is about to be removed.
        Dead = "Dead",
        /// The producer is being fenced.
        PrepareEpochFence = "PrepareEpochFence",
    }
}

/// A filter for [`Admin::list_transactions`]. The default matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TransactionFilter {
    /// Only ids in one of these states.
    pub states: Vec<TransactionState>,
    /// Only ids with one of these producer ids.
    pub producer_ids: Vec<i64>,
    /// Only ids whose last transaction started longer ago. It may have ended since.
    pub older_than: Option<Duration>,
    /// Only ids that match this RE2 pattern completely.
    pub pattern: Option<String>,
}

/// A short description of a transactional id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TransactionListing {
    pub transactional_id: String,
    /// The coordinator's `node.id`.
    pub coordinator: i32,
    pub producer_id: i64,
    pub state: TransactionState,
}

impl Admin {
    /// Lists the transactional ids of all coordinators that match the filter, sorted.
    ///
    /// # Errors
    /// If a broker does not answer or refuses after retries within `api_timeout`.
    /// UNSUPPORTED_VERSION if the broker does not support the filter; INVALID_REGULAR_EXPRESSION.
    pub async fn list_transactions(
        &self,
        filter: &TransactionFilter,
    ) -> Result<Vec<TransactionListing>, ClientError> {
        let millis = |age: Duration| i64::try_from(age.as_millis()).unwrap_or(i64::MAX);
        let request = ListTransactionsRequest {
            state_filters: filter.states.iter().map(|state| state.as_str().into()).collect(),
            producer_id_filters: filter.producer_ids.clone(),
            duration_filter: filter.older_than.map_or(-1, millis),
            transactional_id_pattern: filter.pattern.as_deref().map(Into::into),
            ..ListTransactionsRequest::default()
        };
        let responses =
            self.call_every_broker(|broker| self.transactions_of(broker, &request)).await?;
        // While a coordinator moves, two brokers may list an id.
        let mut out: BTreeMap<String, TransactionListing> = BTreeMap::new();
        for (coordinator, response) in responses {
            for listed in response.transaction_states {
                let transactional_id = listed.transactional_id.to_string();
                let listing = TransactionListing {
                    transactional_id: transactional_id.clone(),
                    coordinator,
                    producer_id: listed.producer_id,
                    state: TransactionState::from_broker(&listed.transaction_state),
                };
                out.insert(transactional_id, listing);
            }
        }
        Ok(out.into_values().collect())
    }

    async fn transactions_of(
        &self,
        broker: i32,
        request: &ListTransactionsRequest,
    ) -> Result<ListTransactionsResponse, ClientError> {
        let connection = self.client.broker(broker, Purpose::General).await?;
        let version = connection.version::<ListTransactionsRequest>()?;
        let what = || format!("transactions of broker {broker}");
        let by_duration = (request.duration_filter >= 0, WITH_DURATION);
        let by_pattern = (request.transactional_id_pattern.is_some(), WITH_PATTERN);
        refuse_filters(version, [by_duration, by_pattern], what)?;
        let response = connection.call(request, self.client.config().request_timeout).await?;
        ClientError::check(response.error_code, None, what)?;
        Ok(response)
    }
}
