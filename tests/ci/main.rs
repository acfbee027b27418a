//! The second tier, `tests/run --ci`: klog with the clients of other projects, and beside Apache Kafka.
//!
//! `KLOG_TEST_BROKER=kafka` runs the same tests against Apache Kafka 4.4.0, to show that they only
//! ask for Kafka's own behaviour. `klog_only` marks the exceptions. `tests/peers/get` fetches the
//! clients; a missing client fails its tests.

mod bad_input;
mod clients;
mod cluster;
mod cost;
mod debian;
mod fuzz;
mod groups;
mod managed;
mod memory;
mod mirror;
mod operators;
mod pages;
mod parity;
mod schemas;
mod security;
mod storage;
mod takeover;
mod tiered;
mod transactions;
