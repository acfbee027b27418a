//! A rate limit per client, for requests that cost the broker lasting memory.

use std::hash::Hash;
use std::time::Duration;

use klog_base::HashMap;
use klog_os::Instant;
use klog_os::sync::Mutex;

/// With this many clients, those without a wait are removed.
const SWEEP_AT: usize = 1024;

/// A token bucket per client (GCRA). The more a client exceeds its rate, the longer its next request
/// has to wait.
#[derive(Debug)]
pub struct ClientRateLimiter<K> {
    interval: Duration,
    burst: Duration,
    /// The time of each client's next token, by the long-term rate.
    next_token: Mutex<HashMap<K, Instant>>,
}

impl<K: Eq + Hash> ClientRateLimiter<K> {
    /// Allows each client `burst` requests at once, then `per_second`.
    pub fn new(per_second: u32, burst: u32) -> ClientRateLimiter<K> {
        let interval = Duration::from_secs(1) / per_second.max(1);
        ClientRateLimiter { interval, burst: interval * burst.max(1), next_token: Mutex::default() }
    }

    /// Takes a token for a request. Returns how long the request has to wait.
    pub fn take_token(&self, client: K) -> Duration {
        self.take_token_at(client, Instant::now())
    }

    fn take_token_at(&self, client: K, now: Instant) -> Duration {
        let mut next_token = self.next_token.lock();
        if next_token.len() >= SWEEP_AT {
            next_token.retain(|_, next| *next > now);
        }
        let next = next_token.entry(client).or_insert(now);
        *next = (*next).max(now) + self.interval;
        next.duration_since(now).saturating_sub(self.burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_beyond_the_burst_wait_for_tokens() {
        let limiter = ClientRateLimiter::new(10, 3);
        let start = Instant::now();
        let waits: Vec<u128> =
            (0..5).map(|_| limiter.take_token_at("one", start).as_millis()).collect();
        assert_eq!(waits, [0, 0, 0, 100, 200]);
        assert_eq!(limiter.take_token_at("other", start), Duration::ZERO, "another client");
        assert_eq!(limiter.take_token_at("one", start + Duration::from_secs(9)), Duration::ZERO);
    }
}
