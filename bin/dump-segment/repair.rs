//! `klog dump-segment --repair`

use std::path::Path;

use anyhow::Context as _;
use klog_console::exit::advise;
use klog_console::logging::LogArgs;
use klog_console::omissions;
use klog_console::output::{ListFormat, Row, Rows, or_dash};
use klog_forensics::Finding;
use klog_forensics::repair::{Options, RepairError, RepairedPartition, repair_in_place, repair_to};
use klog_forensics::verify::needing_backup;
use klog_os::Os;
use serde::Serialize;

use super::Args;
use super::verify::{chosen, threads};

/// What a repair keeps, changes, loses or leaves as it is.
#[derive(Serialize, Default)]
struct RepairRow {
    partition: String,
    kind: &'static str,
    file: Option<String>,
    first_offset: Option<i64>,
    last_offset: Option<i64>,
    position: Option<u64>,
    end: Option<u64>,
    batches: Option<u64>,
    detail: String,
    dry_run: bool,
}

impl Row for RepairRow {
    const HEADER: &'static [&'static str] =
        &["partition", "kind", "file", "offsets", "bytes", "detail"];
    const WIDE_ONLY: &'static [&'static str] = &["bytes", "file"];

    fn cells(&self) -> Vec<String> {
        let offsets = match (self.first_offset, self.last_offset) {
            (Some(first), Some(last)) if first != last => format!("{first}..={last}"),
            (Some(first), None) if self.kind == "lost" => format!("{first}.."),
            (first, _) => or_dash(&first),
        };
        let bytes = match (self.position, self.end) {
            (Some(position), Some(end)) => format!("{position}..{end}"),
            (position, _) => or_dash(&position),
        };
        let file = self.file.as_ref().and_then(|file| Path::new(file).file_name());
        let file = file.map(|name| name.to_string_lossy().into_owned());
        let (partition, kind) = (self.partition.clone(), self.kind.to_owned());
        vec![partition, kind, or_dash(&file), offsets, bytes, self.detail.clone()]
    }

    fn is_bad(&self) -> bool {
        self.kind == "lost" || self.kind == "left"
    }
}

pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = Os::real();
    let (paths, progress) = chosen(&os, args, log)?;
    let tick = |bytes: u64| progress.advance_to(bytes, String::new);
    let dry_run = args.repair.dry_run;
    let options = Options { dry_run, threads: threads(), progress: &tick };
    let mut rows = Rows::new(args.list_format());
    for path in &paths {
        let done = match &args.repair.to {
            Some(to) => repair_to(&os, path, to, options),
            None => repair_in_place(&os, path, options),
        };
        let done = match done.map_err(|error| hinted(error, path)) {
            Err(error) => {
                rows.finish()?;
                return Err(error);
            }
            done => done.with_context(|| format!("cannot repair {}", path.display()))?,
        };
        done.iter().flat_map(|repaired| &repaired.left).for_each(omit);
        if args.repair.in_place {
            needing_backup(&*os.disk, path)?.iter().for_each(omit);
        }
        for repaired in &done {
            for line in lines(repaired, args) {
                if line.kind == "kept" && args.list_format() == ListFormat::Table {
                    rows.title(&line.detail)?;
                } else {
                    rows.push(line)?;
                }
            }
        }
    }
    progress.finish();
    rows.finish()
}

fn omit(left: &Finding) {
    let error = anyhow::anyhow!("cannot repair {}: {}", left.file.display(), left.detail);
    omissions::add(advise(error, format!("restore it from a backup: {}", left.fix)));
}

fn hinted(error: RepairError, path: &Path) -> anyhow::Error {
    let hint = match &error {
        RepairError::InUse { .. } => "stop the broker first".to_owned(),
        RepairError::Exists(path) => {
            format!("choose another directory, or remove {}", path.display())
        }
        RepairError::NoExchange(_) => {
            format!("klog dump-segment --repair --to DIR {}", path.display())
        }
        RepairError::NoLog(_) => "give a partition's directory or a data directory".to_owned(),
        RepairError::NoName(_) => "rename it to TOPIC-N".to_owned(),
        _ => return error.into(),
    };
    advise(error, hint)
}

fn lines(repaired: &RepairedPartition, args: &Args) -> Vec<RepairRow> {
    let folder = repaired.folder.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let line = |kind: &'static str, detail: String| RepairRow {
        partition: folder.clone(),
        kind,
        detail,
        dry_run: args.repair.dry_run,
        ..RepairRow::default()
    };
    let left = repaired.left.iter().map(|finding| RepairRow {
        file: Some(finding.file.display().to_string()),
        first_offset: finding.offset,
        position: finding.position,
        ..line("left", format!("{}; restore it from a backup: {}", finding.detail, finding.fix))
    });
    let Some(target) = &repaired.target else {
        let sound = line("sound", "no repair needed".to_owned());
        return if repaired.left.is_empty() { vec![sound] } else { left.collect() };
    };
    let moved = repaired.moved.as_ref();
    let moved = moved
        .map_or(String::new(), |path| format!("; the damaged files are in {}", path.display()));
    let verb = if args.repair.dry_run { "would be" } else { "are" };
    let kept = format!("valid batches {verb} in {}{moved}", target.display());
    let mut all = vec![RepairRow { batches: Some(repaired.batches), ..line("kept", kept) }];
    for change in &repaired.changes {
        all.push(RepairRow {
            file: Some(change.file.display().to_string()),
            first_offset: Some(change.offset),
            position: Some(change.position),
            ..line("changed", change.detail.clone())
        });
    }
    for lost in &repaired.lost {
        all.push(RepairRow {
            file: Some(lost.file.display().to_string()),
            first_offset: Some(lost.first),
            last_offset: lost.last,
            position: Some(lost.position),
            end: Some(lost.end),
            ..line("lost", lost.detail.clone())
        });
    }
    all.extend(left);
    all
}
