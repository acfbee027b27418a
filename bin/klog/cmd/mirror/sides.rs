//! Parses the sides of a mirror, and connects to them.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use klog_client::ConnectionError;
use klog_mirror::{Place, Side};

use super::Args;
use crate::client_args::ClientArgs;
use crate::exit::{Hint as _, usage};
use crate::{admin_args, profile, values};

/// The pause between two attempts to connect.
const PAUSE: Duration = Duration::from_millis(200);

/// A side as the user names it.
#[derive(Clone, Debug)]
pub enum Location {
    Profile(String),
    Servers(String),
    Folder(PathBuf),
}

/// A folder has a slash, and servers have a port.
pub fn parse(text: &str) -> Result<Location, String> {
    if text.contains("://") || (text.contains(':') && !text.contains('/')) {
        values::servers(text).map(Location::Servers)
    } else if text.contains('/') || text == "." || text == ".." {
        Ok(Location::Folder(text.into()))
    } else {
        values::file_stem(text).map(Location::Profile)
    }
}

/// Connects to source and target. With `--follow`, waits for brokers that are down.
///
/// # Errors
/// If a profile is not valid, or a cluster does not answer.
pub async fn connect(args: &Args) -> anyhow::Result<(Place, Place)> {
    if let (Location::Folder(_), Some(_)) = (&args.to, &args.name) {
        return Err(usage("--name is for a target cluster, and the target is a folder"));
    }
    loop {
        match reach_both(args).await {
            // Each attempt has waited for the brokers, and has said so.
            Err(error) if args.follow && is_outage(&error) => tokio::time::sleep(PAUSE).await,
            connected => return connected,
        }
    }
}

async fn reach_both(args: &Args) -> anyhow::Result<(Place, Place)> {
    let from = reach(&args.from, args.timeout, Side::Source).await?;
    Ok((from, reach(&args.to, args.timeout, Side::Target).await?))
}

async fn reach(
    location: &Location,
    timeout: Option<Duration>,
    side: Side,
) -> anyhow::Result<Place> {
    // The client would learn of new partitions only after minutes.
    let properties = vec![("metadata.max.age.ms".to_owned(), "1000".to_owned())];
    let bootstrap_server = Vec::new();
    let mut client =
        ClientArgs { bootstrap_server, properties, command_config: None, profile: None, timeout };
    // The usual hints name -b and -X, which this command does not have.
    let hint = match location {
        Location::Folder(path) => return Ok(Place::Folder(path.clone())),
        Location::Servers(servers) => {
            client.properties.push(("bootstrap.servers".into(), servers.clone()));
            format!("`klog cluster -b {servers}` tries it; with TLS or a login, name a profile")
        }
        Location::Profile(name) => {
            profile::file(name).hint(format!(
                "a folder is written ./{name}, a server {name}:9092; `klog profiles` lists profiles"
            ))?;
            client.profile = Some(name.clone());
            format!("`klog profiles check {name}` tries it")
        }
    };
    let client = admin_args::client(&client).await;
    client.with_context(|| format!("cannot connect to the {side}")).hint(hint).map(Place::Cluster)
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
