//! Checks the tokens of OAUTHBEARER: JSON Web Tokens (RFC 7519) with a signature (RFC 7515).
//!
//! The claims count only after the signature, so a refusal says nothing about them to others than the
//! owner of a genuine token.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::Deserialize;
use serde_json::{Map, Value};

use super::issuer_keys::{Algorithm, IssuerKeys};
use klog_base::Millis;

/// Issuers keep tokens short enough for the header of an HTTP request.
const MAX_BYTES: usize = 64 << 10;
/// The most characters of a claim in an error.
const MAX_SHOWN: usize = 100;

/// The claims that a token must have.
#[derive(Clone, Debug)]
pub struct TokenRules {
    /// The issuer; any if `None`.
    pub issuer: Option<String>,
    /// The token must name one of these; any audience if empty.
    pub audiences: Vec<String>,
    /// How far the clocks of issuer and server may differ.
    pub clock_skew: Duration,
    /// The claim with the user's name.
    pub user_claim: String,
    /// The claim with the scope: one text or a list of them. Kafka's ACLs do not use it.
    pub scope_claim: String,
}

/// The owner of a valid token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenOwner {
    pub user: String,
    /// How long the token is still valid.
    pub lifetime: Duration,
}

/// Why a token is refused. The message goes to the client, and never has the token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenFault {
    #[error("the token is not a signed JSON Web Token")]
    Malformed,
    #[error("the token is longer than 64 KiB")]
    TooLong,
    #[error(
        "the token's signature must have one of the algorithms {}",
        Algorithm::ALL.map(Algorithm::name).join(", ")
    )]
    Algorithm,
    /// The issuer may have new keys: they have to be read before the token is checked again.
    /// Kafka refuses such a login, and Java's clients then give up.
    #[error("the keys of the token's issuer have to be read first")]
    KeysOutdated,
    #[error("the token is not signed with a key of the issuer")]
    UnknownKey,
    #[error("the token's signature is wrong")]
    Signature,
    #[error("the token has no valid claim `{0}`")]
    Claim(String),
    #[error("the token has expired")]
    Expired,
    #[error("the token is not valid yet")]
    NotYetValid,
    #[error("the listener does not accept tokens of the issuer {0}")]
    Issuer(String),
    #[error("the listener does not accept tokens for the audience {0}")]
    Audience(String),
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// Extensions that a verifier must know. klog knows none.
    crit: Option<Value>,
}

impl TokenRules {
    /// Checks the signature of a token, then its claims.
    ///
    /// # Errors
    /// The first fault; never `KeysOutdated`.
    pub fn check(
        &self,
        token: &str,
        keys: &IssuerKeys,
        now: Millis,
    ) -> Result<TokenOwner, TokenFault> {
        if token.len() > MAX_BYTES {
            return Err(TokenFault::TooLong);
        }
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenFault::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(TokenFault::Malformed)?;
        let header: Header = decode(header).ok_or(TokenFault::Malformed)?;
        let algorithm = Algorithm::named(&header.alg).ok_or(TokenFault::Algorithm)?;
        if header.crit.is_some() {
            return Err(TokenFault::Malformed);
        }
        let signature = URL_SAFE_NO_PAD.decode(signature).map_err(|_| TokenFault::Malformed)?;
        let mut candidates = keys.find(algorithm, header.kid.as_deref()).peekable();
        if candidates.peek().is_none() {
            return Err(TokenFault::UnknownKey);
        }
        if !candidates.any(|key| key.verifies(algorithm, signed.as_bytes(), &signature)) {
            // Without its id, the key may be a new one.
            let is_known = header.kid.is_some();
            return Err(if is_known { TokenFault::Signature } else { TokenFault::UnknownKey });
        }
        self.check_claims(&decode(claims).ok_or(TokenFault::Malformed)?, now)
    }

    fn check_claims(
        &self,
        claims: &Map<String, Value>,
        now: Millis,
    ) -> Result<TokenOwner, TokenFault> {
        let invalid = |name: &str| TokenFault::Claim(name.to_owned());
        let time = |name: &str| time(claims, name).ok_or_else(|| invalid(name));
        let skew = i64::try_from(self.clock_skew.as_millis()).unwrap_or(i64::MAX);
        let (expiry, _issued) = (time("exp")?, time("iat")?);
        let latest = expiry.saturating_add(skew);
        if now.0 >= latest {
            return Err(TokenFault::Expired);
        }
        if claims.contains_key("nbf") && time("nbf")? > now.0.saturating_add(skew) {
            return Err(TokenFault::NotYetValid);
        }
        let issuer = claims.get("iss").and_then(Value::as_str);
        if self.issuer.is_some() && issuer != self.issuer.as_deref() {
            return Err(issuer.map_or(invalid("iss"), |it| TokenFault::Issuer(shown(it))));
        }
        let audiences = texts(claims.get("aud")).unwrap_or_default();
        let is_for = |audience: &&str| self.audiences.iter().any(|it| it == audience);
        if !self.audiences.is_empty() && !audiences.iter().any(is_for) {
            return Err(match audiences.is_empty() {
                true => invalid("aud"),
                false => TokenFault::Audience(shown(&audiences.join(", "))),
            });
        }
        if claims.contains_key(&self.scope_claim) && texts(claims.get(&self.scope_claim)).is_none()
        {
            return Err(invalid(&self.scope_claim));
        }
        let user = claims.get(&self.user_claim).and_then(Value::as_str).map(str::trim);
        let user = user.filter(|user| !user.is_empty()).ok_or_else(|| invalid(&self.user_claim))?;
        // A token that is valid only because of the clocks' difference ends with that.
        let end = if now.0 < expiry { expiry } else { latest };
        let lifetime = Duration::from_millis(u64::try_from(end - now.0).unwrap_or_default());
        Ok(TokenOwner { user: user.to_owned(), lifetime })
    }
}

/// How long a token is valid from its issue on, by its own words. Its signature does not matter to a
/// client that has it from the issuer. `None` if it does not say so.
pub fn token_lifetime(token: &str) -> Option<Duration> {
    let claims: Map<String, Value> = decode(token.split('.').nth(1)?)?;
    let lifetime = time(&claims, "exp")?.checked_sub(time(&claims, "iat")?)?;
    u64::try_from(lifetime).ok().map(Duration::from_millis)
}

fn decode<T: for<'a> Deserialize<'a>>(part: &str) -> Option<T> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(part).ok()?).ok()
}

/// A time in ms. Tokens have it in seconds, also with fractions.
fn time(claims: &Map<String, Value>, name: &str) -> Option<i64> {
    let seconds = claims.get(name)?.as_f64().filter(|seconds| seconds.is_finite())?;
    Some((seconds * 1000.0) as i64)
}

/// The texts of a claim, which has one or a list.
fn texts(claim: Option<&Value>) -> Option<Vec<&str>> {
    match claim? {
        Value::String(one) => Some(vec![one]),
        Value::Array(all) => all.iter().map(Value::as_str).collect(),
        _ => None,
    }
}

fn shown(claim: &str) -> String {
    claim.chars().filter(|c| !c.is_control()).take(MAX_SHOWN).collect()
}

#[cfg(test)]
#[path = "jwt_tests.rs"]
mod tests;
