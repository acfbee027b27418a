//! Record batches are compatible with Kafka's Java code and with librdkafka.

mod allocations;
mod java;
mod librdkafka;
mod sample;
