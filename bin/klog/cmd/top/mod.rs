//! `klog top`
//!
//! [`figures`] turns samples of the cluster into [`rows`] with rates. [`view`] follows the keys and
//! picks a [`sheet`], [`draw`] paints it, and [`live`] owns the terminal.

mod details;
mod draw;
mod figures;
mod last_records;
mod live;
mod rows;
mod sheet;
mod view;

use std::io::IsTerminal as _;
use std::time::Duration;

use anyhow::anyhow;
use klog_client::{Admin, Client, ClientConfig, Role};
use klog_console::admin_args::{self, Common};
use klog_console::connect::{self, Properties};
use klog_console::exit::Ended;
use klog_console::logging::{self, LogArgs, wants_progress};
use klog_console::output::{ListFormat, Row, Rows, note};
use klog_console::signals::Signals;
use klog_console::survey::with_spinner;
use klog_console::{omissions, values};
use klog_survey::partitions::ids;

use self::figures::{Figures, Sampler};
use self::sheet::Listed;

/// A node that takes longer is shown as unreachable, unless --timeout allows more.
const PATIENCE: Duration = Duration::from_secs(3);

/// Watch topics, groups and nodes live: rates, lag and replicas
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Keys:
  1 2 3, Tab  topics, groups, nodes
  Enter       open the partitions of a topic or group; Esc goes back
  t           tail the records of a topic or partition
  s, r        sort by the next column; reverse the order
  /           filter by a part of the name
  q           quit

Without a terminal, or with --format json or plain, klog prints once.

Examples:
  klog top
  klog top groups --interval 5s
  klog top topics --once --format json")]
pub struct Args {
    /// The first list
    #[arg(value_enum, default_value = "topics")]
    list: List,
    /// Measure for one interval, print the list, and exit
    #[arg(long)]
    once: bool,
    /// Time between two samples
    #[arg(long, value_name = "DURATION", default_value = "1s", value_parser = interval)]
    interval: Duration,
    #[command(flatten)]
    common: Common,
}

#[derive(clap::ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum List {
    /// Records and bytes per second, size, replicas, last record, readers
    Topics,
    /// Lag, and the time until it is gone
    Groups,
    /// State, leaders, traffic and disks
    Nodes,
}

fn interval(text: &str) -> Result<Duration, String> {
    let allowed = Duration::from_millis(100)..=Duration::from_secs(86_400);
    let interval = Some(values::duration(text)?).filter(|it| allowed.contains(it));
    interval.ok_or_else(|| "it must be from 100ms to 1d".to_owned())
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let has_terminal = std::io::stdin().is_terminal() && std::io::stdout().is_terminal();
    let is_dumb = std::env::var_os("TERM").is_some_and(|term| term == "dumb");
    let shows_progress = wants_progress(log);
    if args.once || args.common.format != ListFormat::Table || !has_terminal || is_dumb {
        return admin_args::run(log, once(&args, shows_progress));
    }
    // Log lines would tear the screen. It shows the errors itself.
    if !std::io::stderr().is_terminal() {
        logging::start(log);
    }
    klog_client::runtime()?.block_on(async {
        let mut signals = Signals::install_for_command()?;
        let watching = async {
            let sampler = with_spinner(shows_progress, "connecting", sampler(&args)).await?;
            live::run(sampler, args.list, args.interval).await
        };
        tokio::select! {
            done = watching => done,
            kind = signals.wait() => Err(Ended::Signal(kind).into()),
        }
    })
}

async fn sampler(args: &Args) -> anyhow::Result<Sampler> {
    let client = &args.common.client;
    let within = client.timeout.unwrap_or(PATIENCE);
    let properties = Properties::gather(client, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, within, |_| Ok(()))?;
    // Each sample tries a dead broker again, and would wait for the backoff first.
    let config = ClientConfig { reconnect_backoff_max: config.reconnect_backoff, ..config };
    let client = connect::connect(config.clone()).await?;
    let searching = Client::connect(config.clone()).await.map_err(connect::explain)?;
    let patient = Client::connect(config).await.map_err(connect::explain)?;
    Ok(Sampler {
        client,
        patient,
        searching,
        within,
        lacks_right: false.into(),
        last_records: Default::default(),
    })
}

async fn once(args: &Args, shows_progress: bool) -> anyhow::Result<()> {
    let sampler = sampler(args).await?;
    let measuring = async {
        let next = tokio::time::sleep(args.interval);
        let first = Figures::new(sampler.sample().await?, None);
        next.await;
        anyhow::Ok(Figures::new(sampler.sample().await?, Some(&first)))
    };
    let figures = with_spinner(shows_progress, "measuring", measuring).await?;
    let format = args.common.format;
    match args.list {
        List::Topics => print(&figures.topics, format, "no topics: `klog topics create` adds one"),
        List::Groups if !figures.sample.unlisted.is_empty() => {
            // A sample keeps no causes.
            let cause = Admin::new(&sampler.client).list_groups(&[], &[]).await.err();
            if let Some(cause) =
                cause.filter(|it| it.withheld().is_some() && figures.groups.is_empty())
            {
                return Err(connect::explain(cause));
            }
            let nodes = ids(&figures.sample.unlisted);
            omissions::add(anyhow!("the list lacks the groups of node {nodes}"));
            print(&figures.groups, format, "no groups on the nodes that answer")
        }
        List::Groups => print(&figures.groups, format, "no groups: `klog consume -g` starts one"),
        List::Nodes => print(&figures.nodes, format, "no nodes"),
    }?;
    figures.problem.iter().chain(&figures.remark).for_each(note);
    Ok(())
}

fn print<R: Listed + Row + Clone>(
    rows: &[R],
    format: ListFormat,
    empty: &str,
) -> anyhow::Result<()> {
    let mut out = Rows::new(format);
    for at in sheet::order(rows, R::ORDER, "") {
        out.push(rows[at].clone())?;
    }
    out.finish_or(|| empty.to_owned())
}
