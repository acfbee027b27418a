//! Sends requests to a registry: tries its addresses in turn, retries, and reads lists in pages.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use hyper::Method;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::Instant;

use super::settings::Settings;
use klog_http_client::{HttpAnswer, HttpError, HttpRequest, HttpUrl};
use klog_schema::InvalidSchema;

const CONTENT_TYPE: &str = "application/vnd.schemaregistry.v1+json";
const MAX_ANSWER_BYTES: usize = 64 << 20;
/// The pauses between rounds over all addresses.
const PAUSES_MS: [u64; 4] = [100, 200, 400, 800];
const PAGE: usize = 500;
const MAX_ITEMS: usize = 2_000_000;

/// Why a request to a registry fails.
#[derive(Clone, Debug, thiserror::Error)]
pub enum RegistryError {
    #[error("no answer from the schema registry at {url}: {cause}")]
    Unreachable { url: String, cause: HttpError },
    #[error("the schema registry answered: {message} (error {code})")]
    Refused { status: u16, code: u32, message: String },
    #[error("the answer of {url} is not that of a schema registry")]
    Foreign { url: String },
    #[error(transparent)]
    Invalid(#[from] InvalidSchema),
}

impl RegistryError {
    /// The HTTP status, if the registry has answered.
    pub fn status(&self) -> Option<u16> {
        if let RegistryError::Refused { status, .. } = self { Some(*status) } else { None }
    }

    /// Whether other requests would fail in the same way.
    pub fn is_outage(&self) -> bool {
        match self {
            RegistryError::Unreachable { .. } | RegistryError::Foreign { .. } => true,
            RegistryError::Refused { status, .. } => matches!(status, 401 | 408 | 429 | 500..),
            RegistryError::Invalid(_) => false,
        }
    }

    fn is_retriable(&self) -> bool {
        match self {
            RegistryError::Unreachable { cause, .. } => {
                !matches!(cause, HttpError::Insecure(_) | HttpError::TooLong { .. })
            }
            RegistryError::Refused { status, .. } => matches!(status, 408 | 429 | 500..),
            RegistryError::Foreign { .. } | RegistryError::Invalid(_) => false,
        }
    }
}

pub(crate) struct Transport {
    settings: Settings,
    timeout: Duration,
    /// The index of the address that has answered last.
    preferred: AtomicUsize,
}

impl Transport {
    pub(crate) fn new(settings: Settings, timeout: Duration) -> Transport {
        Transport { settings, timeout, preferred: AtomicUsize::new(0) }
    }

    pub(crate) fn url(&self) -> &str {
        &self.settings.urls[self.preferred.load(Relaxed)]
    }

    pub(crate) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, RegistryError> {
        self.call(Method::GET, path, None).await
    }

    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T, RegistryError> {
        let (deadline, urls) = (Instant::now() + self.timeout, &self.settings.urls);
        let (first, mut attempt) = (self.preferred.load(Relaxed), 0);
        loop {
            let at = (first + attempt) % urls.len();
            // A silent address leaves time for the others.
            let left = deadline.saturating_duration_since(Instant::now());
            let share = left.min(self.timeout / urls.len() as u32);
            let error = match self.send(&urls[at], (&method, path, &body), share).await {
                Ok(answer) => {
                    self.preferred.store(at, Relaxed);
                    return Ok(answer);
                }
                Err(error) => error,
            };
            attempt += 1;
            let pause = match attempt % urls.len() {
                0 => PAUSES_MS.get(attempt / urls.len() - 1).copied().map(Duration::from_millis),
                _ => Some(Duration::ZERO),
            };
            // A deletion that may have happened must not happen to the next "latest" version too.
            let is_unsent = matches!(
                error,
                RegistryError::Unreachable { cause: HttpError::Unreachable(_), .. }
            );
            let may_repeat = error.is_retriable() && (method != Method::DELETE || is_unsent);
            match pause.filter(|pause| may_repeat && Instant::now() + *pause < deadline) {
                Some(pause) => {
                    tracing::debug!("{error}; retrying");
                    tokio::time::sleep(pause).await;
                }
                None => return Err(error),
            }
        }
    }

    async fn send<T: DeserializeOwned>(
        &self,
        base: &str,
        (method, path, body): (&Method, &str, &Option<Value>),
        timeout: Duration,
    ) -> Result<T, RegistryError> {
        let unreachable = |cause| RegistryError::Unreachable { url: base.to_owned(), cause };
        let too_long = || unreachable(HttpError::Insecure("the subject is too long".to_owned()));
        let url = HttpUrl::parse(&format!("{base}{path}")).ok_or_else(too_long)?;
        let request = HttpRequest {
            method: method.clone(),
            authorization: self.settings.authorization.clone(),
            body: body.as_ref().map(|body| (CONTENT_TYPE, body.to_string())),
            headers: Vec::new(),
            dialer: self.settings.dialer.clone(),
        };
        let answer = request.send_within(&url, &self.settings.tls, timeout, MAX_ANSWER_BYTES).await;
        let HttpAnswer { status, body } = answer.map_err(unreachable)?;
        if status.is_success() {
            let foreign = |_| RegistryError::Foreign { url: base.to_owned() };
            return serde_json::from_slice(&body).map_err(foreign);
        }
        #[derive(Deserialize)]
        struct Refusal {
            error_code: u32,
            message: String,
        }
        let refusal = serde_json::from_slice(&body).unwrap_or_else(|_| Refusal {
            error_code: status.as_u16().into(),
            message: format!("HTTP {status}"),
        });
        let message = refusal.message.chars().take(4000).collect();
        Err(RegistryError::Refused { status: status.as_u16(), code: refusal.error_code, message })
    }

    /// Reads a whole list. `path` ends with a query. A registry may shorten pages, or ignore
    /// `offset` and `limit`.
    pub(crate) async fn list<T: DeserializeOwned + PartialEq>(
        &self,
        path: &str,
    ) -> Result<Vec<T>, RegistryError> {
        let mut all: Vec<T> = Vec::new();
        while all.len() <= MAX_ITEMS {
            let page: Vec<T> =
                self.get(&format!("{path}&offset={}&limit={PAGE}", all.len())).await?;
            if page.is_empty() || page.first() == all.first() {
                return Ok(all);
            }
            all.extend(page);
        }
        Err(RegistryError::Foreign { url: self.url().to_owned() })
    }
}
