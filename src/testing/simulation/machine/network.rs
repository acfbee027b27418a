//! TCP between the machines, as their kernels run it.
//!
//! A connection keeps its bytes in order, and has a window. A packet that meets a cut link or a
//! machine without power is sent again after a growing pause. A packet for a closed socket resets
//! the connection. A link is cut in one direction; the bytes of the other direction still arrive.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::future::poll_fn;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use klog_os::Instant;

use super::{between, chance, now_ms, pick, this_run};

/// Linux's least pause before a retransmission, and a limit that keeps runs short.
const RETRANSMISSION_MS: (i64, i64) = (200, 3200);
const KEEPALIVE_MS: i64 = 500;

/// The two ends of a connection differ in the lowest bit.
pub(super) type EndId = u64;

#[derive(Clone, Copy, Debug)]
pub(crate) struct NetworkQuality {
    /// A packet takes from 1 ms to this time.
    pub delay_ms: u64,
    /// The share of packets that are lost and sent again, in permille.
    pub lost: u32,
    /// The bytes that a writer may be ahead of its reader.
    pub window: usize,
}

impl Default for NetworkQuality {
    fn default() -> NetworkQuality {
        NetworkQuality { delay_ms: 1, lost: 0, window: 1 << 18 }
    }
}

pub(super) enum Packet {
    Data(Bytes),
    Fin,
    Reset,
}

/// A socket.
pub(super) struct End {
    process: u64,
    machine: IpAddr,
    /// The program has closed the socket, or its machine has lost power.
    is_closed: bool,
    pub error: Option<ErrorKind>,
    pub arrived: VecDeque<Bytes>,
    pub has_fin: bool,
    pub has_sent_fin: bool,
    /// The bytes that the other end has not read yet.
    pub unread: usize,
    /// Packets on their way from this end, with the time of their arrival.
    sent: VecDeque<(i64, Packet)>,
    retransmissions: u32,
    pub silence_limit_ms: Option<i64>,
    silent_since_ms: Option<i64>,
    pub reader: Option<Waker>,
    pub writer: Option<Waker>,
}

impl End {
    fn new(process: u64, machine: IpAddr) -> End {
        End {
            process,
            machine,
            is_closed: false,
            error: None,
            arrived: VecDeque::new(),
            has_fin: false,
            has_sent_fin: false,
            unread: 0,
            sent: VecDeque::new(),
            retransmissions: 0,
            silence_limit_ms: None,
            silent_since_ms: None,
            reader: None,
            writer: None,
        }
    }

    fn break_with(&mut self, error: ErrorKind) {
        self.error.get_or_insert(error);
        self.sent.clear();
        self.reader.take().into_iter().chain(self.writer.take()).for_each(Waker::wake);
    }
}

pub(super) struct Listening {
    pub process: u64,
    pub backlog: VecDeque<(EndId, SocketAddr)>,
    pub acceptor: Option<Waker>,
}

#[derive(Default)]
pub(crate) struct Network {
    pub quality: NetworkQuality,
    names: BTreeMap<String, IpAddr>,
    /// Machines whose names do not resolve.
    pub unknown: BTreeSet<IpAddr>,
    off: BTreeSet<IpAddr>,
    /// The number of cuts of each link, from one machine to another.
    cuts: BTreeMap<(IpAddr, IpAddr), u32>,
    pub(super) ends: BTreeMap<EndId, End>,
    pub(super) listeners: BTreeMap<SocketAddr, Listening>,
    last_end: EndId,
    /// The times at which the first packets of the ends arrive.
    due: BTreeSet<(i64, EndId)>,
    carrier: Option<Waker>,
}

pub(crate) fn network<R>(work: impl FnOnce(&mut Network) -> R) -> R {
    work(&mut this_run().network.borrow_mut())
}

/// Delivers the packets of all connections, and sends their keepalives.
pub(super) async fn carry_packets() {
    let start = Instant::now() - Duration::from_millis(now_ms() as u64);
    let mut timer = Box::pin(tokio::time::sleep_until(start));
    let mut keepalive_ms = 0;
    poll_fn(|context| {
        let now = now_ms();
        let next = network(|network| {
            network.carrier = None;
            while let Some((_, id)) = network.due.first().copied().filter(|(at, _)| *at <= now) {
                network.due.pop_first();
                network.deliver(id, now);
            }
            if now >= keepalive_ms {
                keepalive_ms = now + KEEPALIVE_MS;
                network.keep_alive(now);
            }
            network.carrier = Some(context.waker().clone());
            network.due.first().map_or(keepalive_ms, |(at, _)| keepalive_ms.min(*at))
        });
        timer.as_mut().reset(start + Duration::from_millis(next as u64));
        if timer.as_mut().poll(context).is_ready() {
            context.waker().wake_by_ref();
        }
        Poll::Pending
    })
    .await
}

