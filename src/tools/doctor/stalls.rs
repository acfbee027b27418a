//! Watches groups with old unread records, and asks for the faults of share groups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klog_base::{Millis, TopicName};
use klog_client::{Admin, ClientError, GroupState, GroupType, OffsetRange};
use klog_survey::Survey;
use klog_survey::lag::{self, Group, Progress};
use klog_survey::lookup::Partition;
use klog_survey::offsets::Readings;
use klog_survey::queues::{DeadLetterFault, QueueConfigs};
use tokio::time::Instant;

/// Kafka Connect commits once a minute, and Kafka Streams twice.
const STUCK_MS: i64 = 120_000;
/// The workers of a queue may run once a night.
const UNATTENDED_MS: i64 = 86_400_000;
/// Longer than the interval of a consumer's automatic commits.
const CONSUMER_WATCH: Duration = Duration::from_secs(6);
/// Longer than the commit interval of Kafka Streams, and than the default lock of a share group.
const LONGEST_WATCH: Duration = Duration::from_secs(32);
const PAUSE: Duration = Duration::from_secs(1);

/// The reasons why groups make no progress, by group.
#[derive(Default)]
pub struct Stalls {
    pub stuck: BTreeMap<String, Stall>,
    pub dead_letters: BTreeMap<String, DeadLetterFault>,
    /// The deleted records that share groups have skipped recently.
    pub skipped: BTreeMap<(String, TopicName), i64>,
    /// The reason why `skipped` is incomplete.
    pub failure: Option<ClientError>,
}

pub struct Stall {
    pub partition: Partition,
    /// The timestamp of the next record.
    pub since: i64,
    /// The time without progress; `None` for a share group without members.
    pub watched: Option<Duration>,
}

/// A member with an old record before it.
struct WatchedMember<'a> {
    group: &'a Group,
    assigned: BTreeSet<Partition>,
    stall: Stall,
}

impl Stalls {
    pub async fn find(
        admin: &Admin,
        survey: &Survey,
        groups: &[Group],
        ends: &Readings,
        now: Millis,
    ) -> Stalls {
        let (mut stalls, mut locks) = (Stalls::default(), BTreeMap::new());
        for id in groups.iter().filter(|it| is_share(it)).map(|it| &it.listing.group) {
            let Ok(configs) = QueueConfigs::read(admin, id).await else { continue };
            locks.extend(configs.lock_duration().map(|lock| (id, lock)));
            stalls
                .dead_letters
                .extend(configs.dead_letter_fault(admin).await.map(|it| (id.clone(), it)));
        }
        if groups.iter().any(is_share) {
            stalls.find_skipped(admin, survey).await;
        }
        let mut members = Vec::new();
        for (group, old) in old_records(admin, groups, ends, now).await {
            let id = &group.listing.group;
            let watch = match group.listing.kind {
                _ if stalls.dead_letters.contains_key(id) => continue,
                // A healthy job may take as long as its lock.
                Some(GroupType::Share) => {
                    locks.get(id).map_or(LONGEST_WATCH, |lock| LONGEST_WATCH.min(*lock))
                }
                Some(GroupType::Streams) => LONGEST_WATCH,
                _ => CONSUMER_WATCH,
            };
            if group.listing.state != Some(GroupState::Empty) {
                members.extend(members_before(admin, group, &old, watch).await);
            } else if let Some((partition, since)) = old.into_iter().min_by_key(|it| it.1) {
                stalls.stuck.insert(id.clone(), Stall { partition, since, watched: None });
            }
        }
        stalls.watch(admin, members).await;
        stalls
    }

    async fn find_skipped(&mut self, admin: &Admin, survey: &Survey) {
        let able =
            survey.answering().filter(|(_, it)| it.klog_version.is_some() && it.dirs.is_some());
        for (broker, _) in able {
            let losses = admin.share_losses(broker).await.map_err(|it| self.failure = Some(it));
            for (group, topic, records) in losses.unwrap_or_default() {
                let sum = self.skipped.entry((group, topic)).or_default();
                *sum = sum.saturating_add(records);
            }
        }
    }

