use std::fmt;
use std::path::PathBuf;

use klog_base::Secret;

/// Settings of TLS on outgoing connections. The default trusts the system's CAs, checks the
/// broker's certificate and name, and has no certificate of its own.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TlsSettings {
    /// The trusted CAs, or the brokers' own certificates. The system's CAs if empty.
    pub trusted: Vec<TlsSource>,
    /// The password of the sources in [`Self::trusted`].
    pub trusted_password: Option<Secret>,
    /// The client's private key and certificate chain, together or apart. None if empty.
    pub identity: Vec<TlsSource>,
    /// The password of the sources in [`Self::identity`].
    pub identity_password: Option<Secret>,
    /// The password of the private key, if it differs.
    pub key_password: Option<Secret>,
    /// Whether the broker's certificate must be trusted. Without this check, anyone between client
    /// and broker can read and change the data.
    pub verify_certificate: bool,
    /// Whether the broker's certificate must have the name in its address.
    pub verify_hostname: bool,
    /// The allowed versions of the protocol.
    pub versions: Vec<TlsVersion>,
    /// The allowed cipher suites, with IANA's names or OpenSSL's. All that klog has if empty.
    pub cipher_suites: Vec<String>,
}

impl Default for TlsSettings {
    fn default() -> TlsSettings {
        TlsSettings {
            trusted: Vec::new(),
            trusted_password: None,
            identity: Vec::new(),
            identity_password: None,
            key_password: None,
            verify_certificate: true,
            verify_hostname: true,
            versions: vec![TlsVersion::V1_2, TlsVersion::V1_3],
            cipher_suites: Vec::new(),
        }
    }
}

/// A source of certificates and keys. Its content decides the format: PEM, PKCS12 or JKS.
#[derive(Clone, Debug)]
pub enum TlsSource {
    /// A file, or a folder of files with certificates.
    Path(PathBuf),
    /// PEM text, also in one line.
    Pem(Secret),
}

impl fmt::Display for TlsSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TlsSource::Path(path) => path.display().fmt(f),
            TlsSource::Pem(_) => f.write_str("the PEM text in the properties"),
        }
    }
}

/// A version of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsVersion {
    V1_2,
    V1_3,
}
