//! `klog apply`

mod lines;

use std::io::{IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_apply::{ApplyError, Manifest, Plan, Problem, UnmanagedConfig, ValueParsers, Work};
use klog_base::{Order as _, decode_text};
use klog_client::Admin;

use crate::admin_args::{self, Common, Destroy};
use crate::connect::explain;
use crate::exit::{advise, usage};
use crate::logging::{LogArgs, wants_progress};
use crate::moves::resize;
use crate::output::{Failures, count, note};
use crate::survey::with_spinner;
use crate::values::{duration, size, whole_name};

/// More problems than these are only counted.
const SHOWN: usize = 20;

/// Make topics, ACLs, quotas and the cluster's configs match files
///
/// klog checks the files, prints the difference as a plan, lets the cluster validate it, and asks
/// before it changes anything. `klog export` prints such a file.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "With --dry-run the exit code is 1 if the plan has a change.

A file:
  topics:
    orders:
      partitions: 12
      configs:
        retention.ms: 7d
  acls:
    - allow: User:billing
      operations: [read]
      resource: topic:orders

Examples:
  klog apply cluster.yaml
  klog apply teams/*.yaml --prune --dry-run")]
pub struct Args {
    /// Files in YAML or JSON; - is stdin [default: stdin]
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Also delete the topics, configs, ACLs and quotas that the files lack
    ///
    /// Only for the sections that the files have: without `acls`, all ACLs stay.
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let parsers = ValueParsers { duration, size, whole_name };
    let manifest = Manifest::read(&sources(&args.files)?, parsers).map_err(refusal)?;
    admin_args::run(log, apply(&args, &manifest, wants_progress(log)))
}

/// The names and texts of the files.
///
/// # Errors
/// If a file cannot be read, or is no text.
fn sources(files: &[PathBuf]) -> anyhow::Result<Vec<(String, String)>> {
    if files.is_empty() && std::io::stdin().is_terminal() {
        return Err(advise(
            usage("name a file to apply"),
            "`klog export > cluster.yaml` makes one",
        ));
    }
    let source = |path: &Path| {
        let mut bytes = Vec::new();
        let (name, read) = match path == Path::new("-") {
            true => ("stdin".to_owned(), std::io::stdin().read_to_end(&mut bytes)),
            false => {
                let file = std::fs::File::open(path);
                (path.display().to_string(), file.and_then(|mut it| it.read_to_end(&mut bytes)))
            }
        };
        read.with_context(|| format!("cannot read {name}"))?;
        let text = decode_text(&bytes).with_context(|| format!("cannot read {name}"))?;
        Ok((name, text.into_owned()))
    };
    match files {
        [] => Ok(vec![source(Path::new("-"))?]),
        files => files.iter().map(|path| source(path)).collect(),
    }
}

async fn apply(args: &Args, manifest: &Manifest, shows_progress: bool) -> anyhow::Result<()> {
    let admin = admin_args::admin(&args.common).await?;
    let planning = async {
        let mut plan = klog_apply::compare(&admin, manifest, args.prune).await.map_err(explain)?;
        klog_apply::validate(&admin, &mut plan).await.map_err(explain_apply).map(|()| plan)
    };
    let plan = with_spinner(shows_progress, "comparing", planning).await?;
    if !plan.problems.is_empty() {
        return Err(refusal(plan.problems));
    }
    let dry_run = args.destroy.change.dry_run;
    lines::print(&plan.steps, dry_run, args.common.format)?;
    plan.skipped.iter().for_each(|skipped| note(format!("skipped {skipped}")));
    if plan.kept > 0 {
        let kept = count(plan.kept, "item");
        note(format!("the cluster has {kept} that the files lack; --prune deletes them"));
    }
    let changes = count(plan.changes(), "change");
    if plan.steps.is_empty() {
        note("nothing to change");
    } else if dry_run {
        let error = anyhow::anyhow!("the cluster differs from the files by {changes}");
        return Err(advise(error, "the same command without --dry-run makes the changes"));
    } else {
        let question = match plan.losses() {
            0 => format!("apply {changes}"),
            losses => format!("apply {changes}, of which {losses} can delete records"),
        };
        args.destroy.confirm(&question).await?;
        execute(&admin, args, &plan, shows_progress).await?;
        // A script may use the changes at once, and a second `apply` must find nothing.
        let verifying = klog_apply::until_visible(&admin, manifest, &plan);
        with_spinner(shows_progress, "verifying", verifying).await.map_err(explain_apply)?;
        note(format!("{changes} applied"));
    }
    if plan.skipped.is_empty() {
        return Ok(());
    }
    let error = anyhow::anyhow!("skipped {} for missing rights", count(plan.skipped.len(), "item"));
    Err(advise(error, "`klog acls create` grants rights"))
}

async fn execute(
    admin: &Admin,
    args: &Args,
    plan: &Plan,
    shows_progress: bool,
) -> anyhow::Result<()> {
    let mut done = 0;
    for (alike, work) in klog_apply::batches(plan) {
        let results = with_spinner(shows_progress, "applying", take(admin, args, work)).await;
        let mut failures = Failures::default();
        for (step, result) in alike.iter().zip(results) {
            match result {
                Ok(()) => done += step.lines.len(),
                Err(error) => failures.add(error.context(format!("cannot {}", step.summary()))),
            }
        }
        failures.finish().inspect_err(|_| {
            let all = count(plan.changes(), "change");
            note(format!("stopped after {done} of {all}; the same command continues"));
        })?;
    }
    Ok(())
}

/// Returns a result for each step.
async fn take(admin: &Admin, args: &Args, work: Work<'_>) -> Vec<anyhow::Result<()>> {
    match work {
        Work::Send(requests) => {
            requests.send(admin).await.into_iter().map(|sent| sent.map_err(explain)).collect()
        }
        Work::Resize(topics) => {
            let mut results = Vec::new();
            for (topic, replicas) in topics {
                results.push(resize(admin, topic, replicas, false, args.common.format).await);
            }
            results
        }
    }
}

fn explain_apply(error: ApplyError) -> anyhow::Error {
    match &error {
        ApplyError::NotValidated { source, .. } | ApplyError::NotVerified(source) => {
            explain(source.clone()).context(error.to_string())
        }
        ApplyError::NotVisible { .. } => advise(error, "--dry-run shows the remaining difference"),
    }
}

/// One error for all problems of the files.
fn refusal(problems: Vec<Problem>) -> anyhow::Error {
    let elsewhere = "`klog cluster configs --set` sets it";
    let with_hint = |Problem { place, text, config }| match config {
        None => (place, text),
        Some(UnmanagedConfig::Secret) => (place, format!("{text}; {elsewhere}")),
        Some(UnmanagedConfig::Unknown) => {
            (place, format!("{text}; if a plugin has it, {elsewhere}"))
        }
    };
    let mut problems = Vec::from_iter(problems.into_iter().map(with_hint));
    problems.order();
    problems.dedup();
    let mut text =
        format!("the files have {}; nothing was changed", count(problems.len(), "problem"));
    for (place, problem) in problems.iter().take(SHOWN) {
        text.push_str(&format!("\n  {place}: {problem}"));
    }
    if problems.len() > SHOWN {
        text.push_str(&format!("\n  and {} more", problems.len() - SHOWN));
    }
    anyhow::anyhow!(text)
}
