//! Records between klog and the clients of other projects, and between klog's client and Kafka.

mod fetching;
mod kcat;
mod library;
mod perf;
mod racks;
mod records;
mod streams;
mod telemetry;
mod topics;
mod two_brokers;