impl Network {
    pub(super) fn add_machine(&mut self, name: &str, address: IpAddr) {
        self.names.insert(name.to_owned(), address);
    }

    pub(super) fn resolve(&self, name: &str) -> Option<IpAddr> {
        self.names.get(name).copied().filter(|address| !self.unknown.contains(address))
    }

    fn is_on(&self, machine: IpAddr) -> bool {
        !self.off.contains(&machine)
    }

    pub(super) fn switch_on(&mut self, machine: IpAddr) {
        self.off.remove(&machine);
    }

    pub(super) fn switch_off(&mut self, machine: IpAddr) {
        self.off.insert(machine);
        for end in self.ends.values_mut().filter(|end| end.machine == machine) {
            end.is_closed = true;
            end.sent.clear();
        }
    }

    /// Cuts the link in one direction. Each cut needs its own [`Network::mend`].
    pub(crate) fn cut(&mut self, from: IpAddr, to: IpAddr) {
        *self.cuts.entry((from, to)).or_default() += 1;
    }

    pub(crate) fn mend(&mut self, from: IpAddr, to: IpAddr) {
        self.cuts.entry((from, to)).and_modify(|cuts| *cuts -= 1);
    }

    fn carries(&self, from: IpAddr, to: IpAddr) -> bool {
        self.is_on(to) && self.cuts.get(&(from, to)).is_none_or(|cuts| *cuts == 0)
    }

    pub(super) fn answers(&self, from: IpAddr, to: IpAddr) -> bool {
        self.carries(from, to) && self.carries(to, from)
    }

    pub(super) fn delay_ms(&self) -> i64 {
        let again = if chance(self.quality.lost) { RETRANSMISSION_MS.0 } else { 0 };
        between(1, self.quality.delay_ms) as i64 + again
    }

    /// Puts a new connection into the backlog of a listener. Returns the caller's end.
    pub(super) fn open(&mut self, process: u64, from: IpAddr, to: SocketAddr) -> Option<EndId> {
        let listener = self.listeners.get_mut(&to)?;
        self.last_end += 2;
        let id = self.last_end;
        self.ends.insert(id, End::new(process, from));
        self.ends.insert(id ^ 1, End::new(listener.process, to.ip()));
        let port = 20_000 + (id / 2 % 40_000) as u16;
        listener.backlog.push_back((id ^ 1, SocketAddr::new(from, port)));
        listener.acceptor.take().into_iter().for_each(Waker::wake);
        Some(id)
    }

    pub(super) fn send(&mut self, id: EndId, packet: Packet) {
        let at = now_ms() + self.delay_ms();
        let Some(end) = self.ends.get_mut(&id) else { return };
        end.sent.push_back((at, packet));
        if end.sent.len() == 1 {
            self.schedule(at, id);
        }
    }

    fn schedule(&mut self, at: i64, id: EndId) {
        if self.due.first().is_none_or(|(first, _)| at < *first) {
            self.carrier.take().into_iter().for_each(Waker::wake);
        }
        self.due.insert((at, id));
    }

    /// Delivers the packets of an end that are due.
    fn deliver(&mut self, id: EndId, now: i64) {
        let machine = |id| self.ends.get(&id).map(|end: &End| end.machine);
        let (Some(from), Some(to)) = (machine(id), machine(id ^ 1)) else { return };
        let is_carried = self.carries(from, to);
        while let Some(end) = self.ends.get_mut(&id)
            && let Some((at, _)) = end.sent.front_mut()
        {
            if *at <= now && !is_carried {
                let (least, most) = RETRANSMISSION_MS;
                *at = now + most.min(least << end.retransmissions.min(8));
                end.retransmissions += 1;
            }
            if *at > now {
                let at = *at;
                return self.schedule(at, id);
            }
            end.retransmissions = 0;
            if let Some((_, packet)) = end.sent.pop_front() {
                self.receive(id ^ 1, packet);
            }
        }
        self.forget_if_closed(id);
    }

