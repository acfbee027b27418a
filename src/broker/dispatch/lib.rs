//! The path of a request through a node. `dispatch` applies the limits, the forwarding and the
//! permissions of the API's row, and calls its handler with the [`Node`]. Only [`produce`] and
//! [`fetch`] are here, because they are the path of a record; `klog-handlers` has the other handlers and
//! the table. Handlers hold no lock over an `.await`, and acknowledge no record that the node could
//! lose.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod authorization;
mod blocking;
pub mod dispatch;
pub mod fetch;
pub mod leader_hints;
mod node;
pub mod partition_lookup;
pub mod produce;
mod quirks;
pub mod quorum_api;
mod served;

pub use self::authorization::{Access, Authorizer, Right};
pub use self::blocking::blocking_or_panic;
pub use self::dispatch::Call;
pub use self::node::Node;
pub use self::served::{Listeners, Served};
