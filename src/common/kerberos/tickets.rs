//! Keeps a client's ticket-granting ticket valid. All calls block.
//!
//! A thread replaces the ticket before its end, because the KDC does not renew an expired one. So a
//! login waits for a new ticket only if there is no valid one.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};

use parking_lot::Mutex;

use crate::krb5::TicketCache;
use crate::library::library;
use crate::{Identity, KerberosError};

/// The part of its lifetime after which a ticket is replaced.
const FRESH: f64 = 0.8;
/// The shortest time between two attempts, which protects the KDC from reconnecting clients.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// The steady clock stops while a machine sleeps, and tickets do not.
const MAX_PAUSE: Duration = Duration::from_secs(60);

pub(crate) struct Ticket {
    pub(crate) cache: TicketCache,
    /// Whether a broker has accepted a login with it.
    pub(crate) was_accepted: AtomicBool,
    /// Whether a login has failed with it. A new cache has no outdated service tickets.
    pub(crate) has_failed: AtomicBool,
}

struct Attempt {
    at: Instant,
    result: Result<Arc<Ticket>, KerberosError>,
}

pub(crate) struct Tickets {
    pub(crate) identity: Identity,
    /// The first owner of the cache. A later `kinit` as another user does not change the client.
    owner: OnceLock<String>,
    last: Mutex<Option<Attempt>>,
    /// Dropping it ends the thread.
    renewer: OnceLock<mpsc::Sender<()>>,
}

impl Ticket {
    fn new(cache: TicketCache) -> Arc<Ticket> {
        Arc::new(Ticket { cache, was_accepted: false.into(), has_failed: false.into() })
    }

    fn renew_at(&self) -> SystemTime {
        let TicketCache { start, end, .. } = self.cache;
        start + end.duration_since(start).unwrap_or_default().mul_f64(FRESH)
    }
}

impl Tickets {
    pub(crate) fn new(identity: Identity) -> Tickets {
        Tickets {
            identity,
            owner: OnceLock::new(),
            last: Mutex::new(None),
            renewer: OnceLock::new(),
        }
    }

    pub(crate) fn current(self: &Arc<Self>) -> Result<Arc<Ticket>, KerberosError> {
        library()?;
        let mut last = self.last.lock();
        let mut valid = None;
        if let Some(Attempt { at, result }) = &*last {
            valid = result.clone().ok().filter(|it| SystemTime::now() < it.cache.end);
            let is_good = valid.as_ref().is_some_and(|it| !it.has_failed.load(Relaxed));
            if is_good || at.elapsed() < MIN_PAUSE {
                return result.clone();
            }
        }
        let next = match &valid {
            Some(old) if old.cache.is_renewable && self.identity.keytab.is_none() => {
                old.cache.renew().or_else(|_| self.fetch())
            }
            _ => self.fetch(),
        };
        let result = next.map(Ticket::new).or_else(|cause| {
            // The old ticket is gone if another user's `kinit` has overwritten its cache.
            let valid = valid.filter(|_| !cause.is_other_owner());
            valid.inspect(|ticket| ticket.has_failed.store(false, Relaxed)).ok_or(cause)
        });
        *last = Some(Attempt { at: Instant::now(), result: result.clone() });
        if result.is_ok() {
            self.renewer.get_or_init(|| self.start_renewer());
        }
        result
    }

    fn fetch(&self) -> Result<TicketCache, KerberosError> {
        let Some(keytab) = &self.identity.keytab else { return self.read_cache() };
        match keytab.open(|name| TicketCache::from_keytab(name, &keytab.principal)) {
            Err(cause) if self.identity.uses_cache => self.read_cache().or(Err(cause)),
            fetched => fetched,
        }
    }

    fn read_cache(&self) -> Result<TicketCache, KerberosError> {
        let principal = self.owner.get().or(self.identity.principal.as_ref());
        let cache = TicketCache::read(self.identity.cache.as_deref(), principal.map(|it| &**it))
            .map_err(|cause| KerberosError::NoTicket(cause.into()))?;
        if cache.end <= SystemTime::now() {
            return Err(KerberosError::Expired { principal: cache.principal, cache: cache.name });
        }
        self.owner.get_or_init(|| cache.principal.clone());
        Ok(cache)
    }

    fn start_renewer(self: &Arc<Self>) -> mpsc::Sender<()> {
        let (tickets, (sender, dropped)) = (Arc::downgrade(self), mpsc::channel());
        let renew = move || {
            let mut pause = MIN_PAUSE;
            while dropped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout)
                && let Some(tickets) = tickets.upgrade()
            {
                pause = tickets.renew_if_due().unwrap_or_default().clamp(MIN_PAUSE, MAX_PAUSE);
            }
        };
        if let Err(cause) = std::thread::Builder::new().name("klog-kerberos".into()).spawn(renew) {
            tracing::warn!("cannot start the thread that renews Kerberos tickets: {cause}");
        }
        sender
    }

    /// Returns the time until the next check, if the ticket has stayed and is valid.
    fn renew_if_due(&self) -> Option<Duration> {
        let old = self.last.lock().as_ref()?.result.clone().ok()?;
        let now = SystemTime::now();
        let left = old.cache.end.duration_since(now).ok()?;
        if let Ok(fresh_for) = old.renew_at().duration_since(now) {
            return Some(fresh_for);
        }
        let next = match self.fetch() {
            Ok(next) if next.end > old.cache.end => Ok(next),
            _ if old.cache.is_renewable => old.cache.renew(),
            // Only the user's `kinit` can help.
            Ok(_) | Err(KerberosError::Expired { .. }) => return Some(left / 4),
            Err(cause) => Err(cause),
        };
        match next {
            Ok(next) => {
                tracing::debug!("renewed the Kerberos ticket of {}", next.principal);
                *self.last.lock() =
                    Some(Attempt { at: Instant::now(), result: Ok(Ticket::new(next)) });
                None
            }
            Err(cause) => {
                let (principal, seconds) = (&old.cache.principal, left.as_secs());
                tracing::warn!(
                    "cannot renew the Kerberos ticket of {principal}, which expires in {seconds} s: {cause}; retrying"
                );
                Some(left / 4)
            }
        }
    }
}
