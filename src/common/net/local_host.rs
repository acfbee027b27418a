//! Tells whether a host is this machine.

use std::net::{SocketAddr, UdpSocket};

/// Whether a host is this machine: only its own addresses can be bound. `None` for an unknown name.
pub async fn is_local_host(host: &str) -> Option<bool> {
    let mut addresses = tokio::net::lookup_host((host, 0)).await.ok()?;
    Some(addresses.any(|address: SocketAddr| UdpSocket::bind(address).is_ok()))
}
