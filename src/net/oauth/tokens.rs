//! The tokens of a client: from the issuer's token endpoint by client credentials (RFC 6749), or from
//! a file that another program renews.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use hyper::StatusCode;
use serde::Deserialize;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::{HttpUrl, OAuthUrl};
use crate::{HttpError, HttpRequest, SecurityError, Tls};
use klog_auth::{SaslCredentials, SaslMechanism, token_lifetime};
use klog_base::Secret;

/// A longer token fits into no message of a login.
const MAX_TOKEN_BYTES: u64 = 256 << 10;
/// The most characters of an issuer's error.
const MAX_SHOWN: usize = 300;
/// The part of its lifetime for which a token is used before the client asks for another one.
const FRESH: f64 = 0.8;
/// Tokens have their times in whole seconds.
const ROUNDING: Duration = Duration::from_secs(1);
/// The wait after a failure, as long as the last token is valid.
const RETRY: Duration = Duration::from_secs(5);
/// The lifetime of a token that does not say how long it is valid.
const UNKNOWN_LIFETIME: Duration = Duration::from_secs(60);

/// Where a client gets its tokens for OAUTHBEARER.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OAuthSettings {
    /// The token endpoint, or a file with a token.
    pub url: OAuthUrl,
    /// The name of the client at the token endpoint.
    pub client_id: String,
    pub client_secret: Secret,
    /// The scope of the token; the issuer decides if it is empty.
    pub scope: String,
    /// Whether id and secret are percent-encoded before they are sent, as RFC 6749 says. Many issuers
    /// expect them as they are.
    pub encodes_credentials: bool,
    /// More names and values for the broker.
    pub extensions: Vec<(String, String)>,
    /// TLS for the token endpoint.
    pub tls: Tls,
}

impl OAuthSettings {
    pub fn new(
        url: OAuthUrl,
        client_id: impl Into<String>,
        client_secret: impl Into<String>,
    ) -> OAuthSettings {
        OAuthSettings {
            url,
            client_id: client_id.into(),
            client_secret: Secret::new(client_secret),
            scope: String::new(),
            encodes_credentials: false,
            extensions: Vec::new(),
            tls: Tls::default(),
        }
    }
}

/// The tokens of a client. Clones share the current token.
#[derive(Clone)]
pub struct OAuthTokens {
    settings: Arc<OAuthSettings>,
    /// Locked while a token is fetched: others wait for the same one.
    current: Arc<Mutex<Option<Token>>>,
}

struct Token {
    text: Secret,
    renew_at: Instant,
    expires_at: Instant,
}

#[derive(Deserialize)]
struct TokenAnswer {
    access_token: String,
    /// In seconds: a number, or from some issuers a string.
    #[serde(default)]
    expires_in: serde_json::Value,
}

/// An error of the token endpoint.
#[derive(Deserialize)]
struct ErrorAnswer {
    error: String,
    error_description: Option<String>,
}

/// Without the token.
impl fmt::Debug for OAuthTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("OAuthTokens").field(&self.settings).finish()
    }
}

impl OAuthTokens {
    pub fn new(settings: OAuthSettings) -> OAuthTokens {
        OAuthTokens { settings: Arc::new(settings), current: Arc::default() }
    }

    pub fn settings(&self) -> &OAuthSettings {
        &self.settings
    }

    /// The credentials for a login, with a token that is still valid for a while.
    ///
    /// # Errors
    /// `Token`.
    pub async fn credentials(&self) -> Result<SaslCredentials, SecurityError> {
        let (settings, token) = (&self.settings, self.token().await?);
        let name = settings.client_id.as_str();
        let mut credentials =
            SaslCredentials::new(SaslMechanism::OAuthBearer, name, token.expose());
        credentials.extensions = settings.extensions.clone();
        Ok(credentials)
    }

    /// Fetches the next token in the background if the current one is old.
    pub(crate) fn prepare(&self) {
        // A locked token is being fetched.
        let is_old = self.current.try_lock().is_ok_and(|current| {
            current.as_ref().is_some_and(|token| Instant::now() >= token.renew_at)
        });
        if is_old {
            let tokens = self.clone();
            tokio::spawn(async move { tokens.token().await.map(drop) });
        }
    }

    /// Forgets a token that the broker has refused.
    pub(crate) async fn discard(&self) {
        *self.current.lock().await = None;
    }

