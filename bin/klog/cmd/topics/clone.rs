//! `klog topics clone`

use klog_base::TopicName;
use klog_client::NewTopic;
use klog_console::admin_args::{Change, Common, admin};
use klog_console::{cluster, values};

use super::own_configs;

/// Create a topic with the partitions and configs of another one
#[derive(clap::Args, Debug)]
#[command(
    after_long_help = "Clones no records: `consume FROM --format json -e` copies them into `produce TO --input json`.

Examples:
  klog topics clone orders orders-test
  klog topics clone orders orders-test --dry-run"
)]
pub struct Args {
    /// The existing topic
    #[arg(value_name = "FROM", value_parser = values::topic)]
    from: TopicName,
    /// The new topic
    #[arg(value_name = "TO", value_parser = values::topic)]
    to: TopicName,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let from = [args.from];
    let described = cluster::describe(&admin, &from).await?;
    let partitions = described.iter().flat_map(|topic| &topic.partitions);
    let replicas = partitions.clone().map(|partition| partition.replicas.len()).max();
    let configs = own_configs(&admin, &from).await?.into_iter().flat_map(|(_, configs)| configs);
    let topic = NewTopic {
        name: args.to,
        partitions: i32::try_from(partitions.count()).ok(),
        replication_factor: replicas.and_then(|count| i16::try_from(count).ok()),
        assignments: Vec::new(),
        configs: configs.filter_map(|config| Some((config.name, config.value?))).collect(),
    };
    super::create::create(&admin, &[topic], args.change.dry_run, false, args.common.format).await
}
