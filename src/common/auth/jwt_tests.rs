use hmac::{Hmac, KeyInit, Mac};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::json;
use sha2::Sha256;

use super::*;
use crate::IssuerKeysFault;
use crate::rsa_signatures::{MODULUS, SIGNATURES};

const NOW: Millis = Millis(1_800_000_000_000);
const NOW_S: i64 = NOW.0 / 1000;

/// An issuer with one key, `k1`.
struct Issuer(EcdsaKeyPair);

impl Issuer {
    fn new() -> Issuer {
        let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let key = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        Issuer(EcdsaKeyPair::from_pkcs8(algorithm, key.as_ref(), &random).unwrap())
    }

    fn keys(&self) -> IssuerKeys {
        let (x, y) = self.0.public_key().as_ref()[1..].split_at(32);
        let (x, y) = (URL_SAFE_NO_PAD.encode(x), URL_SAFE_NO_PAD.encode(y));
        let key = json!({"kty": "EC", "crv": "P-256", "kid": "k1", "use": "sig", "x": x, "y": y});
        IssuerKeys::parse(json!({ "keys": [key] }).to_string().as_bytes()).unwrap()
    }

    fn sign(&self, header: &Value, claims: &Value) -> String {
        let text = signed_part(header, claims);
        let signature = self.0.sign(&SystemRandom::new(), text.as_bytes()).unwrap();
        format!("{text}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    fn token(&self, claims: &Value) -> String {
        self.sign(&json!({"alg": "ES256", "kid": "k1"}), claims)
    }
}

fn signed_part(header: &Value, claims: &Value) -> String {
    let encode = |part: &Value| URL_SAFE_NO_PAD.encode(part.to_string());
    format!("{}.{}", encode(header), encode(claims))
}

fn rules() -> TokenRules {
    TokenRules {
        issuer: Some("https://issuer".into()),
        audiences: vec!["kafka".into(), "klog".into()],
        clock_skew: Duration::from_secs(30),
        user_claim: "sub".into(),
        scope_claim: "scope".into(),
    }
}

/// Valid claims with changes; null removes a claim.
fn claims(changes: &Value) -> Value {
    let mut claims = json!({
        "iss": "https://issuer", "aud": ["account", "klog"], "sub": "alice", "scope": "a b",
        "iat": NOW_S, "exp": NOW_S + 60, "nbf": NOW_S,
    });
    for (name, value) in changes.as_object().unwrap() {
        claims[name] = value.clone();
    }
    claims.as_object_mut().unwrap().retain(|_, value| !value.is_null());
    claims
}

fn check(issuer: &Issuer, token: &str) -> Result<TokenOwner, TokenFault> {
    rules().check(token, &issuer.keys(), NOW)
}

#[test]
fn valid_token_names_its_owner_and_lifetime() {
    let issuer = Issuer::new();
    for (changes, seconds) in [
        (json!({}), 60),
        (json!({"aud": "kafka", "scope": ["a"], "nbf": null}), 60),
        (json!({"exp": NOW_S as f64 + 1.5, "scope": null}), 1),
        // Within the clocks' difference.
        (json!({"nbf": NOW_S + 30}), 60),
        (json!({"exp": NOW_S - 10}), 20),
    ] {
        let owner = check(&issuer, &issuer.token(&claims(&changes))).unwrap();
        assert_eq!((&*owner.user, owner.lifetime.as_secs()), ("alice", seconds), "{changes}");
    }
}

#[test]
fn invalid_claims_are_named() {
    let issuer = Issuer::new();
    let claim = |name: &str| TokenFault::Claim(name.into());
    for (changes, fault) in [
        (json!({"exp": null}), claim("exp")),
        (json!({"iat": null}), claim("iat")),
        (json!({"exp": "9999999999"}), claim("exp")),
        (json!({"exp": NOW_S - 30}), TokenFault::Expired),
        (json!({"exp": -1e300}), TokenFault::Expired),
        (json!({"nbf": NOW_S + 31}), TokenFault::NotYetValid),
        (json!({"nbf": 1e300}), TokenFault::NotYetValid),
        (json!({"iss": null}), claim("iss")),
        (json!({"iss": "https://issuer/"}), TokenFault::Issuer("https://issuer/".into())),
        (json!({"aud": null}), claim("aud")),
        (json!({"aud": []}), claim("aud")),
        (json!({"aud": ["x", "Kafka"]}), TokenFault::Audience("x, Kafka".into())),
        (json!({"scope": 1}), claim("scope")),
        (json!({"sub": null}), claim("sub")),
        (json!({"sub": " "}), claim("sub")),
        (json!({"sub": 7}), claim("sub")),
    ] {
        let refused = check(&issuer, &issuer.token(&claims(&changes)));
        assert_eq!(refused, Err(fault), "{changes}");
    }
}

#[test]
fn unverified_issuer_and_audience_are_a_choice() {
    let issuer = Issuer::new();
    let token = issuer.token(&claims(&json!({"iss": "x", "aud": "x", "client": "bob"})));
    let open =
        TokenRules { issuer: None, audiences: Vec::new(), user_claim: "client".into(), ..rules() };
    assert_eq!(open.check(&token, &issuer.keys(), NOW).unwrap().user, "bob");
}

#[test]
fn only_the_issuers_signature_counts() {
    let (issuer, claims) = (Issuer::new(), claims(&json!({})));
    let token = issuer.token(&claims);
    let (text, signature) = token.rsplit_once('.').unwrap();

    let unsigned = signed_part(&json!({"alg": "none"}), &claims);
    assert_eq!(check(&issuer, &format!("{unsigned}.")), Err(TokenFault::Algorithm));
    // The public key as the secret of HMAC.
    let shared = signed_part(&json!({"alg": "HS256", "kid": "k1"}), &claims);
    let mut mac =
        <Hmac<Sha256> as KeyInit>::new_from_slice(issuer.0.public_key().as_ref()).unwrap();
    mac.update(shared.as_bytes());
    let forged = format!("{shared}.{}", URL_SAFE_NO_PAD.encode(mac.finalize().into_bytes()));
    assert_eq!(check(&issuer, &forged), Err(TokenFault::Algorithm));

    let foreign = Issuer::new();
    assert_eq!(check(&issuer, &foreign.token(&claims)), Err(TokenFault::Signature));
    let header = json!({"alg": "ES256"});
    assert_eq!(check(&issuer, &foreign.sign(&header, &claims)), Err(TokenFault::UnknownKey));
    check(&issuer, &issuer.sign(&header, &claims)).unwrap();
    let other_key = issuer.sign(&json!({"alg": "ES256", "kid": "k2"}), &claims);
    assert_eq!(check(&issuer, &other_key), Err(TokenFault::UnknownKey));
    // An RSA algorithm with a key of an elliptic curve.
    let rsa = issuer.sign(&json!({"alg": "RS256", "kid": "k1"}), &claims);
    assert_eq!(check(&issuer, &rsa), Err(TokenFault::UnknownKey));

    let changed = text.replace('.', ".A") + "." + signature;
    assert_eq!(check(&issuer, &changed), Err(TokenFault::Signature));
    assert_eq!(check(&issuer, &format!("{text}.")), Err(TokenFault::Signature));
    assert_eq!(rules().check(&token, &IssuerKeys::default(), NOW), Err(TokenFault::UnknownKey));
}

#[test]
fn malformed_and_huge_tokens_are_refused() {
    let issuer = Issuer::new();
    let critical = issuer.sign(&json!({"alg": "ES256", "crit": ["b64"]}), &claims(&json!({})));
    let no_object = issuer.token(&json!([1]));
    let deep = format!("{}.e30.AA", URL_SAFE_NO_PAD.encode("[".repeat(40_000)));
    for token in
        ["", ".", "..", "a.b", "a.b.c", "e30.e30.AA", "é.é.é", &critical, &no_object, &deep]
    {
        assert_eq!(check(&issuer, token), Err(TokenFault::Malformed), "{token:.50}");
    }
    let long = issuer.token(&claims(&json!({"x": "x".repeat(MAX_BYTES)})));
    assert_eq!(check(&issuer, &long), Err(TokenFault::TooLong));
}

#[test]
fn every_rsa_algorithm_is_checked_with_its_own_rules() {
    let keys = |more: Value| {
        let mut key = json!({"kty": "RSA", "n": MODULUS, "e": "AQAB"});
        key.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        // klog does not know the first one.
        let unknown = json!({"kty": "OKP", "crv": "Ed25519", "x": "AA"});
        IssuerKeys::parse(json!({ "keys": [unknown, key] }).to_string().as_bytes())
    };
    let any = keys(json!({})).unwrap();
    assert_eq!(any.count(), 1);
    for (name, signature) in SIGNATURES {
        let signature = URL_SAFE_NO_PAD.decode(signature).unwrap();
        for algorithm in Algorithm::ALL {
            let mut found = any.find(algorithm, None);
            let is_valid = found.any(|key| key.verifies(algorithm, b"klog", &signature));
            assert_eq!(is_valid, algorithm.name() == name, "{name} as {algorithm:?}");
        }
    }
    let only = keys(json!({"alg": "RS256"})).unwrap();
    assert_eq!(only.find(Algorithm::Rs256, None).count(), 1);
    assert_eq!(only.find(Algorithm::Ps256, None).count(), 0);
    assert_eq!(keys(json!({"use": "enc"})).unwrap_err(), IssuerKeysFault::NoKey);
    assert_eq!(IssuerKeys::parse(b"{}").unwrap_err(), IssuerKeysFault::Malformed);
}

#[test]
fn client_learns_the_lifetime_of_a_token() {
    let token = Issuer::new().token(&claims(&json!({})));
    assert_eq!(token_lifetime(&token), Some(Duration::from_secs(60)));
    for opaque in ["", "abc", "a.b.c"] {
        assert_eq!(token_lifetime(opaque), None);
    }
}
