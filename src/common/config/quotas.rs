//! The keys of quotas: how their rates are measured, and the limits of new connections.

use std::collections::BTreeMap;

use super::key_table::filled_by_rows;
use super::prefix;
use super::value::{InvalidValue, number};

const CONNECTION_RATE: &str = "max.connection.creation.rate";

filled_by_rows! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub struct QuotaConfig {
        /// `quota.window.num`.
        pub windows: i64,
        /// `quota.window.size.seconds`.
        pub window_seconds: i64,
        /// `controller.quota.window.num`.
        pub controller_windows: i64,
        /// `controller.quota.window.size.seconds`.
        pub controller_window_seconds: i64,
        /// `max.connection.creation.rate`. Java's `Integer.MAX_VALUE` means no limit.
        pub connection_rate: i64,
        /// The same for single listeners, by name in lower case.
        pub listener_connection_rates: BTreeMap<String, i64>,
    }
}

impl Default for QuotaConfig {
    fn default() -> QuotaConfig {
        super::BrokerConfig::default().quotas
    }
}

impl QuotaConfig {
    /// Sets the limit of a listener. `None` for another key.
    pub(super) fn set_of_listener(
        &mut self,
        name: &str,
        value: &str,
    ) -> Option<Result<(), InvalidValue>> {
        let (listener, _) = prefix::split(name).filter(|(_, key)| *key == CONNECTION_RATE)?;
        Some(number(value, 0, i32::MAX.into()).map(|rate| {
            self.listener_connection_rates.insert(listener.to_ascii_lowercase(), rate);
        }))
    }
}
