//! Resolves the paths on the command line.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow};
use klog_base::quoted;
use klog_console::exit::{Hint as _, advise, usage};
use klog_console::{omissions, values};
use klog_forensics::{
    FileKind, LogPath, PartitionDir, ScanItem, SegmentReader, Segments, StopAt, partition_dirs,
};
use klog_os::Disk;

use super::args::{Args, Filters};

/// The segments of one log.
#[derive(Clone, Debug)]
pub struct LogSource {
    pub topic: String,
    /// `None` if the folder's name contains no partition.
    pub partition: Option<i32>,
    pub segments: Segments,
    /// The path as given, or the partition's folder.
    pub path: PathBuf,
}

/// Determines the kind of a path.
pub fn place(disk: &dyn Disk, path: &Path) -> anyhow::Result<LogPath> {
    let found = match LogPath::at(disk, path) {
        Err(error) if error.source.kind() == std::io::ErrorKind::NotFound => {
            return Err(anyhow!("{} does not exist", path.display()));
        }
        found => found.with_context(|| format!("cannot read {}", path.display()))?,
    };
    match found {
        LogPath::NoLog { path } if let Some(url) = bucket_url(&path) => {
            let error = anyhow!("{} has objects of tiered storage", path.display());
            Err(advise(error, format!("give its address: {}", quoted(url))))
        }
        LogPath::NoLog { path } => Err(anyhow!(
            "{} has no partition, and no file with the name of a log file",
            path.display()
        ))
        .hint("give a data directory (log.dirs), a partition's directory or a log file"),
        found => Ok(found),
    }
}

/// The address of a directory that is a bucket, or lies in one.
fn bucket_url(path: &Path) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let children = path.read_dir().ok()?.flatten().map(|entry| entry.path());
    let mut clusters = path.ancestors().map(Path::to_owned).chain(children);
    clusters.any(|it| it.join("bucket.id").is_file()).then(|| format!("file://{}", path.display()))
}

/// The logs at all paths. `--topic` and `-p` select partitions in data directories.
pub fn log_sources(
    disk: &dyn Disk,
    paths: &[PathBuf],
    filters: &Filters,
) -> anyhow::Result<Vec<LogSource>> {
    let mut sources = Vec::new();
    for path in paths {
        match place(disk, path)? {
            LogPath::File { path, kind } => sources.push(file(&path, &kind)?),
            LogPath::Partition(folder) => sources.push(of_folder(folder)),
            LogPath::DataDir { path } | LogPath::NoLog { path } => {
                sources.extend(folders(disk, &path, filters)?.into_iter().map(of_folder));
            }
        }
    }
    if sources.is_empty() {
        return Err(anyhow!("the data directory has no partition"));
    }
    for source in &sources {
        if let Segments::Dir(folder) = &source.segments {
            omit_renamed_segments(disk, folder)?;
        }
    }
    Ok(sources)
}

/// Refuses a start of `--offsets` that looks like a time, unless a log reaches it.
pub fn check_offsets(disk: &dyn Disk, sources: &[LogSource], args: &Args) -> anyhow::Result<()> {
    let from = args.filters.offsets.and_then(|span| span.from).filter(|_| !args.follow);
    let Some((from, time)) = from.zip(from.and_then(values::spelled_as_time)) else {
        return Ok(());
    };
    let mut is_reached = false;
    for source in sources {
        SegmentReader::new(disk, source.segments.clone()).for_each(from, i64::MAX, |_, item| {
            is_reached |= matches!(item, ScanItem::Batch(batch) if batch.found.last_offset >= from);
            anyhow::Ok(if is_reached {
                ControlFlow::Break(StopAt::After)
            } else {
                ControlFlow::Continue(())
            })
        })?;
        if is_reached {
            return Ok(());
        }
    }
    let error = usage(format!("--offsets {from} looks like a time, and no log has this offset"));
    Err(advise(error, format!("write --times {time}.. for the time")))
}

/// Only a segment's name gives it a place in its log, so the reader of a folder skips other files.
fn omit_renamed_segments(disk: &dyn Disk, folder: &PartitionDir) -> anyhow::Result<()> {
    for file in folder.files(disk)?.into_iter().filter(|file| file.kind == FileKind::Other) {
        let path = folder.path.join(file.name);
        if let Ok(LogPath::File { kind: FileKind::Segment { .. }, .. }) = LogPath::at(disk, &path) {
            let error =
                anyhow!("skipped {}: it has batches, but not a segment's name", path.display());
            omissions::add(advise(
                error,
                format!("`klog dump-segment {}` reads it", quoted(&path)),
            ));
        }
    }
    Ok(())
}

