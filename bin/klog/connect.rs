//! Connects a client as the options say, and adds hints to the client's errors.

use std::error::Error;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context as _;
use klog_base::{ErrorCode, decode_properties};
use klog_client::{
    Client, ClientConfig, ClientError, ConnectionError, ConsumeError, ProduceError, PropertyError,
    Role, TransactionError, Withheld, parse_properties, shared_properties,
};
use klog_login::{Placeholders, TOKEN_COMMAND};
use klog_registry::client::{Settings, is_property, is_supported, tls_property};
use tokio::time::Instant;

use crate::client_args::{ClientArgs, names_servers};
use crate::exit::{Hint as _, advise, usage};
use crate::output::with_times;
use crate::security::protocol_hint;
use crate::{profile, tunnel};

/// A running broker answers sooner. Later klog looks for the cause.
const USUAL: Duration = Duration::from_millis(300);
/// A longer wait is explained to the user.
const PATIENCE: Duration = Duration::from_secs(1);

static BOOTSTRAP: OnceLock<Vec<String>> = OnceLock::new();

/// Client properties: those of the file first, then -X, then the other options.
#[derive(Clone)]
pub struct Properties {
    pub entries: Vec<(String, String)>,
    /// Those for a schema registry.
    registry: Vec<(String, String)>,
    /// The fault of a placeholder among them.
    unfilled: Option<String>,
}

impl Properties {
    /// Reads `--command-config`, or else the profile, and -X. Properties of the file that only concern other roles are
    /// left out.
    ///
    /// # Errors
    /// If the file cannot be read, is not a properties file, or has properties that klog refuses.
    pub fn gather(args: &ClientArgs, role: Role) -> anyhow::Result<Properties> {
        let profile = match (&args.command_config, &args.profile) {
            (None, Some(name)) => Some(profile::file(name)?),
            _ => None,
        };
        let (mut registry, mut unfilled) = (Vec::new(), None);
        let mut entries = match args.command_config.as_ref().or(profile.as_ref()) {
            None => Vec::new(),
            Some(path) => {
                let bytes = profile::read(path)
                    .with_context(|| format!("cannot read {}", path.display()))
                    .hint("--command-config takes a Java properties file")?;
                let text = decode_properties(&bytes)
                    .with_context(|| format!("{} is not valid", path.display()))?;
                parse_properties(&text)
                    .and_then(|mut entries| {
                        let is_own = profile.as_deref().is_some_and(profile::is_own);
                        let command = entries
                            .extract_if(.., |(name, _)| is_own && name == TOKEN_COMMAND)
                            .last();
                        registry.extend(entries.extract_if(.., |(name, _)| is_property(name)));
                        for (name, value) in &mut registry {
                            match Placeholders::OfClient(&entries).fill(value) {
                                Ok(filled) => *value = filled,
                                Err(fault) => unfilled = Some(format!("`{name}`: {fault}")),
                            }
                        }
                        Ok(shared_properties(role, &entries)?.into_iter().chain(command).collect())
                    })
                    .map_err(|problems| refused(&problems))
                    .with_context(|| format!("{} is not valid", path.display()))?
            }
        };
        entries.extend(args.properties.iter().cloned());
        // An unsupported one stays, and is refused like any unknown property.
        registry
            .extend(entries.extract_if(.., |(name, _)| is_property(name) && is_supported(name)));
        if !args.bootstrap_server.is_empty() {
            let servers = ("bootstrap.servers".into(), args.bootstrap_server.join(","));
            // KLOG_BOOTSTRAP_SERVERS is only a default: a file or -X may name another cluster.
            match std::env::args_os().any(|word| names_servers(&word)) {
                true => entries.push(servers),
                false => entries.insert(0, servers),
            }
        }
        Ok(Properties { entries, registry, unfilled })
    }

    /// Refuses unknown properties in a command that makes no client from them.
    ///
    /// # Errors
    /// A usage error that names every refused property.
    pub fn check_typed(&self) -> anyhow::Result<()> {
        ClientConfig::from_properties(Role::Admin, &self.entries)
            .map(drop)
            .map_err(|it| refused(&it))
    }

