//! The positions and the lag of groups of all kinds: classic, consumer, share and Streams.
//!
//! [`progress`] reads named groups, and retries. [`groups`] samples all groups of a [`Survey`], and
//! does not wait for a dead broker. Both return a [`Progress`], which alone computes lag.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use klog_base::{Order as _, TopicName};
use klog_client::{
    Admin, ClientError, GroupListing, GroupType, Isolation, OffsetRange, OffsetSpec,
};

use super::lookup::{self, Partition};
use super::offsets::Readings;
use super::queues::{OFFSET_RESET, QueueConfigs};
use super::{Survey, at_once};

/// The place of a group in one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub partition: i32,
    /// In a share group, the first record that is not finished.
    pub committed: i64,
    /// A share group finishes records out of order, so its coordinator counts the rest.
    unfinished: Option<i64>,
}

impl Position {
    /// The records that the group has yet to read from a log with this `end`; `None` if unknown.
    /// For a share group whose coordinator does not count, all records from its start offset on.
    pub fn lag(self, end: Option<i64>) -> Option<i64> {
        self.unfinished.or_else(|| Some(self.records_before(end?)))
    }

    /// Whether the group has finished a record since `earlier`, or was reset.
    pub fn has_moved_since(self, earlier: Position) -> bool {
        self.committed != earlier.committed
            || self.unfinished.zip(earlier.unfinished).is_some_and(|(now, before)| now < before)
    }

    /// The unread records before `offset`. For a share group this is an upper limit.
    pub fn records_before(self, offset: i64) -> i64 {
        offset.saturating_sub(self.committed).min(self.unfinished.unwrap_or(i64::MAX)).max(0)
    }
}

/// The positions of a group, in the partitions where it has one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The positions of a topic are sorted by partition.
    topics: BTreeMap<TopicName, Vec<Position>>,
}

/// Sums over the partitions of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Total {
    pub partitions: usize,
    pub committed: i64,
    /// `None` without partitions, or if the lag in one of them is unknown.
    pub lag: Option<i64>,
}

impl Progress {
    fn add(&mut self, (topic, partition): Partition, committed: i64, unfinished: Option<i64>) {
        let positions = self.topics.entry(topic).or_default();
        let at = positions.partition_point(|it| it.partition < partition);
        positions.insert(at, Position { partition, committed, unfinished });
    }

    /// The positions by topic, sorted.
    pub fn topics(&self) -> impl Iterator<Item = (&TopicName, &[Position])> {
        self.topics.iter().map(|(topic, positions)| (topic, positions.as_slice()))
    }

    /// All positions, sorted by topic and partition.
    pub fn positions(&self) -> impl Iterator<Item = (&TopicName, Position)> {
        self.topics().flat_map(|(topic, positions)| positions.iter().map(move |it| (topic, *it)))
    }

    pub fn partitions(&self) -> impl Iterator<Item = Partition> {
        self.positions().map(|(topic, position)| (topic.clone(), position.partition))
    }

    pub fn get(&self, (topic, partition): &Partition) -> Option<Position> {
        let positions = self.topics.get(topic)?;
        Some(positions[positions.binary_search_by_key(partition, |it| it.partition).ok()?])
    }

    fn total(&self, end: &dyn Fn(&TopicName, i32) -> LogEnd) -> Total {
        let (mut partitions, mut committed, mut sum) = (0, 0_i64, Some(0_i64));
        for (topic, position) in self.positions() {
            let lag = match end(topic, position.partition) {
                LogEnd::At(end) => position.lag(Some(end)),
                LogEnd::Unknown => position.lag(None),
                LogEnd::Deleted => continue,
            };
            partitions += 1;
            committed = committed.saturating_add(position.committed);
            sum = sum.zip(lag).map(|(sum, lag)| sum.saturating_add(lag));
        }
        Total { partitions, committed, lag: sum.filter(|_| partitions > 0) }
    }
}

#[derive(Clone, Copy)]
enum LogEnd {
    At(i64),
    /// The leader did not answer.
    Unknown,
    /// Offsets may outlive their partition.
    Deleted,
}

