//! The responses of one connection, in the order of their requests. The connection's own task waits
//! for them and sends them, beside its other work.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use super::Server;
use super::dispatched::{PendingResponse, Refusal};
use super::quotas::{Throttle, time_polls};
use super::request_stats::{CloseReason, ParkedRequest};
use klog_base::millis;
use klog_net::{Connection, FileSending, PooledBytes};
use klog_os::{Chunk, Deadline, StopSignal};

/// Short responses that are ready together leave in one write, up to this many.
const SENT_TOGETHER: usize = 8;
/// A client that has closed only its sending side gets the fetches that end within this time.
const FETCH_LINGER: Duration = Duration::from_secs(1);

enum Response {
    Pending {
        response: PendingResponse,
        parked: ParkedRequest,
        _memory: PooledBytes,
    },
    Ready(Vec<Chunk>),
    /// The connection closes once the earlier responses are sent.
    Refused,
}

impl Response {
    fn abandon_fetch(&mut self) {
        if matches!(self, Response::Pending { parked, .. } if parked.is_fetch()) {
            *self = Response::Refused;
        }
    }
}

/// A response, with the memory that it or its request takes.
struct Queued {
    response: Response,
    bytes: usize,
}

/// The rest of a response that the socket did not accept at once.
struct Sending<'a> {
    rest: Pin<Box<dyn Future<Output = io::Result<()>> + Send + 'a>>,
    bytes: usize,
}

pub(crate) struct Responses<'a> {
    server: &'a Server,
    /// `None` after a failure.
    connection: Option<Arc<Connection>>,
    /// Set by the first request while there are quotas.
    pub throttle: Option<Arc<Throttle>>,
    queue: VecDeque<Queued>,
    sending: Option<Sending<'a>>,
    /// The memory of all requests and responses in flight.
    bytes: usize,
    stop: StopSignal,
}

