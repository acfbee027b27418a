//! `klog dump-segment s3://…`: lists, prints and verifies the segments in a bucket.

use std::path::PathBuf;
use std::sync::Arc;

use anyhow::anyhow;
use futures_util::{StreamExt as _, stream};
use klog_config::BucketUrl;
use klog_console::exit::{Hint as _, usage};
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::omissions;
use klog_console::output::{Progress, Row, Rows, count, local_time, note};
use klog_remote::catalog::FoundTopic;
use klog_remote::{BucketDisk, Entry, Manifest, Pages, RemoteError, RemoteFolder, verify_segment};
use serde::Serialize;

use super::{Args, batches, records, sources, stats};

const PARALLEL_REQUESTS: usize = 8;

/// A partition in the bucket.
struct Partition {
    topic: FoundTopic,
    number: i32,
    folder: RemoteFolder,
    manifest: Manifest,
}

impl Partition {
    /// Each sequence of strays as a partition of its own.
    fn strays(&self) -> Vec<Partition> {
        let of_run = |entries: Vec<Entry>| {
            let manifest = Manifest {
                start: entries[0].base,
                bytes: entries.iter().fold(0, |sum, it| sum.saturating_add(it.bytes)),
                segments: entries.len() as u64,
                entries,
                ..Manifest::default()
            };
            let (topic, folder) = (self.topic.clone(), self.folder.clone());
            Partition { topic, number: self.number, folder, manifest }
        };
        self.manifest.stray_runs().into_iter().map(of_run).collect()
    }
}

/// The damaged or missing objects.
#[derive(Default)]
struct Damage(Vec<DamageRow>);

#[derive(Serialize)]
struct DamageRow {
    file: String,
    kind: &'static str,
    offset: Option<i64>,
    detail: String,
}

impl Row for DamageRow {
    const HEADER: &'static [&'static str] = &["file", "kind", "offset", "detail"];
    const NUMBERS: &'static [&'static str] = &["offset"];

    fn is_bad(&self) -> bool {
        true
    }
}

impl Damage {
    /// Passes other failures on.
    fn add(&mut self, offset: Option<i64>, error: RemoteError) -> anyhow::Result<()> {
        let (file, kind, detail) = match error {
            RemoteError::Missing { url } => {
                (url, "missing", "the object does not exist".to_owned())
            }
            RemoteError::Damaged { url, detail } => (url, "damaged", detail),
            other => return Err(other.into()),
        };
        self.0.push(DamageRow { file, kind, offset, detail });
        Ok(())
    }

    fn warn(&self) {
        self.0.iter().for_each(|it| tracing::warn!("{}: {}", it.file, it.detail));
    }

    fn finish(problems: usize) -> anyhow::Result<()> {
        match problems {
            0 => Ok(()),
            _ => Err(anyhow!("found {}", count(problems, "problem"))).hint(
                "bring the objects back from a copy or an earlier version of the bucket; \
                 --repair --in-place rebuilds a partition.json; \
                 `klog topics trim` gives their records up",
            ),
        }
    }
}

/// The addresses of buckets; `None` if the paths are those of files.
pub fn urls(args: &Args) -> anyhow::Result<Option<Vec<BucketUrl>>> {
    let texts = args.paths.iter().filter_map(|path| path.to_str());
    let texts = Vec::from_iter(texts.filter(|text| BucketUrl::is_meant(text)));
    if texts.is_empty() && args.strays {
        return Err(usage(
            "--strays needs a bucket; on a disk, give the directory that ends with -stray",
        ));
    }
    if texts.is_empty() {
        return Ok(None);
    }
    if texts.len() < args.paths.len() {
        return Err(usage("give either buckets or files"));
    }
    if args.follow || args.mode.index || args.repair.to.is_some() {
        return Err(usage("--follow, --index and --to work only on files"));
    }
    let parse = |text: &&str| BucketUrl::parse(text).map_err(|why| usage(format!("{text} {why}")));
    texts.iter().map(parse).collect::<anyhow::Result<_>>().map(Some)
}

