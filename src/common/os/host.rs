//! The seam between klog and a simulated machine.
//!
//! [`Os`] is an argument, but sockets, tasks, threads and the steady clock are needed everywhere,
//! also in the client. So the functions of this crate ask whether a simulation runs on the calling
//! thread, and are the system's own if none does. `src/clippy.toml` forbids the ways around them.

use std::cell::Cell;
use std::fmt::Debug;
use std::io::{self, IoSlice};
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;

use crate::Os;

pub type BoxedFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

thread_local! {
    static HOST: Cell<Option<&'static dyn Host>> = const { Cell::new(None) };
}

/// The simulation on this thread, if one runs.
#[inline]
pub fn simulated() -> Option<&'static dyn Host> {
    HOST.get()
}

/// Begins or ends a simulation on this thread.
pub fn simulate(host: Option<&'static dyn Host>) {
    HOST.set(host);
}

/// The thread that a simulated task would have on a real machine.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place {
    /// An event loop: while the task blocks outside [`Host::aside`], the loop's other tasks wait.
    Loop,
    /// A thread that no other task needs.
    Anywhere,
}

/// A simulation, as the process whose turn it is sees it. Timers are tokio's, with its clock paused.
///
/// # Safety
/// [`Host::block_on_lock`] returns only after `try_lock` has returned true.
pub unsafe trait Host {
    fn os(&self) -> Os;
    /// The time since the start of the process.
    fn steady_ms(&self) -> i64;
    fn processors(&self) -> usize;
    fn descriptor_limit(&self) -> usize;
    fn spawn(&self, task: BoxedFuture<()>, place: Place);
    /// Blocks the caller until `poll` is ready.
    fn block(&self, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>);
    /// Blocks the caller until `try_lock` succeeds.
    fn block_on_lock(&self, try_lock: &dyn Fn() -> bool);
    /// Runs `work`, and lets the other tasks of the caller's loop go on while it blocks.
    fn aside(&self, work: &mut dyn FnMut());
    /// Ends the process with an error.
    fn exit(&self) -> !;
    fn resolve(&self, host: &str) -> io::Result<IpAddr>;
    fn has_address(&self, address: IpAddr) -> bool;
    fn connect(&self, to: SocketAddr) -> BoxedFuture<io::Result<Box<dyn HostSocket>>>;
    fn listen(&self, at: SocketAddr) -> io::Result<Box<dyn HostListener>>;
}

/// One end of a simulated connection. Dropping it closes the connection.
pub trait HostSocket: Send + Sync + Debug {
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<()>;
    fn poll_writable(&self, context: &mut Context<'_>) -> Poll<()>;
    /// Up to `most` bytes, and none at the end of the stream; `WouldBlock` if none has arrived.
    fn try_read(&self, most: usize) -> io::Result<Bytes>;
    fn try_write(&self, parts: &[IoSlice<'_>]) -> io::Result<usize>;
    fn shutdown(&self);
    /// Fails the connection once the other machine has been silent for so long.
    fn limit_silence(&self, limit: Duration);
}

pub trait HostListener: Send + Sync + Debug {
    fn address(&self) -> SocketAddr;
    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<(Box<dyn HostSocket>, SocketAddr)>;
}
