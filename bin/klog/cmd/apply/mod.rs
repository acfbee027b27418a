//! `klog apply`

mod lines;

use std::io::{IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_apply::{
    ApplyError, IdleExclusion, Manifest, Plan, Problem, UnmanagedConfig, ValueParsers, Work,
};
use klog_base::{Order as _, decode_text, quoted};
use klog_client::Admin;
use klog_console::admin_args::{self, Common, Destroy};
use klog_console::connect::explain;
use klog_console::exit::{advise, usage};
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::moves::resize;
use klog_console::omissions;
use klog_console::output::{count, note, stop_on};
use klog_console::survey::with_spinner;
use klog_console::values::{config_value, rate, size, whole_name};

/// More problems than these are only counted.
const SHOWN: usize = 20;
/// Ends a loop of links.
const MAX_DEPTH: usize = 8;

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
    /// Files in YAML or JSON, or directories with such files; - is stdin [default: stdin]
    #[arg(value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Also delete the topics, configs, ACLs and quotas that the files lack
    ///
    /// Only for the sections that the files have: without `acls`, all ACLs stay.
    #[arg(long)]
    prune: bool,
    /// Neither change nor delete topics whose whole name matches this regular expression
    #[arg(long, value_name = "PATTERN", value_parser = whole_name)]
    exclude: Vec<regex::Regex>,
    /// Throttle the copies of new replicas to this rate, in bytes per second
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    throttle: Option<u64>,
    #[command(flatten)]
    destroy: Destroy,
    #[command(flatten)]
    common: Common,
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    let parsers = ValueParsers { config: config_value, size, whole_name };
    let mut manifest = Manifest::read(&sources(&args.files)?, parsers).map_err(refusal)?;
    manifest.exclude(args.exclude.clone());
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
        let (name, read) = if path == Path::new("-") {
            ("stdin".to_owned(), std::io::stdin().read_to_end(&mut bytes))
        } else {
            let file = std::fs::File::open(path);
            (path.display().to_string(), file.and_then(|mut it| it.read_to_end(&mut bytes)))
        };
        read.with_context(|| format!("cannot read {name}"))?;
        let text = decode_text(&bytes).with_context(|| format!("cannot read {name}"))?;
        Ok((name, text.into_owned()))
    };
    match files {
        [] => Ok(vec![source(Path::new("-"))?]),
        given => {
            let mut files = Vec::new();
            for path in given {
                let before = files.len();
                collect(path, 0, &mut files)
                    .with_context(|| format!("cannot read {}", path.display()))?;
                anyhow::ensure!(
                    files.len() > before,
                    "{} has no YAML or JSON file",
                    path.display()
                );
            }
            files.iter().map(|path| source(path)).collect()
        }
    }
}

/// Adds a file, or the files below a folder. A file that is left out would make `--prune` delete its
/// topics, so links count too.
fn collect(path: &Path, depth: usize, files: &mut Vec<PathBuf>) -> anyhow::Result<()> {
    anyhow::ensure!(depth == 0 || path.exists(), "{} is a link to nothing", path.display());
    if !path.is_dir() {
        let ending = path.extension().map(|it| it.to_string_lossy().to_lowercase());
        let is_read = depth == 0 || matches!(ending.as_deref(), Some("yaml" | "yml" | "json"));
        files.extend(is_read.then(|| path.to_owned()));
        return Ok(());
    }
    anyhow::ensure!(depth < MAX_DEPTH, "{} is nested too deeply", path.display());
    let mut names = std::fs::read_dir(path)?
        .map(|it| Ok(it?.file_name()))
        .collect::<std::io::Result<Vec<_>>>()?;
    names.retain(|name| !name.to_string_lossy().starts_with('.'));
    names.order();
    names.iter().try_for_each(|name| collect(&path.join(name), depth + 1, files))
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
    check_exclusions(&plan)?;
    let dry_run = args.destroy.change.dry_run;
    if !plan.steps.is_empty() {
        note(format!("changes in cluster {}:", plan.cluster_id));
    }
    lines::print(&plan.steps, dry_run, args.common.format)?;
    plan.skipped.iter().for_each(|it| omissions::add(anyhow::anyhow!("skipped {it}")));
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
    Ok(())
}

/// Refuses a plan that deletes a topic which an exclusion seems to mean.
fn check_exclusions(plan: &Plan) -> anyhow::Result<()> {
    for IdleExclusion { pattern, near_miss } in &plan.idle_exclusions {
        let idle = format!("the exclusion {} matches no topic", quoted(pattern));
        if let Some(topic) = near_miss {
            let error =
                anyhow::anyhow!("{idle}, and --prune would delete {topic}; nothing was changed");
            let hint = "an exclusion is a regular expression for whole names, such as 'connect-.*|audit'; remove it to delete the topic";
            return Err(advise(error, hint));
        }
        note(idle);
    }
    Ok(())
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
        let mut failures = Vec::new();
        for (step, result) in alike.iter().zip(results) {
            match result {
                Ok(()) => done += step.lines.len(),
                Err(error) => failures.push(error.context(format!("cannot {}", step.summary()))),
            }
        }
        stop_on(failures).inspect_err(|_| {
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
                results.push(
                    resize(admin, topic, (replicas, args.throttle), false, &args.common).await,
                );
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
    let elsewhere = "`klog cluster configs -c` sets it";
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
