//! The settings of the metrics page: its certificate, and the token that it asks for.

use std::path::PathBuf;

use super::broker::BrokerConfig;
use super::listener::Listener;
use super::security_protocol::SecurityProtocol;
use super::value::InvalidValue;
use klog_base::Secret;

const KEYSTORE: &str = "klog.metrics.ssl.keystore.location";
const OF_LISTENER: &str = "klog.metrics.ssl.listener";
const TOKEN: &str = "klog.metrics.token";
const TOKEN_FILE: &str = "klog.metrics.token.file";

/// Encryption and authentication of the metrics page.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct MetricsSecurity {
    /// `klog.metrics.ssl.listener`: the listener whose certificate the page has too.
    pub certificate_of: Option<String>,
    /// `klog.metrics.ssl.keystore.location`.
    pub keystore: Option<PathBuf>,
    /// `klog.metrics.ssl.keystore.password`.
    pub keystore_password: Option<Secret>,
    /// `klog.metrics.ssl.key.password`.
    pub key_password: Option<Secret>,
    /// `klog.metrics.token`.
    pub token: Option<Secret>,
    /// `klog.metrics.token.file`.
    pub token_file: Option<PathBuf>,
}

impl MetricsSecurity {
    /// Whether the page is only for clients with TLS.
    pub fn has_tls(&self) -> bool {
        self.certificate_of.is_some() || self.keystore.is_some()
    }

    /// Whether clients need a token to read the metrics.
    pub fn has_token(&self) -> bool {
        self.token.is_some() || self.token_file.is_some()
    }
}

pub(super) fn metrics_listener(value: &str) -> Result<Option<Listener>, InvalidValue> {
    match value.trim() {
        "" => Ok(None),
        address => {
            let listener = Listener::parse(address).ok().filter(|_| !address.contains("://"));
            listener.map(Some).ok_or_else(|| format!("{address:?} must look like host:port"))
        }
    }
}

pub(super) fn secret(value: &str) -> Option<Secret> {
    Some(value.trim()).filter(|value| !value.is_empty()).map(Secret::new)
}

/// The text of a secret in places that show the configuration.
pub(super) fn hidden(secret: Option<&Secret>) -> &'static str {
    if secret.is_some() { "(hidden)" } else { "" }
}

pub(super) fn path(value: &str) -> Option<PathBuf> {
    Some(value.trim()).filter(|value| !value.is_empty()).map(PathBuf::from)
}

pub(super) fn path_text(path: Option<&PathBuf>) -> String {
    path.map_or(String::new(), |path| path.display().to_string())
}

impl BrokerConfig {
    /// Checks the settings of the metrics page.
    ///
    /// # Errors
    /// A key, and why its value is refused.
    pub(super) fn check_metrics(&self) -> Result<(), (&'static str, String)> {
        let Some(address) = &self.metrics_listener else { return Ok(()) };
        let security = &self.metrics_security;
        if security.token.is_some() && security.token_file.is_some() {
            return Err((TOKEN, format!("{TOKEN_FILE} is set too; remove one of them")));
        }
        if let Some(name) = &security.certificate_of {
            if security.keystore.is_some() {
                return Err((OF_LISTENER, format!("{KEYSTORE} is set too; remove one of them")));
            }
            let mut all = self.listeners.iter().chain(&self.controller_sockets);
            let has_tls = |listener: &Listener| {
                self.protocol_of(listener).is_some_and(SecurityProtocol::has_tls)
            };
            if !all.any(|listener| listener.name == *name && has_tls(listener)) {
                return Err((OF_LISTENER, format!("no listener with TLS has the name {name}")));
            }
        }
        if self.allow_anonymous || address.is_local() {
            return Ok(());
        }
        let accept = "set klog.allow.anonymous.listeners=true to accept that";
        let at = address.address();
        let message = match (security.has_token(), security.has_tls()) {
            (true, true) => return Ok(()),
            (false, _) => format!(
                "{at} lets other machines connect without authentication; use 127.0.0.1, set {TOKEN_FILE}, or {accept}"
            ),
            (true, false) => format!(
                "{at} lets other machines send their token in clear text; set {KEYSTORE} or {OF_LISTENER}, or {accept}"
            ),
        };
        Err(("klog.metrics.listener", message))
    }

