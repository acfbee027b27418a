//! TLS on an accepted connection. The task that reads and the one that sends share the session. Each
//! locks it only while it encrypts or decrypts, and waits for the socket without the lock.

#[cfg(test)]
mod tests;

use std::io::{self, ErrorKind, IoSlice, Write};

use bytes::{Buf as _, BytesMut};
use klog_os::Socket;
use rustls::ServerConnection;
use rustls::pki_types::CertificateDer;
use rustls::server::{Accepted, AcceptedAlert, Acceptor};

use klog_os::sync::Mutex;
use klog_tls::{HandshakeError, ListenerTls};

/// The size of a read from the socket: a TLS record has up to 16 KiB.
const READ_BYTES: usize = 32 << 10;
/// The first byte of a TLS handshake.
const HANDSHAKE: u8 = 0x16;

/// An encrypted connection.
pub(crate) struct TlsSession(Mutex<State>);

struct State {
    tls: ServerConnection,
    /// Bytes from the socket that are not decrypted yet.
    received: BytesMut,
}

/// Without keys and data.
impl std::fmt::Debug for TlsSession {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("TlsSession")
    }
}

/// The event that the handshake waits for.
#[derive(Clone, Copy)]
enum Wait {
    Readable,
    Writable,
}

impl TlsSession {
    /// Performs the handshake. A client that does not speak TLS gets no answer: a Kafka client would
    /// read the alert as the length of a response, and allocate that much memory.
    pub(super) async fn accept(
        listener: &ListenerTls,
        socket: &Socket,
    ) -> Result<TlsSession, HandshakeError> {
        let mut first = [0; 4];
        let count = socket.tcp()?.peek(&mut first).await?;
        match first[0] {
            _ if count == 0 => return Err(HandshakeError::Closed),
            HANDSHAKE => {}
            _ => return Err(HandshakeError::NotTls { first, count }),
        }
        let mut received = BytesMut::new();
        let accepted = client_hello(socket, &mut received).await?;
        let config = listener.config_for(&accepted.client_hello());
        let tls = accepted
            .into_connection(config)
            .map_err(|(error, alert)| refuse(socket, error, alert))?;
        let mut state = State { tls, received };
        while let Some(wait) = state.shake_hands(socket)? {
            match wait {
                Wait::Readable => socket.readable().await?,
                Wait::Writable => socket.writable().await?,
            }
        }
        Ok(TlsSession(Mutex::new(state)))
    }

    /// The certificate that the client has proved to own.
    pub(crate) fn client_certificate(&self) -> Option<CertificateDer<'static>> {
        let state = self.0.lock();
        state.tls.peer_certificates()?.first().cloned()
    }

    /// Appends decrypted bytes to `buffer`, about `step` of them if so many have arrived. Returns 0
    /// once the client has closed the connection.
    pub(crate) async fn fill(
        &self,
        socket: &Socket,
        buffer: &mut BytesMut,
        step: usize,
    ) -> io::Result<usize> {
        loop {
            let filled = self.0.lock().fill(socket, buffer, step);
            match filled {
                Err(error) if error.kind() == ErrorKind::WouldBlock => socket.readable().await?,
                filled => return filled,
            }
        }
    }

    /// Encrypts some of the bytes and sends what the socket accepts. Returns how many were encrypted:
    /// the last ones may need [`Self::flush`] to leave.
    pub(crate) fn write(&self, socket: &Socket, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        let mut state = self.0.lock();
        state.flush(socket)?;
        let count = state.tls.writer().write_vectored(parts)?;
        match state.flush(socket) {
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            _ => Ok(count),
        }
    }

    /// Sends encrypted bytes that still wait.
    ///
    /// # Errors
    /// `WouldBlock` if the socket does not accept all of them.
    pub(crate) fn flush(&self, socket: &Socket) -> io::Result<()> {
        self.0.lock().flush(socket)
    }

    /// Tells the client that the connection ends here, as far as this is possible without waiting.
    pub(crate) fn close(&self, socket: &Socket) {
        let mut state = self.0.lock();
        state.tls.send_close_notify();
        let _ = state.flush(socket);
    }
}

