//! `klog groups delete-offsets`

use klog_base::{ErrorCode, quoted};
use klog_client::ClientError;
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::cluster::Partition;
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{Outcome, count};
use klog_console::selection::{Selected, selected};

use super::change::GroupChange;
use super::{refusal, share};

/// Delete committed offsets of a group
///
/// klog refuses topics that a member of the group reads.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog groups delete-offsets billing --topic orders --dry-run
  klog groups delete-offsets billing --topic orders:0,2 --topic audit --yes")]
pub struct Args {
    /// The group
    #[arg(value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    group: String,
    /// A topic, or some of its partitions; may be given more than once
    #[arg(long, required = true, value_name = "T[:P,…]", value_parser = selected)]
    topic: Vec<Selected>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let (group, dry_run) = (&args.group, args.destroy.change.dry_run);
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let names = [group.clone()];
    for (_, described) in admin.describe_groups(&names).await {
        if let Err(error) = described {
            return Err(refusal::refused(&admin, group, error).await);
        }
    }
    let mut committed = share::offsets(&admin, group, false).await.map_err(explain)?;
    let all = committed.clone();
    for Selected { topic, partitions } in &args.topic {
        let mut missing = Vec::new();
        if committed.keys().all(|(name, _)| name != topic) {
            missing.push(format!("topic {topic}"));
        } else {
            let absent = partitions.iter().filter(|it| !all.contains_key(&(topic.clone(), **it)));
            missing.extend(absent.map(|partition| format!("topic {topic}, partition {partition}")));
        }
        for what in missing {
            let error = anyhow::anyhow!("group {group} has no committed offsets of {what}");
            let hint = format!("`klog groups describe {}` shows all", quoted(group));
            omissions::add(advise(error, hint));
        }
    }
    committed.retain(|partition, _| args.topic.iter().any(|topic| topic.has(partition)));
    if committed.is_empty() {
        return Ok(());
    }
    if !dry_run {
        let offsets = count(committed.len(), "offset");
        args.destroy.confirm(&format!("delete {offsets} of group {group}")).await?;
        let partitions: Vec<Partition> = committed.keys().cloned().collect();
        let deletions = if share::is_share_group(&admin, group).await {
            share::delete_topics(&admin, group, &committed, &all).await.map(|()| Vec::new())?
        } else {
            admin.delete_group_offsets(group, &partitions).await.map_err(explain)?
        };
        for (partition, deletion) in deletions {
            if let Err(error) = deletion {
                committed.remove(&partition);
                omissions::add(refused(group, &partition, error));
            }
        }
    }
    for ((topic, partition), committed) in &committed {
        let what =
            format!("offset {} of {topic}[{partition}] from group {group}", committed.offset);
        let change = GroupChange {
            group,
            topic: Some(topic),
            partition: Some(*partition),
            change: "delete-offsets",
            offset: Some(committed.offset),
        };
        outcome.done(change, format!("delete {what}"), format!("deleted {what}"))?;
    }
    Ok(())
}

fn refused(group: &str, (topic, partition): &Partition, error: ClientError) -> anyhow::Error {
    let subscribed = error.code() == Some(ErrorCode::GroupSubscribedToTopic);
    let error = explain(error).context(format!("cannot delete the offset of {topic}[{partition}]"));
    if subscribed {
        let hint = format!(
            "stop the members that read {topic} first: `klog groups describe {word} --members`",
            word = quoted(group)
        );
        advise(error, hint)
    } else {
        error
    }
}
