//! Finds the groups that read partitions, and the times of their last records. Both are details of a
//! display, so a failure or a slow broker makes them unknown.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_client::{Admin, GroupState, Isolation, OffsetSpec};
use tokio::time::timeout;

use super::lag;
use super::lookup::Partition;

/// The ids of groups, by partition.
pub type Readers = BTreeMap<Partition, BTreeSet<String>>;

/// The groups that have an offset or an assignment, among those that the user may describe.
pub async fn readers(admin: &Admin, within: Duration) -> Option<Readers> {
    timeout(within, find_readers(admin)).await.ok()?
}

async fn find_readers(admin: &Admin) -> Option<Readers> {
    let brokers = admin.describe_cluster().await.ok()?.brokers;
    let (groups, unlisted) = lag::groups_of(admin, brokers.iter().map(|it| it.id).collect()).await;
    if !unlisted.is_empty() {
        return None;
    }
    let (mut readers, mut running) = (Readers::new(), Vec::new());
    for lag::Group { listing, progress } in groups {
        for partition in progress.ok()?.partitions() {
            readers.entry(partition).or_default().insert(listing.group.clone());
        }
        running.extend((listing.state != Some(GroupState::Empty)).then_some(listing.group));
    }
    for (id, group) in admin.describe_groups(&running).await {
        let members = group.into_iter().flat_map(|it| it.members);
        for (topic, numbers) in members.filter_map(|it| it.assignment).flatten() {
            for number in numbers {
                readers.entry((topic.clone(), number)).or_default().insert(id.clone());
            }
        }
    }
    Some(readers)
}

/// The largest timestamp in each partition; `None` for one without records. Leaves out partitions
/// whose broker does not report it: Apache Kafka does from 3.0 on.
pub async fn last_timestamps(
    admin: &Admin,
    partitions: &[Partition],
    within: Duration,
) -> BTreeMap<Partition, Option<i64>> {
    if partitions.is_empty() {
        return BTreeMap::new();
    }
    let wanted =
        partitions.iter().map(|(topic, at)| (topic.clone(), *at, OffsetSpec::MaxTimestamp));
    let wanted = Vec::from_iter(wanted);
    let listed = timeout(within, admin.list_offsets(&wanted, Isolation::ReadUncommitted)).await;
    let listed = listed.into_iter().flatten().flatten();
    listed.filter_map(|(key, it)| Some((key, it.ok()?.timestamp))).collect()
}
