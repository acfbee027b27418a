//! The second tier, `tests/run --ci`: klog with the clients of other projects, and beside Apache Kafka.
//!
//! `KLOG_TEST_BROKER=kafka` runs the same tests against Apache Kafka 4.4.0, to show that they only
//! ask for Kafka's own behaviour. `klog_only` marks the exceptions. `tests/peers/get` fetches the
//! clients; a missing client fails its tests. The campaign `kafka` runs the ignored tests.

/// The folders with the slowest tests. Tests start in the order of their names, so these go first,
/// and no processor waits for one of them at the end.
#[path = "."]
mod ahead {
    pub mod clients;
    pub mod cluster;
    pub mod cost;
    pub mod debian;
    pub mod groups;
    pub mod memory;
    pub mod mirror;
    pub mod operators;
    pub mod pages;
    pub mod storage;
    pub mod takeover;
    pub mod tiered;
    pub mod transactions;
}
mod bad_input;
mod fuzz;
mod managed;
mod parity;
mod schemas;
mod security;
mod simulation;

use ahead::*;
