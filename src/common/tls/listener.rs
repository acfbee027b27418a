//! TLS of a listener: its certificate, and the clients' certificates that it accepts.

use std::io;
use std::sync::Arc;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::CertificateDer;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ClientHello, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConnection, Connection, ServerConfig, ServerConnection};

use super::certificate::CertificateDetails;
use super::client_verifier::ClientVerifier;
use super::files::{FileVersions, versions};
use super::{HandshakeError, Tls, TlsSettings, context};
use crate::SecurityError;
use crate::security_error::explain;
use klog_auth::{Principal, PrincipalRules};
use klog_base::{Millis, utc_time};

/// Whether a listener asks its clients for certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum ClientAuth {
    #[default]
    None,
    /// A client may have one. One that is not trusted ends the handshake.
    Requested,
    Required,
}

/// Settings of TLS on a listener.
#[derive(Clone, Debug)]
pub struct ListenerTlsSettings {
    /// The certificate of the listener, the CAs of clients, versions and cipher suites.
    pub common: TlsSettings,
    pub client_auth: ClientAuth,
    /// Turns the subject of a client's certificate into a principal. `None` if the client logs in with
    /// SASL.
    pub principals: Option<PrincipalRules>,
    /// Whether a renewed certificate may have another subject.
    pub allow_other_subject: bool,
    /// Whether a renewed certificate may lack names of the one before.
    pub allow_fewer_names: bool,
}

/// TLS of a listener. New connections use the newest certificate that has been loaded.
pub struct ListenerTls {
    settings: ListenerTlsSettings,
    current: ArcSwap<Loaded>,
    /// The files that could not be loaded, which are not worth another attempt.
    refused: Mutex<Option<FileVersions>>,
}

struct Loaded {
    config: Arc<ServerConfig>,
    /// The same with only the fast key exchanges.
    fast: Arc<ServerConfig>,
    certificate: CertificateDetails,
    files: FileVersions,
}

/// Without the loaded keys.
impl std::fmt::Debug for ListenerTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("ListenerTls").field(&self.settings).finish()
    }
}

impl ListenerTls {
    /// Reads certificates and keys. Blocks.
    ///
    /// # Errors
    /// `Store` or `Settings`, also if the certificate has expired.
    pub fn load(settings: ListenerTlsSettings, now: Millis) -> Result<ListenerTls, SecurityError> {
        let loaded = Loaded::read(&settings, now)?;
        let current = ArcSwap::from_pointee(loaded);
        Ok(ListenerTls { settings, current, refused: Mutex::default() })
    }

    /// The settings for the next connection, for a server that performs the handshake itself.
    pub fn config(&self) -> Arc<ServerConfig> {
        self.current.load().config.clone()
    }

    /// The details of the certificate in use.
    pub fn certificate(&self) -> CertificateDetails {
        self.current.load().certificate.clone()
    }

    /// Reads the files again if they have changed. Returns whether new connections get another
    /// certificate or other CAs. Blocks.
    ///
    /// # Errors
    /// Why the new files are refused. The ones from before stay in use, and this is reported once.
    pub fn reload(&self, now: Millis) -> Result<bool, SecurityError> {
        let files = versions(&self.settings.common);
        let current = self.current.load();
        let mut refused = self.refused.lock();
        if files == current.files || refused.as_ref() == Some(&files) {
            return Ok(false);
        }
        let checked = Loaded::read(&self.settings, now).and_then(|new| {
            self.check_renewal(&current.certificate, &new.certificate)?;
            Ok(new)
        });
        match checked {
            Ok(new) => {
                self.current.store(Arc::new(new));
                *refused = None;
                Ok(true)
            }
            Err(cause) => {
                *refused = Some(files);
                Err(cause)
            }
        }
    }

    /// Refuses a certificate that is probably that of another server.
    fn check_renewal(
        &self,
        old: &CertificateDetails,
        new: &CertificateDetails,
    ) -> Result<(), SecurityError> {
        if !self.settings.allow_other_subject && new.subject != old.subject {
            return Err(SecurityError::Settings(format!(
                "the new certificate is that of {}, not of {} (ssl.allow.dn.changes=true accepts that)",
                new.subject, old.subject
            )));
        }
        let is_missing = |name: &&String| !new.names.contains(name);
        match old.names.iter().find(is_missing) {
            Some(name) if !self.settings.allow_fewer_names => {
                Err(SecurityError::Settings(format!(
                    "the new certificate lacks the name {name} (ssl.allow.san.changes=true accepts that)"
                )))
            }
            _ => Ok(()),
        }
    }

    /// The settings for a client: with the fast key exchanges, if it offers one of them.
    pub fn config_for(&self, hello: &ClientHello<'_>) -> Arc<ServerConfig> {
        let current = self.current.load();
        let offered = hello.named_groups().unwrap_or_default();
        let is_offered = |group: &&dyn SupportedKxGroup| offered.contains(&group.name());
        let is_fast = context::FAST_KEY_EXCHANGES.iter().any(is_offered);
        if is_fast { current.fast.clone() } else { current.config.clone() }
    }

