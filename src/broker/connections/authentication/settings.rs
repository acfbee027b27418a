//! Reads the settings of listeners with SASL: mechanisms, accounts of PLAIN, limits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::kerberos::acceptor;
use super::token_issuer::TokenIssuer;
use klog_auth::{GSSAPI, JaasLogin, LoginModule, SaslMechanism, parse_jaas};
use klog_base::Secret;
use klog_config::{BrokerConfig, ConfigError, Listener, SecurityConfig, SecurityProtocol};
use klog_kerberos::{Acceptor, jaas_file_login};

const MECHANISMS: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const HANDLER: &str = "sasl.server.callback.handler.class";
/// Kafka's own handlers for OAUTHBEARER, which klog has built in.
const TOKEN_HANDLERS: [&str; 2] = [
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
];
/// The options of a JAAS line that define accounts.
const ACCOUNT: &str = "user_";

/// The settings of a listener with SASL.
#[derive(Debug)]
pub struct SaslSettings {
    /// `sasl.enabled.mechanisms`, without GSSAPI.
    pub mechanisms: Vec<SaslMechanism>,
    /// The keys and rules for GSSAPI, if it is enabled.
    pub kerberos: Option<Arc<Acceptor>>,
    /// The accounts of PLAIN: user and password.
    pub plain_users: BTreeMap<String, Secret>,
    /// The issuer of tokens for OAUTHBEARER.
    pub issuer: Option<Arc<TokenIssuer>>,
    /// `connections.max.reauth.ms` of each mechanism with such a limit.
    pub session_ms: Vec<(&'static str, i64)>,
    /// `sasl.server.max.receive.size`.
    pub max_receive_bytes: usize,
    /// `connection.failed.authentication.delay.ms`.
    pub failure_delay: Duration,
}

impl SaslSettings {
    /// The names of all enabled mechanisms.
    pub fn names(&self) -> Vec<&'static str> {
        let others = self.mechanisms.iter().map(|it| it.name());
        self.kerberos.iter().map(|_| GSSAPI).chain(others).collect()
    }

    /// The longest session after a login with this mechanism, in ms; 0 without a limit.
    pub fn session_ms(&self, mechanism: &str) -> i64 {
        let limit = self.session_ms.iter().find(|(limited, _)| *limited == mechanism);
        limit.map_or(0, |(_, ms)| *ms)
    }
}

/// The settings of each listener with SASL, by the listener's name.
pub type SaslListeners = Vec<(String, Arc<SaslSettings>)>;

/// Reads the settings of all listeners with SASL.
///
/// # Errors
/// Every problem. None contains a password.
pub fn sasl_listeners(config: &BrokerConfig) -> Result<SaslListeners, Vec<ConfigError>> {
    let (mut listeners, mut errors) = (Vec::new(), Vec::new());
    for listener in config.listeners.iter().chain(&config.controller_sockets) {
        let protocol = config.protocol_of(listener);
        let Some(protocol) = protocol.filter(|protocol| protocol.has_sasl()) else { continue };
        match read(config, listener, protocol) {
            Ok(settings) => listeners.push((listener.name.clone(), Arc::new(settings))),
            Err((key, message)) => {
                let origin = config.source(&key);
                errors.push(ConfigError { key, origin, message });
            }
        }
    }
    if errors.is_empty() { Ok(listeners) } else { Err(errors) }
}

/// A key with its problem.
pub(crate) type Problem = (String, String);

