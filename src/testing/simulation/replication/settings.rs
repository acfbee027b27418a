//! The settings of a run, and the protections that it may lack.

use std::sync::Arc;

use klog_config::TopicConfig;
use klog_os::sim::Rng;

/// A protection that a negative control switches off. Only tests do that.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sabotage {
    /// The controller elects replicas that are not in sync.
    ElectAnyone,
    /// The controller does not notice restarts, and leaders do not know broker epochs.
    IgnoreRestarts,
    /// Followers do not truncate where their log has parted from the leader's.
    IgnoreDivergence,
    /// Leaders count records as replicated once they are sent.
    CountSentRecords,
    /// Leaders commit records although too few replicas are in sync.
    IgnoreMinIsr,
    /// Leaders acknowledge records that are not committed.
    AcknowledgeEarly,
    /// A new process forgets the high watermark and takes the end of its log.
    TrustTheWholeLog,
    /// Producers use a new producer id for each retry.
    RetryWithoutIdentity,
    /// Consumers of committed records ignore the list of aborted transactions.
    ShowAborted,
    /// A replica from before the start leads without a comparison.
    TrustCopies,
    /// The network does not heal.
    StayBroken,
}

#[derive(Clone, Debug)]
pub struct Settings {
    pub brokers: i32,
    pub replicas: usize,
    pub min_isr: i32,
    pub topic: Arc<TopicConfig>,
    /// A killed process whose machine still runs has lost no data, and may tell the controller so.
    pub claims_data_after_kill: bool,
    /// The power may fail.
    pub power_cuts: bool,
    /// The operator may allow unclean elections.
    pub unclean_elections: bool,
    /// One disk may be replaced or restored. Each committed record has two copies then.
    pub loses_a_disk: bool,
    pub max_lag_ms: i64,
    pub sabotage: Option<Sabotage>,
}

impl Settings {
    /// Draws the settings of a run with all protections.
    pub fn random(seed: u64) -> Settings {
        let mut rng = Rng::new(seed ^ 0x5e77);
        let compact = seed % 4 == 3;
        let topic = TopicConfig {
            segment_bytes: rng.pick(&[2000, 5000, 50_000]),
            index_interval_bytes: rng.pick(&[64, 1000]),
            retention_bytes: if compact { -1 } else { rng.pick(&[-1, -1, 10_000]) },
            retention_ms: -1,
            delete: !compact,
            compact,
            min_cleanable_dirty_ratio: 0.0,
            file_delete_delay_ms: 100,
            flush_messages: rng.pick(&[i64::MAX, i64::MAX, 1]),
            min_insync_replicas: rng.pick(&[1, 2]),
            ..TopicConfig::default()
        };
        let settings = Settings {
            brokers: rng.pick(&[3, 4, 5]),
            replicas: 3,
            min_isr: topic.min_insync_replicas,
            topic: Arc::new(topic),
            claims_data_after_kill: rng.chance(700),
            power_cuts: rng.chance(600),
            unclean_elections: rng.chance(200),
            max_lag_ms: rng.pick(&[100, 500]),
            loses_a_disk: false,
            sabotage: None,
        };
        let has_copies =
            settings.min_isr > 1 && !settings.power_cuts && !settings.unclean_elections;
        Settings { loses_a_disk: has_copies, ..settings }
    }
}
