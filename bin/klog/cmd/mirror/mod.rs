//! `klog mirror`: copies topics and the offsets of groups between clusters and folders.

mod hints;
mod report;
mod sides;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use klog_base::TopicName;
use klog_console::admin_args::{self, Change};
use klog_console::exit::{Ended, advise, usage};
use klog_console::logging::{self, LogArgs};
use klog_console::omissions;
use klog_console::output::{ListFormat, Progress, Stdout, note};
use klog_console::values::{self, TimeSpec};
use klog_mirror::{MirrorJob, OnNote, Side, TopicPattern};
use parking_lot::Mutex;

use self::hints::{explain, explain_omission};
use self::report::Report;
use self::sides::{Location, SideArgs};

const RETRY_LIMIT: Duration = Duration::from_secs(30);

/// Copy topics and groups between clusters and directories
///
/// Creates missing topics with their configs, and copies each committed record once and in order,
/// with its partition, key, headers and timestamp. After any interruption, the same command
/// continues where the copy ended.
///
/// A side is a profile (prod), a list of servers (HOST:PORT,…) or a directory (./backup). A cluster
/// with TLS or a login needs a profile or a file of properties. klog copies the schemas of the
/// records with their ids, into a directory or to a target with the property schema.registry.url.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog mirror --from old:9092 --to new:9092 'orders.*' --groups --follow
  klog mirror --from prod --to /backup/prod --groups
  klog mirror --from /backup/prod --to staging --groups
  klog mirror --from prod --to /backup/prod --groups --verify
  klog mirror --from prod --to prod --rename dlq.jobs=jobs --append")]
pub struct Args {
    /// Topics to copy, as regular expressions [default: all]
    ///
    /// An expression has to match the whole name. Topics whose names begin with __ are only copied
    /// if an expression names them; Kafka's internal topics never are.
    #[arg(value_name = "PATTERN", value_parser = values::topic_pattern)]
    patterns: Vec<TopicPattern>,

    /// Leave out topics that match this regular expression; may be given more than once
    #[arg(long, value_name = "PATTERN", value_parser = values::topic_pattern)]
    exclude: Vec<TopicPattern>,

    /// Give a topic another name on the target, also within one cluster
    ///
    /// Without a PATTERN, klog copies only the renamed topics. The new topic must have no other
    /// producer, unless --append is given. May be given more than once.
    #[arg(long, value_name = "FROM=TO", value_parser = rename)]
    rename: Vec<(TopicName, TopicName)>,

    /// Add the records to topics that have other records, for example to replay dead letters
    ///
    /// Each record is added once: the same command later adds only new records. If the numbers of
    /// partitions differ, a record's key chooses its partition. The target must be a cluster.
    #[arg(long)]
    append: bool,

    /// Begin a new copy at the first record of this time
    ///
    /// A time is like 18:00, "2026-01-31 18:00", -15m (ago) or @UNIX_MS.
    #[arg(long, value_name = "TIME", value_parser = values::when, allow_hyphen_values = true)]
    since: Option<TimeSpec>,

    /// End before the first record of this time
    #[arg(long, value_name = "TIME", value_parser = values::when, allow_hyphen_values = true, conflicts_with = "follow")]
    until: Option<TimeSpec>,

    /// Limit the copy to this average rate, in bytes per second: 10MB, 64MiB
    #[arg(long, value_name = "SIZE", value_parser = values::rate, conflicts_with = "verify")]
    rate: Option<u64>,

    /// The profile, servers or directory to read
    #[arg(long, value_name = "SIDE", value_parser = sides::parse, required_unless_present = "from_config")]
    from: Option<Location>,

    /// The profile, servers or directory to write
    #[arg(long, value_name = "SIDE", value_parser = sides::parse, required_unless_present = "to_config")]
    to: Option<Location>,

    /// Read the source's client properties from a Java properties file
    #[arg(long, value_name = "FILE")]
    from_config: Option<PathBuf>,

    /// The same for the target
    #[arg(long, value_name = "FILE")]
    to_config: Option<PathBuf>,

    /// Also copy committed offsets: each group continues at the same record
    ///
    /// A group on the target cluster moves only while it has no members. It moves back only if it has
    /// not run there.
    #[arg(long)]
    groups: bool,

    /// Keep copying new records, partitions, topics and offsets
    #[arg(short, long, conflicts_with_all = ["verify", "dry_run"])]
    follow: bool,

    /// Copy nothing, but compare both sides record by record
    ///
    /// The exit code is 1 if they differ, or if records are not copied yet.
    #[arg(long, conflicts_with = "dry_run")]
    verify: bool,

    /// Accept deleted, damaged or expiring records, and missing schemas or configs
    ///
    /// With --verify, the target may lack records that are older than the source's retention.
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

    /// Time limit for a request, retries without progress, and open transactions [default: 30s]
    ///
    /// With --follow, klog retries without a limit. Units: ms, s, m, h, d.
    #[arg(long, value_name = "DURATION", value_parser = values::duration, display_order = 803)]
    timeout: Option<Duration>,
}

