//! A resource of a server, such as memory or threads, of which each user gets only a part.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use klog_base::HashMap;
use klog_os::sync::Mutex;

pub struct Budget {
    total: Arc<Semaphore>,
    per_user: u32,
    users: Mutex<HashMap<String, Arc<Semaphore>>>,
}

/// Units of a [`Budget`], given back when dropped.
pub struct Reservation([OwnedSemaphorePermit; 2]);

impl Budget {
    pub fn new(total: usize, per_user: u32) -> Budget {
        Budget { total: Arc::new(Semaphore::new(total)), per_user, users: Mutex::default() }
    }

    /// Waits for units. A demand above a user's part takes that whole part.
    pub async fn reserve(&self, user: &str, units: usize) -> Reservation {
        let units = self.capped(units);
        // In this order, a user's backlog waits in its own queue.
        let own = self.part_of(user).acquire_many_owned(units).await;
        let shared = self.total.clone().acquire_many_owned(units).await;
        Reservation([own, shared].map(|permit| permit.expect("the semaphores are never closed")))
    }

    /// As [`Budget::reserve`]; `None` instead of a wait.
    pub fn try_reserve(&self, user: &str, units: usize) -> Option<Reservation> {
        let take = |from: Arc<Semaphore>| from.try_acquire_many_owned(self.capped(units)).ok();
        Some(Reservation([take(self.part_of(user))?, take(self.total.clone())?]))
    }

    /// Whether a reservation is enough for a demand.
    pub fn covers(&self, reserved: &Reservation, units: usize) -> bool {
        reserved.0[0].num_permits() >= self.capped(units) as usize
    }

    fn capped(&self, units: usize) -> u32 {
        units.min(self.per_user as usize) as u32
    }

    fn part_of(&self, user: &str) -> Arc<Semaphore> {
        let mut users = self.users.lock();
        if !users.contains_key(user) {
            users.retain(|_, part| Arc::strong_count(part) > 1);
        }
        let new = || Arc::new(Semaphore::new(self.per_user as usize));
        users.entry(user.to_owned()).or_insert_with(new).clone()
    }
}
