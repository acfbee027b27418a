//! One client connection. Requests are dispatched in order, and responses are sent in order. While
//! a response is pending, the next requests are read and served, up to a limit in number and in
//! bytes; at the limit the socket is not read.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use tokio::sync::{mpsc, oneshot};
use tokio_util::sync::CancellationToken;

use super::authentication::{Admitted, BrokerAccounts, LOGIN_TIME, LoginError, Session};
use super::dispatched::{Dispatched, PendingResponse, Refusal};
use super::in_flight_bytes::{InFlightBytes, ReservedBytes, memory_size};
use super::origin::Origin;
use super::quotas::{Throttle, time_polls};
use super::request_stats::{self, CloseReason, ParkedRequest, RequestStart, RequestStats};
use super::time_slice::TimeSlice;
use super::{Server, Service};
use klog_auth::Principal;
use klog_base::millis;
use klog_net::{
    Connection, FileSending, Frame, FrameError, FrameLimits, HandshakeError, PooledBytes,
};
use klog_os::Chunk;
use klog_wire::Request as _;
use klog_wire::produce::ProduceRequest;
use klog_wire::sasl_authenticate::SaslAuthenticateRequest;

/// Longer frames are decoded and served in the pool for heavy requests.
const HEAVY_BYTES: usize = 128 << 10;
/// The same for Produce. Decoding a Produce request does not look at single records, and a thread
/// for every full batch would cost more than it saves.
const HEAVY_PRODUCE_BYTES: usize = 4 << 20;

/// An encoded response, with the memory that it takes.
struct EncodedResponse {
    chunks: Vec<Chunk>,
    _reserved: ReservedBytes,
}

/// A response's slot in the send queue. Each connection allocates 32 slots at once, so slots are
/// small.
enum QueuedResponse {
    Ready(Box<EncodedResponse>),
    /// The first in the queue: the sending task waits for it.
    First(Box<PendingRequest>),
    /// A task of its own waits for it.
    Later(oneshot::Receiver<EncodedResponse>),
}

/// A request whose response is pending.
struct PendingRequest {
    response: PendingResponse,
    in_flight: Arc<InFlightBytes>,
    parked: ParkedRequest,
    _memory: (ReservedBytes, PooledBytes),
}

impl PendingRequest {
    async fn finish(self, peer: SocketAddr) -> Option<EncodedResponse> {
        match self.response.await {
            Ok(chunks) => {
                self.parked.answered(&chunks);
                Some(reserve(&self.in_flight, chunks))
            }
            Err(error @ Refusal::Encode(_)) => {
                tracing::error!(%peer, %error, "cannot encode a response");
                None
            }
            Err(error) => {
                tracing::info!(%peer, %error, "connection closed");
                None
            }
        }
    }
}

/// The queue of responses that a task of its own sends, in order.
struct SendQueue {
    slots: mpsc::Sender<QueuedResponse>,
    shared: Arc<Shared>,
}

/// The state that the receiving task and the sending task share.
#[derive(Default)]
struct Shared {
    /// Responses in the queue that are not sent yet.
    unsent: AtomicUsize,
    /// Set by the first request while there are quotas.
    throttle: OnceLock<Arc<Throttle>>,
}

/// Serves a connection until it ends or the broker stops.
pub async fn serve(
    service: Arc<impl Service>,
    mut connection: Connection,
    stopping: CancellationToken,
) {
    let server = service.server();
    let peer = connection.peer();
    tracing::debug!(%peer, "connected");
    let login_by = tokio::time::Instant::now() + LOGIN_TIME;
    let secured = tokio::select! {
        secured = connection.secure(LOGIN_TIME.min(millis(server.config.io_timeout_ms))) => secured,
        () = stopping.cancelled() => return,
    };
    let client = match secured {
        Ok(principal) => principal,
        Err(error) => return close_unsecured(server, &connection, &error),
    };
    let connection = Arc::new(connection);
    let (slots, responses) = mpsc::channel(server.config.max_in_flight);
    let queue = SendQueue { slots, shared: Arc::default() };
    let sender =
        tokio::spawn(send(service.clone(), connection.clone(), responses, queue.shared.clone()));
    receive(&service, &connection, client, login_by, queue, &stopping).await;
    service.disconnected(peer);
    // Requests that were read still get their responses.
    let _ = sender.await;
    tracing::debug!(%peer, "disconnected");
}