    fn receive(&mut self, id: EndId, packet: Packet) {
        let Some(end) = self.ends.get_mut(&id) else { return };
        match packet {
            Packet::Data(_) if end.is_closed || end.error.is_some() => {
                return self.send(id, Packet::Reset);
            }
            Packet::Data(bytes) => end.arrived.push_back(bytes),
            Packet::Fin => end.has_fin = true,
            Packet::Reset => end.break_with(ErrorKind::ConnectionReset),
        }
        end.reader.take().into_iter().for_each(Waker::wake);
    }

    fn keep_alive(&mut self, now: i64) {
        let watched = self.ends.iter().filter(|(_, end)| !end.is_closed && end.error.is_none());
        let watched = watched.filter_map(|(id, end)| {
            let other = self.ends.get(&(id ^ 1))?;
            let is_answered = self.answers(end.machine, other.machine);
            let is_forgotten = other.is_closed && !other.has_sent_fin;
            Some((*id, end.silence_limit_ms?, is_answered, is_forgotten))
        });
        for (id, limit_ms, is_answered, is_forgotten) in Vec::from_iter(watched) {
            let Some(end) = self.ends.get_mut(&id) else { continue };
            if is_answered {
                end.silent_since_ms = None;
                if is_forgotten {
                    end.break_with(ErrorKind::ConnectionReset);
                }
            } else if now - *end.silent_since_ms.get_or_insert(now) >= limit_ms {
                end.break_with(ErrorKind::TimedOut);
            }
        }
    }

    pub(super) fn close(&mut self, id: EndId) {
        let Some(end) = self.ends.get_mut(&id).filter(|end| !end.is_closed) else { return };
        end.is_closed = true;
        if end.error.is_none() && !std::mem::replace(&mut end.has_sent_fin, true) {
            let packet = if end.arrived.is_empty() { Packet::Fin } else { Packet::Reset };
            self.send(id, packet);
        }
        self.forget_if_closed(id);
    }

    fn forget_if_closed(&mut self, id: EndId) {
        if [id, id ^ 1].iter().all(|id| self.ends.get(id).is_some_and(|end| end.is_closed)) {
            self.ends.remove(&id);
            self.ends.remove(&(id ^ 1));
        }
    }

    pub(super) fn close_all(&mut self, process: u64) {
        self.listeners.retain(|_, listener| listener.process != process);
        let own = self.ends.iter().filter(|(_, end)| end.process == process);
        Vec::from_iter(own.map(|(id, _)| *id)).into_iter().for_each(|id| self.close(id));
    }

    fn any_open_end(&self, is_wanted: impl Fn(&End) -> bool) -> Option<EndId> {
        let open = self.ends.iter().filter(|(_, end)| !end.is_closed && is_wanted(end));
        let open = Vec::from_iter(open.map(|(id, _)| *id));
        (!open.is_empty()).then(|| pick(&open))
    }

    /// Resets a connection with packets on their way, as a firewall does. Returns whether there was one.
    pub(crate) fn reset_busy_connection(&mut self) -> bool {
        let Some(id) = self.any_open_end(|end| !end.sent.is_empty()) else { return false };
        let ends = self.ends.range_mut(id & !1..=id | 1);
        ends.for_each(|(_, end)| end.break_with(ErrorKind::ConnectionReset));
        true
    }

    /// Holds back a request of this API from a machine for `ms`, and resets the connection for the
    /// client alone, as a proxy does that has its own timeouts. Returns whether one was on its way.
    pub(crate) fn delay_request(&mut self, from: IpAddr, api_key: Option<i16>, ms: i64) -> bool {
        let is_request = |end: &End| match end.sent.front() {
            Some((_, Packet::Data(bytes))) if end.machine == from => {
                api_key.is_none_or(|key| bytes.get(4..6) == Some(&key.to_be_bytes()))
            }
            _ => false,
        };
        let Some(end) = self.any_open_end(is_request).and_then(|id| self.ends.get_mut(&id)) else {
            return false;
        };
        let mut sent = std::mem::take(&mut end.sent);
        sent[0].0 += ms;
        end.break_with(ErrorKind::ConnectionReset);
        end.sent = sent;
        true
    }
}
