//! The sockets of the simulated network, as programs use them.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, IoSlice};
use std::net::{IpAddr, SocketAddr};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use klog_os::host::{HostListener, HostSocket};
use tokio::time::sleep;

use super::network::{End, EndId, Listening, Packet};
use super::{network, this_run};

/// The pauses after lost SYNs, in seconds.
const SYN_PAUSES: [u64; 7] = [1, 2, 4, 8, 16, 32, 64];
/// The start of an HTTP response, which has the real date.
const HTTP: &[u8] = b"HTTP/";

pub(super) async fn connect(
    process: u64,
    from: IpAddr,
    to: SocketAddr,
) -> io::Result<Box<dyn HostSocket>> {
    for pause in SYN_PAUSES {
        let round_trip = network(|network| network.delay_ms() + network.delay_ms());
        sleep(Duration::from_millis(round_trip as u64)).await;
        if network(|network| network.answers(from, to.ip())) {
            let end = network(|network| network.open(process, from, to));
            return Ok(Box::new(Socket(end.ok_or(ErrorKind::ConnectionRefused)?)));
        }
        sleep(Duration::from_secs(pause)).await;
    }
    Err(ErrorKind::TimedOut.into())
}

#[derive(Debug)]
struct Socket(EndId);

impl Socket {
    /// `None` after the end of the process.
    fn with<R>(&self, work: impl FnOnce(&mut End) -> R) -> Option<R> {
        network(|network| network.ends.get_mut(&self.0).map(work))
    }
}

impl HostSocket for Socket {
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<()> {
        let poll = self.with(|end| {
            if !end.arrived.is_empty() || end.has_fin || end.error.is_some() {
                return Poll::Ready(());
            }
            end.reader = Some(context.waker().clone());
            Poll::Pending
        });
        poll.unwrap_or(Poll::Ready(()))
    }

    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<()> {
        let window = network(|network| network.quality.window);
        let poll = self.with(|end| {
            if end.unread < window || end.error.is_some() {
                return Poll::Ready(());
            }
            end.writer = Some(context.waker().clone());
            Poll::Pending
        });
        poll.unwrap_or(Poll::Ready(()))
    }

    fn try_read(&self, most: usize) -> io::Result<Bytes> {
        let read = self.with(|end| {
            let mut read = BytesMut::new();
            while let Some(first) = end.arrived.front_mut().filter(|_| read.len() < most) {
                read.extend_from_slice(&first.split_to(first.len().min(most - read.len())));
                end.arrived.pop_front_if(|first| first.is_empty());
            }
            match end.error {
                _ if !read.is_empty() || end.has_fin => Ok(read.freeze()),
                Some(error) => Err(error),
                None => Err(ErrorKind::WouldBlock),
            }
        });
        let read = read.unwrap_or(Err(ErrorKind::NotConnected))?;
        network(|network| {
            if let Some(writer) = network.ends.get_mut(&(self.0 ^ 1)) {
                writer.unread -= read.len();
                writer.writer.take().into_iter().for_each(Waker::wake);
            }
        });
        Ok(read)
    }

    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        let window = network(|network| network.quality.window);
        let taken = self.with(|end| {
            let room = window.saturating_sub(end.unread);
            match end.error {
                Some(error) => return Err(error),
                None if end.has_sent_fin => return Err(ErrorKind::BrokenPipe),
                None if room == 0 => return Err(ErrorKind::WouldBlock),
                None => {}
            }
            let mut bytes = BytesMut::new();
            for part in parts {
                bytes.extend_from_slice(&part[..part.len().min(room - bytes.len())]);
            }
            end.unread += bytes.len();
            Ok(bytes.freeze())
        });
        let bytes = taken.unwrap_or(Err(ErrorKind::NotConnected))?;
        let count = bytes.len();
        if !bytes.starts_with(HTTP) {
            this_run().journal.digest(crc32c::crc32c(&bytes).into());
        }
        if count > 0 {
            network(|network| network.send(self.0, Packet::Data(bytes)));
        }
        Ok(count)
    }

    fn shutdown(&self) {
        if self.with(|end| std::mem::replace(&mut end.has_sent_fin, true)) == Some(false) {
            network(|network| network.send(self.0, Packet::Fin));
        }
    }

    fn limit_silence(&self, limit: Duration) {
        self.with(|end| end.silence_limit_ms = Some(limit.as_millis() as i64));
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        network(|network| network.close(self.0));
    }
}

pub(super) fn listen(process: u64, address: SocketAddr) -> io::Result<Box<dyn HostListener>> {
    let listening = Listening { process, backlog: VecDeque::new(), acceptor: None };
    if network(|network| network.listeners.contains_key(&address)) {
        return Err(ErrorKind::AddrInUse.into());
    }
    network(|network| network.listeners.insert(address, listening));
    Ok(Box::new(Listener { process, address }))
}

#[derive(Debug)]
struct Listener {
    process: u64,
    address: SocketAddr,
}

impl HostListener for Listener {
    fn address(&self) -> SocketAddr {
        self.address
    }

    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<(Box<dyn HostSocket>, SocketAddr)> {
        let accepted = network(|network| {
            let listening = network.listeners.get_mut(&self.address)?;
            listening.acceptor = Some(context.waker().clone());
            listening.backlog.pop_front()
        });
        match accepted {
            Some((end, peer)) => Poll::Ready((Box::new(Socket(end)), peer)),
            None => Poll::Pending,
        }
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        network(|network| {
            if network.listeners.get(&self.address).is_some_and(|it| it.process == self.process) {
                let waiting = network.listeners.remove(&self.address).into_iter();
                waiting.flat_map(|it| it.backlog).for_each(|(end, _)| network.close(end));
            }
        });
    }
}
