//! TLS of the broker's listeners: from the configuration to loaded certificates, and their renewal.

use std::path::PathBuf;
use std::sync::Arc;

use super::endpoints::controller_host;
use klog_auth::PrincipalRules;
use klog_base::{Millis, utc_time};
use klog_config::{BrokerConfig, Listener as Address, SecurityProtocol};
use klog_net::{
    ClientAuth, ListenerTls, ListenerTlsSettings, SecurityError, TlsSettings, TlsSource, TlsVersion,
};

/// Certificates that expire sooner are reported once a day.
const WARNING_DAYS: f64 = 30.0;

/// The name of the metrics page among the listeners with TLS. Kafka's listeners are in upper case.
pub const METRICS: &str = "metrics";

/// A listener whose TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
#[error("listener {listener} cannot use TLS")]
pub struct ListenerTlsError {
    pub listener: String,
    pub source: SecurityError,
}

/// A listener with TLS.
#[derive(Clone, Debug)]
pub struct SecuredListener {
    pub name: String,
    pub tls: Arc<ListenerTls>,
}

/// Loads the certificates of all listeners with TLS, and that of the metrics page. Blocks.
///
/// # Errors
/// The first listener whose files or settings are not usable.
pub fn load(config: &BrokerConfig, now: Millis) -> Result<Vec<SecuredListener>, ListenerTlsError> {
    let all = config.listeners.iter().chain(&config.controller_sockets);
    let with_tls = all.filter_map(|listener| {
        let protocol = config.protocol_of(listener).filter(|protocol| protocol.has_tls())?;
        Some((listener, protocol))
    });
    let load = |name: &str, settings: Result<ListenerTlsSettings, SecurityError>| {
        let tls = settings.and_then(|settings| ListenerTls::load(settings, now));
        let failed = |source| ListenerTlsError { listener: name.to_owned(), source };
        let secured =
            SecuredListener { name: name.to_owned(), tls: Arc::new(tls.map_err(failed)?) };
        secured.warn_of_expiry(now);
        Ok(secured)
    };
    let mut loaded = Vec::new();
    for (listener, protocol) in with_tls {
        let secured = load(&listener.name, settings(config, &listener.name, protocol))?;
        secured.warn_of_other_names(config, listener);
        loaded.push(secured);
    }
    if config.metrics_listener.is_some() && config.metrics_security.has_tls() {
        loaded.push(load(METRICS, metrics_settings(config))?);
    }
    Ok(loaded)
}

/// Browsers, Prometheus and health checks need no certificates.
fn metrics_settings(config: &BrokerConfig) -> Result<ListenerTlsSettings, SecurityError> {
    let own = &config.metrics_security;
    let like = own.certificate_of.as_deref().unwrap_or_default();
    let mut settings = settings(config, like, SecurityProtocol::SaslSsl)?;
    settings.client_auth = ClientAuth::None;
    settings.common.trusted.clear();
    if let Some(keystore) = &own.keystore {
        settings.common.identity = vec![TlsSource::Path(keystore.clone())];
        settings.common.identity_password.clone_from(&own.keystore_password);
        settings.common.key_password.clone_from(&own.key_password);
    }
    Ok(settings)
}

