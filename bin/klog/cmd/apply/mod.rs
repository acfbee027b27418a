//! `klog apply`: [`manifest`] reads the files, [`state`] reads the cluster, [`plan`] compares them,
//! and [`requests`] lets the cluster validate the steps and then take them.

mod manifest;
mod plan;
mod requests;
mod risk;
pub mod state;
mod step;
mod yaml;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use klog_client::Admin;
use tokio::time::Instant;

use self::manifest::Manifest;
use self::plan::Plan;
use self::state::State;
use self::step::Step;
use self::yaml::Problem;
use crate::admin_args::{self, Common, Destroy};
use crate::exit::advise;
use crate::logging::{LogArgs, wants_progress};
use crate::output::{Failures, count, note};
use crate::survey::with_spinner;

/// In a quota, the name for each user, client or address without a quota of its own.
pub const DEFAULT: &str = "<default>";
/// In place of a topic's configs: klog leaves them as they are.
pub const UNMANAGED: &str = "unmanaged";

/// All brokers know of a change by then.
const METADATA_LAG: Duration = Duration::from_secs(10);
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
    let manifest = Manifest::read(&manifest::sources(&args.files)?).map_err(refusal)?;
    admin_args::run(log, apply(&args, &manifest, wants_progress(log)))
}

async fn compare(admin: &Admin, manifest: &Manifest, prune: bool) -> anyhow::Result<Plan> {
    let state = State::read(admin, |name| manifest.topics.contains_key(name)).await?;
    Ok(Plan::make(manifest, &state, prune))
}

async fn apply(args: &Args, manifest: &Manifest, shows_progress: bool) -> anyhow::Result<()> {
    let admin = admin_args::admin(&args.common).await?;
    let planning = async {
        let mut plan = compare(&admin, manifest, args.prune).await?;
        requests::validate(&admin, &mut plan).await.map(|()| plan)
    };
    let plan = with_spinner(shows_progress, "comparing", planning).await?;
    if !plan.problems.is_empty() {
        return Err(refusal(plan.problems));
    }
    let dry_run = args.destroy.change.dry_run;
    step::print(&plan.steps, dry_run, args.common.format)?;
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
        with_spinner(shows_progress, "verifying", until_visible(&admin, args, manifest, &plan))
            .await?;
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
    for alike in plan.steps.chunk_by(|a, b| a.action.goes_with(&b.action)) {
        let taking = requests::take(admin, alike, (&args.destroy.change, &args.common));
        let results = with_spinner(shows_progress, "applying", taking).await;
        let mut failures = Failures::default();
        for (step, result) in alike.iter().zip(results) {
            match result {
                Ok(()) => done += step.lines.len(),
                Err(error) => failures.add(error.context(format!("cannot {}", step.summary()))),
            }
        }
        // Later steps delete what the failed ones were to replace.
        failures.finish().inspect_err(|_| {
            let all = count(plan.changes(), "change");
            note(format!("stopped after {done} of {all}; the same command continues"));
        })?;
    }
    Ok(())
}

/// Waits until the brokers show the changes of a plan.
async fn until_visible(
    admin: &Admin,
    args: &Args,
    manifest: &Manifest,
    taken: &Plan,
) -> anyhow::Result<()> {
    let begun = Instant::now();
    let taken = BTreeSet::from_iter(taken.steps.iter().map(Step::summary));
    loop {
        let plan = compare(admin, manifest, args.prune).await;
        let plan = plan.context("the changes were accepted, but klog cannot verify them")?;
        let mut left = plan.steps.iter().map(Step::summary);
        let Some(left) = left.find(|step| taken.contains(step)) else { return Ok(()) };
        if begun.elapsed() > METADATA_LAG {
            let error = anyhow::anyhow!("the cluster accepted, but does not show: {left}");
            return Err(advise(error, "--dry-run shows the remaining difference"));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// One error for all problems of the files.
fn refusal(mut problems: Vec<Problem>) -> anyhow::Error {
    problems.sort();
    problems.dedup();
    let mut text =
        format!("the files have {}; nothing was changed", count(problems.len(), "problem"));
    for Problem { place, text: problem } in problems.iter().take(SHOWN) {
        text.push_str(&format!("\n  {place}: {problem}"));
    }
    if problems.len() > SHOWN {
        text.push_str(&format!("\n  and {} more", problems.len() - SHOWN));
    }
    anyhow::anyhow!(text)
}
