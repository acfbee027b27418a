//! The APIs that a node serves. [`APIS`] has one row for each, and `handlers` do the work, except
//! for Produce and Fetch, which are in `klog-node`. Handlers hold no lock over an `.await`, and
//! acknowledge no record that the node could lose.

mod authorization;
mod columns;
pub mod handlers;
mod table;

pub use self::table::APIS;
#[doc(hidden)]
pub use klog_wire as wire;
