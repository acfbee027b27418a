//! `klog serve --peers`: finds this node in the list of a cluster's controllers.

use std::time::Duration;

use anyhow::anyhow;
use klog_config::Listener;
use klog_net::is_local_host;

use super::args::Args;
use super::neighbours::{self, Settings, controller_address};
use super::settings;
use crate::exit::Hint as _;
use crate::values;

const PORT: u16 = 9092;
const PAUSE: Duration = Duration::from_secs(1);
/// With so many peers, these settings are the defaults.
const REPLICATED: (usize, [(&str, &str); 2]) =
    (3, [("default.replication.factor", "3"), ("min.insync.replicas", "2")]);

/// Parses `HOST` or `HOST:PORT`.
pub fn peer(text: &str) -> Result<String, String> {
    let has_port = text.contains(':') && !text.ends_with(']');
    values::server(&if has_port { text.to_owned() } else { format!("{text}:{PORT}") })
}

/// The settings that all nodes get, unless the operator has chosen others.
///
/// # Errors
/// The config file cannot be read.
pub fn defaults(args: &Args) -> anyhow::Result<Settings> {
    let (least, defaults) = REPLICATED;
    let set = settings::entries(args)?;
    let is_wanted = |key: &str| args.peers.len() >= least && set.iter().all(|it| it.key != key);
    Ok(defaults
        .iter()
        .filter(|(key, _)| is_wanted(key))
        .map(|(k, v)| (*k, v.to_string()))
        .collect())
}

/// The settings of a listed node; `None` if this node is not listed. Waits for names that are not
/// known yet.
///
/// # Errors
/// The list names a node twice, or does not tell which one this is.
pub async fn settings(args: &Args) -> anyhow::Result<Option<Settings>> {
    let peers = &args.peers;
    if let Some(at) = (0..peers.len()).find(|at| peers[..*at].contains(&peers[*at])) {
        return Err(anyhow!("--peers names {} twice", peers[at])).hint("name each node once");
    }
    let Some(at) = find_own(args).await? else { return Ok(None) };
    let controllers: Vec<String> =
        peers.iter().map(|peer| controller_address(peer)).collect::<Result<_, _>>()?;
    let mut settings = defaults(args)?;
    settings.push(("node.id", (at + 1).to_string()));
    settings.push(("controller.quorum.bootstrap.servers", controllers.join(",")));
    if settings::entries(args)?.iter().all(|entry| entry.key != "listeners") {
        let own = Listener::parse(&peers[at]).map_err(anyhow::Error::msg)?;
        let listen = match (&args.listen, is_local_host(&own.host).await) {
            (Some(listen), _) => listen.clone(),
            (None, Some(true)) => peers[at].clone(),
            (None, _) => format!("0.0.0.0:{}", own.port),
        };
        settings.extend(neighbours::listeners(&listen, &controller_address(&listen)?));
        let advertised = format!("PLAINTEXT://{},CONTROLLER://{}", peers[at], controllers[at]);
        settings.push(("advertised.listeners", advertised));
    }
    Ok(Some(settings))
}

async fn find_own(args: &Args) -> anyhow::Result<Option<usize>> {
    let named = [&args.advertise, &args.listen].into_iter().flatten();
    if let Some(at) = named.clone().find_map(|own| args.peers.iter().position(|peer| peer == own)) {
        return Ok(Some(at));
    }
    // A node with an address of its own is another one, also on the machine of a peer.
    if named.clone().any(|own| !own.starts_with("0.0.0.0:") && !own.starts_with("[::]:")) {
        return Ok(None);
    }
    let hosts: Vec<String> =
        args.peers.iter().filter_map(|peer| Some(Listener::parse(peer).ok()?.host)).collect();
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let has_name =
        |host: &String| host == name.trim() || host.split('.').next() == Some(name.trim());
    let mut own: Vec<usize> = (0..hosts.len()).filter(|at| has_name(&hosts[*at])).collect();
    let mut has_warned = false;
    while own.is_empty() {
        let mut unknown = Vec::new();
        for (at, host) in hosts.iter().enumerate() {
            match is_local_host(host).await {
                Some(true) => own.push(at),
                Some(false) => {}
                None => unknown.push(host.as_str()),
            }
        }
        if !own.is_empty() || unknown.is_empty() {
            break;
        }
        let unknown = unknown.join(", ");
        if args.only_checks() {
            return Err(anyhow!("cannot find the addresses of {unknown}"))
                .hint("--advertise HOST:PORT says which of the peers this node is");
        }
        if !std::mem::replace(&mut has_warned, true) {
            tracing::warn!("waiting for the addresses of {unknown}: one of them may be this node");
        }
        tokio::time::sleep(PAUSE).await;
    }
    match own[..] {
        [] => Ok(None),
        [at] => Ok(Some(at)),
        [first, ..] => Err(anyhow!("several of the peers are on this machine"))
            .hint(format!("say which one this node is: --listen {}", args.peers[first])),
    }
}
