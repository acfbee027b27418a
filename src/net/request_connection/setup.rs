//! Opens a connection: resolves the address, connects, performs the TLS handshake, fetches the
//! broker's API versions, and logs in.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use socket2::TcpKeepalive;
use tokio::net::TcpStream;

use super::login::{Login, LoginSource};
use super::{AddressFamily, ConnectionError, ConnectionSettings, RequestConnection, frames};
use crate::Stream;
use klog_base::ErrorCode;
use klog_wire::Request;
use klog_wire::api_versions::{ApiVersionsRequest, ApiVersionsResponse};

/// Client software name for the broker's metrics. KIP-511 allows letters, digits, `-` and `.`.
const SOFTWARE_NAME: &str = "klog";
/// The time between signs of life that an idle connection asks of the peer's machine.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

impl RequestConnection {
    /// Connects to `host:port` and fetches the supported API versions.
    ///
    /// # Errors
    /// Any `ConnectionError`; `SetupTimedOut` after `connect_timeout`.
    pub fn open<'a>(
        address: &'a str,
        settings: &'a ConnectionSettings,
    ) -> BoxFuture<'a, Result<Arc<RequestConnection>, ConnectionError>> {
        Box::pin(RequestConnection::set_up(address, settings))
    }

    async fn set_up(
        address: &str,
        settings: &ConnectionSettings,
    ) -> Result<Arc<RequestConnection>, ConnectionError> {
        if let Some(tokens) = &settings.security.oauth {
            // The broker does not wait for a token as long as for a login.
            let ready = tokens.credentials().await;
            ready.map_err(|cause| ConnectionError::insecure(address, cause))?;
        }
        let connected = AtomicBool::new(false);
        let set_up = async {
            let stream = connect(address, settings).await?;
            connected.store(true, Ordering::Relaxed);
            let stream = match &settings.security.tls {
                None => Stream::Plain(stream),
                Some(tls) => {
                    let secured = tls.connect(host_of(address), stream).await;
                    secured.map_err(|cause| ConnectionError::insecure(address, cause))?
                }
            };
            let connection =
                Arc::new(RequestConnection::start(stream, address.to_owned(), settings));
            let versions = negotiate(&connection, settings).await?;
            let mut connection = Arc::into_inner(connection)
                .ok_or(ConnectionError::Closed { address: address.into() })?;
            connection.versions = versions
                .api_keys
                .iter()
                .map(|a| (a.api_key, (a.min_version, a.max_version)))
                .collect();
            let settled =
                versions.finalized_features.iter().find(|f| *f.name == *"transaction.version");
            connection.transaction_version = settled.map_or(0, |feature| feature.max_version_level);
            if let Some(source) = LoginSource::of(&settings.security) {
                let login = Login::new(source, &connection)?;
                connection.log_in(login).await?;
            }
            Ok(Arc::new(connection))
        };
        tokio::time::timeout(settings.connect_timeout, set_up).await.unwrap_or_else(|_| {
            let (after, connected) = (settings.connect_timeout, connected.load(Ordering::Relaxed));
            Err(ConnectionError::SetupTimedOut { address: address.into(), after, connected })
        })
    }
}

/// The host in `host:port`, without the brackets of an IPv6 address.
fn host_of(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(host)
}

/// Tries the host's addresses one after the other.
async fn connect(
    address: &str,
    settings: &ConnectionSettings,
) -> Result<TcpStream, ConnectionError> {
    let resolve = |cause| ConnectionError::Resolve { address: address.into(), cause };
    let found = tokio::net::lookup_host(address).await.map_err(|e| resolve(Some(Arc::new(e))))?;
    let wanted = |a: &SocketAddr| match settings.address_family {
        AddressFamily::Any => true,
        AddressFamily::V4 => a.is_ipv4(),
        AddressFamily::V6 => a.is_ipv6(),
    };
    let mut last = resolve(None);
    for socket_address in found.filter(wanted) {
        let attempt = TcpStream::connect(socket_address);
        let connected = match settings.lost_after {
            None => attempt.await,
            Some(limit) => {
                let late = |_| Err(ErrorKind::TimedOut.into());
                tokio::time::timeout(limit, attempt).await.unwrap_or_else(late)
            }
        };
        match connected {
            Ok(stream) => {
                set_options(&stream, settings);
                return Ok(stream);
            }
            Err(cause) => {
                let address = address.into();
                last = ConnectionError::Connect { address, cause: Arc::new(cause) };
            }
        }
    }
    Err(last)
}

/// Ignores errors: none of these options changes what is sent.
fn set_options(stream: &TcpStream, settings: &ConnectionSettings) {
    let socket = socket2::SockRef::from(stream);
    let _ = socket.set_tcp_nodelay(settings.nodelay);
    let _ = socket.set_keepalive(settings.keepalive);
    if let Some(limit) = settings.lost_after {
        let probes = TcpKeepalive::new().with_time(PROBE_INTERVAL).with_interval(PROBE_INTERVAL);
        let _ = socket.set_tcp_keepalive(&probes);
        // Also limits the time without an answer to the probes.
        let _ = socket.set_tcp_user_timeout(Some(limit));
    }
    if let Some(bytes) = settings.send_buffer_bytes {
        let _ = socket.set_send_buffer_size(bytes);
    }
    if let Some(bytes) = settings.receive_buffer_bytes {
        let _ = socket.set_recv_buffer_size(bytes);
    }
}

/// Sends ApiVersions in klog's newest version. A broker that does not support it responds in
/// version 0, with UNSUPPORTED_VERSION and the versions that it supports.
async fn negotiate(
    connection: &Arc<RequestConnection>,
    settings: &ConnectionSettings,
) -> Result<ApiVersionsResponse, ConnectionError> {
    let request = ApiVersionsRequest {
        client_software_name: SOFTWARE_NAME.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    let newest = ApiVersionsRequest::API.versions.max;
    let mut version = newest;
    loop {
        let answer =
            connection.enqueue(&request, version)?.frame.wait(settings.request_timeout).await?;
        let unsupported = ErrorCode::UnsupportedVersion.to_wire();
        let fell_back = version > 0 && error_code(&answer) == Some(unsupported);
        let body_version = if fell_back { 0 } else { version };
        let response = frames::decode::<ApiVersionsRequest>(answer, body_version)
            .map_err(|detail| connection.protocol(detail))?;
        if fell_back {
            let own = response.api_keys.iter().find(|a| a.api_key == ApiVersionsRequest::API.key);
            version = own.map_or(0, |a| a.max_version.clamp(0, version - 1));
            continue;
        }
        return match ErrorCode::from_wire(response.error_code) {
            ErrorCode::None => Ok(response),
            code => Err(connection.protocol(format!("ApiVersions failed with {code}"))),
        };
    }
}

/// In all versions the error code follows the correlation id.
fn error_code(frame: &[u8]) -> Option<i16> {
    let code = frame.get(4..6)?;
    Some(i16::from_be_bytes([code[0], code[1]]))
}
