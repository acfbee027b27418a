//! The start offsets of share groups, which the commands treat as committed offsets.

use klog_client::{Admin, ClientError, CommittedOffset, GroupOffsets, GroupType};
use klog_console::connect::explain;
use klog_console::exit::usage;

pub async fn is_share_group(admin: &Admin, group: &str) -> bool {
    let described = admin.describe_groups(&[group.to_owned()]).await;
    described.iter().any(|(_, it)| it.as_ref().is_ok_and(|it| it.kind == GroupType::Share))
}

/// The committed offsets of a group of any type. With `stable`, klog waits for open transactions.
pub async fn offsets(
    admin: &Admin,
    group: &str,
    stable: bool,
) -> Result<GroupOffsets, ClientError> {
    if !is_share_group(admin, group).await {
        let mut all = admin.list_group_offsets(&[group.to_owned()], stable).await;
        return all.pop().map_or(Ok(GroupOffsets::new()), |(_, offsets)| offsets);
    }
    let offsets = admin.list_share_offsets(group).await?.into_iter();
    Ok(offsets.filter_map(|(at, it)| Some((at, CommittedOffset::at(it.start?)))).collect())
}

/// Deletes the `wanted` ones among `all` offsets.
pub async fn delete_topics(
    admin: &Admin,
    group: &str,
    wanted: &GroupOffsets,
    all: &GroupOffsets,
) -> anyhow::Result<()> {
    let mut topics = Vec::from_iter(wanted.keys().map(|(topic, _)| topic.clone()));
    topics.dedup();
    if all.keys().any(|at| topics.contains(&at.0) && !wanted.contains_key(at)) {
        return Err(usage("a share group forgets only whole topics: name no partitions"));
    }
    admin.delete_share_offsets(group, &topics).await.map_err(explain)
}
