//! `klog cluster move`

use std::path::PathBuf;

use klog_base::Order as _;
use klog_console::admin_args::admin;
use klog_console::connect::explain;
use klog_console::exit::usage;
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::moves::explain_move;
use klog_console::output::note;
use klog_console::selection::{Selected, selected};
use klog_placement::{Inventory, MovePlan, plan_dir_moves};
use klog_survey::lookup;

use super::{MoveOptions, cancel, dirs};

/// Move the replicas of a topic to other nodes, or to other disks of their nodes
///
/// klog shows the plan with the bytes to copy, starts the move, and waits until it is done.
/// Producers and consumers continue meanwhile. The wait ends after 10m without progress, or after
/// --timeout; the cluster keeps moving then.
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
    unique.order();
    unique.dedup();
    if unique.len() < args.to.len() {
        return Err(usage("--to names a node twice"));
    }
    let admin = admin(&args.options.common).await?;
    let Selected { topic, partitions } = &args.topic;
    // Refuses a topic or partition that does not exist.
    let selected = lookup::partitions_of(&admin, topic, partitions).await.map_err(explain)?;
    if let Some(dir) = &args.dir {
        let plan = plan_dir_moves(&admin, &selected, args.node, dir).await.map_err(explain_move)?;
        return dirs::carry_out(&admin, plan, &args.options, wants_progress(log)).await;
    }
    if args.cancel {
        let wanted = |it: &klog_client::Reassignment| {
            it.topic == **topic && selected.iter().any(|(_, number)| *number == it.partition)
        };
        return cancel::cancel(&admin, &args.options, Some(topic), &wanted).await;
    }
    let inventory = Inventory::with(&admin, Some(topic)).await.map_err(explain)?;
    let plan = match args.to.as_slice() {
        [] => MovePlan::spread(&inventory, topic, &selected),
        to => MovePlan::assign(&inventory, &selected, to),
    };
    let plan = plan.map_err(explain_move)?;
    let command = args.options.command(&again(&args), log);
    if plan.moves.is_empty() {
        note(format!("{topic} is already there: nothing to move"));
        return command.clean_up(&admin, Some(topic)).await;
    }
    command.carry_out(&admin, &plan).await
}

/// The same command once more.
fn again(args: &Args) -> String {
    let numbers: Vec<String> = args.topic.partitions.iter().map(ToString::to_string).collect();
    let colon = if numbers.is_empty() { "" } else { ":" };
    let to: Vec<String> = args.to.iter().map(ToString::to_string).collect();
    let how = if args.spread { "--spread".to_owned() } else { format!("--to {}", to.join(",")) };
    let topic = &args.topic.topic;
    format!("klog cluster move {topic}{colon}{} {how}", numbers.join(","))
}
