//! Sends many requests to few HTTP servers, over connections that stay open. Answers are bounded in
//! bytes and time, and redirects are not followed.

use std::future::poll_fn;
use std::pin::Pin;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hyper::body::Body;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{HOST, HeaderValue};
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use super::http_client::connect;
use super::{HttpUrl, OAuthUrl, Tls};
use klog_base::with_causes;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time for a whole exchange.
const TIMEOUT: Duration = Duration::from_secs(30);
/// S3 closes connections that were idle for a little longer.
const MAX_IDLE: Duration = Duration::from_secs(15);
const MAX_IDLE_CONNECTIONS: usize = 32;
/// Beyond this, memory is allocated only for bytes that have arrived.
const TRUSTED_LENGTH: u64 = 8 << 20;

/// Why a request has no answer.
#[derive(Debug, thiserror::Error)]
pub enum PoolError {
    #[error("the address must be {0}")]
    Url(&'static str),
    #[error("{0}")]
    Connect(String),
    #[error("the connection broke: {0}")]
    Interrupted(String),
    #[error("no answer within {} s", TIMEOUT.as_secs())]
    TimedOut,
    #[error("the answer is too long")]
    TooLong,
}

#[derive(Debug)]
struct IdleConnection<B> {
    origin: String,
    since: Instant,
    requests: SendRequest<B>,
}

/// Connections for requests with bodies of type `B`.
#[derive(Debug)]
pub struct HttpPool<B> {
    tls: Tls,
    max_body_bytes: u64,
    idle: Mutex<Vec<IdleConnection<B>>>,
}

impl<B> HttpPool<B>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: std::error::Error + Send + Sync,
{
    pub fn new(tls: Tls, max_body_bytes: u64) -> HttpPool<B> {
        HttpPool { tls, max_body_bytes, idle: Mutex::default() }
    }

    /// Sends a request with an absolute URL.
    ///
    /// # Errors
    /// Any [`PoolError`]. Every status is an answer.
    pub async fn send(&self, request: Request<B>) -> Result<Response<Bytes>, PoolError> {
        timeout(TIMEOUT, self.exchange(request)).await.unwrap_or(Err(PoolError::TimedOut))
    }

    async fn exchange(&self, mut request: Request<B>) -> Result<Response<Bytes>, PoolError> {
        let invalid = || PoolError::Url("a URL of HTTP");
        let url = OAuthUrl::parse(&request.uri().to_string()).map_err(PoolError::Url)?;
        let OAuthUrl::Http(url) = url else { return Err(invalid()) };
        // Signatures cover the host without the scheme's own port.
        let authority = url.uri.authority().map_or("", |it| it.as_str());
        let own_port = if url.is_secure() { ":443" } else { ":80" };
        let host = authority.strip_suffix(own_port).unwrap_or(authority);
        request.headers_mut().insert(HOST, HeaderValue::from_str(host).map_err(|_| invalid())?);
        *request.uri_mut() = url.uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        let origin = format!("{host}{own_port}");
        let mut requests = match self.take_idle(&origin) {
            Some(requests) => requests,
            None => self.open(&url).await?,
        };
        requests.ready().await.map_err(interrupted)?;
        let (head, mut body) =
            requests.send_request(request).await.map_err(interrupted)?.into_parts();
        let mut all =
            BytesMut::with_capacity(body.size_hint().lower().min(TRUSTED_LENGTH) as usize);
        while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
            let Ok(data) = frame.map_err(interrupted)?.into_data() else { continue };
            if (all.len() + data.len()) as u64 > self.max_body_bytes {
                return Err(PoolError::TooLong);
            }
            all.extend_from_slice(&data);
        }
        let mut idle = self.idle.lock();
        if idle.len() < MAX_IDLE_CONNECTIONS {
            idle.push(IdleConnection { origin, since: Instant::now(), requests });
        }
        Ok(Response::from_parts(head, all.freeze()))
    }

    fn take_idle(&self, origin: &str) -> Option<SendRequest<B>> {
        let mut idle = self.idle.lock();
        idle.retain(|it| it.since.elapsed() < MAX_IDLE && !it.requests.is_closed());
        let at = idle.iter().rposition(|it| it.origin == origin)?;
        Some(idle.remove(at).requests)
    }

    async fn open(&self, url: &HttpUrl) -> Result<SendRequest<B>, PoolError> {
        let failed = |why: String| PoolError::Connect(format!("{}:{}: {why}", url.host, url.port));
        let stream = timeout(CONNECT_TIMEOUT, connect(url, &self.tls)).await;
        let stream = stream.map_err(|_| failed("cannot connect within 5 s".to_owned()))?;
        let stream = TokioIo::new(stream.map_err(|error| failed(error.to_string()))?);
        let (requests, connection) = http1::handshake(stream).await.map_err(interrupted)?;
        // Ends when `requests` is dropped. An error is also that of the request.
        tokio::spawn(async move { drop(connection.await) });
        Ok(requests)
    }
}

fn interrupted(error: hyper::Error) -> PoolError {
    PoolError::Interrupted(with_causes(&error))
}
