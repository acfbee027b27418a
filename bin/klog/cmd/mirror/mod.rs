//! `klog mirror`: copies topics and the offsets of groups between clusters and folders.

mod hints;
mod report;
mod sides;

use std::collections::BTreeSet;
use std::time::Duration;

use klog_mirror::{MirrorJob, MirrorNote, TopicPattern};
use parking_lot::Mutex;

use self::hints::explain;
use self::report::Report;
use self::sides::Location;
use crate::admin_args::{self, Change};
use crate::exit::Ended;
use crate::logging::{self, LogArgs};
use crate::output::{ListFormat, Progress, note};
use crate::values;

const RETRY_LIMIT: Duration = Duration::from_secs(30);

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
    #[arg(value_name = "PATTERN", value_parser = pattern)]
    patterns: Vec<TopicPattern>,

    /// The profile, servers or folder to read
    #[arg(long, value_name = "SIDE", value_parser = sides::parse)]
    from: Location,

    /// The profile, servers or folder to write
    #[arg(long, value_name = "SIDE", value_parser = sides::parse)]
    to: Location,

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

fn pattern(text: &str) -> Result<TopicPattern, String> {
    Ok(TopicPattern { text: text.to_owned(), whole_name: values::whole_name(text)? })
}

fn name(text: &str) -> Result<String, String> {
    match klog_mirror::state_topic(text) {
        Ok(_) if !text.is_empty() => Ok(text.to_owned()),
        _ => Err("a name has up to 200 letters, digits, dots, underscores and hyphens".to_owned()),
    }
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    // With huge pages, each buffer of a round occupies a multiple of 2 MiB.
    crate::disable_huge_pages();
    let shows_progress = logging::wants_progress(log);
    if args.verify {
        return admin_args::run(log, verify(&args, shows_progress));
    }
    if args.change.dry_run {
        return admin_args::run(log, plan(&args));
    }
    // The report outlives the work, which a signal ends at any point.
    let mut report = Report::new(shows_progress);
    let ended = admin_args::run(log, copy(&args, &mut report));
    let printed = report.print(args.format, ended.is_ok());
    if ended.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Ended::Signal(_)))) {
        note("stopped; the same command continues the copy");
    }
    ended.and(printed)
}

async fn copy(args: &Args, report: &mut Report) -> anyhow::Result<()> {
    klog_mirror::copy(&job(args).await?, report).await.map_err(explain)
}

async fn plan(args: &Args) -> anyhow::Result<()> {
    let planned = klog_mirror::plan(&job(args).await?).await.map_err(explain)?;
    report::print_plan(planned, args.format)
}

async fn verify(args: &Args, shows_progress: bool) -> anyhow::Result<()> {
    let job = job(args).await?;
    let progress = Progress::bytes(shows_progress, None);
    let compared =
        klog_mirror::verify(&job, &|topic, bytes| progress.advance_to(bytes, || topic.to_string()))
            .await;
    progress.finish();
    report::print_comparison(compared.map_err(explain)?, args.format)
}

async fn job(args: &Args) -> anyhow::Result<MirrorJob> {
    let (from, to) = sides::connect(args).await?;
    // Each note appears once, also in a mirror that runs for weeks.
    let shown = Mutex::new(BTreeSet::new());
    let note_once = move |news: MirrorNote| {
        if shown.lock().insert(news.to_string()) {
            note(news);
        }
    };
    Ok(MirrorJob {
        from,
        to,
        patterns: args.patterns.clone(),
        groups: args.groups,
        follow: args.follow,
        accept_loss: args.accept_loss,
        name: args.name.clone(),
        retry_limit: (!args.follow).then(|| args.timeout.unwrap_or(RETRY_LIMIT)),
        on_note: Box::new(note_once),
    })
}
