//! The properties of TLS and SASL. They depend on each other, so they are collected first and
//! checked together.

use std::sync::Arc;

use super::properties::{Entry, HIDDEN, bad_value};
use super::supported::Setter;
use super::value::{self, Expected};
use super::{ClientConfig, PropertyError};
use klog_auth::{GSSAPI, JaasLogin, LoginModule, SaslCredentials, SaslMechanism, parse_jaas};
use klog_base::Secret;
use klog_kerberos::{Identity, Initiator, KEYTAB, PRINCIPAL, SERVICE_NAME, jaas_file_login};
use klog_login::{AWS_MSK_IAM, LoginFault, LoginProperties, TOKEN_COMMAND};
use klog_net::{Tls, TlsSettings, TlsSource, TlsVersion};

/// The part of the security that a property configures. Kafka's clients ignore properties of a part
/// that `security.protocol` does not use, and so does klog.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    Tls,
    Sasl,
}

/// `security.protocol`.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Protocol {
    tls: bool,
    sasl: bool,
}

impl Protocol {
    pub(super) fn parse(text: &str) -> Result<Protocol, Expected> {
        match text.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => Ok(Protocol { tls: false, sasl: false }),
            "SSL" => Ok(Protocol { tls: true, sasl: false }),
            "SASL_PLAINTEXT" => Ok(Protocol { tls: false, sasl: true }),
            "SASL_SSL" => Ok(Protocol { tls: true, sasl: true }),
            _ => Err("PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"),
        }
    }

    pub(super) fn uses(self, part: Part) -> bool {
        match part {
            Part::Tls => self.tls,
            Part::Sasl => self.sasl,
        }
    }
}

/// The properties given so far. Where two properties set the same thing, the last one wins.
#[derive(Default)]
pub(super) struct SecurityProperties {
    protocol: Option<Protocol>,
    tls: TlsSettings,
    certificate_chain: Option<TlsSource>,
    private_key: Option<TlsSource>,
    keystore: Option<TlsSource>,
    mechanism: Option<SaslMechanism>,
    jaas: Option<Secret>,
    username: Option<String>,
    password: Option<Secret>,
    /// Whether the mechanism is AWS_MSK_IAM, which only clients have.
    is_iam: bool,
    is_gssapi: bool,
    has_kerberos_property: bool,
    pub(super) has_command: bool,
    /// Faults of values, which count only if the protocol uses their part.
    faults: Vec<(Option<Part>, PropertyError)>,
    /// Whether a property of TLS or SASL was given.
    is_configured: bool,
}

impl SecurityProperties {
    pub(super) fn set(&mut self, name: &str, part: Option<Part>, set: SetSecurity, text: &str) {
        self.is_configured |= part.is_some();
        if let Err(wanted) = set(self, text) {
            self.faults.push((part, bad_value(name, text, wanted)));
        }
    }

    /// Applies all properties together, and returns their faults.
    pub(super) fn finish(
        mut self,
        entries: &[Entry],
        config: &mut ClientConfig,
    ) -> Vec<PropertyError> {
        let protocol = self.protocol.unwrap_or_default();
        let counts = |part: &Option<Part>| part.is_none_or(|part| protocol.uses(part));
        let faults = std::mem::take(&mut self.faults).into_iter();
        let mut problems: Vec<PropertyError> =
            faults.filter(|(part, _)| counts(part)).map(|(_, fault)| fault).collect();
        if self.protocol.is_none() && self.is_configured && problems.is_empty() {
            // Kafka's clients would connect in plaintext, which is hardly what was meant.
            problems.push(bad_value("security.protocol", "", MISSING_PROTOCOL));
        }
        if protocol.sasl && problems.is_empty() {
            problems.extend(self.set_login(entries, config).err());
        }
        if protocol.tls {
            self.tls.identity = match self.keystore {
                Some(keystore) => vec![keystore],
                None => self.certificate_chain.into_iter().chain(self.private_key).collect(),
            };
            config.security.tls = Some(Tls::new(self.tls));
        }
        problems
    }

