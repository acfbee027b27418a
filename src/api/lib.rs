//! Answers requests. [`table`] has one row for each API, `dispatch` applies the row's limits,
//! forwarding and rights, and `handlers` do the work. Handlers hold no lock over an `.await`, and
//! acknowledge no record that the node could lose.

mod authorization;
mod dispatch;
pub mod handlers;
mod node;
mod quirks;
mod served;
mod table;

#[cfg(feature = "schemas")]
pub use self::authorization::Access;
pub use self::authorization::{Authorizer, Right};
pub use self::node::Node;
pub use self::served::{Listeners, Served};
pub use self::table::APIS;
