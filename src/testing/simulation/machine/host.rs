//! The simulation as `klog_os` sees it.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::panic::resume_unwind;
use std::rc::Rc;
use std::task::{Context, Poll};

use klog_os::Os;
use klog_os::host::{BoxedFuture, Host, HostListener, HostSocket, Place};

use super::scheduler::ProcessEnded;
use super::{Process, network, reached, socket, this_run};

/// The process whose turn it is.
pub(super) struct CurrentProcess;

fn process() -> Rc<Process> {
    this_run().scheduler.current().process.clone()
}

// SAFETY: the scheduler's `block_on_lock` returns only after `try_lock` has returned true.
unsafe impl Host for CurrentProcess {
    fn os(&self) -> Os {
        process().os.clone()
    }

    fn steady_ms(&self) -> i64 {
        process().started.elapsed().as_millis() as i64
    }

    fn processors(&self) -> usize {
        process().machine.processors.get()
    }

    fn descriptor_limit(&self) -> usize {
        process().machine.descriptor_limit.get()
    }

    fn spawn(&self, task: BoxedFuture<()>, place: Place) {
        this_run().scheduler.spawn(&process(), task, place);
    }

    fn block(&self, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) {
        this_run().scheduler.block(poll);
    }

    fn block_on_lock(&self, try_lock: &dyn Fn() -> bool) {
        this_run().scheduler.block_on_lock(try_lock);
    }

    fn aside(&self, work: &mut dyn FnMut()) {
        let task = this_run().scheduler.current();
        let was_aside = task.is_aside.replace(true);
        work();
        task.is_aside.set(was_aside);
    }

    fn exit(&self) -> ! {
        reached("stops at once");
        process().kill();
        resume_unwind(Box::new(ProcessEnded))
    }

    fn resolve(&self, host: &str) -> io::Result<IpAddr> {
        let found = host.parse().ok().or_else(|| network(|network| network.resolve(host)));
        found.ok_or_else(|| io::Error::other("failed to lookup address information"))
    }

    fn has_address(&self, address: IpAddr) -> bool {
        address == process().machine.address
    }

    fn connect(&self, to: SocketAddr) -> BoxedFuture<io::Result<Box<dyn HostSocket>>> {
        let process = process();
        Box::pin(socket::connect(process.id, process.machine.address, to))
    }

    fn listen(&self, at: SocketAddr) -> io::Result<Box<dyn HostListener>> {
        let process = process();
        if !self.has_address(at.ip()) {
            return Err(io::ErrorKind::AddrNotAvailable.into());
        }
        socket::listen(process.id, at)
    }
}
