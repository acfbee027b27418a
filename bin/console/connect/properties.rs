//! Gathers client properties from the options, a file or a profile.

use std::io::IsTerminal as _;
use std::sync::Once;
use std::time::Duration;

use anyhow::Context as _;
use klog_base::{decode_properties, quoted};
use klog_client::{
    ClientConfig, PropertyError, Role, parse_bootstrap_servers, parse_properties, shared_properties,
};
use klog_login::{Placeholders, TOKEN_COMMAND};
use klog_registry::client::{Settings, is_property, is_supported, tls_property};

use crate::client_args::ClientArgs;
use crate::exit::{Hint as _, usage};
use crate::invocation::{self, SERVERS};
use crate::output::note;
use crate::{other_tools, profile, tunnel};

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
        other_tools::refuse_properties(&args.properties)?;
        let invocation = invocation::current();
        let default = if invocation.uses_default_profile() { profile::default()? } else { None };
        let profile = match (&args.command_config, args.profile.as_ref().or(default.as_ref())) {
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
        if let Some(name) = &default {
            check_variable(name, &entries, &args.bootstrap_server)?;
            announce(name);
            // The login for the profile's registry must not go to another one.
            if invocation.names_registry() {
                registry.clear();
            }
        }
        entries.extend(args.properties.iter().cloned());
        // An unsupported one stays, and is refused like any unknown property.
        registry
            .extend(entries.extract_if(.., |(name, _)| is_property(name) && is_supported(name)));
        if !args.bootstrap_server.is_empty() {
            let servers = ("bootstrap.servers".into(), args.bootstrap_server.join(","));
            // KLOG_BOOTSTRAP_SERVERS is only a default: a file or -X may name another cluster.
            if invocation.is_from_variable("bootstrap-server") {
                entries.insert(0, servers);
            } else {
                entries.push(servers);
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

/// Names the default profile to a person whose command can change the cluster.
fn announce(profile: &str) {
    static NOTE: Once = Once::new();
    let invocation = invocation::current();
    let writes = ["produce", "perf-test"].iter().any(|it| invocation.command.starts_with(it));
    if (writes || invocation.takes("dry-run")) && std::io::stderr().is_terminal() {
        NOTE.call_once(|| note(format!("using the default profile {profile}")));
    }
}

/// The default profile outranks `KLOG_BOOTSTRAP_SERVERS`, but a script that sets the variable may
/// mean its own cluster. So klog warns, and refuses a command that can delete something.
fn check_variable(
    profile: &str,
    entries: &[(String, String)],
    variable: &[String],
) -> anyhow::Result<()> {
    static WARNING: Once = Once::new();
    let own = entries.iter().rfind(|(name, _)| SERVERS.contains(&name.as_str()));
    let own = own.and_then(|(_, servers)| parse_bootstrap_servers(servers).ok());
    let variable = variable.join(",");
    let is_other = |own: Vec<String>| !variable.split(',').any(|it| own.iter().any(|o| o == it));
    if variable.is_empty() || !own.is_some_and(is_other) {
        return Ok(());
    }
    let invocation = invocation::current();
    if invocation.takes("yes") && !invocation.is_typed("dry-run") {
        let error = usage(format!(
            "the default profile {profile} and KLOG_BOOTSTRAP_SERVERS name different servers"
        ));
        let choices = format!("--profile {} or -b {}", quoted(profile), quoted(&variable));
        return Err(error).hint(format!("this command can delete data: choose with {choices}"));
    }
    WARNING.call_once(|| {
        tracing::warn!(
            "using the default profile {profile}, not KLOG_BOOTSTRAP_SERVERS={variable}"
        );
    });
    Ok(())
}

/// One usage error for all refused properties.
fn refused(problems: &[PropertyError]) -> anyhow::Error {
    let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
    usage(texts.join("\n  and "))
}
