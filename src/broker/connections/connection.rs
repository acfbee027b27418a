//! One client connection. Requests are dispatched in order, and responses are sent in order. While
//! a response is pending, the next requests are read and served, up to a limit in number and in
//! bytes; at the limit the socket is not read. Each `.await` here follows the scheduler's rules in
//! [`klog_os::event_loops`].

use std::mem::replace;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;

use super::authentication::{Admitted, BrokerAccounts, LOGIN_TIME, LoginError, Session};
use super::dispatched::{Dispatched, Refusal};
use super::origin::Origin;
use super::request_stats::{self, CloseReason, RequestStats};
use super::responses::Responses;
use super::time_slice::TimeSlice;
use super::{Server, Service};
use klog_auth::Principal;
use klog_base::millis;
use klog_net::{Connection, Frame, FrameError, FrameLimits, HandshakeError};
use klog_os::event_loops::Seat;
use klog_os::{Deadline, Instant, StopSignal};
use klog_wire::Request as _;
use klog_wire::api_versions::ApiVersionsRequest;
use klog_wire::list_offsets::ListOffsetsRequest;
use klog_wire::produce::ProduceRequest;
use klog_wire::sasl_authenticate::SaslAuthenticateRequest;

/// Longer frames are decoded and served in the pool for heavy requests.
const HEAVY_BYTES: usize = 128 << 10;
/// The same for Produce. Decoding a Produce request does not look at single records, and a thread
/// for every full batch would cost more than it saves.
const HEAVY_PRODUCE_BYTES: usize = 4 << 20;

/// Serves a connection until it ends or the broker stops.
pub(crate) async fn serve(service: Arc<impl Service>, mut connection: Connection, seat: Seat) {
    let server = service.server();
    let peer = connection.peer();
    tracing::debug!(%peer, "connected");
    let login_by = tokio::time::Instant::now() + LOGIN_TIME;
    let mut stop = StopSignal::new(server.accepting.clone());
    let secured = tokio::select! {
        biased;
        secured = connection.secure(LOGIN_TIME.min(millis(server.config.io_timeout_ms))) => secured,
        () = &mut stop => return,
    };
    let client = match secured {
        Ok(principal) => principal,
        Err(error) => return close_unsecured(server, &connection, &error),
    };
    let connection = Arc::new(connection);
    let mut responses = Responses::new(server, connection.clone(), stop);
    receive(&service, connection, client, login_by, &mut responses, seat).await;
    service.disconnected(peer);
    responses.finish().await;
    tracing::debug!(%peer, "disconnected");
}

