//! Sends chunks: bytes and file slices.

use std::io::{self, IoSlice};
use std::os::fd::AsFd as _;
use std::time::Duration;

use bytes::{Buf, Bytes};
use tokio::io::Interest;
use tokio::time::{Instant, timeout_at};

use super::take_turn;
use klog_os::{Chunk, FileSlice, READ_AHEAD, Socket};

/// The way to send file slices.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FileSending {
    /// By sendfile, within the kernel.
    Sendfile,
    /// Read into a buffer and written from it.
    Copy,
}

/// The most that one call of sendfile or read moves, so that a slow client holds little memory.
const MAX_CALL_BYTES: usize = 1 << 20;
/// A client that reads from the disk goes on reading: while a slice is sent, as many bytes again
/// are read ahead, up to this limit.
const MAX_READ_AHEAD: usize = 8 << 20;
/// The client has to accept this many bytes within each timeout: it may be slow, but not stop.
const PROGRESS_BYTES: usize = 1 << 20;
/// File slices of up to this many bytes in all are copied, and leave together with the bytes around
/// them. This takes one call and one packet instead of three of each, and the client wakes once.
/// Before longer slices, MSG_MORE would do the same, but eight consumers of one partition read a
/// tenth less with it.
const MAX_COPIED_BYTES: usize = 16 << 10;
/// A call that sends more than this waits for its turn.
const LONG_CALL_BYTES: usize = 128 << 10;
/// The most chunks in one vectored write.
const MAX_PARTS: usize = 64;

/// The way out for bytes: the socket, or TLS in front of it.
pub(super) trait Sink {
    /// Whether the sink accepts bytes that the socket has not accepted yet.
    const BUFFERS: bool;

    fn socket(&self) -> &Socket;

    /// Accepts some of the bytes without waiting.
    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize>;

    /// Sends accepted bytes that still wait; `WouldBlock` if the socket does not accept all of them.
    fn try_flush(&self) -> io::Result<()>;
}

impl Sink for Socket {
    const BUFFERS: bool = false;

    fn socket(&self) -> &Socket {
        self
    }

    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        Socket::try_write(self, parts)
    }

    fn try_flush(&self) -> io::Result<()> {
        Ok(())
    }
}

/// A sink with its deadline for progress.
struct Output<'a, S> {
    stream: &'a S,
    timeout: Duration,
    deadline: Instant,
    sent: usize,
}

impl<S: Sink> Output<'_, S> {
    /// Waits until a call may send `bytes`.
    async fn writable(&mut self, bytes: usize) -> io::Result<()> {
        let has_progressed = self.sent >= PROGRESS_BYTES;
        if has_progressed {
            (self.sent, self.deadline) = (0, Instant::now() + self.timeout);
        }
        let Ok(ready) = timeout_at(self.deadline, self.stream.socket().writable()).await else {
            return Err(io::Error::new(
                io::ErrorKind::TimedOut,
                format!("the client accepted less than 1 MiB within {:?}", self.timeout),
            ));
        };
        if has_progressed || bytes > LONG_CALL_BYTES {
            take_turn().await;
        }
        ready
    }

    fn count_sent(&mut self, count: usize) {
        self.sent += count;
    }
}

pub(super) async fn send_all(
    stream: &impl Sink,
    chunks: &mut [Chunk],
    files: FileSending,
    timeout: Duration,
) -> io::Result<()> {
    copy_short_slices(chunks)?;
    let mut out = Output { stream, timeout, deadline: Instant::now() + timeout, sent: 0 };
    let out = &mut out;
    let mut rest = &*chunks;
    while let Some(first) = rest.first() {
        match first {
            Chunk::Bytes(_) => {
                let run = rest
                    .iter()
                    .take(MAX_PARTS)
                    .take_while(|chunk| matches!(chunk, Chunk::Bytes(_)))
                    .count();
                send_bytes(out, &rest[..run]).await?;
                rest = &rest[run..];
            }
            Chunk::File(slice) => {
                match (files, slice.file.as_fd().is_some()) {
                    (FileSending::Sendfile, true) => send_by_sendfile(out, slice).await?,
                    _ => send_by_copy(out, slice).await?,
                }
                rest = &rest[1..];
            }
        }
    }
    while let Err(error) = stream.try_flush() {
        if error.kind() != io::ErrorKind::WouldBlock {
            return Err(error);
        }
        out.writable(0).await?;
    }
    Ok(())
}

