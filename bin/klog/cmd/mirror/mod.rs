//! `klog mirror`: copies topics and the offsets of groups between clusters and folders.
//!
//! A [`sides::Source`] reads committed batches, and a [`sides::Target`] appends them. The target
//! alone knows how far the copy is. So there is one way to recover, from a moved leader as from
//! kill -9: [`copy`] opens the target again and continues there.

mod batches;
mod cluster;
mod copy;
mod failure;
mod folder;
mod offset_map;
mod report;
mod sides;
mod topic;
mod verify;

use std::time::Duration;

use regex::Regex;

use self::report::Report;
use self::sides::Side;
use crate::admin_args::{self, Change};
use crate::exit::Ended;
use crate::logging::{self, LogArgs};
use crate::output::{ListFormat, note};
use crate::values;

/// Copy topics and groups between clusters, or to and from a folder
///
/// Creates missing topics with their configs, and copies each committed record once and in order,
/// with its partition, key, headers and timestamp. After any interruption, the same command
/// continues where the copy ended.
///
/// A side is a profile (prod), a list of servers (HOST:PORT,…) or a folder (./backup). A cluster
/// with TLS or a login needs a profile.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog mirror --from old:9092 --to new:9092 'orders.*' --groups --follow
  klog mirror --from prod --to /backup/prod --groups
  klog mirror --from /backup/prod --to staging --groups
  klog mirror --from prod --to /backup/prod --groups --verify")]
pub struct Args {
    /// Topics to copy, as regular expressions [default: all]
    ///
    /// An expression has to match the whole name. Topics whose names begin with __ are only copied
    /// if an expression names them; Kafka's internal topics never are.
    #[arg(value_name = "PATTERN", value_parser = values::whole_name)]
    patterns: Vec<Regex>,

    /// The profile, servers or folder to read
    #[arg(long, value_name = "SIDE", value_parser = sides::parse)]
    from: Side,

    /// The profile, servers or folder to write
    #[arg(long, value_name = "SIDE", value_parser = sides::parse)]
    to: Side,

    /// Also copy committed offsets: each group continues at the same record
    ///
    /// A group on the target cluster only moves forward, and only while it has no members.
    #[arg(long)]
    groups: bool,

    /// Keep copying new records, partitions, topics and offsets
    #[arg(short, long, conflicts_with_all = ["verify", "dry_run"])]
    follow: bool,

    /// Copy nothing, but compare both sides record by record
    ///
    /// The exit code is 1 if they differ, or if records are not copied yet.
    #[arg(long, conflicts_with_all = ["dry_run", "accept_loss"])]
    verify: bool,

    /// Continue although the source has deleted records that are not copied
    #[arg(long)]
    accept_loss: bool,

    /// Name of this mirror on the target cluster [default: the source's cluster id]
    ///
    /// The mirror keeps its state in the topic __klog_mirror-NAME, with the transactional id
    /// klog-mirror-NAME. A mirror that starts stops a running one of the same name.
    #[arg(long, value_name = "NAME", value_parser = name)]
    name: Option<String>,

    #[command(flatten)]
    change: Change,

    /// How to print the result
    #[arg(long, value_enum, default_value = "table", display_order = 700)]
    format: ListFormat,

    /// Time limit for a request, and for retries without progress [default: 30s]
    ///
    /// With --follow, klog retries without a limit. Units: ms, s, m, h, d.
    #[arg(long, value_name = "DURATION", value_parser = values::duration, display_order = 803)]
    timeout: Option<Duration>,
}

fn name(text: &str) -> Result<String, String> {
    match cluster::state_topic(text) {
        Ok(_) if !text.is_empty() => Ok(text.to_owned()),
        _ => Err("a name has up to 200 letters, digits, dots, underscores and hyphens".to_owned()),
    }
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    // With huge pages, each buffer of a round occupies a multiple of 2 MiB.
    crate::disable_huge_pages();
    let shows_progress = logging::wants_progress(log);
    if args.verify {
        return admin_args::run(log, verify::run(&args, shows_progress));
    }
    if args.change.dry_run {
        return admin_args::run(log, copy::show_plan(&args));
    }
    // The report outlives the work, which a signal ends at any point.
    let mut report = Report::new(shows_progress);
    let ended = admin_args::run(log, copy::run(&args, &mut report));
    let printed = report.print(args.format, ended.is_ok());
    if ended.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Ended::Signal(_)))) {
        note("stopped; the same command continues the copy");
    }
    ended.and(printed)
}
