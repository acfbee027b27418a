//! A log on a simulated disk, through crashes, faults and restarts. After each start the recovered
//! log is compared with a model; `check.rs` has the invariants. `os::sim` describes what a crash may
//! do.

pub mod batches;
mod check;
mod history;
mod replica;
mod transactions;
mod workload;
mod world;

pub use check::read;
pub use history::StoredBatch;
pub use world::{FOLDER, Running, StartError, TOPIC_ID, World, failed, partition};