async fn receive(
    service: &Arc<impl Service>,
    connection: &Connection,
    client: Principal,
    login_by: tokio::time::Instant,
    queue: SendQueue,
    stopping: &CancellationToken,
) {
    let (server, config) = (service.server(), &service.server().config);
    let (peer, connected) = (connection.peer(), Instant::now());
    let mut limits = FrameLimits {
        last_frame: 0,
        max_bytes: config.request_max_bytes,
        idle: u64::try_from(config.idle_ms).ok().map(Duration::from_millis),
        timeout: millis(config.io_timeout_ms),
        memory: &server.request_memory,
    };
    let is_for_controller = server.is_for_controller(connection.listener());
    let accounts = BrokerAccounts::new(server, connection.listener());
    let mut session = Session::new(accounts.sasl.clone(), client);
    let in_flight = InFlightBytes::new(config.max_in_flight_bytes);
    let mut buffer = BytesMut::new();
    let mut slice = TimeSlice::start(Instant::now());
    loop {
        limits.max_bytes = session.max_bytes().unwrap_or(config.request_max_bytes);
        // Reserves the response's slot first: a full queue stops the reading.
        let next = async {
            in_flight.below_limit().await;
            let slot = queue.slots.reserve().await.ok()?;
            if let Some(throttle) = queue.shared.throttle.get() {
                throttle.resumed(&server.quotas).await;
            }
            let frame = connection.read_frame(&mut buffer, limits).await;
            // An earlier response may have come meanwhile, and with it a pause.
            if let Some(throttle) = queue.shared.throttle.get() {
                throttle.resumed(&server.quotas).await;
            }
            Some((slot, frame))
        };
        let next = tokio::select! {
            next = slice.run(next) => next,
            () = stopping.cancelled() => None,
            () = queue.slots.closed() => None,
            () = async { tokio::time::sleep_until(login_by).await }, if session.awaits_login() => {
                return close_refused(server, connection, &LoginError::Late.into());
            }
        };
        let Some((slot, read)) = next else { return };
        let frame = match read {
            Ok(Some(frame)) => frame,
            Ok(None) => return server.request_stats.count_closed(CloseReason::ByPeer),
            Err(error) => return close_unreadable(server, connection, &error),
        };
        if buffer.is_empty() {
            buffer = BytesMut::new();
        }
        let Frame { bytes, memory } = frame;
        let length = bytes.len();
        limits.last_frame = length;
        let start = RequestStats::start_request(&bytes);
        slice.yield_if_over(start.at).await;
        let mut admitted = session.admit(&bytes, &accounts, start.at, || nonce(server));
        if let Err(LoginError::Pending) = admitted {
            tokio::select! {
                () = session.prepare(&accounts) => {}
                () = stopping.cancelled() => return,
            }
            admitted = session.admit(&bytes, &accounts, start.at, || nonce(server));
        }
        let (dispatched, duration) = match admitted {
            Ok(Admitted::Request(principal)) => {
                let throttle =
                    (!is_for_controller && server.quotas.is_active() && !session.awaits_login())
                        .then(|| queue.shared.throttle.get_or_init(Arc::default).clone());
                let origin = Origin {
                    peer,
                    connected,
                    listener: connection.listener().clone(),
                    is_for_controller,
                    principal,
                    proof: session.proof(),
                    offloaded: is_heavy(&bytes),
                    throttle,
                };
                serve_request(service, origin, start, bytes).await
            }
            Ok(Admitted::Answered(answer)) => (Ok(Dispatched::Ready(answer)), start.at.elapsed()),
            Ok(Admitted::Failed { answer, code, reason }) => {
                server.request_stats.count_error(SaslAuthenticateRequest::API.key, code.to_wire());
                log_refused_login(server, connection, &reason);
                // Slows down guessing.
                let delay = accounts.sasl.as_ref().map_or(Duration::ZERO, |it| it.failure_delay);
                tokio::select! {
                    () = tokio::time::sleep(delay) => {}
                    () = stopping.cancelled() => {}
                }
                queue.shared.unsent.fetch_add(1, Ordering::AcqRel);
                slot.send(QueuedResponse::Ready(Box::new(reserve(&in_flight, answer))));
                return;
            }
            Err(error) => return close_refused(server, connection, &error.into()),
        };
        match dispatched {
            Ok(Dispatched::Ready(mut chunks)) => {
                let length = request_stats::length(&chunks);
                server.request_stats.count_answered(start, duration, length);
                // With an empty queue the response is sent from here, without waking the sender.
                if queue.shared.unsent.load(Ordering::Acquire) == 0
                    && let Err(error) = connection.send_at_once(&mut chunks)
                {
                    return close_unsent(server, connection, &error);
                }
                if !chunks.is_empty() {
                    queue.shared.unsent.fetch_add(1, Ordering::AcqRel);
                    slot.send(QueuedResponse::Ready(Box::new(reserve(&in_flight, chunks))));
                }
            }
            Ok(Dispatched::Silent) => server.request_stats.count_answered(start, duration, 0),
            Ok(Dispatched::Later(response)) => {
                let parked = server.request_stats.park(start);
                let _memory = (in_flight.reserve(length), memory);
                let pending =
                    PendingRequest { response, in_flight: in_flight.clone(), parked, _memory };
                let is_first = queue.shared.unsent.fetch_add(1, Ordering::AcqRel) == 0;
                slot.send(match is_first {
                    true => QueuedResponse::First(Box::new(pending)),
                    false => QueuedResponse::Later(finish_in_task(pending, peer)),
                });
            }
            Ok(Dispatched::Offload(_) | Dispatched::Blocked(_)) => {
                unreachable!("serve_request runs them to their end")
            }
            Err(refusal) => return close_refused(server, connection, &refusal),
        }
    }
}

