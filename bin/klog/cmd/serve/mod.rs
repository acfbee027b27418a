//! `klog serve`: runs a broker until a signal stops it.

mod args;
mod cluster;
mod data_dir;
mod environment;
mod hints;
mod neighbours;
mod ready;
mod settings;
mod takeover;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_base::{TopicName, utc_time};
use klog_config::{BrokerConfig, Topology};
use klog_log::partition_of;
use klog_os::Os;
use klog_startup::{
    Broker, Loggers, adopt_id, check_bucket, check_metrics_token, check_self, load_certificates,
    sasl_listeners,
};

pub use args::Args;

use klog_console::exit::Ended;
use klog_console::logging::{self, LogArgs};
use klog_console::output::{Stdout, count};
use klog_console::signals::Signals;

const UNCLEAN: &str = "the stop was not clean: the next start recovers the logs";

pub fn run(mut args: Args, log: &LogArgs) -> anyhow::Result<()> {
    args.config = args.config.or(args.file.take());
    let loggers = logging::start_broker(log);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    if let Some(nodes) = args.cluster {
        return runtime.block_on(cluster::run(&args, log, nodes));
    }
    klog_os::event_loops::enable(runtime.metrics().num_workers());
    environment::warn_if_ignored(&args);
    let neighbours = runtime.block_on(neighbours::find(&args))?;
    let served = run_node(&args, &neighbours, loggers, &runtime);
    if served.is_err() {
        runtime.block_on(neighbours.leave());
    }
    // The logs are closed. A schema check whose client has left must not delay the exit.
    if served.is_ok() {
        runtime.shutdown_timeout(std::time::Duration::from_secs(1));
    }
    served
}

fn run_node(
    args: &Args,
    place: &neighbours::Neighbours,
    loggers: Loggers,
    runtime: &tokio::runtime::Runtime,
) -> anyhow::Result<()> {
    let mut loaded = settings::load(args, place.settings.clone())?;
    adopt_id(&mut loaded.config, &Os::real());
    loaded.config.quorum.new_cluster_id = environment::cluster_id(args);
    if neighbours::has_any(args) {
        (loaded.config.quorum.auto_join, loaded.config.quorum.joins_in_pairs) = (true, true);
        loaded.config.quorum.has_id_by_place = place.has_id_by_place;
    }
    if args.print_config {
        return settings::print(&loaded.config);
    }
    if !loaded.without_effect.is_empty() {
        tracing::warn!(keys = loaded.without_effect.join(", "), "these Kafka keys have no effect");
    }
    if !loaded.unknown.is_empty() {
        tracing::warn!(keys = loaded.unknown.join(", "), "unknown keys are ignored");
    }
    for warning in &loaded.warnings {
        tracing::warn!("{warning}");
    }
    if args.check {
        let issuers = runtime.block_on(issuers(&loaded.config))?;
        let old = runtime.block_on(takeover::describe(&loaded.config))?;
        let bucket = runtime.block_on(check_bucket(&loaded.config))?;
        let bucket = bucket.map_or(String::new(), |line| line + "\n");
        return confirm(args.config.as_deref(), &loaded.config, &(issuers + &old + &bucket));
    }
    neighbours::require_listener(args, &loaded.config)?;
    loaded.config.log_dirs.iter().try_for_each(|dir| cluster::refuse_cluster(dir))?;
    data_dir::refuse_other_folders(&loaded.config)?;
    runtime.block_on(serve(loaded.config, loggers, args))
}

/// Reports a valid configuration, the node's role, the certificates of its listeners, and lines about
/// others.
fn confirm(file: Option<&Path>, config: &BrokerConfig, others: &str) -> anyhow::Result<()> {
    let file = file.map_or(String::new(), |path| format!("{}: ", path.display()));
    let role = match (&config.cluster, config.controller_sockets.first()) {
        (Some(cluster), _) => {
            format!("a broker in the cluster of the controllers {}", cluster.controllers.join(", "))
        }
        (None, Some(listener)) => {
            format!("{}, with a listener for other nodes: {listener}", config.roles.join(" and "))
        }
        (None, None) => "a single node, broker and controller".into(),
    };
    let certificates = certificates(config)?;
    check_metrics_token(config)?;
    let report = format!(
        "{file}the configuration is valid\nnode {} is {role}\n{certificates}{others}",
        config.node_id
    );
    Stdout::new().print(report)
}

/// Loads the certificates of the listeners, tries the node's own login, and describes each certificate in a line.
fn certificates(config: &BrokerConfig) -> anyhow::Result<String> {
    let now = Os::real().clock.now();
    let listeners = load_certificates(config, now)?;
    for warning in check_self(config, &listeners)? {
        tracing::warn!("{warning}");
    }
    let lines = listeners.iter().map(|listener| {
        let certificate = listener.tls.certificate();
        format!(
            "listener {}: the certificate of {} is for {}, issued by {}, and valid until {}: {:.0} days left\n",
            listener.name,
            certificate.subject,
            if certificate.names.is_empty() { "no name".into() } else { certificate.names.join(", ") },
            certificate.issuer,
            utc_time(certificate.valid_until),
            certificate.days_left(now).floor()
        )
    });
    Ok(lines.collect())
}

