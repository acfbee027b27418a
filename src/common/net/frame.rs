//! Frames: a length of four bytes, then as many bytes.

use std::cell::RefCell;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::pin;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::Interest;
use tokio::net::TcpStream;

use super::memory_pool::{MemoryPool, PooledBytes, UNCOUNTED_BYTES};
use klog_os::{Socket, within};
use klog_tls::other_protocol;

const LENGTH: usize = 4;
/// The least that one read asks for. A batch of 16 KiB, the default size of producers, arrives with
/// its request in one read.
const READ_BYTES: usize = 20 << 10;
/// A shorter read is copied, so that the thread keeps its buffer.
const COPIED_BYTES: usize = 4 << 10;

thread_local! {
    /// Receives the first bytes of each frame. A new buffer would miss the processor's caches.
    static SPARE: RefCell<BytesMut> = RefCell::default();
}

/// The reason why no frame was read.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    /// No request has this length.
    #[error("{}", describe_length(*.announced, *.max, .first))]
    Length {
        /// The length in the first four bytes.
        announced: i32,
        max: usize,
        first: [u8; 4],
    },
    /// The client left in the middle of a frame.
    #[error("the client closed the connection in the middle of a request")]
    Truncated,
    /// The rest of the frame did not arrive in time.
    #[error("only {received} of a request's {announced} bytes arrived in time")]
    Slow {
        /// The frame's length.
        announced: usize,
        /// The bytes that arrived.
        received: usize,
    },
    /// Other requests hold the whole memory pool.
    #[error(
        "no memory for a request of {announced} bytes, of which {received} were read: other requests hold all of queued.max.request.bytes"
    )]
    NoMemory {
        /// The frame's length.
        announced: usize,
        /// The bytes that were read.
        received: usize,
    },
    /// No request arrived before the idle timeout.
    #[error("the connection was idle for too long (connections.max.idle.ms)")]
    Idle,
    /// The socket failed.
    #[error(transparent)]
    Socket(#[from] io::Error),
}

fn describe_length(announced: i32, max: usize, first: &[u8; 4]) -> String {
    match other_protocol(first) {
        Some(protocol) => format!("the client speaks {protocol}"),
        None => format!("the client announced a request of {announced} bytes; the limit is {max}"),
    }
}

/// A request's bytes without their length field.
#[derive(Debug)]
pub struct Frame {
    pub bytes: Bytes,
    /// The request's part of the memory pool. Drop it together with the bytes.
    pub memory: PooledBytes,
}

/// Limits for reading a frame.
#[derive(Debug, Clone, Copy)]
pub struct FrameLimits<'a> {
    /// The longest allowed frame.
    pub max_bytes: usize,
    /// The length of the connection's last frame, or 0. The next read asks for as much.
    pub last_frame: usize,
    /// The longest wait for the first byte; `None`: no limit.
    pub idle: Option<Duration>,
    /// The longest wait for the rest.
    pub timeout: Duration,
    /// The memory pool that all requests share.
    pub memory: &'a MemoryPool,
}

impl FrameLimits<'_> {
    /// The bytes that one read asks for while the length is unknown.
    fn read_bytes(&self) -> usize {
        (LENGTH + self.last_frame).clamp(READ_BYTES, UNCOUNTED_BYTES)
    }
}

/// The progress of reading a frame, for the error message after a timeout.
struct Progress {
    announced: usize,
    waits_for_memory: bool,
}

/// Received bytes: those of the socket, or the decrypted ones.
pub(super) trait Source: Sync {
    /// Appends received bytes, about `step` of them if so many have arrived. Returns 0 at the end.
    fn fill(
        &self,
        buffer: &mut BytesMut,
        step: usize,
    ) -> impl Future<Output = io::Result<usize>> + Send;
}

impl Source for Socket {
    fn fill(
        &self,
        buffer: &mut BytesMut,
        step: usize,
    ) -> impl Future<Output = io::Result<usize>> + Send {
        fill(self, buffer, step)
    }
}

