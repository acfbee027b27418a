//! `listeners` and `advertised.listeners`.

use std::fmt;

use super::security_protocol::SecurityProtocol;
use super::value::{InvalidValue, list};
use klog_base::host_port;

/// A listener, written as `NAME://host:port`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listener {
    /// The name in upper case: Kafka ignores the case.
    pub name: String,
    /// The host; empty for all addresses.
    pub host: String,
    /// The port; 0 for any free port.
    pub port: u16,
}

impl Listener {
    /// Makes a listener without encryption and authentication.
    pub fn plaintext(host: &str, port: u16) -> Listener {
        Listener { name: "PLAINTEXT".into(), host: host.into(), port }
    }

    /// Parses `host:port`, `[v6]:port` or `NAME://host:port`.
    ///
    /// # Errors
    /// A description of the valid forms.
    pub fn parse(text: &str) -> Result<Listener, InvalidValue> {
        let (name, address) = text.split_once("://").unwrap_or(("PLAINTEXT", text));
        let shape = || format!("{text:?} must look like PLAINTEXT://host:port");
        let (host, port) = klog_base::split_host_port(address).ok_or_else(shape)?;
        Ok(Listener { name: name.trim().to_ascii_uppercase(), host: host.into(), port })
    }

    /// Parses listeners separated by commas.
    ///
    /// # Errors
    /// A description of the valid forms.
    pub fn parse_all(text: &str) -> Result<Vec<Listener>, InvalidValue> {
        let listeners: Vec<Listener> =
            list(text).iter().map(|one| Listener::parse(one)).collect::<Result<_, _>>()?;
        if listeners.is_empty() { Err("must name a listener".into()) } else { Ok(listeners) }
    }

    /// The listener's protocol, from `listener.security.protocol.map` or else from its name. `None` if
    /// neither says it.
    pub fn protocol(&self, map: &[(String, SecurityProtocol)]) -> Option<SecurityProtocol> {
        let mapped = map.iter().find(|(name, _)| *name == self.name);
        mapped.map_or_else(|| SecurityProtocol::parse(&self.name), |(_, protocol)| Some(*protocol))
    }

    /// Whether only this machine can reach the listener.
    pub fn is_local(&self) -> bool {
        let octets: Vec<&str> = self.host.split('.').collect();
        let loopback_v4 = octets.len() == 4
            && octets[0] == "127"
            && octets.iter().all(|octet| octet.parse::<u8>().is_ok());
        matches!(self.host.as_str(), "localhost" | "::1") || loopback_v4
    }

    /// Formats the address as `host:port`, with brackets around an IPv6 address.
    pub fn address(&self) -> String {
        host_port(&self.host, self.port)
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", self.name, self.address())
    }
}