    /// The settings of a metrics page that does not exist.
    pub(super) fn metrics_warnings(&self) -> Option<String> {
        let is_unused = self.metrics_listener.is_none()
            && (self.metrics_security.has_token() || self.metrics_security.has_tls());
        is_unused.then(|| {
            "the keys klog.metrics.ssl.* and klog.metrics.token* have no effect without klog.metrics.listener".into()
        })
    }
}

#[cfg(test)]
mod tests {
    use crate::{BrokerConfig, Loaded, parse_properties};

    const OPEN: &str = "klog.metrics.listener=0.0.0.0:9644\n";
    const TLS: &str = "klog.metrics.ssl.keystore.location=/a.pem\n";
    const TOKEN: &str = "klog.metrics.token.file=/token\n";

    fn load(text: &str) -> Result<Loaded, String> {
        BrokerConfig::load(&parse_properties(text)).map_err(|errors| errors[0].to_string())
    }

    #[test]
    fn page_for_other_machines_needs_tls_and_a_token() {
        load(&[OPEN, TLS, TOKEN].concat()).expect("it is safe");
        for (text, named) in [
            (
                [OPEN, TLS, ""].concat(),
                "without authentication; use 127.0.0.1, set klog.metrics.token.file",
            ),
            ([OPEN, TOKEN, ""].concat(), "in clear text; set klog.metrics.ssl.keystore.location"),
        ] {
            let refused = load(&text).expect_err(&text);
            assert!(refused.contains(named), "{refused}");
            load(&format!("{text}klog.allow.anonymous.listeners=true")).expect("it is allowed");
            load(&text.replace("0.0.0.0", "127.0.0.1")).expect("it is local");
        }
    }

    #[test]
    fn certificate_of_a_listener_needs_one_with_tls() {
        let text = "listeners=PLAINTEXT://127.0.0.1:1,Tls://127.0.0.1:2\nssl.keystore.location=/a.pem\n\
            listener.security.protocol.map=PLAINTEXT:PLAINTEXT,TLS:SSL\nklog.metrics.listener=127.0.0.1:3\n";
        let of = |name: &str| load(&format!("{text}klog.metrics.ssl.listener={name}\n"));
        let config = of("tls").expect("the listener has TLS").config;
        assert_eq!(config.metrics_security.certificate_of.as_deref(), Some("TLS"));
        for name in ["PLAINTEXT", "OTHER"] {
            let refused = of(name).expect_err(name);
            assert!(
                refused.contains(&format!("no listener with TLS has the name {name}")),
                "{refused}"
            );
        }
        let both = load(&format!("{text}{TLS}klog.metrics.ssl.listener=tls\n"));
        assert!(both.expect_err("both").contains("remove one of them"));
    }

    #[test]
    fn token_is_never_shown() {
        let text = "klog.metrics.token=hunter2\nklog.metrics.ssl.key.password=hunter2\n";
        let loaded = load(text).expect("it is valid");
        assert!(loaded.warnings[0].contains("without klog.metrics.listener"), "{loaded:?}");
        assert!(!format!("{loaded:?}").contains("hunter2"));
        assert_eq!(loaded.config.get("klog.metrics.token").as_deref(), Some("(hidden)"));
        assert_eq!(loaded.config.get("klog.metrics.ssl.key.password").as_deref(), Some("(hidden)"));
        let both = load(&format!("{text}{TOKEN}klog.metrics.listener=127.0.0.1:1\n"));
        let both = both.expect_err("both");
        assert!(both.contains("remove one of them") && !both.contains("hunter2"), "{both}");
    }
}