/// Reads the keys for tokens, and describes those of each listener in a line.
async fn issuers(config: &BrokerConfig) -> anyhow::Result<String> {
    let mut lines = String::new();
    // Loading the configuration has checked these settings.
    for (listener, sasl) in sasl_listeners(config).unwrap_or_default() {
        let Some(issuer) = &sasl.issuer else { continue };
        let cannot_read = || format!("cannot read the keys for tokens from {}", issuer.url());
        let count = issuer.read().await.with_context(cannot_read)?;
        lines += &format!("listener {listener}: {count} keys for tokens from {}\n", issuer.url());
    }
    Ok(lines)
}

async fn serve(mut config: BrokerConfig, loggers: Loggers, args: &Args) -> anyhow::Result<()> {
    // Log lines and hints name directories: absolute paths are valid wherever they are read.
    for dir in config.log_dirs.iter_mut().chain(&mut config.metadata_log_dir) {
        *dir = std::path::absolute(&*dir)
            .with_context(|| format!("cannot find the path of {}", dir.display()))?;
    }
    for dir in config.cordoned_log_dirs.iter_mut().filter(|dir| *dir != "*") {
        if let Ok(absolute) = std::path::absolute(&*dir) {
            *dir = absolute.display().to_string();
        }
    }
    let mut signals = Signals::install()?;
    let metadata = config.metadata_dir().to_owned();
    let dirs = config.log_dirs.clone();
    let wanted_id = config.quorum.new_cluster_id.clone();
    let joins_cluster = config.topology() != Topology::Standalone;
    let cluster_stops = end_of_stdin(args.supervised)?;
    tokio::pin!(cluster_stops);
    let broker = tokio::select! {
        started = Broker::start(config, Os::real(), loggers) => {
            started.map_err(|error| hints::explain(error, &metadata, args.supervised))?
        }
        // The controllers may not be there for hours.
        signal = signals.wait(), if joins_cluster => {
            let reason = Ended::Signal(signal);
            tracing::info!(%reason, "stopped before the broker joined its cluster");
            return Ok(());
        }
        () = &mut cluster_stops => return Ok(()),
    };
    log_start(broker.node_id(), &dirs, &broker);
    if args.from_env {
        environment::announce_start(wanted_id, &metadata);
    }
    print_addresses(&broker)?;
    if let Err(error) = ready::notify(std::env::var_os("NOTIFY_SOCKET").as_deref()) {
        tracing::warn!(%error, "cannot notify the service manager through NOTIFY_SOCKET");
    }
    let signal = tokio::select! {
        signal = signals.wait() => Ended::Signal(signal),
        () = cluster_stops => return broker.shutdown_with_cluster().await.context(UNCLEAN),
        error = broker.expelled() => {
            // A hand-over would let the next controller of this branch serve. The log has any failure.
            let _ = broker.shutdown_with_cluster().await;
            return Err(hints::explain(error, &metadata, args.supervised));
        }
        () = broker.disks_failed() => {
            tracing::error!("stopping: every log directory has failed");
            // The disks cannot be stopped cleanly, and their log lines say why.
            let _ = broker.shutdown().await;
            anyhow::bail!("every log directory has failed; repair the disks and start klog again");
        }
    };
    tracing::info!(reason = %signal, "stopping; a second signal ends the node at once");
    broker.shutdown().await.context(UNCLEAN)
}

/// Waits until `klog serve --cluster` closes this node's stdin, or has ended. The read has its own
/// thread: the runtime would wait for it, and keep a failed node from ending.
fn end_of_stdin(is_supervised: bool) -> anyhow::Result<impl Future<Output = ()>> {
    let (sender, ended) = tokio::sync::oneshot::channel();
    if is_supervised {
        let read = || drop(sender.send(std::io::copy(&mut std::io::stdin(), &mut std::io::sink())));
        std::thread::Builder::new()
            .name("stdin".into())
            .spawn(read)
            .context("cannot read stdin")?;
    }
    Ok(async {
        if ended.await.is_err() {
            std::future::pending().await
        }
    })
}

/// Shows an operator which node runs where, and over which data.
fn log_start(node: i32, dirs: &[PathBuf], broker: &Broker) {
    let addresses: Vec<String> = broker.local_addrs().iter().map(ToString::to_string).collect();
    let data: Vec<String> = dirs.iter().map(|dir| dir.display().to_string()).collect();
    tracing::info!(
        "klog {} started node {node} with {} in {}, on {}",
        env!("CARGO_PKG_VERSION"),
        count(topics_in(dirs), "topic"),
        data.join(", "),
        addresses.join(", ")
    );
}

/// Counts the topics that have partitions in these directories, without Kafka's internal ones.
fn topics_in(dirs: &[PathBuf]) -> usize {
    let entries = dirs.iter().filter_map(|dir| std::fs::read_dir(dir).ok()).flatten().flatten();
    let partitions = entries.filter_map(|entry| partition_of(entry.file_name().to_str()?));
    let topics = partitions.map(|partition| partition.topic);
    topics.filter(|topic| !topic.starts_with("__")).collect::<BTreeSet<TopicName>>().len()
}

/// Prints the line that scripts wait for. The broker runs on if nothing reads the line.
fn print_addresses(broker: &Broker) -> anyhow::Result<()> {
    let mut out = Stdout::new();
    for address in broker.local_addrs() {
        out.buffer().extend_from_slice(format!("listening on {address}\n").as_bytes());
    }
    out.flush()
}