/// Dispatches one request, runs its heavy parts in the pool, and waits for other brokers that it needs
/// first. The connection's next request waits for this. Also returns the duration.
async fn serve_request(
    service: &Arc<impl Service>,
    origin: Origin,
    start: RequestStart,
    bytes: bytes::Bytes,
) -> (Result<Dispatched, Refusal>, Duration) {
    let dispatched = if origin.offloaded {
        let service = service.clone();
        Ok(Dispatched::Offload(Box::new(move || service.dispatch(origin, bytes))))
    } else {
        service.dispatch(origin, bytes)
    };
    (service.server().heavy_pool.advance(dispatched).await, start.at.elapsed())
}

/// Random bytes for a login.
fn nonce(server: &Server) -> [u8; 18] {
    let mut nonce = [0; 18];
    server.os.entropy.fill(&mut nonce);
    nonce
}

fn log_refused_login(server: &Server, connection: &Connection, reason: &str) {
    server.request_stats.count_closed(CloseReason::Refused);
    let (peer, listener) = (connection.peer(), connection.listener().as_str());
    if let Some(suppressed) = server.log_limiter.allow() {
        tracing::info!(%peer, listener, reason, suppressed, "login refused");
    }
}

fn is_heavy(frame: &[u8]) -> bool {
    let is_produce = frame.starts_with(&ProduceRequest::API.key.to_be_bytes());
    frame.len() > if is_produce { HEAVY_PRODUCE_BYTES } else { HEAVY_BYTES }
}

