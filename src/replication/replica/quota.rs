//! The quota of throttled replication (KIP-73).

use klog_quota::{SampledRate, Windows};

/// Compares the rate of the last seconds with a limit.
///
/// As in Kafka, the rate is an average over `replication.quota.window.num` windows, or since the
/// first byte if that is later. A first burst is paid for by a longer pause.
#[derive(Debug)]
pub struct ReplicationQuota {
    /// In bytes per second.
    limit: u64,
    windows: Windows,
    rate: SampledRate,
}

impl ReplicationQuota {
    /// A quota without a limit.
    pub fn new(windows: i64, window_seconds: i64) -> ReplicationQuota {
        let windows = Windows::new(windows, window_seconds);
        ReplicationQuota { limit: u64::MAX, windows, rate: SampledRate::default() }
    }

    /// Sets the limit in bytes per second.
    pub fn set_limit(&mut self, bytes_per_second: u64) {
        self.limit = bytes_per_second;
    }

    /// Counts replicated bytes. `now_ms` is a steady clock.
    pub fn record(&mut self, bytes: u64, now_ms: i64) {
        self.rate.record(bytes as f64, now_ms, self.windows);
    }

    /// How long throttled replicas have to wait, in ms; `None` while the rate is within the limit.
    /// The rate may still be above the limit then.
    pub fn wait_ms(&mut self, now_ms: i64) -> Option<i64> {
        let (bytes, oldest) = self.rate.used(now_ms, self.windows)?;
        let elapsed_ms = (now_ms - oldest.start).max(self.windows.length_ms);
        let bytes_ms = u128::from(bytes as u64) * 1000;
        let limit = u128::from(self.limit);
        if bytes_ms <= limit * u128::from(elapsed_ms.unsigned_abs()) {
            return None;
        }
        let expires_at = oldest.end.saturating_add(self.windows.total_ms());
        let within_limit_at = match limit {
            0 => i64::MAX,
            _ => {
                let needed_ms = i64::try_from(bytes_ms.div_ceil(limit)).unwrap_or(i64::MAX);
                oldest.start.saturating_add(needed_ms)
            }
        };
        Some(within_limit_at.min(expires_at) - now_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quota(limit: u64) -> ReplicationQuota {
        let mut quota = ReplicationQuota::new(11, 1);
        quota.set_limit(limit);
        quota
    }

    #[test]
    fn burst_is_paid_for_by_a_pause() {
        let mut quota = quota(1000);
        assert_eq!(quota.wait_ms(5), None);
        quota.record(4000, 5);
        assert_eq!(quota.wait_ms(5), Some(4000));
        assert_eq!(quota.wait_ms(4004), Some(1));
        assert_eq!(quota.wait_ms(4005), None);
    }

    #[test]
    fn quota_without_a_limit_never_waits() {
        let mut quota = ReplicationQuota::new(11, 1);
        quota.record(u64::MAX, 0);
        quota.record(u64::MAX, 0);
        assert_eq!(quota.wait_ms(0), None);
    }

    #[test]
    fn raised_limit_ends_the_pause() {
        let mut quota = quota(0);
        quota.record(4000, 0);
        assert_eq!(quota.wait_ms(0), Some(11_000), "until the sample expires");
        quota.set_limit(4000);
        assert_eq!(quota.wait_ms(0), None);
    }

    #[test]
    fn old_traffic_does_not_count() {
        let mut quota = quota(1000);
        quota.record(1, 0);
        quota.record(12_000, 10_500);
        assert_eq!(quota.wait_ms(10_500), Some(500), "the first sample expires then");
        assert_eq!(quota.wait_ms(11_000), Some(10_500), "the second sample expires then");
        assert_eq!(quota.wait_ms(21_500), None);
    }

    /// Takes a chunk whenever the quota allows it, like a follower.
    #[test]
    fn long_transfer_has_the_rate_of_the_limit() {
        for chunk in [1_000, 300_000, 1 << 20] {
            let mut quota = quota(1_000_000);
            let (mut now_ms, mut sent) = (0, 0);
            while now_ms < 60_000 {
                match quota.wait_ms(now_ms) {
                    Some(wait_ms) => {
                        assert!(wait_ms > 0);
                        now_ms += wait_ms;
                    }
                    None => {
                        quota.record(chunk, now_ms);
                        sent += chunk;
                    }
                }
            }
            let rate = sent / 60;
            assert!((950_000..1_100_000).contains(&rate), "{rate} bytes/s in chunks of {chunk}");
        }
    }
}