    /// Shakes hands in memory with a client that connects to `host`. Returns the client's principal.
    ///
    /// # Errors
    /// The reason of the side that refuses.
    pub fn rehearse(&self, client: &Tls, host: &str) -> Result<Principal, String> {
        let name =
            host.to_owned().try_into().map_err(|_| format!("{host} is not a valid host name"))?;
        let config = client.config().map_err(|cause| cause.to_string())?;
        let of_client = |cause: rustls::Error| explain(io::Error::other(cause), true).to_string();
        let of_server = |cause: rustls::Error| HandshakeError::Tls(cause).to_string();
        let mut client = Connection::from(ClientConnection::new(config, name).map_err(of_client)?);
        let mut server = Connection::from(ServerConnection::new(self.config()).map_err(of_server)?);
        while client.wants_write() || server.wants_write() {
            pass(&mut client, &mut server).map_err(of_server)?;
            pass(&mut server, &mut client).map_err(of_client)?;
        }
        let certificate = server.peer_certificates().and_then(<[_]>::first).cloned();
        self.owner(certificate).map_err(|cause| cause.to_string())
    }

    /// The owner of a client's certificate, which a handshake has verified.
    pub fn owner(
        &self,
        certificate: Option<CertificateDer<'_>>,
    ) -> Result<Principal, HandshakeError> {
        let (Some(rules), Some(certificate)) = (&self.settings.principals, certificate) else {
            return Ok(Principal::ANONYMOUS);
        };
        let subject = CertificateDetails::read(&certificate).map(|details| details.subject);
        let subject = subject.unwrap_or_default();
        match rules.apply(&subject) {
            Some(name) => Ok(Principal::user(name)),
            None => Err(HandshakeError::NoPrincipal { subject }),
        }
    }
}

/// Hands over the bytes that one side of a handshake has written.
fn pass(from: &mut Connection, to: &mut Connection) -> Result<(), rustls::Error> {
    let mut bytes = Vec::new();
    while from.wants_write() && from.write_tls(&mut bytes).is_ok() {}
    let mut rest = &bytes[..];
    while !rest.is_empty() && to.read_tls(&mut rest).is_ok_and(|count| count > 0) {
        to.process_new_packets()?;
    }
    Ok(())
}

impl Loaded {
    fn read(settings: &ListenerTlsSettings, now: Millis) -> Result<Loaded, SecurityError> {
        let common = &settings.common;
        let files = versions(common);
        context::refuse_unknown_suites(&common.cipher_suites)?;
        let provider = Arc::new(context::provider(&common.cipher_suites)?);
        let Some((chain, key)) = context::identity(common, &provider)? else {
            return Err(SecurityError::Settings("the listener has no certificate".to_owned()));
        };
        let certificate = chain.first().and_then(CertificateDetails::read).ok_or_else(|| {
            SecurityError::Settings("the listener's certificate is damaged".to_owned())
        })?;
        if certificate.valid_until < now {
            let time = utc_time(certificate.valid_until);
            let message = format!("the certificate of {} expired at {time}", certificate.subject);
            return Err(SecurityError::Settings(message));
        }
        let mut issuers = chain.iter().skip(1).filter_map(CertificateDetails::read);
        if let Some(issuer) = issuers.find(|issuer| issuer.valid_until < now) {
            // A client that knows a newer certificate of this CA still connects.
            let (subject, time) = (issuer.subject, utc_time(issuer.valid_until));
            tracing::warn!(
                "the certificate of {subject}, a CA in the chain of {}, expired at {time}: clients will refuse the chain",
                certificate.subject
            );
        }
        let invalid = |cause: rustls::Error| SecurityError::Settings(cause.to_string());
        let verifier: Arc<dyn ClientCertVerifier> = match settings.client_auth {
            ClientAuth::None => WebPkiClientVerifier::no_client_auth(),
            wanted => {
                let trusted = context::trusted(common)?;
                let is_mandatory = wanted == ClientAuth::Required;
                Arc::new(ClientVerifier::new(trusted, provider.clone(), is_mandatory)?)
            }
        };
        // As in Java, the clients decide which certificates they accept: some still accept version 1.
        let key = provider.key_provider.load_private_key(key).map_err(invalid)?;
        let pair = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key)));
        let config = |provider: Arc<CryptoProvider>| {
            let builder = ServerConfig::builder_with_provider(provider)
                .with_protocol_versions(&context::versions(common))
                .map_err(invalid)?
                .with_client_cert_verifier(verifier.clone());
            Ok::<_, SecurityError>(Arc::new(builder.with_cert_resolver(pair.clone())))
        };
        let fast = CryptoProvider {
            kx_groups: context::FAST_KEY_EXCHANGES.to_vec(),
            ..(*provider).clone()
        };
        let fast = config(Arc::new(fast))?;
        Ok(Loaded { config: config(provider)?, fast, certificate, files })
    }
}
