//! Compares decisions with Kafka's own classes on random cases: the assignors of the coordinator and
//! of the client, and the controller's changes of partitions.

mod client;
mod coordinator;
mod kafka;
mod partition_changes;
