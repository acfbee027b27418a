//! The library, as other programs use it.

mod broker;
mod client;
mod partitioner;
mod released_names;