    /// The settings for a schema registry; `None` if nothing names one. The address `typed`
    /// overrides the properties, and they override `default`.
    ///
    /// # Errors
    /// A usage error for a refused property; a certificate cannot be read.
    pub fn registry(
        &self,
        typed: Option<String>,
        default: Option<String>,
    ) -> anyhow::Result<Option<Settings>> {
        if let Some(fault) = &self.unfilled {
            return Err(usage(fault.clone()));
        }
        let url = |url: Option<String>| url.map(|url| ("schema.registry.url".to_owned(), url));
        let entries = url(default).into_iter().chain(self.registry.clone()).chain(url(typed));
        let entries: Vec<_> = entries.collect();
        for (name, _) in entries.iter().filter(|(name, _)| !is_supported(name)) {
            tracing::warn!(
                "ignored in the properties file, because klog does not support it: {name}"
            );
        }
        let of_tls = entries
            .iter()
            .filter_map(|(name, value)| Some((tls_property(name)?.to_owned(), value.clone())));
        let of_tls: Vec<_> = of_tls.chain([("security.protocol".into(), "SSL".into())]).collect();
        let secured =
            ClientConfig::from_properties(Role::Admin, &of_tls).map_err(|it| refused(&it));
        let tls =
            secured.context("schema.registry.ssl.* is not valid")?.security.tls.unwrap_or_default();
        if of_tls.len() > 1 {
            tls.load()?;
        }
        let brokers =
            ClientConfig::from_properties(Role::Admin, &self.of_role(Role::Admin).entries);
        let sasl = brokers.ok().and_then(|config| config.security.sasl);
        // A fault in the brokers' other properties must not lead around the proxy.
        let dialer = tunnel::dialer(&self.entries)?;
        let mut settings = Settings::new(&entries, tls, sasl.as_ref())
            .map_err(|error| usage(error.to_string()))?;
        if let Some(settings) = &mut settings {
            settings.dialer = dialer;
        }
        Ok(settings)
    }

    /// Adds the value of an option. It overrides -X.
    pub fn set(&mut self, name: &str, value: impl ToString) {
        self.entries.push((name.to_owned(), value.to_string()));
    }

    /// Adds a value that everything else overrides.
    pub fn set_default(&mut self, name: &str, value: impl ToString) {
        self.entries.insert(0, (name.to_owned(), value.to_string()));
    }

    /// The properties without those that only concern other roles, for commands with two clients.
    pub fn of_role(&self, role: Role) -> Properties {
        let is_of_another = |entry: &(String, String)| {
            let checked = ClientConfig::from_properties(role, std::slice::from_ref(entry));
            let problems = checked.err().unwrap_or_default();
            problems.iter().any(|problem| matches!(problem, PropertyError::WrongRole { .. }))
        };
        let entries = self.entries.iter().filter(|entry| !is_of_another(entry));
        Properties { entries: entries.cloned().collect(), ..self.clone() }
    }

    /// Whether `name` is set.
    pub fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|(known, _)| known == name)
    }

    /// The settings of the connection, and those of the role as `special` reads them.
    ///
    /// # Errors
    /// A usage error that names every refused property.
    pub fn configs<T>(
        &self,
        role: Role,
        timeout: Duration,
        special: impl FnOnce(&[(String, String)]) -> Result<T, Vec<PropertyError>>,
    ) -> anyhow::Result<(ClientConfig, T)> {
        let general = ClientConfig::from_properties(role, &self.entries);
        let (mut config, special) = match (general, special(&self.entries)) {
            (Ok(config), Ok(special)) => (config, special),
            (general, special) => {
                let mut problems = general.err().unwrap_or_default();
                problems.extend(special.err().unwrap_or_default());
                return Err(refused(&problems));
            }
        };
        if let Some(tls) = &config.security.tls {
            tls.load()?; // its files may be missing or have another password
        }
        let own = |name: &str| self.has(name);
        if !own("request.timeout.ms") {
            config.request_timeout = timeout;
        }
        if !own("default.api.timeout.ms") {
            config.api_timeout = timeout;
        }
        if !own("socket.connection.setup.timeout.ms") {
            config.connect_timeout = timeout.min(config.connect_timeout);
        }
        Ok((config, special))
    }
}

/// One usage error for all refused properties.
fn refused(problems: &[PropertyError]) -> anyhow::Error {
    let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
    usage(texts.join("\n  and "))
}

/// Connects to the cluster. A long wait is explained on stderr. If all brokers refuse connections,
/// klog retries for `patience`; without one, as long as `config` says.
///
/// # Errors
/// If no broker answers in time.
pub async fn connect(config: ClientConfig, patience: Option<Duration>) -> anyhow::Result<Client> {
    let started = Instant::now();
    let within = config.api_timeout;
    let connecting = Client::connect(config.clone());
    tokio::pin!(connecting);
    let usual = USUAL.min(within);
    let connected = match tokio::time::timeout(usual, &mut connecting).await {
        Ok(connected) => connected,
        Err(_) if within <= PATIENCE => connecting.await,
        Err(_) => match refusal(&config).await {
            Some(cause) => {
                let within = patience.map_or(within, |patience| patience.min(within));
                tracing::warn!("{}; retrying for {within:?}", in_one_line(&cause));
                let refused = ClientError::Unreachable {
                    addresses: config.bootstrap.join(", "),
                    cause: Some(cause),
                };
                let left = within.saturating_sub(started.elapsed());
                match patience {
                    Some(_) => tokio::time::timeout(left, connecting).await.unwrap_or(Err(refused)),
                    None => connecting.await,
                }
            }
            None => explain_wait(connecting, &config).await,
        },
    };
    let client = connected.map_err(explain)?;
    BOOTSTRAP.get_or_init(|| config.bootstrap.clone());
    Ok(client)
}

