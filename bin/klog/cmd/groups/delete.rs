//! `klog groups delete`

use std::collections::{BTreeMap, BTreeSet};

use klog_client::{Admin, GroupListing, GroupState};
use klog_console::admin_args::{Common, Destroy, admin};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::Outcome;

use super::change::GroupChange;
use super::refusal;

/// Delete groups without members, and their committed offsets
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog groups delete billing --dry-run
  klog groups delete old-1 old-2 --yes")]
pub struct Args {
    /// The groups
    #[arg(required = true, value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    groups: Vec<String>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

fn deleted(group: &str) -> GroupChange<'_> {
    GroupChange { group, topic: None, partition: None, change: "delete", offset: None }
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let admin = admin(&args.common).await?;
    let dry_run = args.destroy.change.dry_run;
    let mut outcome = Outcome::new(dry_run, args.common.format);
    let listed = admin.list_groups(&[], &[]).await.map_err(explain)?;
    let listed: BTreeMap<&str, &GroupListing> =
        listed.iter().map(|listing| (listing.group.as_str(), listing)).collect();
    let (mut idle, mut seen) = (Vec::new(), BTreeSet::new());
    for group in args.groups.iter().filter(|group| seen.insert(*group)) {
        match check_idle(&admin, group, listed.get(group.as_str()).copied()).await {
            Ok(()) => idle.push(group.clone()),
            Err(error) => omissions::add(error),
        }
    }
    if idle.is_empty() {
        return Ok(());
    }
    if dry_run {
        for group in &idle {
            let would = format!("delete group {group} with its committed offsets");
            outcome.done(deleted(group), would, String::new())?;
        }
        return Ok(());
    }
    args.destroy.confirm(&format!("delete {} with all offsets", idle.join(", "))).await?;
    for (group, deletion) in admin.delete_groups(&idle).await {
        match deletion {
            Ok(()) => {
                outcome.done(deleted(&group), String::new(), format!("deleted group {group}"))?;
            }
            Err(error) => {
                let error = explain(error).context(format!("cannot delete group {group}"));
                omissions::add(error);
            }
        }
    }
    Ok(())
}

/// Fails if the group does not exist or has members.
async fn check_idle(
    admin: &Admin,
    group: &str,
    listed: Option<&GroupListing>,
) -> anyhow::Result<()> {
    let Some(listed) = listed else { return Err(refusal::missing(group)) };
    match &listed.state {
        None | Some(GroupState::Empty | GroupState::Dead) => return Ok(()),
        Some(_) => {}
    }
    for (_, described) in admin.describe_groups(&[group.to_owned()]).await {
        if let Ok(described) = described {
            return refusal::must_be_idle(&described);
        }
    }
    Err(advise(anyhow::anyhow!("group {group} is in use"), "stop its members first"))
}
