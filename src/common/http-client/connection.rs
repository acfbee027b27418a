//! One connection to an HTTP server, with one exchange at a time.

use std::future::poll_fn;
use std::io;
use std::os::fd::AsFd as _;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hyper::body::Body;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use tokio_util::either::Either;
use tokio_util::io::{InspectReader, InspectWriter};

use crate::HttpUrl;
use klog_base::{host_port, with_causes};
use klog_dial::Dialer;
use klog_tls::{SecurityError, Tls};

const MAX_UNSENT_BYTES: u32 = 128 << 10;
/// Beyond this, memory is allocated only for bytes that have arrived.
const TRUSTED_LENGTH: u64 = 8 << 20;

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

/// For requests with bodies of type `B`. Dropping it closes the socket.
#[derive(Debug)]
pub(crate) struct Connection<B> {
    pub(crate) requests: SendRequest<B>,
    /// Counts both directions.
    pub(crate) moved_bytes: Arc<AtomicU64>,
}

impl<B> Connection<B>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: std::error::Error + Send + Sync,
{
    pub(crate) async fn open(url: &HttpUrl, tls: &Tls, dialer: &Dialer) -> Result<Self, HttpError> {
        let stream = dialer.connect(&host_port(&url.host, url.port)).await.map_err(unconnected)?;
        stream.set_nodelay(true).map_err(unconnected)?;
        // With a short queue in the kernel, a finished write shows that the server receives bytes.
        klog_os::platform::limit_unsent(stream.as_fd(), MAX_UNSENT_BYTES).map_err(unconnected)?;
        let stream = if url.is_secure() {
            Either::Left(tls.connect(&url.host, stream).await.map_err(unconnected)?)
        } else {
            Either::Right(stream)
        };
        let moved_bytes = Arc::new(AtomicU64::new(0));
        let counter = moved_bytes.clone();
        let count = move |bytes: &[u8]| _ = counter.fetch_add(bytes.len() as u64, Relaxed);
        let stream = InspectWriter::new(InspectReader::new(stream, count.clone()), count);
        let (requests, connection) = http1::handshake(TokioIo::new(stream)).await?;
        // Ends when `requests` is dropped. An error is also that of the request.
        tokio::spawn(async move { drop(connection.await) });
        Ok(Connection { requests, moved_bytes })
    }

    /// hyper bounds the head of the answer.
    pub(crate) async fn exchange(
        &mut self,
        request: Request<B>,
        max_bytes: usize,
    ) -> Result<Response<Bytes>, HttpError> {
        let (head, mut body) = self.requests.send_request(request).await?.into_parts();
        let mut all =
            BytesMut::with_capacity(body.size_hint().lower().min(TRUSTED_LENGTH) as usize);
        while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
            let Ok(data) = frame?.into_data() else { continue };
            if all.len() + data.len() > max_bytes {
                return Err(HttpError::TooLong { max_bytes });
            }
            all.extend_from_slice(&data);
        }
        Ok(Response::from_parts(head, all.freeze()))
    }
}

impl From<hyper::Error> for HttpError {
    fn from(cause: hyper::Error) -> HttpError {
        HttpError::Protocol(with_causes(&cause))
    }
}

fn unconnected(cause: io::Error) -> HttpError {
    match SecurityError::within(&cause) {
        Some(fault) if fault.retriable() => HttpError::Unreachable(fault.about("server")),
        Some(fault) => HttpError::Insecure(fault.about("server")),
        None => HttpError::Unreachable(with_causes(&cause)),
    }
}
