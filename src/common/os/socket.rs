//! TCP sockets and the resolver, real or simulated.

use std::future::poll_fn;
use std::io::{self, ErrorKind, IoSlice};
use std::net::{SocketAddr, ToSocketAddrs as _, UdpSocket};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::BytesMut;
use socket2::{Domain, Protocol, SockRef, Type};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::{TcpListener, TcpStream};

use crate::host::{HostListener, HostSocket, simulated};

/// The addresses of a host. Blocking.
///
/// # Errors
/// The resolver does not know the name, or does not answer.
pub fn resolve_now(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    match simulated() {
        None => Ok((host, port).to_socket_addrs()?.collect()),
        Some(machine) => Ok(vec![(machine.resolve(host)?, port).into()]),
    }
}

/// The addresses of a host.
///
/// # Errors
/// As [`resolve_now`].
pub async fn resolve(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if simulated().is_none() {
        return Ok(tokio::net::lookup_host((host, port)).await?.collect());
    }
    resolve_now(host, port)
}

/// The addresses of `HOST:PORT`.
///
/// # Errors
/// As [`resolve_now`]; `InvalidInput` without a port.
pub async fn resolve_address(address: &str) -> io::Result<Vec<SocketAddr>> {
    if simulated().is_none() {
        return Ok(tokio::net::lookup_host(address).await?.collect());
    }
    let (host, port) = klog_base::split_host_port(address).ok_or(ErrorKind::InvalidInput)?;
    resolve_now(host, port)
}

/// Whether this machine has the address: only its own can be bound.
pub fn is_own_address(address: SocketAddr) -> bool {
    match simulated() {
        None => UdpSocket::bind(address).is_ok(),
        Some(machine) => machine.has_address(address.ip()),
    }
}

/// A connected socket. The methods are those of [`TcpStream`].
#[derive(Debug)]
pub enum Socket {
    Tcp(TcpStream),
    Simulated(Box<dyn HostSocket>),
}

impl Socket {
    /// # Errors
    /// The system's error.
    pub async fn connect(to: SocketAddr) -> io::Result<Socket> {
        let connecting = simulated().map(|machine| machine.connect(to));
        match connecting {
            None => TcpStream::connect(to).await.map(Socket::Tcp),
            Some(connecting) => connecting.await.map(Socket::Simulated),
        }
    }

    /// Tries the addresses of a host one after the other.
    ///
    /// # Errors
    /// The error of the resolver, or of the last address.
    pub async fn connect_host(host: &str, port: u16) -> io::Result<Socket> {
        let mut connected = Err(ErrorKind::AddrNotAvailable.into());
        for address in resolve(host, port).await? {
            connected = Socket::connect(address).await;
            if connected.is_ok() {
                break;
            }
        }
        connected
    }

    /// The system's socket, for what is not simulated: sendfile and TLS.
    ///
    /// # Errors
    /// `Unsupported` in a simulation.
    #[inline]
    pub fn tcp(&self) -> io::Result<&TcpStream> {
        match self {
            Socket::Tcp(stream) => Ok(stream),
            Socket::Simulated(_) => Err(ErrorKind::Unsupported.into()),
        }
    }

    /// # Errors
    /// As [`Socket::tcp`].
    pub fn into_tcp(self) -> io::Result<TcpStream> {
        match self {
            Socket::Tcp(stream) => Ok(stream),
            Socket::Simulated(_) => Err(ErrorKind::Unsupported.into()),
        }
    }

    /// Moves the socket to the current runtime.
    ///
    /// # Errors
    /// The system cannot watch another socket.
    pub fn move_here(self) -> io::Result<Socket> {
        match self {
            Socket::Tcp(stream) => TcpStream::from_std(stream.into_std()?).map(Socket::Tcp),
            Socket::Simulated(_) => Ok(self),
        }
    }

    /// # Errors
    /// The runtime has ended.
    pub async fn readable(&self) -> io::Result<()> {
        match self {
            Socket::Tcp(stream) => stream.readable().await,
            Socket::Simulated(end) => poll_fn(|context| end.poll_readable(context).map(Ok)).await,
        }
    }