fn read(
    config: &BrokerConfig,
    listener: &Listener,
    protocol: SecurityProtocol,
) -> Result<SaslSettings, Problem> {
    let (name, security) = (&*listener.name, &config.security);
    let mut settings = SaslSettings {
        mechanisms: Vec::new(),
        plain_users: BTreeMap::new(),
        issuer: None,
        kerberos: None,
        session_ms: Vec::new(),
        max_receive_bytes: security.text(name, "sasl.server.max.receive.size").parse().unwrap_or(0),
        failure_delay: Duration::from_millis(
            security.text(name, "connection.failed.authentication.delay.ms").parse().unwrap_or(0),
        ),
    };
    for text in security.text(name, MECHANISMS).split(',').map(str::trim) {
        if text == GSSAPI {
            settings.kerberos = Some(Arc::new(acceptor(security, name)?));
            continue;
        }
        let mechanism = mechanism(text).map_err(|message| {
            (MECHANISMS.to_owned(), format!("listener {name} uses {protocol}, and {message}"))
        })?;
        if !settings.mechanisms.contains(&mechanism) {
            settings.mechanisms.push(mechanism);
        }
    }
    for mechanism in settings.mechanisms.iter().copied() {
        let key = jaas_key(name, mechanism.name());
        // Only PLAIN needs a login, so the others do not depend on a JAAS file.
        let read = if mechanism == SaslMechanism::Plain { listener_login } else { jaas_line };
        let login = read(security, name, mechanism.name(), mechanism.login_module())?;
        match mechanism {
            SaslMechanism::Plain => {
                let accounts = accounts(login).map_err(|message| (key, message))?;
                settings.plain_users = accounts;
            }
            SaslMechanism::OAuthBearer => {
                let issuer = TokenIssuer::new(security, name, login.as_ref());
                let issuer = issuer.map_err(|(at, message)| match at {
                    JAAS => (key, message),
                    at => (at.to_owned(), message),
                })?;
                settings.issuer = Some(Arc::new(issuer));
            }
            SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512 => {}
        }
    }
    for mechanism in settings.names() {
        let of = |key| security.of_mechanism(name, mechanism, key);
        if of(HANDLER).is_some_and(|class| !TOKEN_HANDLERS.contains(&class.expose())) {
            let message = format!("klog runs no Java classes; remove the line for {mechanism}");
            return Err((HANDLER.to_owned(), message));
        }
        let limit = of("connections.max.reauth.ms").and_then(|value| value.expose().parse().ok());
        settings.session_ms.extend(limit.filter(|ms| *ms > 0).map(|ms| (mechanism, ms)));
    }
    let shown = settings.mechanisms.iter().find_map(|mechanism| match mechanism {
        SaslMechanism::Plain => Some("PLAIN, which sends passwords"),
        SaslMechanism::OAuthBearer => Some("OAUTHBEARER, which sends tokens"),
        SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512 => None,
    });
    if let Some(shown) = shown.filter(|_| protocol == SecurityProtocol::SaslPlaintext)
        && !listener.is_local()
        && !config.allow_anonymous
    {
        let message = format!(
            "listener {name} lets other machines log in with {shown} in clear text; use SASL_SSL, or only SCRAM, or set \
             klog.allow.anonymous.listeners=true to accept that"
        );
        return Err((MECHANISMS.to_owned(), message));
    }
    Ok(settings)
}

/// The mechanism with this name, which is not GSSAPI.
///
/// # Errors
/// A message that names the mechanisms of klog.
pub(crate) fn mechanism(name: &str) -> Result<SaslMechanism, String> {
    let known = SaslMechanism::ALL.into_iter().find(|one| one.name() == name);
    known.ok_or_else(|| {
        let names = SaslMechanism::ALL.map(SaslMechanism::name).join(", ");
        format!("{name:?} is no mechanism; use {names}, {GSSAPI}")
    })
}

/// The key of a mechanism's JAAS line.
pub(crate) fn jaas_key(listener: &str, mechanism: &str) -> String {
    format!("listener.name.{listener}.{mechanism}.").to_lowercase() + JAAS
}

/// The JAAS line of a mechanism, else its login in the JAAS file of `KAFKA_OPTS`.
///
/// # Errors
/// The line or the file is not valid.
pub(crate) fn listener_login(
    config: &SecurityConfig,
    listener: &str,
    mechanism: &str,
    module: LoginModule,
) -> Result<Option<JaasLogin>, Problem> {
    if let Some(login) = jaas_line(config, listener, mechanism, module)? {
        return Ok(Some(login));
    }
    let own_section = listener.to_lowercase() + ".KafkaServer";
    jaas_file_login(&[&own_section, "KafkaServer"], module)
        .map_err(|fault| (jaas_key(listener, mechanism), format!("is missing, and {fault}")))
}

fn jaas_line(
    config: &SecurityConfig,
    listener: &str,
    mechanism: &str,
    module: LoginModule,
) -> Result<Option<JaasLogin>, Problem> {
    let Some(line) = config.of_mechanism(listener, mechanism, JAAS) else { return Ok(None) };
    let message = match parse_jaas(line.expose()) {
        Ok(login) if login.module == module => return Ok(Some(login)),
        Ok(_) => format!("the login module is not the one of {mechanism}"),
        Err(fault) => fault.to_string(),
    };
    Err((jaas_key(listener, mechanism), message))
}

