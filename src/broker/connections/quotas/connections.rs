//! Limits how fast clients open connections (KIP-612). The handshake is the most expensive thing that a
//! client can ask for before it has logged in.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use super::{ClientQuotas, SWEEP_AT};
use klog_base::{HashMap, millis};
use klog_config::BrokerConfig;
use klog_net::ListenerName;
use klog_os::steady_ms;
use klog_os::sync::Mutex;
use klog_quota::{QuotaKey, SampledRate, Windows};

/// The decision about a new connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Admission {
    Accepted,
    /// The listener accepts no other connection for this time.
    AcceptedBeforePause(Duration),
    /// Close the connection after this time: its address opens too many.
    Refused(Duration),
}

/// The new connections of the last windows.
#[derive(Debug)]
pub(crate) struct ConnectionRates {
    quotas: Arc<ClientQuotas>,
    windows: Windows,
    /// The listener between brokers, if there are others: the broker's limit does not apply to it.
    protected: Option<String>,
    rates: Mutex<Rates>,
}

#[derive(Debug, Default)]
struct Rates {
    /// `max.connection.creation.rate`; `None`: no limit.
    limit: Option<f64>,
    /// The same for single listeners, by name in lower case.
    of_listeners: HashMap<String, (f64, SampledRate)>,
    all: SampledRate,
    of_addresses: HashMap<IpAddr, SampledRate>,
}

impl ConnectionRates {
    pub(crate) fn new(config: &BrokerConfig, quotas: &Arc<ClientQuotas>) -> ConnectionRates {
        let protected = config.inter_broker_listener.clone();
        let rates = ConnectionRates {
            quotas: quotas.clone(),
            windows: quotas.windows,
            protected: protected.filter(|_| config.listeners.len() > 1),
            rates: Mutex::default(),
        };
        rates.set_limits(config);
        rates
    }

    /// Takes the limits of a new configuration.
    pub(crate) fn set_limits(&self, config: &BrokerConfig) {
        let (limit, of_listeners) =
            (config.quotas.connection_rate, &config.quotas.listener_connection_rates);
        let mut rates = self.rates.lock();
        rates.limit = (limit < i64::from(i32::MAX)).then_some(limit as f64);
        rates.of_listeners.retain(|name, _| of_listeners.contains_key(name));
        for (name, limit) in of_listeners {
            rates.of_listeners.entry(name.clone()).or_default().0 = *limit as f64;
        }
    }

    /// Counts a new connection.
    pub(crate) fn admit(&self, listener: &ListenerName, address: IpAddr) -> Admission {
        self.admit_at(listener, address, steady_ms())
    }

    fn admit_at(&self, listener: &ListenerName, address: IpAddr, now_ms: i64) -> Admission {
        let windows = self.windows;
        let pause_ms = |limit, rate: &mut SampledRate| {
            let pause_ms = rate.pause_ms(limit, now_ms, windows).min(windows.length_ms);
            (pause_ms > 0).then_some(pause_ms)
        };
        let noted = |pause_ms: i64| {
            self.quotas.pauses(QuotaKey::ConnectionCreationRate).add(pause_ms);
            millis(pause_ms)
        };
        let mut rates = self.rates.lock();
        if let Some(limit) = self.quotas.connections_of(address) {
            if rates.of_addresses.len() >= SWEEP_AT {
                rates.of_addresses.retain(|_, rate| !rate.is_unused(now_ms, windows));
            }
            let rate = rates.of_addresses.entry(address).or_default();
            if let Some(pause_ms) = pause_ms(limit, rate) {
                return Admission::Refused(noted(pause_ms));
            }
            rate.record(1.0, now_ms, windows);
        }
        let mut longest = None;
        if let Some(limit) = rates.limit
            && !self.protected.as_ref().is_some_and(|name| listener.is(name))
        {
            rates.all.record(1.0, now_ms, windows);
            longest = pause_ms(limit, &mut rates.all);
        }
        let own = rates.of_listeners.get_mut(&listener.as_str().to_ascii_lowercase());
        if let Some((limit, rate)) = own {
            rate.record(1.0, now_ms, windows);
            longest = longest.max(pause_ms(*limit, rate));
        }
        longest
            .map_or(Admission::Accepted, |pause_ms| Admission::AcceptedBeforePause(noted(pause_ms)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quotas::image_with;

    const IP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 7));

    fn rates(set: impl FnOnce(&mut BrokerConfig)) -> (ConnectionRates, Arc<ClientQuotas>) {
        let mut config = BrokerConfig::default();
        set(&mut config);
        let quotas = ClientQuotas::new(&config);
        (ConnectionRates::new(&config, &quotas), quotas)
    }

    #[test]
    fn listener_pauses_at_its_own_limit_and_at_the_brokers() {
        let (rates, _quotas) = rates(|config| {
            config.quotas.connection_rate = 5;
            config.quotas.listener_connection_rates.insert("external".into(), 1);
        });
        let admit = |name| rates.admit_at(&ListenerName::new(name), IP, 0);
        // All windows but one may be used at once.
        for _ in 0..10 {
            assert_eq!(admit("EXTERNAL"), Admission::Accepted);
        }
        let pause = |ms| Admission::AcceptedBeforePause(Duration::from_millis(ms));
        assert_eq!(admit("EXTERNAL"), pause(1000));
        for _ in 11..50 {
            assert_eq!(admit("PLAINTEXT"), Admission::Accepted);
        }
        assert_eq!(admit("PLAINTEXT"), pause(200));
        assert_eq!(admit("PLAINTEXT"), pause(400));
    }

    #[test]
    fn address_beyond_its_quota_is_refused() {
        let (rates, quotas) = rates(|_| {});
        let key = QuotaKey::ConnectionCreationRate;
        quotas.refresh(|| image_with("ip", Some(&IP.to_string()), key, 1.0));
        assert!(!quotas.is_active(), "requests have no quotas");
        let admit = |ip, now_ms| rates.admit_at(&ListenerName::new("PLAINTEXT"), ip, now_ms);
        for _ in 0..11 {
            assert_eq!(admit(IP, 0), Admission::Accepted);
        }
        let refused = Admission::Refused(Duration::from_millis(1000));
        assert_eq!((admit(IP, 0), admit(IP, 0)), (refused, refused), "refused ones do not count");
        assert_eq!(admit(IpAddr::from([10, 0, 0, 8]), 0), Admission::Accepted);
        assert_eq!(admit(IP, 11_000), Admission::Accepted);
    }
}
