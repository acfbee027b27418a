//! The tests of all tiers share these brokers, clients, loads and their checks. CONTRIBUTING.md
//! describes the tiers.

pub mod broker;
pub mod certificates;
pub mod checkout;
#[cfg(feature = "ci")]
pub mod clients;
#[cfg(feature = "ci")]
pub mod cluster;
pub mod corruption;
pub mod dump;
pub mod history;
pub mod issuer;
pub mod kcat;
pub mod klog_only;
pub mod listening;
#[cfg(feature = "ci")]
pub mod loads;
pub mod local_cluster;
pub mod mirror;
pub mod offsets;
#[cfg(feature = "ci")]
pub mod operators;
pub mod peers;
pub mod ports;
pub mod process;
pub mod process_stats;
pub mod raw;
pub mod records;
pub mod seed;
pub mod server;
pub mod shared_kafka;
pub mod signal;
pub mod specs;
pub mod toolkit;
pub mod undetectable;
pub mod wait;
