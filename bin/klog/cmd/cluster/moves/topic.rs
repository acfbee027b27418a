//! `klog cluster move`

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use klog_client::Admin;

use super::inventory::Inventory;
use super::plan::Plan;
use super::{MoveOptions, cancel, carry_out, dirs};
use crate::admin_args::admin;
use crate::cluster::{self, Partition};
use crate::cmd::cluster::placement::{self, Replicas};
use crate::exit::{advise, usage};
use crate::logging::{LogArgs, wants_progress};
use crate::output::note;
use crate::selection::{Selected, selected};

/// Move the replicas of a topic to other nodes, or to other disks of their nodes
///
/// klog shows the plan with the bytes to copy, starts the move, and waits until it is done. Producers and
/// consumers go on meanwhile.
#[derive(clap::Args, Debug)]
#[command(
    group = clap::ArgGroup::new("target").args(["to", "spread", "dir", "cancel"]).required(true),
    after_long_help = "--to also changes the number of replicas. A move that has ended cannot be cancelled.

Examples:
  klog cluster move events --spread --dry-run
  klog cluster move events:0,3 --to 2,3,4 --throttle 50MB
  klog cluster move events --dir /mnt/disk2 --node 3
  klog cluster move events --cancel"
)]
pub struct Args {
    /// The topic, or some of its partitions
    #[arg(value_name = "TOPIC[:P,…]", value_parser = selected)]
    topic: Selected,
    /// The nodes that get the replicas; the first one is the preferred leader
    #[arg(long, value_name = "N,…", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(0..))]
    to: Vec<i32>,
    /// Spread the replicas evenly over racks and nodes, and move as little as possible
    #[arg(long)]
    spread: bool,
    /// Move the replicas into this log directory, on each node that has it
    #[arg(long, value_name = "DIR", conflicts_with = "throttle")]
    dir: Option<PathBuf>,
    /// With --dir: only on this node
    #[arg(long, value_name = "N", conflicts_with_all = ["to", "spread", "cancel"])]
    node: Option<i32>,
    /// Undo moves that are not complete
    #[arg(long, conflicts_with = "throttle")]
    cancel: bool,
    #[command(flatten)]
    options: MoveOptions,
}

pub async fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let mut unique = args.to.clone();
    unique.sort_unstable();
    unique.dedup();
    if unique.len() < args.to.len() {
        return Err(usage("--to names a node twice"));
    }
    let admin = admin(&args.options.common).await?;
    let Selected { topic, partitions } = &args.topic;
    // Refuses a topic or partition that does not exist.
    let selected = cluster::partitions_of(&admin, topic, partitions).await?;
    if let Some(dir) = &args.dir {
        let (target, shows_progress) = ((args.node, &**dir), wants_progress(log));
        return dirs::run(&admin, &selected, target, &args.options, shows_progress).await;
    }
    if args.cancel {
        let wanted = |it: &klog_client::Reassignment| {
            it.topic == **topic && selected.iter().any(|(_, number)| *number == it.partition)
        };
        return cancel::cancel(&admin, &args.options, wanted).await;
    }
    let plan = plan(&admin, &args, &selected).await?;
    if plan.moves.is_empty() {
        note(format!("{topic} is already there: nothing to move"));
        return Ok(());
    }
    let again = again(&args);
    carry_out(&admin, plan, &args.options, wants_progress(log), again).await
}

async fn plan(admin: &Admin, args: &Args, selected: &[Partition]) -> anyhow::Result<Plan> {
    let inventory = Inventory::with(admin, Some(&args.topic.topic)).await?;
    let mut plan = Plan::default();
    if !args.to.is_empty() {
        if let Some(unknown) = args.to.iter().find(|id| !inventory.has_broker(**id)) {
            let error = anyhow::anyhow!("there is no broker with the id {unknown}");
            return Err(advise(error, "`klog cluster` shows all nodes"));
        }
        for partition in selected {
            if let Some(now) = inventory.partitions.get(partition) {
                plan.add(partition, now, args.to.clone());
            }
        }
        return Ok(plan);
    }
    let topic = &args.topic.topic;
    let (own, other): (Vec<_>, Vec<_>) =
        inventory.partitions.iter().partition(|((name, _), _)| name == topic);
    let mut others: BTreeMap<i32, usize> = BTreeMap::new();
    for broker in other.iter().flat_map(|(_, placed)| &placed.replicas.brokers) {
        *others.entry(*broker).or_default() += 1;
    }
    let replicas: Vec<Replicas> = own.iter().map(|(_, placed)| placed.replicas.clone()).collect();
    let selected: BTreeSet<&Partition> = selected.iter().collect();
    let is_selected = |at: usize| selected.contains(own[at].0);
    let brokers = inventory.open_brokers(None);
    let spread = placement::spread(&replicas, is_selected, &brokers, &others)?;
    for ((partition, now), to) in own.into_iter().zip(spread) {
        if selected.contains(partition) {
            plan.add(partition, now, to);
        }
    }
    Ok(plan)
}

/// The same command once more.
fn again(args: &Args) -> String {
    let numbers: Vec<String> = args.topic.partitions.iter().map(ToString::to_string).collect();
    let colon = if numbers.is_empty() { "" } else { ":" };
    let to: Vec<String> = args.to.iter().map(ToString::to_string).collect();
    let how = if args.spread { "--spread".to_owned() } else { format!("--to {}", to.join(",")) };
    let throttle = args.options.again();
    let topic = &args.topic.topic;
    format!("klog cluster move {topic}{colon}{} {how}{throttle}", numbers.join(","))
}
