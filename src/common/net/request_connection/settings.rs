use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use crate::{Dialer, KerberosLogin, OAuthTokens, RenewingLogin, Tls};
use klog_auth::{GSSAPI, SaslCredentials};

/// Settings of an outgoing connection.
#[derive(Clone, Debug)]
pub struct ConnectionSettings {
    /// The name in the server's logs and quotas.
    pub client_id: ByteString,
    /// Time limit for each request that sets the connection up.
    pub request_timeout: Duration,
    /// Time limit for the connection to become usable.
    pub connect_timeout: Duration,
    /// Idle time after which the connection is closed.
    pub max_idle: Duration,
    /// Unanswered requests; further ones wait.
    pub max_in_flight: usize,
    /// The largest response accepted. A larger one closes the connection.
    pub max_response_bytes: usize,
    /// SO_SNDBUF; the system's default if None.
    pub send_buffer_bytes: Option<usize>,
    /// SO_RCVBUF; the system's default if None.
    pub receive_buffer_bytes: Option<usize>,
    /// TCP_NODELAY.
    pub nodelay: bool,
    /// SO_KEEPALIVE.
    pub keepalive: bool,
    /// Time without a sign of the peer's machine after which the connection is lost, and limit for a
    /// single attempt to connect. TCP by itself repeats lost packets ever more rarely, and would stay
    /// silent for as long again as the network was cut.
    pub lost_after: Option<Duration>,
    /// The addresses of a host name to use.
    pub address_family: AddressFamily,
    /// Whether to connect again with an older version of ApiVersions if the server closes the
    /// connection at that request, as Azure Event Hubs does.
    pub tries_older_versions: bool,
    /// Encryption and authentication.
    pub security: Security,
}

/// Encryption and authentication of a connection. The default is plaintext without a login.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Security {
    /// TLS; None for plaintext.
    pub tls: Option<Tls>,
    /// The login with user and password; None for listeners without SASL.
    pub sasl: Option<SaslCredentials>,
    /// Tokens for a login with OAUTHBEARER, instead of [`Self::sasl`].
    pub oauth: Option<OAuthTokens>,
    /// A login that only properties set up, instead of both: Amazon's IAM, Google, Azure, Strimzi,
    /// an assertion or a command.
    pub cloud: Option<RenewingLogin>,
    /// A login with Kerberos, instead of the others. Only properties set it up.
    pub kerberos: Option<Arc<dyn KerberosLogin>>,
    /// A proxy, or other addresses for the brokers. `klog.proxy`, `klog.address.map`
    pub dialer: Dialer,
}

impl Security {
    /// The name of the SASL mechanism; `None` without a login.
    pub fn mechanism(&self) -> Option<&'static str> {
        if self.kerberos.is_some() {
            return Some(GSSAPI);
        }
        let of_password = self.sasl.as_ref().map(|sasl| sasl.mechanism.name());
        self.renewing().map(|login| login.source.mechanism()).or(of_password)
    }

    pub(super) fn renewing(&self) -> Option<&RenewingLogin> {
        self.cloud.as_ref().or(self.oauth.as_ref().map(|tokens| &tokens.login))
    }
}

impl Default for ConnectionSettings {
    fn default() -> ConnectionSettings {
        ConnectionSettings {
            client_id: ByteString::from_static("klog"),
            request_timeout: Duration::from_secs(30),
            connect_timeout: Duration::from_secs(10),
            max_idle: Duration::from_secs(540),
            max_in_flight: 5,
            max_response_bytes: 100_000_000,
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
            nodelay: true,
            keepalive: false,
            lost_after: None,
            address_family: AddressFamily::Any,
            tries_older_versions: false,
            security: Security::default(),
        }
    }
}

/// The kinds of IP address to use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressFamily {
    /// All, in the resolver's order.
    Any,
    V4,
    V6,
}
