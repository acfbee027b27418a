//! A cache of objects with a limit in bytes. Each object is loaded once, however many readers want
//! it, and counts from the start of its load.
//!
//! An object that a reader is about to use is not evicted: with more readers than room, the others
//! wait. Otherwise they would evict each other's objects before the first use.

use std::sync::Arc;
use std::time::Duration;

use tokio::runtime::Handle;
use tokio::sync::watch;

use super::{Pending, RemoteError};
use klog_base::HashMap;
use klog_base::Order as _;
use klog_os::Instant;
use klog_os::sync::Mutex;

/// An object stays for this time after its last use.
const IN_USE: Duration = Duration::from_secs(2);
/// The pause between two loads of an object that fail.
const RETRY: Duration = Duration::from_millis(300);
const WAIT_FOR_ROOM: Duration = Duration::from_millis(20);
/// The memory of a slot beside its object.
const SLOT_BYTES: u64 = 1024;

type Loaded<V> = Option<Result<Arc<V>, RemoteError>>;

#[derive(Debug)]
struct Slot<V> {
    value: watch::Receiver<Loaded<V>>,
    bytes: u64,
    used_at: Instant,
    progress: Progress,
}

/// How far readers have come with an object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Progress {
    /// The object was loaded ahead, and no reader has reached it.
    Prefetched,
    Reached,
    /// A reader has read the object to its end.
    Spent,
}

impl<V> Slot<V> {
    fn is_needed(&self, now: Instant) -> bool {
        match &*self.value.borrow() {
            None => true,
            Some(loaded) => {
                loaded.is_ok() && self.progress != Progress::Spent && now < self.used_at + IN_USE
            }
        }
    }
}

#[derive(Debug)]
struct Slots<V> {
    by_key: HashMap<String, Slot<V>>,
    bytes: u64,
}

impl<V> Slots<V> {
    fn remove(&mut self, key: &str) {
        self.bytes -= self.by_key.remove(key).map_or(0, |slot| slot.bytes);
    }

    /// Evicts until `bytes` more fit into `limit`, unless needed objects would exceed `share` then.
    fn make_room(&mut self, bytes: u64, (share, limit): (u64, u64)) -> bool {
        if self.bytes.saturating_add(bytes) <= share {
            return true;
        }
        let now = Instant::now();
        let needed = self.by_key.values().filter(|slot| slot.is_needed(now));
        let needed: u64 = needed.map(|slot| slot.bytes).sum();
        if needed > 0 && needed.saturating_add(bytes) > share {
            return false;
        }
        if self.bytes.saturating_add(bytes) > limit {
            let spare = self.by_key.iter().filter(|(_, slot)| !slot.is_needed(now));
            let mut spare: Vec<_> = spare.map(|(key, slot)| (slot.used_at, key.clone())).collect();
            spare.order();
            // Some more, so that the next loads need no search.
            let target = limit - limit / 8;
            for (_, key) in spare {
                if self.bytes.saturating_add(bytes) > target {
                    self.remove(&key);
                }
            }
        }
        true
    }
}

#[derive(Debug)]
pub(crate) struct Cache<V> {
    slots: Arc<Mutex<Slots<V>>>,
    limit: u64,
    runtime: Handle,
}

impl<V: Send + Sync + 'static> Cache<V> {
    /// Loads run on `runtime`.
    pub(crate) fn new(limit: u64, runtime: Handle) -> Cache<V> {
        let slots = Arc::new(Mutex::new(Slots { by_key: HashMap::default(), bytes: 0 }));
        Cache { slots, limit, runtime }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.slots.lock().bytes
    }

    /// The object with this key and size. A cached one is ready at the first poll, on any thread.
    pub(crate) async fn get(
        &self,
        key: &str,
        bytes: u64,
        load: impl Fn() -> Pending<V>,
    ) -> Result<Arc<V>, RemoteError> {
        let value = loop {
            match self.begin(key, bytes, Progress::Reached, &load) {
                Some(value) => break value,
                None => drop(
                    klog_os::spawn_on(&self.runtime, async {
                        tokio::time::sleep(WAIT_FOR_ROOM).await
                    })
                    .await,
                ),
            }
        };
        loaded(value).await
    }

    /// Begins to load an object that a reader will probably want, if half of the cache is spare. This
    /// never waits for room, and keeps no object in the cache that a reader has left behind.
    pub(crate) fn prefetch(
        &self,
        key: &str,
        bytes: u64,
        load: impl Fn() -> Pending<V>,
    ) -> Prefetch<V> {
        Prefetch(self.begin(key, bytes, Progress::Prefetched, &load))
    }

    /// `None` unless the object is in the cache, or on its way.
    pub(crate) fn progress(&self, key: &str) -> Option<Progress> {
        self.slots.lock().by_key.get(key).map(|slot| slot.progress)
    }

    /// `None` if there is no room.
    fn begin(
        &self,
        key: &str,
        bytes: u64,
        progress: Progress,
        load: &impl Fn() -> Pending<V>,
    ) -> Option<watch::Receiver<Loaded<V>>> {
        let (mut slots, now) = (self.slots.lock(), Instant::now());
        if let Some(slot) = slots.by_key.get_mut(key) {
            let has_failed = matches!(*slot.value.borrow(), Some(Err(_)));
            if !has_failed && progress == Progress::Reached {
                (slot.used_at, slot.progress) = (now, progress);
            }
            if !has_failed || now < slot.used_at + RETRY {
                return Some(slot.value.clone());
            }
            slots.remove(key);
        }
        // The size comes from the bucket.
        let bytes = bytes.min(self.limit) + SLOT_BYTES;
        let share = if progress == Progress::Prefetched { self.limit / 2 } else { self.limit };
        if !slots.make_room(bytes, (share, self.limit)) {
            return None;
        }
        let (loaded, value) = watch::channel(None);
        slots.bytes += bytes;
        let slot = Slot { value: value.clone(), bytes, used_at: now, progress };
        slots.by_key.insert(key.to_owned(), slot);
        drop(slots);
        let (slots, key, load) = (self.slots.clone(), key.to_owned(), load());
        klog_os::spawn_on(&self.runtime, async move {
            let outcome = load.await.map(Arc::new);
            if let Some(slot) = slots.lock().by_key.get_mut(&key) {
                slot.used_at = Instant::now();
            }
            loaded.send_replace(Some(outcome));
        });
        Some(value)
    }

    /// Lets an object go as soon as its room is needed.
    pub(crate) fn release(&self, key: &str) {
        if let Some(slot) = self.slots.lock().by_key.get_mut(key) {
            slot.progress = Progress::Spent;
        }
    }

    /// Drops the objects that were not used for this time.
    pub(crate) fn expire(&self, idle: Duration) {
        let (slots, now) = (&mut *self.slots.lock(), Instant::now());
        slots.by_key.retain(|_, slot| slot.is_needed(now) || now < slot.used_at + idle);
        slots.bytes = slots.by_key.values().map(|slot| slot.bytes).sum();
    }
}

/// An object on its way.
pub(crate) struct Prefetch<V>(Option<watch::Receiver<Loaded<V>>>);

impl<V> Prefetch<V> {
    /// `None` if there was no room, or if the load failed.
    pub(crate) async fn loaded(self) -> Option<Arc<V>> {
        loaded(self.0?).await.ok()
    }
}

async fn loaded<V>(mut value: watch::Receiver<Loaded<V>>) -> Result<Arc<V>, RemoteError> {
    loop {
        if let Some(loaded) = value.borrow_and_update().clone() {
            return loaded;
        }
        value.changed().await.map_err(|_| RemoteError::Outdated)?;
    }
}
