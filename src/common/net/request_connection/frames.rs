//! Encodes requests, and reads and decodes responses.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use bytestring::ByteString;
use tokio::io::AsyncReadExt;

use super::{CloseSignal, ConnectionError, InFlightQueue, UNANSWERED_ID};
use crate::SecurityError;
use crate::stream::ReadHalf;
use klog_os::{StopSignal, with_alarm, within};
use klog_tls::explain;
use klog_wire::{Encoder, Piece, Request, decode_response_header, encode_request_header};

/// Buffer space to reserve when no frame is partly read.
const READ_BYTES: usize = 16 * 1024;

/// Reads responses and passes each to the oldest request in flight.
pub(super) struct Reader {
    pub(super) read: ReadHalf,
    pub(super) address: String,
    pub(super) in_flight_queue: InFlightQueue,
    pub(super) close_signal: Arc<CloseSignal>,
    pub(super) max_bytes: usize,
    pub(super) max_idle: Duration,
    /// Responses so far.
    pub(super) received: u64,
}

impl Reader {
    pub(super) async fn run(mut self) {
        let signal = self.close_signal.clone();
        with_alarm(pin!(async {
            tokio::select! {
                biased;
                cause = self.read_all() => signal.close(cause),
                () = StopSignal::new(signal.token.clone()) => {}
            }
        }))
        .await;
        *self.in_flight_queue.lock() = None; // dropping the senders wakes all waiting callers
    }

    async fn read_all(&mut self) -> ConnectionError {
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        loop {
            match self.whole_frame(&mut buffer) {
                Ok(Some(frame)) => match self.deliver(frame) {
                    Ok(()) => continue,
                    Err(cause) => return cause,
                },
                Ok(None) => {}
                Err(cause) => return cause,
            }
            let read = within(self.max_idle, pin!(self.read.read_buf(&mut buffer))).await;
            match read {
                Some(Ok(0)) => return self.closed_by_broker(),
                Some(Ok(_)) => {}
                // A broker that ends without TLS's close_notify.
                Some(Err(cause)) if cause.kind() == io::ErrorKind::UnexpectedEof => {
                    return self.closed_by_broker();
                }
                Some(Err(cause)) if cause.kind() == io::ErrorKind::ConnectionReset => {
                    return match self.closed_by_broker() {
                        ConnectionError::Closed { .. } => broken(&self.address, cause),
                        explained => explained,
                    };
                }
                Some(Err(cause)) => return broken(&self.address, cause),
                None if self.is_waiting() => {}
                None => return ConnectionError::Closed { address: self.address.clone() },
            }
        }
    }

    /// Whether requests are in flight.
    fn is_waiting(&self) -> bool {
        self.in_flight_queue.lock().as_ref().is_some_and(|queue| !queue.is_empty())
    }

    /// A listener with SASL answers ApiVersions, and closes the connection at any other request
    /// before a login. klog's listeners with TLS do not answer at all.
    fn closed_by_broker(&self) -> ConnectionError {
        let is_plain = matches!(self.read, ReadHalf::Left(_));
        match self.received {
            0 if is_plain && self.is_waiting() => {
                broken(&self.address, SecurityError::MayNeedTls.into())
            }
            1 if self.is_waiting() => broken(&self.address, SecurityError::MayNeedSasl.into()),
            _ => ConnectionError::Closed { address: self.address.clone() },
        }
    }

    /// Takes a complete frame off the front of the buffer, or reserves space for the rest of it.
    /// The size is checked first, and memory is only touched as bytes arrive.
    fn whole_frame(&self, buffer: &mut BytesMut) -> Result<Option<Bytes>, ConnectionError> {
        let Some(prefix) = buffer.first_chunk::<4>() else {
            // The last response still holds the buffer, so more room would take a new one.
            if buffer.capacity() < READ_BYTES / 4 {
                buffer.reserve(READ_BYTES);
            }
            return Ok(None);
        };
        let declared = i32::from_be_bytes(*prefix);
        let size = usize::try_from(declared).ok().filter(|n| (4..=self.max_bytes).contains(n));
        let Some(size) = size else {
            if let Some(protocol) = protocol_of(prefix) {
                return Err(ConnectionError::Foreign { address: self.address.clone(), protocol });
            }
            let detail = format!(
                "a response of {declared} bytes; receive.message.max.bytes allows {}",
                self.max_bytes
            );
            return Err(ConnectionError::Protocol { address: self.address.clone(), detail });
        };
        if buffer.len() < 4 + size {
            buffer.reserve(4 + size - buffer.len());
            return Ok(None);
        }
        let mut frame = buffer.split_to(4 + size);
        frame.advance(4);
        Ok(Some(frame.freeze()))
    }

    fn deliver(&mut self, frame: Bytes) -> Result<(), ConnectionError> {
        let correlation_id = frame.clone().get_i32(); // the size check guarantees these four bytes
        if correlation_id == UNANSWERED_ID {
            return Ok(());
        }
        let first = self
            .in_flight_queue
            .lock()
            .as_mut()
            .and_then(|in_flight_queue| in_flight_queue.pop_front());
        match first {
            Some(request) if request.correlation_id == correlation_id => {
                let _ = request.response.send(frame); // the caller may be gone
                self.received += 1;
                Ok(())
            }
            other => {
                let wanted = other.map(|request| request.correlation_id);
                let detail = format!(
                    "expected a response to request {wanted:?}, got one to {correlation_id}"
                );
                Err(ConnectionError::Protocol { address: self.address.clone(), detail })
            }
        }
    }
}

/// Guesses the protocol of a response that is not Kafka's from its first four bytes.
fn protocol_of(first: &[u8; 4]) -> Option<&'static str> {
    match first {
        b"HTTP" => Some("HTTP"),
        // A TLS alert: the server expected a handshake.
        [0x15, 0x03, ..] => Some("TLS"),
        b"SSH-" => Some("SSH"),
        _ => None,
    }
}

pub(super) fn broken(address: &str, cause: io::Error) -> ConnectionError {
    ConnectionError::Broken { address: address.into(), cause: Arc::new(explain(cause, false)) }
}

/// Encodes a request as a frame: length, header and body.
pub(super) fn encode<R: Request>(
    request: &R,
    version: i16,
    correlation_id: i32,
    client_id: &ByteString,
) -> Result<Vec<Bytes>, String> {
    let mut out = Encoder::for_frame();
    encode_request_header(R::API, version, correlation_id, Some(client_id), &mut out)
        .and_then(|()| request.encode(version, &mut out))
        .map_err(|cause| cause.to_string())?;
    pieces_of(out)
}

fn pieces_of(out: Encoder) -> Result<Vec<Bytes>, String> {
    let bytes = |piece| match piece {
        Piece::Bytes(bytes) => Ok(bytes),
        Piece::Slot { .. } => Err("a request cannot refer to records in a file".to_owned()),
    };
    out.finish_frame().map_err(|cause| cause.to_string())?.into_iter().map(bytes).collect()
}

/// Decodes a frame without its length: header and body.
pub(super) fn decode<R: Request>(frame: Bytes, version: i16) -> Result<R::Response, String> {
    let (_, body) =
        decode_response_header(R::API, version, frame).map_err(|cause| cause.to_string())?;
    R::decode_response(version, body).map_err(|cause| cause.to_string())
}
