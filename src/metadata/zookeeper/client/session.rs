//! Keeps a session alive: sends calls and pings, and moves to another server when the connection
//! fails. A server answers the calls of a connection in their order.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::CallError;
use super::jute::{Fields, Frame};

/// The pause before each further round over the servers.
const PAUSE: Duration = Duration::from_millis(200);
/// Bounds the timers, whichever session timeout the server grants.
const MIN_TIMEOUT: Duration = Duration::from_millis(100);
const MAX_TIMEOUT: Duration = Duration::from_secs(60);
const READ_BYTES: usize = 16 << 10;

/// Calls have positive transaction ids (xids). These two are reserved.
const NOTIFICATION_XID: i32 = -1;
pub(crate) const PING_XID: i32 = -2;

#[derive(Clone, Copy)]
pub(crate) enum OpCode {
    Create = 1,
    Delete = 2,
    GetData = 4,
    SetData = 5,
    GetChildren = 8,
    Ping = 11,
    CloseSession = -11,
}

/// How long the search for a server lasts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Patience {
    OneRound,
    SessionTimeout,
}

type Answer = oneshot::Sender<Result<Frame, CallError>>;

pub(crate) struct Call {
    pub op_code: OpCode,
    pub request: Fields,
    pub answer: Answer,
}

pub(crate) struct Session {
    /// Hosts and ports; the next one to try is first.
    servers: VecDeque<(String, u16)>,
    timeout: Duration,
    /// 0 asks for a new session.
    id: i64,
    password: Bytes,
    /// The newest transaction seen. A server that lags behind it refuses the connection.
    last_zxid: i64,
    last_heard: Instant,
}

struct Connection {
    stream: TcpStream,
    received: BytesMut,
    unsent: BytesMut,
    last_xid: i32,
    in_flight: VecDeque<(i32, Answer)>,
}

impl Session {
    /// Opens a session, which lasts until the returned sender is dropped. The channel closes when
    /// the session ends.
    pub(crate) async fn start(
        servers: VecDeque<(String, u16)>,
        timeout: Duration,
        patience: Patience,
    ) -> Result<mpsc::UnboundedSender<Call>, CallError> {
        let (password, now) = (Bytes::from_static(&[0; 16]), Instant::now());
        let mut session =
            Session { servers, timeout, id: 0, password, last_zxid: 0, last_heard: now };
        let connection = session.connect(now + timeout, patience).await?;
        let (sender, calls) = mpsc::unbounded_channel();
        tokio::spawn(session.run(connection, calls));
        Ok(sender)
    }

    async fn run(mut self, mut connection: Connection, mut calls: mpsc::UnboundedReceiver<Call>) {
        while let Err(error) = self.serve(&mut connection, &mut calls).await {
            connection.fail(error);
            if error.ends_session() {
                return;
            }
            sleep(PAUSE).await;
            // Only a server can expire a session. With none in reach, assume so after a margin.
            let deadline = self.last_heard + self.timeout * 3 / 2;
            match self.connect(deadline, Patience::SessionTimeout).await {
                Ok(next) => connection = next,
                Err(_) => return,
            }
        }
    }

    async fn connect(
        &mut self,
        deadline: Instant,
        patience: Patience,
    ) -> Result<Connection, CallError> {
        // Silent servers leave time for all others.
        let share = self.timeout / u32::try_from(self.servers.len()).unwrap_or(u32::MAX).max(1);
        loop {
            for _ in 0..self.servers.len() {
                let (host, port) = self.servers[0].clone();
                self.servers.rotate_left(1);
                let end = deadline.min(Instant::now() + share);
                match timeout_at(end, self.shake_hands(&host, port)).await {
                    Ok(Ok(connection)) => return Ok(connection),
                    Ok(Err(error)) if error.ends_session() => return Err(error),
                    Ok(Err(_)) | Err(_) => {}
                }
            }
            if patience == Patience::OneRound || Instant::now() + PAUSE >= deadline {
                return Err(CallError::Unreachable);
            }
            sleep(PAUSE).await;
        }
    }

