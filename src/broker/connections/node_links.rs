//! How this node connects to the others of its cluster: with TLS and a login, as their listeners want it.

use std::sync::Arc;
use std::time::Duration;

use super::authentication::{
    Problem, jaas_key, kerberos_identity, listener_login, mechanism, node_tokens,
};
use super::listener_tls::tls_settings;
use klog_auth::{GSSAPI, SaslCredentials, SaslMechanism};
use klog_config::{BrokerConfig, ConfigError, SecurityProtocol, Topology};
use klog_kerberos::Initiator;
use klog_net::{ConnectionSettings, Security, Tls};

/// Nodes notice soon that the network works again.
const LOST_AFTER: Duration = Duration::from_secs(3);

/// The settings of connections to other nodes. A node uses the certificate and the login of its own
/// listener with the same name.
#[derive(Clone, Debug)]
pub struct NodeLinks {
    /// To the listener `inter.broker.listener.name`.
    pub brokers: ConnectionSettings,
    /// To the first listener of `controller.listener.names`.
    pub controllers: ConnectionSettings,
}

impl NodeLinks {
    /// # Errors
    /// A setting is missing or not valid. The message contains no password.
    pub fn new(config: &BrokerConfig) -> Result<NodeLinks, ConfigError> {
        let failed = |(key, message): Problem| {
            let origin = config.source(&key);
            ConfigError { key, origin, message }
        };
        let plain = ConnectionSettings {
            client_id: config.node_id.to_string().into(),
            lost_after: Some(LOST_AFTER),
            ..ConnectionSettings::default()
        };
        if config.topology() == Topology::Standalone {
            return Ok(NodeLinks { brokers: plain.clone(), controllers: plain });
        }
        let of = |listener: Option<(&str, SecurityProtocol)>, mechanism_key: &str| {
            let security = match listener {
                Some((name, protocol)) => security(config, name, protocol, mechanism_key)?,
                None => Security::default(),
            };
            Ok(ConnectionSettings { security, ..plain.clone() })
        };
        let brokers = of(config.listener_of_brokers(), "sasl.mechanism.inter.broker.protocol");
        let controllers =
            of(config.listener_of_controllers(), "sasl.mechanism.controller.protocol");
        Ok(NodeLinks {
            brokers: brokers.map_err(failed)?,
            controllers: controllers.map_err(failed)?,
        })
    }
}

fn security(
    config: &BrokerConfig,
    listener: &str,
    protocol: SecurityProtocol,
    mechanism_key: &str,
) -> Result<Security, Problem> {
    let mut security = Security::default();
    if protocol.has_tls() {
        let mut settings = tls_settings(config, listener)
            .map_err(|cause| ("ssl.keystore.location".to_owned(), cause.to_string()))?;
        let checked = config.security.text(listener, "ssl.endpoint.identification.algorithm");
        settings.verify_hostname = !checked.is_empty();
        security.tls = Some(Tls::new(settings));
    }
    if protocol.has_sasl() {
        let name = config.security.text(listener, mechanism_key);
        if name == GSSAPI {
            let identity = kerberos_identity(&config.security, listener)?;
            security.kerberos = Some(Arc::new(Initiator::new(identity)));
            return Ok(security);
        }
        let used = mechanism(name).map_err(|message| (mechanism_key.to_owned(), message))?;
        if used == SaslMechanism::OAuthBearer {
            security.oauth = Some(node_tokens(&config.security, listener)?);
            return Ok(security);
        }
        let is_for_controllers = config.controller_listeners.iter().any(|it| it == listener);
        if is_for_controllers && used != SaslMechanism::Plain {
            let message = format!(
                "{used} has its users in the metadata, on which the controllers have to agree first; use PLAIN or client certificates"
            );
            return Err((mechanism_key.to_owned(), message));
        }
        security.sasl = Some(login(config, listener, used)?);
    }
    Ok(security)
}

/// The node's own login, from the JAAS line of the listener with the same name.
fn login(
    config: &BrokerConfig,
    listener: &str,
    mechanism: SaslMechanism,
) -> Result<SaslCredentials, Problem> {
    let (name, module) = (mechanism.name(), mechanism.login_module());
    let key = jaas_key(listener, name);
    let Some(found) = listener_login(&config.security, listener, name, module)? else {
        return Err((key, "is missing: the nodes log in to each other with it".into()));
    };
    match (found.option("username"), found.option("password")) {
        (Some(user), Some(password)) => {
            Ok(SaslCredentials::new(mechanism, user.expose(), password.expose()))
        }
        _ => Err((key, "needs username=\"…\" and password=\"…\" for this node's own login".into())),
    }
}
