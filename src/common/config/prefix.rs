//! Keys for a single listener: `listener.name.NAME.KEY` and `listener.name.NAME.MECHANISM.KEY`.

use super::broker::BrokerConfig;
use super::refused_keys::{self, Class, MissingFeature};

const PER_LISTENER: MissingFeature = MissingFeature {
    reason: "klog has no settings for single listeners",
    remedy: "set the key for all listeners, without listener.name.NAME",
};

/// Splits a key into listener and plain key; `None` if it is not for a listener.
pub(super) fn split(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix("listener.name.")?.split_once('.')
}

/// The class of a listener's key; `None` for an unknown key.
pub(super) fn class(name: &str) -> Option<Class> {
    if BrokerConfig::names().contains(&name) {
        return Some(Class::Refused(&PER_LISTENER));
    }
    refused_keys::class(name).or_else(|| {
        let (_mechanism, name) = name.split_once('.')?;
        refused_keys::class(name).filter(|_| name.starts_with("sasl."))
    })
}
