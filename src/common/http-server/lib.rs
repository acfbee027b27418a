//! A small HTTP/1 server for monitoring pages. It answers GET and HEAD only, and slow or
//! hostile clients cannot make it use much memory or time. It knows sockets and pages, but not
//! their content.
//!
//! [`Server::new`] takes listening sockets, and [`Server::run`] gets pages from a [`PageSource`] until it is
//! stopped. A connection carries one request of at most 16 KiB and ends within 10 s. With 16 open
//! connections, the next one replaces the oldest. Request bodies are never read.
//!
//! `api.rs` serves the schema registry on the same kind of socket, with its own limits.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

mod api;
mod budget;
mod connection;
mod request;

use std::collections::VecDeque;
use std::future::{Future, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use rustls::ServerConfig;
use tokio::task::AbortHandle;
use tokio_util::sync::CancellationToken;

pub use self::api::Api;
pub use self::budget::{Budget, Reservation};
pub use self::request::{ApiRequest, BodyError};
use klog_base::Secret;
use klog_os::{ListeningSocket, Socket, TaskSet, resolve};

/// The most open connections. A page takes milliseconds, so the oldest of 16 has a slow client.
const CONNECTIONS: usize = 16;

/// An HTTP response.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Page {
    pub status: u16,
    pub content_type: &'static str,
    pub text: Bytes,
}

impl Page {
    /// A page with one line of plain text.
    pub fn plain(status: u16, line: &str) -> Page {
        let content_type = "text/plain; charset=utf-8";
        Page { status, content_type, text: format!("{line}\n").into() }
    }
}

/// A request for a page.
#[derive(Debug)]
pub struct PageRequest {
    pub path: String,
    /// The media types that the client prefers.
    pub accept: String,
    /// The client's bearer token.
    pub token: Option<Secret>,
    /// Whether the request came through TLS.
    pub is_encrypted: bool,
}

/// The pages of a server.
pub trait PageSource: Send + Sync + 'static {
    /// Returns the page that the client asks for.
    fn page(self: Arc<Self>, request: PageRequest) -> impl Future<Output = Page> + Send;
}

/// Returns the settings of TLS for the next connection.
pub type TlsConfigs = Box<dyn Fn() -> Arc<ServerConfig> + Send + Sync>;

/// A listening HTTP server.
#[derive(Debug)]
pub struct Server {
    sockets: Vec<ListeningSocket>,
}

impl Server {
    /// Makes one server of the sockets for all addresses of a host. They share its limits.
    pub fn new(sockets: Vec<ListeningSocket>) -> Server {
        Server { sockets }
    }

    /// Listens on the first address of `host:port`. An empty host means all IPv4 addresses.
    ///
    /// # Errors
    /// The address is in use, or not one of this machine's.
    #[deprecated(note = "use Server::new, which takes a socket for each address of a host")]
    pub async fn bind(host: &str, port: u16) -> io::Result<Server> {
        let host = if host.is_empty() { "0.0.0.0" } else { host };
        let address = *resolve(host, port).await?.first().ok_or(io::ErrorKind::AddrNotAvailable)?;
        Ok(Server::new(vec![ListeningSocket::bind(address, 1024)?]))
    }

    /// The address of the first socket.
    ///
    /// # Errors
    /// The system's error.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.sockets.first().ok_or(io::ErrorKind::AddrNotAvailable)?.local_addr()
    }

    /// Waits for a connection on any socket. The sockets take turns, so that a busy one cannot starve
    /// another.
    async fn accept(&mut self) -> (Socket, SocketAddr) {
        loop {
            let accepted = poll_fn(|context| {
                for _ in 0..self.sockets.len() {
                    self.sockets.rotate_left(1);
                    if let Poll::Ready(accepted) = self.sockets[0].poll_accept(context) {
                        return Poll::Ready(accepted);
                    }
                }
                Poll::Pending
            });
            match accepted.await {
                Ok(accepted) => return accepted,
                Err(error) => tracing::debug!(%error, "cannot accept an HTTP connection; retrying"),
            }
            // Usually the process is out of descriptors; a pause lets connections close.
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Serves pages until stopped. Open connections are then closed at once.
    pub async fn run<S: PageSource>(
        mut self,
        pages: Arc<S>,
        tls: Option<TlsConfigs>,
        stop: CancellationToken,
    ) {
        let mut connections = TaskSet::default();
        let mut by_age: VecDeque<AbortHandle> = VecDeque::new();
        loop {
            let (stream, _) = tokio::select! {
                biased;
                () = stop.cancelled() => return,
                accepted = self.accept() => accepted,
            };
            while connections.try_join_next().is_some() {}
            by_age.retain(|connection| !connection.is_finished());
            if by_age.len() >= CONNECTIONS
                && let Some(oldest) = by_age.pop_front()
            {
                oldest.abort();
            }
            let config = tls.as_ref().map(|config| config());
            let served = connection::serve(stream, config, pages.clone());
            by_age.push_back(connections.spawn(served));
        }
    }
}
