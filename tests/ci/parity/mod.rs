//! Details of Kafka's behaviour. Each test passes on klog and, with `KLOG_TEST_BROKER=kafka`, on
//! Apache Kafka.

mod assignors;
mod authorization;
mod batches;
mod broker_config;
mod config_defs;
mod coordinators;
mod kafka_admin;
mod kafka_tools;
mod listeners;
mod requests;
mod retention;
mod topic_config;
mod topics;
mod unhappy_cases;
mod versions;
mod wire;
