//! Sends many requests to few HTTP servers, over connections that stay open. Answers are bounded in
//! bytes and time, and redirects are not followed.

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hyper::body::Body;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::header::{HOST, HeaderValue};
use hyper::{Request, Response, Uri};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};
use tokio_util::io::{InspectReader, InspectWriter};

use super::http_client::connect;
use super::{Dialer, HttpUrl, OAuthUrl, Tls};
use klog_base::with_causes;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// An exchange fails once it moves fewer bytes within this time. A slow link is no failure.
const TIMEOUT: Duration = Duration::from_secs(30);
const LEAST_PROGRESS_BYTES: u64 = 32 << 10;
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
struct Connection<B> {
    requests: SendRequest<B>,
    /// Counts both directions.
    moved_bytes: Arc<AtomicU64>,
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
        let exchange = self.exchange(&mut connection.requests, request);
        let response = while_moving(&connection.moved_bytes, TIMEOUT, exchange).await??;
        let mut idle = self.idle.lock();
        if idle.len() < MAX_IDLE_CONNECTIONS {
            idle.push(IdleConnection { origin, since: Instant::now(), connection });
        }
        Ok(response)
    }

    async fn exchange(
        &self,
        requests: &mut SendRequest<B>,
        request: Request<B>,
    ) -> Result<Response<Bytes>, PoolError> {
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
        Ok(Response::from_parts(head, all.freeze()))
    }

    fn take_idle(&self, origin: &str) -> Option<Connection<B>> {
        let mut idle = self.idle.lock();
        idle.retain(|it| it.since.elapsed() < MAX_IDLE && !it.connection.requests.is_closed());
        let at = idle.iter().rposition(|it| it.origin == origin)?;
        Some(idle.remove(at).connection)
    }

    async fn open(&self, url: &HttpUrl) -> Result<Connection<B>, PoolError> {
        let failed = |why: String| PoolError::Connect(format!("{}:{}: {why}", url.host, url.port));
        let stream = timeout(CONNECT_TIMEOUT, connect(url, &self.tls, &self.dialer)).await;
        let stream = stream.map_err(|_| failed("cannot connect within 5 s".to_owned()))?;
        let (read, write) = stream.map_err(|error| failed(error.to_string()))?.into_inner();
        let moved_bytes = Arc::new(AtomicU64::new(0));
        let counter = moved_bytes.clone();
        let count = move |bytes: &[u8]| _ = counter.fetch_add(bytes.len() as u64, Relaxed);
        let (read, write) =
            (InspectReader::new(read, count.clone()), InspectWriter::new(write, count));
        let stream = TokioIo::new(tokio::io::join(read, write));
        let (requests, connection) = http1::handshake(stream).await.map_err(interrupted)?;
        // Ends when `requests` is dropped. An error is also that of the request.
        tokio::spawn(async move { drop(connection.await) });
        Ok(Connection { requests, moved_bytes })
    }
}

fn interrupted(error: hyper::Error) -> PoolError {
    PoolError::Interrupted(with_causes(&error))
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