    /// # Errors
    /// The runtime has ended.
    pub async fn writable(&self) -> io::Result<()> {
        match self {
            Socket::Tcp(stream) => stream.writable().await,
            Socket::Simulated(end) => poll_fn(|context| end.poll_writable(context).map(Ok)).await,
        }
    }

    /// Fills the spare capacity of `buffer`.
    ///
    /// # Errors
    /// `WouldBlock`, or the connection has failed.
    #[inline]
    pub fn try_read_buf(&self, buffer: &mut BytesMut) -> io::Result<usize> {
        match self {
            Socket::Tcp(stream) => stream.try_read_buf(buffer),
            Socket::Simulated(end) => {
                let bytes = end.try_read((buffer.capacity() - buffer.len()).max(1))?;
                buffer.extend_from_slice(&bytes);
                Ok(bytes.len())
            }
        }
    }

    /// # Errors
    /// `WouldBlock`, or the connection has failed.
    #[inline]
    pub fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        // Both calls bypass the kernel's layer for files, which writev passes.
        match (self, parts) {
            (_, []) => Ok(0),
            (Socket::Tcp(stream), [one]) => stream.try_write(one),
            (Socket::Tcp(stream), _) => {
                stream.try_io(Interest::WRITABLE, || SockRef::from(stream).send_vectored(parts))
            }
            (Socket::Simulated(end), _) => end.try_write(parts),
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Tcp(stream) => Pin::new(stream).poll_read(context, buffer),
            Socket::Simulated(end) => {
                ready!(end.poll_readable(context));
                Poll::Ready(end.try_read(buffer.remaining()).map(|bytes| buffer.put_slice(&bytes)))
            }
        }
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Socket::Tcp(stream) => Pin::new(stream).poll_write_vectored(context, parts),
            Socket::Simulated(end) => end.poll_writable(context).map(|()| end.try_write(parts)),
        }
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Socket::Tcp(stream) => Pin::new(stream).poll_shutdown(context),
            Socket::Simulated(end) => {
                end.shutdown();
                Poll::Ready(Ok(()))
            }
        }
    }
}

/// A socket that accepts connections.
#[derive(Debug)]
pub enum ListeningSocket {
    Tcp(TcpListener),
    Simulated(Box<dyn HostListener>),
}

impl ListeningSocket {
    /// # Errors
    /// The address is in use, or not one of this machine's.
    pub fn bind(address: SocketAddr, backlog: i32) -> io::Result<ListeningSocket> {
        if let Some(machine) = simulated() {
            return machine.listen(address).map(ListeningSocket::Simulated);
        }
        let domain = Domain::for_address(address);
        let socket = socket2::Socket::new(domain, Type::STREAM, Some(Protocol::TCP))?;
        socket.set_reuse_address(true)?;
        if address.is_ipv6() {
            // IPv4 clients come in by the IPv4 socket only. Each client then has one address, and
            // limits per address apply.
            socket.set_only_v6(true)?;
        }
        socket.set_nonblocking(true)?;
        socket.bind(&address.into())?;
        socket.listen(backlog)?;
        TcpListener::from_std(socket.into()).map(ListeningSocket::Tcp)
    }

    /// # Errors
    /// The system's error.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match self {
            ListeningSocket::Tcp(listener) => listener.local_addr(),
            ListeningSocket::Simulated(listener) => Ok(listener.address()),
        }
    }

    pub fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(Socket, SocketAddr)>> {
        Poll::Ready(match self {
            ListeningSocket::Tcp(listener) => {
                ready!(listener.poll_accept(context)).map(|(it, peer)| (Socket::Tcp(it), peer))
            }
            ListeningSocket::Simulated(listener) => {
                let (end, peer) = ready!(listener.poll_accept(context));
                Ok((Socket::Simulated(end), peer))
            }
        })
    }

    /// # Errors
    /// Usually the process is out of descriptors.
    pub async fn accept(&self) -> io::Result<(Socket, SocketAddr)> {
        match self {
            ListeningSocket::Tcp(listener) => {
                listener.accept().await.map(|(it, peer)| (Socket::Tcp(it), peer))
            }
            ListeningSocket::Simulated(_) => poll_fn(|context| self.poll_accept(context)).await,
        }
    }
}
