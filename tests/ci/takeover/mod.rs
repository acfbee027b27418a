//! Data directories of Apache Kafka and of released klogs.

mod older;
mod released;
pub mod turns;
mod zookeeper;
mod zookeeper_cluster;
