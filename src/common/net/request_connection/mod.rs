//! A connection to one broker. Requests are pipelined, and responses come in the same order.
//!
//! Requests are queued at once, so they are sent in the order of the calls. A response that is
//! late, out of order or not valid closes the connection: its callers cannot know what the broker
//! did with their requests.

mod error;
mod frames;
mod login;
mod settings;
mod setup;
mod writer;

use std::collections::VecDeque;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use bytestring::ByteString;
use futures_util::future::BoxFuture;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Stream;
use klog_base::HashMap;
use klog_os::sync::Mutex;
use klog_wire::{Fields as _, Request};
use login::Login;

pub use error::ConnectionError;
pub use settings::{AddressFamily, ConnectionSettings, Security};

/// The id of all requests that have no response. Azure Event Hubs answers them anyway.
const UNANSWERED_ID: i32 = 1 << 30;

struct QueuedRequest {
    pieces: Vec<Bytes>,
    completion: Completion,
}

/// The event that completes a request.
enum Completion {
    /// The response arrives.
    Response(InFlightRequest),
    /// The request is written; no response follows.
    Written(oneshot::Sender<()>),
    /// The login is complete. Its requests are made by the write task, also when the session has to
    /// be renewed later: no other request may be sent in between.
    LoggedIn(Box<Login>, oneshot::Sender<Result<(), ConnectionError>>),
}

/// A request whose response has not arrived.
struct InFlightRequest {
    correlation_id: i32,
    response: oneshot::Sender<Bytes>,
    _permit: Option<OwnedSemaphorePermit>,
}

/// Requests in flight, oldest first; `None` once the connection is closed.
type InFlightQueue = Arc<Mutex<Option<VecDeque<InFlightRequest>>>>;

#[derive(Debug)]
pub struct RequestConnection {
    address: String,
    client_id: ByteString,
    versions: HashMap<i16, (i16, i16)>,
    /// Level of the feature `transaction.version` when the connection was opened; 0 without the
    /// feature.
    transaction_version: i16,
    outgoing: mpsc::UnboundedSender<QueuedRequest>,
    in_flight: Arc<Semaphore>,
    next_correlation_id: AtomicI32,
    close_signal: Arc<CloseSignal>,
    /// Until then the broker serves no request, because this client has exceeded a quota.
    paused_until: Mutex<Option<Instant>>,
}

/// Closes the connection once, with one cause.
#[derive(Debug)]
struct CloseSignal {
    token: CancellationToken,
    cause: OnceLock<ConnectionError>,
}

impl CloseSignal {
    fn close(&self, cause: ConnectionError) {
        let _ = self.cause.set(cause); // a later cause does not replace the first
        self.token.cancel();
    }
}

struct EncodedRequest {
    api: &'static str,
    correlation_id: i32,
    pieces: Vec<Bytes>,
}

/// A future response before it is decoded: header and body.
struct PendingFrame {
    api: &'static str,
    response: oneshot::Receiver<Bytes>,
    connection: Arc<RequestConnection>,
}

/// The future response to a request.
pub struct PendingResponse<R> {
    frame: PendingFrame,
    version: i16,
    _request: PhantomData<fn() -> R>,
}

impl RequestConnection {
    /// Starts the read and write tasks. The broker's API versions are not known yet.
    fn start(stream: Stream, address: String, settings: &ConnectionSettings) -> RequestConnection {
        let (outgoing, requests) = mpsc::unbounded_channel();
        let close_signal =
            Arc::new(CloseSignal { token: CancellationToken::new(), cause: OnceLock::new() });
        let in_flight_queue: InFlightQueue = Arc::new(Mutex::new(Some(VecDeque::new())));
        let (read, write) = crate::stream::split(stream);
        let reader = frames::Reader {
            read,
            address: address.clone(),
            in_flight_queue: in_flight_queue.clone(),
            close_signal: close_signal.clone(),
            max_bytes: settings.max_response_bytes,
            max_idle: settings.max_idle,
            received: 0,
        };
        klog_os::spawn(reader.run());
        let writer = writer::Writer {
            write,
            requests,
            in_flight_queue,
            close_signal: close_signal.clone(),
            address: address.clone(),
            client_id: settings.client_id.clone(),
            login: None,
        };
        klog_os::spawn(writer.run());
        RequestConnection {
            address,
            client_id: settings.client_id.clone(),
            versions: HashMap::default(),
            transaction_version: 0,
            outgoing,
            in_flight: Arc::new(Semaphore::new(settings.max_in_flight.max(1))),
            next_correlation_id: AtomicI32::new(0),
            close_signal,
            paused_until: Mutex::default(),
        }
    }

