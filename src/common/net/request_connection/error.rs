use std::io;
use std::sync::Arc;
use std::time::Duration;

use crate::SecurityError;

/// Why a connection to a broker failed. `address` is the broker's, as the config or the cluster
/// gave it.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ConnectionError {
    /// The host name has no address of the wanted family.
    #[error("{address} has no address")]
    Resolve {
        address: String,
        #[source]
        cause: Option<Arc<io::Error>>,
    },
    /// The TCP connection, the TLS handshake or the login failed; the last two with a
    /// [`SecurityError`] as the cause.
    #[error("cannot connect to {address}")]
    Connect {
        address: String,
        #[source]
        cause: Arc<io::Error>,
    },
    /// The connection was not usable within `socket.connection.setup.timeout.ms`.
    #[error("{address} {} within {after:?}", if *.connected { "accepted the connection, but did not answer" } else { "could not be connected to" })]
    SetupTimedOut {
        address: String,
        after: Duration,
        /// Whether the TCP connection was established.
        connected: bool,
    },
    /// The listener speaks another protocol, for example TLS or HTTP.
    #[error("{address} is not a Kafka listener: it answers in {protocol}")]
    Foreign { address: String, protocol: &'static str },
    /// Reading or writing failed.
    #[error("the connection to {address} broke")]
    Broken {
        address: String,
        #[source]
        cause: Arc<io::Error>,
    },
    /// The broker closed the connection, or the client closed it as idle.
    #[error("the connection to {address} was closed")]
    Closed { address: String },
    /// No answer came within `request.timeout.ms`; the connection is closed.
    #[error("{address} did not answer {api} within {after:?}")]
    TimedOut { address: String, api: &'static str, after: Duration },
    /// The answer is not valid in Kafka's protocol; the connection is closed.
    #[error("{address} does not speak Kafka's protocol: {detail}")]
    Protocol { address: String, detail: String },
    /// The broker and klog have no version of this request in common.
    #[error("{address} supports no version of {api} that klog knows")]
    Unsupported { address: String, api: &'static str },
}

impl ConnectionError {
    /// Whether another attempt, or another broker, may succeed.
    pub fn retriable(&self) -> bool {
        match self {
            ConnectionError::Unsupported { .. } => false,
            other => other.security().is_none_or(SecurityError::retriable),
        }
    }

    /// The failure of encryption or authentication that caused this error.
    pub fn security(&self) -> Option<&SecurityError> {
        match self {
            ConnectionError::Connect { cause, .. } | ConnectionError::Broken { cause, .. } => {
                SecurityError::within(cause)
            }
            _ => None,
        }
    }

    pub(super) fn insecure(address: &str, cause: impl Into<io::Error>) -> ConnectionError {
        ConnectionError::Connect { address: address.into(), cause: Arc::new(cause.into()) }
    }
}