pub(super) async fn read(
    stream: &impl Source,
    buffer: &mut BytesMut,
    limits: FrameLimits<'_>,
) -> Result<Option<Frame>, FrameError> {
    if buffer.is_empty() {
        let first = pin!(stream.fill(buffer, limits.read_bytes()));
        let count = match limits.idle {
            Some(idle) => within(idle, first).await.ok_or(FrameError::Idle)??,
            None => first.await?,
        };
        if count == 0 {
            return Ok(None);
        }
    }
    let mut progress = Progress { announced: LENGTH, waits_for_memory: false };
    let read = within(limits.timeout, pin!(read_rest(stream, buffer, limits, &mut progress))).await;
    match read {
        Some(frame) => frame.map(Some),
        None => {
            let (announced, received) = (progress.announced, buffer.len());
            Err(match progress.waits_for_memory {
                true => FrameError::NoMemory { announced, received },
                false => FrameError::Slow { announced, received },
            })
        }
    }
}

async fn read_rest(
    stream: &impl Source,
    buffer: &mut BytesMut,
    limits: FrameLimits<'_>,
    progress: &mut Progress,
) -> Result<Frame, FrameError> {
    let max = limits.max_bytes;
    let mut memory = PooledBytes::default();
    loop {
        let mut missing = LENGTH;
        if let Some(first) = buffer.first_chunk::<LENGTH>() {
            let length = i32::from_be_bytes(*first);
            let allowed = usize::try_from(length).ok().filter(|length| *length <= max);
            let length =
                allowed.ok_or(FrameError::Length { announced: length, max, first: *first })?;
            progress.announced = length;
            if buffer.len() >= LENGTH + length {
                buffer.advance(LENGTH);
                return Ok(Frame { bytes: buffer.split_to(length).freeze(), memory });
            }
            missing = LENGTH + length - buffer.len();
        }
        // Asks for at most as much again as has arrived: the announced length alone allocates
        // nothing.
        let count = missing.min(buffer.len().max(limits.read_bytes()));
        progress.waits_for_memory = true;
        limits.memory.cover(&mut memory, buffer.len() + count).await;
        progress.waits_for_memory = false;
        if stream.fill(buffer, count).await? == 0 {
            return Err(FrameError::Truncated);
        }
    }
}

async fn fill(socket: &Socket, buffer: &mut BytesMut, step: usize) -> io::Result<usize> {
    let stream = match socket {
        Socket::Tcp(stream) => stream,
        Socket::Simulated(end) => {
            poll_fn(|context| end.poll_readable(context)).await;
            buffer.reserve(step);
            return socket.try_read_buf(buffer);
        }
    };
    loop {
        poll_fn(|context| stream.poll_read_ready(context)).await?;
        let mut read = None;
        let more = stream.try_io(Interest::READABLE, || {
            let (count, room) = read_now(stream, buffer, step)?;
            read = Some(count);
            // A short read has emptied the socket. WouldBlock tells tokio so, which saves the next
            // read.
            if count < room { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
        });
        match (read, more) {
            (Some(count), _) => return Ok(count),
            (None, Err(error)) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
            (None, _) => {}
        }
    }
}

/// Reads once. Returns the number of bytes that arrived, and of those that had room.
fn read_now(stream: &TcpStream, buffer: &mut BytesMut, step: usize) -> io::Result<(usize, usize)> {
    let read = |into: &mut BytesMut| {
        into.reserve(step);
        let room = into.capacity() - into.len();
        Ok((stream.try_read_buf(into)?, room))
    };
    if !buffer.is_empty() || step > READ_BYTES {
        return read(buffer);
    }
    SPARE.with_borrow_mut(|spare| {
        let done = read(spare);
        *buffer = match spare.len() {
            ..COPIED_BYTES => BytesMut::from(&spare[..]),
            _ => std::mem::take(spare),
        };
        spare.clear();
        done
    })
}
