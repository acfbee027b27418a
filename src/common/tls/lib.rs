//! Key stores, certificates, and the settings of TLS for outgoing connections ([`Tls`]) and for
//! listeners ([`ListenerTls`]). `klog_net` carries the encrypted bytes.

mod certificate;
mod client_verifier;
mod context;
mod files;
mod handshake_error;
mod jks;
mod listener;
mod pem;
mod security_error;
mod settings;
mod store;
mod verifier;
mod version_1;

use std::fmt;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use files::{FileVersions, versions};

pub use certificate::CertificateDetails;
pub use handshake_error::{HandshakeError, other_protocol};
pub use listener::{ClientAuth, ListenerTls, ListenerTlsSettings};
pub use security_error::{SecurityError, explain};
pub use settings::{TlsSettings, TlsSource, TlsVersion};
pub use store::read_private_key;

/// TLS for connections with the same settings. Clones share the loaded certificates.
///
/// Certificates and keys are read from their files when the first connection needs them, and again
/// when a file has changed, so renewed certificates need no restart.
#[derive(Clone)]
pub struct Tls {
    settings: Arc<TlsSettings>,
    loaded: Arc<Mutex<Option<Loaded>>>,
}

struct Loaded {
    config: Arc<rustls::ClientConfig>,
    files: FileVersions,
}

/// Without the loaded keys.
impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Tls").field(&self.settings).finish()
    }
}

impl Default for Tls {
    fn default() -> Tls {
        Tls::new(TlsSettings::default())
    }
}

impl Tls {
    pub fn new(settings: TlsSettings) -> Tls {
        Tls { settings: Arc::new(settings), loaded: Arc::default() }
    }

    pub fn settings(&self) -> &TlsSettings {
        &self.settings
    }

    /// Reads the certificates and keys, to find their faults before the first connection. Blocks.
    ///
    /// # Errors
    /// `Store` or `Settings`.
    pub fn load(&self) -> Result<(), SecurityError> {
        self.config().map(drop)
    }

    fn config(&self) -> Result<Arc<rustls::ClientConfig>, SecurityError> {
        let mut loaded = self.loaded.lock();
        let files = versions(&self.settings);
        if let Some(current) = loaded.as_ref().filter(|current| current.files == files) {
            return Ok(current.config.clone());
        }
        match (context::build(&self.settings), loaded.as_mut()) {
            (Ok(config), _) => {
                let config = Arc::new(config);
                *loaded = Some(Loaded { config: config.clone(), files });
                Ok(config)
            }
            // Files are often replaced one after the other: the next connection tries again.
            (Err(cause), Some(current)) => {
                tracing::warn!("{cause}; connecting with the certificates read before");
                Ok(current.config.clone())
            }
            (Err(cause), None) => Err(cause),
        }
    }

    /// Performs the handshake with the server at `host`, a name or an IP address.
    ///
    /// # Errors
    /// With a [`SecurityError`] inside, unless the socket failed.
    #[doc(hidden)]
    pub fn connect<'a>(
        &self,
        host: &'a str,
        stream: TcpStream,
    ) -> BoxFuture<'a, std::io::Result<TlsStream<TcpStream>>> {
        let tls = self.clone();
        Box::pin(async move {
            let config = klog_os::blocking(move || tls.config()).await??;
            let name = ServerName::try_from(host.to_owned())
                .map_err(|_| SecurityError::Settings(format!("{host} is not a valid host name")))?;
            let connecting = TlsConnector::from(config).connect(name, stream);
            connecting.await.map_err(|cause| explain(cause, true))
        })
    }
}
