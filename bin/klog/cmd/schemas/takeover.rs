//! `klog schemas check-takeover`

use klog_base::printable;
use klog_console::output::{Row, Rows, count, note};
use klog_console::schemas::explain;
use klog_registry::client::{Obstacle, Takeover};

use super::Common;

/// List what klog could not serve in place of a registry
///
/// Reads all schemas and settings of the running registry, and changes nothing. The exit code is 1
/// if the list is not empty.
#[derive(clap::Args, Debug)]
#[command(after_long_help = "Examples:
  klog schemas check-takeover --registry http://127.0.0.1:8081
  klog schemas check-takeover --profile production --format json")]
pub struct Args {
    #[command(flatten)]
    common: Common,
}

#[derive(serde::Serialize)]
struct ObstacleRow(Obstacle);

impl Row for ObstacleRow {
    const HEADER: &'static [&'static str] = &["subject", "version", "problem"];
    const NUMBERS: &'static [&'static str] = &["version"];
}

pub async fn run(args: Args) -> anyhow::Result<()> {
    let registry = args.common.registry()?;
    let Takeover { versions, obstacles } = registry.check_takeover().await.map_err(explain)?;
    // The report lists a config that cannot be read.
    if let Ok(Some(level)) = registry.level(None).await
        && level != "BACKWARD"
    {
        let level = printable(level.as_bytes());
        note(format!(
            "a level from the registry's properties file is not in its topic; `klog schemas config --compatibility {level}` stores it there"
        ));
    }
    let (mut rows, problems) = (Rows::new(args.common.format), obstacles.len() as u64);
    obstacles.into_iter().try_for_each(|it| rows.push(ObstacleRow(it)))?;
    let versions = count(versions as u64, "version");
    rows.finish_or(|| format!("klog can serve this registry; checked {versions}"))?;
    anyhow::ensure!(problems == 0, "found {} in {versions}", count(problems, "problem"));
    Ok(())
}
