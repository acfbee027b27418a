//! Tells whether a host is this machine.

use klog_os::{is_own_address, resolve};

/// Whether a host is this machine. `None` for an unknown name.
pub async fn is_local_host(host: &str) -> Option<bool> {
    Some(resolve(host, 0).await.ok()?.into_iter().any(is_own_address))
}