    /// The login in the JAAS file of Kafka's tools, if the properties have no credentials.
    fn login_of_jaas_file(&self, entries: &[Entry]) -> Result<Option<JaasLogin>, PropertyError> {
        let has_keytab = entries.iter().any(|(name, _)| name == "sasl.kerberos.keytab");
        let module = match self.mechanism {
            _ if self.is_iam || self.password.is_some() || has_keytab => return Ok(None),
            Some(SaslMechanism::OAuthBearer) => return Ok(None),
            Some(mechanism) => mechanism.login_module(),
            None => LoginModule::Kerberos,
        };
        jaas_file_login(&["KafkaClient"], module).map_err(|fault| PropertyError::BadValue {
            name: "sasl.jaas.config".into(),
            value: format!("{HIDDEN}, because {fault}"),
            wanted: "set",
        })
    }

    fn set_login(&self, entries: &[Entry], config: &mut ClientConfig) -> Result<(), PropertyError> {
        let jaas = self.jaas.as_ref().map(|line| {
            parse_jaas(line.expose()).map_err(|fault| {
                let place = format!("{HIDDEN}; the fault is at column {}", fault.column);
                PropertyError::BadValue {
                    name: "sasl.jaas.config".into(),
                    value: place,
                    wanted: fault.wanted,
                }
            })
        });
        let jaas = match jaas {
            Some(line) => Some(line?),
            None => self.login_of_jaas_file(entries)?,
        };
        let ClientConfig { bootstrap, security, .. } = config;
        let login = LoginProperties { entries, jaas: jaas.as_ref(), bootstrap };
        let refused = |fault: LoginFault| bad_value(fault.name, HIDDEN, fault.wanted);
        if self.has_command && self.mechanism != Some(SaslMechanism::OAuthBearer) {
            return Err(bad_value(TOKEN_COMMAND, HIDDEN, "used with sasl.mechanism=OAUTHBEARER"));
        }
        if self.is_iam {
            return match jaas.as_ref().is_none_or(|it| it.module == LoginModule::AwsIam) {
                true => login.set_iam(security).map_err(refused),
                false => {
                    Err(bad_value("sasl.jaas.config", HIDDEN, "IAMLoginModule for AWS_MSK_IAM"))
                }
            };
        }
        let fits_kerberos = match &jaas {
            Some(login) => login.module == LoginModule::Kerberos,
            None => self.is_gssapi || (self.has_kerberos_property && self.password.is_none()),
        };
        if fits_kerberos && self.mechanism.is_none() {
            let property = |key: &str| Some(entries.iter().rfind(|it| it.0 == key)?.1.clone());
            if jaas.is_none()
                && property(PRINCIPAL).is_none()
                && klog_kerberos::java_option("java.security.auth.login.config").is_some()
            {
                tracing::warn!(
                    "the JAAS file of KAFKA_OPTS has no Kerberos login in a section KafkaClient; klog uses the ticket that `klist` shows"
                );
            }
            let wanted = "set for a keytab, unless sasl.jaas.config has a principal; useTicketCache=false needs a keytab";
            let identity = Identity::new(jaas.as_ref(), &property)
                .ok_or_else(|| bad_value(PRINCIPAL, HIDDEN, wanted))?;
            security.kerberos = Some(Arc::new(Initiator::new(identity)));
            return Ok(());
        }
        if self.is_gssapi {
            return Err(bad_value("sasl.jaas.config", HIDDEN, "Krb5LoginModule for GSSAPI"));
        }
        let mechanism = check_mechanism(self.mechanism, jaas.as_ref())?;
        if mechanism == SaslMechanism::OAuthBearer {
            return login.set_tokens(security).map_err(refused);
        }
        let option = |name| jaas.as_ref().and_then(|login| login.option(name));
        let username = self.username.clone().or(option("username").map(|v| v.expose().to_owned()));
        let password = self.password.as_ref().or(option("password"));
        let (Some(username), Some(password)) = (username, password) else {
            return Err(bad_value(
                "sasl.jaas.config",
                HIDDEN,
                "a login module with username and password, unless sasl.username and sasl.password are set",
            ));
        };
        let is_token = option("tokenauth").is_some_and(|v| v.expose().eq_ignore_ascii_case("true"));
        let mut credentials = SaslCredentials::new(mechanism, username, password.expose());
        credentials.is_token = is_token;
        security.sasl = Some(credentials);
        Ok(())
    }
}

