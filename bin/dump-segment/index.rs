//! `klog dump-segment --index`, and index files given as paths. Reports the same errors as
//! `--verify`.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use klog_console::exit::{Hint as _, usage};
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::omissions;
use klog_console::output::{Progress, Row, local_time};
use klog_forensics::verify::{Options, bytes_to_verify, verify_indexes};
use klog_forensics::{FileKind, Finding, IndexEntries, LogPath, PartitionDir};
use klog_log::{IndexEntry, OffsetEntry, TimeEntry, TxnIndexEntry};
use klog_os::{OpenMode, Os};
use serde::Serialize;

use super::file_listing::FileListing;
use super::verify::threads;
use super::{Args, sources};

/// Shows all index files at the given paths.
pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = Os::real();
    let mut listing = FileListing::new(args.list_format());
    let mut any = false;
    for path in &args.paths {
        let folders = match sources::place(&*os.disk, path)? {
            LogPath::File { path, .. } => {
                if file(&os, &path, &mut listing)? {
                    any = true;
                } else {
                    omissions::add(anyhow::anyhow!("skipped {}: not an index", path.display()));
                }
                continue;
            }
            LogPath::Partition(folder) => vec![folder],
            LogPath::DataDir { path } | LogPath::NoLog { path } => {
                sources::folders(&*os.disk, &path, &args.filters)?
            }
        };
        for check_partition in folders {
            any |= folder(&os, &check_partition, log, &mut listing)?;
        }
    }
    if !any {
        return Err(usage("there are no index files"))
            .hint("index files end in .index, .timeindex or .txnindex");
    }
    listing.finish()
}

/// Shows the index files of a partition. Returns false if it has none.
fn folder(
    os: &Os,
    folder: &PartitionDir,
    log: &LogArgs,
    listing: &mut FileListing,
) -> anyhow::Result<bool> {
    let named = folder.files(&*os.disk)?.into_iter().filter(|file| is_index(&file.kind));
    let files: Vec<PathBuf> = named.map(|file| folder.path.join(file.name)).collect();
    if files.is_empty() {
        return Ok(false);
    }
    let total = bytes_to_verify(os, &folder.path)?;
    let progress = Progress::of_files(wants_progress(log), total);
    let tick = |bytes| progress.advance_to(bytes, || folder.to_string());
    let wrong = verify_indexes(os, &folder.path, with(&tick))?;
    progress.finish();
    drop(progress);
    for path in files {
        show(os, &path, &wrong, listing)?;
    }
    report_segment_findings(&wrong, listing);
    Ok(true)
}

/// Shows one index file. Returns false if the file is not an index.
pub fn file(os: &Os, path: &Path, listing: &mut FileListing) -> anyhow::Result<bool> {
    if !is_index(&sources::kind_of(path)) {
        return Ok(false);
    }
    let wrong = match is_alone(os, path) {
        true => Vec::new(),
        false => verify_indexes(os, path, with(&|_| {}))?,
    };
    show(os, path, &wrong, listing)?;
    report_segment_findings(&wrong, listing);
    Ok(true)
}

fn with(progress: &(dyn Fn(u64) + Sync)) -> Options<'_> {
    Options { deep: false, threads: threads(), progress }
}

fn is_index(kind: &FileKind) -> bool {
    matches!(
        kind,
        FileKind::OffsetIndex { .. } | FileKind::TimeIndex { .. } | FileKind::TxnIndex { .. }
    )
}

/// True if the index has no segment beside it.
fn is_alone(os: &Os, path: &Path) -> bool {
    os.disk.open(&path.with_extension("log"), OpenMode::Read).is_err()
}

/// Reports damage in the segments, because index entries that point there cannot be checked.
fn report_segment_findings(wrong: &[Finding], listing: &mut FileListing) {
    let is_segment = |it: &&Finding| matches!(sources::kind_of(&it.file), FileKind::Segment { .. });
    wrong.iter().filter(is_segment).for_each(|finding| report_finding(finding, listing));
}

fn report_finding(finding: &Finding, listing: &mut FileListing) {
    tracing::warn!("{}: {}", finding.file.display(), finding.detail);
    listing.damage(&finding.file, finding.position.unwrap_or(0));
}

/// File name and index of the entry.
#[derive(Serialize)]
struct EntryPosition {
    file: String,
    entry: usize,
}

/// `valid` is `None` if there is no segment to check against.
#[derive(Serialize)]
struct EntryCheck {
    valid: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    damage: Option<String>,
}

impl EntryCheck {
    fn cell(&self) -> String {
        match (&self.damage, self.valid) {
            (Some(why), _) => format!("WRONG: {why}"),
            (None, Some(_)) => "ok".to_owned(),
            (None, None) => "no segment".to_owned(),
        }
    }
}

#[derive(Serialize)]
struct OffsetRow {
    #[serde(flatten)]
    head: EntryPosition,
    offset: i64,
    position: u32,
    #[serde(flatten)]
    verdict: EntryCheck,
}

#[derive(Serialize)]
struct TimeRow {
    #[serde(flatten)]
    head: EntryPosition,
    timestamp: i64,
    offset: i64,
    #[serde(flatten)]
    verdict: EntryCheck,
}