/// Receives the client's first message. More bytes than that may arrive.
async fn client_hello(
    socket: &Socket,
    received: &mut BytesMut,
) -> Result<Accepted, HandshakeError> {
    let mut acceptor = Acceptor::default();
    loop {
        if received.is_empty() {
            match receive(socket, received) {
                Ok(0) => return Err(HandshakeError::Closed),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    socket.readable().await?;
                    continue;
                }
                count => count?,
            };
        }
        let mut rest = &received[..];
        let count = acceptor.read_tls(&mut rest)?;
        received.advance(count);
        match acceptor.accept() {
            Ok(Some(accepted)) => return Ok(accepted),
            Ok(None) => {}
            Err((error, alert)) => return Err(refuse(socket, error, alert)),
        }
    }
}

/// Tells the client why it is refused, as far as this is possible without waiting.
fn refuse(socket: &Socket, error: rustls::Error, mut alert: AcceptedAlert) -> HandshakeError {
    let _ = alert.write_all(&mut Output(socket));
    error.into()
}

/// Reads from the socket. An idle connection keeps no buffer.
fn receive(socket: &Socket, received: &mut BytesMut) -> io::Result<usize> {
    received.reserve(READ_BYTES);
    let count = socket.try_read_buf(received);
    if received.is_empty() {
        *received = BytesMut::new();
    }
    count
}

/// The alert of TLS 1.2 for a missing certificate, as Kafka sends it. rustls would send one that only
/// TLS 1.3 has. Records are not encrypted yet at this point.
const BAD_CERTIFICATE: [u8; 7] = [21, 3, 3, 0, 2, 2, 42];

impl State {
    /// Continues the handshake. `None` once it is complete.
    fn shake_hands(&mut self, socket: &Socket) -> Result<Option<Wait>, HandshakeError> {
        loop {
            match self.flush(socket) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    return Ok(Some(Wait::Writable));
                }
                flushed => flushed?,
            }
            if !self.tls.is_handshaking() {
                return Ok(None);
            }
            if self.received.is_empty() {
                match receive(socket, &mut self.received) {
                    Ok(0) => return Err(HandshakeError::Closed),
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {
                        return Ok(Some(Wait::Readable));
                    }
                    received => received?,
                };
            }
            // Nothing follows a client's notice of the end.
            if !self.decrypt(socket)? {
                return Err(HandshakeError::Closed);
            }
        }
    }

    fn fill(&mut self, socket: &Socket, buffer: &mut BytesMut, step: usize) -> io::Result<usize> {
        let before = buffer.len();
        loop {
            self.take_decrypted(buffer)?;
            let count = buffer.len() - before;
            if count >= step || (count > 0 && self.received.is_empty()) {
                return Ok(count);
            }
            // Without TLS' own notice of the end, too: frames have a length.
            if self.received.is_empty() && receive(socket, &mut self.received)? == 0 {
                return Ok(0);
            }
            if !self.decrypt(socket)? {
                return Ok(count);
            }
        }
    }

    fn take_decrypted(&mut self, buffer: &mut BytesMut) -> io::Result<()> {
        use io::BufRead as _;
        let mut reader = self.tls.reader();
        loop {
            let count = match reader.fill_buf() {
                Ok(bytes) => {
                    buffer.extend_from_slice(bytes);
                    bytes.len()
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
                Err(error) => return Err(error),
            };
            if count == 0 {
                return Ok(());
            }
            reader.consume(count);
        }
    }

    /// Decrypts a part of the received bytes. Returns whether more can follow.
    fn decrypt(&mut self, socket: &Socket) -> io::Result<bool> {
        let mut rest = &self.received[..];
        let count = self.tls.read_tls(&mut rest)?;
        self.received.advance(count);
        let processed = self.tls.process_new_packets();
        if matches!(processed, Err(rustls::Error::NoCertificatesPresented))
            && self.tls.protocol_version() == Some(rustls::ProtocolVersion::TLSv1_2)
        {
            let _ = socket.try_write(&[IoSlice::new(&BAD_CERTIFICATE)]); // the connection ends anyway
            return Err(io::Error::other(rustls::Error::NoCertificatesPresented));
        }
        // An alert, or an answer to new keys. What does not leave at once leaves with the next response.
        match self.flush(socket) {
            Err(error) if error.kind() != ErrorKind::WouldBlock && processed.is_ok() => {
                return Err(error);
            }
            _ => {}
        }
        processed.map_err(io::Error::other)?;
        Ok(count > 0)
    }

    fn flush(&mut self, socket: &Socket) -> io::Result<()> {
        while self.tls.wants_write() {
            self.tls.write_tls(&mut Output(socket))?;
        }
        Ok(())
    }
}

/// Writes without waiting.
struct Output<'a>(&'a Socket);

impl Write for Output<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write(parts)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
