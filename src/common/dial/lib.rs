//! Opens the TCP connections of a client: directly, at a mapped address, or through a proxy. TLS and
//! logins keep the name that the caller has asked for.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod proxy;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::net::TcpStream;

use klog_os::{Socket, resolve_address};
use proxy::Proxy;

/// The way to brokers, registries, buckets and issuers of tokens. The default connects directly.
#[derive(Clone, Debug, Default)]
pub struct Dialer {
    proxy: Option<Arc<Proxy>>,
    /// Pairs of an advertised and a local address.
    map: Vec<(String, String)>,
}

/// Why there is no connection.
#[derive(Debug)]
pub enum DialError {
    /// The host has no address of the wanted family.
    Resolve(Option<io::Error>),
    Connect(io::Error),
    /// The proxy refuses this client, and would do so again.
    Refused(String),
}

/// The part of a tunnel that does not accept a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TunnelFault {
    Proxy,
    /// The proxy answers, but cannot reach the target.
    Target,
    MappedAddress,
}

impl TunnelFault {
    /// `None` for a direct connection, and if the proxy refuses this client.
    pub fn of(error: &io::Error) -> Option<TunnelFault> {
        Some(error.get_ref()?.downcast_ref::<TunnelError>()?.fault)
    }
}

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
struct TunnelError {
    fault: TunnelFault,
    message: String,
}

impl From<io::Error> for DialError {
    fn from(cause: io::Error) -> DialError {
        DialError::Connect(cause)
    }
}

impl From<DialError> for io::Error {
    fn from(error: DialError) -> io::Error {
        match error {
            DialError::Resolve(None) => io::Error::other("the host has no address"),
            DialError::Resolve(Some(cause)) | DialError::Connect(cause) => cause,
            DialError::Refused(reason) => io::Error::new(ErrorKind::PermissionDenied, reason),
        }
    }
}

impl Dialer {
    /// Sets `klog.proxy`: `socks5h://[USER:PASSWORD@]HOST:PORT`, or the same with `http`. An empty
    /// text removes the proxy.
    ///
    /// # Errors
    /// A description of valid values.
    pub fn set_proxy(&mut self, url: &str) -> Result<(), &'static str> {
        let wanted = "socks5h://HOST:PORT or http://HOST:PORT, or either with USER:PASSWORD@HOST";
        self.proxy = match url {
            "" => None,
            url => Some(Arc::new(Proxy::parse(url).ok_or(wanted)?)),
        };
        Ok(())
    }

    /// Sets `klog.address.map`: `HOST:PORT=HOST:PORT,…`. A mapped address bypasses the proxy.
    ///
    /// # Errors
    /// A description of valid values.
    pub fn set_address_map(&mut self, pairs: &str) -> Result<(), &'static str> {
        let pair = |text: &str| {
            let (from, to) = text.split_once('=').map(|(from, to)| (from.trim(), to.trim()))?;
            split(from).and(split(to)).map(|_| (from.to_owned(), to.to_owned()))
        };
        let pairs = pairs.split(',').filter(|text| !text.trim().is_empty());
        let map = pairs.map(pair).collect::<Option<_>>();
        self.map =
            map.ok_or("a list of ADVERTISED=LOCAL, each as HOST:PORT, separated by commas")?;
        Ok(())
    }

    /// The address that takes the place of `address`.
    pub fn mapped(&self, address: &str) -> Option<&str> {
        let pair = self.map.iter().rfind(|(from, _)| from.eq_ignore_ascii_case(address));
        pair.map(|(_, to)| to.as_str())
    }

    /// Whether neither the map nor a proxy applies to `address`.
    pub fn is_direct(&self, address: &str) -> bool {
        self.proxy.is_none() && self.mapped(address).is_none()
    }

    /// Connects to `host:port`. The caller limits the time.
    ///
    /// # Errors
    /// The failure, with the proxy or the mapped address if one applies.
    pub async fn connect(&self, address: &str) -> io::Result<TcpStream> {
        self.dial(address, |_| true, None).await?.into_tcp()
    }

    /// [`Self::connect`] with a choice of IP addresses, and a time limit for each.
    #[doc(hidden)]
    pub fn dial<'a>(
        &'a self,
        address: &'a str,
        is_wanted: fn(&SocketAddr) -> bool,
        limit: Option<Duration>,
    ) -> BoxFuture<'a, Result<Socket, DialError>> {
        Box::pin(async move {
            let open = |address| open(address, is_wanted, limit);
            let (way, fault, opened) = match (self.mapped(address), &self.proxy) {
                (None, None) => return open(address).await,
                (Some(local), _) => (
                    format!("klog.address.map leads to {local}"),
                    TunnelFault::MappedAddress,
                    open(local).await,
                ),
                (None, Some(proxy)) => {
                    let way = format!("proxy {}", proxy.address);
                    match open(&proxy.address).await {
                        Ok(stream) => {
                            (way, TunnelFault::Target, proxy.tunnel(stream, address).await)
                        }
                        failed => (way, TunnelFault::Proxy, failed),
                    }
                }
            };
            opened.map_err(|error| match error {
                DialError::Refused(reason) => DialError::Refused(format!("{way}: {reason}")),
                error => {
                    let cause = io::Error::from(error);
                    let message = format!("{way}: {cause}");
                    io::Error::new(cause.kind(), TunnelError { fault, message }).into()
                }
            })
        })
    }
}

/// Tries the host's addresses one after the other.
async fn open(
    address: &str,
    is_wanted: fn(&SocketAddr) -> bool,
    limit: Option<Duration>,
) -> Result<Socket, DialError> {
    let found = resolve_address(address).await;
    let mut last = DialError::Resolve(None);
    for address in
        found.map_err(|cause| DialError::Resolve(Some(cause)))?.into_iter().filter(is_wanted)
    {
        let attempt =
            tokio::time::timeout(limit.unwrap_or(Duration::MAX), Socket::connect(address));
        match attempt.await.unwrap_or_else(|_| Err(ErrorKind::TimedOut.into())) {
            Ok(stream) => return Ok(stream),
            Err(cause) => last = cause.into(),
        }
    }
    Err(last)
}

/// The host, without the brackets of IPv6, and the port. A broker chooses its advertised name, so
/// the name is checked before it becomes part of a request to a proxy.
fn split(address: &str) -> Option<(&str, u16)> {
    let (host, port) = klog_base::split_host_port(address)?;
    let is_valid = (1..=255).contains(&host.len())
        && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._:%".contains(&byte));
    is_valid.then_some((host, port))
}
