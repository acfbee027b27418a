//! The work that a command has left out: records that it skipped, checks that could not run, names
//! that matched nothing. The command finishes the rest. klog prints the list last, and exits 1.

use parking_lot::Mutex;

static OMISSIONS: Mutex<Vec<anyhow::Error>> = Mutex::new(Vec::new());

/// Adds an omission. Like any error, it can have causes and a hint.
pub fn add(omission: anyhow::Error) {
    OMISSIONS.lock().push(omission);
}

/// Removes and returns the omissions, oldest first.
pub fn take() -> Vec<anyhow::Error> {
    std::mem::take(&mut OMISSIONS.lock())
}
