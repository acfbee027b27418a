//! `klog dump-segment DATA-DIRECTORY`: a summary of the directory.

mod coordinators;
mod topics;

use std::path::Path;

use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::{ListFormat, Progress, Row, Rows, Stdout, count, or_dash, size};
use klog_forensics::overview::{Overview, OverviewOptions, PartitionView};
use klog_forensics::{SegmentReader, Segments, partition_dirs};
use klog_log::MetaPropertiesFile;
use klog_log::file_names::LOCK;
use klog_os::{Disk, Os};
use serde::Serialize;

use super::Args;
use super::damage::DamageCount;

pub fn run(
    args: &Args,
    log: &LogArgs,
    path: &Path,
    damage: &mut DamageCount,
) -> anyhow::Result<()> {
    let os = Os::real();
    let disk = &*os.disk;
    let overview = read(args, log, disk, path)?;
    let format = args.list_format();
    let broker = disk.lock_holder(&path.join(LOCK)).ok().flatten();
    directory(&overview, broker, format)?;
    topics::topics(&overview, format)?;
    topics::partitions(&overview, format)?;
    coordinators::groups(&overview, format)?;
    coordinators::transactions(&overview, format)?;
    let wrong = overview.damage();
    let mut rows = section(format, "damaged", wrong.is_empty())?;
    for (file, detail) in wrong {
        damage.of(&file);
        rows.push(DamageRow { kind: "damage", file: file.display().to_string(), detail })?;
    }
    rows.finish()
}

fn read(args: &Args, log: &LogArgs, disk: &dyn Disk, path: &Path) -> anyhow::Result<Overview> {
    let folders = partition_dirs(disk, path)?;
    let wanted = |folder: &klog_forensics::PartitionDir| args.filters.selects(folder);
    let mut total = 0;
    for folder in folders.iter().filter(|folder| wanted(folder)) {
        total +=
            SegmentReader::new(disk, Segments::Dir(folder.clone())).bytes_within(0, i64::MAX)?;
    }
    let progress = Progress::of_files(wants_progress(log), total);
    let advance = |bytes: u64| progress.advance_to(bytes, String::new);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let options = OverviewOptions { threads, wanted: &wanted, progress: &advance };
    Ok(Overview::of(disk, path, &folders, options)?)
}

/// Starts a list. A table gets a title unless it is empty.
fn section<R: Row>(format: ListFormat, title: &str, is_empty: bool) -> anyhow::Result<Rows<R>> {
    let mut rows = Rows::new(format);
    if format == ListFormat::Table && !is_empty {
        rows.title(&format!("\n{title}"))?;
    }
    Ok(rows)
}

#[derive(Serialize)]
struct DirectoryRow {
    kind: &'static str,
    path: String,
    cluster_id: Option<String>,
    node_id: Option<i32>,
    directory_id: Option<String>,
    stopped_cleanly: bool,
    partitions: usize,
    size_bytes: u64,
}

impl Row for DirectoryRow {
    const HEADER: &'static [&'static str] = &[
        "kind",
        "path",
        "cluster_id",
        "node_id",
        "directory_id",
        "stopped_cleanly",
        "partitions",
        "size_bytes",
    ];
}

/// Shows the directory itself; `broker` is the process that uses it.
fn directory(overview: &Overview, broker: Option<i32>, format: ListFormat) -> anyhow::Result<()> {
    let known = match &overview.properties {
        MetaPropertiesFile::Read(known) | MetaPropertiesFile::ZooKeeper(known) => Some(known),
        MetaPropertiesFile::Missing | MetaPropertiesFile::Unusable(_) => None,
    };
    let row = DirectoryRow {
        kind: "directory",
        path: overview.path.display().to_string(),
        cluster_id: known.map(|known| known.cluster_id.clone()),
        node_id: known.map(|known| known.node_id.get()),
        directory_id: known.and_then(|known| Some(known.directory_id?.to_string())),
        stopped_cleanly: overview.stopped_cleanly,
        partitions: overview.partitions.iter().filter(|view| view.folder.suffix.is_none()).count(),
        size_bytes: overview.partitions.iter().map(PartitionView::bytes).sum(),
    };
    if format != ListFormat::Table {
        return Rows::of(format, [row])?.finish();
    }
    let state = match (broker, row.stopped_cleanly) {
        (Some(pid), _) if pid > 0 => format!("in use by process {pid}"),
        (Some(_), _) => "in use by a broker".to_owned(),
        (None, true) => "clean shutdown".to_owned(),
        (None, false) => "no clean shutdown".to_owned(),
    };
    let text = format!(
        "{}\n  cluster {}, node {}, directory {}\n  {}, {}; {state}\n",
        row.path,
        or_dash(&row.cluster_id),
        or_dash(&row.node_id),
        or_dash(&row.directory_id),
        count(row.partitions, "partition"),
        size(row.size_bytes),
    );
    Stdout::new().print(text)
}

#[derive(Serialize)]
struct DamageRow {
    kind: &'static str,
    file: String,
    detail: String,
}

impl Row for DamageRow {
    const HEADER: &'static [&'static str] = &["file", "detail"];
    fn plain(&self) -> Vec<String> {
        [vec![self.kind.to_owned()], self.cells()].concat()
    }
    fn is_bad(&self) -> bool {
        true
    }
}
