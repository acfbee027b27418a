//! Turns settings into rustls' configuration.

use std::sync::Arc;

use rustls::crypto::ring::kx_group::{SECP256R1, SECP384R1, X25519};
use rustls::crypto::{CryptoProvider, SupportedKxGroup};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, RootCertStore, SupportedCipherSuite, SupportedProtocolVersion};
use x509_parser::x509::X509Version;

use super::store::{self, Contents};
use super::verifier::Verifier;
use super::{TlsSettings, TlsVersion};
use crate::SecurityError;

pub(super) fn build(settings: &TlsSettings) -> Result<ClientConfig, SecurityError> {
    let provider = Arc::new(provider(&settings.cipher_suites)?);
    let invalid = |cause: rustls::Error| SecurityError::Settings(cause.to_string());
    if !settings.verify_certificate {
        tracing::warn!(
            "the brokers' certificates are not verified: others can read and change data"
        );
    } else if !settings.verify_hostname {
        tracing::debug!("the names in the brokers' certificates are not verified");
    }
    let trusted = if settings.verify_certificate { trusted(settings)? } else { Vec::new() };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(trusted.iter().filter(|der| may_issue(der)).cloned());
    let verifier = Verifier {
        roots,
        trusted,
        algorithms: provider.signature_verification_algorithms,
        verify_certificate: settings.verify_certificate,
        verify_hostname: settings.verify_hostname,
    };
    let builder = ClientConfig::builder_with_provider(provider.clone())
        .with_protocol_versions(&versions(settings))
        .map_err(invalid)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier));
    match identity(settings, &provider)? {
        // rustls' shorter way parses the certificate, and so refuses version 1.
        Some((chain, key)) => {
            let key = provider.key_provider.load_private_key(key).map_err(invalid)?;
            let pair = SingleCertAndKey::from(CertifiedKey::new(chain, key));
            Ok(builder.with_client_cert_resolver(Arc::new(pair)))
        }
        None => Ok(builder.with_no_client_auth()),
    }
}

pub(super) fn versions(settings: &TlsSettings) -> Vec<&'static SupportedProtocolVersion> {
    let version = |version: &TlsVersion| match version {
        TlsVersion::V1_2 => &rustls::version::TLS12,
        TlsVersion::V1_3 => &rustls::version::TLS13,
    };
    settings.versions.iter().map(version).collect()
}

/// P-384 takes several times as long as the others, so a client of klog offers it last.
const KEY_EXCHANGES: [&dyn SupportedKxGroup; 3] = [X25519, SECP256R1, SECP384R1];
/// The key exchanges that a listener prefers. With P-384 among them, rustls would choose that one.
pub(super) const FAST_KEY_EXCHANGES: [&dyn SupportedKxGroup; 2] = [X25519, SECP256R1];

/// rustls deprecates ring because it has no key exchange that resists quantum computers. The
/// alternative makes the binary larger and slower to build.
#[allow(deprecated)]
pub(super) fn provider(cipher_suites: &[String]) -> Result<CryptoProvider, SecurityError> {
    let mut provider = rustls::crypto::ring::default_provider();
    provider.kx_groups = KEY_EXCHANGES.to_vec();
    if !cipher_suites.is_empty() {
        let all = provider.cipher_suites.clone();
        provider.cipher_suites.retain(|suite| is_allowed(*suite, cipher_suites));
        if provider.cipher_suites.is_empty() {
            let names: Vec<String> = all.into_iter().map(iana_name).collect();
            return Err(SecurityError::Settings(format!(
                "none of the cipher suites is supported; klog has {}",
                names.join(", ")
            )));
        }
    }
    Ok(provider)
}

/// A listener with fewer cipher suites than configured could refuse clients that worked before.
pub(super) fn refuse_unknown_suites(names: &[String]) -> Result<(), SecurityError> {
    let all = provider(&[])?.cipher_suites;
    let is_known =
        |name: &&String| all.iter().any(|suite| is_allowed(*suite, std::slice::from_ref(name)));
    match names.iter().find(|name| !is_known(name)) {
        None => Ok(()),
        Some(name) => {
            let known: Vec<String> = all.into_iter().map(iana_name).collect();
            let known = known.join(", ");
            Err(SecurityError::Settings(format!(
                "ssl.cipher.suites: klog has no {name}, but {known}"
            )))
        }
    }
}

