//! Parses the sides of a mirror, and connects to them.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use anyhow::Context as _;
use klog_base::quoted;
use klog_client::{ConnectionError, Role};
use klog_console::client_args::ClientArgs;
use klog_console::connect::{Login, Properties};
use klog_console::exit::{Hint as _, usage};
use klog_console::{admin_args, profile, values};
use klog_mirror::{Place, Registries, Side};
use klog_registry::client::RegistryClient;

use super::Args;

/// The pause between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(200);

/// Of the source and the target, once they are connected.
static LOGINS: [OnceLock<Login>; 2] = [const { OnceLock::new() }; 2];

/// The login on a side, for hints.
pub fn login(side: Side) -> Login {
    LOGINS[side as usize].get().cloned().unwrap_or_default()
}

/// A side as the user names it.
#[derive(Clone, Debug)]
pub enum Location {
    Profile(String),
    Servers(String),
    Folder(PathBuf),
}

/// A folder has a slash, and servers have a port.
pub fn parse(text: &str) -> Result<Location, String> {
    if ["s3://", "gs://", "file://"].iter().any(|scheme| text.starts_with(scheme)) {
        Err("a side cannot be a bucket; mirror to a directory such as ./backup, and upload it"
            .to_owned())
    } else if text.contains("://") || (text.contains(':') && !text.contains('/')) {
        values::servers(text).map(Location::Servers)
    } else if text.contains('/') || text == "." || text == ".." {
        Ok(Location::Folder(text.into()))
    } else {
        values::file_stem(text).map(Location::Profile)
    }
}

/// The options of a side.
#[derive(Clone, Copy)]
pub struct SideArgs<'a> {
    location: Option<&'a Location>,
    config: Option<&'a PathBuf>,
}

impl SideArgs<'_> {
    pub fn of(args: &Args, side: Side) -> SideArgs<'_> {
        match side {
            Side::Source => {
                SideArgs { location: args.from.as_ref(), config: args.from_config.as_ref() }
            }
            Side::Target => {
                SideArgs { location: args.to.as_ref(), config: args.to_config.as_ref() }
            }
        }
    }

    /// The options that point another command at this cluster, each after a space.
    pub fn options(self) -> String {
        let location = match self.location {
            Some(Location::Servers(servers)) => format!(" -b {}", quoted(servers)),
            Some(Location::Profile(name)) => format!(" --profile {}", quoted(name)),
            Some(Location::Folder(_)) | None => String::new(),
        };
        location
            + &self
                .config
                .map_or(String::new(), |file| format!(" --command-config {}", quoted(file)))
    }
}

/// Connects to source and target. With `--follow`, waits for brokers that are down.
///
/// # Errors
/// If a profile is not valid, or a cluster does not answer.
pub async fn connect(args: &Args) -> anyhow::Result<(Place, Place, Registries)> {
    if let (Some(Location::Folder(_)), Some(_)) = (&args.to, &args.name) {
        return Err(usage("--name is for a target cluster, and the target is a directory"));
    }
    if let (Some(Location::Folder(from)), Some(Location::Folder(to))) = (&args.from, &args.to)
        && from.canonicalize().is_ok_and(|from| to.canonicalize().is_ok_and(|to| from == to))
    {
        return Err(usage("source and target are the same directory"));
    }
    loop {
        match reach_both(args).await {
            // Each attempt has waited for the brokers, and has said so.
            Err(error) if args.follow && is_outage(&error) => tokio::time::sleep(PAUSE).await,
            connected => return connected,
        }
    }
}

async fn reach_both(args: &Args) -> anyhow::Result<(Place, Place, Registries)> {
    let (source, from) = reach(args, Side::Source).await?;
    let (target, to) = reach(args, Side::Target).await?;
    Ok((source, target, Registries { from, to }))
}

async fn reach(args: &Args, side: Side) -> anyhow::Result<(Place, Option<RegistryClient>)> {
    let (own, timeout) = (SideArgs::of(args, side), args.timeout);
    // The client would learn of new partitions only after minutes.
    let properties = vec![("metadata.max.age.ms".to_owned(), "1000".to_owned())];
    let (bootstrap_server, command_config) = (Vec::new(), own.config.cloned());
    let mut client =
        ClientArgs { bootstrap_server, properties, command_config, profile: None, timeout };
    match own.location {
        Some(Location::Folder(_) | Location::Profile(_)) if own.config.is_some() => {
            return Err(usage(format!(
                "a file of properties goes with servers, and the {side} has none"
            )));
        }
        Some(Location::Folder(path)) => return Ok((Place::Folder(path.clone()), None)),
        Some(Location::Servers(servers)) => {
            client.properties.push(("bootstrap.servers".into(), servers.clone()));
        }
        Some(Location::Profile(name)) => {
            profile::file(name).hint(format!(
                "a directory is written ./{name}, a server {name}:9092; `klog profiles` lists profiles"
            ))?;
            client.profile = Some(name.clone());
        }
        None => {}
    }
    let properties = Properties::gather(&client, Role::Admin)?;
    // The default, a broker on this machine, may be another cluster.
    if own.location.is_none() && !properties.has("bootstrap.servers") {
        return Err(usage(format!("the file of the {side} has no bootstrap.servers")));
    }
    let registry =
        properties.registry(None, None)?.map(|it| RegistryClient::new(it, client.timeout()));
    // The usual hints name -b and -X, which this command does not have.
    let hint =
        format!("`klog doctor{}` examines it; TLS or a login needs a profile", own.options());
    let client = admin_args::client(&client).await;
    let client = client.with_context(|| format!("cannot connect to the {side}")).hint(hint)?;
    LOGINS[side as usize].get_or_init(|| Login::of(client.config()));
    Ok((Place::Cluster(client), registry))
}

/// Whether a connection has failed because a broker is down, and not because of its protocol, the
/// login or an unknown name.
fn is_outage(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<ConnectionError>());
    causes.any(|cause| {
        !matches!(cause, ConnectionError::Foreign { .. } | ConnectionError::Resolve { .. })
            && cause.retriable()
            && cause.security().is_none()
    })
}
