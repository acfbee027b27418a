//! The library, as other programs use it.

mod broker;
mod client;
mod errors;
mod partitioner;
