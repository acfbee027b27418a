//! The machine, behind traits: disk, clock and randomness.
//!
//! They are arguments, so tests can fail a write or set the time. [`Os::real`] is the real machine;
//! [`sim::SimOs`] is a simulated one that crashes on demand. All calls block: async code runs them
//! on a blocking pool if they may wait for the disk.
//!
//! Sockets, tasks, threads, locks and the steady clock are functions and types of this crate. In a
//! simulation they belong to its [`host`].
//!
//! This module neither retries nor interprets. Errors are returned unchanged.

mod blocking;
mod deadline;
mod disk;
pub mod event_loops;
pub mod host;
mod lock;
pub mod platform;
mod pool;
mod real;
pub mod sim;
mod slice;
mod socket;
mod spawn;
mod stop_signal;
pub mod sync;
mod tasks;
pub mod thread;
mod whole_file;

use std::sync::{Arc, LazyLock};

pub use blocking::{blocking, in_place};
pub use deadline::{Deadline, with_alarm, within};
pub use disk::{Disk, DiskFile, Entry, FileSystem, Map, OpenMode, Space};
pub use lock::{FolderLock, LockError};
pub use pool::LowPriorityPool;
pub use real::{RealDisk, own_file};
pub use slice::{Chunk, FileSlice, READ_AHEAD};
pub use socket::{ListeningSocket, Socket, is_own_address, resolve, resolve_address, resolve_now};
pub use spawn::{TaskSet, spawn, spawn_on};
pub use stop_signal::StopSignal;
pub use tasks::Tasks;
/// A time of the steady clock, which a simulation controls.
pub use tokio::time::Instant;
pub use whole_file::{read_whole_file, write_whole_file};

use klog_base::Millis;

pub trait Clock: Send + Sync + std::fmt::Debug {
    /// Wall-clock time.
    fn now(&self) -> Millis;
}

/// The steady clock of this process, in ms. Unlike the wall clock, it never jumps.
pub fn steady_ms() -> i64 {
    static STARTED: LazyLock<std::time::Instant> = LazyLock::new(std::time::Instant::now);
    if let Some(host) = host::simulated() {
        return host.steady_ms();
    }
    i64::try_from(STARTED.elapsed().as_millis()).unwrap_or(i64::MAX)
}

/// The wall clock, for code that has no [`Os`].
pub fn wall_clock() -> Millis {
    host::simulated().map_or_else(|| real::SystemClock.now(), |host| host.os().clock.now())
}

/// Random bytes, for code that has no [`Os`].
pub fn fill_random(out: &mut [u8]) {
    match host::simulated() {
        None => real::SystemEntropy.fill(out),
        Some(host) => host.os().entropy.fill(out),
    }
}

/// A source of random bytes.
pub trait Entropy: Send + Sync + std::fmt::Debug {
    fn fill(&self, out: &mut [u8]);
}

/// The disk, the wall clock and the random bytes of a machine. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Os {
    pub disk: Arc<dyn Disk>,
    pub clock: Arc<dyn Clock>,
    pub entropy: Arc<dyn Entropy>,
}

impl Os {
    pub fn real() -> Os {
        Os {
            disk: Arc::new(RealDisk),
            clock: Arc::new(real::SystemClock),
            entropy: Arc::new(real::SystemEntropy),
        }
    }

    /// The machine of the calling process: the real one, unless the process is simulated.
    pub fn current() -> Os {
        host::simulated().map_or_else(Os::real, |host| host.os())
    }

    /// Names this run of the machine; `None` where the system has no such name.
    pub fn boot_id(&self) -> Option<String> {
        let file =
            self.disk.open(&platform::proc_path("sys/kernel/random/boot_id")?, OpenMode::Read);
        // A UUID. The files of /proc report no length.
        let mut id = [0; 36];
        let count = file.ok()?.read_at(&mut id, 0).ok()?;
        String::from_utf8(id.to_vec()).ok().filter(|_| count == id.len())
    }

    /// Random bytes for topic and directory ids. They are never all zero, and their text never
    /// begins with `-`, which a command would take for an option.
    pub fn random_id(&self) -> [u8; 16] {
        let mut id = [0; 16];
        while id == [0; 16] || id[0] >> 2 == 62 {
            self.entropy.fill(&mut id);
        }
        id
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn machine_names_its_run() {
        let expected = platform::read_proc("sys/kernel/random/boot_id");
        assert_eq!(expected.is_some(), platform::IS_LINUX);
        assert_eq!(Os::real().boot_id().as_deref(), expected.as_deref().map(str::trim));
    }
}