    /// Waits until each member has made progress, or has used up its time.
    async fn watch(&mut self, admin: &Admin, mut members: Vec<WatchedMember<'_>>) {
        let begun = Instant::now();
        while !members.is_empty() {
            tokio::time::sleep(PAUSE).await;
            let listings = members.iter().map(|it| &it.group.listing);
            let mut named = Vec::from_iter(listings.map(|it| (&*it.group, it.kind.as_ref())));
            named.dedup();
            let elapsed = begun.elapsed();
            let later = BTreeMap::from_iter(lag::progress(admin, &named).await);
            members.retain(|member| {
                matches!(later.get(&member.group.listing.group), Some(Ok(it)) if !member.has_moved(it))
            });
            let stuck = members.extract_if(.., |it| it.stall.watched <= Some(elapsed));
            self.stuck.extend(stuck.map(|it| (it.group.listing.group.clone(), it.stall)));
        }
    }
}

impl WatchedMember<'_> {
    /// A member with a backlog may work through one partition after the other.
    fn has_moved(&self, later: &Progress) -> bool {
        self.assigned.iter().any(|partition| {
            let before = self.group.progress.as_ref().ok().and_then(|it| it.get(partition));
            later.get(partition).is_some_and(|now| before.is_none_or(|it| now.has_moved_since(it)))
        })
    }
}

fn is_share(group: &Group) -> bool {
    group.listing.kind == Some(GroupType::Share)
}

/// The groups whose next record in a partition is suspiciously old, with its timestamp.
async fn old_records<'a>(
    admin: &Admin,
    groups: &'a [Group],
    ends: &Readings,
    now: Millis,
) -> Vec<(&'a Group, Vec<(Partition, i64)>)> {
    let unread = Vec::from_iter(groups.iter().filter_map(|group| {
        let age = match group.listing.state {
            Some(GroupState::Stable) => STUCK_MS,
            Some(GroupState::Empty) if is_share(group) => UNATTENDED_MS,
            _ => return None,
        };
        let ranges = group.positions().filter_map(|(topic, it)| {
            let end = ends.of(topic).value(it.partition).filter(|end| it.committed < *end)?;
            Some(OffsetRange {
                topic: topic.clone(),
                partition: it.partition,
                from: it.committed,
                end,
            })
        });
        Some((group, age, Vec::from_iter(ranges)))
    }));
    let ranges = Vec::from_iter(unread.iter().flat_map(|(.., ranges)| ranges.clone()));
    let first = admin.first_records(&ranges).await;
    let old = unread.into_iter().map(|(group, age, ranges)| {
        let old = ranges.into_iter().filter_map(|range| {
            let time = first.get(&range)?.as_ref().ok()?.as_ref()?.timestamp?.0;
            (now.0.saturating_sub(time) > age).then_some(((range.topic, range.partition), time))
        });
        (group, Vec::from_iter(old))
    });
    old.filter(|(_, old)| !old.is_empty()).collect()
}

/// The members that should read these records. Offsets stay when a group no longer reads their topic.
async fn members_before<'a>(
    admin: &Admin,
    group: &'a Group,
    old: &[(Partition, i64)],
    watch: Duration,
) -> Vec<WatchedMember<'a>> {
    let described = admin.describe_groups(std::slice::from_ref(&group.listing.group)).await;
    let members = described.into_iter().flat_map(|(_, it)| it).flat_map(|it| it.members);
    let watched = members.filter_map(|member| {
        let mut assigned = BTreeSet::new();
        for (topic, numbers) in member.assignment? {
            assigned.extend(numbers.into_iter().map(|at| (topic.clone(), at)));
        }
        let (partition, since) = old.iter().find(|(it, _)| assigned.contains(it))?.clone();
        let stall = Stall { partition, since, watched: Some(watch) };
        Some(WatchedMember { group, assigned, stall })
    });
    watched.collect()
}
