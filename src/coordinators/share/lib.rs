//! The delivery of records to share groups (KIP-932), as pure state machines: no clock, no log, no
//! socket.
//!
//! The leader of a partition keeps a [`Delivery`] for each group, which knows who holds which record.
//! The share coordinator keeps the part of it that outlasts the leader, a [`ShareState`], in Kafka's
//! records of `__share_group_state`.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod acknowledgements;
mod delivery;
#[cfg(test)]
mod delivery_tests;
#[cfg(test)]
mod random_tests;
mod records;
mod runs;
mod state;

pub use acknowledgements::{AckRange, AckType, ack_ranges};
pub use delivery::{Acquired, DeadLetters, Delivery, DeliveryRules, Demand, LogBatch};
pub use records::{StateRecord, StateRecordError, stored};
pub use state::{ShareKey, ShareState, StateRange, StateUpdate};
