//! `klog doctor`: gathers [`facts`], and lets each check turn them into findings.

mod acls;
mod addresses;
mod bundle;
mod facts;
mod finding;
mod nodes;
mod topics;

use std::path::PathBuf;

use klog_client::Role;
use klog_survey::PATIENCE;

use self::facts::Facts;
use self::finding::{Findings, Severity};
use crate::admin_args::{self, Common};
use crate::connect::Properties;
use crate::logging::{LogArgs, wants_progress};
use crate::output::{count, note};
use crate::survey::with_spinner;

/// Examine a cluster, or the connection to it, and explain what is wrong
///
/// Each finding has a severity, a cause and a command. klog changes nothing. A check that needs a
/// missing right becomes a note. Each answer may take 5s, unless --timeout sets another limit.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "The exit code is 1 after a finding of severity error.
JSON has a line per finding: {\"severity\",\"check\",\"problem\",\"cause\",\"command\"}.

Examples:
  klog doctor
  klog doctor -b node1:9092,node2:9092,node3:9092 --format json
  klog doctor --profile production --bundle cluster.json")]
pub struct Args {
    /// Also save the findings and the facts behind them as JSON, without secrets
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,
    #[command(flatten)]
    common: Common,
}

pub fn run(args: Args, log: &LogArgs) -> anyhow::Result<()> {
    admin_args::run(log, examine(args, wants_progress(log)))
}

async fn examine(args: Args, shows_progress: bool) -> anyhow::Result<()> {
    let client = &args.common.client;
    let within = client.timeout.unwrap_or(PATIENCE);
    let properties = Properties::gather(client, Role::Admin)?;
    let (config, ()) = properties.configs(Role::Admin, within, |_| Ok(()))?;
    let facts = with_spinner(shows_progress, "examining the cluster", Facts::gather(config)).await;

    let mut findings = Findings::new(client);
    addresses::check(&facts, &mut findings);
    if let Some(cluster) = &facts.cluster {
        nodes::check(cluster, &mut findings);
        topics::check(cluster, &mut findings);
        acls::check(cluster, &mut findings);
    }
    findings.add_gaps(&facts);
    let findings = findings.sorted();
    finding::print(&findings, args.common.format)?;
    if let Some(path) = &args.bundle {
        bundle::save(path, &facts, &findings)?;
        note(format!("saved the facts in {}", path.display()));
    }

    let of = |severity| findings.iter().filter(|it| it.severity == severity).count();
    let (errors, warnings) = (of(Severity::Error), of(Severity::Warning));
    let summary = format!("found {} and {}", count(errors, "error"), count(warnings, "warning"));
    match &facts.cluster {
        _ if errors > 0 => anyhow::bail!(summary),
        Some(cluster) if warnings == 0 => note(format!(
            "found no problem in {}, {} and {}",
            count(cluster.nodes.len(), "node"),
            count(cluster.survey.topics.len(), "topic"),
            count(cluster.groups.len(), "group"),
        )),
        _ => note(summary),
    }
    Ok(())
}
