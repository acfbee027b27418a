//! The settings of the schema registry: its address, and the listener whose security it has.

use super::broker::BrokerConfig;
use super::listener::Listener;
use super::security_protocol::SecurityProtocol;

const ADDRESS: &str = "klog.schema.registry.listener";
const MODEL: &str = "klog.schema.registry.security.listener";

pub(super) fn topic(value: &str) -> Result<String, String> {
    match klog_base::TopicName::new(value.trim()).map_err(|error| error.to_string())? {
        name if name.is_internal() => Err(format!("the brokers manage {name}")),
        name => Ok(name.to_string()),
    }
}

impl BrokerConfig {
    /// The listener whose certificate and logins the registry has.
    pub fn registry_model(&self) -> Option<&Listener> {
        let wanted = self.registry_security_listener.as_ref();
        self.listeners.iter().find(|listener| wanted.is_none_or(|name| *name == listener.name))
    }

    /// # Errors
    /// A key, and why its value is refused.
    pub(super) fn check_registry(&self) -> Result<(), (&'static str, String)> {
        let Some(address) = &self.registry_listener else { return Ok(()) };
        if !cfg!(feature = "schemas") {
            return Err((ADDRESS, "this klog was built without the feature `schemas`".to_owned()));
        }
        let model = match (self.registry_model(), &self.registry_security_listener) {
            (Some(model), _) => model,
            (None, Some(name)) => return Err((MODEL, format!("no listener has the name {name}"))),
            // A controller without a broker serves no registry.
            (None, None) => return Ok(()),
        };
        let has_tls = self.protocol_of(model).is_some_and(SecurityProtocol::has_tls);
        let fault = match (self.authenticates(model), has_tls) {
            _ if self.allow_anonymous || address.is_local() => return Ok(()),
            (true, true) => return Ok(()),
            (true, false) => "send their passwords in clear text",
            (false, _) => "connect without authentication",
        };
        let message = format!(
            "{} lets other machines {fault}; use 127.0.0.1, name a listener with TLS and logins in \
             {MODEL}, or set klog.allow.anonymous.listeners=true to accept that",
            address.address()
        );
        Err((ADDRESS, message))
    }
}