/// Sends what the socket accepts without waiting, and removes it from `chunks`. Sends nothing if
/// there are too many chunks, or file slices that are too long to be copied. An empty chunk is left if
/// encrypted bytes still wait for the socket.
pub(super) fn at_once<S: Sink>(stream: &S, chunks: &mut Vec<Chunk>) -> io::Result<()> {
    copy_short_slices(chunks)?;
    let mut sent = {
        let mut parts: smallvec::SmallVec<[IoSlice<'_>; 8]> = smallvec::SmallVec::new();
        for chunk in chunks.iter() {
            match chunk {
                Chunk::Bytes(bytes) if parts.len() < MAX_PARTS => parts.push(IoSlice::new(bytes)),
                _ => return Ok(()),
            }
        }
        match stream.try_write(&parts) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => 0,
            done => done?,
        }
    };
    chunks.retain_mut(|chunk| match chunk {
        Chunk::Bytes(bytes) => {
            let count = sent.min(bytes.len());
            bytes.advance(count);
            sent -= count;
            !bytes.is_empty()
        }
        Chunk::File(_) => true,
    });
    if S::BUFFERS && chunks.is_empty() {
        match stream.try_flush() {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                chunks.push(Chunk::Bytes(Bytes::new()));
            }
            done => done?,
        }
    }
    Ok(())
}

fn copy_short_slices(chunks: &mut [Chunk]) -> io::Result<()> {
    let in_files = |chunk: &Chunk| if let Chunk::File(slice) = chunk { slice.len } else { 0 };
    if chunks.iter().map(in_files).sum::<usize>() <= MAX_COPIED_BYTES {
        for chunk in chunks {
            if let Chunk::File(slice) = chunk {
                *chunk = Chunk::Bytes(slice.read()?);
            }
        }
    }
    Ok(())
}

async fn send_bytes<S: Sink>(out: &mut Output<'_, S>, chunks: &[Chunk]) -> io::Result<()> {
    let parts = chunks.iter().map(|chunk| match chunk {
        Chunk::Bytes(bytes) => IoSlice::new(bytes),
        Chunk::File(_) => IoSlice::new(&[]),
    });
    let mut parts: smallvec::SmallVec<[IoSlice<'_>; 8]> =
        parts.filter(|part| !part.is_empty()).collect();
    let mut left: &mut [IoSlice<'_>] = &mut parts;
    while !left.is_empty() {
        out.writable(left.iter().map(|part| part.len()).sum()).await?;
        match out.stream.try_write(left) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(count) => {
                out.count_sent(count);
                IoSlice::advance_slices(&mut left, count);
            }
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

async fn send_by_sendfile<S: Sink>(out: &mut Output<'_, S>, slice: &FileSlice) -> io::Result<()> {
    let mut position = slice.position;
    let (mut loaded, ahead) = (position, slice.len.min(MAX_READ_AHEAD));
    let end = slice.position + slice.len as u64;
    while position < end {
        let most = usize::try_from(end - position).unwrap_or(MAX_CALL_BYTES).min(MAX_CALL_BYTES);
        if position >= loaded && most > READ_AHEAD {
            load(FileSlice { file: slice.file.clone(), position, len: most }, ahead).await;
            loaded = position + most as u64;
        }
        out.writable(most).await?;
        let stream = out.stream.socket().tcp()?;
        let sent = stream.try_io(Interest::WRITABLE, || {
            let file = slice.file.as_fd().ok_or(io::ErrorKind::Unsupported)?;
            klog_os::platform::send_file(stream.as_fd(), file, &mut position, most)
        });
        match sent {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(count) => out.count_sent(count),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Loads a slice into the page cache before it is sent. sendfile would wait for the disk, and hold
/// up the other connections of this thread.
async fn load(slice: FileSlice, ahead: usize) {
    if !slice.is_cached() {
        // A failure does no harm: sendfile then waits for the disk.
        let _ = klog_os::blocking(move || slice.load(ahead)).await;
    }
}

async fn send_by_copy<S: Sink>(out: &mut Output<'_, S>, slice: &FileSlice) -> io::Result<()> {
    let mut done = 0;
    while done < slice.len {
        let len = (slice.len - done).min(MAX_CALL_BYTES);
        let part =
            FileSlice { file: slice.file.clone(), position: slice.position + done as u64, len };
        if len > READ_AHEAD {
            load(part.clone(), slice.len.min(MAX_READ_AHEAD)).await;
        }
        send_bytes(out, &[Chunk::Bytes(part.read()?)]).await?;
        done += len;
    }
    Ok(())
}
