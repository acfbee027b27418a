//! Reads `klog.proxy` and `klog.address.map` for connections to registries, buckets and controllers.

use klog_client::{ClientConfig, Dialer, Error, Role};

use crate::exit::usage;

/// Whether the property changes where connections go.
pub fn is_property(name: &str) -> bool {
    name == "klog.proxy" || name == "klog.address.map"
}

/// The dialer that `entries` describe. Other properties have no effect.
///
/// # Errors
/// A usage error for an invalid value.
pub fn dialer(entries: &[(String, String)]) -> anyhow::Result<Dialer> {
    let own = Vec::from_iter(entries.iter().filter(|(name, _)| is_property(name)).cloned());
    let config = ClientConfig::from_properties(Role::Admin, &own);
    Ok(config.map_err(|problems| usage(Error::from(problems).to_string()))?.security.dialer)
}
