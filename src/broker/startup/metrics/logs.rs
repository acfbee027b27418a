//! Metrics of topics, partitions and log directories.

use std::fmt::Result;
use std::sync::Arc;

use super::row_limit::{OTHERS, RowLimit};
use super::writer::MetricsWriter;
use klog_base::{Order as _, TopicName};
use klog_dispatch::Node;
use klog_log::LogDir;
use klog_partition::{Slot, TopicLogs};

/// Totals of the partitions of a topic, a directory or the node.
#[derive(Clone, Copy, Default)]
struct LogTotals {
    partitions: u64,
    offline: u64,
    bytes: u64,
    segments: u64,
    records: u64,
    appended_bytes: u64,
}

impl LogTotals {
    fn add(&mut self, other: &LogTotals) {
        self.partitions += other.partitions;
        self.offline += other.offline;
        self.bytes += other.bytes;
        self.segments += other.segments;
        self.records += other.records;
        self.appended_bytes += other.appended_bytes;
    }
}

/// Collects the totals by topic and by directory. Locks each partition only for a moment.
fn collect(node: &Node) -> (Vec<(TopicName, LogTotals)>, Vec<LogTotals>) {
    let dirs = node.partitions.dirs();
    let mut by_dir = vec![LogTotals::default(); dirs.len()];
    let one = |topic: Arc<TopicLogs>| {
        let mut sum = LogTotals::default();
        for slot in &topic.slots {
            let (found, dir) = match slot {
                Slot::Online(partition) => {
                    let log = partition.log();
                    let found = LogTotals {
                        partitions: 1,
                        offline: u64::from(partition.is_damaged() || log.is_offline()),
                        bytes: log.size_bytes(),
                        segments: log.segment_count() as u64,
                        records: u64::try_from(log.end().get()).unwrap_or(0),
                        appended_bytes: log.appended_bytes(),
                    };
                    (found, dirs.iter().position(|dir| partition.is_in(dir)))
                }
                Slot::Remote => continue,
                Slot::Offline(dir) => {
                    (LogTotals { partitions: 1, offline: 1, ..LogTotals::default() }, *dir)
                }
            };
            sum.add(&found);
            if let Some(dir) = dir {
                by_dir[dir].add(&found);
            }
        }
        (topic.name.clone(), sum)
    };
    let topics = node.partitions.topics().into_iter().map(one).collect();
    (topics, by_dir)
}

/// Writes the metrics. Topics beyond the limit are summed up in one row.
pub(crate) fn write(
    writer: &mut MetricsWriter<'_>,
    node: &Node,
    row_limit: &mut RowLimit<TopicName>,
) -> Result {
    let (topics, by_dir) = collect(node);
    let mut all = LogTotals::default();
    topics.iter().for_each(|(_, sum)| all.add(sum));
    writer.gauge("klog_topics", "Topics", topics.len())?;
    writer.gauge("klog_partitions", "Partitions", all.partitions)?;
    writer.gauge(
        "klog_offline_partitions",
        "Partitions that accept no records: their disk failed, or they are damaged or could not be opened",
        all.offline,
    )?;
    writer.gauge(
        "klog_dirty_partitions",
        "Partitions with records that are not flushed",
        node.partitions.dirty.lock().len(),
    )?;
    row_limit.choose(topics.iter().map(|(topic, sum)| (topic, sum.bytes)));
    write_topics(writer, &topics, row_limit)?;
    write_dirs(writer, node, &by_dir)
}

