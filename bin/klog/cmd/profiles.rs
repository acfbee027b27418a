//! `klog profiles`

use std::collections::BTreeMap;
use std::fs::DirBuilder;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use clap::Subcommand;
use klog_base::{decode_properties, quoted};
use klog_client::{Admin, ClientConfig, PropertyError, Role, parse_properties, shared_properties};
use klog_console::client_args::ClientArgs;
use klog_console::connect::{Properties, connect, explain};
use klog_console::exit::{Hint as _, usage};
use klog_console::output::{ListFormat, Row, Rows, note, or_dash, stop_on};
use klog_console::{omissions, profile, values};
use serde::Serialize;

/// List, create and show profiles, and choose the default
///
/// A profile is a file with client properties: ~/.config/klog/profiles/NAME.properties.
/// `klog doctor --profile NAME` tries one.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog profiles list
  klog profiles use prod")]
pub struct Args {
    #[command(subcommand)]
    command: Command,
    /// How to print the result
    #[arg(long, global = true, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List the profiles, without connecting
    #[command(after_long_help = "Examples:
  klog profiles list
  klog profiles list --format json")]
    List,
    /// Save servers and client properties as a profile
    #[command(after_long_help = "Examples:
  klog profiles create lab -b node1:9092,node2:9092
  klog profiles create prod --command-config client.properties -X client.id=ops")]
    Create {
        /// The new profile
        #[arg(value_name = "NAME", value_parser = values::file_stem)]
        name: String,
        /// Brokers to connect to first
        #[arg(short, long, value_name = "HOST:PORT[,…]", value_parser = values::servers)]
        bootstrap_server: Vec<String>,
        /// Set a client property; may be given more than once
        #[arg(short = 'X', long = "property", value_name = "KEY=VALUE", value_parser = values::key_value, allow_hyphen_values = true)]
        properties: Vec<(String, String)>,
        /// Begin with the properties of this file
        #[arg(long, value_name = "FILE")]
        command_config: Option<PathBuf>,
    },
    /// Choose the default profile
    ///
    /// Commands use it unless -b, --profile, --command-config or KLOG_PROFILE selects a cluster. It
    /// outranks KLOG_BOOTSTRAP_SERVERS.
    #[command(after_long_help = "Examples:
  klog profiles use prod
  klog profiles use --none")]
    Use {
        /// The profile
        #[arg(value_name = "PROFILE", value_parser = values::file_stem, required_unless_present = "none")]
        name: Option<String>,
        /// Use no profile by default
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// Show the properties of a profile, without its secrets
    #[command(after_long_help = "Examples:
  klog profiles show prod
  klog profiles show prod --format json")]
    Show {
        /// The profile
        #[arg(value_name = "PROFILE", value_parser = values::file_stem)]
        name: String,
    },
    /// Connect and log in with profiles
    ///
    /// The exit code is 1 if one of them does not work.
    #[command(
        hide = true,
        after_long_help = "Examples:
  klog profiles check
  klog profiles check prod --timeout 30s"
    )]
    Check {
        /// The profiles [default: all]
        #[arg(value_name = "PROFILE", value_parser = values::file_stem)]
        names: Vec<String>,
        /// Time limit for each profile
        #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = values::duration)]
        timeout: Duration,
    },
}

pub async fn run(Args { command, format }: Args) -> anyhow::Result<()> {
    match command {
        Command::List => list(format),
        Command::Create { name, bootstrap_server, properties, command_config } => {
            let (profile, timeout) = (None, None);
            create(
                &name,
                &ClientArgs { bootstrap_server, properties, command_config, profile, timeout },
            )
        }
        Command::Use { name: Some(name), .. } => use_by_default(&name),
        Command::Use { name: None, .. } => use_none(),
        Command::Show { name } => show(&name, format),
        Command::Check { names, timeout } => check(names, timeout, format).await,
    }
}

fn create(name: &str, args: &ClientArgs) -> anyhow::Result<()> {
    Properties::gather(args, Role::Admin)?.check_typed()?;
    let mut entries =
        args.command_config.as_deref().map(entries_in).transpose()?.unwrap_or_default();
    entries.extend(args.properties.iter().cloned());
    let servers = Some(args.bootstrap_server.join(",")).filter(|it| !it.is_empty());
    entries.extend(servers.map(|servers| ("bootstrap.servers".to_owned(), servers)));
    if entries.is_empty() {
        return Err(usage("nothing to save")).hint("-b, -X or --command-config");
    }
    let mut text = String::new();
    // The last value of a key counts.
    for (key, mut value) in BTreeMap::from_iter(entries) {
        // The profile is used in other directories too.
        if [".location", ".file", ".keytab"].iter().any(|end| key.ends_with(end))
            && Path::new(&value).exists()
        {
            value = std::path::absolute(&value)?.to_string_lossy().into_owned();
        }
        // A separator within an unknown key would turn it into another property.
        let key = escaped(&key).replace('=', "\\=").replace(':', "\\:").replace(' ', "\\ ");
        text += &format!("{key}={}\n", escaped(&value));
    }
    let folder =
        profile::folder().context("a profile needs the variable HOME or XDG_CONFIG_HOME")?;
    let file = folder.join(format!("{name}.properties"));
    let write = || {
        DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
        let (opened, next) = tempfile::NamedTempFile::new_in(&folder)?.into_parts();
        klog_os::write_whole_file(&folder, opened, text.as_bytes(), || {
            Ok(next.persist_noclobber(&file)?)
        })
    };
    write().with_context(|| format!("cannot create {}", file.display()))?;
    note(format!("saved {}; `klog doctor --profile {}` tries it", file.display(), quoted(name)));
    Ok(())
}

