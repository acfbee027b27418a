//! Machines for whole programs: processes with tasks and threads, disks, clocks, a network and a
//! bucket, all on the calling thread. klog's code reaches them through `klog_os::host`.
//!
//! [`run`] gives one task after the other its turn, in an order that the seed decides. A turn takes
//! no time: tokio's paused clock jumps to the next timer when no task is ready. A task that blocks
//! (on a disk, a lock or a channel) keeps a stack of its own until it can go on, so threads and
//! async tasks interleave as they do on several processors.
//!
//! Not modelled: threads that overlap between two blocking calls, more than one event loop in a
//! process, sendfile, TLS, and a lack of memory.

mod bucket;
mod chance;
mod disk;
mod host;
mod journal;
mod network;
mod process;
mod scheduler;
mod socket;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::net::{IpAddr, Ipv4Addr};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use klog_base::Millis;
use klog_os::Clock;
use klog_os::sim::Rng;

pub(crate) use bucket::{Bucket, BucketFaults};
pub(crate) use chance::{between, chance, pause, pick, seed};
pub(crate) use disk::{Drive, Snapshot};
pub(crate) use journal::{fail, note, now_ms, reached};
pub(crate) use network::{NetworkQuality, network};
pub(crate) use process::Process;
pub(crate) use scheduler::spawn;

use crate::{Report, Trace};
use journal::Journal;
use network::Network;
use scheduler::Scheduler;

/// The wall clock at the start of a run: 2026-01-01.
const START: Millis = Millis(1_767_225_600_000);

/// The machine of the task that directs a run.
pub(crate) const OPERATOR: [u8; 4] = [10, 0, 2, 1];

/// The state of a run.
struct Run {
    rng: RefCell<Rng>,
    scheduler: Scheduler,
    network: RefCell<Network>,
    journal: Journal,
}

thread_local! {
    static RUN: RefCell<Option<Rc<Run>>> = const { RefCell::new(None) };
}

fn this_run() -> Rc<Run> {
    RUN.with_borrow(Clone::clone).expect("a simulation runs on this thread")
}

/// The start of a log line, and the name under which a report counts it.
pub(crate) type RarePath = (&'static str, &'static str);

/// Runs `director`, and the processes that it starts, until it ends or an invariant breaks.
pub(crate) fn run(
    seed: u64,
    trace: Trace,
    rare_paths: &'static [RarePath],
    director: impl Future<Output = ()> + 'static,
) -> Report {
    let mut builder = tokio::runtime::Builder::new_current_thread();
    let runtime = builder.enable_time().start_paused(true).build();
    let runtime = runtime.expect("a runtime without sockets needs nothing from the system");
    let entered = runtime.enter();
    let run = Rc::new(Run {
        rng: RefCell::new(Rng::new(seed).fork()),
        scheduler: Scheduler::default(),
        network: RefCell::default(),
        journal: Journal::new(trace, rare_paths),
    });
    RUN.set(Some(run.clone()));
    klog_base::seed_maps(Some(seed));
    klog_os::host::simulate(Some(&host::CurrentProcess));
    let log = journal::receive_log();
    let world = Process::start(&Machine::new("operator", OPERATOR, 0), async {
        spawn(network::carry_packets());
        director.await;
    });
    let ran = crate::panics::catch(|| {
        runtime.block_on(run.scheduler.until(|| world.has_ended() || run.journal.has_finding()));
        if run.journal.has_finding() && run.journal.is_detailed() {
            run.scheduler.show_blocked();
        }
        let report = run.journal.report();
        run.scheduler.end_all();
        report
    });
    drop((log, entered));
    drop(runtime);
    klog_remote::simulate_store(None);
    klog_os::host::simulate(None);
    klog_base::seed_maps(None);
    RUN.set(None);
    ran.unwrap_or_else(|panic| panic!("the scheduler failed: {}", panic.message))
}

/// A machine with its address, clock and drives.
pub(crate) struct Machine {
    pub name: String,
    pub address: IpAddr,
    /// Mounted at `/d0`, `/d1` and so on.
    pub drives: RefCell<Vec<Drive>>,
    pub processors: Cell<usize>,
    pub descriptor_limit: Cell<usize>,
    clock: Arc<WallClock>,
    /// Counts the starts of the machine.
    boots: Cell<u64>,
    processes: RefCell<Vec<Rc<Process>>>,
}

impl Machine {
    pub(crate) fn new(name: &str, address: [u8; 4], drives: usize) -> Rc<Machine> {
        let address = IpAddr::from(Ipv4Addr::from(address));
        network(|network| network.add_machine(name, address));
        Rc::new(Machine {
            name: name.to_owned(),
            address,
            drives: RefCell::new((0..drives).map(|_| Drive::new()).collect()),
            processors: Cell::new(2),
            descriptor_limit: Cell::new(1 << 20),
            clock: Arc::default(),
            boots: Cell::new(1),
            processes: RefCell::default(),
        })
    }

    pub(crate) fn step_clock(&self, ms: i64) {
        self.clock.offset_ms.fetch_add(ms, Ordering::Relaxed);
    }

    pub(crate) fn now(&self) -> Millis {
        self.clock.now()
    }

    /// The processes end without closing their connections, and unsynced data may be lost.
    pub(crate) fn cut_power(&self) {
        network(|network| network.switch_off(self.address));
        self.processes.take().iter().for_each(|process| process.kill());
        self.drives.borrow().iter().for_each(Drive::lose_power);
        self.boots.set(self.boots.get() + 1);
    }

    pub(crate) fn boot(&self) {
        network(|network| network.switch_on(self.address));
    }
}

#[derive(Debug, Default)]
struct WallClock {
    offset_ms: AtomicI64,
}

impl Clock for WallClock {
    fn now(&self) -> Millis {
        Millis(START.0 + now_ms() + self.offset_ms.load(Ordering::Relaxed))
    }
}
