//! Serves an API over HTTP/1: connections stay open, and requests have bodies.
//!
//! The [`Api`] sees a request before its body is read, so a client without a login occupies no
//! memory beyond the head of its request.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use klog_os::{Socket, TaskSet};
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_rustls::TlsAcceptor;

use super::connection::response;
use super::request::{ApiRequest, Memory};
use super::{Page, Server};

/// The time to read a response and to send the head of the next request.
const IDLE_TIME: Duration = Duration::from_secs(60);
/// After this time a connection ends behind its current request.
const LIFETIME: Duration = Duration::from_secs(600);
const MAX_HEAD_BYTES: usize = 64 << 10;

pub trait Api: Send + Sync + 'static {
    /// Counts an open connection.
    type Permit: Send + 'static;

    /// `None` closes a new connection.
    fn admit(&self, peer: SocketAddr) -> Option<Self::Permit>;

    /// The settings of TLS for the next connection.
    fn tls(&self) -> Option<Arc<ServerConfig>>;

    /// The time from a new connection to [`ApiRequest::log_in`]; `None` without TLS and logins.
    fn login_time(&self) -> Option<Duration>;

    /// The future is dropped when the connection ends.
    fn answer(&self, request: &mut ApiRequest) -> impl Future<Output = Page> + Send;
}

impl Server {
    /// Serves an API for ever. Dropping the future closes all connections.
    pub async fn serve_api(mut self, api: Arc<impl Api>) {
        let (mut connections, memory) = (TaskSet::default(), Arc::new(Memory::new()));
        loop {
            let (stream, peer) = tokio::select! {
                biased;
                Some(_) = connections.join_next() => continue,
                accepted = self.accept() => accepted,
            };
            let Some(permit) = api.admit(peer) else { continue };
            let time = api.login_time().unwrap_or(IDLE_TIME);
            let (deadline, watched) = watch::channel(Instant::now() + time);
            let client = Client { peer, certificate: None, memory: memory.clone(), deadline };
            let api = api.clone();
            connections.spawn(async move {
                tokio::select! {
                    biased;
                    () = client.serve(stream, api) => {}
                    () = until(watched) => tracing::debug!(%peer, "closed a slow or idle HTTP connection"),
                }
                drop(permit);
            });
        }
    }
}

/// Waits for a deadline that moves.
async fn until(mut deadline: watch::Receiver<Instant>) {
    loop {
        let at = *deadline.borrow_and_update();
        let Ok(Ok(())) = timeout_at(at, deadline.changed()).await else { return };
    }
}

struct Client {
    peer: SocketAddr,
    certificate: Option<CertificateDer<'static>>,
    memory: Arc<Memory>,
    deadline: watch::Sender<Instant>,
}

impl Client {
    async fn serve(mut self, stream: Socket, api: Arc<impl Api>) {
        // Without it, responses are only slower.
        let _ = stream.tcp().and_then(|stream| stream.set_nodelay(true));
        let Some(config) = api.tls() else { return self.exchange(stream, api).await };
        match TlsAcceptor::from(config).accept(stream).await {
            Ok(stream) => {
                let chain = stream.get_ref().1.peer_certificates();
                self.certificate = chain.and_then(<[_]>::first).map(|it| it.clone().into_owned());
                self.exchange(stream, api).await;
            }
            Err(error) => {
                tracing::debug!(%error, "the TLS handshake with an HTTP client failed")
            }
        }
    }

    async fn exchange(self, stream: impl AsyncRead + AsyncWrite + Unpin, api: Arc<impl Api>) {
        let answer = |request: Request<Incoming>| {
            let (head, body) = request.into_parts();
            let (certificate, memory) = (self.certificate.clone(), self.memory.clone());
            let (peer, deadline, api) = (self.peer, self.deadline.clone(), api.clone());
            let mut request =
                ApiRequest { head, peer, certificate, body, memory, deadline, user: None };
            async move {
                let page = api.answer(&mut request).await;
                request.discard_body().await;
                if request.user.is_some() {
                    request.deadline.send_replace(Instant::now() + IDLE_TIME);
                }
                Ok::<_, Infallible>(response(page, "Basic realm=\"klog\""))
            }
        };
        let served = http1::Builder::new()
            // Otherwise hyper may copy a response, which would then not count as unread.
            .writev(true)
            .max_buf_size(MAX_HEAD_BYTES)
            .serve_connection(TokioIo::new(stream), service_fn(answer));
        let mut served = std::pin::pin!(served);
        if timeout(LIFETIME, &mut served).await.is_err() {
            served.as_mut().graceful_shutdown();
            // The connection ends either way.
            let _ = served.await;
        }
    }
}
