//! Asks an HTTP server for credentials, and explains its refusals without the request's secrets.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::StatusCode;
use serde_json::Value;

use crate::Credential;
use klog_auth::token_lifetime;
use klog_base::{HIDDEN, Secret};
use klog_dial::Dialer;
use klog_http_client::{HttpError, HttpRequest, HttpUrl, form_encoded};
use klog_tls::{SecurityError, Tls};

/// The most characters of a server's error.
const MAX_SHOWN: usize = 300;

/// A server that hands out credentials.
pub struct TokenEndpoint<'a> {
    pub url: &'a HttpUrl,
    pub tls: &'a Tls,
    /// The secrets in the request, which a refusal may repeat.
    pub secrets: &'a [&'a str],
}

impl TokenEndpoint<'_> {
    /// The body of a successful answer.
    ///
    /// # Errors
    /// `Token`.
    pub fn ask(&self, mut request: HttpRequest) -> BoxFuture<'_, Result<Bytes, SecurityError>> {
        if self.url.is_local() {
            // Behind a proxy, the same address is another machine.
            request.dialer = Dialer::default();
        }
        Box::pin(async move {
            let answer = request.send(self.url, self.tls).await.map_err(|cause| {
                self.failed(cause.to_string(), !matches!(cause, HttpError::Insecure(_)))
            })?;
            let status = answer.status;
            if status.is_success() {
                return Ok(answer.body);
            }
            let told = reason(&String::from_utf8_lossy(&answer.body)).unwrap_or_default();
            let may_recover = status.is_server_error()
                || matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::REQUEST_TIMEOUT)
                || told.starts_with(": Throttling");
            let told = without_secrets(&told, self.secrets);
            Err(self.failed(format!("status {status}{told}"), may_recover))
        })
    }

    /// The access token of the client `name` in an answer (RFC 6749).
    ///
    /// # Errors
    /// `Token`.
    pub fn access_token(&self, name: &str, answer: &[u8]) -> Result<Credential, SecurityError> {
        let answer: Value = serde_json::from_slice(answer).unwrap_or_default();
        let token = answer["access_token"].as_str().and_then(|it| token_of(it.as_bytes()));
        let secret =
            token.ok_or_else(|| self.failed("the answer has no access_token".into(), false))?;
        // A number, or from some issuers a string.
        let seconds = &answer["expires_in"];
        let seconds = seconds.as_f64().or_else(|| seconds.as_str()?.parse().ok());
        let told = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        let lifetime = told.or_else(|| token_lifetime(secret.expose()));
        Ok(Credential { name: name.to_owned(), secret, session_token: None, lifetime })
    }

    fn failed(&self, detail: String, may_recover: bool) -> SecurityError {
        SecurityError::Token { url: self.url.to_string(), detail, may_recover }
    }
}

/// The code and the description in an error of OAuth, or of AWS.
fn reason(body: &str) -> Option<String> {
    let json: Value = serde_json::from_str(body).unwrap_or_default();
    let code = json["error"].as_str().or_else(|| xml_text(body, "Code"))?;
    // The further lines of AWS quote the request.
    let of_aws = || xml_text(body, "Message")?.lines().next();
    let description = json["error_description"].as_str().or_else(of_aws);
    Some(format!(": {code}{}", description.map_or(String::new(), |it| format!(" ({it})"))))
}

/// The content of the first element `name`, with its entities as they are.
pub fn xml_text<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once('<')?.0.trim())
}

/// A server's words, for an error.
pub fn without_secrets(text: &str, secrets: &[&str]) -> String {
    let mut text = text.to_owned();
    for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
        text = text.replace(secret, HIDDEN).replace(&form_encoded(secret), HIDDEN);
    }
    text.chars().filter(|c| !c.is_control()).take(MAX_SHOWN).collect()
}

/// A token without the white space around it. `None` for text that would not be one word.
pub fn token_of(text: &[u8]) -> Option<Secret> {
    let text = std::str::from_utf8(text).ok()?.trim_start_matches('\u{feff}').trim();
    let is_token = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
    is_token.then(|| Secret::new(text))
}
