//! One HTTP connection: one request, one page.

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{
    ACCEPT, ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE,
};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use klog_os::Socket;
use rustls::ServerConfig;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use super::{Page, PageRequest, PageSource};
use klog_base::Secret;

/// The longest life of a connection. Monitoring systems ask at once and read the answer.
const LIFETIME: Duration = Duration::from_secs(10);
/// The most bytes of a request's head.
const MAX_REQUEST_BYTES: usize = 16 << 10;
/// The response to a client that sends no whole request in that time.
const TIMED_OUT: &[u8] =
    b"HTTP/1.1 408 Request Timeout\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
/// The most bytes that are read after the response. If the connection were closed with unread data,
/// the client's system would drop the response.
const MAX_DRAIN_BYTES: usize = 256 << 10;
/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;
/// The longest time for reading them.
const MAX_DRAIN_TIME: Duration = Duration::from_secs(1);

/// Serves one request. With TLS, a client that speaks plain HTTP gets a page too: [`PageSource`] decides
/// which.
pub(crate) async fn serve<S: PageSource>(
    mut stream: Socket,
    tls: Option<Arc<ServerConfig>>,
    pages: Arc<S>,
) {
    let end = Instant::now() + LIFETIME;
    let Some(config) = tls else { return exchange(stream, false, end, pages).await };
    match timeout_at(end, secure(&mut stream, config)).await {
        Ok(Ok(Some(secured))) => exchange(secured, true, end, pages).await,
        Ok(Ok(None)) => exchange(stream, false, end, pages).await,
        // Port scanners and checks that only connect end here too.
        Ok(Err(error)) => tracing::debug!(%error, "the TLS handshake with an HTTP client failed"),
        Err(_) => tracing::debug!("an HTTP client took too long for the TLS handshake"),
    }
}

/// Performs the handshake; `None` if the client does not speak TLS.
async fn secure(
    stream: &mut Socket,
    config: Arc<ServerConfig>,
) -> io::Result<Option<TlsStream<&mut Socket>>> {
    let mut first = [0];
    match stream.tcp()?.peek(&mut first).await? {
        1.. if first[0] != HANDSHAKE => Ok(None),
        _ => TlsAcceptor::from(config).accept(stream).await.map(Some),
    }
}

async fn exchange<S: PageSource>(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    is_encrypted: bool,
    end: Instant,
    pages: Arc<S>,
) {
    let was_asked = AtomicBool::new(false);
    let answer = |request: Request<Incoming>| {
        was_asked.store(true, Ordering::Relaxed);
        let pages = pages.clone();
        async move { Ok::<_, Infallible>(answer(pages, &request, is_encrypted).await) }
    };
    let served = http1::Builder::new()
        .keep_alive(false)
        .max_buf_size(MAX_REQUEST_BYTES)
        .serve_connection(TokioIo::new(&mut stream), service_fn(answer));
    match timeout_at(end, served).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::debug!(%error, "cannot parse an HTTP request"),
        Err(_) => {
            tracing::debug!("an HTTP client took too long");
            if was_asked.into_inner() {
                return;
            }
            // The response fits into any socket's buffer.
            let respond = async {
                stream.write_all(TIMED_OUT).await?;
                stream.shutdown().await
            };
            let _ = timeout(MAX_DRAIN_TIME, respond).await;
        }
    }
    let _ = timeout(MAX_DRAIN_TIME, drain(&mut stream, MAX_DRAIN_BYTES)).await;
}

async fn answer<S: PageSource>(
    pages: Arc<S>,
    request: &Request<Incoming>,
    is_encrypted: bool,
) -> Response<Full<Bytes>> {
    let page = match *request.method() {
        Method::GET | Method::HEAD => {
            let text = |name| {
                request.headers().get(name).and_then(|it| str::from_utf8(it.as_bytes()).ok())
            };
            let asked = PageRequest {
                path: request.uri().path().to_owned(),
                accept: text(ACCEPT).unwrap_or_default().to_owned(),
                token: text(AUTHORIZATION).and_then(bearer_token),
                is_encrypted,
            };
            pages.page(asked).await
        }
        _ => Page::plain(405, "only GET and HEAD are supported"),
    };
    let mut response = response(page, "Bearer");
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if response.status() == StatusCode::METHOD_NOT_ALLOWED {
        response.headers_mut().insert(ALLOW, HeaderValue::from_static("GET, HEAD"));
    }
    response
}

/// `challenge` tells a client that gets the status 401 how to log in.
pub(crate) fn response(page: Page, challenge: &'static str) -> Response<Full<Bytes>> {
    let mut response = Response::new(Full::new(page.text));
    *response.status_mut() = StatusCode::from_u16(page.status).unwrap_or_default();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(page.content_type));
    if page.status == 401 {
        headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
    }
    response
}

/// The token of an `Authorization` header (RFC 6750).
fn bearer_token(header: &str) -> Option<Secret> {
    let (scheme, token) = header.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| Secret::new(token.trim()))
}

/// Reads and discards what the client still sends.
async fn drain(stream: &mut (impl AsyncRead + Unpin), mut most: usize) {
    let mut window = [0; 4096];
    while most > 0 {
        match stream.read(&mut window).await {
            Ok(count @ 1..) => most = most.saturating_sub(count),
            Ok(0) | Err(_) => return,
        }
    }
}
