//! Decides the id, the listeners and the controllers of a node before it starts. The results are
//! [`Settings`] for the node's configuration.
//!
//! A node finds itself in a [`PeerList`], or asks a running cluster through [`join`].
//! [`local`] lays out the folder of a whole cluster on one machine.

mod addresses;
mod error;
mod join;
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "starts real processes")]
pub mod local;
mod peers;

pub use addresses::{
    NoControllerPort, broker_listeners, controller_address, own_listeners, with_default_port,
};
pub use error::JoiningError;
pub use join::{Applicant, Reservation, join, properties_in, provisional_settings};
pub use peers::PeerList;

/// Keys of a broker's configuration with their values. The last value of a key counts.
pub type Settings = Vec<(&'static str, String)>;