    async fn token(&self) -> Result<Secret, SecurityError> {
        let url = match &self.settings.url {
            OAuthUrl::Http(url) => url,
            OAuthUrl::File(path) => {
                let text = read_file(path, MAX_TOKEN_BYTES).await;
                let text = text.map_err(|cause| self.failed(cause.to_string(), false))?;
                return token_of(&text)
                    .ok_or_else(|| self.failed("it has no token".to_owned(), false));
            }
        };
        let mut current = self.current.lock().await;
        let now = Instant::now();
        if let Some(token) = current.as_ref().filter(|token| now < token.renew_at) {
            return Ok(token.text.clone());
        }
        let cause = match self.fetch(url).await {
            Ok(token) => return Ok(current.insert(token).text.clone()),
            Err(cause) => cause,
        };
        let now = Instant::now();
        let last = current.as_mut().filter(|token| now < token.expires_at).ok_or(cause.clone())?;
        tracing::warn!("{cause}; the client continues with its last token");
        last.renew_at = last.expires_at.min(now + RETRY);
        Ok(last.text.clone())
    }

    async fn fetch(&self, url: &HttpUrl) -> Result<Token, SecurityError> {
        let settings = &*self.settings;
        let encode = |text: &str| match settings.encodes_credentials {
            true => form_encoded(text),
            false => text.to_owned(),
        };
        let (id, secret) = (encode(&settings.client_id), encode(settings.client_secret.expose()));
        let authorization =
            Secret::new(format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))));
        let mut fields = "grant_type=client_credentials".to_owned();
        if !settings.scope.is_empty() {
            fields += &format!("&scope={}", form_encoded(&settings.scope));
        }
        let asked_at = Instant::now();
        let body = Some(("application/x-www-form-urlencoded", fields));
        let request =
            HttpRequest { method: hyper::Method::POST, authorization: Some(authorization), body };
        let answer = request.send(url, &settings.tls).await;
        let answer = answer.map_err(|cause| {
            self.failed(cause.to_string(), !matches!(cause, HttpError::Insecure(_)))
        })?;
        if !answer.status.is_success() {
            let may_recover = answer.status.is_server_error()
                || matches!(
                    answer.status,
                    StatusCode::TOO_MANY_REQUESTS | StatusCode::REQUEST_TIMEOUT
                );
            let told =
                serde_json::from_slice(&answer.body).map_or(String::new(), |it| self.told(it));
            return Err(self.failed(format!("status {}{told}", answer.status), may_recover));
        }
        let no_token = || self.failed("the answer has no access_token".to_owned(), false);
        let answer: TokenAnswer = serde_json::from_slice(&answer.body).map_err(|_| no_token())?;
        let text = token_of(answer.access_token.as_bytes()).ok_or_else(no_token)?;
        let seconds =
            answer.expires_in.as_f64().or_else(|| answer.expires_in.as_str()?.parse().ok());
        let told = seconds.and_then(|s| Duration::try_from_secs_f64(s).ok());
        let lifetime = told.or_else(|| token_lifetime(text.expose())).unwrap_or(UNKNOWN_LIFETIME);
        let lifetime = lifetime.saturating_sub(ROUNDING);
        let after = |part: f64| asked_at.checked_add(lifetime.mul_f64(part)).unwrap_or(asked_at);
        Ok(Token { text, renew_at: after(FRESH), expires_at: after(1.0) })
    }

    /// The issuer's words, in which the secret should not be.
    fn told(&self, answer: ErrorAnswer) -> String {
        let description = answer.error_description.map_or(String::new(), |it| format!(" ({it})"));
        let text = format!(": {}{description}", answer.error);
        let text = match self.settings.client_secret.expose() {
            "" => text,
            secret => text.replace(secret, "(hidden)"),
        };
        text.chars().filter(|c| !c.is_control()).take(MAX_SHOWN).collect()
    }

    fn failed(&self, detail: String, may_recover: bool) -> SecurityError {
        SecurityError::Token { url: self.settings.url.to_string(), detail, may_recover }
    }
}

/// A token without the white space around it. `None` for text that would not be one word.
fn token_of(text: &[u8]) -> Option<Secret> {
    let text = std::str::from_utf8(text).ok()?.trim();
    let is_token = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
    is_token.then(|| Secret::new(text))
}

pub(super) async fn read_file(path: &Path, most: u64) -> io::Result<Bytes> {
    let path = path.to_owned();
    let read = tokio::task::spawn_blocking(move || {
        let mut text = Vec::new();
        File::open(path)?.take(most + 1).read_to_end(&mut text)?;
        match text.len() as u64 > most {
            true => Err(io::Error::other("the file is too long")),
            false => Ok(text.into()),
        }
    });
    read.await?
}

/// The encoding of HTML forms, in UTF-8.
fn form_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        match byte {
            b' ' => encoded.push('+'),
            byte if byte.is_ascii_alphanumeric() || b"*-._".contains(&byte) => {
                encoded.push(byte.into());
            }
            byte => encoded += &format!("%{byte:02X}"),
        }
    }
    encoded
}

#[cfg(test)]
#[path = "tokens_tests.rs"]
mod tests;
