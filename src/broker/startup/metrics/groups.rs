//! Metrics of consumer groups: their number, members and lag.

use std::fmt::Result;

use super::group_lag::{self, GroupStats, GroupTopic, Lag};
use super::row_limit::{OTHERS, RowLimit};
use super::writer::MetricsWriter;
use klog_dispatch::Node;

/// Groups with longer names get no rows of their own: a name may have 32 kB.
const MAX_NAME_BYTES: usize = 255;

/// The group rows of the last scrape, and a cache for their lag.
#[derive(Debug)]
pub(crate) struct GroupRows {
    row_limit: RowLimit<GroupTopic>,
    lag_cache: group_lag::LagCache,
}

impl GroupRows {
    /// Allows this many pairs of a group and a topic to have their own rows.
    pub(crate) fn new(max: usize) -> GroupRows {
        GroupRows { row_limit: RowLimit::new(max), lag_cache: group_lag::LagCache::default() }
    }
}

/// Writes the metrics. Pairs of a group and a topic beyond the limit are summed up in one row.
pub(crate) fn write(
    writer: &mut MetricsWriter<'_>,
    node: &Node,
    group_rows: &mut GroupRows,
) -> Result {
    let GroupStats { states, types, members, lags, unknown } =
        group_lag::collect(node, &mut group_rows.lag_cache);
    let states = states.iter().map(|(state, count)| ([("state", *state)], *count));
    writer.gauges("klog_groups", "Consumer groups by state", states)?;
    let types = types.iter().map(|(kind, count)| ([("type", *kind)], *count));
    writer.gauges("klog_groups_by_type", "Groups by type", types)?;
    writer.gauge("klog_group_members", "Members of all consumer groups", members)?;
    let named = lags.iter().filter(|(pair, _)| can_have_row(pair));
    group_rows.row_limit.choose(named.map(|(pair, lag)| (pair, lag.records)));
    let mut rows: Vec<([(&str, &str); 2], Lag)> = Vec::new();
    let mut others: Option<Lag> = None;
    for (pair, lag) in &lags {
        match group_rows.row_limit.has_row(pair) {
            true => rows.push(([("group", &pair.0), ("topic", &pair.1)], *lag)),
            false => others.get_or_insert_default().add(*lag),
        }
    }
    rows.extend(others.map(|lag| ([("group", OTHERS), ("topic", OTHERS)], lag)));
    writer.gauges(
        "klog_group_lag_records",
        "Records between the committed offset and the log end, summed over a topic's partitions",
        rows.iter().map(|(labels, lag)| (*labels, lag.records)),
    )?;
    writer.gauges(
        "klog_group_lag_seconds",
        "Age of the oldest batch that a group has not read, by the batch's timestamp; 0 without lag",
        rows.iter().map(|(labels, lag)| (*labels, lag.ms as f64 / 1e3)),
    )?;
    writer.gauge(
        "klog_group_lag_unknown_partitions",
        "Partitions with lag that klog_group_lag_seconds does not cover: the batch has no timestamp or is unreadable, or the scrape reached its limit",
        unknown,
    )
}

/// A group can have the name of the summary row.
fn can_have_row((group, _): &GroupTopic) -> bool {
    group.len() <= MAX_NAME_BYTES && *group != *OTHERS
}