pub fn run(args: &Args, log: &LogArgs, urls: &[BucketUrl]) -> anyhow::Result<()> {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let (mut damage, mode) = (Damage::default(), &args.mode);
    let (selected, is_one) = runtime.block_on(select(args, urls, &mut damage))?;
    if mode.repair {
        damage.warn();
        runtime.block_on(super::manifests::rebuild(args, &selected))?;
        return Damage::finish(damage.0.len());
    }
    let mut partitions = runtime.block_on(load(selected, &mut damage))?;
    let with_strays = partitions.iter().filter(|it| !it.manifest.strays.is_empty()).count();
    if args.strays {
        partitions = partitions.iter().flat_map(Partition::strays).collect();
    } else if with_strays > 0 {
        note(format!("--strays shows further records of {}", count(with_strays, "partition")));
    }
    if mode.verify {
        return runtime.block_on(verify(args, log, &partitions, damage));
    }
    damage.warn();
    if !(mode.records || mode.batches || mode.stats || is_one) {
        list(args, &partitions)?;
        return Damage::finish(damage.0.len());
    }
    let mut disk = BucketDisk::new(runtime.handle().clone());
    let mut of_files = Args { paths: Vec::new(), ..args.clone() };
    for (at, Partition { topic, number, folder, manifest }) in partitions.into_iter().enumerate() {
        let mut segments = runtime.block_on(Pages::new(&folder).all(&manifest))?;
        if let Some(offsets) = args.filters.offsets {
            segments.retain(|segment| offsets.from.is_none_or(|from| segment.end > from));
        }
        let (url, name) = (topic.folder.url(), &topic.document.name);
        let branch = if args.strays { format!("/strays-{at}") } else { String::new() };
        let path = PathBuf::from(format!("{url}{branch}/{name}-{number}"));
        disk.add(path.clone(), folder, segments);
        of_files.paths.push(path);
    }
    of_files.bucket_disk = Some(Arc::new(disk));
    match mode {
        _ if of_files.paths.is_empty() => {}
        _ if mode.records => records::run(&of_files, log)?,
        _ if mode.stats => stats::run(&of_files, log)?,
        _ => batches::run(&of_files, log)?,
    }
    Damage::finish(damage.0.len())
}

/// The selected partitions, and whether all addresses name single ones.
async fn select(
    args: &Args,
    urls: &[BucketUrl],
    damage: &mut Damage,
) -> anyhow::Result<(Vec<(FoundTopic, i32)>, bool)> {
    let (filters, mut wanted, mut is_one) = (&args.filters, Vec::new(), true);
    for url in urls {
        let catalog = args.bucket.catalog(url).await?;
        catalog.damage.into_iter().try_for_each(|error| damage.add(None, error))?;
        is_one &= catalog.partition.is_some();
        for topic in catalog.topics {
            let is_named =
                filters.topic.as_ref().is_none_or(|it| it.as_str() == topic.document.name);
            let numbers = (0..topic.document.partitions).filter(|number| {
                is_named
                    && catalog.partition.is_none_or(|only| only == *number)
                    && (filters.partition.is_empty() || filters.partition.contains(number))
            });
            wanted.extend(numbers.map(|number| (topic.clone(), number)));
        }
    }
    let numbers = Vec::from_iter(wanted.iter().map(|(_, number)| *number));
    // A damaged catalog may hide the selected topic, and has to be reported too.
    sources::require_matches(filters, &numbers).unwrap_or_else(omissions::add);
    Ok((wanted, is_one))
}

async fn load(
    wanted: Vec<(FoundTopic, i32)>,
    damage: &mut Damage,
) -> anyhow::Result<Vec<Partition>> {
    let load = async |(topic, number): (FoundTopic, i32)| {
        let folder = topic.partition(number);
        let manifest = Manifest::of_partition(&folder).await?;
        Ok(Partition { topic, number, folder, manifest })
    };
    let (mut loading, mut found) =
        (stream::iter(wanted).map(load).buffered(PARALLEL_REQUESTS), Vec::new());
    while let Some(partition) = loading.next().await {
        match partition {
            Ok(partition) => found.push(partition),
            Err(error) => damage.add(None, error)?,
        }
    }
    Ok(found)
}

