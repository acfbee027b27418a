//! Asks an HTTP server for one page, on a connection of its own.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, StatusCode};

use crate::connection::Connection;
use crate::{HttpError, HttpUrl};
use klog_base::{Secret, percent_encoded};
use klog_dial::Dialer;
use klog_tls::Tls;

/// The time for the whole exchange.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_BODY_BYTES: usize = 1 << 20;

/// The answer to a request.
#[derive(Debug)]
pub struct HttpAnswer {
    pub status: StatusCode,
    pub body: Bytes,
}

/// A request for JSON.
#[derive(Debug, Default)]
pub struct HttpRequest {
    pub method: Method,
    /// The value of the header `Authorization`.
    pub authorization: Option<Secret>,
    /// The content type, and the content.
    pub body: Option<(&'static str, String)>,
    /// More headers, with names in lower case.
    pub headers: Vec<(&'static str, Secret)>,
    pub dialer: Dialer,
}

impl HttpRequest {
    /// A POST of an HTML form, without its empty fields.
    pub fn form(fields: &[(&str, &str)], dialer: &Dialer) -> HttpRequest {
        let mut form = String::new();
        for (name, value) in fields.iter().filter(|(_, value)| !value.is_empty()) {
            let separator = if form.is_empty() { "" } else { "&" };
            form += &format!("{separator}{name}={}", form_encoded(value));
        }
        let body = Some(("application/x-www-form-urlencoded", form));
        HttpRequest { method: Method::POST, body, dialer: dialer.clone(), ..Default::default() }
    }

    /// # Errors
    /// Any [`HttpError`]. Every status is an answer.
    pub async fn send(self, url: &HttpUrl, tls: &Tls) -> Result<HttpAnswer, HttpError> {
        self.send_within(url, tls, TIMEOUT, MAX_BODY_BYTES).await
    }

    /// [`Self::send`] with other limits for the time and the answer.
    ///
    /// # Errors
    /// Any [`HttpError`].
    pub fn send_within<'a>(
        self,
        url: &'a HttpUrl,
        tls: &'a Tls,
        time: Duration,
        max_bytes: usize,
    ) -> BoxFuture<'a, Result<HttpAnswer, HttpError>> {
        Box::pin(async move {
            let answer = tokio::time::timeout(time, exchange(url, tls, self, max_bytes));
            answer.await.unwrap_or(Err(HttpError::TimedOut { after: time }))
        })
    }
}

async fn exchange(
    url: &HttpUrl,
    tls: &Tls,
    asked: HttpRequest,
    max_bytes: usize,
) -> Result<HttpAnswer, HttpError> {
    let mut connection = Connection::open(url, tls, &asked.dialer).await?;
    let (head, body) = connection.exchange(request(url, asked)?, max_bytes).await?.into_parts();
    Ok(HttpAnswer { status: head.status, body })
}

fn request(url: &HttpUrl, asked: HttpRequest) -> Result<Request<String>, HttpError> {
    let path = url.uri.path_and_query().map_or("/", |path| path.as_str());
    let mut request = Request::builder().method(asked.method).uri(path);
    request = request.header(HOST, url.authority());
    if asked.headers.iter().all(|(name, _)| ACCEPT != *name) {
        request = request.header(ACCEPT, "application/json");
    }
    for (name, value) in &asked.headers {
        request = request.header(*name, value.expose());
    }
    if let Some(authorization) = &asked.authorization {
        request = request.header(AUTHORIZATION, authorization.expose());
    }
    let request = match asked.body {
        None => request.body(String::new()),
        Some((content_type, content)) => request.header(CONTENT_TYPE, content_type).body(content),
    };
    request.map_err(|_| HttpError::Protocol("the request has invalid characters".to_owned()))
}

/// The encoding of HTML forms, in UTF-8.
pub fn form_encoded(text: &str) -> String {
    percent_encoded(text, "*-._ ").replace(' ', "+")
}
