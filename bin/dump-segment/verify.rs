//! `klog dump-segment --verify`

use std::num::NonZero;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use klog_base::Order as _;
use klog_console::exit::{Hint as _, advise};
use klog_console::logging::{LogArgs, is_quiet, wants_progress};
use klog_console::omissions;
use klog_console::output::{ListFormat, Progress, Row, Rows, count, is_narrow, stop_on};
use klog_forensics::verify::{Options, bytes_to_verify, verify};
use klog_forensics::{Finding, LogPath, partition_dirs};
use klog_os::Os;
use serde::Serialize;

use super::Args;
use super::sources::{folders, place};

#[derive(Serialize)]
struct FindingRow {
    file: String,
    kind: &'static str,
    position: Option<u64>,
    offset: Option<i64>,
    detail: String,
    fix: String,
}

impl Row for FindingRow {
    const HEADER: &'static [&'static str] = &["file", "kind", "position", "offset", "detail"];
    const NUMBERS: &'static [&'static str] = &["position", "offset"];
    const WIDE_ONLY: &'static [&'static str] = &["file"];

    fn plain(&self) -> Vec<String> {
        [self.cells(), vec![self.fix.clone()]].concat()
    }

    fn is_bad(&self) -> bool {
        true
    }
}

impl From<Finding> for FindingRow {
    fn from(it: Finding) -> FindingRow {
        let Finding { kind, position, offset, detail, fix, .. } = it;
        let file = it.file.display().to_string();
        FindingRow { file, kind: kind.name(), position, offset, detail, fix }
    }
}

pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = Os::real();
    let (paths, progress) = chosen(&os, args, log)?;
    let tick = |bytes: u64| progress.advance_to(bytes, String::new);
    let options = Options { deep: args.deep, threads: threads(), progress: &tick };
    let mut found = Vec::new();
    for path in &paths {
        let wrong = verify(&os, path, options)
            .with_context(|| format!("cannot verify {}", path.display()))?;
        found.extend(wrong);
    }
    progress.finish();
    drop(progress);
    let fixes = fixes(&found);
    let (problems, first) = (found.len(), found.first().map(|it| it.fix.clone()));
    show(found, args.list_format())?;
    let gaps = backup_gaps(args)?;
    let Some(fix) = first else {
        stop_on(gaps)?;
        anyhow::ensure!(has_subject(&os, &paths)?, "no records were checked: found no segment");
        if args.list_format() == ListFormat::Table && !is_quiet(log) {
            let deep = if args.deep { "" } else { "; --deep also checks every record" };
            anstream::eprintln!("no damage found{deep}");
        }
        return Ok(());
    };
    gaps.into_iter().for_each(omissions::add);
    let what = format!("found {}", count(problems, "problem"));
    let hint = if fixes == 1 {
        fix
    } else {
        format!("{fix} (and {}, see --format json)", count(fixes - 1, "more command"))
    };
    Err(anyhow::anyhow!(what)).hint(hint)
}

/// A segment of `klog mirror` that is missing or cut between batches looks intact by itself.
fn backup_gaps(args: &Args) -> anyhow::Result<Vec<anyhow::Error>> {
    let filters = &args.filters;
    let mut gaps = Vec::new();
    for path in &args.paths {
        for ((topic, number), error) in klog_mirror::incomplete_partitions(path)? {
            if filters.topic.as_ref().is_none_or(|it| it.as_str() == topic.as_str())
                && (filters.partition.is_empty() || filters.partition.contains(&number))
            {
                let hint = "the backup is incomplete; `klog mirror --accept-loss` restores the intact batches";
                gaps.push(advise(error, hint));
            }
        }
    }
    Ok(gaps)
}

/// Whether the paths name a file, or have a segment.
fn has_subject(os: &Os, paths: &[PathBuf]) -> anyhow::Result<bool> {
    let disk = &*os.disk;
    for path in paths {
        let partitions = match place(disk, path)? {
            LogPath::File { .. } => return Ok(true),
            LogPath::Partition(folder) => vec![folder],
            LogPath::DataDir { path } | LogPath::NoLog { path } => partition_dirs(disk, &path)?,
        };
        for folder in partitions {
            if !folder.segments(disk)?.is_empty() {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// On a narrow terminal, each file gets its own table with the file name as title.
fn show(found: Vec<Finding>, format: ListFormat) -> anyhow::Result<()> {
    let mut rows = Rows::new(format);
    let titled = format == ListFormat::Table && is_narrow();
    let mut file = PathBuf::new();
    for finding in found {
        if titled && file != finding.file {
            file.clone_from(&finding.file);
            rows.title(&file.display().to_string())?;
        }
        rows.push(FindingRow::from(finding))?;
    }
    rows.finish()
}

/// Number of different repair commands.
fn fixes(found: &[Finding]) -> usize {
    let mut fixes: Vec<&str> = found.iter().map(|it| it.fix.as_str()).collect();
    fixes.order();
    fixes.dedup();
    fixes.len()
}

/// The paths to process, and a progress bar for their total size. With `--topic` or `-p`, a data
/// directory becomes its selected partitions.
pub fn chosen(os: &Os, args: &Args, log: &LogArgs) -> anyhow::Result<(Vec<PathBuf>, Progress)> {
    let filters = &args.filters;
    let all = filters.topic.is_none() && filters.partition.is_empty();
    let mut paths = Vec::new();
    for path in &args.paths {
        match place(&*os.disk, path)? {
            LogPath::DataDir { path } if !all => {
                let chosen = folders(&*os.disk, &path, filters)?;
                paths.extend(chosen.into_iter().map(|folder| folder.path));
            }
            _ => paths.push(without_slash(path)),
        }
    }
    let total = paths.iter().map(|path| bytes_to_verify(os, path)).sum::<Result<u64, _>>()?;
    Ok((paths, Progress::bytes(wants_progress(log), Some(total))))
}

/// Removes a slash at the end, so that printed paths are uniform.
fn without_slash(path: &Path) -> PathBuf {
    path.components().collect()
}

/// Number of processors.
pub fn threads() -> usize {
    std::thread::available_parallelism().map_or(1, NonZero::get)
}