#[derive(Serialize)]
struct AbortedRow {
    #[serde(flatten)]
    head: EntryPosition,
    version: i16,
    producer_id: i64,
    first_offset: i64,
    last_offset: i64,
    last_stable_offset: i64,
    #[serde(flatten)]
    verdict: EntryCheck,
}

impl Row for OffsetRow {
    const HEADER: &'static [&'static str] = &["offset", "position", "check"];
    const TEXT: &'static [&'static str] = &["check"];
    const NUMBERS: &'static [&'static str] = &["offset", "position"];
    fn cells(&self) -> Vec<String> {
        vec![self.offset.to_string(), self.position.to_string(), self.verdict.cell()]
    }
    fn plain(&self) -> Vec<String> {
        [vec![self.head.file.clone()], self.cells()].concat()
    }
    fn is_bad(&self) -> bool {
        self.verdict.damage.is_some()
    }
}

impl Row for TimeRow {
    const HEADER: &'static [&'static str] = &["timestamp", "offset", "check"];
    const TEXT: &'static [&'static str] = &["check"];
    const NUMBERS: &'static [&'static str] = &["offset"];
    fn cells(&self) -> Vec<String> {
        vec![local_time(Some(self.timestamp)), self.offset.to_string(), self.verdict.cell()]
    }
    fn plain(&self) -> Vec<String> {
        let time = self.timestamp.to_string();
        vec![self.head.file.clone(), time, self.offset.to_string(), self.verdict.cell()]
    }
    fn is_bad(&self) -> bool {
        self.verdict.damage.is_some()
    }
}

impl Row for AbortedRow {
    const HEADER: &'static [&'static str] =
        &["producer_id", "first_offset", "last_offset", "last_stable_offset", "check"];
    const TEXT: &'static [&'static str] = &["check"];
    const NUMBERS: &'static [&'static str] =
        &["producer_id", "first_offset", "last_offset", "last_stable_offset"];
    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[4] = self.verdict.cell();
        cells
    }
    fn plain(&self) -> Vec<String> {
        [vec![self.head.file.clone()], self.cells()].concat()
    }
    fn is_bad(&self) -> bool {
        self.verdict.damage.is_some()
    }
}

/// Shows the entries of one file with their findings from `wrong`.
fn show(os: &Os, path: &Path, wrong: &[Finding], listing: &mut FileListing) -> anyhow::Result<()> {
    let file = os.disk.open(path, OpenMode::Read)?;
    let of_it = |it: &&Finding| it.kind.is_index_entry() && it.file.file_name() == path.file_name();
    let wrong = wrong.iter().filter(of_it).collect();
    let index = Index { path, wrong, is_judged: !is_alone(os, path) };
    match sources::kind_of(path) {
        FileKind::OffsetIndex { base } => {
            index.each(IndexEntries::new(&*file)?, listing, |head, entry: OffsetEntry, verdict| {
                let offset = base.saturating_add(entry.relative_offset.into());
                OffsetRow { head, offset, position: entry.position, verdict }
            })
        }
        FileKind::TimeIndex { base } => {
            index.each(IndexEntries::new(&*file)?, listing, |head, entry: TimeEntry, verdict| {
                let offset = base.saturating_add(entry.relative_offset.into());
                TimeRow { head, timestamp: entry.timestamp, offset, verdict }
            })
        }
        _ => index.each(
            IndexEntries::not_preallocated(&*file)?,
            listing,
            |head, entry: TxnIndexEntry, verdict| AbortedRow {
                head,
                version: entry.version,
                producer_id: entry.aborted.producer_id,
                first_offset: entry.aborted.first_offset,
                last_offset: entry.aborted.last_offset,
                last_stable_offset: entry.last_stable_offset,
                verdict,
            },
        ),
    }
}

/// An index file and its findings.
struct Index<'a> {
    path: &'a Path,
    wrong: Vec<&'a Finding>,
    is_judged: bool,
}

impl Index<'_> {
    /// Prints a row per entry, then reports the findings without an entry, for example a missing
    /// entry.
    fn each<E: IndexEntry, R: Row>(
        &self,
        mut entries: IndexEntries<'_, E>,
        listing: &mut FileListing,
        row: impl Fn(EntryPosition, E, EntryCheck) -> R,
    ) -> anyhow::Result<()> {
        let mut wrong: HashMap<u64, &str> =
            self.wrong.iter().filter_map(|it| Some((it.position?, &*it.detail))).collect();
        let mut rows = listing.rows(self.path)?;
        let file = self.path.display().to_string();
        for entry in 0.. {
            let Some((at, found)) = entries.next()? else { break };
            let damage = wrong.remove(&at).map(str::to_owned);
            if damage.is_some() {
                listing.damage(self.path, at);
            }
            let verdict = EntryCheck { valid: self.is_judged.then_some(damage.is_none()), damage };
            rows.push(row(EntryPosition { file: file.clone(), entry }, found, verdict))?;
        }
        rows.finish()?;
        let is_listed = |it: &&&Finding| it.position.is_some_and(|at| !wrong.contains_key(&at));
        self.wrong
            .iter()
            .filter(|it| !is_listed(it))
            .for_each(|finding| report_finding(finding, listing));
        Ok(())
    }
}
