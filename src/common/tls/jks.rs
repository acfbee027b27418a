//! Reads Java's own keystore format, which keytool wrote by default until Java 8.

use bytes::Bytes;
use pkcs8::der::{Decode, Reader, SliceReader, asn1::OctetStringRef};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use sha1::{Digest, Sha1};
use subtle::ConstantTimeEq;

use super::pem::private_key;
use super::store::{Contents, StoreFault};
use klog_base::{Cursor, CursorError, Secret};

const DIGEST_BYTES: usize = 20;

impl From<CursorError> for StoreFault {
    fn from(_: CursorError) -> StoreFault {
        StoreFault::Truncated
    }
}

/// Without a password, certificates are read without a check of the file's integrity, as in Java.
pub(super) fn read(
    data: &[u8],
    store_password: Option<&Secret>,
    key_password: Option<&Secret>,
) -> Result<Contents, StoreFault> {
    let body_length = data.len().checked_sub(DIGEST_BYTES).ok_or(StoreFault::Truncated)?;
    let (body, digest) = data.split_at(body_length);
    if let Some(password) = store_password {
        let salted = Sha1::new_with_prefix(utf16(password)).chain_update("Mighty Aphrodite");
        let expected = salted.chain_update(body).finalize();
        if !bool::from(expected.as_slice().ct_eq(digest)) {
            return Err(StoreFault::StorePassword);
        }
    }
    let mut input = Cursor::new(Bytes::copy_from_slice(body));
    input.u32()?; // the magic number
    let version = input.u32()?;
    let count = input.u32()?;
    let mut contents = Contents::default();
    for _ in 0..count {
        let tag = input.u32()?;
        skip_text(&mut input)?; // the alias
        input.i64()?; // the time of its creation
        match tag {
            1 => {
                let length = input.u32()?;
                let key = input.take(length as usize)?;
                // A truststore may have keys that nobody asks for.
                if let Some(password) = key_password {
                    contents.keys.push(decrypt(&key, password)?);
                }
                for _ in 0..input.u32()? {
                    contents.add_certificate(certificate(&mut input, version)?, false);
                }
            }
            2 => contents.add_certificate(certificate(&mut input, version)?, true),
            _ => return Err(StoreFault::Truncated),
        }
    }
    Ok(contents)
}

fn skip_text(input: &mut Cursor) -> Result<(), StoreFault> {
    let length = input.u16()?;
    input.take(usize::from(length))?;
    Ok(())
}

fn certificate(input: &mut Cursor, version: u32) -> Result<CertificateDer<'static>, StoreFault> {
    if version > 1 {
        skip_text(input)?; // the type, always X.509
    }
    let length = input.u32()?;
    Ok(CertificateDer::from(input.take(length as usize)?.to_vec()))
}

/// The password as Java hashes it.
fn utf16(password: &Secret) -> Vec<u8> {
    password.expose().encode_utf16().flat_map(u16::to_be_bytes).collect()
}

/// Java's own cipher: the key is combined with a chain of hashes of password and salt.
fn decrypt(der: &[u8], password: &Secret) -> Result<PrivateKeyDer<'static>, StoreFault> {
    let bad_key = |_| StoreFault::BadKey;
    let encrypted = SliceReader::new(der)
        .and_then(|mut reader| {
            reader.sequence(|inner| {
                pkcs8::AlgorithmIdentifierRef::decode(inner)?;
                <&OctetStringRef>::decode(inner)
            })
        })
        .map_err(bad_key)?
        .as_bytes();
    let length = encrypted.len().checked_sub(2 * DIGEST_BYTES).ok_or(StoreFault::BadKey)?;
    let (salt, rest) = encrypted.split_at(DIGEST_BYTES);
    let (hidden, check) = rest.split_at(length);
    let password = utf16(password);
    let mut block = salt.to_vec();
    let mut key = Vec::with_capacity(length);
    for part in hidden.chunks(DIGEST_BYTES) {
        block = Sha1::new_with_prefix(&password).chain_update(&block).finalize().to_vec();
        key.extend(part.iter().zip(&block).map(|(a, b)| a ^ b));
    }
    let digest = Sha1::new_with_prefix(&password).chain_update(&key).finalize();
    match bool::from(digest.as_slice().ct_eq(check)) {
        true => private_key(key),
        false => Err(StoreFault::KeyPassword),
    }
}
