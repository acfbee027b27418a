//! Producer state: the last batches and the open transaction of each producer (KIP-98, KIP-890).
//!
//! [`ProducerStates`] decides whether a batch is the next one, a duplicate, or fenced. Snapshots
//! keep the states over a restart; [`replay`] rebuilds them from the batches.

mod replay;
pub(crate) mod snapshot;
mod state;
mod transactions;
mod unsettled_markers;
mod verification_guard;

pub use super::scan::TxnMarker;
pub use snapshot::{
    SnapshotEntry, SnapshotError, entries as snapshot_entries, read as read_producer_snapshot,
    write as write_producer_snapshot,
};
pub(crate) use state::first_offset;
pub use state::{BatchMetadata, ProducerStateEntry, ProducerStates};
pub use transactions::EndTxn;
#[cfg(test)]
pub(super) use transactions::tests as transaction_tests;
pub(crate) use unsettled_markers::UnsettledMarkers;
pub(crate) use verification_guard::VerificationStates;
pub use verification_guard::{Verification, VerificationGuard};
