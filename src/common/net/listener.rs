//! Listens on the addresses of a listener and accepts connections.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use rustix::io::Errno;

use super::connection_limits::ConnectionLimits;
use super::log_rate_limiter::LogRateLimiter;
use super::{Connection, Encryption};
use klog_base::Order as _;
use klog_os::{ListeningSocket, Socket, resolve_now};
use klog_tls::ListenerTls;

/// Attempts to find a port that is free on all addresses of a host.
const FREE_PORT_TRIES: usize = 20;

/// The broker cannot listen on an address.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}")]
pub struct BindError {
    pub address: String,
    /// The system's error.
    pub source: io::Error,
}

/// The name of a listener in the `listeners` config. Each connection carries the name of the
/// listener that accepted it.
#[derive(Clone, Debug)]
pub struct ListenerName(Arc<str>);

impl ListenerName {
    pub fn new(name: &str) -> ListenerName {
        ListenerName(name.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether `name` is this listener's name. As in Kafka, case does not matter.
    pub fn is(&self, name: &str) -> bool {
        self.0.eq_ignore_ascii_case(name)
    }
}

/// A listening socket. A listener has one for each address of its host.
#[derive(Debug)]
pub struct Listener {
    name: ListenerName,
    socket: ListeningSocket,
    tls: Option<Arc<ListenerTls>>,
    limits: Arc<ConnectionLimits>,
    log_limiter: LogRateLimiter,
}

impl Listener {
    /// Listens on all addresses of a host.
    ///
    /// # Errors
    /// As [`bind_host`].
    pub fn bind(
        name: &str,
        host: &str,
        port: u16,
        tls: Option<&Arc<ListenerTls>>,
        backlog: i32,
        limits: &Arc<ConnectionLimits>,
    ) -> Result<Vec<Listener>, BindError> {
        let sockets = bind_host(host, port, backlog)?;
        let name = ListenerName::new(name);
        let listener = |socket| Listener {
            name: name.clone(),
            socket,
            tls: tls.cloned(),
            limits: limits.clone(),
            log_limiter: LogRateLimiter::default(),
        };
        Ok(sockets.into_iter().map(listener).collect())
    }

    /// The socket's address.
    ///
    /// # Errors
    /// The system's error.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Waits for the next connection. Connections beyond the limits are closed and logged.
    pub async fn accept(&self) -> Connection {
        loop {
            match self.socket.accept().await {
                Ok((stream, peer)) => match self.limits.accept(peer.ip()) {
                    Ok(permit) => {
                        if let Socket::Tcp(stream) = &stream
                            && let Err(error) = stream.set_nodelay(true)
                        {
                            tracing::debug!(%peer, %error, "cannot set TCP_NODELAY");
                        }
                        let listener = self.name.clone();
                        return Connection {
                            stream: Some(stream),
                            peer,
                            listener,
                            encryption: match &self.tls {
                                None => Encryption::None,
                                Some(tls) => Encryption::Pending(tls.clone()),
                            },
                            _permit: permit,
                        };
                    }
                    Err(limit) => {
                        if let Some(suppressed) = self.log_limiter.allow() {
                            tracing::warn!(%peer, error = %limit, suppressed, "connection refused");
                        }
                    }
                },
                Err(error) => {
                    // Usually the process is out of descriptors; a pause lets connections close.
                    tracing::warn!(%error, "cannot accept a connection; retrying");
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    }
}

/// Returns a listening socket for each address of a host, at least one. An empty host, `0.0.0.0` and
/// `::` mean all addresses of both families, and `localhost` means the loopback addresses of both.
/// Port 0 picks a port that is free on all of them. Addresses that this machine does not have are
/// skipped and logged.
///
/// # Errors
/// The host has no address on this machine, or one of its addresses is in use: some clients would
/// reach another program.
pub fn bind_host(host: &str, port: u16, backlog: i32) -> Result<Vec<ListeningSocket>, BindError> {
    let failed = |source| BindError { address: klog_base::host_port(host, port), source };
    let addresses = addresses(host, port).map_err(failed)?;
    let mut tries = if port == 0 { FREE_PORT_TRIES } else { 1 };
    loop {
        tries -= 1;
        match bind_all(&addresses, backlog) {
            Err(error) if tries > 0 && error.source.kind() == ErrorKind::AddrInUse => {}
            bound => return bound,
        }
    }
}

/// Resolves a host to its addresses.
fn addresses(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    let v4 = SocketAddr::from((Ipv4Addr::UNSPECIFIED, port));
    let v6 = SocketAddr::from((Ipv6Addr::UNSPECIFIED, port));
    match host {
        "" | "0.0.0.0" => Ok(vec![v4, v6]),
        "::" => Ok(vec![v6, v4]),
        // Some clients resolve this name without the hosts file, which may lack an address.
        "localhost" => {
            let loopback = [(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()];
            let listed = resolve_now(host, port).into_iter().flatten();
            let listed = listed.filter(|address| address.ip().is_loopback());
            Ok(in_order(loopback.into_iter().chain(listed)))
        }
        host => {
            let found = in_order(resolve_now(host, port)?.into_iter());
            if found.is_empty() { Err(ErrorKind::AddrNotAvailable.into()) } else { Ok(found) }
        }
    }
}

/// Sorts addresses, IPv4 first, and removes duplicates, which a hosts file may cause. The first
/// address is the one that klog reports.
fn in_order(found: impl Iterator<Item = SocketAddr>) -> Vec<SocketAddr> {
    let mut found: Vec<SocketAddr> = found.collect();
    found.order_by_key(SocketAddr::is_ipv6);
    let mut seen = Vec::with_capacity(found.len());
    found.retain(|address| {
        let is_new = !seen.contains(address);
        seen.push(*address);
        is_new
    });
    found
}

/// Listens on all `addresses` that this machine has, with the same port.
fn bind_all(addresses: &[SocketAddr], backlog: i32) -> Result<Vec<ListeningSocket>, BindError> {
    let mut sockets: Vec<ListeningSocket> = Vec::with_capacity(addresses.len());
    let mut missing: Vec<BindError> = Vec::new();
    for address in addresses {
        let mut address = *address;
        let bound = match sockets.first().map(ListeningSocket::local_addr) {
            Some(Err(error)) => Err(error),
            Some(Ok(first)) => {
                address.set_port(first.port());
                ListeningSocket::bind(address, backlog)
            }
            None => ListeningSocket::bind(address, backlog),
        };
        match bound {
            Ok(socket) => sockets.push(socket),
            Err(source) => {
                let error = BindError { address: address.to_string(), source };
                if !is_missing(&error.source) {
                    return Err(error);
                }
                missing.push(error);
            }
        }
    }
    if sockets.is_empty() {
        return Err(missing.remove(0));
    }
    for BindError { address, source } in missing {
        tracing::info!(address, error = %source, "this machine does not have the address; listening on the listener's other addresses");
    }
    Ok(sockets)
}

/// Whether the machine lacks an address or its whole family, as a container without IPv6 does.
fn is_missing(error: &io::Error) -> bool {
    let family = [Errno::AFNOSUPPORT, Errno::PROTONOSUPPORT].map(Errno::raw_os_error);
    error.kind() == ErrorKind::AddrNotAvailable
        || error.raw_os_error().is_some_and(|code| family.contains(&code))
}

#[cfg(test)]
#[path = "listener_tests.rs"]
mod tests;