/// Kafka's default mechanism is GSSAPI, which is seldom meant without a setting of Kerberos.
fn check_mechanism(
    mechanism: Option<SaslMechanism>,
    jaas: Option<&JaasLogin>,
) -> Result<SaslMechanism, PropertyError> {
    use SaslMechanism as M;
    let given = mechanism.map_or("", M::name);
    let wanted = match (jaas.map(|login| login.module), mechanism) {
        (None, Some(mechanism))
        | (Some(LoginModule::Plain), Some(mechanism @ M::Plain))
        | (Some(LoginModule::Scram), Some(mechanism @ (M::ScramSha256 | M::ScramSha512)))
        | (Some(LoginModule::OAuthBearer), Some(mechanism @ M::OAuthBearer)) => {
            return Ok(mechanism);
        }
        (Some(LoginModule::Plain), _) => "PLAIN, as sasl.jaas.config has PlainLoginModule",
        (Some(LoginModule::Scram), _) => {
            "SCRAM-SHA-256 or SCRAM-SHA-512, as sasl.jaas.config has ScramLoginModule"
        }
        (Some(LoginModule::OAuthBearer), _) => {
            "OAUTHBEARER, as sasl.jaas.config has OAuthBearerLoginModule"
        }
        (Some(LoginModule::AwsIam), _) => "AWS_MSK_IAM, as sasl.jaas.config has IAMLoginModule",
        (Some(LoginModule::Kerberos), _) => "GSSAPI, as sasl.jaas.config has Krb5LoginModule",
        (None, None) => MECHANISMS,
    };
    Err(bad_value("sasl.mechanism", given, wanted))
}

const MISSING_PROTOCOL: Expected = "SSL, SASL_SSL or SASL_PLAINTEXT for the properties of TLS and SASL to have an effect, or PLAINTEXT to ignore them";

const MECHANISMS: Expected =
    "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER, or GSSAPI or AWS_MSK_IAM";

const QUOTES: [char; 2] = ['"', '\''];

/// Sets one property, or returns a description of valid values.
pub(super) type SetSecurity = fn(&mut SecurityProperties, &str) -> Result<(), Expected>;

pub(super) fn path(text: &str) -> Result<TlsSource, Expected> {
    match text.is_empty() || text.starts_with(QUOTES) || text.contains("-----BEGIN ") {
        true => Err("the path of a file, without quotes"),
        false => Ok(TlsSource::Path(text.into())),
    }
}

pub(super) fn pem(text: &str) -> Result<TlsSource, Expected> {
    match text.contains("-----BEGIN ") {
        true => Ok(TlsSource::Pem(Secret::new(text))),
        false => Err("PEM text; the property for a file ends with `.location`"),
    }
}

pub(super) fn is_one_of(text: &str, values: &[&str], wanted: Expected) -> Result<(), Expected> {
    let known = values.iter().any(|value| value.eq_ignore_ascii_case(text));
    if known { Ok(()) } else { Err(wanted) }
}

fn certificate_authority(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    // librdkafka's word for the system's CAs.
    all.tls.trusted = if text == "probe" { Vec::new() } else { vec![path(text)?] };
    Ok(())
}

fn versions(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    let known = text.split(',').filter_map(|version| match version.trim() {
        "TLSv1.2" => Some(TlsVersion::V1_2),
        "TLSv1.3" => Some(TlsVersion::V1_3),
        _ => None,
    });
    all.tls.versions = known.collect();
    if all.tls.versions.is_empty() { Err("TLSv1.2, TLSv1.3 or both") } else { Ok(()) }
}

fn cipher_suites(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    let names = text.split([',', ':']).map(str::trim).filter(|name| !name.is_empty());
    all.tls.cipher_suites = names.map(str::to_owned).collect();
    Ok(())
}

fn endpoint_identification(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    is_one_of(text, &["https", "none", ""], "https, none or empty")?;
    all.tls.verify_hostname = text.eq_ignore_ascii_case("https");
    Ok(())
}

fn protocol(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    all.protocol = Some(Protocol::parse(text)?);
    Ok(())
}

