//! `klog topics delete`

use std::collections::BTreeMap;

use klog_base::{ErrorCode, TopicId, TopicName};
use klog_client::{Admin, ClientError, TopicListing, Withheld};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::Outcome;

use super::change::TopicChange;
use super::matching::{NameOrPattern, Purpose, name_or_pattern, resolve};

/// Delete topics with all their records
///
/// A cluster of klog nodes keeps them in its trash for a while: `klog topics undelete` brings one back.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog topics delete events
  klog topics delete old-1 old-2 --yes --if-exists
  klog topics delete 'test-.*' --dry-run")]
pub struct Args {
    /// The topics, or regular expressions with *, +, ?, | or [
    #[arg(required = true, value_name = "NAME", value_parser = name_or_pattern)]
    names: Vec<NameOrPattern>,
    /// Ignore topics that do not exist
    #[arg(long)]
    if_exists: bool,
    /// Remove the records at once, and also those of these topics in the trash
    #[arg(long)]
    purge: bool,
    /// Also delete Kafka's internal topics
    ///
    /// Without `__consumer_offsets` all groups lose their committed offsets. Without
    /// `__transaction_state` open transactions never end.
    #[arg(long)]
    internal: bool,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

/// The consequence of deleting an internal topic.
fn loss(name: &str) -> &'static str {
    match name {
        "__consumer_offsets" => "without it, all groups lose their committed offsets",
        "__transaction_state" => {
            "without it, open transactions never end, and old transactional producers can write"
        }
        _ => "the cluster needs it",
    }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let purpose = if args.if_exists { Purpose::ChangeIfExists } else { Purpose::Change };
    let names = resolve(&admin, &args.names, purpose).await?;
    let listed = admin.list_topics().await.map_err(explain)?;
    let known: BTreeMap<TopicName, TopicListing> =
        listed.into_iter().map(|topic| (topic.name.clone(), topic)).collect();
    let trashed = if args.purge { in_trash(&admin, &names).await } else { Vec::new() };
    let (mut existing, mut missing): (Vec<TopicName>, Vec<TopicName>) =
        names.into_iter().partition(|name| known.contains_key(name));
    missing.retain(|name| trashed.iter().all(|(trashed, _)| trashed != name));
    let mut outcome = Outcome::new(args.destroy.change.dry_run, args.common.format);
    let is_protected = |name: &TopicName| !args.internal && known[name].internal;
    for name in existing.extract_if(.., |name| is_protected(name)) {
        let error = anyhow::anyhow!("topic {name} is internal: {}", loss(&name));
        omissions::add(advise(error, "--internal deletes it anyway"));
    }
    omit_missing(&admin, &missing, args.if_exists).await?;
    if existing.is_empty() && trashed.is_empty() {
        return Ok(());
    }
    if args.destroy.change.dry_run {
        for name in existing {
            let would = format!("delete topic {name} with all its records");
            outcome.done(TopicChange::new(&name, "delete"), would, String::new())?;
        }
        for (name, _) in trashed {
            let would = format!("remove topic {name} from the trash");
            outcome.done(TopicChange::new(&name, "purge"), would, String::new())?;
        }
        return Ok(());
    }
    let old = trashed.iter().map(|(name, _)| format!("{name} in the trash"));
    let names = existing.iter().map(ToString::to_string).chain(old).collect::<Vec<_>>().join(", ");
    args.destroy.confirm(&format!("delete {names} with all records")).await?;
    for (name, deleted) in admin.delete_topics(&existing).await.map_err(explain)? {
        if let Err(error) = deleted {
            omissions::add(explain(error).context(format!("cannot delete topic {name}")));
            continue;
        }
        let did = format!("deleted topic {name}");
        outcome.done(TopicChange::new(&name, "delete"), String::new(), did)?;
        if let Some(topic) = known.get(&name).filter(|_| args.purge) {
            purge(&admin, &name, topic.id).await.unwrap_or_else(omissions::add);
        }
    }
    for (name, id) in trashed {
        match purge(&admin, &name, id).await {
            Ok(()) => {
                let did = format!("removed topic {name} from the trash");
                outcome.done(TopicChange::new(&name, "purge"), String::new(), did)?;
            }
            Err(error) => omissions::add(error),
        }
    }
    Ok(())
}

/// A topic that this user may not describe is not listed either, but may exist.
async fn omit_missing(admin: &Admin, missing: &[TopicName], if_exists: bool) -> anyhow::Result<()> {
    if missing.is_empty() {
        return Ok(());
    }
    for (topic, described) in admin.describe_topics(missing).await.map_err(explain)? {
        match described {
            Err(error) if error.withheld() == Some(Withheld::Denied) => {
                omissions::add(explain(error).context(format!("cannot delete topic {topic}")));
            }
            _ if if_exists => {}
            _ => {
                let hint = "`klog topics list` shows all topics; --if-exists ignores missing ones";
                omissions::add(advise(ClientError::UnknownTopic { topic }, hint));
            }
        }
    }
    Ok(())
}

/// The earlier topics of these names, as far as the user may see them.
async fn in_trash(admin: &Admin, names: &[TopicName]) -> Vec<(TopicName, TopicId)> {
    let topics = match admin.describe_trash().await {
        Ok(trash) => trash.topics,
        Err(error) if error.withheld() == Some(Withheld::Absent) => Vec::new(),
        Err(error) => {
            omissions::add(explain(error).context("cannot look for earlier topics in the trash"));
            Vec::new()
        }
    };
    let topics = topics.into_iter();
    topics.filter(|topic| names.contains(&topic.name)).map(|topic| (topic.name, topic.id)).collect()
}

/// Succeeds if the trash does not have the topic, or the cluster has no trash.
async fn purge(admin: &Admin, name: &TopicName, id: TopicId) -> anyhow::Result<()> {
    use ErrorCode::{InvalidConfig, UnknownTopicId, UnknownTopicOrPartition};
    let Err(error) = admin.purge_topic(name, id).await else { return Ok(()) };
    match error.code() {
        Some(UnknownTopicId | UnknownTopicOrPartition | InvalidConfig) => Ok(()),
        _ => Err(explain(error).context(format!("cannot remove topic {name} from the trash"))),
    }
}
