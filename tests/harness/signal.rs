//! Signals to processes that a test started. Not by `kill`: it is a package of its own on Debian (procps).

use std::fs;
use std::process::Child;

pub use rustix::process::Signal;
use rustix::process::{Pid, kill_process};

/// Sends one. The child must not have been waited for. After STOP, all its threads stand still.
pub fn send(child: &Child, signal: Signal) {
    kill_process(Pid::from_child(child), signal).expect("a child can be signalled");
    if signal == Signal::STOP {
        crate::wait::until("the process stands still", || stands_still(child).then_some(()));
    }
}

/// Threads continue until one of them has taken the signal, which can be late on a busy machine.
fn stands_still(child: &Child) -> bool {
    let threads = fs::read_dir(format!("/proc/{}/task", child.id())).into_iter().flatten();
    let mut stats = threads.flatten().flat_map(|it| fs::read_to_string(it.path().join("stat")));
    stats
        .all(|stat| stat.rsplit_once(") ").is_some_and(|it| it.1.starts_with(['T', 't', 'Z', 'X'])))
}
