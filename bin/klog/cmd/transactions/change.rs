//! The JSON line of an aborted transaction.

use serde::Serialize;

/// An aborted transaction; [`klog_console::output::Outcome`] adds `dry_run`. It is named by its
/// transactional id, or by its partition and producer.
#[derive(Default, Serialize)]
pub struct TransactionChange<'a> {
    pub transactional_id: Option<&'a str>,
    pub topic: Option<&'a str>,
    pub partition: Option<i32>,
    pub producer_id: Option<i64>,
    /// The new epoch of a fenced producer, or the epoch of the abort marker.
    pub producer_epoch: Option<i32>,
    /// `abort`.
    pub change: &'static str,
}
