//! Checks the broker's certificate as strictly as Java's clients and librdkafka do.
//!
//! rustls alone refuses two kinds of certificates that work with those: a trusted certificate that
//! is marked as a CA (`openssl req -x509` makes it so), and one with its name only in the subject
//! (keytool makes it so).

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use x509_parser::certificate::X509Certificate;

use super::certificate::{describe_fault, matches_host, names};
use super::{TlsVersion, version_1};
use crate::SecurityError;
use crate::security_error::refuse;
use klog_base::{Millis, utc_time};

#[derive(Debug)]
pub(super) struct Verifier {
    pub(super) roots: RootCertStore,
    /// The certificates in `roots`.
    pub(super) trusted: Vec<CertificateDer<'static>>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    pub(super) verify_certificate: bool,
    pub(super) verify_hostname: bool,
}

impl Verifier {
    fn verify(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let (_, details) = x509_parser::parse_x509_certificate(end_entity)
            .map_err(|_| Error::from(CertificateError::BadEncoding))?;
        check_time(&details, now)?;
        if let Some(old) = version_1::parse(end_entity)
            && (self.trusted.contains(end_entity)
                || version_1::has_trusted_issuer(&old, &self.trusted, &self.algorithms))
        {
            let (host, names) = (server_name.to_str().into_owned(), names(&old));
            let is_name = matches!(server_name, ServerName::DnsName(_));
            return match !self.verify_hostname
                || is_name && names.iter().any(|name| matches_host(name, &host))
            {
                true => Ok(()),
                false => Err(refuse(SecurityError::WrongName { host, names: names.join(", ") })),
            };
        }
        let parsed = ParsedCertificate::try_from(end_entity)
            .map_err(|cause| self.explain(cause, &details, intermediates))?;
        if !self.trusted.contains(end_entity) {
            let algorithms = self.algorithms.all;
            let roots = &self.roots;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                intermediates,
                now,
                algorithms,
            )
            .map_err(|cause| self.explain(cause, &details, intermediates))?;
        }
        if self.verify_hostname { check_name(&parsed, &details, server_name) } else { Ok(()) }
    }

    fn explain(
        &self,
        cause: Error,
        details: &X509Certificate<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> Error {
        match cause {
            Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
                let last = intermediates.last();
                let last = last.and_then(|der| x509_parser::parse_x509_certificate(der).ok());
                let issuer = last.as_ref().map_or(details.issuer(), |(_, one)| one.issuer());
                let (issuer, trusted) = (issuer.to_string(), self.trusted.len());
                refuse(SecurityError::UnknownIssuer { issuer, trusted })
            }
            Error::InvalidCertificate(other) => {
                refuse(SecurityError::BadCertificate(describe_fault(&other)))
            }
            other => other,
        }
    }
}

fn check_time(details: &X509Certificate<'_>, now: UnixTime) -> Result<(), Error> {
    let (validity, now) = (details.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
    let time = |seconds: i64| utc_time(Millis(seconds.saturating_mul(1000)));
    let (first, last) = (validity.not_before.timestamp(), validity.not_after.timestamp());
    let bounds = if now > last {
        format!("until {}", time(last))
    } else if now < first {
        format!("from {} on", time(first))
    } else {
        return Ok(());
    };
    Err(refuse(SecurityError::NotValidNow(bounds)))
}

/// Compares the name with the certificate's alternative names, or with its subject if it has none.
fn check_name(
    parsed: &ParsedCertificate<'_>,
    details: &X509Certificate<'_>,
    server_name: &ServerName<'_>,
) -> Result<(), Error> {
    let Err(cause) = verify_server_name(parsed, server_name) else { return Ok(()) };
    let host = server_name.to_str().into_owned();
    let names = names(details);
    let has_alternative = details.subject_alternative_name().is_ok_and(|names| names.is_some());
    let is_subject = !has_alternative && matches!(server_name, ServerName::DnsName(_));
    if is_subject && names.iter().any(|name| matches_host(name, &host)) {
        return Ok(());
    }
    match cause {
        Error::InvalidCertificate(
            CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
        ) => Err(refuse(SecurityError::WrongName { host, names: names.join(", ") })),
        other => Err(other),
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.verify_certificate {
            self.verify(end_entity, intermediates, server_name, now)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let signed = (message, signature);
        version_1::verify_handshake(TlsVersion::V1_2, signed, certificate, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let signed = (message, signature);
        version_1::verify_handshake(TlsVersion::V1_3, signed, certificate, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
