//! The quotas of throttled replication, which all connections between brokers share.

use std::time::Duration;

use klog_config::BrokerConfig;
use klog_os::steady_ms;
use klog_os::sync::Mutex;
use klog_replica::ReplicationQuota;

/// The quotas of a broker.
#[derive(Debug)]
pub struct ReplicationQuotas {
    /// For the partitions that this broker sends as their leader.
    pub leader: SharedQuota,
    /// For the partitions that this broker fetches as a follower.
    pub follower: SharedQuota,
}

#[derive(Debug)]
pub struct SharedQuota {
    quota: Mutex<ReplicationQuota>,
}

impl ReplicationQuotas {
    pub fn new(config: &BrokerConfig) -> ReplicationQuotas {
        let quota = || {
            let windows = config.replication_quota_windows;
            let quota = ReplicationQuota::new(windows, config.replication_quota_window_seconds);
            SharedQuota { quota: Mutex::new(quota) }
        };
        ReplicationQuotas { leader: quota(), follower: quota() }
    }

    /// Takes the limits of a new configuration.
    pub fn set_limits(&self, config: &BrokerConfig) {
        self.leader.quota.lock().set_limit(config.leader_throttled_rate);
        self.follower.quota.lock().set_limit(config.follower_throttled_rate);
    }
}

impl SharedQuota {
    /// Counts replicated bytes.
    pub fn record(&self, bytes: usize) {
        self.quota.lock().record(bytes as u64, steady_ms());
    }

    /// How long throttled replicas have to wait; `None` while the rate is within the limit.
    pub fn wait(&self) -> Option<Duration> {
        let wait_ms = self.quota.lock().wait_ms(steady_ms())?;
        Some(Duration::from_millis(wait_ms.unsigned_abs()))
    }
}
