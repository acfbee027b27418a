//! Clusters and quorums, of klog alone and mixed with Apache Kafka.

mod commands;
mod damage;
mod delete_records;
mod log_dirs;
mod mixed;
mod quorum_tools;
mod quorum_voters;
mod secured;
mod secured_cli;
mod throttle;
mod transactions;
