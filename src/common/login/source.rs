//! The variables, files and local services from which logins take their credentials.

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::future::BoxFuture;
use hyper::Method;
use jiff::Timestamp;
use serde_json::Value;

use klog_base::{Secret, decode_properties};
use klog_http_client::{HttpRequest, HttpUrl};
use klog_net::{Dialer, SecurityError, Tls};
use klog_oauth::{Credential, CredentialSource, TokenEndpoint, read_file, token_of};

/// A longer file or output holds no credentials.
pub(crate) const MAX_BYTES: u64 = 1 << 20;

pub(crate) type Fetched<T = Credential> = Result<T, SecurityError>;

/// A failure that only the user can repair.
pub(crate) fn unusable(origin: impl Display, detail: impl Display) -> SecurityError {
    let (origin, detail) = (origin.to_string(), detail.to_string());
    SecurityError::Credentials { origin, detail, may_recover: false }
}

/// A failure that may pass, such as a file that another program is just replacing.
pub(crate) fn unavailable(origin: impl Display, detail: impl Display) -> SecurityError {
    let (origin, detail) = (origin.to_string(), detail.to_string());
    SecurityError::Credentials { origin, detail, may_recover: true }
}

/// The value of an environment variable, unless it is empty.
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().map(|it| it.trim().to_owned()).filter(|it| !it.is_empty())
}

/// The path in the variable `name`, or else `default` in the user's home.
pub(crate) fn configured_path(name: &str, default: &str) -> Option<PathBuf> {
    variable(name).map(PathBuf::from).or_else(|| Some(std::env::home_dir()?.join(default)))
}

pub(crate) async fn read_text(path: &Path) -> Fetched<String> {
    let bytes = read_file(path, MAX_BYTES).await.map_err(|it| unavailable(path.display(), it))?;
    Ok(decode_properties(&bytes).map_err(|it| unusable(path.display(), it))?.to_string())
}

/// `origin` names the setting that has the URL.
pub(crate) fn http_url(origin: &str, text: &str) -> Fetched<HttpUrl> {
    HttpUrl::parse(text).ok_or_else(|| unusable(origin, "not a valid URL of HTTP"))
}

/// Asks a service of this machine or container, so never through a proxy.
pub(crate) async fn ask_machine(
    method: Method,
    url: &HttpUrl,
    header: Option<(&'static str, &str)>,
) -> Fetched<String> {
    let headers = Vec::from_iter(header.map(|(name, value)| (name, Secret::new(value))));
    let secrets = &[header.map_or("", |(_, value)| value)];
    let endpoint = TokenEndpoint { url, tls: &Tls::default(), secrets };
    let answer = endpoint.ask(HttpRequest { method, headers, ..Default::default() }).await?;
    Ok(String::from_utf8_lossy(&answer).trim().to_owned())
}

/// The access token of this machine.
pub(crate) async fn machine_token(
    url: &HttpUrl,
    header: (&'static str, &str),
    name: &str,
) -> Fetched {
    let answer = ask_machine(Method::GET, url, Some(header)).await?;
    TokenEndpoint { url, tls: &Tls::default(), secrets: &[] }.access_token(name, answer.as_bytes())
}

pub(crate) fn time_until(end: Timestamp) -> Duration {
    Timestamp::now().duration_until(end).try_into().unwrap_or_default()
}

/// The unverified claims of a JSON Web Token; null for any other token.
pub(crate) fn claims(token: &str) -> Value {
    let part = token.split('.').nth(1).and_then(|part| URL_SAFE_NO_PAD.decode(part).ok());
    part.and_then(|part| serde_json::from_slice(&part).ok()).unwrap_or_default()
}

/// A token that may have been issued long ago.
pub(crate) fn bearer(secret: Secret) -> Credential {
    let claims = claims(secret.expose());
    let end = claims["exp"].as_f64().and_then(|it| Timestamp::from_second(it as i64).ok());
    let name = claims["sub"].as_str().unwrap_or("this client").to_owned();
    Credential { name, secret, session_token: None, lifetime: end.map(time_until) }
}

/// A token in the settings, or in a file that another program renews.
pub(crate) enum StoredToken {
    Text(Secret),
    File(PathBuf),
}

impl StoredToken {
    pub(crate) async fn read(&self) -> Fetched<Secret> {
        match self {
            StoredToken::Text(text) => Ok(text.clone()),
            StoredToken::File(path) => token_of(read_text(path).await?.as_bytes())
                .ok_or_else(|| unavailable(path.display(), "the file has no token")),
        }
    }
}

impl CredentialSource for StoredToken {
    fn fetch<'a>(&'a self, _: &'a Dialer) -> BoxFuture<'a, Fetched> {
        let lifetime = Some(Duration::ZERO);
        Box::pin(async move { Ok(Credential { lifetime, ..bearer(self.read().await?) }) })
    }
}
