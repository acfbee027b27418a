//! Load tests for a cluster: producers and consumers, at a fixed rate or as fast as
//! possible, with latency histograms.
//!
//! [`produce`], [`consume`] and [`end_to_end`] start a [`Run`]. [`Run::next`] reports one second at
//! a time, and a [`Summary`] adds these up. [`IntervalLog`] writes HdrHistogram's own format.
//! [`AckServer`] is a broker that only acknowledges. All load goes through the client library, so
//! the results are those that a program would see. This module never prints and never opens a file.
//!
//! **At a fixed rate, the latency of a record starts when the record is due**, even if a full
//! buffer, a stalled broker or this process delays it. A stall therefore shows in all records that
//! were due during the stall, not only in the few that were in flight.

mod ack_server;
mod clock;
mod consume;
mod due_header;
mod end_to_end;
mod failure;
mod in_flight;
mod interval_log;
mod meter;
mod payload;
mod produce;
mod run;
mod schedule;
mod sender;
mod summary;

pub use ack_server::AckServer;
pub use consume::{ConsumeLoad, Consumers, consume, consume_shared};
pub use end_to_end::{EndToEndLoad, end_to_end};
pub use failure::Failure;
pub use interval_log::IntervalLog;
pub use meter::Counts;
pub use payload::Payload;
pub use produce::{ProduceLoad, SendRate, produce};
pub use run::{Interval, Run};
pub use schedule::RunLength;
pub use summary::{Point, Summary};

pub use hdrhistogram::Histogram;
