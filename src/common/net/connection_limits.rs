//! Limits on the number of connections, in total and per client address.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klog_base::{Counter, HashMap};
use klog_os::sync::Mutex;

/// Counts connections and enforces their limits.
#[derive(Debug)]
pub struct ConnectionLimits {
    max: AtomicUsize,
    max_per_address: AtomicUsize,
    open: Mutex<OpenConnections>,
    accepted: Counter,
    rejected: Counter,
}

/// Numbers of connections at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ConnectionCounts {
    /// Open connections.
    pub open: usize,
    /// The limit for open connections.
    pub max: usize,
    /// Connections accepted so far.
    pub accepted: u64,
    /// Connections rejected so far, at one of the limits.
    pub rejected: u64,
}

#[derive(Debug, Default)]
struct OpenConnections {
    total: usize,
    by_address: HashMap<IpAddr, usize>,
}

/// The limit that a new connection would exceed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LimitReached {
    /// `max.connections`.
    #[error("all {0} connections are in use (max.connections, or the process's descriptor limit)")]
    Total(usize),
    /// `max.connections.per.ip`.
    #[error("all {0} connections of this client address are in use (max.connections.per.ip)")]
    Address(usize),
}

/// An accepted connection, counted as open until dropped.
#[derive(Debug)]
pub struct ConnectionPermit {
    limits: Arc<ConnectionLimits>,
    address: IpAddr,
}

impl ConnectionLimits {
    /// Allows `max` connections, and `max_per_address` from one client address.
    pub fn new(max: usize, max_per_address: usize) -> Arc<ConnectionLimits> {
        Arc::new(ConnectionLimits {
            max: AtomicUsize::new(max),
            max_per_address: AtomicUsize::new(max_per_address),
            open: Mutex::default(),
            accepted: Counter::default(),
            rejected: Counter::default(),
        })
    }

    /// Changes both limits. Connections beyond them stay open.
    pub fn set(&self, max: usize, max_per_address: usize) {
        self.max.store(max, Ordering::Relaxed);
        self.max_per_address.store(max_per_address, Ordering::Relaxed);
    }

    /// The numbers of open, accepted and rejected connections.
    pub fn counts(&self) -> ConnectionCounts {
        ConnectionCounts {
            open: self.open.lock().total,
            max: self.max.load(Ordering::Relaxed),
            accepted: self.accepted.get(),
            rejected: self.rejected.get(),
        }
    }

    /// Counts a new connection from `address`.
    ///
    /// # Errors
    /// The limit that the connection would exceed.
    pub fn accept(
        self: &Arc<ConnectionLimits>,
        address: IpAddr,
    ) -> Result<ConnectionPermit, LimitReached> {
        let accepted = self.try_accept(address);
        if accepted.is_ok() { &self.accepted } else { &self.rejected }.bump();
        accepted
    }

    fn try_accept(
        self: &Arc<ConnectionLimits>,
        address: IpAddr,
    ) -> Result<ConnectionPermit, LimitReached> {
        let mut open = self.open.lock();
        if open.total >= self.max.load(Ordering::Relaxed) {
            return Err(LimitReached::Total(open.total));
        }
        let of_address = open.by_address.entry(address).or_default();
        if *of_address >= self.max_per_address.load(Ordering::Relaxed) {
            return Err(LimitReached::Address(*of_address));
        }
        *of_address += 1;
        open.total += 1;
        Ok(ConnectionPermit { limits: self.clone(), address })
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut open = self.limits.open.lock();
        open.total -= 1;
        if let Some(of_address) = open.by_address.get_mut(&self.address) {
            *of_address -= 1;
            if *of_address == 0 {
                open.by_address.remove(&self.address);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_connection_makes_room_for_another() {
        let limits = ConnectionLimits::new(3, 2);
        let (one, two) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 2]));
        let first = limits.accept(one).unwrap();
        let _second = limits.accept(one).unwrap();
        assert_eq!(limits.accept(one).unwrap_err(), LimitReached::Address(2));
        let _third = limits.accept(two).unwrap();
        assert_eq!(limits.accept(two).unwrap_err(), LimitReached::Total(3));
        drop(first);
        assert!(limits.accept(one).is_ok());
    }

    #[test]
    fn changed_limit_applies_to_new_connections() {
        let limits = ConnectionLimits::new(1, 1);
        let (one, two) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 2]));
        let _first = limits.accept(one).unwrap();
        limits.set(2, 2);
        let _second = limits.accept(one).unwrap();
        limits.set(1, 2);
        assert_eq!(limits.accept(two).unwrap_err(), LimitReached::Total(2));
    }
}
