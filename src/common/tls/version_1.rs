//! Certificates of X.509 version 1, which Java accepts and rustls cannot parse. OpenSSL before 3.2 makes
//! one if it gets no extensions.

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use rustls::{CertificateError, DigitallySignedStruct, Error};
use x509_parser::certificate::X509Certificate;
use x509_parser::x509::X509Version;

use super::TlsVersion;
use super::context::may_issue;

/// `None` for a certificate of another version.
pub(super) fn parse<'a>(der: &'a CertificateDer<'_>) -> Option<X509Certificate<'a>> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    (certificate.version() == X509Version::V1).then_some(certificate)
}

/// Whether a trusted CA has signed the certificate itself. A CA that may only vouch for some names
/// does not count.
pub(super) fn has_trusted_issuer(
    certificate: &X509Certificate<'_>,
    trusted: &[CertificateDer<'static>],
    algorithms: &WebPkiSupportedAlgorithms,
) -> bool {
    let (signed, signature) =
        (certificate.tbs_certificate.as_ref(), &certificate.signature_value.data);
    let issuers = trusted.iter().filter(|der| may_issue(der));
    issuers.filter_map(|der| x509_parser::parse_x509_certificate(der).ok()).any(|(_, issuer)| {
        issuer.subject() == certificate.issuer()
            && issuer.name_constraints().is_ok_and(|limits| limits.is_none())
            && has_signed(&issuer, algorithms.all, signed, signature)
    })
}

/// # Errors
/// The certificate has expired, or is not valid yet.
pub(super) fn check_time(certificate: &X509Certificate<'_>, now: UnixTime) -> Result<(), Error> {
    let (validity, now) =
        (certificate.validity(), i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
    if now > validity.not_after.timestamp() {
        return Err(CertificateError::Expired.into());
    }
    if now < validity.not_before.timestamp() {
        return Err(CertificateError::NotValidYet.into());
    }
    Ok(())
}

/// Checks that the other side of a handshake has the key of its certificate, of any version.
pub(super) fn verify_handshake(
    version: TlsVersion,
    (message, signature): (&[u8], &DigitallySignedStruct),
    der: &CertificateDer<'_>,
    algorithms: &WebPkiSupportedAlgorithms,
) -> Result<HandshakeSignatureValid, Error> {
    match (parse(der), version) {
        (None, TlsVersion::V1_2) => verify_tls12_signature(message, der, signature, algorithms),
        (None, TlsVersion::V1_3) => verify_tls13_signature(message, der, signature, algorithms),
        (Some(owner), TlsVersion::V1_2) => {
            let of_scheme =
                algorithms.mapping.iter().find(|(scheme, _)| *scheme == signature.scheme);
            match of_scheme
                .is_some_and(|(_, all)| has_signed(&owner, all, message, signature.signature()))
            {
                true => Ok(HandshakeSignatureValid::assertion()),
                false => Err(CertificateError::BadSignature.into()),
            }
        }
        (Some(owner), TlsVersion::V1_3) => {
            let key = owner.public_key().raw.into();
            rustls::crypto::verify_tls13_signature_with_raw_key(
                message, &key, signature, algorithms,
            )
        }
    }
}

/// An algorithm for another type of key refuses the key.
fn has_signed(
    owner: &X509Certificate<'_>,
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = &owner.public_key().subject_public_key.data;
    algorithms.iter().any(|algorithm| algorithm.verify_signature(key, message, signature).is_ok())
}
