//! Asks an HTTP server for one page. The answer is bounded in bytes and time; redirects are not
//! followed, because the operator's settings name the only servers that klog asks.

use std::future::poll_fn;
use std::io;
use std::os::fd::AsFd as _;
use std::pin::{Pin, pin};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use hyper::body::{Body as _, Incoming};
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, HOST};
use hyper::{Method, Request, StatusCode};
use hyper_util::rt::TokioIo;
use tokio::io::Join;

use super::HttpUrl;
use crate::stream::{ReadHalf, WriteHalf};
use crate::{Dialer, SecurityError, Stream, Tls};
use klog_base::{Secret, host_port, with_causes};

/// The time for the whole exchange.
const TIMEOUT: Duration = Duration::from_secs(10);
const MAX_HEAD_BYTES: usize = 64 << 10;
const MAX_BODY_BYTES: usize = 1 << 20;

/// The answer to a request.
#[derive(Debug)]
pub struct HttpAnswer {
    pub status: StatusCode,
    pub body: Bytes,
}

/// Why there is no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HttpError {
    #[error("cannot connect: {0}")]
    Unreachable(String),
    /// TLS failed; another attempt would fail too.
    #[error("{0}")]
    Insecure(String),
    #[error("no answer within {} s", .after.as_secs_f32().round())]
    TimedOut { after: Duration },
    #[error("the answer is longer than {} MiB", .max_bytes >> 20)]
    TooLong { max_bytes: usize },
    #[error("the answer is not valid: {0}")]
    Protocol(String),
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
    let stream = connect(url, tls, &asked.dialer).await?;
    let invalid = |cause: hyper::Error| HttpError::Protocol(with_causes(&cause));
    let (mut requests, connection) = http1::Builder::new()
        .max_buf_size(MAX_HEAD_BYTES)
        .handshake::<_, String>(TokioIo::new(stream))
        .await
        .map_err(invalid)?;
    let request = request(url, asked)?;
    let mut answered = pin!(async {
        let response = requests.send_request(request).await.map_err(invalid)?;
        let status = response.status();
        Ok(HttpAnswer { status, body: read(response.into_body(), max_bytes).await? })
    });
    let (mut connection, mut is_open) = (pin!(connection), true);
    loop {
        tokio::select! {
            biased;
            answer = &mut answered => return answer,
            // Its error, if there is one, is also that of the request.
            _ = &mut connection, if is_open => is_open = false,
        }
    }
}

const MAX_UNSENT_BYTES: u32 = 128 << 10;

pub(super) async fn connect(
    url: &HttpUrl,
    tls: &Tls,
    dialer: &Dialer,
) -> Result<Join<ReadHalf, WriteHalf>, HttpError> {
    let unreachable = |cause: io::Error| HttpError::Unreachable(with_causes(&cause));
    let stream = dialer.connect(&host_port(&url.host, url.port)).await.map_err(unreachable)?;
    stream.set_nodelay(true).map_err(unreachable)?;
    // With a short queue in the kernel, a finished write shows that the server receives bytes.
    klog_os::platform::limit_unsent(stream.as_fd(), MAX_UNSENT_BYTES).map_err(unreachable)?;
    let stream = match url.is_secure() {
        false => Stream::Plain(stream),
        true => tls.connect(&url.host, stream).await.map_err(|cause| {
            match SecurityError::within(&cause) {
                // The errors of TLS know only connections to brokers.
                Some(fault) => {
                    let text = fault.to_string().replace("broker", "server");
                    match fault.retriable() {
                        true => HttpError::Unreachable(text),
                        false => HttpError::Insecure(text),
                    }
                }
                None => unreachable(cause),
            }
        })?,
    };
    let (read, write) = stream.into_split();
    Ok(tokio::io::join(read, write))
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

async fn read(mut body: Incoming, max_bytes: usize) -> Result<Bytes, HttpError> {
    let mut all = BytesMut::new();
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        let frame = frame.map_err(|cause| HttpError::Protocol(with_causes(&cause)))?;
        let Ok(data) = frame.into_data() else { continue };
        if all.len() + data.len() > max_bytes {
            return Err(HttpError::TooLong { max_bytes });
        }
        all.extend_from_slice(&data);
    }
    Ok(all.freeze())
}
