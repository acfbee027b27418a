//! `klog doctor`: prints the findings of [`klog_doctor`].

use std::fmt::Write as _;
use std::io::Write as _;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow};
use clap::builder::styling::{AnsiColor, Style};
use klog_base::printable;
use klog_client::Role;
use klog_console::admin_args::{self, Common};
use klog_console::connect::Properties;
use klog_console::exit::advise;
use klog_console::hints::ClusterOptions;
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::omissions;
use klog_console::output::{ListFormat, Row, Rows, Stdout, count, local_time, note};
use klog_console::security::protocol_hint;
use klog_console::survey::with_spinner;
use klog_doctor::{Facts, Finding, Obstacle, Severity, Wording};
use klog_survey::PATIENCE;
use unicode_width::UnicodeWidthStr as _;

/// A person sees so many findings of one check. More would hide the other checks.
const SHOWN: usize = 3;
const WIDTH: usize = 80;

/// Examine a cluster or a connection, and explain what is wrong
///
/// Each finding has a severity, a cause and a command. klog changes nothing. A check that needs a
/// missing permission becomes a note. Each answer may take 5s, unless --timeout sets another limit.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "The exit code is 1 after an error, or if a check could not run.
JSON has a line per finding: {\"severity\",\"check\",\"problem\",\"cause\",\"command\"}.

Examples:
  klog doctor
  klog doctor --strict --quiet
  klog doctor -b node1:9092,node2:9092,node3:9092 --format json
  klog doctor --profile production --bundle cluster.json")]
pub struct Args {
    /// Also save the findings and the facts behind them as JSON, without secrets
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
    /// Exit with 1 after a warning too
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    common: Common,
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    // The exit code is the verdict, also behind `head`.
    Stdout::outlive_reader();
    admin_args::run(log, examine(args, wants_progress(log)))
}

async fn examine(args: Args, shows_progress: bool) -> anyhow::Result<()> {
    let client = &args.common.client;
    let within = client.timeout.unwrap_or(PATIENCE);
    let properties = Properties::gather(client, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, within, |_| Ok(()))?;
    let facts = with_spinner(shows_progress, "examining the cluster", Facts::gather(config)).await;

    let findings = klog_doctor::examine(&facts, wording());
    let is_complete = omit_gaps(&facts);
    print(&findings, args.common.format)?;
    if let Some(path) = &args.bundle {
        save(path, &klog_doctor::bundle(&facts, &findings))?;
        note(format!("saved the facts in {}", path.display()));
    }

    let of = |severity| findings.iter().filter(|it| it.severity == severity).count();
    let (errors, warnings) = (of(Severity::Error), of(Severity::Warning));
    let summary = format!("found {} and {}", count(errors, "error"), count(warnings, "warning"));
    match &facts.cluster {
        _ if errors > 0 || args.strict && warnings > 0 => anyhow::bail!(summary),
        Some(cluster) if warnings == 0 && is_complete => note(format!(
            "found no problem in {}, {} and {}",
            count(cluster.nodes.len(), "node"),
            count(cluster.survey.topics.len(), "topic"),
            count(cluster.groups.len(), "group"),
        )),
        _ if is_complete => note(summary),
        _ => note(format!("{summary} in the checks that could run")),
    }
    Ok(())
}

/// Lists the checks that could not run as an omission. Returns true if there are none. A cluster
/// without the API for a subject has nothing to check there.
fn omit_gaps(facts: &Facts) -> bool {
    let missing = facts.gaps.iter().filter(|(_, obstacle)| !matches!(obstacle, Obstacle::Absent));
    let subjects = Vec::from_iter(missing.map(|(subject, _)| *subject));
    if !subjects.is_empty() {
        let error = anyhow!("cannot check {}", subjects.join("; "));
        omissions::add(advise(error, "each note has the cause and a command"));
    }
    subjects.is_empty()
}

fn wording() -> Wording {
    let ClusterOptions { servers, properties, .. } = ClusterOptions::current();
    Wording { servers, properties, time: |ms| local_time(Some(ms)), protocol_hint }
}

fn save(path: &Path, bundle: &serde_json::Value) -> anyhow::Result<()> {
    let mut text = (serde_json::to_string_pretty(bundle)? + "\n").into_bytes();
    klog_base::escape_json(&mut text, 0);
    // Names of users, hosts and topics are no secrets, but not for everybody either.
    let file =
        std::fs::File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
    let written = file.and_then(|mut file| {
        if file.metadata()?.is_file() {
            file.set_permissions(std::fs::Permissions::from_mode(0o600))?;
        }
        file.write_all(&text)
    });
    written.with_context(|| format!("cannot write {}", path.display()))
}

fn word_and_style(severity: Severity) -> (&'static str, Style) {
    match severity {
        Severity::Error => ("error", AnsiColor::Red.on_default().bold()),
        Severity::Warning => ("warning", AnsiColor::Yellow.on_default().bold()),
        Severity::Note => ("note", AnsiColor::Cyan.on_default().bold()),
    }
}

#[derive(serde::Serialize)]
struct FindingRow<'a>(&'a Finding);

impl Row for FindingRow<'_> {
    const HEADER: &'static [&'static str] = &["severity", "check", "problem", "cause", "command"];

    fn cells(&self) -> Vec<String> {
        let Finding { severity, check, problem, cause, command, .. } = self.0;
        let (severity, _) = word_and_style(*severity);
        [severity, check, problem, cause, command].map(str::to_owned).into()
    }
}

fn print(findings: &[Finding], format: ListFormat) -> anyhow::Result<()> {
    if format != ListFormat::Table {
        return Rows::of(format, findings.iter().map(FindingRow))?.finish();
    }
    let is_coloured = Stdout::is_coloured();
    let mut text = String::new();
    for alike in findings.chunk_by(|a, b| (a.severity, a.check) == (b.severity, b.check)) {
        let shown = if alike[0].severity == Severity::Note { usize::MAX } else { SHOWN };
        for finding in alike.iter().take(shown) {
            let (word, style) = word_and_style(finding.severity);
            let style = if is_coloured { style } else { Style::new() };
            let (problem, cause) = (wrapped(&finding.problem), wrapped(&finding.cause));
            let command = printable(finding.command.as_bytes());
            writeln!(text, "{style}{word:<8}{style:#} {problem}")?;
            writeln!(text, "  cause  {cause}\n  try    {command}\n")?;
        }
        if let Some(next) = alike.get(shown) {
            let more = alike.len() - shown;
            writeln!(text, "and {more} more of {}: --format plain shows all\n", next.check)?;
        }
    }
    Stdout::new().print(text)
}

/// Breaks a text at its spaces, for the column behind the labels.
fn wrapped(text: &str) -> String {
    const INDENT: &str = "\n         ";
    let (mut out, mut used) = (String::new(), 0);
    for word in printable(text.as_bytes()).split(' ') {
        if used > 0 {
            let fits = INDENT.len() + used + word.width() <= WIDTH;
            out.push_str(if fits { " " } else { INDENT });
            used = if fits { used + 1 } else { 0 };
        }
        out.push_str(word);
        used += word.width();
    }
    out
}