/// The certificates, trusted CAs and versions that a listener and connections to it use.
///
/// # Errors
/// An unknown version of TLS.
pub fn tls_settings(config: &BrokerConfig, listener: &str) -> Result<TlsSettings, SecurityError> {
    let security = &config.security;
    let secret = |key: &str| security.of_listener(listener, key).cloned();
    let file = |key: &str| secret(key).map(|path| TlsSource::Path(PathBuf::from(path.expose())));
    let text = |key: &str| secret(key).map(TlsSource::Pem);
    let list = |key: &str| -> Vec<String> {
        let items = security.text(listener, key).split(',').map(str::trim);
        items.filter(|item| !item.is_empty()).map(str::to_owned).collect()
    };
    let version = |name: &String| match name.as_str() {
        "TLSv1.2" => Ok(TlsVersion::V1_2),
        "TLSv1.3" => Ok(TlsVersion::V1_3),
        name => Err(SecurityError::Settings(format!(
            "ssl.enabled.protocols: klog has no {name}, but TLSv1.2 and TLSv1.3"
        ))),
    };
    let trusted = file("ssl.truststore.location").or_else(|| text("ssl.truststore.certificates"));
    let mut tls = TlsSettings::default();
    tls.identity = match file("ssl.keystore.location") {
        Some(keystore) => vec![keystore],
        None => {
            let parts = [text("ssl.keystore.key"), text("ssl.keystore.certificate.chain")];
            parts.into_iter().flatten().collect()
        }
    };
    tls.identity_password = secret("ssl.keystore.password");
    tls.key_password = secret("ssl.key.password");
    tls.trusted = trusted.into_iter().collect();
    tls.trusted_password = secret("ssl.truststore.password");
    tls.versions = list("ssl.enabled.protocols").iter().map(version).collect::<Result<_, _>>()?;
    tls.cipher_suites = list("ssl.cipher.suites");
    Ok(tls)
}

fn settings(
    config: &BrokerConfig,
    listener: &str,
    protocol: SecurityProtocol,
) -> Result<ListenerTlsSettings, SecurityError> {
    let (common, security) = (tls_settings(config, listener)?, &config.security);
    let is_true = |key: &str| security.text(listener, key).eq_ignore_ascii_case("true");
    let rules = PrincipalRules::parse(security.text(listener, "ssl.principal.mapping.rules"));
    let rules = rules
        .map_err(|why| SecurityError::Settings(format!("ssl.principal.mapping.rules: {why}")))?;
    Ok(ListenerTlsSettings {
        common,
        client_auth: match security.client_auth(listener, protocol) {
            "required" => ClientAuth::Required,
            "requested" => ClientAuth::Requested,
            _ => ClientAuth::None,
        },
        // With SASL, the login decides who the client is.
        principals: (!protocol.has_sasl()).then_some(rules),
        allow_other_subject: is_true("ssl.allow.dn.changes"),
        allow_fewer_names: is_true("ssl.allow.san.changes"),
    })
}

/// The host under which clients and other nodes know a listener.
pub fn advertised_host(config: &BrokerConfig, listener: &Address) -> String {
    if config.controller_listeners.contains(&listener.name) {
        return controller_host(config, listener).to_owned();
    }
    let advertised = match &*config.advertised_listeners {
        [only] if config.listeners.len() == 1 => only,
        all => all.iter().find(|it| it.name == listener.name).unwrap_or(listener),
    };
    advertised.host.clone()
}

impl SecuredListener {
    /// Clients refuse a certificate without the name that they connect to.
    fn warn_of_other_names(&self, config: &BrokerConfig, listener: &Address) {
        let certificate = self.tls.certificate();
        let host = advertised_host(config, listener);
        if !certificate.is_for(&host) {
            tracing::warn!(
                listener = self.name,
                "clients connect to {host}, but the certificate is for {}: they will refuse it, unless they do not check names",
                if certificate.names.is_empty() {
                    "no name".into()
                } else {
                    certificate.names.join(", ")
                }
            );
        }
    }

    /// Uses renewed certificates for new connections.
    pub fn reload(&self, now: Millis) {
        let SecuredListener { name, tls } = self;
        match tls.reload(now) {
            Ok(false) => {}
            Ok(true) => {
                let certificate = tls.certificate();
                tracing::info!(
                    listener = name,
                    "new connections use the changed certificates: that of {} is valid until {}",
                    certificate.subject,
                    utc_time(certificate.valid_until)
                );
            }
            Err(cause) => tracing::error!(
                listener = name,
                "{cause}; the listener continues with the certificates from before"
            ),
        }
    }

    pub fn warn_of_expiry(&self, now: Millis) {
        let certificate = self.tls.certificate();
        let days = certificate.days_left(now);
        if days < WARNING_DAYS {
            tracing::warn!(
                listener = self.name,
                "the certificate of {} expires in {days:.0} days, at {}; klog notices by itself when its file is replaced",
                certificate.subject,
                utc_time(certificate.valid_until)
            );
        }
    }
}