fn reserve(in_flight: &Arc<InFlightBytes>, chunks: Vec<Chunk>) -> EncodedResponse {
    EncodedResponse { _reserved: in_flight.reserve(memory_size(&chunks)), chunks }
}

/// Waits for a response in a task of its own.
fn finish_in_task(pending: PendingRequest, peer: SocketAddr) -> oneshot::Receiver<EncodedResponse> {
    let (sender, receiver) = oneshot::channel();
    tokio::spawn(async move {
        if let Some(response) = pending.finish(peer).await {
            drop(sender.send(response));
        }
    });
    receiver
}

fn close_unsecured(server: &Server, connection: &Connection, error: &HandshakeError) {
    server.request_stats.count_closed(match error {
        HandshakeError::Closed | HandshakeError::Socket(_) => CloseReason::Lost,
        HandshakeError::Slow => CloseReason::Slow,
        _ => CloseReason::Refused,
    });
    let (peer, listener) = (connection.peer(), connection.listener().as_str());
    match error {
        // As health checks do.
        HandshakeError::Closed => tracing::debug!(%peer, listener, %error, "connection closed"),
        error => {
            if let Some(suppressed) = server.log_limiter.allow() {
                tracing::info!(%peer, listener, %error, suppressed, "connection closed");
            }
        }
    }
}

fn close_unreadable(server: &Server, connection: &Connection, error: &FrameError) {
    server.request_stats.count_closed(error.into());
    let (peer, listener) = (connection.peer(), connection.listener().as_str());
    match error {
        // Many well-behaved clients end like this.
        FrameError::Idle | FrameError::Socket(_) => {
            tracing::debug!(%peer, %error, "connection closed")
        }
        error => {
            if let Some(suppressed) = server.log_limiter.allow() {
                tracing::info!(%peer, listener, %error, suppressed, "connection closed");
            }
        }
    }
}

fn close_refused(server: &Server, connection: &Connection, refusal: &Refusal) {
    server.request_stats.count_closed(CloseReason::Refused);
    if let Some(suppressed) = server.log_limiter.allow() {
        tracing::info!(peer = %connection.peer(), error = %refusal, suppressed, "connection closed");
    }
}

async fn send(
    service: Arc<impl Service>,
    connection: Arc<Connection>,
    mut responses: mpsc::Receiver<QueuedResponse>,
    shared: Arc<Shared>,
) {
    let server = service.server();
    let files = if server.config.sendfile { FileSending::Sendfile } else { FileSending::Copy };
    let timeout = millis(server.config.io_timeout_ms);
    while let Some(queued) = responses.recv().await {
        let response = match queued {
            QueuedResponse::Ready(response) => Some(*response),
            QueuedResponse::First(pending) => pending.finish(connection.peer()).await,
            QueuedResponse::Later(response) => response.await.ok(),
        };
        let Some(mut response) = response else { return };
        let sending = connection.send(&mut response.chunks, files, timeout);
        let sent = match shared.throttle.get() {
            None => sending.await,
            Some(throttle) => {
                let (sent, took) = time_polls(sending).await;
                throttle.count_sending(&server.quotas, took);
                sent
            }
        };
        if let Err(error) = sent {
            return close_unsent(server, &connection, &error);
        }
        shared.unsent.fetch_sub(1, Ordering::AcqRel);
    }
}

fn close_unsent(server: &Server, connection: &Connection, error: &std::io::Error) {
    let is_slow = error.kind() == ErrorKind::TimedOut;
    server.request_stats.count_closed(if is_slow { CloseReason::Slow } else { CloseReason::Lost });
    let peer = connection.peer();
    match error.kind() {
        // A client that has its data often leaves without waiting for its last response.
        ErrorKind::BrokenPipe | ErrorKind::ConnectionReset => {
            tracing::debug!(%peer, %error, "the client left before its response");
        }
        _ => {
            if let Some(suppressed) = server.log_limiter.allow() {
                tracing::info!(%peer, %error, suppressed, "connection closed: cannot send a response");
            }
        }
    }
}
