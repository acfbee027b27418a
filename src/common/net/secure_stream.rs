//! An accepted connection with TLS, as frames and responses see it.

use std::future::Future;
use std::io::{self, IoSlice};

use bytes::BytesMut;

use super::frame::Source;
use super::send::Sink;
use super::tls::TlsSession;
use klog_os::Socket;

/// A socket with the TLS session on it.
pub(super) struct SecureStream<'a> {
    pub(super) socket: &'a Socket,
    pub(super) session: &'a TlsSession,
}

impl Source for SecureStream<'_> {
    fn fill(
        &self,
        buffer: &mut BytesMut,
        step: usize,
    ) -> impl Future<Output = io::Result<usize>> + Send {
        self.session.fill(self.socket, buffer, step)
    }
}

impl Sink for SecureStream<'_> {
    const BUFFERS: bool = true;

    fn socket(&self) -> &Socket {
        self.socket
    }

    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        self.session.write(self.socket, parts)
    }

    fn try_flush(&self) -> io::Result<()> {
        self.session.flush(self.socket)
    }
}
