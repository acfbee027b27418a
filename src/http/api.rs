//! Serves an API over HTTP/1: connections stay open, and requests have bodies.
//!
//! The [`Api`] sees a request before its body is read, so a client without a login occupies no
//! memory beyond the head of its request.

use std::convert::Infallible;
use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hyper::body::{Body as _, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue, WWW_AUTHENTICATE};
use hyper::http::request::Parts;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::connection::PageBody;
use super::{Page, Server};

const HANDSHAKE_TIME: Duration = Duration::from_secs(10);
/// The time for the head of the next request, so also for an idle connection.
const IDLE_TIME: Duration = Duration::from_secs(60);
const BODY_TIME: Duration = Duration::from_secs(30);
/// After this time a connection ends behind its current request, or [`IDLE_TIME`] later if the
/// client does not read the response.
const LIFETIME: Duration = Duration::from_secs(600);
const MAX_HEAD_BYTES: usize = 64 << 10;
/// The bodies of all requests that are being served.
const BODY_MEMORY: usize = 64 << 20;
/// Smaller bodies do not wait for memory behind large ones.
const FREE_BODY_BYTES: usize = 64 << 10;

pub trait Api: Send + Sync + 'static {
    /// Counts an open connection.
    type Permit: Send + 'static;

    /// `None` closes a new connection.
    fn admit(&self, peer: SocketAddr) -> Option<Self::Permit>;

    /// The settings of TLS for the next connection.
    fn tls(&self) -> Option<Arc<ServerConfig>>;

    fn answer(self: Arc<Self>, request: ApiRequest) -> impl Future<Output = Page> + Send;
}

pub struct ApiRequest {
    pub head: Parts,
    pub peer: SocketAddr,
    /// The client's certificate, which TLS has verified.
    pub certificate: Option<CertificateDer<'static>>,
    body: Incoming,
    memory: Arc<Semaphore>,
    /// Lasts as long as the request.
    reserved: Option<OwnedSemaphorePermit>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum BodyError {
    TooLong,
    /// The client has closed the connection, or is too slow.
    Incomplete,
}

impl ApiRequest {
    /// The value of a header, if it is text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// # Errors
    /// See [`BodyError`].
    pub async fn read_body(&mut self, max_bytes: usize) -> Result<Bytes, BodyError> {
        if self.body.size_hint().lower() > max_bytes as u64 {
            return Err(BodyError::TooLong);
        }
        let expected = self.body.size_hint().exact().unwrap_or(max_bytes as u64);
        let read = async {
            let mut all = BytesMut::new();
            while let Some(frame) = poll_fn(|cx| Pin::new(&mut self.body).poll_frame(cx)).await {
                let Ok(data) = frame.map_err(|_| BodyError::Incomplete)?.into_data() else {
                    continue;
                };
                if all.len() + data.len() > max_bytes {
                    return Err(BodyError::TooLong);
                }
                if all.len() + data.len() > FREE_BODY_BYTES && self.reserved.is_none() {
                    let bytes = expected.min(BODY_MEMORY as u64) as u32;
                    self.reserved = self.memory.clone().acquire_many_owned(bytes).await.ok();
                }
                all.extend_from_slice(&data);
            }
            Ok(all.freeze())
        };
        timeout(BODY_TIME, read).await.unwrap_or(Err(BodyError::Incomplete))
    }
}

impl Server {
    /// Serves an API for ever. Dropping the future closes all connections.
    pub async fn serve_api(self, api: Arc<impl Api>) {
        let (mut connections, memory) = (JoinSet::new(), Arc::new(Semaphore::new(BODY_MEMORY)));
        loop {
            tokio::select! {
                Some(_) = connections.join_next() => {}
                accepted = self.socket.accept() => match accepted {
                    Ok((stream, peer)) => {
                        let Some(permit) = api.admit(peer) else { continue };
                        let client = Client { peer, certificate: None, memory: memory.clone() };
                        let api = api.clone();
                        connections.spawn(async move {
                            client.serve(stream, api).await;
                            drop(permit);
                        });
                    }
                    Err(error) => {
                        // Usually the process is out of descriptors; a pause lets connections close.
                        tracing::debug!(%error, "cannot accept an HTTP connection; retrying");
                        tokio::time::sleep(Duration::from_millis(50)).await;
                    }
                },
            }
        }
    }
}

struct Client {
    peer: SocketAddr,
    certificate: Option<CertificateDer<'static>>,
    memory: Arc<Semaphore>,
}

impl Client {
    async fn serve(mut self, stream: TcpStream, api: Arc<impl Api>) {
        // Without it, responses are only slower.
        let _ = stream.set_nodelay(true);
        let Some(config) = api.tls() else { return self.exchange(stream, api).await };
        match timeout(HANDSHAKE_TIME, TlsAcceptor::from(config).accept(stream)).await {
            Ok(Ok(stream)) => {
                let chain = stream.get_ref().1.peer_certificates();
                self.certificate = chain.and_then(<[_]>::first).map(|it| it.clone().into_owned());
                self.exchange(stream, api).await;
            }
            Ok(Err(error)) => {
                tracing::debug!(%error, "the TLS handshake with an HTTP client failed")
            }
            Err(_) => tracing::debug!("an HTTP client took too long for the TLS handshake"),
        }
    }

    async fn exchange(self, stream: impl AsyncRead + AsyncWrite + Unpin, api: Arc<impl Api>) {
        let answer = |request: Request<Incoming>| {
            let (head, body) = request.into_parts();
            let (certificate, memory) = (self.certificate.clone(), self.memory.clone());
            let request =
                ApiRequest { head, peer: self.peer, certificate, body, memory, reserved: None };
            let page = api.clone().answer(request);
            async move { Ok::<_, Infallible>(response(page.await)) }
        };
        let served = http1::Builder::new()
            .timer(TokioTimer::new())
            .header_read_timeout(IDLE_TIME)
            .max_buf_size(MAX_HEAD_BYTES)
            .serve_connection(TokioIo::new(stream), service_fn(answer));
        let mut served = std::pin::pin!(served);
        if timeout(LIFETIME, &mut served).await.is_err() {
            served.as_mut().graceful_shutdown();
            // The connection ends either way.
            let _ = timeout(IDLE_TIME, served).await;
        }
    }
}

fn response(page: Page) -> Response<PageBody> {
    let mut response = Response::new(PageBody(Some(page.text)));
    *response.status_mut() = StatusCode::from_u16(page.status).unwrap_or_default();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(page.content_type));
    if page.status == 401 {
        headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static("Basic realm=\"klog\""));
    }
    response
}