/// Reads the positions of groups, each given by its id and its kind: share groups come last. The
/// kind is `None` with brokers before 3.8, which have no share groups.
pub async fn progress(
    admin: &Admin,
    groups: &[(&str, Option<&GroupType>)],
) -> Vec<(String, Result<Progress, ClientError>)> {
    let ids = |shared: bool| {
        let alike = groups.iter().filter(|(_, kind)| is_share(*kind) == shared);
        Vec::from_iter(alike.map(|(id, _)| (*id).to_owned()))
    };
    let mut found = Vec::new();
    for (id, offsets) in admin.list_group_offsets(&ids(false), false).await {
        let progress = offsets.map(|offsets| {
            let mut progress = Progress::default();
            offsets.into_iter().for_each(|(at, it)| progress.add(at, it.offset, None));
            progress
        });
        found.push((id, progress));
    }
    let shared = ids(true);
    let read = join_all(shared.iter().map(|id| share_progress(admin, id))).await;
    found.extend(shared.into_iter().zip(read));
    found
}

/// Groups of all other kinds commit offsets.
fn is_share(kind: Option<&GroupType>) -> bool {
    kind == Some(&GroupType::Share)
}

async fn share_progress(admin: &Admin, group: &str) -> Result<Progress, ClientError> {
    let (mut progress, mut topics) = (Progress::default(), Vec::new());
    for (partition, offset) in admin.list_share_offsets(group).await? {
        topics.push(partition.0.clone());
        if let Some(start) = offset.start {
            progress.add(partition, start, offset.lag);
        }
    }
    topics.dedup();
    if !topics.is_empty() {
        add_new_partitions(admin, group, &topics, &mut progress).await?;
    }
    Ok(progress)
}

/// A share group has no state in a partition until a member fetches, but records wait there.
async fn add_new_partitions(
    admin: &Admin,
    group: &str,
    topics: &[TopicName],
    progress: &mut Progress,
) -> Result<(), ClientError> {
    let mut new = Vec::new();
    for (name, topic) in admin.describe_topics(topics).await? {
        for partition in topic.iter().flat_map(|it| &it.partitions) {
            let key = (name.clone(), partition.partition);
            match (progress.get(&key), partition.leader) {
                (Some(_), _) => {}
                (None, Some(_)) => new.push((key.0, key.1, OffsetSpec::Earliest)),
                // A partition without a leader has no known end, and so no known lag.
                (None, None) => progress.add(key, 0, None),
            }
        }
    }
    let skips = |configs: QueueConfigs| configs.value(OFFSET_RESET) == Some("latest");
    if new.is_empty() || QueueConfigs::read(admin, group).await.is_ok_and(skips) {
        return Ok(());
    }
    for (partition, start) in admin.list_offsets(&new, Isolation::ReadUncommitted).await? {
        progress.add(partition, start?.offset.unwrap_or(0), None);
    }
    Ok(())
}

/// The lag of each group over all its partitions; see [`progress`] for `groups`. Leaves out groups
/// without offsets and those whose lag is unknown, and logs a warning for each failed read.
///
/// # Errors
/// If no broker answers.
pub async fn total_lags(
    admin: &Admin,
    groups: &[(&str, Option<&GroupType>)],
) -> Result<BTreeMap<String, i64>, ClientError> {
    let mut read = Vec::new();
    for (group, progress) in progress(admin, groups).await {
        match progress {
            Ok(progress) => read.push((group, progress)),
            Err(error) => tracing::warn!("cannot read the offsets of group {group}: {error}"),
        }
    }
    let partitions = read.iter().flat_map(|(_, progress)| progress.partitions());
    let existing = lookup::existing(admin, partitions.collect()).await?;
    let (_, latest) = lookup::readable_ends(admin, &existing).await?;
    let end = |topic: &TopicName, partition| {
        let partition = (topic.clone(), partition);
        match latest.get(&partition).and_then(|end| end.offset) {
            Some(end) => LogEnd::At(end),
            None if existing.binary_search(&partition).is_ok() => LogEnd::Unknown,
            None => LogEnd::Deleted,
        }
    };
    Ok(read.into_iter().filter_map(|(group, it)| Some((group, it.total(&end).lag?))).collect())
}

/// A group of a survey.
pub struct Group {
    pub listing: GroupListing,
    pub progress: Result<Progress, ClientError>,
}