impl<'a> Responses<'a> {
    pub(crate) fn new(
        server: &'a Server,
        connection: Arc<Connection>,
        stop: StopSignal,
    ) -> Responses<'a> {
        let (connection, queue) = (Some(connection), VecDeque::new());
        Responses { server, connection, throttle: None, queue, sending: None, bytes: 0, stop }
    }

    /// Whether a response is partly sent.
    pub(crate) fn is_sending(&self) -> bool {
        self.sending.is_some()
    }

    /// Moves the socket and the pending responses to the event loop on which the task has arrived.
    /// No response may be partly sent. `None` if the connection has failed.
    pub(crate) async fn move_here(
        &mut self,
        connection: Arc<Connection>,
    ) -> Option<Arc<Connection>> {
        self.connection.take()?;
        let connection = Arc::into_inner(connection).expect("no response is partly sent");
        let peer = connection.peer();
        match connection.move_here() {
            Ok(moved) => self.connection = Some(Arc::new(moved)),
            Err(error) => close_unsent(self.server, peer, &error),
        }
        self.advance_now(0).await;
        self.connection.clone()
    }

    pub(crate) async fn add_ready(&mut self, chunks: Vec<Chunk>) {
        let bytes = memory_size(&chunks);
        self.add(Queued { response: Response::Ready(chunks), bytes }).await;
    }

    /// `bytes` is the length of the request.
    pub(crate) async fn add_pending(
        &mut self,
        response: PendingResponse,
        parked: ParkedRequest,
        bytes: usize,
        _memory: PooledBytes,
    ) {
        self.add(Queued { response: Response::Pending { response, parked, _memory }, bytes }).await;
    }

    fn add(&mut self, queued: Queued) -> impl Future<Output = ()> {
        self.bytes += queued.bytes;
        self.queue.push_back(queued);
        self.advance_now(self.queue.len() - 1)
    }

    fn advance_now(&mut self, first: usize) -> impl Future<Output = ()> {
        poll_fn(move |context| {
            self.advance(first, context);
            Poll::Ready(())
        })
    }

    /// Runs `work` to its end. The connection's task waits only here and in the next three
    /// functions: any other wait would hold back the responses.
    pub(crate) fn beside<F: Future + Unpin>(
        &mut self,
        mut work: F,
    ) -> impl Future<Output = F::Output> {
        let mut has_waited = false;
        poll_fn(move |context| {
            if std::mem::replace(&mut has_waited, true) {
                self.advance(0, context);
            }
            Pin::new(&mut work).poll(context)
        })
    }

    /// Runs `work` once there is room for another request. A connection therefore holds at most
    /// its limit, one request, and the growth of responses that are larger than their requests.
    /// `None` if the connection fails or the server closes first.
    pub(crate) fn while_open<F: Future + Unpin>(
        &mut self,
        mut work: F,
    ) -> impl Future<Output = Option<F::Output>> {
        let (mut has_waited, mut has_room) = (false, false);
        poll_fn(move |context| {
            if std::mem::replace(&mut has_waited, true) {
                self.advance(0, context);
            }
            if self.connection.is_none() || Pin::new(&mut self.stop).poll(context).is_ready() {
                return Poll::Ready(None);
            }
            has_room = has_room || self.has_room();
            if has_room { Pin::new(&mut work).poll(context).map(Some) } else { Poll::Pending }
        })
    }

    /// Waits until no response is pending. `None` if the connection fails or the server closes
    /// first.
    pub(crate) fn settle(&mut self) -> impl Future<Output = Option<()>> {
        poll_fn(|context| {
            self.advance(0, context);
            if self.connection.is_none() || Pin::new(&mut self.stop).poll(context).is_ready() {
                return Poll::Ready(None);
            }
            let is_pending = |queued: &Queued| matches!(queued.response, Response::Pending { .. });
            if self.queue.iter().any(is_pending) { Poll::Pending } else { Poll::Ready(Some(())) }
        })
    }

    /// Sends the remaining responses. A request runs to its end even if its client has left, except
    /// for a parked fetch: it could hold the connection for days.
    pub(crate) async fn finish(&mut self) {
        let mut linger = Some(Deadline::after(FETCH_LINGER));
        poll_fn(|context| {
            // Parked fetches rely on this wake-up when the node stops.
            let is_stopping = Pin::new(&mut self.stop).poll(context).is_ready();
            if linger.take_if(|it| !is_stopping && Pin::new(it).poll(context).is_ready()).is_some()
            {
                self.queue.iter_mut().for_each(|queued| queued.response.abandon_fetch());
            }
            self.advance(0, context);
            match self.queue.is_empty() && self.sending.is_none() {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
    }

    fn has_room(&self) -> bool {
        let config = &self.server.config;
        self.queue.len() < config.max_in_flight && self.bytes < config.max_in_flight_bytes
    }

    /// Polls the pending responses from the place `first` on, and sends those whose turn it is.
    fn advance(&mut self, first: usize, context: &mut Context<'_>) {
        for queued in self.queue.range_mut(first..) {
            let Response::Pending { response, parked, .. } = &mut queued.response else { continue };
            let Poll::Ready(result) = response.as_mut().poll(context) else { continue };
            self.bytes -= queued.bytes;
            *queued = match result {
                Ok(chunks) => {
                    parked.answered(&chunks);
                    Queued { bytes: memory_size(&chunks), response: Response::Ready(chunks) }
                }
                Err(refusal) => {
                    self.connection.iter().for_each(|it| log_refusal(it, &refusal));
                    Queued { bytes: 0, response: Response::Refused }
                }
            };
            self.bytes += queued.bytes;
        }
        while let Err(error) = self.send(context) {
            self.sending = None;
            if let Some(connection) = self.connection.take() {
                close_unsent(self.server, connection.peer(), &error);
            }
        }
    }

    fn send(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        loop {
            if let Some(sending) = &mut self.sending {
                if sending.rest.as_mut().poll(context)?.is_pending() {
                    return Ok(());
                }
                self.bytes -= sending.bytes;
                self.sending = None;
            }
            let Some(mut chunks) = self.next_ready() else { return Ok(()) };
            let Some(connection) = &self.connection else { continue };
            connection.send_at_once(&mut chunks)?;
            if !chunks.is_empty() {
                let bytes = memory_size(&chunks);
                let rest =
                    send_rest(self.server, connection.clone(), self.throttle.clone(), chunks);
                self.sending = Some(Sending { rest: Box::pin(rest), bytes });
                self.bytes += bytes;
            }
        }
    }

    /// Takes the first response if it is not pending, together with short ones after it.
    fn next_ready(&mut self) -> Option<Vec<Chunk>> {
        let first =
            self.queue.pop_front_if(|it| !matches!(it.response, Response::Pending { .. }))?;
        self.bytes -= first.bytes;
        let Response::Ready(mut chunks) = first.response else {
            self.connection = None;
            return Some(Vec::new());
        };
        while let Some(Queued { response: Response::Ready(next), bytes }) = self.queue.front_mut()
            && next.len() == 1
            && chunks.len() < SENT_TOGETHER
        {
            chunks.append(next);
            self.bytes -= *bytes;
            self.queue.pop_front();
        }
        Some(chunks)
    }
}

async fn send_rest(
    server: &Server,
    connection: Arc<Connection>,
    throttle: Option<Arc<Throttle>>,
    mut chunks: Vec<Chunk>,
) -> io::Result<()> {
    let files = if server.config.sendfile { FileSending::Sendfile } else { FileSending::Copy };
    let timeout = millis(server.config.io_timeout_ms);
    let sending = std::pin::pin!(connection.send(&mut chunks, files, timeout));
    let Some(throttle) = throttle else { return sending.await };
    let (sent, took) = time_polls(sending).await;
    throttle.count_sending(&server.quotas, took);
    sent
}

/// The memory that a response takes. File slices are not in memory.
fn memory_size(chunks: &[Chunk]) -> usize {
    let bytes = |chunk: &Chunk| match chunk {
        Chunk::Bytes(bytes) => bytes.len(),
        Chunk::File(_) => 0,
    };
    chunks.iter().map(|chunk| size_of::<Chunk>() + bytes(chunk)).sum()
}

#[cold]
fn log_refusal(connection: &Connection, error: &Refusal) {
    let peer = connection.peer();
    match error {
        Refusal::Encode(_) => tracing::error!(%peer, %error, "cannot encode a response"),
        _ => tracing::info!(%peer, %error, "connection closed"),
    }
}

#[cold]
fn close_unsent(server: &Server, peer: SocketAddr, error: &io::Error) {
    let is_slow = error.kind() == ErrorKind::TimedOut;
    server.request_stats.count_closed(if is_slow { CloseReason::Slow } else { CloseReason::Lost });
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
