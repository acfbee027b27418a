//! Metrics of tiered storage. A node without a bucket has none.

use std::fmt::Result;

use super::writer::MetricsWriter;
use klog_dispatch::Node;

pub(crate) fn write(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let Some(tiering) = &node.tiering else { return Ok(()) };
    let led = node.partitions.online().into_iter().filter(|partition| partition.leads());
    let (bytes, segments, pending) = led
        .filter_map(|partition| partition.remote_sizes())
        .fold((0, 0, 0), |sum, one| (sum.0 + one.0, sum.1 + one.1, sum.2 + one.2));
    [
        ("klog_remote_bytes", "Size in the bucket of the partitions that this broker leads", bytes),
        (
            "klog_remote_segments",
            "Segments in the bucket of the partitions that this broker leads",
            segments,
        ),
        (
            "klog_remote_pending_bytes",
            "Size of the sealed segments that wait for their upload",
            pending,
        ),
        (
            "klog_remote_cache_bytes",
            "Memory for objects from the bucket",
            tiering.reader.cached_bytes(),
        ),
    ]
    .into_iter()
    .try_for_each(|(name, help, value): (_, _, u64)| writer.gauge(name, help, value))?;
    let stats = &tiering.stats;
    [
        ("klog_remote_uploaded_bytes", "Size of the committed uploads", &stats.uploaded_bytes),
        ("klog_remote_uploaded_segments", "Committed uploads", &stats.uploaded_segments),
        ("klog_remote_read_bytes", "Bytes from the bucket that consumers got", &stats.read_bytes),
        ("klog_remote_failures", "Uploads, reads and deletions that failed", &stats.failures),
        ("klog_remote_damage", "Attempts that met a damaged or missing object", &stats.damage),
    ]
    .into_iter()
    .try_for_each(|(name, help, count)| writer.counter(name, help, count.get()))
}
