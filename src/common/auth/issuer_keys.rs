//! The public keys of a tokens' issuer: a JSON Web Key Set (RFC 7517), and the signatures that klog
//! checks with them (RFC 7518).

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey};
use serde::Deserialize;

/// A token without a key id is compared with all keys, which must not take long.
const MAX_KEYS: usize = 100;

/// A signature algorithm. There are no others, so neither an unsigned token nor one whose signature has
/// a shared secret (HS256) can pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Algorithm {
    Rs256,
    Rs384,
    Rs512,
    Ps256,
    Ps384,
    Ps512,
    Es256,
    Es384,
}

impl Algorithm {
    pub const ALL: [Algorithm; 8] = [
        Algorithm::Rs256,
        Algorithm::Rs384,
        Algorithm::Rs512,
        Algorithm::Ps256,
        Algorithm::Ps384,
        Algorithm::Ps512,
        Algorithm::Es256,
        Algorithm::Es384,
    ];

    /// The registered name.
    pub fn name(self) -> &'static str {
        match self {
            Algorithm::Rs256 => "RS256",
            Algorithm::Rs384 => "RS384",
            Algorithm::Rs512 => "RS512",
            Algorithm::Ps256 => "PS256",
            Algorithm::Ps384 => "PS384",
            Algorithm::Ps512 => "PS512",
            Algorithm::Es256 => "ES256",
            Algorithm::Es384 => "ES384",
        }
    }

    pub fn named(name: &str) -> Option<Algorithm> {
        Algorithm::ALL.into_iter().find(|one| one.name() == name)
    }

    /// `None` for the algorithms with elliptic curves.
    fn rsa(self) -> Option<&'static RsaParameters> {
        Some(match self {
            Algorithm::Rs256 => &signature::RSA_PKCS1_2048_8192_SHA256,
            Algorithm::Rs384 => &signature::RSA_PKCS1_2048_8192_SHA384,
            Algorithm::Rs512 => &signature::RSA_PKCS1_2048_8192_SHA512,
            Algorithm::Ps256 => &signature::RSA_PSS_2048_8192_SHA256,
            Algorithm::Ps384 => &signature::RSA_PSS_2048_8192_SHA384,
            Algorithm::Ps512 => &signature::RSA_PSS_2048_8192_SHA512,
            Algorithm::Es256 | Algorithm::Es384 => return None,
        })
    }
}

/// The public keys of an issuer. The default has none.
#[derive(Clone, Debug, Default)]
pub struct IssuerKeys(Vec<IssuerKey>);

#[derive(Clone, Debug)]
pub(super) struct IssuerKey {
    id: Option<String>,
    /// The only algorithm of the key, if it names one.
    algorithm: Option<String>,
    public: PublicKey,
}

#[derive(Clone, Debug)]
enum PublicKey {
    /// Modulus and exponent.
    Rsa(Vec<u8>, Vec<u8>),
    /// An uncompressed point, with the algorithm of its curve.
    Point(Algorithm, Vec<u8>),
}

/// A text is no key set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum IssuerKeysFault {
    #[error("it is not a JSON Web Key Set")]
    Malformed,
    #[error("it has none of the keys that klog uses: RSA, and EC with P-256 or P-384")]
    NoKey,
}

#[derive(Deserialize)]
struct KeySetText {
    keys: Vec<serde_json::Value>,
}

#[derive(Deserialize)]
struct KeyText {
    kty: String,
    kid: Option<String>,
    alg: Option<String>,
    #[serde(rename = "use")]
    purpose: Option<String>,
    n: Option<String>,
    e: Option<String>,
    crv: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl IssuerKeys {
    /// Reads a key set, without the keys that klog cannot use.
    ///
    /// # Errors
    /// The text is no key set, or has no usable key.
    pub fn parse(text: &[u8]) -> Result<IssuerKeys, IssuerKeysFault> {
        let set: KeySetText =
            serde_json::from_slice(text).map_err(|_| IssuerKeysFault::Malformed)?;
        let key = |text: serde_json::Value| IssuerKey::read(serde_json::from_value(text).ok()?);
        let keys: Vec<IssuerKey> = set.keys.into_iter().filter_map(key).take(MAX_KEYS).collect();
        if keys.is_empty() { Err(IssuerKeysFault::NoKey) } else { Ok(IssuerKeys(keys)) }
    }

    /// The number of keys.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    /// The keys that may have signed a token.
    pub(super) fn find<'a>(
        &'a self,
        algorithm: Algorithm,
        id: Option<&'a str>,
    ) -> impl Iterator<Item = &'a IssuerKey> {
        let is_usable = move |key: &&IssuerKey| {
            let fits = match &key.public {
                PublicKey::Rsa(..) => algorithm.rsa().is_some(),
                PublicKey::Point(curve, _) => *curve == algorithm,
            };
            let is_meant = id.is_none_or(|id| key.id.as_deref() == Some(id));
            fits && is_meant && key.algorithm.as_ref().is_none_or(|it| it == algorithm.name())
        };
        self.0.iter().filter(is_usable)
    }
}

impl IssuerKey {
    /// `None` for a key of another kind, or for encryption.
    fn read(text: KeyText) -> Option<IssuerKey> {
        let bytes = |field: &Option<String>| URL_SAFE_NO_PAD.decode(field.as_ref()?).ok();
        if text.purpose.as_ref().is_some_and(|purpose| purpose != "sig") {
            return None;
        }
        let public = match (&*text.kty, text.crv.as_deref()) {
            ("RSA", _) => {
                let number = |field| {
                    let bytes = bytes(field)?;
                    let zeros = bytes.iter().take_while(|byte| **byte == 0).count();
                    Some(bytes[zeros..].to_vec())
                };
                PublicKey::Rsa(number(&text.n)?, number(&text.e)?)
            }
            ("EC", Some(curve @ ("P-256" | "P-384"))) => {
                let (algorithm, length) = match curve {
                    "P-256" => (Algorithm::Es256, 32),
                    _ => (Algorithm::Es384, 48),
                };
                let (x, y) = (bytes(&text.x)?, bytes(&text.y)?);
                if x.len() != length || y.len() != length {
                    return None;
                }
                PublicKey::Point(algorithm, [&[4], &x[..], &y[..]].concat())
            }
            _ => return None,
        };
        Some(IssuerKey { id: text.kid, algorithm: text.alg, public })
    }

    pub(super) fn verifies(&self, algorithm: Algorithm, message: &[u8], signature: &[u8]) -> bool {
        let result = match (&self.public, algorithm.rsa()) {
            (PublicKey::Rsa(n, e), Some(parameters)) => {
                RsaPublicKeyComponents { n, e }.verify(parameters, message, signature)
            }
            (PublicKey::Point(Algorithm::Es256, point), None) => {
                UnparsedPublicKey::new(&signature::ECDSA_P256_SHA256_FIXED, point)
                    .verify(message, signature)
            }
            (PublicKey::Point(_, point), None) => {
                UnparsedPublicKey::new(&signature::ECDSA_P384_SHA384_FIXED, point)
                    .verify(message, signature)
            }
            _ => return false,
        };
        result.is_ok()
    }
}
