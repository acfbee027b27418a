//! Tests of `/metrics` and `/healthz`, with a broker in this process and real sockets.

mod bounds;
pub mod http;
mod kafka;
mod load;
mod node;
mod pages;
mod scrape;
mod secured;
mod strangers;