fn write_topics(
    writer: &mut MetricsWriter<'_>,
    topics: &[(TopicName, LogTotals)],
    row_limit: &RowLimit<TopicName>,
) -> Result {
    let mut own: Vec<(&str, LogTotals)> = Vec::new();
    let mut others: Option<LogTotals> = None;
    for (topic, sum) in topics {
        match row_limit.has_row(topic) {
            true => own.push((topic.as_str(), *sum)),
            false => others.get_or_insert_default().add(sum),
        }
    }
    own.order_by_key(|(topic, _)| *topic);
    let counted = own.clone();
    own.extend(others.map(|sum| (OTHERS, sum)));
    let rows = |of: fn(&LogTotals) -> u64| {
        own.iter().map(move |(topic, sum)| ([("topic", *topic)], of(sum)))
    };
    writer.gauges("klog_topic_partitions", "Partitions of a topic", rows(|sum| sum.partitions))?;
    writer.gauges(
        "klog_topic_offline_partitions",
        "Partitions of a topic that accept no records",
        rows(|sum| sum.offline),
    )?;
    writer.gauges(
        "klog_topic_size_bytes",
        "Bytes of batches on disk, without indexes",
        rows(|sum| sum.bytes),
    )?;
    writer.gauges("klog_topic_segments", "Segments of a topic", rows(|sum| sum.segments))?;
    // No summary row: its sum would shrink when a topic is deleted, which looks like a restart.
    let rows = |of: fn(&LogTotals) -> u64| {
        counted.iter().map(move |(topic, sum)| ([("topic", *topic)], of(sum)))
    };
    writer.counters(
        "klog_topic_appended_records",
        "Offsets assigned since the topic was created: records and transaction markers",
        rows(|sum| sum.records),
    )?;
    writer.counters(
        "klog_topic_appended_bytes",
        "Bytes of batches appended since klog was started",
        rows(|sum| sum.appended_bytes),
    )
}

fn write_dirs(writer: &mut MetricsWriter<'_>, node: &Node, by_dir: &[LogTotals]) -> Result {
    let named: Vec<(String, &Arc<LogDir>)> = node
        .partitions
        .dirs()
        .iter()
        .map(|dir| (dir.folder().display().to_string(), dir))
        .collect();
    let unopened: Vec<String> =
        node.unopened_dirs.iter().map(|folder| folder.display().to_string()).collect();
    let online = named.iter().map(|(name, dir)| (name, !dir.is_offline()));
    let online = online.chain(unopened.iter().map(|name| (name, false)));
    writer.gauges(
        "klog_log_dir_online",
        "1 if a log directory is online, 0 if its disk failed",
        online.map(|(name, online)| ([("dir", name.as_str())], u64::from(online))),
    )?;
    writer.gauges(
        "klog_log_dir_full",
        "1 if the last append failed because the disk was full, else 0",
        named.iter().map(|(name, dir)| ([("dir", name.as_str())], u64::from(dir.is_full()))),
    )?;
    let sums = || named.iter().zip(by_dir).map(|((name, _), sum)| ([("dir", name.as_str())], sum));
    writer.gauges(
        "klog_log_dir_partitions",
        "Partitions in a log directory",
        sums().map(|(dir, sum)| (dir, sum.partitions)),
    )?;
    writer.gauges(
        "klog_log_dir_size_bytes",
        "Bytes of batches in a log directory",
        sums().map(|(dir, sum)| (dir, sum.bytes)),
    )?;
    writer.gauges(
        "klog_log_dir_segments",
        "Segments in a log directory",
        sums().map(|(dir, sum)| (dir, sum.segments)),
    )?;
    let spaces: Vec<_> = named
        .iter()
        .filter(|(_, dir)| !dir.is_offline())
        .filter_map(|(name, dir)| Some((name.as_str(), node.os.disk.space(dir.folder()).ok()?)))
        .collect();
    writer.gauges(
        "klog_log_dir_usable_bytes",
        "Free bytes in the file system of a log directory",
        spaces.iter().map(|(name, space)| ([("dir", *name)], space.usable_bytes)),
    )?;
    writer.gauges(
        "klog_log_dir_capacity_bytes",
        "Size of the file system of a log directory",
        spaces.iter().map(|(name, space)| ([("dir", *name)], space.total_bytes)),
    )?;
    writer.histograms(
        "klog_flush_duration_seconds",
        "Time to flush a log up to its end, or many logs at once",
        named.iter().map(|(name, dir)| ([("dir", name.as_str())], dir.metrics().flushes.get())),
    )?;
    writer.histograms(
        "klog_fsync_duration_seconds",
        "Time of a single sync: fdatasync of a segment, fsync of a directory, syncfs of a log directory",
        named.iter().map(|(name, dir)| ([("dir", name.as_str())], dir.metrics().syncs.get())),
    )
}