fn use_by_default(name: &str) -> anyhow::Result<()> {
    let servers = config_of(name, Duration::from_secs(1))?.bootstrap;
    // Its login would go to whichever broker a variable names.
    if servers.is_empty() {
        return Err(usage(format!("profile {name} names no servers")))
            .hint(format!("add bootstrap.servers to {}", profile::file(name)?.display()));
    }
    profile::set_default(Some(name))?;
    note(format!("the default profile is {name}, with the servers {}", servers.join(", ")));
    note_variable(Some(name));
    Ok(())
}

fn use_none() -> anyhow::Result<()> {
    profile::set_default(None)?;
    note("there is no default profile");
    note_variable(None);
    Ok(())
}

fn note_variable(chosen: Option<&str>) {
    if let Some(other) = std::env::var("KLOG_PROFILE").ok().filter(|it| Some(&**it) != chosen) {
        note(format!("KLOG_PROFILE selects {other} in this shell; `unset KLOG_PROFILE` ends that"));
    }
}

/// A key or a value of a Java properties file.
fn escaped(text: &str) -> String {
    let letter = |(at, unit): (usize, u16)| match u8::try_from(unit) {
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(byte @ b' '..=b'~') if at > 0 || byte != b' ' => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    text.encode_utf16().enumerate().map(letter).collect()
}

fn no_profiles() -> String {
    let folder = profile::folder().unwrap_or_else(|| "~/.config/klog/profiles".into());
    format!("no profiles yet: write client properties to {}/NAME.properties", folder.display())
}

/// The settings of a profile as all commands read them; without servers if it names none.
fn config_of(name: &str, timeout: Duration) -> anyhow::Result<ClientConfig> {
    let args = ClientArgs {
        profile: Some(name.to_owned()),
        timeout: Some(timeout),
        ..ClientArgs::default()
    };
    let properties = Properties::gather(&args, Role::Admin)?;
    let (mut config, ()) = properties.configs(Role::Admin, timeout, |_| Ok(()))?;
    if !properties.has("bootstrap.servers") && !properties.has("metadata.broker.list") {
        config.bootstrap.clear();
    }
    Ok(config)
}

#[derive(Default, Serialize)]
struct Listed {
    profile: String,
    /// Whether KLOG_PROFILE, or else `klog profiles use`, selects it.
    default: bool,
    servers: Vec<String>,
    protocol: Option<&'static str>,
    mechanism: Option<&'static str>,
    valid: bool,
    file: PathBuf,
}

impl Row for Listed {
    const HEADER: &'static [&'static str] =
        &["profile", "servers", "protocol", "mechanism", "remark"];
    const TEXT: &'static [&'static str] = &["servers", "remark"];

    fn cells(&self) -> Vec<String> {
        let remarks = [self.default.then_some("default"), (!self.valid).then_some("not valid")];
        let remark = Some(Vec::from_iter(remarks.into_iter().flatten()).join(", "));
        let remark = remark.filter(|remark| !remark.is_empty());
        let servers = Some(self.servers.join(", ")).filter(|servers| !servers.is_empty());
        let (protocol, mechanism) = (or_dash(&self.protocol), or_dash(&self.mechanism));
        vec![self.profile.clone(), or_dash(&servers), protocol, mechanism, or_dash(&remark)]
    }

    fn is_bad(&self) -> bool {
        !self.valid
    }
}

fn list(format: ListFormat) -> anyhow::Result<()> {
    let (mut rows, mut invalid) = (Rows::new(format), None);
    let saved = profile::default().unwrap_or_else(|error| {
        omissions::add(error);
        None
    });
    let chosen = std::env::var("KLOG_PROFILE").ok().or(saved);
    for name in profile::names() {
        let default = chosen.as_ref() == Some(&name);
        let file = profile::folder().unwrap_or_default().join(format!("{name}.properties"));
        let mut row = Listed { profile: name.clone(), default, file, ..Listed::default() };
        match config_of(&name, Duration::from_secs(1)) {
            Ok(ClientConfig { bootstrap, security, .. }) => {
                row.mechanism = security.mechanism();
                row.protocol = Some(match (&security.tls, &row.mechanism) {
                    (None, None) => "PLAINTEXT",
                    (Some(_), None) => "SSL",
                    (None, Some(_)) => "SASL_PLAINTEXT",
                    (Some(_), Some(_)) => "SASL_SSL",
                });
                (row.servers, row.valid) = (bootstrap, true);
            }
            Err(_) => invalid = Some(name),
        }
        rows.push(row)?;
    }
    rows.finish_or(no_profiles)?;
    if let Some(name) = invalid {
        note(format!("`klog doctor --profile {}` says why the profile is not valid", quoted(name)));
    }
    Ok(())
}

