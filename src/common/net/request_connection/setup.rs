//! Opens a connection: resolves the address, connects, performs the TLS handshake, fetches the
//! broker's API versions, and logs in.

use std::net::SocketAddr;
use std::os::fd::AsFd as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_util::future::BoxFuture;
use socket2::TcpKeepalive;

use super::login::Login;
use super::{AddressFamily, ConnectionError, ConnectionSettings, RequestConnection, frames};
use crate::{SecurityError, Stream};
use klog_base::{ErrorCode, host_of};
use klog_dial::DialError;
use klog_os::Socket;
use klog_wire::Request;
use klog_wire::api_versions::{ApiVersionsRequest, ApiVersionsResponse};

/// Client software name for the broker's metrics. KIP-511 allows letters, digits, `-` and `.`.
const SOFTWARE_NAME: &str = "klog";
/// The time between signs of life that an idle connection asks of the peer's machine.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Amazon MSK counts the logins of each second.
const DEFERRAL_PAUSE: Duration = Duration::from_secs(1);
/// The oldest version of ApiVersions whose answer has the cluster's features.
const FEATURES_VERSION: i16 = 3;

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
        let ready = fetch_credentials(settings).await;
        ready.map_err(|cause| ConnectionError::insecure(address, cause))?;
        let connected = AtomicBool::new(false);
        let set_up = async {
            let connection = greet_in_any_version(address, settings, &connected).await?;
            if settings.security.mechanism().is_some() {
                connection.log_in(Login::new(settings.security.clone(), &connection)?).await?;
            }
            Ok(Arc::new(connection))
        };
        let opened =
            tokio::time::timeout(settings.connect_timeout, set_up).await.unwrap_or_else(|_| {
                let (after, connected) =
                    (settings.connect_timeout, connected.load(Ordering::Relaxed));
                Err(ConnectionError::SetupTimedOut { address: address.into(), after, connected })
            });
        if let Err(error) = &opened
            && let Some(SecurityError::LoginDeferred(_)) = error.security()
        {
            tokio::time::sleep(DEFERRAL_PAUSE).await;
        }
        opened
    }
}

/// Comes before the connection: a broker does not wait long for a login.
async fn fetch_credentials(settings: &ConnectionSettings) -> Result<(), SecurityError> {
    let security = &settings.security;
    let Some(login) = security.renewing() else { return Ok(()) };
    // The single request to an issuer has its own limit.
    let limit = if security.cloud.is_some() { settings.request_timeout } else { Duration::MAX };
    let leased = tokio::time::timeout(limit, login.lease(&security.dialer)).await.map_err(|_| {
        let (origin, detail) =
            ("the login's program or server".to_owned(), format!("no answer within {limit:?}"));
        SecurityError::Credentials { origin, detail, may_recover: true }
    });
    leased?.map(drop)
}

async fn greet_in_any_version(
    address: &str,
    settings: &ConnectionSettings,
    connected: &AtomicBool,
) -> Result<RequestConnection, ConnectionError> {
    let api = ApiVersionsRequest::API;
    let mut greeted = Err(ConnectionError::Closed { address: address.into() });
    for version in [api.versions.max, FEATURES_VERSION, 0, FEATURES_VERSION] {
        greeted = match (greet(address, settings, version, connected).await, greeted) {
            (Err(_), Ok(without_features)) => return Ok(without_features),
            (next, _) => next,
        };
        let tries_again = match &mut greeted {
            // A broker that was only restarting has features, which version 0 leaves out.
            Ok(it) => {
                let offered = it.versions.get_mut(&api.key).map(|(_, newest)| {
                    // Later requests must not use a version that ends the connection either.
                    std::mem::replace(newest, version.min(*newest))
                });
                version == 0 && offered >= Some(FEATURES_VERSION)
            }
            Err(error @ (ConnectionError::Closed { .. } | ConnectionError::Broken { .. })) => {
                settings.tries_older_versions && version > 0 && error.retriable()
            }
            Err(_) => false,
        };
        if !tries_again {
            break;
        }
    }
    greeted
}

