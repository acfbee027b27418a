//! Consumer groups with the clients of other projects.

pub mod classic;
mod cli;
mod consumer_protocol;
mod first_consumer;
mod kills;
mod mixed;
mod mixed_group;
pub mod share;
pub mod share_requests;
pub mod streams;