#[derive(Serialize)]
struct Property {
    key: String,
    /// `None` for a secret.
    value: Option<String>,
}

impl Row for Property {
    const HEADER: &'static [&'static str] = &["key", "value"];

    fn cells(&self) -> Vec<String> {
        let value = match self.value.as_deref() {
            Some(pem) if pem.contains("-----BEGIN") => "(certificates)",
            value => value.unwrap_or("(hidden)"),
        };
        vec![self.key.clone(), value.to_owned()]
    }
}

/// A key that klog does not know may be a misspelt password.
fn is_hidden(key: &str, value: &str) -> bool {
    let is_known = klog_registry::client::is_supported(key);
    let entry = [(key.to_owned(), value.to_owned())];
    let problems = if is_known { None } else { shared_properties(Role::Admin, &entry).err() };
    problems.iter().flatten().any(|it| matches!(it, PropertyError::Unknown { .. }))
        || klog_base::is_secret(key, value)
}

fn entries_in(file: &Path) -> anyhow::Result<Vec<(String, String)>> {
    let bytes = std::fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
    let invalid = || format!("{} is not valid", file.display());
    let entries = parse_properties(&decode_properties(&bytes).with_context(invalid)?);
    entries.map_err(klog_client::Error::from).with_context(invalid)
}

fn properties_in(file: &Path) -> anyhow::Result<Vec<Property>> {
    let entries = entries_in(file)?;
    let property = |(key, value): (String, String)| {
        let value = (!is_hidden(&key, &value)).then(|| value.trim().to_owned());
        Property { key, value }
    };
    Ok(entries.into_iter().map(property).collect())
}

fn show(name: &str, format: ListFormat) -> anyhow::Result<()> {
    let file = profile::file(name)?;
    Rows::of(format, properties_in(&file)?)?
        .finish_or(|| format!("{} has no properties", file.display()))
}

#[derive(Default, Serialize)]
struct Checked {
    profile: String,
    ok: bool,
    cluster_id: Option<String>,
    brokers: Option<usize>,
    remark: Option<String>,
}

impl Row for Checked {
    const HEADER: &'static [&'static str] = &["profile", "ok", "cluster_id", "brokers", "remark"];
    const NUMBERS: &'static [&'static str] = &["brokers"];

    fn cells(&self) -> Vec<String> {
        let ok = if self.ok { "yes" } else { "no" }.to_owned();
        let (id, brokers) = (or_dash(&self.cluster_id), or_dash(&self.brokers));
        vec![self.profile.clone(), ok, id, brokers, or_dash(&self.remark)]
    }

    fn is_bad(&self) -> bool {
        !self.ok
    }
}

async fn check(names: Vec<String>, timeout: Duration, format: ListFormat) -> anyhow::Result<()> {
    names.iter().try_for_each(|name| profile::file(name).map(drop))?;
    let names = if names.is_empty() { profile::names() } else { names };
    let mut rows = Rows::new(format);
    let mut failures = Vec::new();
    for name in names {
        let mut row = Checked { profile: name.clone(), ..Checked::default() };
        match try_profile(&mut row, timeout).await {
            Ok(()) => row.ok = true,
            Err(error) => {
                row.remark = Some(error.root_cause().to_string());
                failures.push(error.context(anyhow!("profile {name} does not work")));
            }
        }
        rows.push(row)?;
    }
    rows.finish_or(no_profiles)?;
    stop_on(failures)
}

async fn try_profile(row: &mut Checked, timeout: Duration) -> anyhow::Result<()> {
    let (file, config) = (profile::file(&row.profile)?, config_of(&row.profile, timeout)?);
    let is_shared = std::fs::metadata(&file).is_ok_and(|it| it.permissions().mode() & 0o044 != 0);
    if is_shared && properties_in(&file)?.iter().any(|property| property.value.is_none()) {
        row.remark = Some(format!("others may read its secrets: chmod 600 {}", quoted(&file)));
    }
    if config.bootstrap.is_empty() {
        row.remark.get_or_insert_with(|| "not tried: it names no servers, and needs -b".to_owned());
        return Ok(());
    }
    let cluster = Admin::new(&connect(config).await?).describe_cluster().await.map_err(explain)?;
    (row.cluster_id, row.brokers) = (Some(cluster.cluster_id), Some(cluster.brokers.len()));
    Ok(())
}
