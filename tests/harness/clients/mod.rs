//! Clients of other projects, as the tests drive them.

pub mod librdkafka;
pub mod librdkafka_transactor;
pub mod librdkafka_transformer;
pub mod members;
pub mod supervised;
pub mod transactions;
pub mod transactor;
pub mod transformer;
