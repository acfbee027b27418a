use std::io;

use rustls::{AlertDescription, CertificateError, Error as TlsError};

use super::certificate::describe_fault;

/// Why the TLS handshake with a client failed.
#[derive(Debug, thiserror::Error)]
pub enum HandshakeError {
    /// The client speaks another protocol.
    #[error("the client speaks {}, but this listener needs TLS", protocol(first, *count))]
    NotTls {
        /// The first bytes from the client.
        first: [u8; 4],
        /// The number of bytes that have arrived.
        count: usize,
    },
    /// Many port scanners and health checks end like this.
    #[error("the client closed the connection during the TLS handshake")]
    Closed,
    #[error("the client did not complete the TLS handshake in time")]
    Slow,
    /// `ssl.principal.mapping.rules` has no rule for the client.
    #[error("no rule of ssl.principal.mapping.rules matches the client's certificate, {subject}")]
    NoPrincipal { subject: String },
    #[error("{}", explain(.0))]
    Tls(#[from] TlsError),
    #[error(transparent)]
    Socket(io::Error),
}

impl From<io::Error> for HandshakeError {
    fn from(error: io::Error) -> HandshakeError {
        match error.downcast::<TlsError>() {
            Ok(inner) => HandshakeError::Tls(inner),
            Err(error) => HandshakeError::Socket(error),
        }
    }
}

/// The protocol that a client speaks instead of Kafka's, as far as four bytes show it.
pub fn other_protocol(first: &[u8; 4]) -> Option<&'static str> {
    match first {
        b"GET " | b"POST" | b"HEAD" | b"PUT " | b"OPTI" | b"DELE" => Some("HTTP"),
        [0x16, 0x03, ..] => Some("TLS, but this listener is plaintext"),
        b"SSH-" => Some("SSH"),
        _ => None,
    }
}

fn protocol(first: &[u8; 4], count: usize) -> &'static str {
    match other_protocol(first) {
        Some(protocol) => protocol,
        // The length of a request.
        None if first[0] == 0 && count == 4 => "Kafka's protocol without TLS (security.protocol)",
        None => "another protocol",
    }
}

fn explain(error: &TlsError) -> String {
    use AlertDescription as A;
    match error {
        TlsError::AlertReceived(
            A::UnknownCA | A::BadCertificate | A::CertificateUnknown | A::UnsupportedCertificate,
        ) => "the client does not accept the certificate of this listener: it needs the CA, and a name of the \
              certificate as the broker's address"
            .into(),
        TlsError::AlertReceived(A::CertificateExpired) => {
            "the client says that the certificate of this listener has expired".into()
        }
        TlsError::AlertReceived(alert) => format!("the client ended the TLS handshake: {alert:?}"),
        TlsError::NoCertificatesPresented => {
            "the client has no certificate (ssl.client.auth=required)".into()
        }
        TlsError::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "the client's certificate was issued by none of the CAs in ssl.truststore.location".into()
        }
        TlsError::InvalidCertificate(why) => format!("the client's certificate is not valid: {}", describe_fault(why)),
        other => format!("the TLS handshake failed: {other}"),
    }
}
