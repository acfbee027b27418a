//! Reads the certificates that a listener presents, valid or not.

use std::sync::Arc;

use klog_client::Dialer;
use parking_lot::Mutex;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, SignatureScheme};
use serde::Serialize;
use tokio::io::AsyncWriteExt as _;

#[derive(Serialize, Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    pub subject: String,
    pub issuer: String,
    /// In ms since 1970.
    pub valid_from: i64,
    pub valid_until: i64,
}

/// The chain at `address` as the listener sends it; empty if the listener has no TLS. The
/// connection carries no request and no credentials, so it needs no trust.
pub(crate) async fn chain(dialer: &Dialer, address: &str) -> Vec<Certificate> {
    let recorder = Arc::new(Recorder::default());
    // A listener that wants the client's certificate fails the handshake after it sent its own.
    handshake(dialer, address, recorder.clone()).await;
    std::mem::take(&mut recorder.chain.lock())
}

async fn handshake(dialer: &Dialer, address: &str, recorder: Arc<Recorder>) -> Option<()> {
    let name = ServerName::try_from(klog_base::host_of(address).to_owned()).ok()?;
    let provider = Arc::new(provider());
    let config = rustls::ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .ok()?
        .dangerous()
        .with_custom_certificate_verifier(recorder)
        .with_no_client_auth();
    let stream = dialer.connect(address).await.ok()?;
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    connector.connect(name, stream).await.ok()?.shutdown().await.ok()
}

/// Deprecated for its lack of post-quantum key exchanges, which an empty connection does not need.
#[allow(deprecated)]
fn provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn read(der: &CertificateDer<'_>) -> Option<Certificate> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let validity = certificate.validity();
    Some(Certificate {
        subject: certificate.subject().to_string(),
        issuer: certificate.issuer().to_string(),
        valid_from: validity.not_before.timestamp().saturating_mul(1000),
        valid_until: validity.not_after.timestamp().saturating_mul(1000),
    })
}

/// Accepts every chain, and keeps it.
#[derive(Debug, Default)]
struct Recorder {
    chain: Mutex<Vec<Certificate>>,
}

impl ServerCertVerifier for Recorder {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        *self.chain.lock() = std::iter::once(own).chain(others).filter_map(read).collect();
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        provider().signature_verification_algorithms.supported_schemes()
    }
}