/// OpenSSL's lists concern only TLS 1.2.
fn is_allowed(suite: SupportedCipherSuite, names: &[String]) -> bool {
    let iana = iana_name(suite);
    let openssl = iana.trim_start_matches("TLS_").replace("_WITH_", "_").replace("AES_", "AES");
    let openssl = openssl.replace('_', "-").replace("POLY1305-SHA256", "POLY1305");
    let is_openssl_list = names.iter().all(|name| name.contains('-'));
    names.iter().any(|name| name.eq_ignore_ascii_case(&iana) || *name == openssl)
        || (suite.tls13().is_some() && is_openssl_list)
}

fn iana_name(suite: SupportedCipherSuite) -> String {
    format!("{:?}", suite.suite()).replace("TLS13_", "TLS_")
}

pub(super) fn trusted(
    settings: &TlsSettings,
) -> Result<Vec<CertificateDer<'static>>, SecurityError> {
    if settings.trusted.is_empty() {
        let system = rustls_native_certs::load_native_certs();
        return match system.certs.is_empty() {
            true => Err(SecurityError::Settings(
                "the system has no trusted CAs, and none are configured".to_owned(),
            )),
            false => Ok(system.certs),
        };
    }
    let mut all = Vec::new();
    for source in &settings.trusted {
        let found = store::read(source, settings.trusted_password.as_ref(), None)?.trusted();
        if found.is_empty() {
            let detail = "it has no certificate".to_owned();
            return Err(SecurityError::Store { name: source.to_string(), detail });
        }
        all.extend(found);
    }
    Ok(all)
}

/// Whether others are trusted because of a trusted certificate. The certificate of a single broker
/// vouches for no other one. Certificates of version 1 do not say what they are for.
pub(super) fn may_issue(der: &CertificateDer<'_>) -> bool {
    x509_parser::parse_x509_certificate(der).is_ok_and(|(_, certificate)| {
        certificate.is_ca() || certificate.version() == X509Version::V1
    })
}

type Identity = (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>);

/// The client's key with its certificate first and the issuers behind it.
pub(super) fn identity(
    settings: &TlsSettings,
    provider: &CryptoProvider,
) -> Result<Option<Identity>, SecurityError> {
    let Some(first) = settings.identity.first() else { return Ok(None) };
    let store_password = settings.identity_password.as_ref();
    let key_password = settings.key_password.as_ref().or(store_password);
    let mut all = Contents::default();
    for source in &settings.identity {
        all.append(store::read(source, store_password, key_password)?);
    }
    let fault =
        |detail: &str| SecurityError::Store { name: first.to_string(), detail: detail.to_owned() };
    if all.keys.is_empty() {
        return Err(fault(match key_password {
            None => "it has no private key that can be read without a password",
            Some(_) => "it has no private key",
        }));
    }
    for key in &all.keys {
        let signing = provider.key_provider.load_private_key(key.clone_key());
        let signing = signing.map_err(|_| {
            fault("klog cannot use its private key: it knows RSA with 2048 to 8192 bits, the curves P-256 and P-384, and Ed25519")
        })?;
        let belongs = |certificate: &&CertificateDer<'static>| {
            // rustls itself does not compare the keys of certificates of version 1.
            let details = x509_parser::parse_x509_certificate(certificate);
            let public_key = signing.public_key();
            details.is_ok_and(|(_, it)| Some(it.public_key().raw) == public_key.as_deref())
        };
        if let Some(own) = all.all_certificates().find(belongs) {
            return Ok(Some((chain_of(own, &all), key.clone_key())));
        }
    }
    Err(fault("its private key belongs to none of the certificates"))
}

/// The certificate and those that issued it, as far as the store has them.
fn chain_of(own: &CertificateDer<'static>, all: &Contents) -> Vec<CertificateDer<'static>> {
    let mut chain = vec![own.clone()];
    while let Some(next) = chain.last().and_then(|last| issuer_of(last, all)) {
        if chain.contains(&next) {
            break; // the root
        }
        chain.push(next);
    }
    chain
}

fn issuer_of(der: &CertificateDer<'_>, all: &Contents) -> Option<CertificateDer<'static>> {
    let (_, certificate) = x509_parser::parse_x509_certificate(der).ok()?;
    let is_issuer = |other: &&CertificateDer<'static>| {
        let other = x509_parser::parse_x509_certificate(other);
        other.is_ok_and(|(_, other)| other.subject() == certificate.issuer())
    };
    all.all_certificates().find(is_issuer).cloned()
}
