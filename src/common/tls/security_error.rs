//! Why a connection could not be encrypted or authenticated.

use std::error::Error as StdError;
use std::io;
use std::sync::Arc;

use rustls::{AlertDescription, CertificateError, PeerIncompatible};

use klog_auth::{SaslError, SaslMechanism};

/// Why a connection could not be encrypted or authenticated: the cause within the `io::Error` of a
/// `ConnectionError`.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum SecurityError {
    /// A file or text with certificates or keys is not usable.
    #[error("cannot use {name}: {detail}")]
    Store { name: String, detail: String },
    /// The settings contradict each other.
    #[error("{0}")]
    Settings(String),
    /// The answer to the first message of TLS was something else.
    #[error("the listener does not speak TLS")]
    NotTls,
    /// The connection ended during the handshake, as plaintext listeners do.
    #[error("{}", self.about("broker"))]
    ClosedInHandshake,
    #[error("{}", self.about("broker"))]
    UnknownIssuer { issuer: String, trusted: usize },
    #[error("{}", self.about("broker"))]
    WrongName { host: String, names: String },
    #[error("{}", self.about("broker"))]
    NotValidNow(String),
    #[error("{}", self.about("broker"))]
    BadCertificate(String),
    /// The broker ended the handshake with an alert.
    #[error("{}", self.about("broker"))]
    RefusedByBroker(String),
    #[error("{}", self.about("broker"))]
    ClientCertificateWanted,
    #[error("the TLS handshake failed: {0}")]
    Handshake(String),
    /// The broker does not enable the mechanism on this listener.
    #[error("the listener does not enable {mechanism}, but {}", enabled.join(", "))]
    MechanismNotEnabled { mechanism: SaslMechanism, enabled: Vec<String> },
    #[error("the listener has no SASL")]
    NoSasl,
    #[error("the broker refused the login of {username} with {mechanism}: {message}")]
    LoginRefused { username: String, mechanism: SaslMechanism, message: String },
    /// There is no token for OAUTHBEARER. `may_recover` says whether the same attempt may succeed later.
    #[error("no token from {url}: {detail}")]
    Token { url: String, detail: String, may_recover: bool },
    /// A file, a variable or a program has no credentials for the login.
    #[error("no credentials from {origin}: {detail}")]
    Credentials { origin: String, detail: String, may_recover: bool },
    /// The refusal of a login with `Security::cloud`.
    #[error("the broker refused the login with {mechanism}: {message}")]
    CloudLoginRefused { mechanism: &'static str, message: String },
    /// The client has no ticket for the broker, or the broker refuses it.
    #[error("the Kerberos login failed: {detail}")]
    Kerberos { detail: String, may_recover: bool },
    /// The broker limits the rate of logins, or wants newer credentials.
    #[error("the broker refused the login for now: {0}")]
    LoginDeferred(String),
    /// The proxy refuses this client or the broker's address.
    #[error("{0}")]
    Proxy(String),
    #[error("the login failed: {0}")]
    Login(#[from] SaslError),
    /// As klog does with a client that does not speak TLS.
    #[error("the broker closed it without an answer; klog does that if the listener has TLS")]
    MayNeedTls,
    /// As brokers do with a client that sends a request before its login.
    #[error("the broker closed it at the first request; a listener with SASL does that")]
    MayNeedSasl,
}

impl SecurityError {
    /// The security error within an `io::Error`, if there is one.
    pub fn within(error: &io::Error) -> Option<&SecurityError> {
        error.get_ref()?.downcast_ref()
    }

    /// The message, with `peer` as the word for the other side of TLS.
    #[doc(hidden)]
    pub fn about(&self, peer: &str) -> String {
        use SecurityError as E;
        let certificate = format!("the {peer}'s certificate");
        match self {
            E::ClosedInHandshake => format!(
                "the {peer} closed the connection during the TLS handshake; a plaintext listener does that"
            ),
            E::UnknownIssuer { issuer, trusted } => format!(
                "{certificate} was issued by {issuer}, which is not among the {trusted} trusted CAs"
            ),
            E::WrongName { host, names } => {
                let names = if names.is_empty() { "no name" } else { names };
                format!("{certificate} is for {names}, not for {host}")
            }
            E::NotValidNow(bounds) => format!("{certificate} is only valid {bounds}"),
            E::BadCertificate(fault) => format!("{certificate} is not valid: {fault}"),
            E::RefusedByBroker(why) => format!("the {peer} refused the TLS connection: {why}"),
            E::ClientCertificateWanted => format!("the {peer} wants a certificate from the client"),
            other => other.to_string(),
        }
    }

    /// Whether the same attempt may succeed later without a change of settings or certificates.
    pub fn retriable(&self) -> bool {
        use SecurityError as E;
        matches!(
            self,
            E::ClosedInHandshake
                | E::MayNeedTls
                | E::MayNeedSasl
                | E::LoginDeferred(_)
                | E::Credentials { may_recover: true, .. }
                | E::Kerberos { may_recover: true, .. }
                | E::Token { may_recover: true, .. }
        )
    }
}

impl From<SecurityError> for io::Error {
    fn from(error: SecurityError) -> io::Error {
        io::Error::new(io::ErrorKind::PermissionDenied, error)
    }
}

/// Wraps an error of the verifier for its way through rustls.
pub(super) fn refuse(error: SecurityError) -> rustls::Error {
    CertificateError::Other(rustls::OtherError(Arc::new(error))).into()
}

/// Explains an error of a TLS stream. Other errors stay as they are.
pub fn explain(error: io::Error, in_handshake: bool) -> io::Error {
    use io::ErrorKind as Kind;
    let Some(cause) = error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>())
    else {
        let closed =
            matches!(error.kind(), Kind::UnexpectedEof | Kind::ConnectionReset | Kind::BrokenPipe);
        return if in_handshake && closed {
            SecurityError::ClosedInHandshake.into()
        } else {
            error
        };
    };
    let explained = match cause {
        rustls::Error::InvalidCertificate(CertificateError::Other(other)) => {
            let inner: &(dyn StdError + 'static) = &*other.0;
            match inner.downcast_ref::<SecurityError>() {
                Some(own) => own.clone(),
                None => SecurityError::BadCertificate(other.to_string()),
            }
        }
        rustls::Error::InvalidMessage(_) if in_handshake => SecurityError::NotTls,
        rustls::Error::AlertReceived(alert) => of_alert(*alert),
        rustls::Error::PeerIncompatible(
            PeerIncompatible::ServerDoesNotSupportTls12Or13
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig,
        ) => SecurityError::Handshake(
            "the other side supports none of the allowed versions of TLS".to_owned(),
        ),
        other => SecurityError::Handshake(other.to_string()),
    };
    explained.into()
}

fn of_alert(alert: AlertDescription) -> SecurityError {
    use AlertDescription as A;
    let refused = |text: &str| SecurityError::RefusedByBroker(text.to_owned());
    match alert {
        A::CertificateRequired => SecurityError::ClientCertificateWanted,
        A::BadCertificate | A::CertificateUnknown | A::UnknownCA | A::UnsupportedCertificate => {
            refused("it does not accept the client's certificate, or wants one")
        }
        A::CertificateExpired => refused("the client's certificate has expired"),
        A::HandshakeFailure | A::InsufficientSecurity => {
            refused("no common cipher suite, or a client certificate is missing")
        }
        A::ProtocolVersion => refused("no common version of TLS"),
        other => refused(&format!("{other:?}")),
    }
}