/// Checks `--topic` and `-p` against the partitions at all paths.
pub fn check_filters(disk: &dyn Disk, paths: &[PathBuf], filters: &Filters) -> anyhow::Result<()> {
    if filters.topic.is_none() && filters.partition.is_empty() {
        return Ok(());
    }
    let mut found = Vec::new();
    for path in paths {
        match place(disk, path)? {
            LogPath::File { path, .. } => found.push(partition_of_file(&path)),
            LogPath::Partition(folder) => found.push(folder),
            LogPath::DataDir { path } | LogPath::NoLog { path } => {
                found.extend(partition_dirs(disk, &path)?);
            }
        }
    }
    // A copy without the name of its partition may be the one that the filters mean.
    if found.iter().any(|folder| folder.partition.is_none()) {
        return Ok(());
    }
    let selected = found.iter().filter(|folder| filters.selects(folder));
    require_matches(filters, &Vec::from_iter(selected.filter_map(PartitionDir::number)))
}

/// Fails if the filters have selected no partition, and omits each number of `-p` without one.
pub fn require_matches(filters: &Filters, selected: &[i32]) -> anyhow::Result<()> {
    let of_topic = filters.topic.as_ref().map_or(String::new(), |it| format!(" of topic {it}"));
    let hint = "without --topic and -p, klog lists the partitions of a data directory or a bucket";
    let missing = filters.partition.iter().filter(|number| !selected.contains(number));
    let missing = String::from_iter(missing.map(|number| format!(", {number}")));
    let numbers = missing.trim_start_matches(',');
    let error = advise(anyhow!("found no partition{numbers}{of_topic}"), hint);
    if selected.is_empty() {
        return Err(error);
    }
    if !missing.is_empty() {
        omissions::add(error);
    }
    Ok(())
}

/// The selected partitions in a data directory.
pub fn folders(
    disk: &dyn Disk,
    path: &Path,
    filters: &Filters,
) -> anyhow::Result<Vec<PartitionDir>> {
    let found =
        partition_dirs(disk, path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(found.into_iter().filter(|folder| filters.selects(folder)).collect())
}

pub fn of_folder(folder: PartitionDir) -> LogSource {
    LogSource {
        topic: folder.topic(),
        partition: folder.number(),
        path: folder.path.clone(),
        segments: Segments::Dir(folder),
    }
}

/// The partition that a file's folder names, or else the file itself, as `orders-0.log` does.
fn partition_of_file(path: &Path) -> PartitionDir {
    let whole = std::path::absolute(path).unwrap_or_else(|_| path.to_path_buf());
    let folder = PartitionDir::at(whole.parent().unwrap_or(&whole));
    let own = PartitionDir::at(&whole.with_extension(""));
    let is_own = folder.partition.is_none() && own.partition.is_some() && !kind_of(path).is_known();
    if is_own { own } else { folder }
}

fn file(path: &Path, kind: &FileKind) -> anyhow::Result<LogSource> {
    let Some(base) = kind.base_of_batches() else {
        if !kind.is_known() {
            return Err(unknown_file(path));
        }
        return Err(usage(format!("{} is not a segment", path.display())))
            .hint(format!("`klog dump-segment {}` shows it", quoted(path)));
    };
    let folder = partition_of_file(path);
    // The file lies beside the folder of the metadata log.
    let is_bootstrap = *kind == FileKind::Bootstrap;
    Ok(LogSource {
        topic: if is_bootstrap { "__cluster_metadata".to_owned() } else { folder.topic() },
        partition: if is_bootstrap { Some(0) } else { folder.number() },
        segments: Segments::File(base, path.to_path_buf()),
        path: path.to_path_buf(),
    })
}

/// The error for a file that neither its content nor its name identifies.
pub fn unknown_file(path: &Path) -> anyhow::Error {
    let error = usage(format!(
        "{} does not begin like a segment, and klog recognises other files by name",
        path.display()
    ));
    advise(error, "unpack a compressed file; give a renamed file its original name")
}

/// The kind of a file, ignoring suffixes such as `.deleted`.
pub fn kind_of(path: &Path) -> FileKind {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
    let mut kind = FileKind::of(&name.unwrap_or_default());
    while let FileKind::Leftover { of, .. } = kind {
        kind = *of;
    }
    kind
}