impl Group {
    /// The positions by topic; none if they are unknown.
    pub fn topics(&self) -> impl Iterator<Item = (&TopicName, &[Position])> {
        self.progress.iter().flat_map(Progress::topics)
    }

    /// All positions; none if they are unknown.
    pub fn positions(&self) -> impl Iterator<Item = (&TopicName, Position)> {
        self.progress.iter().flat_map(Progress::positions)
    }

    /// The sums over the partitions that the survey has.
    pub fn total(&self, survey: &Survey, ends: &Readings) -> Total {
        let end = |topic: &TopicName, partition: i32| match ends.of(topic).value(partition) {
            Some(end) => LogEnd::At(end),
            None => {
                match survey.topic(topic).and_then(|it| it.partitions.get(partition as usize)) {
                    Some(_) => LogEnd::Unknown,
                    None => LogEnd::Deleted,
                }
            }
        };
        self.progress.as_ref().unwrap_or(&Progress::default()).total(&end)
    }
}

/// The groups, sorted by id, and the brokers that did not list theirs.
pub async fn groups(admin: &Admin, survey: &Survey) -> (Vec<Group>, Vec<i32>) {
    groups_of(admin, Vec::from_iter(survey.answering().map(|(id, _)| id))).await
}

/// [`groups`] of these brokers.
pub(crate) async fn groups_of(admin: &Admin, brokers: Vec<i32>) -> (Vec<Group>, Vec<i32>) {
    let asked = brokers.into_iter().map(|id| {
        let admin = admin.clone();
        async move { (id, admin.sample_groups(id).await) }
    });
    let (mut listed, mut failed) = (Vec::new(), Vec::new());
    for (id, answer) in at_once(asked).await {
        match answer {
            Ok(found) => listed.extend(found),
            Err(_) => failed.push(id),
        }
    }
    listed.order_by(|a, b| a.0.group.cmp(&b.0.group));
    // While a group moves, two brokers may list it.
    listed.dedup_by(|a, b| a.0.group == b.0.group);
    let groups = listed.into_iter().map(|(listing, committed)| async move {
        let progress = match is_share(listing.kind.as_ref()) {
            true => share_progress(admin, &listing.group).await,
            false => Ok(sampled(committed)),
        };
        Group { listing, progress }
    });
    (join_all(groups).await, failed)
}

fn sampled(committed: Vec<(TopicName, Vec<(i32, i64)>)>) -> Progress {
    let position = |(partition, committed)| Position { partition, committed, unfinished: None };
    let topics = committed.into_iter().map(|(topic, mut offsets)| {
        offsets.order();
        (topic, offsets.into_iter().map(position).collect())
    });
    Progress { topics: topics.collect() }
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

#[cfg(test)]
mod tests {
    use super::*;

    /// The total of a group that has committed offset 4 of two partitions.
    fn total(unfinished: Option<i64>, ends: [LogEnd; 2]) -> (usize, Option<i64>) {
        let (topic, mut progress) = (TopicName::new("t").expect("a name"), Progress::default());
        progress.add((topic.clone(), 1), 4, unfinished);
        progress.add((topic, 0), 4, unfinished);
        let total = progress.total(&|_, partition| ends[partition as usize]);
        (total.partitions, total.lag)
    }

    #[test]
    fn total_is_unknown_if_one_partition_is() {
        assert_eq!(total(None, [LogEnd::At(10), LogEnd::At(3)]), (2, Some(6)));
        assert_eq!(total(None, [LogEnd::At(10), LogEnd::Unknown]), (2, None));
    }

    #[test]
    fn deleted_partitions_do_not_count() {
        assert_eq!(total(None, [LogEnd::At(10), LogEnd::Deleted]), (1, Some(6)));
        assert_eq!(total(None, [LogEnd::Deleted; 2]), (0, None));
    }

    #[test]
    fn lag_of_a_share_group_is_its_unfinished_records() {
        assert_eq!(total(Some(2), [LogEnd::At(10), LogEnd::Unknown]), (2, Some(4)));
    }

    #[test]
    fn finished_records_of_a_share_group_are_not_unread() {
        let position = |unfinished| Position { partition: 0, committed: 0, unfinished };
        let unread = [None, Some(1), Some(95)].map(|it| position(it).records_before(90));
        assert_eq!(unread, [90, 1, 90]);
    }
}
