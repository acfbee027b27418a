//! `klog dump-segment --stats`

mod log_stats;
mod page;

use std::sync::atomic::{AtomicU64, Ordering};

use klog_base::{in_parallel, threads_each};
use klog_console::logging::{LogArgs, wants_progress};
use klog_console::output::{ListFormat, Progress, Rows};
use klog_forensics::{
    ScanItem, SegmentFile, SegmentReader, Segments, Stats, StopAt, header_mismatch,
};
use klog_os::Disk;

use super::Args;
use super::damage::DamageCount;
use super::filter::Filter;
use super::sources::{self, LogSource, check_offsets};
use super::verify::threads;
use log_stats::{LogStats, Segment};

pub fn run(args: &Args, log: &LogArgs) -> anyhow::Result<()> {
    let os = args.os();
    let disk = &*os.disk;
    let sources = sources::log_sources(disk, &args.paths, &args.filters)?;
    check_offsets(disk, &sources, args)?;
    let (from, to) = Filter::new(args).offsets();
    let mut total = 0;
    for source in &sources {
        total += SegmentReader::new(disk, source.segments.clone()).bytes_within(from, to)?;
    }
    let progress = Progress::of_files(wants_progress(log), total);
    let mut damage = DamageCount::default();
    let mut rows = Rows::new(args.list_format());
    let alone = sources.len() == 1 && args.list_format() == ListFormat::Table;
    for source in &sources {
        let log_stats = sum(args, disk, source, &progress, &mut damage)?;
        if alone {
            progress.finish();
            page::print(&log_stats)?;
        } else {
            rows.push(log_stats)?;
        }
    }
    progress.finish();
    rows.finish()?;
    damage.finish()
}

/// Reads the segments of a log in parallel.
fn sum(
    args: &Args,
    disk: &dyn Disk,
    source: &LogSource,
    progress: &Progress,
    damage: &mut DamageCount,
) -> anyhow::Result<LogStats> {
    let (from, to) = Filter::new(args).offsets();
    let files = SegmentReader::new(disk, source.segments.clone()).files_within(from, to)?;
    let threads = threads();
    let read_ahead = args.read_ahead(threads_each(threads, files.len()));
    let batches = AtomicU64::new(0);
    let done = in_parallel(threads, &files, |(base, path)| {
        let mut filter = Filter::new(args);
        let mut reader = SegmentReader::new(disk, Segments::File(*base, path.clone()))
            .with_read_ahead(read_ahead.clone());
        let (mut stats, mut wrong) = (Stats::default(), Vec::new());
        reader.for_each(i64::MIN, i64::MAX, |segment, item| {
            let batches = batches.fetch_add(1, Ordering::Relaxed);
            progress.advance_to(item.end() - item.position(), || format!("{batches} batches"));
            let wanted = match item {
                ScanItem::Batch(scanned) => filter.matches_batch(scanned),
                ScanItem::Gap(_) => true,
            };
            if wanted && !add_item(args, segment, item, &mut stats)? {
                wrong.push(item.position());
            }
            Ok::<_, anyhow::Error>(std::ops::ControlFlow::<StopAt>::Continue(()))
        })?;
        Ok::<_, anyhow::Error>((Segment { path: path.clone(), stats }, wrong))
    });
    let mut segments = Vec::new();
    for segment in done {
        let (segment, wrong) = segment?;
        wrong.into_iter().for_each(|position| damage.at(&segment.path, position));
        segments.push(segment);
    }
    Ok(LogStats::new(source, segments, args.deep))
}

/// Adds a batch or a gap. Returns false if it is damaged.
fn add_item(
    args: &Args,
    segment: SegmentFile<'_>,
    item: &ScanItem,
    stats: &mut Stats,
) -> anyhow::Result<bool> {
    let ScanItem::Batch(scanned) = item else {
        stats.add(item, None);
        return Ok(false);
    };
    if !args.deep || scanned.crc.is_err() {
        stats.add(item, None);
        return Ok(scanned.crc.is_ok());
    }
    match scanned.content(&**segment.file)? {
        Ok(content) if header_mismatch(&scanned.found, &content).is_none() => {
            stats.add(item, Some(&content));
            Ok(true)
        }
        Ok(_) | Err(_) => {
            stats.damage(scanned.found.size as u64);
            Ok(false)
        }
    }
}
