//! Client quotas (KIP-13, KIP-124, KIP-599): measures what clients use, and pauses those that exceed
//! their quota.
//!
//! A response leaves at once and names the pause. During the pause, the broker serves no request of the
//! connection ([`Throttle`]). Without quotas, a request only looks at one flag.

mod connections;
mod forwarded;
mod request;
mod throttle;

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::ArcSwap;
use bytestring::ByteString;
use tokio::sync::watch;

pub(crate) use self::connections::{Admission, ConnectionRates};
pub use self::request::RequestQuota;
pub(crate) use self::throttle::Throttle;
pub use self::throttle::time_polls;

use klog_base::{Counter, HashMap};
use klog_config::BrokerConfig;
use klog_image::Image;
use klog_os::steady_ms;
use klog_os::sync::Mutex;
use klog_quota::{QuotaKey, QuotaLimits, SampledRate, TokenBucket, Windows};

/// With this many clients, those that have used nothing lately are forgotten.
const SWEEP_AT: usize = 1024;

/// The quotas of this broker's clients.
#[derive(Debug)]
pub struct ClientQuotas {
    /// Whether there are quotas for users or client ids.
    is_active: AtomicBool,
    limits: ArcSwap<QuotaLimits>,
    /// Counts the changes of the quotas.
    changes: watch::Sender<u64>,
    /// The metadata that the limits are from.
    seen: Mutex<Arc<Image>>,
    used: Mutex<UsedByClients>,
    windows: Windows,
    mutation_windows: Windows,
    pauses: [Pauses; QuotaKey::ALL.len()],
}

/// The clients that share a limit, and the quota.
type Sharing = (QuotaKey, Option<ByteString>, Option<ByteString>);

#[derive(Debug)]
struct UsedByClients {
    by_client: HashMap<Sharing, Arc<Mutex<Used>>>,
    sweep_at: usize,
}

/// The use of the clients that share a limit.
#[derive(Debug, Default)]
struct Used {
    rate: SampledRate,
    /// For changes of topics.
    bucket: TokenBucket,
}

/// The pauses because of one quota.
#[derive(Debug, Default)]
pub struct Pauses {
    pub count: Counter,
    pub total_ms: Counter,
}

impl Pauses {
    fn add(&self, pause_ms: i64) {
        self.count.bump();
        self.total_ms.add(pause_ms.unsigned_abs());
    }
}

impl ClientQuotas {
    pub fn new(config: &BrokerConfig) -> Arc<ClientQuotas> {
        let quotas = &config.quotas;
        Arc::new(ClientQuotas {
            is_active: AtomicBool::new(false),
            limits: ArcSwap::default(),
            changes: watch::channel(0).0,
            seen: Mutex::default(),
            used: Mutex::new(UsedByClients { by_client: HashMap::default(), sweep_at: SWEEP_AT }),
            windows: Windows::new(quotas.windows, quotas.window_seconds),
            mutation_windows: Windows::new(
                quotas.controller_windows,
                quotas.controller_window_seconds,
            ),
            pauses: Default::default(),
        })
    }

    /// Whether a client may have a quota.
    pub fn is_active(&self) -> bool {
        self.is_active.load(Ordering::Relaxed)
    }

    /// Applies the quotas of the newest metadata. Ends the pauses if they have changed.
    pub fn refresh(&self, newest: impl FnOnce() -> Arc<Image>) {
        let mut seen = self.seen.lock();
        let image = newest();
        let is_same = image.has_quotas_of(&seen);
        *seen = image;
        if !is_same {
            let limits = seen.quota_limits();
            self.is_active.store(limits.has_clients(), Ordering::Relaxed);
            self.limits.store(Arc::new(limits));
            self.changes.send_modify(|count| *count += 1);
        }
    }

    /// The pauses because of a quota.
    pub fn pauses(&self, key: QuotaKey) -> &Pauses {
        &self.pauses[key as usize]
    }

    /// The most new connections per second from an address.
    pub(crate) fn connections_of(&self, address: IpAddr) -> Option<f64> {
        self.limits.load().of_address(address)
    }

    fn used_by(&self, sharing: Sharing) -> Arc<Mutex<Used>> {
        let mut used = self.used.lock();
        if used.by_client.len() >= used.sweep_at {
            let now_ms = steady_ms();
            used.by_client.retain(|(key, ..), used| {
                Arc::strong_count(used) > 1 || !self.is_unused(*key, &mut used.lock(), now_ms)
            });
            used.sweep_at = SWEEP_AT.max(2 * used.by_client.len());
        }
        used.by_client.entry(sharing).or_default().clone()
    }

    fn is_unused(&self, key: QuotaKey, used: &mut Used, now_ms: i64) -> bool {
        match key {
            QuotaKey::ControllerMutationRate => used.bucket.is_unused(now_ms),
            _ => used.rate.is_unused(now_ms, self.windows),
        }
    }
}

/// The metadata with one quota, for tests.
#[cfg(test)]
fn image_with(
    entity_type: &'static str,
    name: Option<&str>,
    key: QuotaKey,
    value: f64,
) -> Arc<Image> {
    use klog_image::MetadataRecord;
    use klog_image::records::security::{ClientQuotaRecord, EntityData};

    let entity_name = name.map(Into::into);
    let entity = EntityData { entity_type: entity_type.into(), entity_name, ..Default::default() };
    let (entity, key) = (vec![entity], key.name().into());
    let quota = ClientQuotaRecord { entity, key, value, ..Default::default() };
    let mut image = Image::default();
    image.replay(&MetadataRecord::from(quota)).expect("a valid record");
    Arc::new(image)
}
