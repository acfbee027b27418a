//! Writes requests in the order of the queue, and logs in.

use std::io::{self, IoSlice};
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes};
use bytestring::ByteString;
use tokio::io::AsyncWriteExt;
use tokio::sync::{mpsc, oneshot};

use super::frames::{self, broken};
use super::login::Login;
use super::{
    CloseSignal, Completion, ConnectionError, InFlightQueue, InFlightRequest, QueuedRequest,
};
use crate::stream::WriteHalf;
use klog_wire::Request;

/// Most buffers passed to one vectored write; the system allows 1024.
const WRITE_PIECES: usize = 64;
/// The id of the requests of a login. Only one is in flight at a time.
const LOGIN_ID: i32 = i32::MAX;
/// The time for sending TLS's close_notify, which a broker that does not read would delay.
const CLOSE_NOTIFY: Duration = Duration::from_secs(1);

pub(super) struct Writer {
    pub(super) write: WriteHalf,
    pub(super) requests: mpsc::UnboundedReceiver<QueuedRequest>,
    pub(super) in_flight_queue: InFlightQueue,
    pub(super) close_signal: Arc<CloseSignal>,
    pub(super) address: String,
    pub(super) client_id: ByteString,
    /// Set once logged in.
    pub(super) login: Option<Box<Login>>,
}

impl Writer {
    pub(super) async fn run(mut self) {
        let token = self.close_signal.token.clone();
        let written = tokio::select! {
            // A broker closes the connection after it has refused a login: the refusal counts.
            biased;
            written = self.write_all() => written,
            () = klog_os::StopSignal::new(token) => Ok(()),
        };
        let closed = || ConnectionError::Closed { address: self.address.clone() };
        self.close_signal.close(written.err().unwrap_or_else(closed));
        let _ = tokio::time::timeout(CLOSE_NOTIFY, self.write.shutdown()).await;
    }

    async fn write_all(&mut self) -> Result<(), ConnectionError> {
        let mut pieces = Vec::new();
        let mut silent = Vec::new();
        while let Some(first) = self.requests.recv().await {
            if let Some(login) = self.login.take_if(|login| login.is_due()) {
                self.log_in(login).await?;
            }
            let mut next = Some(first);
            while let Some(outgoing) = next {
                match outgoing.completion {
                    Completion::Written(written) => silent.push(written),
                    Completion::Response(request) => self.expect(request)?,
                    Completion::LoggedIn(login, done) => {
                        self.write_pieces(&mut pieces).await?;
                        let result = self.log_in(login).await;
                        let _ = done.send(result.clone()); // the caller may be gone
                        result?;
                    }
                }
                pieces.extend(outgoing.pieces);
                next =
                    if pieces.len() < WRITE_PIECES { self.requests.try_recv().ok() } else { None };
            }
            self.write_pieces(&mut pieces).await?;
            for written in silent.drain(..) {
                let _ = written.send(()); // the caller may be gone
            }
        }
        Ok(())
    }

    /// Queues a request for its response.
    fn expect(&self, request: InFlightRequest) -> Result<(), ConnectionError> {
        match self.in_flight_queue.lock().as_mut() {
            Some(queue) => {
                queue.push_back(request);
                Ok(())
            }
            None => Err(self.close_cause()),
        }
    }

    fn close_cause(&self) -> ConnectionError {
        let closed = || ConnectionError::Closed { address: self.address.clone() };
        self.close_signal.cause.get().cloned().unwrap_or_else(closed)
    }

    async fn log_in(&mut self, mut login: Box<Login>) -> Result<(), ConnectionError> {
        login.run(self).await?;
        self.login = Some(login);
        Ok(())
    }

    /// Sends a request of the login and waits for its response.
    pub(super) async fn call<R: Request>(
        &mut self,
        request: &R,
        version: i16,
    ) -> Result<R::Response, ConnectionError> {
        let address = self.address.clone();
        let protocol = |detail| ConnectionError::Protocol { address: address.clone(), detail };
        let mut pieces =
            frames::encode(request, version, LOGIN_ID, &self.client_id).map_err(protocol)?;
        let (response, receiver) = oneshot::channel();
        self.expect(InFlightRequest { correlation_id: LOGIN_ID, response, _permit: None })?;
        self.write_pieces(&mut pieces).await?;
        let frame = receiver.await.map_err(|_| self.close_cause())?;
        frames::decode::<R>(frame, version).map_err(protocol)
    }

    async fn write_pieces(&mut self, pieces: &mut Vec<Bytes>) -> Result<(), ConnectionError> {
        write_pieces(&mut self.write, pieces).await.map_err(|cause| broken(&self.address, cause))
    }
}

async fn write_pieces(write: &mut WriteHalf, pieces: &mut Vec<Bytes>) -> io::Result<()> {
    let mut first = 0;
    while first < pieces.len() {
        let mut written = match &pieces[first..] {
            [one] => write.write(one).await?,
            rest => {
                let slices = rest.iter().take(WRITE_PIECES).map(|piece| IoSlice::new(piece));
                write.write_vectored(&slices.collect::<Vec<_>>()).await?
            }
        };
        if written == 0 {
            return Err(io::ErrorKind::WriteZero.into());
        }
        while written > 0 {
            let step = written.min(pieces[first].len());
            pieces[first].advance(step);
            written -= step;
            first += usize::from(pieces[first].is_empty());
        }
        while first < pieces.len() && pieces[first].is_empty() {
            first += 1;
        }
    }
    pieces.clear();
    write.flush().await
}
