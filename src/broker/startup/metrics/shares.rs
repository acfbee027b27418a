//! Metrics of the share partitions that this broker leads.

use std::fmt::Result;
use std::sync::atomic::Ordering::Relaxed;

use super::writer::MetricsWriter;
use klog_dispatch::Node;

pub(crate) fn write(writer: &mut MetricsWriter<'_>, node: &Node) -> Result {
    let ((sessions, held), stats) = (node.shares.load(), node.shares.stats());
    writer.gauge(
        "klog_share_sessions",
        "Members of share groups that fetch from this broker",
        sessions as u64,
    )?;
    writer.gauge(
        "klog_share_acquired_records",
        "Records that members of share groups hold",
        held,
    )?;
    let types =
        ["gap", "accept", "release", "reject", "renew"].into_iter().zip(&stats.acknowledged);
    writer.counters(
        "klog_share_acknowledged_records",
        "Records that members of share groups have acknowledged, by type",
        types.map(|(name, count)| ([("type", name)], count.load(Relaxed))),
    )?;
    [
        (
            "klog_share_expired_locks",
            "Records whose member did not acknowledge them in time",
            &stats.expired_locks,
        ),
        (
            "klog_share_given_up_records",
            "Records that have reached the limit of deliveries",
            &stats.given_up,
        ),
        (
            "klog_share_lost_records",
            "Records that were deleted before their group finished them",
            &stats.lost,
        ),
        ("klog_share_dead_letters", "Dead letters that were stored", &stats.dead_letters),
        ("klog_share_state_writes", "Writes of this broker to share coordinators", &stats.writes),
    ]
    .into_iter()
    .try_for_each(|(name, help, count)| writer.counter(name, help, count.load(Relaxed)))
}
