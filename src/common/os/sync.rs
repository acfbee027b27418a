//! The locks of `parking_lot`, for code that also runs in a simulation. There all threads share one,
//! so a wait for a lock has to give its turn to the holder.

use std::time::{Duration, Instant};

use parking_lot::lock_api;

use crate::deadline::hide_task;
use crate::host::simulated;

pub type Mutex<T> = lock_api::Mutex<RawMutex, T>;
pub type MutexGuard<'a, T> = lock_api::MutexGuard<'a, RawMutex, T>;
pub type MappedMutexGuard<'a, T> = lock_api::MappedMutexGuard<'a, RawMutex, T>;
pub type RwLock<T> = lock_api::RwLock<RawRwLock, T>;
pub type RwLockReadGuard<'a, T> = lock_api::RwLockReadGuard<'a, RawRwLock, T>;

/// Returns with the lock held, by one of the two functions.
#[cold]
fn wait(try_lock: &dyn Fn() -> bool, lock: &dyn Fn()) {
    match simulated() {
        None => lock(),
        Some(host) => {
            let _task = hide_task();
            host.block_on_lock(try_lock);
        }
    }
}

pub struct RawMutex(parking_lot::RawMutex);

// SAFETY: each method locks or unlocks the inner mutex, and `Host::block_on_lock` returns only after
// `try_lock` has succeeded.
unsafe impl lock_api::RawMutex for RawMutex {
    const INIT: RawMutex = RawMutex(parking_lot::RawMutex::INIT);

    type GuardMarker = lock_api::GuardNoSend;

    #[inline]
    fn lock(&self) {
        if !self.0.try_lock() {
            wait(&|| self.0.try_lock(), &|| self.0.lock());
        }
    }

    #[inline]
    fn try_lock(&self) -> bool {
        self.0.try_lock()
    }

    #[inline]
    unsafe fn unlock(&self) {
        // SAFETY: the caller holds the lock.
        unsafe { self.0.unlock() }
    }
}

// SAFETY: as above. In a simulation the holder cannot run meanwhile, so a wait would not help.
unsafe impl lock_api::RawMutexTimed for RawMutex {
    type Duration = Duration;
    type Instant = Instant;

    fn try_lock_for(&self, time: Duration) -> bool {
        self.0.try_lock_for(if simulated().is_some() { Duration::ZERO } else { time })
    }

    fn try_lock_until(&self, end: Instant) -> bool {
        self.try_lock_for(end.saturating_duration_since(Instant::now()))
    }
}

pub struct RawRwLock(parking_lot::RawRwLock);

// SAFETY: as for `RawMutex`.
unsafe impl lock_api::RawRwLock for RawRwLock {
    const INIT: RawRwLock = RawRwLock(parking_lot::RawRwLock::INIT);

    type GuardMarker = lock_api::GuardNoSend;

    #[inline]
    fn lock_shared(&self) {
        if !self.0.try_lock_shared() {
            wait(&|| self.0.try_lock_shared(), &|| self.0.lock_shared());
        }
    }

    #[inline]
    fn try_lock_shared(&self) -> bool {
        self.0.try_lock_shared()
    }

    #[inline]
    unsafe fn unlock_shared(&self) {
        // SAFETY: the caller holds a shared lock.
        unsafe { self.0.unlock_shared() }
    }

    #[inline]
    fn lock_exclusive(&self) {
        if !self.0.try_lock_exclusive() {
            wait(&|| self.0.try_lock_exclusive(), &|| self.0.lock_exclusive());
        }
    }

    #[inline]
    fn try_lock_exclusive(&self) -> bool {
        self.0.try_lock_exclusive()
    }

    #[inline]
    unsafe fn unlock_exclusive(&self) {
        // SAFETY: the caller holds the exclusive lock.
        unsafe { self.0.unlock_exclusive() }
    }
}