/// The accounts of PLAIN. Those of SCRAM are in the metadata, and those of OAUTHBEARER at the issuer.
fn accounts(login: Option<JaasLogin>) -> Result<BTreeMap<String, Secret>, String> {
    let form =
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_NAME=\"PASSWORD\";";
    let login = login.ok_or_else(|| format!("PLAIN needs its accounts: {form}"))?;
    let account = |(name, password): (&str, &Secret)| {
        Some((name.strip_prefix(ACCOUNT)?.to_owned(), password.clone()))
    };
    let accounts: BTreeMap<_, _> = login.options().filter_map(account).collect();
    if accounts.is_empty() {
        return Err(format!("no account can log in; write {form}"));
    }
    Ok(accounts)
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_config::parse_properties;

    const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

    fn load(text: &str) -> Result<SaslListeners, String> {
        let config =
            BrokerConfig::load(&parse_properties(text)).map_err(|errors| format!("{errors:?}"))?;
        sasl_listeners(&config.config)
            .map_err(|errors| errors.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"))
    }

    #[test]
    fn accounts_and_limits_are_read_for_each_listener() {
        let listeners = load(&format!(
            "listeners=A://127.0.0.1:1,B://127.0.0.1:2,C://127.0.0.1:3\n\
             listener.security.protocol.map=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT,C:PLAINTEXT\n\
             sasl.enabled.mechanisms=SCRAM-SHA-256, SCRAM-SHA-512\n\
             listener.name.a.sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256\n\
             listener.name.a.plain.sasl.jaas.config={PLAIN} username=\"n\" password=\"p\" user_n=\"p\" user_b=\"q\";\n\
             listener.name.a.scram-sha-256.sasl.jaas.config={SCRAM};\n\
             listener.name.a.plain.connections.max.reauth.ms=5000\n\
             connection.failed.authentication.delay.ms=7\n"
        ));
        let listeners = listeners.unwrap();
        let [(first, a), (second, b)] = &listeners[..] else { panic!("{listeners:?}") };
        assert_eq!([first, second], ["A", "B"]);
        assert_eq!(a.mechanisms, [SaslMechanism::Plain, SaslMechanism::ScramSha256]);
        assert_eq!(a.plain_users.keys().collect::<Vec<_>>(), ["b", "n"]);
        assert_eq!((a.session_ms("PLAIN"), a.session_ms("SCRAM-SHA-256")), (5000, 0));
        assert_eq!((a.max_receive_bytes, a.failure_delay), (524288, Duration::from_millis(7)));
        assert_eq!(b.mechanisms, [SaslMechanism::ScramSha256, SaslMechanism::ScramSha512]);
    }

    #[test]
    fn problems_name_the_key_and_never_a_password() {
        let local = "listeners=SASL_PLAINTEXT://127.0.0.1:1\n";
        let jaas = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
        let plain = format!("{local}sasl.enabled.mechanisms=PLAIN\n");
        for (text, named) in [
            (local.to_owned(), "GSSAPI (Kerberos), the default mechanism, needs"),
            (
                format!("{local}sasl.enabled.mechanisms=OAUTHBEARER"),
                "sasl.oauthbearer.jwks.endpoint.url: is missing",
            ),
            (format!("{local}sasl.enabled.mechanisms=SCRAM-256"), "\"SCRAM-256\" is no mechanism"),
            (plain.clone(), "plain.sasl.jaas.config: PLAIN needs its accounts"),
            (format!("{plain}{jaas}={PLAIN} user_a=\"hunter2\" x"), "column"),
            (format!("{plain}{jaas}={SCRAM} user_a=\"hunter2\";"), "not the one of PLAIN"),
            (format!("{plain}{jaas}={PLAIN} username=\"a\" password=\"hunter2\";"), "no account"),
        ] {
            let refused = load(&text).unwrap_err();
            assert!(refused.contains(named) && !refused.contains("hunter2"), "{text}: {refused}");
        }
    }

    #[test]
    fn plain_for_other_machines_needs_tls() {
        let open = "listeners=SASL_PLAINTEXT://192.168.0.1:1\nsasl.enabled.mechanisms=";
        let jaas =
            format!("listener.name.sasl_plaintext.plain.sasl.jaas.config={PLAIN} user_a=\"x\";\n");
        load(&format!("{open}SCRAM-SHA-512\n")).unwrap();
        let refused = load(&format!("{open}SCRAM-SHA-512,PLAIN\n{jaas}")).unwrap_err();
        assert!(refused.contains("in clear text"), "{refused}");
        load(&format!("{open}PLAIN\n{jaas}klog.allow.anonymous.listeners=true")).unwrap();
    }

    #[test]
    fn tokens_for_other_machines_need_tls() {
        let text = |host| {
            format!(
                "listeners=SASL_PLAINTEXT://{host}:1\nsasl.enabled.mechanisms=OAUTHBEARER\n\
                 sasl.oauthbearer.jwks.endpoint.url=https://issuer/keys\n\
                 sasl.oauthbearer.expected.issuer=a\nsasl.oauthbearer.expected.audience=b\n"
            )
        };
        let refused = load(&text("192.168.0.1")).unwrap_err();
        assert!(refused.contains("OAUTHBEARER, which sends tokens in clear text"), "{refused}");
        let class = "org.apache.kafka.common.security.oauthbearer.OAuthBearer";
        let prefix = "listener.name.sasl_plaintext.oauthbearer.sasl.";
        let java = format!(
            "{}{prefix}jaas.config={class}LoginModule required;\n\
             {prefix}server.callback.handler.class={class}ValidatorCallbackHandler",
            text("127.0.0.1")
        );
        assert!(load(&java).unwrap()[0].1.issuer.is_some());
        let other = load(&java.replace("ValidatorCallback", "MyCallback")).unwrap_err();
        assert!(other.contains("klog runs no Java classes"), "{other}");
    }
}