fn rename(text: &str) -> Result<(TopicName, TopicName), String> {
    let (from, to) = text.split_once('=').ok_or("write it as FROM=TO")?;
    let topic = |name| values::topic(name).map_err(|error| error.to_string());
    match (topic(from)?, topic(to)?) {
        (_, to) if to.is_internal() => Err(format!("the brokers manage {to}")),
        names => Ok(names),
    }
}

fn name(text: &str) -> Result<String, String> {
    match klog_mirror::state_topic(text) {
        Ok(_) if !text.is_empty() => Ok(text.to_owned()),
        _ => Err("a name has up to 200 letters, digits, dots, underscores and hyphens".to_owned()),
    }
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    // With huge pages, each buffer of a round occupies a multiple of 2 MiB.
    klog_os::platform::disable_huge_pages();
    let shows_progress = logging::wants_progress(log);
    if args.verify {
        // The exit code is the verdict, also behind `head`.
        Stdout::outlive_reader();
        return admin_args::run(log, verify(&args, shows_progress));
    }
    if args.change.dry_run {
        return admin_args::run(log, plan(&args));
    }
    // The report outlives the work, which a signal ends at any point.
    let mut report = Report::new(shows_progress, args.follow);
    let ended = admin_args::run(log, copy(&args, &mut report));
    let printed = report.print(args.format, ended.is_ok());
    if ended.as_ref().is_err_and(|error| matches!(error.downcast_ref(), Some(Ended::Signal(_)))) {
        note("stopped; the same command continues the copy");
    }
    ended.and(printed)
}

async fn copy(args: &Args, report: &mut Report) -> anyhow::Result<()> {
    klog_mirror::copy(&job(args).await?, report).await.map_err(|error| explain(error, args))
}

async fn plan(args: &Args) -> anyhow::Result<()> {
    let mut planned = Vec::new();
    let ended = klog_mirror::plan(&job(args).await?, &mut planned).await;
    if ended.is_ok() || !planned.is_empty() {
        report::print_plan(planned, args.format)?;
    }
    ended.map_err(|error| explain(error, args))
}

async fn verify(args: &Args, shows_progress: bool) -> anyhow::Result<()> {
    let job = job(args).await?;
    let progress = Progress::bytes(shows_progress, None);
    let on_read = |topic: &TopicName, bytes| progress.advance_to(bytes, || topic.to_string());
    let mut compared = Vec::new();
    let ended = klog_mirror::verify(&job, &on_read, &mut compared).await;
    progress.finish();
    if ended.is_err() && compared.is_empty() {
        return ended.map_err(|error| explain(error, args));
    }
    ended.unwrap_or_else(|error| omissions::add(explain(error, args)));
    report::print_comparison(compared, args.format)
}

/// Refuses the options that have no meaning beside `--append`.
fn check_append(args: &Args) -> anyhow::Result<()> {
    let (conflict, hint) = if matches!(args.to, Some(Location::Folder(_))) {
        ("needs a cluster as its target", "give each source a directory of its own")
    } else if args.follow {
        (
            "cannot follow: a record that returns to the source would circle for ever",
            "run the command again for new records",
        )
    } else if args.groups {
        (
            "cannot copy groups: their offsets mean nothing between other records",
            "without --groups, the target's groups read the appended records as new ones",
        )
    } else if args.verify {
        (
            "cannot be verified: the target has other records too",
            "--dry-run shows the offsets that are not appended yet",
        )
    } else {
        return Ok(());
    };
    Err(advise(usage(format!("--append {conflict}")), hint))
}

/// Prints each note once, also in a mirror that runs for weeks, and lists those that are omissions.
fn note_printer(args: &Args) -> Box<OnNote> {
    let shown = Mutex::new(BTreeSet::new());
    let options = SideArgs::of(args, Side::Target).options();
    let accepts_loss = args.accept_loss;
    let copies = !args.verify && !args.change.dry_run;
    Box::new(move |news| {
        if !shown.lock().insert(news.to_string()) {
            return;
        }
        let is_omission = news.is_omission() && !accepts_loss;
        // A copy may take hours, and the list comes only at its end.
        if copies || !is_omission {
            note(&news);
        }
        if is_omission {
            omissions::add(explain_omission(news, &options));
        }
    })
}

async fn job(args: &Args) -> anyhow::Result<MirrorJob> {
    if args.append {
        check_append(args)?;
    }
    let names = Vec::from_iter(args.rename.iter().flat_map(|(from, to)| [from, to]));
    if BTreeSet::from_iter(&names).len() < names.len() {
        return Err(usage("a name may stand only once in all options --rename"));
    }
    let [since, until] = [args.since, args.until].map(|time| Some(time?.at(values::now())));
    if since.zip(until).is_some_and(|(since, until)| since >= until) {
        return Err(usage("--since is not before --until"));
    }
    let (from, to, registries) = sides::connect(args).await?;
    Ok(MirrorJob {
        from,
        to,
        patterns: args.patterns.clone(),
        excluded: args.exclude.clone(),
        renames: args.rename.iter().cloned().collect(),
        since,
        until,
        rate: args.rate,
        registries,
        groups: args.groups,
        append: args.append,
        follow: args.follow,
        accept_loss: args.accept_loss,
        name: args.name.clone(),
        retry_limit: (!args.follow).then(|| args.timeout.unwrap_or(RETRY_LIMIT)),
        on_note: note_printer(args),
    })
}