#[derive(Serialize)]
struct PartitionRow {
    topic: String,
    partition: i32,
    earliest: i64,
    end: i64,
    segments: u64,
    size_bytes: u64,
    newest_at: Option<i64>,
    deleted: bool,
    url: String,
}

impl Row for PartitionRow {
    const HEADER: &'static [&'static str] = &[
        "topic",
        "partition",
        "earliest",
        "end",
        "segments",
        "size_bytes",
        "newest_at",
        "deleted",
        "url",
    ];
    const NUMBERS: &'static [&'static str] =
        &["partition", "earliest", "end", "segments", "size_bytes"];
    const WIDE_ONLY: &'static [&'static str] = &["url", "segments", "newest_at"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[6] = local_time(self.newest_at);
        cells[7] = if self.deleted { "yes" } else { "-" }.to_owned();
        cells
    }
}

fn list(args: &Args, partitions: &[Partition]) -> anyhow::Result<()> {
    let rows =
        partitions.iter().map(|Partition { topic, number, folder, manifest }| PartitionRow {
            topic: topic.document.name.clone(),
            partition: *number,
            earliest: manifest.start,
            end: manifest.end().get(),
            segments: manifest.segments,
            size_bytes: manifest.bytes,
            newest_at: manifest.entries.last().map(|last| last.newest_ms),
            deleted: topic.document.is_deleted,
            url: folder.url().to_string(),
        });
    Rows::of(args.list_format(), rows)?.finish()
}

async fn verify(
    args: &Args,
    log: &LogArgs,
    partitions: &[Partition],
    mut damage: Damage,
) -> anyhow::Result<()> {
    let total = partitions.iter().fold(0_u64, |sum, it| sum.saturating_add(it.manifest.bytes));
    let (progress, mut verified) = (Progress::bytes(wants_progress(log), Some(total)), 0_usize);
    for Partition { folder, manifest, .. } in partitions {
        Manifest::check_is_current(folder).await.or_else(|error| damage.add(None, error))?;
        let (mut pages, mut segments, mut found) = (Pages::new(folder), Vec::new(), Vec::new());
        for entry in &manifest.entries {
            match pages.segments(entry, manifest.start).await {
                Ok(listed) => segments.extend(listed),
                Err(error) => found.push((entry.end - 1, error)),
            }
        }
        let check = async |entry: Entry| {
            let bytes = entry.bytes;
            (bytes, verify_segment(folder.clone(), entry, args.deep).await)
        };
        let mut checking = stream::iter(segments).map(check).buffered(PARALLEL_REQUESTS);
        while let Some((bytes, outcome)) = checking.next().await {
            found.extend(outcome?);
            progress.advance_to(bytes, String::new);
            verified += 1;
        }
        // Retention may have deleted segments meanwhile.
        let start = if found.is_empty() { 0 } else { Manifest::of_partition(folder).await?.start };
        let is_deleted = |(offset, error): &(i64, RemoteError)| {
            start > manifest.start
                && *offset < start
                && matches!(error, RemoteError::Missing { .. })
        };
        found.retain(|it| !is_deleted(it));
        found.into_iter().try_for_each(|(offset, error)| damage.add(Some(offset), error))?;
    }
    progress.finish();
    drop(progress);
    let (mut rows, problems) = (Rows::new(args.list_format()), damage.0.len());
    damage.0.into_iter().try_for_each(|row| rows.push(row))?;
    rows.finish()?;
    if problems == 0 && verified == 0 {
        omissions::add(anyhow!("no records were checked: found no segment"));
    } else if problems == 0 {
        note(format!("no damage found in {}", count(verified, "segment")));
    }
    Damage::finish(problems)
}
