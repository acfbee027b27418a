//! Rate limits for log lines that clients can cause.

use std::hash::Hash;
use std::time::Duration;

use klog_base::HashMap;
use klog_os::Instant;
use klog_os::sync::Mutex;

const WINDOW: Duration = Duration::from_secs(1);
const LINES_PER_WINDOW: u32 = 10;
/// The clients with a limit of their own. A client takes about 100 bytes.
const MAX_CLIENTS: usize = 1000;

/// Allows 10 lines per second, and counts the suppressed ones.
#[derive(Debug, Default)]
pub struct LogRateLimiter(Mutex<Window>);

#[derive(Debug, Default)]
struct Window {
    start: Option<Instant>,
    lines: u32,
    suppressed: u64,
}

impl Window {
    fn is_over(&self, now: Instant) -> bool {
        self.start.is_none_or(|start| now.duration_since(start) >= WINDOW)
    }

    fn allow(&mut self, now: Instant) -> Option<Option<u64>> {
        if self.is_over(now) {
            (self.start, self.lines) = (Some(now), 0);
        }
        if self.lines == LINES_PER_WINDOW {
            self.suppressed += 1;
            return None;
        }
        self.lines += 1;
        Some(Some(std::mem::take(&mut self.suppressed)).filter(|suppressed| *suppressed > 0))
    }
}

impl LogRateLimiter {
    /// Returns `None` if a line must not be logged now. Otherwise returns the number of lines that
    /// were suppressed since the last one, or `Some(None)` if there were none.
    pub fn allow(&self) -> Option<Option<u64>> {
        self.0.lock().allow(Instant::now())
    }
}

/// A [`LogRateLimiter`] for each client, so that a noisy one hides no other. Clients beyond the
/// first thousand of a second share one.
#[derive(Debug)]
pub struct ClientLogLimiter<K> {
    clients: Mutex<HashMap<K, Window>>,
    others: LogRateLimiter,
}

impl<K> Default for ClientLogLimiter<K> {
    fn default() -> ClientLogLimiter<K> {
        ClientLogLimiter { clients: Mutex::default(), others: LogRateLimiter::default() }
    }
}

impl<K: Clone + Eq + Hash> ClientLogLimiter<K> {
    /// As [`LogRateLimiter::allow`], for a line about this client.
    pub fn allow(&self, client: &K) -> Option<Option<u64>> {
        self.allow_at(client, Instant::now())
    }

    fn allow_at(&self, client: &K, now: Instant) -> Option<Option<u64>> {
        let mut clients = self.clients.lock();
        if let Some(window) = clients.get_mut(client) {
            return window.allow(now);
        }
        if clients.len() >= MAX_CLIENTS {
            clients.retain(|_, window| !window.is_over(now));
        }
        match clients.len() < MAX_CLIENTS {
            true => clients.entry(client.clone()).or_default().allow(now),
            false => self.others.0.lock().allow(now),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suppressed_lines_are_counted_in_the_next_one() {
        let mut window = Window::default();
        let start = Instant::now();
        let allowed = (0..1000).filter(|_| window.allow(start) == Some(None)).count();
        assert_eq!(allowed, LINES_PER_WINDOW as usize);
        assert_eq!(window.allow(start + WINDOW), Some(Some(990)));
        assert_eq!(window.allow(start + WINDOW), Some(None));
    }

    #[test]
    fn noisy_client_hides_no_other_and_memory_is_bounded() {
        let limiter = ClientLogLimiter::default();
        let start = Instant::now();
        let lines = |client: usize, count: usize, at: Instant| {
            (0..count).filter(|_| limiter.allow_at(&client, at).is_some()).count()
        };
        assert_eq!(lines(0, 1000, start), 10);
        assert_eq!(lines(1, 1, start), 1, "a quiet client beside a noisy one");
        let more: usize = (0..5000).map(|client| lines(client, 1, start)).sum();
        assert_eq!(more, MAX_CLIENTS - 1 + LINES_PER_WINDOW as usize);
        assert_eq!(limiter.clients.lock().len(), MAX_CLIENTS);
        assert_eq!(lines(5001, 1, start + WINDOW), 1, "the noisy ones are forgotten");
        assert_eq!(limiter.clients.lock().len(), 1);
    }
}
