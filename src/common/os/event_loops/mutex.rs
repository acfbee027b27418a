//! A lock whose holder may wait for a disk.

use std::time::Duration;

use super::aside;
use crate::sync::{Mutex, MutexGuard};

/// A holder that takes longer than this may be waiting for a disk.
const BRIEF: Duration = Duration::from_millis(1);

/// A mutex that may be held during an append. A long wait for it does not stop an event loop.
#[derive(Debug, Default)]
pub struct LoopMutex<T>(Mutex<T>);

impl<T> LoopMutex<T> {
    pub fn new(value: T) -> LoopMutex<T> {
        LoopMutex(Mutex::new(value))
    }

    /// Never hold the guard over an `.await`.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.0.try_lock().unwrap_or_else(|| self.wait())
    }

    #[cold]
    fn wait(&self) -> MutexGuard<'_, T> {
        self.0.try_lock_for(BRIEF).unwrap_or_else(|| aside(|| self.0.lock()))
    }
}
