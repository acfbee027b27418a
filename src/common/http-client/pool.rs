//! Sends many requests to few HTTP servers, over connections that stay open.

use std::pin::pin;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use hyper::body::Body;
use hyper::header::{HOST, HeaderValue};
use hyper::{Request, Response, Uri};
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::connection::Connection;
use crate::{HttpError, HttpUrl, OAuthUrl};
use klog_dial::Dialer;
use klog_tls::Tls;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// An exchange fails once it moves fewer bytes within this time. A slow link is no failure.
const TIMEOUT: Duration = Duration::from_secs(30);
const LEAST_PROGRESS_BYTES: u64 = 32 << 10;
/// S3 closes connections that were idle for a little longer.
const MAX_IDLE: Duration = Duration::from_secs(15);
const MAX_IDLE_CONNECTIONS: usize = 32;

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
    connection: Connection<B>,
}

/// Connections for requests with bodies of type `B`.
#[derive(Debug)]
pub struct HttpPool<B> {
    tls: Tls,
    dialer: Dialer,
    max_body_bytes: u64,
    idle: Mutex<Vec<IdleConnection<B>>>,
}

impl<B> HttpPool<B>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: std::error::Error + Send + Sync,
{
    pub fn new(tls: Tls, dialer: Dialer, max_body_bytes: u64) -> HttpPool<B> {
        HttpPool { tls, dialer, max_body_bytes, idle: Mutex::default() }
    }

    /// Sends a request with an absolute URL.
    ///
    /// # Errors
    /// Any [`PoolError`]. Every status is an answer.
    pub async fn send(&self, mut request: Request<B>) -> Result<Response<Bytes>, PoolError> {
        let invalid = || PoolError::Url("a URL of HTTP");
        let url = OAuthUrl::parse(&request.uri().to_string()).map_err(PoolError::Url)?;
        let OAuthUrl::Http(url) = url else { return Err(invalid()) };
        // Signatures cover the host without the scheme's own port.
        let authority = url.authority();
        let own_port = if url.is_secure() { ":443" } else { ":80" };
        let host = authority.strip_suffix(own_port).unwrap_or(authority);
        request.headers_mut().insert(HOST, HeaderValue::from_str(host).map_err(|_| invalid())?);
        *request.uri_mut() = url.uri.path_and_query().cloned().map(Uri::from).unwrap_or_default();
        let origin = format!("{host}{own_port}");
        let mut connection = match self.take_idle(&origin) {
            Some(connection) => connection,
            None => self.open(&url).await?,
        };
        let moved_bytes = connection.moved_bytes.clone();
        let exchange = async {
            connection.requests.ready().await?;
            connection.exchange(request, self.max_body_bytes as usize).await
        };
        let response =
            while_moving(&moved_bytes, TIMEOUT, exchange).await?.map_err(|error| match error {
                HttpError::Protocol(cause) => PoolError::Interrupted(cause),
                HttpError::TooLong { .. } => PoolError::TooLong,
                other => PoolError::Interrupted(other.to_string()),
            })?;
        let mut idle = self.idle.lock();
        if idle.len() < MAX_IDLE_CONNECTIONS {
            idle.push(IdleConnection { origin, since: Instant::now(), connection });
        }
        Ok(response)
    }

    fn take_idle(&self, origin: &str) -> Option<Connection<B>> {
        let mut idle = self.idle.lock();
        idle.retain(|it| it.since.elapsed() < MAX_IDLE && !it.connection.requests.is_closed());
        let at = idle.iter().rposition(|it| it.origin == origin)?;
        Some(idle.remove(at).connection)
    }

    async fn open(&self, url: &HttpUrl) -> Result<Connection<B>, PoolError> {
        let failed = |why: String| PoolError::Connect(format!("{}:{}: {why}", url.host, url.port));
        let opened = timeout(CONNECT_TIMEOUT, Connection::open(url, &self.tls, &self.dialer)).await;
        let opened = opened.map_err(|_| failed("cannot connect within 5 s".to_owned()))?;
        opened.map_err(|error| failed(error.to_string()))
    }
}

/// Waits for `work` as long as the counter of bytes rises in each period.
async fn while_moving<T>(
    bytes: &AtomicU64,
    period: Duration,
    work: impl Future<Output = T>,
) -> Result<T, PoolError> {
    let mut work = pin!(work);
    loop {
        let before = bytes.load(Relaxed);
        match timeout(period, &mut work).await {
            Ok(done) => return Ok(done),
            Err(_) if bytes.load(Relaxed) - before >= LEAST_PROGRESS_BYTES => {}
            Err(_) => return Err(PoolError::TimedOut),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::task::Poll;

    use super::*;

    #[tokio::test]
    async fn only_an_exchange_without_progress_times_out() {
        for (bytes_per_poll, succeeds) in [(LEAST_PROGRESS_BYTES, true), (1, false)] {
            let (moved, mut polls) = (AtomicU64::new(0), 0);
            // Only the end of a period polls it again.
            let exchange = poll_fn(|_| {
                moved.fetch_add(bytes_per_poll, Relaxed);
                polls += 1;
                if polls < 20 { Poll::Pending } else { Poll::Ready(()) }
            });
            let outcome = while_moving(&moved, Duration::from_millis(1), exchange).await;
            assert_eq!(outcome.is_ok(), succeeds);
        }
    }
}