async fn receive(
    service: &Arc<impl Service>,
    mut connection: Arc<Connection>,
    client: Principal,
    login_by: tokio::time::Instant,
    responses: &mut Responses<'_>,
    mut seat: Seat,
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
    let listener = connection.listener().clone();
    let is_for_controller = server.is_for_controller(&listener);
    let accounts = BrokerAccounts::new(server, &listener);
    let mut session = Session::new(accounts.sasl.clone(), client);
    let mut buffer = BytesMut::new();
    let mut slice = TimeSlice::start(Instant::now());
    loop {
        limits.max_bytes = session.max_bytes().unwrap_or(config.request_max_bytes);
        let throttle = responses.throttle.clone();
        let read = {
            let next = pin!(async {
                if let Some(throttle) = &throttle {
                    throttle.resumed(&server.quotas).await;
                }
                let frame = connection.read_frame(&mut buffer, limits).await;
                // An earlier response may have come meanwhile, and with it a pause.
                if let Some(throttle) = &throttle {
                    throttle.resumed(&server.quotas).await;
                }
                frame
            });
            tokio::select! {
                biased;
                () = Deadline::at(login_by), if session.awaits_login() => {
                    return close_refused(server, &connection, &LoginError::Late.into());
                }
                read = slice.run(responses.while_open(next)) => read,
            }
        };
        let Frame { bytes, memory } = match read {
            None => return,
            Some(Ok(Some(frame))) => frame,
            Some(Ok(None)) => return server.request_stats.count_closed(CloseReason::ByPeer),
            Some(Err(error)) => return close_unreadable(server, &connection, &error),
        };
        if buffer.is_empty() {
            buffer = BytesMut::new();
        }
        if waits_for_earlier_requests(&bytes) && responses.settle().await.is_none() {
            return;
        }
        let length = bytes.len();
        // A health check ends with its first request, and a move costs more than that request.
        let is_greeting = replace(&mut limits.last_frame, length) == 0
            && bytes.starts_with(&ApiVersionsRequest::API.key.to_be_bytes());
        let start = RequestStats::start_request(&bytes);
        responses.beside(pin!(slice.yield_if_over(start.at))).await;
        // Handshakes and logins take long, and heartbeats must not wait for records: they stay
        // off the loops.
        let may_move = !is_for_controller && !session.awaits_login() && !responses.is_sending();
        if may_move && !is_greeting && seat.rebalance(start.at).await {
            let Some(moved) = responses.move_here(connection).await else { return };
            connection = moved;
        }
        let connection = &*connection;
        let mut admitted = session.admit(&bytes, &accounts, start.at, || nonce(server));
        if let Err(LoginError::Pending) = admitted {
            let Some(()) = responses.while_open(Box::pin(session.prepare(&accounts))).await else {
                return;
            };
            admitted = session.admit(&bytes, &accounts, start.at, || nonce(server));
        }
        let mut dispatched = match admitted {
            Ok(Admitted::Request(principal)) => {
                let throttle =
                    (!is_for_controller && server.quotas.is_active() && !session.awaits_login())
                        .then(|| responses.throttle.get_or_insert_default().clone());
                let origin = Origin {
                    peer,
                    connected,
                    listener: listener.clone(),
                    is_for_controller,
                    principal,
                    proof: session.proof(),
                    offloaded: is_heavy(&bytes),
                    throttle,
                };
                dispatch(service, origin, bytes)
            }
            Ok(Admitted::Answered(answer)) => Ok(Dispatched::Ready(answer)),
            Ok(Admitted::Failed { answer, code, reason }) => {
                server.request_stats.count_error(SaslAuthenticateRequest::API.key, code.to_wire());
                log_refused_login(server, connection, &reason);
                // Slows down guessing.
                let delay = accounts.sasl.as_ref().map_or(Duration::ZERO, |it| it.failure_delay);
                responses.while_open(Deadline::after(delay)).await;
                return responses.add_ready(answer).await;
            }
            Err(error) => return close_refused(server, connection, &error.into()),
        };
        if let Ok(Dispatched::Offload(_) | Dispatched::Blocked(_)) = dispatched {
            dispatched = responses.beside(Box::pin(server.heavy_pool.advance(dispatched))).await;
        }
        let stats = &server.request_stats;
        match dispatched {
            Ok(Dispatched::Ready(chunks)) => {
                stats.count_answered(start, start.at.elapsed(), request_stats::length(&chunks));
                responses.add_ready(chunks).await;
            }
            Ok(Dispatched::Silent) => stats.count_answered(start, start.at.elapsed(), 0),
            Ok(Dispatched::Later(response)) => {
                responses.add_pending(response, stats.park(start), length, memory).await;
            }
            Ok(Dispatched::Offload(_) | Dispatched::Blocked(_)) => {
                unreachable!("the pool runs them to their end")
            }
            Err(refusal) => return close_refused(server, connection, &refusal),
        }
    }
}

fn dispatch(
    service: &Arc<impl Service>,
    origin: Origin,
    bytes: bytes::Bytes,
) -> Result<Dispatched, Refusal> {
    if !origin.offloaded {
        return service.dispatch(origin, bytes);
    }
    let service = service.clone();
    Ok(Dispatched::Offload(Box::new(move || service.dispatch(origin, bytes))))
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

/// ListOffsets may not report an older end than the fetch before it. Java's consumer would compute
/// a negative lag, and Kafka Streams stops a task at a lag of -1 until the partition grows.
fn waits_for_earlier_requests(frame: &[u8]) -> bool {
    frame.starts_with(&ListOffsetsRequest::API.key.to_be_bytes())
}

fn is_heavy(frame: &[u8]) -> bool {
    let is_produce = frame.starts_with(&ProduceRequest::API.key.to_be_bytes());
    frame.len() > if is_produce { HEAVY_PRODUCE_BYTES } else { HEAVY_BYTES }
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
