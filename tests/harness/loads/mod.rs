//! Loads for brokers under faults. Each keeps a history, and checks it at its end.

pub mod client_load;
pub mod cluster_chain;
pub mod cluster_groups;
pub mod cluster_load;
pub mod forgotten_batches;
pub mod java_load;
pub mod late_commits;
pub mod load;
pub mod queue;
pub mod topic_load;
pub mod txn_history;
pub mod txn_load;
pub mod txn_outcomes;
pub mod word_count;
