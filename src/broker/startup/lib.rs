//! Starts and stops a node. [`Broker::start`] opens the metadata and the log directories, joins the
//! parts of each role, listens and serves; [`Broker::shutdown`] stops cleanly. The node's metrics and
//! its periodic work are here too.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod admission;
mod arrival;
mod background;
mod branches;
mod catalog;
mod copies;
mod identity_error;
#[doc(hidden)]
pub mod joining;
mod lobby;
mod log_dirs;
mod metrics;
mod node_id;
mod own_broker;
#[cfg(feature = "zookeeper")]
mod projection;
mod quorum_membership;
#[cfg(feature = "schemas")]
mod registry;
mod retirement;
mod roles;
mod sockets;
mod start;
mod start_error;
mod stop;
mod stored_configs;
mod takeover;
mod waiting;

pub use self::catalog::check_bucket;
pub use self::identity_error::IdentityError;
pub use self::metrics::{TokenError, check_token as check_metrics_token};
pub use self::start::Broker;
pub use self::start_error::StartError;
pub use self::takeover::{
    TakeoverError, adopt_id, find as find_takeover, warnings as takeover_warnings,
};
pub use klog_connections::listener_tls::load as load_certificates;
pub use klog_connections::loggers::ROOT as ROOT_LOGGER;
pub use klog_connections::self_check::check as check_self;
pub use klog_connections::{
    ListenerTlsError, Loggers, NodeLinks, SecuredListener, SelfRefusal, sasl_listeners,
};
pub use klog_dispatch::{Listeners, Right, Served};
pub use klog_handlers::APIS;
