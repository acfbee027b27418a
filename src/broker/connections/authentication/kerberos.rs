//! Reads the Kerberos settings of a listener: for its clients, and for the node's own logins.

use super::settings::{Problem, jaas_key, listener_login};
use klog_auth::{GSSAPI, LoginModule};
use klog_config::SecurityConfig;
use klog_kerberos::{Acceptor, Identity, LocalNameRules};

const RULES: &str = "sasl.kerberos.principal.to.local.rules";

/// # Errors
/// The JAAS login is missing or not valid.
pub(crate) fn kerberos_identity(
    config: &SecurityConfig,
    listener: &str,
) -> Result<Identity, Problem> {
    let login = listener_login(config, listener, GSSAPI, LoginModule::Kerberos)?;
    let property =
        |key: &str| Some(config.of_mechanism(listener, GSSAPI, key)?.expose().to_owned());
    login
        .and_then(|login| Identity::new(Some(&login), &property))
        .ok_or_else(|| no_keytab(listener))
}

pub(super) fn acceptor(config: &SecurityConfig, listener: &str) -> Result<Acceptor, Problem> {
    let rules = LocalNameRules::parse(config.text_of_mechanism(listener, GSSAPI, RULES));
    let rules = rules.map_err(|message| (RULES.to_owned(), message))?;
    Acceptor::new(kerberos_identity(config, listener)?, rules)
        .map_err(|cause| (jaas_key(listener, GSSAPI), cause.to_string()))?
        .ok_or_else(|| no_keytab(listener))
}

fn no_keytab(listener: &str) -> Problem {
    let message = "GSSAPI (Kerberos), the default mechanism, needs com.sun.security.auth.module.Krb5LoginModule required \
        useKeyTab=true keyTab=\"FILE\" principal=\"kafka/HOST@REALM\"; or choose PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER \
        in sasl.enabled.mechanisms, and between nodes in sasl.mechanism.inter.broker.protocol and sasl.mechanism.controller.protocol";
    (jaas_key(listener, GSSAPI), message.to_owned())
}
