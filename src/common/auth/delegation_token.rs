//! The parts of a delegation token (KIP-48): an id, and an HMAC of the id that only the cluster's
//! nodes can compute. The HMAC in Base64 is the token's password for SCRAM.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use super::SaslMechanism;
use super::scram::Hash;
use super::scram_credential::{
    DEFAULT_ITERATIONS, SALT_BYTES, ScramCredential, scram_salt, scram_salted_password,
};
use klog_base::Secret;

/// The HMAC of a token. `secret` is the same on all nodes.
pub fn token_hmac(secret: &Secret, id: &str) -> Vec<u8> {
    Hash::Sha512.hmac(secret.expose().as_bytes(), id.as_bytes())
}

/// The credential that a login with a token is checked against. Takes milliseconds. `None` for PLAIN. The salt is
/// the same on all nodes and at each login, like that of a user.
pub fn token_credential(mechanism: SaslMechanism, hmac: &[u8]) -> Option<ScramCredential> {
    let mut random = [0; SALT_BYTES];
    random.copy_from_slice(&Hash::Sha512.hmac(hmac, b"salt")[..SALT_BYTES]);
    let (salt, password) = (scram_salt(random), Secret::new(STANDARD.encode(hmac)));
    let salted = scram_salted_password(mechanism, &password, &salt, DEFAULT_ITERATIONS)?;
    ScramCredential::from_salted(mechanism, &salted, salt.into(), DEFAULT_ITERATIONS)
}
