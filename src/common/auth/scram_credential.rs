//! What a server stores about a password for SCRAM.

use std::fmt;

use bytes::Bytes;

use super::SaslMechanism;
use super::scram::Hash;
use klog_base::Secret;

/// The iterations of a new password, as in Kafka's tools.
pub const DEFAULT_ITERATIONS: i32 = 4096;
/// Random bytes for [`scram_salt`].
pub const SALT_BYTES: usize = 17;
/// Kafka's tools write salts in this base.
const SALT_BASE: u32 = 36;

/// The keys of a user's password. Their holder can pretend to be the server.
#[derive(Clone, PartialEq, Eq)]
pub struct ScramCredential {
    pub salt: Bytes,
    pub stored_key: Bytes,
    pub server_key: Bytes,
    pub iterations: i32,
}

impl fmt::Debug for ScramCredential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScramCredential")
            .field("iterations", &self.iterations)
            .finish_non_exhaustive()
    }
}

impl ScramCredential {
    /// The keys of a password, after [`scram_salted_password`]. `None` for PLAIN.
    pub fn from_salted(
        mechanism: SaslMechanism,
        salted: &[u8],
        salt: Bytes,
        iterations: i32,
    ) -> Option<ScramCredential> {
        let hash = Hash::of(mechanism)?;
        let stored_key = hash.digest(&hash.hmac(salted, b"Client Key")).into();
        let server_key = hash.hmac(salted, b"Server Key").into();
        Some(ScramCredential { salt, stored_key, server_key, iterations })
    }

    /// The credential that an unknown user seems to have. The salt is the same at each attempt, and
    /// no password fits.
    pub(super) fn decoy(seed: &[u8], user: &str, hash: Hash, iterations: i32) -> ScramCredential {
        let random = hash.hmac(seed, user.as_bytes());
        let salt = scram_salt(*random.first_chunk().expect("every hash has 32 bytes")).into();
        let key = Bytes::from(hash.hmac(seed, &random));
        ScramCredential { salt, stored_key: key.clone(), server_key: key, iterations }
    }
}

/// The hash of a password that a client sends to AlterUserScramCredentials. Takes milliseconds.
/// `None` for PLAIN.
pub fn scram_salted_password(
    mechanism: SaslMechanism,
    password: &Secret,
    salt: &[u8],
    iterations: i32,
) -> Option<Vec<u8>> {
    let iterations = u32::try_from(iterations).ok()?;
    Some(Hash::of(mechanism)?.salted_password(password.expose(), salt, iterations))
}

/// Writes 130 random bits as the salt of a new password. Has the form of the salts of Kafka's tools,
/// so that the salt does not show whether a user exists.
pub fn scram_salt(mut random: [u8; SALT_BYTES]) -> Vec<u8> {
    random[0] &= 3;
    let mut digits = Vec::new();
    while random.iter().any(|byte| *byte != 0) {
        let mut rest = 0;
        for byte in &mut random {
            let value = rest << 8 | u32::from(*byte);
            (*byte, rest) = ((value / SALT_BASE) as u8, value % SALT_BASE);
        }
        digits.extend(char::from_digit(rest, SALT_BASE).map(|digit| digit as u8));
    }
    digits.reverse();
    digits
}
