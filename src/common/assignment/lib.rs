//! The parts of consumer groups that clients and coordinators share: the subscriptions and
//! assignments of the classic protocol ([`protocol`]), and the assignor that balances partitions
//! with few moves ([`uniform`]). Pure: no clock, no log, no socket.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod protocol;
#[cfg(test)]
mod protocol_tests;
pub mod uniform;
