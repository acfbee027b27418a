//! Assertions (RFC 7523): signed tokens that a client shows to an issuer in place of a secret.

use std::path::PathBuf;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jiff::Timestamp;
use ring::rand::{SecureRandom as _, SystemRandom};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, RSA_PKCS1_SHA256, RsaKeyPair,
};
use serde_json::{Value, json};

use crate::LoginProperties;
use crate::source::{Fetched, StoredToken, read_text, unavailable, unusable};
use klog_base::Secret;
use klog_net::TlsSource;
use klog_tls::read_private_key;

pub(crate) enum Assertion {
    Stored(StoredToken),
    Signed(Box<AssertionSigner>),
}

pub(crate) struct AssertionSigner {
    key: TlsSource,
    passphrase: Option<Secret>,
    algorithm: String,
    claims: Value,
    /// JSON with more fields for `header` and `payload`.
    template: Option<PathBuf>,
    seconds_after: u32,
    seconds_before: u32,
    has_id: bool,
}

impl Assertion {
    /// The assertion that `sasl.oauthbearer.assertion.*` describe.
    pub(crate) fn of(properties: &LoginProperties) -> Option<Assertion> {
        let get = |name: &str| properties.get(&[&format!("sasl.oauthbearer.assertion.{name}")]);
        if let Some(file) = get("file") {
            return Some(Assertion::Stored(StoredToken::File(file.into())));
        }
        let pem = get("private.key.pem").map(|pem| TlsSource::Pem(Secret::new(pem)));
        let claim = |name| Some((name, get(&format!("claim.{name}"))?));
        let seconds = |name| get(name).and_then(|it| it.parse().ok());
        Some(Assertion::Signed(Box::new(AssertionSigner {
            key: get("private.key.file").map(|path| TlsSource::Path(path.into())).or(pem)?,
            passphrase: get("private.key.passphrase").map(Secret::new),
            algorithm: get("algorithm").unwrap_or("RS256").to_ascii_uppercase(),
            claims: ["iss", "sub", "aud"].into_iter().filter_map(claim).collect(),
            template: get("template.file").or(get("jwt.template.file")).map(PathBuf::from),
            seconds_after: seconds("claim.exp.seconds").unwrap_or(300),
            seconds_before: seconds("claim.nbf.seconds").unwrap_or(60),
            has_id: properties.is_on("sasl.oauthbearer.assertion.claim.jti.include"),
        })))
    }

    pub(crate) async fn text(&self) -> Fetched<Secret> {
        match self {
            Assertion::Stored(token) => token.read().await,
            Assertion::Signed(signer) => signer.text().await,
        }
    }
}

impl AssertionSigner {
    async fn text(&self) -> Fetched<Secret> {
        let (mut header, mut claims) = (json!({"typ": "JWT"}), self.claims.clone());
        if let Some(path) = &self.template {
            let template: Value = serde_json::from_str(&read_text(path).await?)
                .map_err(|cause| unusable(path.display(), cause))?;
            for (part, fields) in [("header", &mut header), ("payload", &mut claims)] {
                for (name, value) in template[part].as_object().into_iter().flatten() {
                    fields[name] = value.clone();
                }
            }
        }
        let now = Timestamp::now().as_second();
        header["alg"] = json!(self.algorithm);
        claims["iat"] = json!(now);
        claims["exp"] = json!(now + i64::from(self.seconds_after));
        claims["nbf"] = json!(now - i64::from(self.seconds_before));
        if self.has_id {
            let mut id = [0; 18];
            SystemRandom::new()
                .fill(&mut id)
                .map_err(|_| unavailable(&self.key, "no random bytes"))?;
            claims["jti"] = json!(URL_SAFE_NO_PAD.encode(id));
        }
        let key = read_private_key(&self.key, self.passphrase.as_ref())?;
        let unfit = "RS256 needs an RSA key of at least 2048 bits, and ES256 a P-256 key in PKCS8";
        signed(&header, &claims, &key).ok_or_else(|| unusable(&self.key, unfit))
    }
}

/// The first two parts of a JSON Web Token.
pub(crate) fn unsigned(header: &Value, claims: &Value) -> String {
    [header, claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".")
}

/// A JSON Web Token; `None` if the key, in DER, does not fit the header's algorithm.
pub(crate) fn signed(header: &Value, claims: &Value, key: &[u8]) -> Option<Secret> {
    let (text, random) = (unsigned(header, claims), SystemRandom::new());
    let signature = if header["alg"] == "ES256" {
        let key = EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, key, &random).ok()?;
        key.sign(&random, text.as_bytes()).ok()?.as_ref().to_vec()
    } else {
        let key = RsaKeyPair::from_pkcs8(key).or_else(|_| RsaKeyPair::from_der(key)).ok()?;
        let mut signature = vec![0; key.public().modulus_len()];
        key.sign(&RSA_PKCS1_SHA256, &random, text.as_bytes(), &mut signature).ok()?;
        signature
    };
    Some(Secret::new(format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))))
}