/// The bootstrap servers of the cluster that the command has connected to.
pub fn connected_servers() -> Option<&'static [String]> {
    BOOTSTRAP.get().map(Vec::as_slice)
}

/// The address behind an error, if it does not answer and a broker has named it.
fn advertised_address<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a str> {
    let connection = |cause: &'a (dyn Error + 'static)| {
        let shared = || cause.downcast_ref::<Arc<ClientError>>().map(|shared| &**shared);
        match cause.downcast_ref::<ClientError>().or_else(shared) {
            Some(ClientError::Connection(cause)) => Some(cause),
            _ => cause.downcast_ref::<ConnectionError>(),
        }
    };
    let cause =
        std::iter::successors(Some(error), |error| (*error).source()).find_map(connection)?;
    let (ConnectionError::Connect { address, .. } | ConnectionError::Resolve { address, .. }) =
        cause
    else {
        return None;
    };
    let is_explained = cause.security().is_some() || protocol_hint(cause).is_some();
    (!is_explained && !connected_servers()?.contains(address)).then_some(address)
}

async fn explain_wait(
    connecting: impl Future<Output = Result<Client, ClientError>>,
    config: &ClientConfig,
) -> Result<Client, ClientError> {
    tokio::pin!(connecting);
    if let Ok(connected) = tokio::time::timeout(PATIENCE - USUAL, &mut connecting).await {
        return connected;
    }
    let (servers, within) = (config.bootstrap.join(", "), config.api_timeout);
    tracing::warn!("no answer from {servers} yet; waiting up to {within:?}");
    connecting.await
}

/// The error of the first server if all servers refuse connections.
async fn refusal(config: &ClientConfig) -> Option<ConnectionError> {
    let mut first = None;
    for address in &config.bootstrap {
        let connecting = config.security.dialer.connect(address);
        let refused = match tokio::time::timeout(PATIENCE, connecting).await {
            Ok(Err(error)) if error.kind() == std::io::ErrorKind::ConnectionRefused => error,
            Ok(Ok(_) | Err(_)) | Err(_) => return None,
        };
        let (address, cause) = (address.clone(), Arc::new(refused));
        first.get_or_insert(ConnectionError::Connect { address, cause });
    }
    first
}