    /// Creates or resumes the session on one server.
    async fn shake_hands(&mut self, host: &str, port: u16) -> Result<Connection, CallError> {
        let mut stream = TcpStream::connect((host, port)).await.map_err(lost)?;
        stream.set_nodelay(true).map_err(lost)?;
        let (protocol_version, accepts_read_only) = (0, false);
        let request = Fields::default()
            .int(protocol_version)
            .long(self.last_zxid)
            .int(i32::try_from(self.timeout.as_millis()).unwrap_or(i32::MAX))
            .long(self.id)
            .sized(&self.password)
            // A server that is cut off from its quorum may have old ACLs.
            .boolean(accepts_read_only);
        stream.write_all(&request.into_frame()).await.map_err(lost)?;
        let mut received = BytesMut::new();
        let mut response = loop {
            match Frame::split(&mut received)? {
                Some(frame) => break frame,
                None => progress(stream.read_buf(&mut received).await)?,
            }
        };
        let _protocol_version = response.int()?;
        let (timeout_ms, id, password) = (response.int()?, response.long()?, response.sized()?);
        if timeout_ms <= 0 || id == 0 || (self.id != 0 && id != self.id) {
            return Err(CallError::SessionExpired);
        }
        let timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
        self.timeout = timeout.clamp(MIN_TIMEOUT, MAX_TIMEOUT);
        (self.id, self.password, self.last_heard) = (id, password, Instant::now());
        let (unsent, in_flight) = (BytesMut::new(), VecDeque::new());
        Ok(Connection { stream, received, unsent, last_xid: 0, in_flight })
    }

    /// Serves calls until the connection fails, or until the client is gone and the session closed.
    async fn serve(
        &mut self,
        connection: &mut Connection,
        calls: &mut mpsc::UnboundedReceiver<Call>,
    ) -> Result<(), CallError> {
        let mut next_ping = Instant::now() + self.timeout / 6;
        let mut is_closing = false;
        while !(is_closing && connection.in_flight.is_empty()) {
            connection.received.reserve(READ_BYTES);
            // Reads go on beside writes: a server stops reading while its responses pile up.
            let (mut reader, mut writer) = connection.stream.split();
            tokio::select! {
                // After a stall of this process, waiting responses count before the timeout does.
                biased;
                read = reader.read_buf(&mut connection.received) => {
                    progress(read)?;
                    self.last_heard = Instant::now();
                    while let Some(response) = Frame::split(&mut connection.received)? {
                        self.deliver(response, &mut connection.in_flight)?;
                    }
                }
                call = calls.recv(), if !is_closing => {
                    is_closing = call.is_none();
                    // Closing removes the ephemeral znodes at once.
                    connection.send(call.unwrap_or_else(|| Call {
                        op_code: OpCode::CloseSession,
                        request: Fields::default(),
                        answer: oneshot::channel().0,
                    }));
                }
                written = writer.write_buf(&mut connection.unsent),
                    if !connection.unsent.is_empty() => progress(written)?,
                // The other half of the timeout is for reaching another server.
                () = sleep_until(self.last_heard + self.timeout / 2) => {
                    return Err(CallError::ConnectionLoss);
                }
                () = sleep_until(next_ping), if !is_closing => {
                    connection.queue(PING_XID, OpCode::Ping, &Fields::default());
                    next_ping = Instant::now() + self.timeout / 6;
                }
            }
        }
        Ok(())
    }

    /// Hands a response to the oldest call.
    fn deliver(
        &mut self,
        mut response: Frame,
        in_flight: &mut VecDeque<(i32, Answer)>,
    ) -> Result<(), CallError> {
        let (xid, zxid) = (response.int()?, response.long()?);
        let outcome = CallError::check(response.int()?);
        if outcome.is_err_and(CallError::ends_session) {
            return outcome;
        }
        if matches!(xid, PING_XID | NOTIFICATION_XID) {
            return Ok(());
        }
        let oldest = in_flight.pop_front_if(|(expected, _)| *expected == xid);
        let (_, answer) = oldest.ok_or(CallError::Malformed)?;
        self.last_zxid = self.last_zxid.max(zxid);
        // The caller may have stopped waiting.
        let _ = answer.send(outcome.map(|()| response));
        Ok(())
    }
}

impl Connection {
    fn send(&mut self, call: Call) {
        self.last_xid = self.last_xid.checked_add(1).unwrap_or(1);
        self.queue(self.last_xid, call.op_code, &call.request);
        self.in_flight.push_back((self.last_xid, call.answer));
    }

    fn queue(&mut self, xid: i32, op_code: OpCode, request: &Fields) {
        let message = Fields::default().int(xid).int(op_code as i32).then(request);
        self.unsent.extend_from_slice(&message.into_frame());
    }

    /// Closes the connection. Its calls are not repeated, since the server may have executed them.
    fn fail(self, error: CallError) {
        for (_, answer) in self.in_flight {
            let _ = answer.send(Err(error));
        }
    }
}

fn lost(_: std::io::Error) -> CallError {
    CallError::ConnectionLoss
}

/// Checks that a read or a write has moved bytes.
fn progress(bytes: std::io::Result<usize>) -> Result<(), CallError> {
    match bytes {
        Ok(1..) => Ok(()),
        Ok(0) | Err(_) => Err(CallError::ConnectionLoss),
    }
}
