//! The lag of groups, in records and in time.

use std::collections::{BTreeMap, BTreeSet};

use klog_client::{Admin, GroupOffsets, OffsetRange};

use crate::cluster::{self, Partition};

/// The lag of each group over all its committed partitions. Groups without committed offsets are
/// left out.
///
/// # Errors
/// If no broker answers.
pub async fn total_lags(admin: &Admin, groups: &[String]) -> anyhow::Result<BTreeMap<String, i64>> {
    let mut committed: BTreeMap<String, GroupOffsets> = BTreeMap::new();
    for (group, offsets) in admin.list_group_offsets(groups, false).await {
        match offsets {
            Ok(offsets) => drop(committed.insert(group, offsets)),
            Err(error) => tracing::warn!("cannot read the offsets of group {group}: {error}"),
        }
    }
    let partitions: BTreeSet<Partition> =
        committed.values().flat_map(GroupOffsets::keys).cloned().collect();
    let existing = cluster::existing(admin, partitions).await?;
    let (_, latest) = cluster::readable_ends(admin, &existing).await?;
    let mut lags = BTreeMap::new();
    for (group, offsets) in committed {
        let lag = |(partition, committed): (&Partition, &klog_client::CommittedOffset)| {
            let end = latest.get(partition)?.offset?;
            Some((end - committed.offset).max(0))
        };
        let lag: Option<i64> = offsets.iter().filter_map(lag).reduce(|total, lag| total + lag);
        lags.extend(lag.map(|lag| (group, lag)));
    }
    Ok(lags)
}

/// The timestamps of the first records in these ranges. `None` if the record has none, or cannot be
/// read (then there is a warning). Ranges without records are left out.
pub async fn first_timestamps(
    admin: &Admin,
    unread: &[OffsetRange],
) -> BTreeMap<OffsetRange, Option<i64>> {
    let mut found = BTreeMap::new();
    for (range, first) in admin.first_records(unread).await {
        match first {
            Ok(None) => {}
            Ok(Some(first)) => drop(found.insert(range, first.timestamp.map(|at| at.0))),
            Err(error) => {
                tracing::warn!("cannot determine the age of unread records: {error}");
                found.insert(range, None);
            }
        }
    }
    found
}
