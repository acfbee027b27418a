//! Checks the certificates of clients as Java's broker does: a certificate that is itself in the
//! truststore needs no issuer there.

use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::WebPkiClientVerifier;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};

use super::context::may_issue;
use super::{TlsVersion, version_1};
use crate::SecurityError;

#[derive(Debug)]
pub(super) struct ClientVerifier {
    /// `None` if the truststore has only certificates of clients.
    issuers: Option<Arc<dyn ClientCertVerifier>>,
    trusted: Vec<CertificateDer<'static>>,
    provider: Arc<CryptoProvider>,
    is_mandatory: bool,
}

impl ClientVerifier {
    pub(super) fn new(
        trusted: Vec<CertificateDer<'static>>,
        provider: Arc<CryptoProvider>,
        is_mandatory: bool,
    ) -> Result<ClientVerifier, SecurityError> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(trusted.iter().filter(|der| may_issue(der)).cloned());
        let issuers = match roots.is_empty() {
            true => None,
            false => {
                let builder =
                    WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
                let built = builder.build();
                Some(built.map_err(|cause| SecurityError::Settings(cause.to_string()))?)
            }
        };
        Ok(ClientVerifier { issuers, trusted, provider, is_mandatory })
    }
}

impl ClientCertVerifier for ClientVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        // With single clients in the truststore, a list would keep the others from trying.
        match &self.issuers {
            Some(issuers) if self.trusted.iter().all(may_issue) => issuers.root_hint_subjects(),
            _ => &[],
        }
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        if self.trusted.contains(end_entity) {
            let (_, details) = x509_parser::parse_x509_certificate(end_entity)
                .map_err(|_| Error::from(CertificateError::BadEncoding))?;
            return version_1::check_time(&details, now).map(|()| ClientCertVerified::assertion());
        }
        let algorithms = &self.provider.signature_verification_algorithms;
        if let Some(old) = version_1::parse(end_entity)
            && version_1::has_trusted_issuer(&old, &self.trusted, algorithms)
        {
            return version_1::check_time(&old, now).map(|()| ClientCertVerified::assertion());
        }
        match &self.issuers {
            Some(issuers) => issuers.verify_client_cert(end_entity, intermediates, now),
            None => Err(CertificateError::UnknownIssuer.into()),
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        version_1::verify_handshake(TlsVersion::V1_2, (message, signature), certificate, algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let algorithms = &self.provider.signature_verification_algorithms;
        version_1::verify_handshake(TlsVersion::V1_3, (message, signature), certificate, algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
