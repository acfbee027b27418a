//! The APIs that a node serves. [`APIS`] has one row for each, and `apis` has their handlers, except
//! for Produce and Fetch, which are in `klog-dispatch`. Handlers hold no lock over an `.await`, and
//! acknowledge no record that the node could lose.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod apis;
mod authorization;
mod columns;
mod table;

pub use self::table::APIS;
#[doc(hidden)]
pub use klog_wire as wire;
