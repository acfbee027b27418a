//! Sockets, in both directions.
//!
//! [`Listener::accept`] returns [`Connection`]s. A task reads frames from a connection, and
//! sends chunks meanwhile. Memory grows with the bytes received, never with the announced length. A
//! [`FrameError`] says whether a client is too slow, sends too much, or speaks another protocol;
//! the caller then closes the connection.
//!
//! A listener with TLS has a [`ListenerTls`], and its connections need [`Connection::secure`] first.
//!
//! [`RequestConnection::open`] connects to a broker or a controller, with TLS and SASL as
//! [`ConnectionSettings::security`] says. Its requests are pipelined.
//!
//! Certificates and tokens are off the path of a record, in `klog_tls` and `klog_oauth`. This crate
//! exports those of their types that its own settings contain.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod connection_limits;
mod file_descriptors;
mod frame;
mod kerberos_login;
mod link;
mod listener;
mod local_host;
mod log_rate_limiter;
mod machine;
mod memory_pool;
mod rate_limiter;
mod request_connection;
mod secure_stream;
mod send;
mod stream;
mod tls;
mod turns;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;

pub use connection_limits::{ConnectionCounts, ConnectionLimits, ConnectionPermit, LimitReached};
pub use file_descriptors::{DescriptorLimits, raise_descriptor_limit, split_descriptors};
pub use frame::{Frame, FrameError, FrameLimits};
pub use kerberos_login::{KerberosExchange, KerberosLogin, KerberosStep};
pub use klog_dial::{Dialer, TunnelFault};
pub use klog_oauth::{OAuthSettings, OAuthTokens, OAuthUrl, RenewingLogin};
pub use klog_tls::{
    CertificateDetails, ClientAuth, HandshakeError, ListenerTls, ListenerTlsSettings,
    SecurityError, Tls, TlsSettings, TlsSource, TlsVersion,
};
pub use link::Link;
pub use listener::{BindError, Listener, ListenerName, bind_host};
pub use local_host::is_local_host;
pub use log_rate_limiter::{ClientLogLimiter, LogRateLimiter};
pub use machine::{SUSPECT_AFTER, is_machine_gone};
pub use memory_pool::{MemoryPool, PooledBytes};
pub use rate_limiter::ClientRateLimiter;
pub use request_connection::{
    AddressFamily, ConnectionError, ConnectionSettings, PendingResponse, RequestConnection,
    Security,
};
use secure_stream::SecureStream;
pub use send::FileSending;
use stream::Stream;
use tls::TlsSession;
pub use turns::take_turn;

use klog_auth::Principal;
use klog_os::{Chunk, Socket};

/// An open connection. It can read and send at the same time.
#[derive(Debug)]
pub struct Connection {
    /// `None` only during a move.
    stream: Option<Socket>,
    peer: SocketAddr,
    listener: ListenerName,
    encryption: Encryption,
    _permit: ConnectionPermit,
}

/// The layer between the socket and the frames.
#[derive(Debug)]
enum Encryption {
    None,
    /// The handshake comes first.
    Pending(Arc<ListenerTls>),
    Tls(Box<TlsSession>),
}

impl Connection {
    /// The client's address.
    pub fn peer(&self) -> SocketAddr {
        self.peer
    }

    /// The listener that accepted the connection.
    pub fn listener(&self) -> &ListenerName {
        &self.listener
    }

    /// Performs the handshake if the listener has TLS. Returns the owner of the client's certificate, if
    /// the listener asks for one. Must come before all frames.
    ///
    /// # Errors
    /// See [`HandshakeError`]. The connection must be closed.
    pub async fn secure(&mut self, timeout: Duration) -> Result<Principal, HandshakeError> {
        let Encryption::Pending(tls) = &self.encryption else { return Ok(Principal::ANONYMOUS) };
        // On the heap: the handshake needs more memory than all that follows.
        let handshake =
            Box::pin(tokio::time::timeout(timeout, TlsSession::accept(tls, self.socket())));
        let session = handshake.await.unwrap_or(Err(HandshakeError::Slow))?;
        let principal = tls.owner(session.client_certificate());
        self.encryption = Encryption::Tls(Box::new(session));
        principal
    }

    /// Moves the socket to the current runtime.
    ///
    /// # Errors
    /// The system cannot watch another socket. The connection is closed.
    pub fn move_here(mut self) -> std::io::Result<Connection> {
        self.stream = self.stream.take().map(Socket::move_here).transpose()?;
        Ok(self)
    }

    fn socket(&self) -> &Socket {
        self.stream.as_ref().expect("a move restores the socket")
    }

    /// The encrypted stream; `None` on a listener without TLS.
    fn secured(&self) -> Option<SecureStream<'_>> {
        match &self.encryption {
            Encryption::None => None,
            Encryption::Tls(session) => Some(SecureStream { socket: self.socket(), session }),
            Encryption::Pending(_) => unreachable!("the handshake comes first"),
        }
    }

    /// Reads the next frame. Returns `None` once the client has closed the connection between two
    /// frames. `buffer` keeps bytes of the following frames.
    ///
    /// # Errors
    /// See [`FrameError`].
    pub async fn read_frame(
        &self,
        buffer: &mut BytesMut,
        limits: FrameLimits<'_>,
    ) -> Result<Option<Frame>, FrameError> {
        match self.secured() {
            None => frame::read(self.socket(), buffer, limits).await,
            Some(stream) => Box::pin(frame::read(&stream, buffer, limits)).await,
        }
    }

    /// Sends what the socket accepts without waiting, and removes it from `chunks`. Longer file
    /// slices are left to [`Connection::send`].
    ///
    /// # Errors
    /// The socket or a file failed.
    pub fn send_at_once(&self, chunks: &mut Vec<Chunk>) -> std::io::Result<()> {
        match self.secured() {
            None => send::at_once(self.socket(), chunks),
            Some(stream) => send::at_once(&stream, chunks),
        }
    }

    /// Sends all chunks, in order. The client has to accept each MiB within `timeout`.
    ///
    /// # Errors
    /// The socket failed; `TimedOut`; `UnexpectedEof` if a file is shorter than its slice. The
    /// client then has a part of a frame, so the connection must be closed.
    pub async fn send(
        &self,
        chunks: &mut [Chunk],
        files: FileSending,
        timeout: Duration,
    ) -> std::io::Result<()> {
        match self.secured() {
            None => send::send_all(self.socket(), chunks, files, timeout).await,
            Some(stream) => {
                let copy = FileSending::Copy;
                Box::pin(send::send_all(&stream, chunks, copy, timeout)).await
            }
        }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        if let (Encryption::Tls(session), Some(stream)) = (&self.encryption, &self.stream) {
            session.close(stream);
        }
    }
}
