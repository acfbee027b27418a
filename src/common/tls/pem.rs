//! Reads PEM as people store it: with any line ends, in one line with spaces or with `\n` as two
//! characters (from environment variables), and with text around it.

use base64::Engine as _;
use base64::alphabet::STANDARD;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::store::{Contents, StoreFault};
use klog_base::Secret;

const BEGIN: &str = "-----BEGIN ";
const DASHES: &str = "-----";

const BASE64: GeneralPurpose = GeneralPurpose::new(
    &STANDARD,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// Errors never quote the text, which may be a private key.
pub(super) fn read(text: &str, password: Option<&Secret>) -> Result<Contents, StoreFault> {
    let mut contents = Contents::default();
    let mut rest = text;
    while let Some(start) = rest.find(BEGIN) {
        let section = &rest[start + BEGIN.len()..];
        let (label, body) = section.split_once(DASHES).ok_or(StoreFault::Truncated)?;
        let end = body.find("-----END").ok_or(StoreFault::Truncated)?;
        rest = &body[end + DASHES.len()..];
        let body = &body[..end];
        match label {
            "CERTIFICATE" | "X509 CERTIFICATE" => {
                contents.add_certificate(CertificateDer::from(decode(body)?), false);
            }
            "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY" => {
                if body.contains("Proc-Type") {
                    return Err(StoreFault::OldEncryption);
                }
                contents.keys.push(private_key(decode(body)?)?);
            }
            "ENCRYPTED PRIVATE KEY" => {
                let password = password.ok_or(StoreFault::KeyPasswordMissing)?;
                contents.keys.push(decrypt(&decode(body)?, password)?);
            }
            // Parameters of a key, a request, a public key.
            _ => {}
        }
    }
    Ok(contents)
}

fn decode(body: &str) -> Result<Vec<u8>, StoreFault> {
    let body = body.replace("\\r", "").replace("\\n", "");
    let digits: String =
        body.chars().filter(|c| !c.is_whitespace() && !"\\\"',".contains(*c)).collect();
    BASE64.decode(digits).map_err(|_| StoreFault::BadBase64)
}

pub(super) fn private_key(der: Vec<u8>) -> Result<PrivateKeyDer<'static>, StoreFault> {
    PrivateKeyDer::try_from(der).map_err(|_| StoreFault::BadKey)
}

fn decrypt(der: &[u8], password: &Secret) -> Result<PrivateKeyDer<'static>, StoreFault> {
    let encrypted =
        pkcs8::EncryptedPrivateKeyInfoRef::try_from(der).map_err(|_| StoreFault::OldEncryption)?;
    let key = encrypted.decrypt(password.expose()).map_err(|_| StoreFault::KeyPassword)?;
    private_key(key.as_bytes().to_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pem_is_read_in_every_form_that_people_store() {
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let pem = pair.cert.pem() + &pair.signing_key.serialize_pem();
        for text in [
            pem.clone(),
            pem.replace('\n', "\r\n"),
            pem.replace('\n', " "),
            pem.replace('\n', "\\n"),
            pem.replace('\n', ""),
            format!("subject=CN = Test CA\n\n{pem}"),
        ] {
            let contents = read(&text, None).unwrap();
            assert_eq!(
                contents.all_certificates().collect::<Vec<_>>(),
                [pair.cert.der()],
                "{text}"
            );
            assert_eq!(contents.keys[0].secret_der(), pair.signing_key.serialized_der());
        }
        let key = pair.signing_key.serialize_pem();
        let damaged = key.replace("-----END", "*-----END");
        let fault = read(&damaged, None).err().unwrap();
        assert_eq!(fault.to_string(), "its base64 text is damaged");
        assert!(read(&key[..key.len() / 2], None).is_err());
    }
}