/// A new connection that knows the server's APIs, from ApiVersions in `version`.
async fn greet(
    address: &str,
    settings: &ConnectionSettings,
    version: i16,
    connected: &AtomicBool,
) -> Result<RequestConnection, ConnectionError> {
    let stream = connect(address, settings).await?;
    connected.store(true, Ordering::Relaxed);
    let stream = match &settings.security.tls {
        None => Stream::Left(stream),
        Some(tls) => {
            let stream = stream.into_tcp().map_err(|cause| ConnectionError::Connect {
                address: address.into(),
                cause: Arc::new(cause),
            })?;
            let secured = tls.connect(host_of(address), stream).await;
            Stream::Right(Box::new(
                secured.map_err(|cause| ConnectionError::insecure(address, cause))?,
            ))
        }
    };
    let connection = Arc::new(RequestConnection::start(stream, address.to_owned(), settings));
    let versions = negotiate(&connection, settings, version).await?;
    let mut connection =
        Arc::into_inner(connection).ok_or(ConnectionError::Closed { address: address.into() })?;
    connection.versions =
        versions.api_keys.iter().map(|a| (a.api_key, (a.min_version, a.max_version))).collect();
    let settled = versions.finalized_features.iter().find(|f| *f.name == *"transaction.version");
    connection.transaction_version = settled.map_or(0, |feature| feature.max_version_level);
    Ok(connection)
}

async fn connect(address: &str, settings: &ConnectionSettings) -> Result<Socket, ConnectionError> {
    let is_wanted: fn(&SocketAddr) -> bool = match settings.address_family {
        AddressFamily::Any => |_| true,
        AddressFamily::V4 => SocketAddr::is_ipv4,
        AddressFamily::V6 => SocketAddr::is_ipv6,
    };
    let dialed = settings.security.dialer.dial(address, is_wanted, settings.lost_after).await;
    dialed.inspect(|stream| set_options(stream, settings)).map_err(|error| match error {
        DialError::Resolve(cause) => {
            ConnectionError::Resolve { address: address.into(), cause: cause.map(Arc::new) }
        }
        DialError::Connect(cause) => {
            ConnectionError::Connect { address: address.into(), cause: Arc::new(cause) }
        }
        DialError::Refused(reason) => {
            ConnectionError::insecure(address, SecurityError::Proxy(reason))
        }
    })
}

/// Ignores errors: none of these options changes what is sent.
fn set_options(socket: &Socket, settings: &ConnectionSettings) {
    let stream = match socket {
        Socket::Tcp(stream) => stream,
        Socket::Simulated(end) => {
            return settings.lost_after.map_or((), |it| end.limit_silence(it));
        }
    };
    let socket = socket2::SockRef::from(stream);
    let _ = socket.set_tcp_nodelay(settings.nodelay);
    let _ = socket.set_keepalive(settings.keepalive);
    if let Some(limit) = settings.lost_after {
        let probes = TcpKeepalive::new().with_time(PROBE_INTERVAL).with_interval(PROBE_INTERVAL);
        let _ = socket.set_tcp_keepalive(&probes);
        // Also limits the time without an answer to the probes.
        klog_os::platform::limit_unacknowledged(stream.as_fd(), limit);
    }
    if let Some(bytes) = settings.send_buffer_bytes {
        let _ = socket.set_send_buffer_size(bytes);
    }
    if let Some(bytes) = settings.receive_buffer_bytes {
        let _ = socket.set_recv_buffer_size(bytes);
    }
}

/// Sends ApiVersions in `version`. A broker that does not support it responds in
/// version 0, with UNSUPPORTED_VERSION and the versions that it supports.
async fn negotiate(
    connection: &Arc<RequestConnection>,
    settings: &ConnectionSettings,
    mut version: i16,
) -> Result<ApiVersionsResponse, ConnectionError> {
    let request = ApiVersionsRequest {
        client_software_name: SOFTWARE_NAME.into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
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
