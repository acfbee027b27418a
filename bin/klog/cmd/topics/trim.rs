//! `klog topics trim`

use klog_base::TopicName;
use klog_client::{Admin, ConfigResource, Isolation, OffsetSpec};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::cluster::{self, Offsets, partitions_of};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{Outcome, count, local_time, note};
use klog_console::values::{self, TimeSpec, TrimPosition};

use super::change::TopicChange;

/// Delete the oldest records of a topic
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics trim events --before -7d
  klog topics trim events --before 1000 -p 0 --dry-run")]
pub struct Args {
    /// The topic
    #[arg(value_name = "NAME", value_parser = values::topic)]
    name: TopicName,
    /// The first record to keep: OFFSET, TIME, or latest to delete all
    ///
    /// TIME deletes up to the first record of this time or later. It is like 18:00, today,
    /// "2026-01-31 18:00", -15m (ago) or @UNIX_MS. A partition that ends before OFFSET keeps its
    /// records, and the exit code is 1.
    #[arg(long, value_name = "WHERE", value_parser = values::trim_to, allow_hyphen_values = true)]
    before: TrimPosition,
    /// Only these partitions
    #[arg(short, long, value_name = "N[,…]", value_delimiter = ',', value_parser = clap::value_parser!(i32).range(0..))]
    partition: Vec<i32>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let partitions = partitions_of(&admin, &args.name, &args.partition).await?;
    check_policy(&admin, &args.name).await?;
    let at = |at| cluster::offsets(&admin, &partitions, at, Isolation::ReadUncommitted);
    let earliest = match at(OffsetSpec::Earliest).await {
        // A tiered partition does not know its start once its manifest is lost.
        Err(error) if matches!(args.before, TrimPosition::Offset(_)) => {
            tracing::warn!("{error:#}");
            Offsets::new()
        }
        earliest => earliest?,
    };
    let latest = at(OffsetSpec::Latest).await?;
    let at_time = match args.before {
        TrimPosition::Time(when) => at(OffsetSpec::At(when.at(values::now()))).await?,
        TrimPosition::Latest | TrimPosition::Offset(_) => latest.clone(),
    };
    check_position(&args, &latest, &at_time)?;
    let mut cuts = Vec::new();
    let mut too_short = Vec::new();
    for partition in &partitions {
        let offset = |found: &Offsets| found.get(partition).and_then(|found| found.offset);
        let first = offset(&earliest).unwrap_or(0);
        let end = offset(&latest).unwrap_or(0);
        let before = match args.before {
            TrimPosition::Offset(offset) => offset,
            // No record is that new: all are deleted.
            TrimPosition::Time(_) | TrimPosition::Latest => offset(&at_time).unwrap_or(end),
        };
        let is_beyond = matches!(args.before, TrimPosition::Offset(_)) && before > end;
        if is_beyond && first < end {
            too_short.push(partition.1.to_string());
        } else if !is_beyond && before > first {
            cuts.push(Cut { partition: partition.1, first, before });
        }
    }
    if cuts.is_empty() && too_short.is_empty() {
        note(format!("{} has no records before that position", args.name));
    }
    if !too_short.is_empty() {
        let name = &args.name;
        let numbers = too_short.join(",");
        let error =
            anyhow::anyhow!("did not trim {name}[{numbers}]: the log ends before that offset");
        let hint = format!(
            "each partition has its own offsets: select some with -p, or give a time; `klog topics offsets {name}` shows the ends"
        );
        omissions::add(advise(error, hint));
    }
    trim(&args, &admin, &cuts).await
}

/// Refuses a position after the end of all partitions. It would delete every record, which is the
/// job of `latest`.
fn check_position(args: &Args, latest: &Offsets, at_time: &Offsets) -> anyhow::Result<()> {
    let name = &args.name;
    let end = latest.values().filter_map(|it| it.offset).max().unwrap_or(0);
    let error = match args.before {
        TrimPosition::Offset(offset) if offset > end => {
            values::check_offset("--before", offset, end)?;
            anyhow::anyhow!("{name} has no offset {offset}: the largest end offset is {end}")
        }
        TrimPosition::Time(when @ TimeSpec::At(time))
            if when.is_future() && at_time.values().all(|it| it.offset.is_none()) =>
        {
            anyhow::anyhow!(
                "{} is in the future, after all records of {name}",
                local_time(Some(time.0))
            )
        }
        _ => return Ok(()),
    };
    Err(advise(error, "--before -7d keeps the last 7 days; --before latest deletes all records"))
}

/// Refuses topics that are only compacted. Brokers refuse them too, but give no reason.
async fn check_policy(admin: &Admin, name: &TopicName) -> anyhow::Result<()> {
    let topic = ConfigResource::Topic(name.to_string());
    // A user without the right to see configs gets the broker's answer.
    let Ok(described) = admin.describe_configs(&[topic], false).await else { return Ok(()) };
    let configs = described.into_iter().filter_map(|(_, configs)| configs.ok()).flatten();
    let policy = configs.filter(|config| config.name == "cleanup.policy").find_map(|c| c.value);
    let Some(policy) = policy.filter(|policy| !policy.contains("delete")) else { return Ok(()) };
    let error = anyhow::anyhow!("topic {name} has cleanup.policy={policy}: it cannot be trimmed");
    Err(advise(
        error,
        format!(
            "write null values to delete single keys; `klog topics alter {name} -c cleanup.policy=compact,delete` \
             allows trimming, but also deletes by retention"
        ),
    ))
}

/// Deletes the offsets from `first` to `before` - 1.
struct Cut {
    partition: i32,
    first: i64,
    before: i64,
}

async fn trim(args: &Args, admin: &Admin, cuts: &[Cut]) -> anyhow::Result<()> {
    let dry_run = args.destroy.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let what = |cut: &Cut| format!("{}[{}] up to offset {}", args.name, cut.partition, cut.before);
    if dry_run || cuts.is_empty() {
        for cut in cuts {
            let would = format!("trim {} (the first offset is {})", what(cut), cut.first);
            outcome.done(
                trimmed(&args.name, cut.partition, &cut.before.to_string()),
                would,
                String::new(),
            )?;
        }
        return Ok(());
    }
    let offsets: i64 = cuts.iter().map(|cut| cut.before - cut.first).sum();
    let name = &args.name;
    let (offsets, over) = (count(offsets, "offset"), count(cuts.len(), "partition"));
    args.destroy.confirm(&format!("delete {offsets} of {name}, in {over}")).await?;
    let wanted: Vec<_> = cuts.iter().map(|cut| (name.clone(), cut.partition, cut.before)).collect();
    for ((name, partition), cut) in admin.delete_records(&wanted).await.map_err(explain)? {
        match cut {
            Ok(first) => {
                let did = format!("trimmed {name}[{partition}]: the first offset is now {first}");
                let first = first.to_string();
                outcome.done(trimmed(&name, partition, &first), String::new(), did)?;
            }
            Err(error) => {
                let context = format!("cannot trim {name}[{partition}]");
                omissions::add(explain(error).context(context));
            }
        }
    }
    Ok(())
}

fn trimmed<'a>(topic: &'a TopicName, partition: i32, first: &'a str) -> TopicChange<'a> {
    TopicChange {
        partition: Some(partition),
        value: Some(first),
        ..TopicChange::new(topic, "trim")
    }
}
