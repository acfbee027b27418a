//! The default addresses of a node, and the settings of its listeners.

use klog_config::Entry;

use crate::joining::Settings;

/// The address that a node advertises by default.
pub(crate) const HOST: &str = "127.0.0.1";
/// The host on which such a node listens for clients: 127.0.0.1 and ::1.
pub(crate) const LOOPBACK: &str = "localhost";
pub(crate) const PORT: u16 = 9092;
/// From the port for clients to the one for controllers.
const CONTROLLER_PORTS: u16 = 1000;

/// The address for clients has no port, or one that is too high.
#[derive(Debug, thiserror::Error)]
#[error("no port for other nodes follows from {clients}")]
pub struct NoControllerPort {
    pub clients: String,
}

/// Turns `HOST` or `HOST:PORT` into `HOST:PORT`.
pub fn with_default_port(text: &str) -> String {
    let has_port = text.contains(':') && !text.ends_with(']');
    if has_port { text.to_owned() } else { format!("{text}:{PORT}") }
}

/// The settings that make a node reachable for others, with the addresses for clients and for
/// controllers.
pub(crate) fn listeners(clients: &str, controllers: &str) -> Settings {
    vec![
        ("listeners", format!("PLAINTEXT://{clients},CONTROLLER://{controllers}")),
        ("controller.listener.names", "CONTROLLER".into()),
        ("inter.broker.listener.name", "PLAINTEXT".into()),
        ("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".into()),
    ]
}

/// Like [`listeners`], for a node whose operator has chosen no host for clients.
pub(crate) fn loopback_listeners(port: u16, controllers: &str) -> Settings {
    let mut settings = listeners(&format!("{LOOPBACK}:{port}"), controllers);
    settings.push(("advertised.listeners", format!("PLAINTEXT://{HOST}:{port}")));
    settings
}

/// The address for controllers that belongs to one for clients.
///
/// # Errors
/// There is no such port.
pub fn controller_address(clients: &str) -> Result<String, NoControllerPort> {
    let parts = clients.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse().ok()?)));
    let address = parts.and_then(|(host, port): (&str, u16)| {
        let port = if port == 0 { 0 } else { port.checked_add(CONTROLLER_PORTS)? };
        Some(format!("{host}:{port}"))
    });
    address.ok_or_else(|| NoControllerPort { clients: clients.to_owned() })
}

/// The listeners of a node that is broker and controller. An address that is `None` gets its
/// default. `configured` are the operator's own settings.
///
/// # Errors
/// The default for controllers does not exist.
pub fn own_listeners(
    clients: Option<&str>,
    controllers: Option<&str>,
    configured: &[Entry],
) -> Result<Settings, NoControllerPort> {
    let controllers = match controllers {
        Some(controllers) => controllers.to_owned(),
        None => controller_address(clients.unwrap_or(&with_default_port(HOST)))?,
    };
    let is_advertised = configured.iter().any(|entry| entry.key == "advertised.listeners");
    Ok(match clients {
        Some(clients) => listeners(clients, &controllers),
        None if is_advertised => listeners(&with_default_port(LOOPBACK), &controllers),
        None => loopback_listeners(PORT, &controllers),
    })
}

/// The listeners of a node that is only a broker.
pub fn broker_listeners(clients: &str) -> Settings {
    vec![
        ("listeners", format!("PLAINTEXT://{clients}")),
        ("controller.listener.names", "CONTROLLER".into()),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controller_port_is_a_thousand_higher_unless_free() {
        assert_eq!(controller_address("[::1]:9092").unwrap(), "[::1]:10092");
        assert_eq!(controller_address("node1:0").unwrap(), "node1:0");
        assert!(controller_address("node1:65000").is_err());
    }
}