/// An error with its causes, for the log.
fn in_one_line(error: &dyn Error) -> String {
    let causes = std::iter::successors(Some(error), |error| (*error).source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Adds a hint to an error of the client library.
pub fn explain(error: impl Into<Failure>) -> anyhow::Error {
    let failure: Failure = error.into();
    match failure.hint() {
        Some(hint) => advise(failure.into_error(), hint),
        None => failure.into_error(),
    }
}

/// An error of the client library.
pub enum Failure {
    /// From a request.
    Client(ClientError),
    /// From a sent record.
    Produce(ProduceError),
    /// From a consumer.
    Consume(ConsumeError),
    /// From a transaction.
    Transaction(TransactionError),
}

impl From<TransactionError> for Failure {
    fn from(error: TransactionError) -> Failure {
        Failure::Transaction(error)
    }
}

impl From<ClientError> for Failure {
    fn from(error: ClientError) -> Failure {
        Failure::Client(error)
    }
}

impl From<ProduceError> for Failure {
    fn from(error: ProduceError) -> Failure {
        match error {
            ProduceError::Client(error) => Failure::Client(error),
            ProduceError::Transaction(error) => Failure::Transaction(error),
            ProduceError::Refused {
                topic,
                partition,
                code: code @ ErrorCode::InvalidTimestamp,
                message: Some(message),
            } => {
                let message = Some(with_times(&message));
                Failure::Produce(ProduceError::Refused { topic, partition, code, message })
            }
            error => Failure::Produce(error),
        }
    }
}

impl From<ConsumeError> for Failure {
    fn from(error: ConsumeError) -> Failure {
        match error {
            ConsumeError::Client(error) => Failure::Client(error),
            error => Failure::Consume(error),
        }
    }
}

impl Failure {
    fn into_error(self) -> anyhow::Error {
        match self {
            Failure::Client(error) => error.into(),
            Failure::Produce(error) => error.into(),
            Failure::Consume(error) => error.into(),
            Failure::Transaction(error) => error.into(),
        }
    }

    fn hint(&self) -> Option<String> {
        let error: &(dyn Error + 'static) = match self {
            Failure::Client(error) => error,
            Failure::Produce(error) => error,
            Failure::Consume(error) => error,
            Failure::Transaction(error) => error,
        };
        if let Some(address) = advertised_address(error) {
            return Some(format!(
                "the cluster advertises {address} for this broker; if the broker runs, its advertised.listeners must name an address that this machine can reach, or -X klog.proxy or -X klog.address.map a tunnel"
            ));
        }
        let code = match self {
            Failure::Client(error) => match error {
                ClientError::Unreachable { cause: Some(cause), .. }
                | ClientError::Connection(cause)
                    if let Some(hint) = protocol_hint(cause) =>
                {
                    return Some(hint.to_owned());
                }
                ClientError::Unreachable { .. } => {
                    return Some(
                        "start a broker with `klog serve`, or use another one with -b HOST:PORT"
                            .into(),
                    );
                }
                ClientError::UnknownTopic { topic } => {
                    return Some(format!(
                        "`klog topics list` shows all topics; `klog topics create {topic}` creates this one"
                    ));
                }
                ClientError::UnknownPartition { topic, .. } => {
                    return Some(format!(
                        "`klog topics alter {topic} --partitions N` adds partitions"
                    ));
                }
                ClientError::TimedOut { .. } => {
                    return Some("--timeout sets a longer limit".into());
                }
                error if error.withheld() == Some(Withheld::Absent) => {
                    return Some(Withheld::Absent.to_string());
                }
                error => error.code(),
            },
            Failure::Produce(ProduceError::TooLarge { limit, .. }) => {
                return Some(format!(
                    "raise the limit with -X {limit}=BYTES and the topic's max.message.bytes"
                ));
            }
            Failure::Produce(error) => error.code(),
            Failure::Consume(ConsumeError::Corrupt { offset, .. }) => {
                return Some(format!("-o {} continues after it", offset + 1));
            }
            Failure::Consume(ConsumeError::NoOffset { .. }) => {
                return Some("--reset earliest or --reset latest sets a start".into());
            }
            Failure::Consume(error) => error.code(),
            Failure::Transaction(error) => error.code(),
        };
        hint_for(code?).map(str::to_owned)
    }
}

/// The hint for an error code of a broker.
fn hint_for(code: ErrorCode) -> Option<&'static str> {
    match code {
        ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge => {
            Some("`klog topics alter TOPIC -c max.message.bytes=N` allows larger batches")
        }
        ErrorCode::CoordinatorLoadInProgress => {
            Some("the broker has just started and still loads its groups: try again")
        }
        ErrorCode::TopicAuthorizationFailed => Some(
            "`klog acls create --allow User:NAME --do read,write --on topic:TOPIC` allows this",
        ),
        ErrorCode::GroupAuthorizationFailed => {
            Some("`klog acls create --allow User:NAME --do read --on group:GROUP` allows this")
        }
        ErrorCode::ClusterAuthorizationFailed | ErrorCode::TransactionalIdAuthorizationFailed => {
            Some("klog's log names the `klog acls` command that allows this")
        }
        ErrorCode::InvalidReplicationFactor => Some(
            "a topic has at most one replica on each running broker; without a number of its own, it gets the brokers' default.replication.factor",
        ),
        ErrorCode::InvalidConfig => Some(
            "`klog topics configs TOPIC --all` and `klog groups configs GROUP --all` list all configs",
        ),
        ErrorCode::NotEnoughReplicas | ErrorCode::NotEnoughReplicasAfterAppend => {
            Some("`klog cluster` shows the missing replicas")
        }
        ErrorCode::KafkaStorageError => Some(
            "a disk is full or has failed, or a file is damaged; the broker's log names the cause",
        ),
        ErrorCode::InconsistentGroupProtocol => Some(
            "a share group needs --share; the members of other groups need a common --assignor",
        ),
        ErrorCode::FencedInstanceId | ErrorCode::UnreleasedInstanceId => Some(
            "another member of the group uses the same --static-id, or has crashed and its session has not expired",
        ),
        ErrorCode::InvalidSessionTimeout => {
            Some("the broker's group.*.session.timeout.ms limit -X session.timeout.ms=MS")
        }
        ErrorCode::InvalidProducerEpoch | ErrorCode::ProducerFenced => Some(
            "each producer needs its own id; -X transaction.timeout.ms=MS allows longer transactions",
        ),
        ErrorCode::InvalidTransactionTimeout => {
            Some("the broker's transaction.max.timeout.ms limits -X transaction.timeout.ms=MS")
        }
        ErrorCode::InvalidTimestamp => Some(
            "check the clocks; the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms set the limits",
        ),
        _ => None,
    }
}