fn jaas_line(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    if text.starts_with(QUOTES) {
        return Err("a line without quotes around it");
    }
    all.jaas = Some(Secret::new(text));
    Ok(())
}

fn mechanism(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    (all.mechanism, all.is_iam) =
        (SaslMechanism::named(text), text.eq_ignore_ascii_case(AWS_MSK_IAM));
    all.is_gssapi = text.eq_ignore_ascii_case(GSSAPI);
    if all.mechanism.is_some() || all.is_iam || all.is_gssapi { Ok(()) } else { Err(MECHANISMS) }
}

/// `klog_kerberos` reads the values together.
fn kerberos(all: &mut SecurityProperties, text: &str) -> Result<(), Expected> {
    all.has_kerberos_property = true;
    if text.starts_with(QUOTES) { Err("a value without quotes") } else { Ok(()) }
}

/// `set!(field = parser)` sets one field.
macro_rules! set {
    ($($field:ident).+ = $parse:expr) => {
        |all, text| {
            all.$($field).+ = $parse(text)?;
            Ok(())
        }
    };
}

fn secret(text: &str) -> Result<Option<Secret>, Expected> {
    Ok(Some(Secret::new(text)))
}

const fn tls(set: SetSecurity) -> Setter {
    Setter::Security(Some(Part::Tls), set)
}

pub(super) const fn sasl(set: SetSecurity) -> Setter {
    Setter::Security(Some(Part::Sasl), set)
}

/// The supported properties, each with all its names.
#[rustfmt::skip]
pub(super) const SECURITY: &[(&[&str], Setter)] = &[
    (&["security.protocol"], Setter::Security(None, protocol)),
    (&["ssl.truststore.location", "ssl.ca.location"], tls(certificate_authority)),
    (&["ssl.truststore.certificates", "ssl.ca.pem"], tls(|all, text| { all.tls.trusted = vec![pem(text)?]; Ok(()) })),
    (&["ssl.truststore.password"], tls(set!(tls.trusted_password = secret))),
    (&["ssl.truststore.type", "ssl.keystore.type"], tls(|_, text| is_one_of(text, &["JKS", "PKCS12", "PEM"], "JKS, PKCS12 or PEM"))),
    (&["ssl.keystore.location"], tls(set!(keystore = |text| path(text).map(Some)))),
    (&["ssl.keystore.password"], tls(set!(tls.identity_password = secret))),
    (&["ssl.keystore.certificate.chain", "ssl.certificate.pem"], tls(set!(certificate_chain = |text| pem(text).map(Some)))),
    (&["ssl.certificate.location"], tls(set!(certificate_chain = |text| path(text).map(Some)))),
    (&["ssl.keystore.key", "ssl.key.pem"], tls(set!(private_key = |text| pem(text).map(Some)))),
    (&["ssl.key.location"], tls(set!(private_key = |text| path(text).map(Some)))),
    (&["ssl.key.password"], tls(set!(tls.key_password = secret))),
    (&["ssl.endpoint.identification.algorithm"], tls(endpoint_identification)),
    (&["enable.ssl.certificate.verification"], tls(set!(tls.verify_certificate = value::boolean))),
    (&["ssl.enabled.protocols"], tls(versions)),
    (&["ssl.cipher.suites"], tls(cipher_suites)),
    (&["ssl.protocol"], tls(|_, text| is_one_of(text, &["TLS", "TLSv1.2", "TLSv1.3"], "TLSv1.3; `ssl.enabled.protocols` chooses the versions"))),
    (&["ssl.keymanager.algorithm", "ssl.trustmanager.algorithm"], tls(|_, text| is_one_of(text, &["SunX509", "NewSunX509", "PKIX"], "SunX509 or PKIX"))),
    (&["sasl.mechanism", "sasl.mechanisms"], sasl(mechanism)),
    (&["sasl.jaas.config"], sasl(jaas_line)),
    (&[KEYTAB, PRINCIPAL, SERVICE_NAME], sasl(kerberos)),
    (&["sasl.username"], sasl(set!(username = |text| value::named(text).map(Some)))),
    (&["sasl.password"], sasl(set!(password = secret))),
];

#[cfg(test)]
#[path = "security_tests.rs"]
mod tests;
