//! Finds out, without a socket, whether a node's own listeners would accept the node as it connects to
//! others. Nodes with the same settings accept each other only then.

use super::authentication::sasl_listeners;
use super::listener_tls::{SecuredListener, advertised_host};
use super::node_links::NodeLinks;
use klog_auth::{Principal, SaslMechanism};
use klog_config::{BrokerConfig, Listener, Topology};
use klog_net::Security;

/// The reason why nodes with these settings cannot work together.
#[derive(Debug, thiserror::Error)]
#[error("listener {listener} would refuse the nodes of this cluster: {cause}")]
pub struct SelfRefusal {
    listener: String,
    cause: String,
}

/// Returns the warnings. Blocks.
///
/// # Errors
/// The first listener whose handshake or login fails.
pub fn check(
    config: &BrokerConfig,
    secured: &[SecuredListener],
) -> Result<Vec<String>, SelfRefusal> {
    let is_alone = config.topology() == Topology::Standalone;
    // Loading the configuration has checked these settings.
    let Some(links) = NodeLinks::new(config).ok().filter(|_| !is_alone) else {
        return Ok(Vec::new());
    };
    let of_brokers =
        config.listeners.iter().find(|it| Some(&it.name) == config.inter_broker_listener.as_ref());
    let of_controllers = config
        .controller_sockets
        .iter()
        .find(|it| Some(&it.name) == config.controller_listeners.first());
    let mut warnings = Vec::new();
    for (listener, link, is_for_controllers) in
        [(of_brokers, &links.brokers, false), (of_controllers, &links.controllers, true)]
    {
        let Some(listener) = listener else { continue };
        let refusal = |cause| SelfRefusal { listener: listener.name.clone(), cause };
        let principal = connect(config, secured, listener, &link.security).map_err(refusal)?;
        let lacks_rights =
            |own: &Principal| config.checks_acls && !config.super_users.contains(&own.to_string());
        match principal.filter(lacks_rights) {
            // The controllers have to agree before they can read any ACL.
            Some(own) if is_for_controllers => return Err(refusal(format!("super.users lacks {own}"))),
            Some(own) => warnings.push(format!(
                "super.users lacks {own}: on listener {}, brokers replicate only with an ACL for cluster-action", listener.name
            )),
            None => {}
        }
    }
    Ok(warnings)
}

/// The node's principal on its own listener; `None` if only a token's issuer knows it.
fn connect(
    config: &BrokerConfig,
    secured: &[SecuredListener],
    listener: &Listener,
    security: &Security,
) -> Result<Option<Principal>, String> {
    let own_tls = secured.iter().find(|it| it.name == listener.name);
    let certified = match own_tls.zip(security.tls.as_ref()) {
        Some((own, client)) => own.tls.rehearse(client, &advertised_host(config, listener))?,
        None => Principal::ANONYMOUS,
    };
    if security.sasl.is_none() && security.kerberos.is_none() {
        return Ok(security.oauth.is_none().then_some(certified));
    }
    let all = sasl_listeners(config).unwrap_or_default();
    let Some((_, sasl)) = all.iter().find(|(name, _)| **name == *listener.name) else {
        return Ok(None);
    };
    let Some(login) = &security.sasl else {
        let lacking = "nodes log in with GSSAPI, which sasl.enabled.mechanisms lacks";
        let user = sasl.kerberos.as_ref().ok_or(lacking)?.own_user();
        return Ok(Some(Principal::user(user.map_err(|cause| cause.to_string())?)));
    };
    let (mechanism, user) = (login.mechanism, &login.username);
    if !sasl.mechanisms.contains(&mechanism) {
        return Err(format!("nodes log in with {mechanism}, which sasl.enabled.mechanisms lacks"));
    }
    let password = sasl.plain_users.get(user).map(|password| password.expose());
    if mechanism == SaslMechanism::Plain && password != Some(login.password.expose()) {
        return Err(format!(
            "nodes log in as {user}, but sasl.jaas.config has no user_{user} with their password"
        ));
    }
    Ok(Some(Principal::user(user.as_str())))
}
