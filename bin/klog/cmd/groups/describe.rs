//! `klog groups describe`

use klog_client::{Admin, GroupDescription};
use klog_console::admin_args::{Common, client};
use klog_console::omissions;
use klog_console::output::note;

use super::{matching, members, offsets, refusal, state};

/// Show offsets and lag, members, or the state of groups
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Prints a line per committed or assigned partition:
  lag      records between the committed offset and the end of the log
  lag_ms   age of the first unread record; 0 without lag
  pending  whether an open transaction may change the committed offset

Examples:
  klog groups describe billing
  klog groups describe billing 'audit-.*' --members --format json")]
pub struct Args {
    /// The groups, or regular expressions with *, +, ?, | or [ [default: all]
    #[arg(value_name = "GROUP", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    groups: Vec<String>,
    /// Show the members and their assignments
    ///
    /// In a consumer group, `target` is the assignment that the member has yet to reach, and
    /// `epoch` the group epoch that it has reached. A member of a Streams group shows the input
    /// partitions of its active tasks.
    #[arg(long, conflicts_with = "state")]
    members: bool,
    /// Show the state of the groups
    ///
    /// `coordinator` is the node id of the coordinator. Classic groups have no `epoch`.
    #[arg(long)]
    state: bool,
    #[command(flatten)]
    common: Common,
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let client = client(&args.common.client).await?;
    let admin = Admin::new(&client);
    let names = if args.groups.is_empty() {
        matching::all(&admin).await?
    } else {
        let groups = matching::resolve(&admin, &args.groups).await?;
        [groups.named, groups.matched].concat()
    };
    if names.is_empty() && args.groups.is_empty() {
        note(super::none_seen(&admin).await);
    }
    let mut found: Vec<GroupDescription> = Vec::new();
    for (group, described) in admin.describe_groups(&names).await {
        match described {
            Ok(described) => found.push(described),
            Err(error) => omissions::add(refusal::refused(&admin, &group, error).await),
        }
    }
    let format = args.common.format;
    if args.members {
        members::print(&found, format)?;
    } else if args.state {
        state::print(&found, format)?;
    } else {
        offsets::print(&client, &found, format).await?;
    }
    Ok(())
}
