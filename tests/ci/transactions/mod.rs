//! Transactions with every client, also while brokers fail.

mod chain;
mod clients;
mod crash;
mod grown_topics;
mod library;
mod loops;
pub mod requests;
mod tools;
