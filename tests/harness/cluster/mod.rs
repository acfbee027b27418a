//! Clusters of klog and Apache Kafka nodes, with their networks and disks.

pub mod broker_faults;
pub mod kafka_cluster;
pub mod kafka_node;
pub mod loop_disk;
pub mod network;
pub mod node_disk;
pub mod node_links;
pub mod quorum_faults;
pub mod quorum_state;
pub mod replicas;
pub mod voters;
