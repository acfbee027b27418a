//! ListTransactions (key 66), v0 to v2. The transactional ids of this coordinator (KIP-664). v1: a
//! filter by duration (KIP-994); v2: a regular expression (KIP-1152).

use bytestring::ByteString;
use regex::RegexBuilder;

use crate::apis::common::durable_reply::once_durable;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::LIST_TRANSACTION;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{ListedTransaction, TransactionFilter};
use klog_dispatch::Call;
use klog_txn::TxnState;
use klog_wire::Fields as _;
use klog_wire::list_transactions::{
    ListTransactionsRequest, ListTransactionsResponse, TransactionState,
};

/// The memory limit for a client's compiled expression.
const MAX_PATTERN_BYTES: usize = 1 << 20;

pub fn handle(call: Call<ListTransactionsRequest>) -> Reply<ListTransactionsResponse> {
    let Call { node, request, .. } = call;
    let pattern = request.transactional_id_pattern.filter(|pattern| !pattern.is_empty());
    let whole = pattern.map(|pattern| format!("^(?:{pattern})$"));
    let compiled = whole
        .map(|whole| RegexBuilder::new(&whole).size_limit(MAX_PATTERN_BYTES).build())
        .transpose();
    let Ok(pattern) = compiled else {
        return Reply::ready(failed(ErrorCode::InvalidRegularExpression));
    };
    let unknown = |name: &&ByteString| !TxnState::is_name(name);
    let unknown_state_filters = request.state_filters.iter().filter(unknown).cloned().collect();
    let wanted = TransactionFilter {
        states: request.state_filters,
        producer_ids: request.producer_id_filters,
        longer_than_ms: request.duration_filter,
        pattern,
    };
    match node.transactions.list(&wanted) {
        Ok((listed, durable)) => {
            let response = ListTransactionsResponse {
                unknown_state_filters,
                transaction_states: listed.into_iter().map(state).collect(),
                ..Default::default()
            };
            once_durable(durable.into_iter().flatten(), response, |_, code| failed(code))
        }
        Err(code) => Reply::ready(failed(code)),
    }
}

fn state((transactional_id, known): ListedTransaction) -> TransactionState {
    TransactionState {
        transactional_id,
        producer_id: known.producer_id,
        transaction_state: ByteString::from_static(known.state.name()),
        ..Default::default()
    }
}

fn failed(code: ErrorCode) -> ListTransactionsResponse {
    ListTransactionsResponse::failed(code)
}

impl Guarded for ListTransactionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ListTransactionsResponse> {
        let access = access.clone();
        Checked::partly(move |response: &mut ListTransactionsResponse| {
            let is_seen = |id: &str| access.permits(LIST_TRANSACTION, id);
            response.transaction_states.retain(|one| is_seen(&one.transactional_id));
        })
    }
}
