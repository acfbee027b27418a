//! Reads certificates and keys from files and text. The content decides the format, so a wrong
//! `ssl.truststore.type` does no harm.

use std::path::Path;

use p12_keystore::Pkcs12Archive;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::{TlsSource, jks, pem};
use crate::SecurityError;
use klog_base::{Secret, decode_properties};

/// A larger file is no store of certificates.
const MAX_BYTES: u64 = 16 << 20;

#[derive(Default)]
pub(super) struct Contents {
    certificates: Vec<(CertificateDer<'static>, bool)>,
    pub(super) keys: Vec<PrivateKeyDer<'static>>,
}

/// Why a source is not usable.
#[derive(Debug, Clone, thiserror::Error)]
pub(super) enum StoreFault {
    #[error("{0}")]
    Unreadable(String),
    #[error("it is incomplete or damaged")]
    Truncated,
    #[error("its base64 text is damaged")]
    BadBase64,
    #[error("its private key is not valid")]
    BadKey,
    #[error("its private key is encrypted, and ssl.key.password is not set")]
    KeyPasswordMissing,
    #[error("the password of its private key is wrong")]
    KeyPassword,
    #[error("its private key has an old encryption; `openssl pkcs8 -topk8` converts it")]
    OldEncryption,
    #[error("its password is wrong")]
    StorePassword,
    #[error("it needs a password")]
    StorePasswordMissing,
    #[error("it is a JCEKS file; `keytool -importkeystore -deststoretype PKCS12` converts it")]
    Jceks,
    #[error("it is neither PEM nor PKCS12 nor JKS")]
    UnknownFormat,
}

impl Contents {
    pub(super) fn add_certificate(&mut self, der: CertificateDer<'static>, is_trusted: bool) {
        self.certificates.push((der, is_trusted));
    }

    pub(super) fn append(&mut self, mut other: Contents) {
        self.certificates.append(&mut other.certificates);
        self.keys.append(&mut other.keys);
    }

    /// The trusted certificates. A file without marks, such as PEM or the output of
    /// `openssl pkcs12 -nokeys`, is trusted as a whole.
    pub(super) fn trusted(self) -> Vec<CertificateDer<'static>> {
        let has_marks = self.certificates.iter().any(|(_, is_trusted)| *is_trusted);
        let wanted = self.certificates.into_iter().filter(|(_, trusted)| *trusted || !has_marks);
        wanted.map(|(der, _)| der).collect()
    }

    pub(super) fn all_certificates(&self) -> impl Iterator<Item = &CertificateDer<'static>> {
        self.certificates.iter().map(|(der, _)| der)
    }
}

/// Reads a source. Private keys of JKS files are only read with a `key_password`.
///
/// # Errors
/// `Store`, with the name of the source.
pub(super) fn read(
    source: &TlsSource,
    store_password: Option<&Secret>,
    key_password: Option<&Secret>,
) -> Result<Contents, SecurityError> {
    let contents = match source {
        TlsSource::Pem(text) => pem::read(text.expose(), key_password),
        TlsSource::Path(path) if path.is_dir() => read_folder(path),
        TlsSource::Path(path) => {
            read_file(path).and_then(|data| parse(&data, store_password, key_password))
        }
    };
    contents.map_err(|fault| SecurityError::Store {
        name: source.to_string(),
        detail: fault.to_string(),
    })
}

/// The private key of a source, in DER.
///
/// # Errors
/// `Store`.
pub fn read_private_key(
    source: &TlsSource,
    password: Option<&Secret>,
) -> Result<Vec<u8>, SecurityError> {
    let key = read(source, password, password)?.keys.pop();
    let (name, detail) = (source.to_string(), "it has no private key".to_owned());
    Ok(key.ok_or(SecurityError::Store { name, detail })?.secret_der().to_vec())
}

fn read_file(path: &Path) -> Result<Vec<u8>, StoreFault> {
    klog_os::read_whole_file(path, MAX_BYTES)
        .map_err(|cause| StoreFault::Unreadable(cause.to_string()))
}

/// Reads the certificates of a folder such as `/etc/ssl/certs`, and skips other files in it.
fn read_folder(folder: &Path) -> Result<Contents, StoreFault> {
    let entries =
        std::fs::read_dir(folder).map_err(|cause| StoreFault::Unreadable(cause.to_string()))?;
    let mut all = Contents::default();
    for path in entries.filter_map(|entry| Some(entry.ok()?.path())).filter(|path| path.is_file()) {
        if let Ok(found) = read_file(&path).and_then(|data| parse(&data, None, None)) {
            all.append(found);
        }
    }
    Ok(all)
}

fn parse(
    data: &[u8],
    store_password: Option<&Secret>,
    key_password: Option<&Secret>,
) -> Result<Contents, StoreFault> {
    match data {
        [0xfe, 0xed, 0xfe, 0xed, ..] => jks::read(data, store_password, key_password),
        [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreFault::Jceks),
        [0x30, 0x80..=0x84, ..] => parse_der(data, store_password),
        _ => {
            // Names in the text around the certificates may be in Latin-1.
            let text = decode_properties(data).map_err(|_| StoreFault::UnknownFormat)?;
            match text.contains("-----BEGIN ") {
                true => pem::read(&text, key_password),
                false => Err(StoreFault::UnknownFormat),
            }
        }
    }
}

/// A PKCS12 file, or a single certificate as browsers export it.
fn parse_der(data: &[u8], password: Option<&Secret>) -> Result<Contents, StoreFault> {
    let mut contents = Contents::default();
    if x509_parser::parse_x509_certificate(data).is_ok() {
        contents.add_certificate(CertificateDer::from(data.to_vec()), false);
        return Ok(contents);
    }
    let archive = Pkcs12Archive::from_pkcs12(data, password.map_or("", Secret::expose));
    let archive = archive.map_err(|cause| match (cause, password) {
        (p12_keystore::error::Error::DerError(_), _) => StoreFault::Truncated,
        (_, None) => StoreFault::StorePasswordMissing,
        (_, Some(_)) => StoreFault::StorePassword,
    })?;
    for found in &archive.certs {
        let der = CertificateDer::from(found.cert.as_der().to_vec());
        contents.add_certificate(der, found.trusted);
    }
    for found in &archive.keys {
        contents.keys.push(pem::private_key(found.key.as_der().to_vec())?);
    }
    Ok(contents)
}