    /// The broker's `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn is_open(&self) -> bool {
        self.close_signal.cause.get().is_none()
    }

    /// The cluster's level of the feature `transaction.version` (KIP-890) when the connection was
    /// opened.
    pub fn transaction_version(&self) -> i16 {
        self.transaction_version
    }

    /// The server's APIs, each with its first and last version.
    pub fn api_versions(&self) -> &HashMap<i16, (i16, i16)> {
        &self.versions
    }

    /// The highest version of `R` that client and broker support, at most `cap`.
    ///
    /// # Errors
    /// `Unsupported` if there is none.
    pub fn version_up_to<R: Request>(&self, cap: i16) -> Result<i16, ConnectionError> {
        let ours = R::API.versions;
        self.versions
            .get(&R::API.key)
            .map(|(min, max)| ((*min).max(ours.min), (*max).min(ours.max).min(cap)))
            .and_then(|(low, high)| (low <= high).then_some(high))
            .ok_or_else(|| ConnectionError::Unsupported {
                address: self.address.clone(),
                api: R::API.name,
            })
    }

    /// The highest version of `R` that client and broker support.
    ///
    /// # Errors
    /// `Unsupported` if there is none.
    pub fn version<R: Request>(&self) -> Result<i16, ConnectionError> {
        self.version_up_to::<R>(i16::MAX)
    }

    /// Sends a request and waits for its response. At most `max_in_flight` calls are in flight;
    /// further ones wait.
    ///
    /// # Errors
    /// Any `ConnectionError`. Except after `Unsupported`, the connection is closed.
    pub async fn call<R: Request>(
        self: &Arc<RequestConnection>,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Response, ConnectionError> {
        let version = self.version::<R>()?;
        self.call_at(request, version, timeout).await
    }

    /// Like [`Self::call`], with a version that the caller chose.
    pub async fn call_at<R: Request>(
        self: &Arc<RequestConnection>,
        request: &R,
        version: i16,
        timeout: Duration,
    ) -> Result<R::Response, ConnectionError> {
        let frame = self.exchange(self.encode(request, version)?, timeout).await?;
        self.decode::<R>(frame, version)
    }

    fn exchange<'a>(
        self: &'a Arc<RequestConnection>,
        request: EncodedRequest,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Bytes, ConnectionError>> {
        Box::pin(async move {
            let permit = self.in_flight.clone().acquire_owned().await;
            self.send(request, Some(permit.map_err(|_| self.close_cause())?))?.wait(timeout).await
        })
    }

    /// Queues a request without regard to `max_in_flight`; the caller limits its requests itself.
    pub fn enqueue<R: Request>(
        self: &Arc<RequestConnection>,
        request: &R,
        version: i16,
    ) -> Result<PendingResponse<R>, ConnectionError> {
        let frame = self.send(self.encode(request, version)?, None)?;
        Ok(PendingResponse { frame, version, _request: PhantomData })
    }

    /// Queues a request that has no response (Produce with acks=0). The future completes when the
    /// request is written.
    pub fn enqueue_without_response<R: Request>(
        self: &Arc<RequestConnection>,
        request: &R,
        version: i16,
    ) -> Result<impl Future<Output = Result<(), ConnectionError>> + use<R>, ConnectionError> {
        let pieces = frames::encode(request, version, UNANSWERED_ID, &self.client_id)
            .map_err(|detail| self.protocol(detail))?;
        let (written, receiver) = oneshot::channel();
        let completion = Completion::Written(written);
        self.outgoing.send(QueuedRequest { pieces, completion }).map_err(|_| self.close_cause())?;
        let connection = self.clone();
        Ok(async move { receiver.await.map_err(|_| connection.close_cause()) })
    }

    fn encode<R: Request>(
        &self,
        request: &R,
        version: i16,
    ) -> Result<EncodedRequest, ConnectionError> {
        let correlation_id = self.next_id();
        let pieces = frames::encode(request, version, correlation_id, &self.client_id)
            .map_err(|detail| self.protocol(detail))?;
        Ok(EncodedRequest { api: R::API.name, correlation_id, pieces })
    }

    fn send(
        self: &Arc<RequestConnection>,
        EncodedRequest { api, correlation_id, pieces }: EncodedRequest,
        permit: Option<OwnedSemaphorePermit>,
    ) -> Result<PendingFrame, ConnectionError> {
        let (response, receiver) = oneshot::channel();
        let completion =
            Completion::Response(InFlightRequest { correlation_id, response, _permit: permit });
        self.outgoing.send(QueuedRequest { pieces, completion }).map_err(|_| self.close_cause())?;
        Ok(PendingFrame { api, response: receiver, connection: self.clone() })
    }

    fn decode<R: Request>(
        &self,
        frame: Bytes,
        version: i16,
    ) -> Result<R::Response, ConnectionError> {
        let mut response = frames::decode::<R>(frame, version).map_err(|detail| {
            let cause = self.protocol(detail);
            self.close_signal.close(cause.clone());
            cause
        })?;
        if let Some(pause_ms @ 1..) = response.throttle_time().copied() {
            let pause = Duration::from_millis(pause_ms.unsigned_abs().into());
            *self.paused_until.lock() = Some(Instant::now() + pause);
        }
        Ok(response)
    }

    /// Logs in, before the connection is used for anything else.
    async fn log_in(&self, login: Login) -> Result<(), ConnectionError> {
        let (done, logged_in) = oneshot::channel();
        let completion = Completion::LoggedIn(Box::new(login), done);
        let queued = QueuedRequest { pieces: Vec::new(), completion };
        self.outgoing.send(queued).map_err(|_| self.close_cause())?;
        logged_in.await.map_err(|_| self.close_cause())?
    }

    fn next_id(&self) -> i32 {
        self.next_correlation_id.fetch_add(1, Ordering::Relaxed) & (UNANSWERED_ID - 1)
    }

    fn protocol(&self, detail: String) -> ConnectionError {
        ConnectionError::Protocol { address: self.address.clone(), detail }
    }

    /// The error for callers that find the connection closed.
    fn close_cause(&self) -> ConnectionError {
        let closed = || ConnectionError::Closed { address: self.address.clone() };
        self.close_signal.cause.get().cloned().unwrap_or_else(closed)
    }

    /// Closes the connection. Pending calls fail with `Closed`.
    pub fn close(&self) {
        self.close_signal.close(ConnectionError::Closed { address: self.address.clone() });
    }
}

