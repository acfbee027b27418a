//! The connection and the client that a request came from.

use std::net::SocketAddr;
use std::sync::Arc;

use super::authentication::Proof;
use super::quotas::Throttle;
use klog_auth::Principal;
use klog_net::ListenerName;
use klog_os::Instant;

/// The connection that a request came from.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The client's address.
    pub peer: SocketAddr,
    /// The time from which the connection has been read.
    pub connected: Instant,
    /// The listener that accepted the connection.
    pub listener: ListenerName,
    /// Whether the listener is for the nodes of the cluster.
    pub is_for_controller: bool,
    /// The client: its login, or the owner of its certificate.
    pub principal: Principal,
    pub proof: Proof,
    /// Whether the handler already runs in the pool for heavy requests.
    pub offloaded: bool,
    /// Pauses the connection. `None` without quotas.
    pub throttle: Option<Arc<Throttle>>,
}

impl Origin {
    /// Whether the client may have delegation tokens. A token cannot make others.
    pub fn may_use_tokens(&self) -> bool {
        self.proof == Proof::Own
    }
}
