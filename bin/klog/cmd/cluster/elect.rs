//! `klog cluster elect`

use std::cmp::Reverse;

use klog_base::{ErrorCode, Order as _, TopicName};
use klog_client::{Admin, PartitionDescription, ReplicaMove};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::cluster::{self, Partition};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::{Row, Rows, count, note};
use klog_console::selection::{Selected, selected};
use klog_console::{hidden, omissions};
use serde::Serialize;

/// Give partitions back to their preferred leaders, or an offline one to any replica
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog cluster elect
  klog cluster elect events:0 --unclean --dry-run")]
pub struct Args {
    /// The topic, or some of its partitions [default: all]
    #[arg(value_name = "TOPIC[:P,…]", value_parser = selected)]
    topic: Option<Selected>,
    /// Give each partition without a leader to the running replica with the most records
    ///
    /// Records that only stopped replicas have are lost. If those return, klog's brokers keep the
    /// records in a directory that ends with -stray. If all running replicas have lost their disks,
    /// the partition begins empty.
    #[arg(long)]
    unclean: bool,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

#[derive(Serialize, Clone)]
struct Election {
    #[serde(skip)]
    key: Partition,
    #[serde(skip)]
    replicas: Vec<i32>,
    topic: String,
    partition: i32,
    from: Option<i32>,
    to: i32,
    /// The records from this offset on are lost, if there were any.
    lost_from: Option<i64>,
    dry_run: bool,
}

impl Row for Election {
    const HEADER: &'static [&'static str] = &["topic", "partition", "from", "to", "lost_from"];
    const NUMBERS: &'static [&'static str] = &["partition", "from", "to", "lost_from"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let plan = plan(&admin, &args).await?;
    Rows::of(args.common.format, plan.iter().cloned())?.finish()?;
    let partitions = count(plan.len(), "partition");
    if plan.is_empty() || args.destroy.change.dry_run {
        match plan.is_empty() {
            true => note("no partition gets another leader"),
            false => note(format!("{partitions} would get another leader")),
        }
        return Ok(());
    }
    if args.unclean {
        args.destroy.confirm(&format!("give up these records of {partitions}")).await?;
    }
    // The controller elects the first running replica.
    let is_reordered = |it: &&Election| args.unclean && it.replicas.first() != Some(&it.to);
    let reordered: Vec<&Election> = plan.iter().filter(is_reordered).collect();
    reorder(&admin, &reordered, true).await?;
    let wanted: Vec<Partition> = plan.iter().map(|election| election.key.clone()).collect();
    let elected = admin.elect_leaders(Some(&wanted), args.unclean).await;
    reorder(&admin, &reordered, false).await?;
    let mut done = 0;
    for ((topic, number), result) in elected.map_err(explain)? {
        match result {
            Err(error) if error.code() != Some(ErrorCode::ElectionNotNeeded) => {
                omissions::add(explain(error).context(format!("no leader for {topic}[{number}]")));
            }
            _ => done += 1,
        }
    }
    note(format!("{} got another leader", count(done, "partition")));
    Ok(())
}

async fn plan(admin: &Admin, args: &Args) -> anyhow::Result<Vec<Election>> {
    let names: Vec<TopicName> = match &args.topic {
        Some(Selected { topic, partitions }) => {
            // Refuses a topic or partition that does not exist.
            cluster::partitions_of(admin, topic, partitions).await?;
            vec![topic.clone()]
        }
        None => {
            hidden::omit_topics(admin, "elect leaders for").await?;
            admin.list_topics().await.map_err(explain)?.into_iter().map(|it| it.name).collect()
        }
    };
    let brokers = admin.describe_cluster().await.map_err(explain)?.brokers;
    let running: Vec<i32> = brokers.iter().map(|broker| broker.id).collect();
    let topics =
        if names.is_empty() { Vec::new() } else { cluster::describe(admin, &names).await? };
    let mut plan = Vec::new();
    let mut out_of_sync = Vec::new();
    for topic in &topics {
        for partition in &topic.partitions {
            let key = (topic.name.clone(), partition.partition);
            let (to, lost_from) = match (args.unclean, partition.leader) {
                _ if args.topic.as_ref().is_some_and(|wanted| !wanted.has(&key)) => continue,
                (true, Some(_)) => continue,
                (true, None) => match longest(admin, &key, partition, &running).await {
                    Ok((broker, end)) => (broker, Some(end)),
                    Err(error) => {
                        omissions::add(advise(error, "`klog cluster` shows its nodes"));
                        continue;
                    }
                },
                (false, leader) => match partition.replicas.first().copied() {
                    Some(first) if leader != Some(first) && partition.isr.contains(&first) => {
                        (first, None)
                    }
                    Some(first) if leader != Some(first) => {
                        out_of_sync.push(format!("{}[{}]", key.0, key.1));
                        continue;
                    }
                    _ => continue,
                },
            };
            plan.push(Election {
                topic: key.0.to_string(),
                partition: key.1,
                key,
                replicas: partition.replicas.clone(),
                from: partition.leader,
                to,
                lost_from,
                dry_run: args.destroy.change.dry_run,
            });
        }
    }
    if let Some(first) = out_of_sync.first() {
        let partitions = count(out_of_sync.len(), "partition");
        let error =
            anyhow::anyhow!("the preferred leader is not in sync in {partitions}, such as {first}");
        omissions::add(advise(error, "`klog cluster --wait` waits until all replicas are in sync"));
    }
    Ok(plan)
}

/// The running replica with the most records, and its end.
async fn longest(
    admin: &Admin,
    (topic, number): &Partition,
    partition: &PartitionDescription,
    running: &[i32],
) -> anyhow::Result<(i32, i64)> {
    let mut ends = Vec::new();
    for broker in partition
        .replicas
        .iter()
        .filter(|id| running.contains(id) && !partition.offline.contains(id))
    {
        match admin.end_of_replica(*broker, topic, *number).await {
            Ok(end) => ends.push((*broker, end)),
            // This replica may be the longest one.
            Err(error) if error.code().is_none() => {
                let context = format!("cannot ask node {broker} for the end of {topic}[{number}]");
                return Err(explain(error).context(context));
            }
            Err(error) => {
                tracing::warn!("node {broker} does not report its log end offset: {error}")
            }
        }
    }
    // A running broker whose replica is offline has lost it, and begins an empty one.
    let lost = partition.offline.iter().find(|id| running.contains(id)).map(|id| (*id, 0));
    let longest = ends.into_iter().min_by_key(|(_, end)| Reverse(*end)).or(lost);
    longest.ok_or_else(|| anyhow::anyhow!("no replica of {topic}[{number}] runs"))
}

/// Makes the chosen replicas the first ones, or restores their order.
async fn reorder(
    admin: &Admin,
    elections: &[&Election],
    is_chosen_first: bool,
) -> anyhow::Result<()> {
    let order = |election: &&Election| {
        let mut replicas = election.replicas.clone();
        replicas.order_by_key(|id| is_chosen_first && *id != election.to);
        let (topic, partition) = election.key.clone();
        ReplicaMove { topic, partition, replicas: Some(replicas) }
    };
    let moves: Vec<ReplicaMove> = elections.iter().map(order).collect();
    if !moves.is_empty() {
        for (_, changed) in admin.alter_reassignments(&moves).await.map_err(explain)? {
            changed.map_err(explain)?;
        }
    }
    Ok(())
}
