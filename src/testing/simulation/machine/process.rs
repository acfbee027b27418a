//! A simulated process: it runs, is paused, or has ended.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klog_os::host::Place;
use klog_os::sim::SimEntropy;
use klog_os::{Instant, Os};
use tokio::sync::Notify;

use super::disk::Mounts;
use super::scheduler::TaskId;
use super::{Machine, network, seed, this_run};

pub(crate) struct Process {
    pub(super) id: u64,
    pub(super) machine: Rc<Machine>,
    pub(super) os: Os,
    pub(super) started: Instant,
    pub(super) is_paused: Cell<bool>,
    /// The task that blocks the event loop.
    pub(super) loop_holder: Cell<Option<TaskId>>,
    /// Tasks that are ready, but wait for the loop or for the end of a pause.
    pub(super) held: RefCell<Vec<TaskId>>,
    pub(super) lock_waiters: RefCell<Vec<TaskId>>,
    has_ended: Arc<AtomicBool>,
    end: Notify,
}

impl Process {
    /// Starts a process, which ends with `main`.
    pub(crate) fn start(
        machine: &Rc<Machine>,
        main: impl Future<Output = ()> + 'static,
    ) -> Rc<Process> {
        let run = this_run();
        let has_ended = Arc::<AtomicBool>::default();
        let os = Os {
            disk: Arc::new(Mounts::new(machine, has_ended.clone())),
            clock: machine.clock.clone(),
            entropy: Arc::new(SimEntropy::new(seed())),
        };
        let process = Rc::new(Process {
            id: run.scheduler.new_id(),
            machine: machine.clone(),
            os,
            started: Instant::now(),
            is_paused: Cell::new(false),
            loop_holder: Cell::new(None),
            held: RefCell::default(),
            lock_waiters: RefCell::default(),
            has_ended,
            end: Notify::new(),
        });
        machine.processes.borrow_mut().push(process.clone());
        let this = process.clone();
        let main = async move {
            main.await;
            this.kill();
        };
        run.scheduler.spawn(&process, Box::pin(main), Place::Anywhere);
        process
    }

    /// kill -9: the page cache stays, and the kernel closes the connections.
    pub(crate) fn kill(&self) {
        if self.has_ended.swap(true, Ordering::Relaxed) {
            return;
        }
        self.machine.processes.borrow_mut().retain(|process| process.id != self.id);
        self.machine.drives.borrow().iter().for_each(|drive| drive.close_files());
        network(|network| network.close_all(self.id));
        this_run().scheduler.doom(self.id);
        self.end.notify_waiters();
    }

    /// SIGSTOP. The kernel still accepts connections and bytes.
    pub(crate) fn pause(&self) {
        self.is_paused.set(true);
    }

    pub(crate) fn resume(&self) {
        self.is_paused.set(false);
        this_run().scheduler.wake_all(self.held.take());
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Relaxed)
    }

    pub(crate) async fn ended(&self) {
        if !self.has_ended() {
            self.end.notified().await;
        }
    }
}
