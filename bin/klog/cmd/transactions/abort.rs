//! `klog transactions abort`

use anyhow::Context as _;
use klog_base::{ErrorCode, Millis, TopicName, quoted};
use klog_client::{Admin, OpenTransaction, TransactionFilter};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::output::Outcome;
use klog_console::{cluster, omissions, values};

use super::change::TransactionChange;
use super::describe::missing;

/// Abort open transactions, by their id, or a hanging one by its partition
///
/// With ID the coordinator aborts the open transaction and fences its producer: the producer has to
/// be restarted before it can write again. With --topic klog writes the missing abort marker into
/// the partition; it refuses transactions that their coordinator still knows.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog transactions abort billing-1 --dry-run
  klog transactions abort --topic orders --partition 3 --producer-id 4007 --yes")]
pub struct Args {
    /// The transactional ids
    #[arg(value_name = "ID", required_unless_present = "topic", conflicts_with = "topic", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    ids: Vec<String>,
    /// The topic of a hanging transaction
    #[arg(long, value_name = "T", requires_all = ["partition", "producer_id"], value_parser = values::topic)]
    topic: Option<TopicName>,
    /// The partition of the hanging transaction
    #[arg(long, value_name = "P", requires = "topic", value_parser = clap::value_parser!(i32).range(0..))]
    partition: Option<i32>,
    /// The producer of the hanging transaction
    #[arg(long, value_name = "N", requires = "topic")]
    producer_id: Option<i64>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    match (&args.topic, args.partition, args.producer_id) {
        (Some(topic), Some(partition), Some(producer_id)) => {
            at_partition(&args, &admin, (topic.clone(), partition), producer_id).await
        }
        _ => by_id(&args, &admin).await,
    }
}

async fn by_id(args: &Args, admin: &Admin) -> anyhow::Result<()> {
    let dry_run = args.destroy.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let mut known = Vec::new();
    // Fencing an unknown id would create it.
    for (id, described) in admin.describe_transactions(&args.ids).await {
        match described {
            Ok(_) => known.push(id),
            Err(error) if error.code() == Some(ErrorCode::TransactionalIdNotFound) => {
                omissions::add(missing(&id));
            }
            Err(error) => omissions::add(explain(error)),
        }
    }
    if dry_run {
        for id in &known {
            let would = format!("abort the open transaction of {id}, and fence its producer");
            outcome.done(change_by_id(id), would, String::new())?;
        }
        return Ok(());
    }
    if known.is_empty() {
        return Ok(());
    }
    args.destroy.confirm(&format!("fence the producers of {}", known.join(", "))).await?;
    for (id, fenced) in admin.fence_producers(&known).await {
        match fenced {
            Ok(fenced) => {
                let change = TransactionChange {
                    producer_id: Some(fenced.producer_id),
                    producer_epoch: Some(fenced.producer_epoch.into()),
                    ..change_by_id(&id)
                };
                outcome.done(change, String::new(), format!("fenced the producer of {id}"))?;
            }
            Err(error) => {
                omissions::add(explain(error).context(format!("cannot abort {id}")));
            }
        }
    }
    Ok(())
}

fn change_by_id(id: &str) -> TransactionChange<'_> {
    TransactionChange {
        transactional_id: Some(id),
        change: "abort",
        ..TransactionChange::default()
    }
}

async fn at_partition(
    args: &Args,
    admin: &Admin,
    (topic, partition): cluster::Partition,
    producer_id: i64,
) -> anyhow::Result<()> {
    let here = format!("{topic}[{partition}]");
    cluster::partitions_of(admin, &topic, &[partition]).await?;
    let open = find(admin, &(topic.clone(), partition), producer_id).await?;
    let open = open.ok_or_else(|| {
        let error = anyhow::anyhow!("producer {producer_id} has no open transaction in {here}");
        advise(error, format!("`klog transactions hanging --topic {topic}` shows hanging ones"))
    })?;
    check_hanging(admin, &open).await?;
    let change = TransactionChange {
        topic: Some(&topic),
        partition: Some(partition),
        producer_id: Some(producer_id),
        producer_epoch: Some(open.producer.producer_epoch),
        change: "abort",
        ..TransactionChange::default()
    };
    let dry_run = args.destroy.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let what = format!("the transaction of producer {producer_id} in {here}");
    if !dry_run {
        args.destroy.confirm(&format!("abort {what}")).await?;
        let aborted = admin.abort_open_transaction(&open).await.map_err(explain);
        aborted.with_context(|| format!("cannot abort {what}"))?;
    }
    outcome.done(change, format!("abort {what}"), format!("aborted {what}"))
}

async fn find(
    admin: &Admin,
    partition: &cluster::Partition,
    producer_id: i64,
) -> anyhow::Result<Option<OpenTransaction>> {
    let all = Millis(i64::MAX);
    let open = admin.open_transactions(std::slice::from_ref(partition), None, all).await;
    let open = open.map_err(explain)?;
    Ok(open.into_iter().find(|open| open.producer.producer_id == producer_id))
}

/// Refuses a transaction that its coordinator knows: other partitions may still commit it.
async fn check_hanging(admin: &Admin, open: &OpenTransaction) -> anyhow::Result<()> {
    let hanging = admin.hanging_transactions(vec![open.clone()]).await.map_err(explain)?;
    if !hanging.is_empty() {
        return Ok(());
    }
    let producer_ids = vec![open.producer.producer_id];
    let filter = TransactionFilter { producer_ids, ..TransactionFilter::default() };
    let owner = admin.list_transactions(&filter).await.map_err(explain)?.into_iter().next();
    let id = owner.map_or_else(|| "ID".to_owned(), |owner| owner.transactional_id);
    let error = anyhow::anyhow!("the transaction does not hang: {id} is still in progress");
    Err(advise(
        error,
        format!(
            "`klog transactions abort {word}` aborts it and fences its producer",
            word = quoted(&*id)
        ),
    ))
}
