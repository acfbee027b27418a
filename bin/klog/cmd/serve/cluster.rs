//! `klog serve --cluster N`: a cluster of nodes on this machine. Each node is a process of its own, with
//! a configuration file and a data directory that also work without this command.

mod node;

use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail};
use klog_base::quoted;
use klog_console::exit::{Ended, Hint as _, advise};
use klog_console::logging::LogArgs;
use klog_console::signals::Signals;
use klog_startup::joining::local::{self, LayoutError, SharedSettings};
use tokio::sync::{mpsc, watch};

use super::args::Args;
use super::hints::CONTROLLER_PORT;
use super::ready;
use super::settings::{self, REGISTRY_KEY};
use node::{Event, Node};

const DATA: &str = "klog-cluster";

/// Refuses the folder of a cluster for a single node.
///
/// # Errors
/// `data` is such a folder.
pub fn refuse_cluster(data: &Path) -> anyhow::Result<()> {
    local::refuse_cluster(data).map_err(explain)
}

/// `None` if the nodes need no settings but their own.
fn shared_settings(args: &Args) -> anyhow::Result<Option<SharedSettings>> {
    let concerns_all = args.set.iter().any(|(key, _)| SharedSettings::is_required_by(key));
    if args.config.is_none() && !args.from_env && !concerns_all {
        return Ok(None);
    }
    let config = settings::load(args, Vec::new())?.config;
    SharedSettings::new(config, settings::entries(args)?).map(Some).map_err(explain)
}

/// The host and port of the first node's schema registry. The nodes report an invalid address.
fn first_registry(args: &Args) -> anyhow::Result<Option<(String, u16)>> {
    let configured = settings::entries(args)?.into_iter().rfind(|entry| entry.key == REGISTRY_KEY);
    let address = args.registry.clone().or(configured.map(|entry| entry.value)).unwrap_or_default();
    Ok(address
        .trim()
        .rsplit_once(':')
        .and_then(|(host, port)| Some((host.to_owned(), port.parse().ok()?))))
}

/// Runs the nodes until a signal stops them.
///
/// # Errors
/// The folder holds something else, or a node does not start.
pub async fn run(args: &Args, log: &LogArgs, count: u16) -> anyhow::Result<()> {
    let mut signals = Signals::install()?;
    let data = args.data_dir.clone().unwrap_or_else(|| PathBuf::from(DATA));
    let shared = shared_settings(args)?;
    let registry = first_registry(args)?;
    let addresses =
        local::prepare(&data, count, args.base_port, shared.as_ref()).map_err(explain)?;
    let program = std::env::current_exe().context("cannot find the program of klog")?;
    let (events, mut news) = mpsc::unbounded_channel();
    let (stop, stopping) = watch::channel(false);
    let mut nodes = tokio::task::JoinSet::new();
    for (id, own) in (1..=count).zip(addresses) {
        // The files have them otherwise.
        let mut settings = if shared.is_none() { args.set.clone() } else { Vec::new() };
        if let Some((host, port)) = &registry {
            let port = if *port == 0 { 0 } else { port.saturating_add(id - 1) };
            settings.push((REGISTRY_KEY.to_owned(), format!("{host}:{port}")));
        }
        let node = Node {
            id,
            program: program.clone(),
            data: data.clone(),
            options: log_options(log),
            settings,
            brokers: own.brokers,
            events: events.clone(),
            stopping: stopping.clone(),
        };
        nodes.spawn(node.run());
    }
    drop(events);
    let mut listening = 0;
    let ended = loop {
        tokio::select! {
            signal = signals.wait() => break Ok(Ended::Signal(signal)),
            event = news.recv() => match event {
                Some(Event::Listens) => {
                    listening += 1;
                    if listening == count
                        && let Err(error) = ready::notify(std::env::var_os("NOTIFY_SOCKET").as_deref())
                    {
                        tracing::warn!(%error, "cannot notify the service manager through NOTIFY_SOCKET");
                    }
                }
                Some(Event::NotStarted(id)) => break Err(id),
                None => bail!("all nodes have ended"),
            },
        }
    };
    if let Ok(signal) = &ended {
        tracing::info!(reason = %signal, "stopping all nodes; a second signal ends them at once");
    }
    stop.send_replace(true);
    while nodes.join_next().await.is_some() {}
    match ended {
        Ok(_) => Ok(()),
        Err(id) => Err(anyhow!("node {id} of the cluster has not started"))
            .hint("its own message is above"),
    }
}

fn log_options(log: &LogArgs) -> Vec<&'static str> {
    let quiet = log.quiet.then_some("--quiet");
    std::iter::repeat_n("--verbose", log.verbose.into()).chain(quiet).collect()
}

fn explain(error: LayoutError) -> anyhow::Error {
    let Some(hint) = hint(&error) else { return error.into() };
    match error {
        LayoutError::SeveralListeners => advise(
            anyhow!("--cluster needs one listener for clients, but listeners has several"),
            hint,
        ),
        error => advise(error, hint),
    }
}

fn hint(error: &LayoutError) -> Option<String> {
    use LayoutError as E;
    let resume = |folder: &Path, nodes| {
        format!("klog serve --cluster {nodes} --data-dir {}", quoted(folder))
    };
    Some(match error {
        E::HoldsCluster { folder, nodes } => resume(folder, nodes),
        E::HoldsSingleNode { folder } => format!("klog serve --data-dir {}", quoted(folder)),
        E::OtherSize { folder, nodes } => {
            format!("{}; further nodes join it with klog serve --join", resume(folder, nodes))
        }
        E::OtherPorts { folder } => {
            let file = local::config_file(folder, 1);
            format!("leave --base-port out; {} and its neighbours have the ports", file.display())
        }
        E::SeveralListeners => "the nodes add their own listeners for each other".into(),
        E::NoControllerPort(_) => CONTROLLER_PORT.into(),
        E::Create { source, .. } => return hint(source),
        E::NoControllerListener { .. }
        | E::Read { .. }
        | E::Write { .. }
        | E::PortsExhausted
        | E::Bind(_)
        | E::Format(_) => return None,
    })
}
