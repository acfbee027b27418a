//! SCRAM (RFC 5802) without channel binding, as Kafka uses it.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use sha2::{Digest, Sha256, Sha512};
use subtle::ConstantTimeEq;

use super::SaslMechanism;
use super::client::{SaslCredentials, SaslError};
use klog_base::Secret;

/// Kafka stores passwords with at least this many iterations, and its clients accept no fewer.
const MIN_ITERATIONS: u32 = 4096;
/// A server must not keep the client busy: this many take about a second.
const MAX_ITERATIONS: u32 = 1_000_000;

/// The hash function of a mechanism.
#[derive(Clone, Copy, Debug)]
pub(super) enum Hash {
    /// Only for the example of RFC 5802.
    #[cfg(test)]
    Sha1,
    Sha256,
    Sha512,
}

impl Hash {
    /// `None` for mechanisms without a hash function.
    pub(super) fn of(mechanism: SaslMechanism) -> Option<Hash> {
        match mechanism {
            SaslMechanism::Plain | SaslMechanism::OAuthBearer => None,
            SaslMechanism::ScramSha256 => Some(Hash::Sha256),
            SaslMechanism::ScramSha512 => Some(Hash::Sha512),
        }
    }

    pub(super) fn digest(self, data: &[u8]) -> Vec<u8> {
        match self {
            #[cfg(test)]
            Hash::Sha1 => sha1::Sha1::digest(data).to_vec(),
            Hash::Sha256 => Sha256::digest(data).to_vec(),
            Hash::Sha512 => Sha512::digest(data).to_vec(),
        }
    }

    pub(super) fn hmac(self, key: &[u8], data: &[u8]) -> Vec<u8> {
        fn mac<M: Mac + KeyInit>(key: &[u8], data: &[u8]) -> Vec<u8> {
            let mac = <M as KeyInit>::new_from_slice(key).expect("HMAC accepts keys of any length");
            mac.chain_update(data).finalize().into_bytes().to_vec()
        }
        match self {
            #[cfg(test)]
            Hash::Sha1 => mac::<Hmac<sha1::Sha1>>(key, data),
            Hash::Sha256 => mac::<Hmac<Sha256>>(key, data),
            Hash::Sha512 => mac::<Hmac<Sha512>>(key, data),
        }
    }

    pub(super) fn salted_password(self, password: &str, salt: &[u8], iterations: u32) -> Vec<u8> {
        let password = password.as_bytes();
        match self {
            #[cfg(test)]
            Hash::Sha1 => {
                pbkdf2::pbkdf2_hmac_array::<sha1::Sha1, 20>(password, salt, iterations).to_vec()
            }
            Hash::Sha256 => {
                pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(password, salt, iterations).to_vec()
            }
            Hash::Sha512 => {
                pbkdf2::pbkdf2_hmac_array::<Sha512, 64>(password, salt, iterations).to_vec()
            }
        }
    }
}

pub struct ScramClient {
    hash: Hash,
    password: Secret,
    nonce: String,
    first_bare: String,
    /// The signature that proves the server's knowledge, once the client has sent its proof.
    server_signature: Option<Vec<u8>>,
}

impl ScramClient {
    pub(super) fn start(
        hash: Hash,
        credentials: &SaslCredentials,
        nonce: String,
    ) -> (ScramClient, Vec<u8>) {
        let user = credentials.username.replace('=', "=3D").replace(',', "=2C");
        let extension = if credentials.is_token { ",tokenauth=true" } else { "" };
        let first_bare = format!("n={user},r={nonce}{extension}");
        let first = format!("n,,{first_bare}").into_bytes();
        let password = credentials.password.clone();
        (ScramClient { hash, password, nonce, first_bare, server_signature: None }, first)
    }

    pub(super) fn respond(&mut self, token: &[u8]) -> Result<Option<Vec<u8>>, SaslError> {
        let text = std::str::from_utf8(token).map_err(|_| SaslError::BadToken("not UTF-8"))?;
        match self.server_signature.take() {
            None => self.prove(text).map(Some),
            Some(expected) => verify(&expected, text).map(|()| None),
        }
    }

    /// Answers the salt with a proof of the password.
    fn prove(&mut self, server_first: &str) -> Result<Vec<u8>, SaslError> {
        if let Some(reason) = attribute(server_first, 0, "e=") {
            return Err(SaslError::Refused(reason.to_owned()));
        }
        // An extension that must be understood ("m=") would be here instead.
        let nonce = attribute(server_first, 0, "r=").ok_or(SaslError::BadToken("no nonce"))?;
        let is_answer = nonce.strip_prefix(&*self.nonce).is_some_and(|added| !added.is_empty());
        if !is_answer {
            return Err(SaslError::BadToken("its nonce does not continue the client's"));
        }
        let salt = attribute(server_first, 1, "s=").and_then(|salt| STANDARD.decode(salt).ok());
        let salt = salt.ok_or(SaslError::BadToken("no salt"))?;
        let iterations = attribute(server_first, 2, "i=").and_then(|count| count.parse().ok());
        let iterations = iterations
            .filter(|count| (MIN_ITERATIONS..=MAX_ITERATIONS).contains(count))
            .ok_or(SaslError::BadToken("its number of iterations is not 4096 to 1000000"))?;

        let hash = self.hash;
        let salted = hash.salted_password(self.password.expose(), &salt, iterations);
        let client_key = hash.hmac(&salted, b"Client Key");
        let without_proof = format!("c=biws,r={nonce}"); // biws: "n,,"
        let signed = format!("{},{server_first},{without_proof}", self.first_bare);
        let signature = hash.hmac(&hash.digest(&client_key), signed.as_bytes());
        let proof: Vec<u8> = client_key.iter().zip(&signature).map(|(a, b)| a ^ b).collect();
        let server_key = hash.hmac(&salted, b"Server Key");
        self.server_signature = Some(hash.hmac(&server_key, signed.as_bytes()));
        Ok(format!("{without_proof},p={}", STANDARD.encode(proof)).into_bytes())
    }
}

fn verify(expected: &[u8], server_final: &str) -> Result<(), SaslError> {
    if let Some(reason) = attribute(server_final, 0, "e=") {
        return Err(SaslError::Refused(reason.to_owned()));
    }
    let signature = attribute(server_final, 0, "v=").and_then(|text| STANDARD.decode(text).ok());
    match signature {
        Some(signature) if bool::from(signature.ct_eq(expected)) => Ok(()),
        _ => Err(SaslError::WrongServer),
    }
}

/// The value of the attribute at `position`, if it has this name.
pub(super) fn attribute<'a>(message: &'a str, position: usize, name: &str) -> Option<&'a str> {
    message.split(',').nth(position)?.strip_prefix(name)
}

#[cfg(test)]
#[path = "scram_tests.rs"]
mod tests;
