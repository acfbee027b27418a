//! A connected socket, with or without TLS.

use tokio::net::TcpStream;
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use klog_os::Socket;

/// The socket of an outgoing connection; `Left` without TLS.
pub(super) type Stream = Either<Socket, Box<TlsStream<TcpStream>>>;
pub(super) type ReadHalf = Either<OwnedReadHalf, tokio::io::ReadHalf<Stream>>;
/// With TLS, the last bytes are only sent by a flush.
pub(super) type WriteHalf = Either<OwnedWriteHalf, tokio::io::WriteHalf<Stream>>;

/// Splits a stream for a task that reads and one that writes. With plain TCP they share no lock.
pub(super) fn split(stream: Stream) -> (ReadHalf, WriteHalf) {
    if let Either::Left(Socket::Tcp(stream)) = stream {
        let (read, write) = stream.into_split();
        return (Either::Left(read), Either::Left(write));
    }
    let (read, write) = tokio::io::split(stream);
    (Either::Right(read), Either::Right(write))
}
