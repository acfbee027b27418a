//! `klog topics create`

use klog_base::{ErrorCode, TopicName};
use klog_client::{Admin, NewTopic};
use klog_console::admin_args::{Change, Common, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::{ListFormat, Outcome};
use klog_console::{config_keys, omissions, values};

use super::change::TopicChange;

/// Create topics
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics create events
  klog topics create orders invoices -p 6 -c retention.ms=604800000 --if-not-exists")]
pub struct Args {
    /// The topics
    #[arg(required = true, value_name = "NAME", value_parser = values::topic)]
    names: Vec<TopicName>,
    /// Number of partitions [default: the broker's num.partitions]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(1..))]
    partitions: Option<i32>,
    /// Replicas per partition [default: the broker's default.replication.factor]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set a topic config; may be given more than once
    #[arg(short, long = "config", value_name = "KEY=VALUE", value_parser = values::config)]
    configs: Vec<(String, String)>,
    /// Ignore topics that already exist
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    change: Change,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    config_keys::check_for_topic(&args.configs)?;
    if let Some(number) = args.names.iter().skip(1).find(|name| name.parse::<u32>().is_ok()) {
        tracing::warn!(
            "{number} is the name of another topic; -p {number} sets the number of partitions"
        );
    }
    let admin = admin(&args.common).await?;
    let topic = |name: &TopicName| NewTopic {
        name: name.clone(),
        partitions: args.partitions,
        assignments: Vec::new(),
        replication_factor: args.replication_factor,
        configs: args.configs.clone(),
    };
    let topics: Vec<NewTopic> = args.names.iter().map(topic).collect();
    create(&admin, &topics, args.change.dry_run, args.if_not_exists, args.common.format).await
}

/// Creates topics and prints each of them. A topic that cannot be created is an omission.
///
/// # Errors
/// If no broker answers, or stdout cannot be written.
pub async fn create(
    admin: &Admin,
    topics: &[NewTopic],
    dry_run: bool,
    if_not_exists: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let mut outcome = Outcome::new(dry_run, format);
    for (name, created) in admin.create_topics(topics, dry_run).await.map_err(explain)? {
        match created {
            Ok(_) => {
                let (would, did) =
                    (format!("create topic {name}"), format!("created topic {name}"));
                outcome.done(TopicChange::new(&name, "create"), would, did)?;
            }
            Err(error) if error.code() == Some(ErrorCode::TopicAlreadyExists) => {
                if !if_not_exists {
                    let error = anyhow::anyhow!("topic {name} already exists");
                    omissions::add(advise(error, "--if-not-exists ignores existing topics"));
                }
            }
            Err(error) => {
                omissions::add(explain(error).context(format!("cannot create topic {name}")));
            }
        }
    }
    Ok(())
}