impl Drop for RequestConnection {
    fn drop(&mut self) {
        self.close();
    }
}

impl<R: Request> PendingResponse<R> {
    /// Waits for the response. A timeout closes the connection, because later responses would have
    /// to wait for this one. The time begins after the pause that a quota demands.
    pub async fn wait(self, timeout: Duration) -> Result<R::Response, ConnectionError> {
        let connection = self.frame.connection.clone();
        connection.decode::<R>(self.frame.wait(timeout).await?, self.version)
    }
}

impl PendingFrame {
    async fn wait(self, timeout: Duration) -> Result<Bytes, ConnectionError> {
        let connection = &self.connection;
        let (mut response, mut end) = (self.response, Instant::now() + timeout);
        let answered = loop {
            let answered = tokio::select! {
                biased;
                answer = &mut response => Ok(answer),
                () = klog_os::Deadline::at(end) => Err(()),
            };
            let paused_until = *connection.paused_until.lock();
            match paused_until.map(|until| until + timeout) {
                Some(later) if answered.is_err() && later > end => end = later,
                _ => break answered,
            }
        };
        match answered {
            Ok(Ok(frame)) => Ok(frame),
            Ok(Err(_)) => Err(connection.close_cause()),
            Err(_) => {
                let address = connection.address.clone();
                let api = self.api;
                connection.close_signal.close(ConnectionError::TimedOut {
                    address,
                    api,
                    after: timeout,
                });
                Err(connection.close_cause())
            }
        }
    }
}
