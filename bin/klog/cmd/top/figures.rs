//! Takes samples of a cluster, and derives rates and lag from one sample and the one before.

use std::cell::Cell;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use klog_base::printable;
use klog_client::{Admin, Client, TopicDescription, Withheld};
use klog_console::connect::explain;
use klog_survey::lag::{self, Group, Total};
use klog_survey::offsets::{self, Edge, Reading, Readings};
use klog_survey::partitions::Lack;
use klog_survey::{Controllers, Survey, findings, nodes};
use tokio::time::Instant;

use super::last_records::LastRecords;
use super::rows::{GroupRow, NodeTraffic, Progress, Rate, TopicRow};

/// The longest sparkline.
pub const HISTORY: usize = 120;
/// Consumers commit every 5 s by default, so their rate is a mean over several commits.
const WINDOW: Duration = Duration::from_secs(30);
/// A group that has not gained within this time will never catch up; earlier it may just not have
/// committed yet.
const VERDICT: Duration = Duration::from_secs(10);

pub struct Sampler {
    pub client: Client,
    /// See [`Survey::make`].
    pub patient: Client,
    /// For timestamps, whose search may wait for a bucket.
    pub searching: Client,
    pub last_records: Cell<LastRecords>,
    pub within: Duration,
    /// Whether an earlier sample was refused the controllers.
    pub lacks_right: Cell<bool>,
}

pub struct Sample {
    pub survey: Survey,
    pub cluster_id: Option<String>,
    pub ends: Readings,
    pub sizes: Readings,
    /// Sorted by id.
    pub groups: Vec<Group>,
    /// The brokers that did not list their groups.
    pub unlisted: Vec<i32>,
    last_records: LastRecords,
    at: Instant,
}

impl Sampler {
    /// # Errors
    /// If no broker answers.
    pub async fn sample(&self) -> anyhow::Result<Sample> {
        let (within, lacks_right) = (self.within, self.lacks_right.get());
        let survey = Survey::glance(&self.client, &self.patient, within, lacks_right)
            .await
            .map_err(explain)?;
        self.lacks_right.set(matches!(survey.controllers, Controllers::Hidden));
        let admin = Admin::new(&self.client);
        let ((groups, unlisted), ends) = tokio::join!(
            lag::groups(&admin, &survey),
            offsets::offsets(&admin, &survey, Edge::End)
        );
        let (cluster_id, sizes) = (self.client.cluster_id(), offsets::sizes(&survey));
        let (at, searching) = (Instant::now(), Admin::new(&self.searching));
        let last_records =
            self.last_records.take().updated(&searching, &survey, &ends, within).await;
        self.last_records.set(last_records.clone());
        Ok(Sample { survey, cluster_id, ends, sizes, groups, unlisted, last_records, at })
    }
}

pub struct Figures {
    pub sample: Sample,
    /// Sorted by name, without the internal ones.
    pub topics: Vec<TopicRow>,
    /// In the order of the sample's groups.
    pub groups: Vec<GroupRow>,
    pub nodes: Vec<NodeTraffic>,
    pub total: Rate,
    pub history: Vec<f32>,
    /// As `klog cluster` would report it.
    pub problem: Option<String>,
    /// The reason why figures are missing.
    pub remark: Option<String>,
}

impl Figures {
    pub fn new(sample: Sample, before: Option<&Figures>) -> Figures {
        let (survey, lacking) = (&sample.survey, sample.survey.lacking());
        let mut lacks: BTreeMap<&str, [usize; 2]> = BTreeMap::new();
        for row in &lacking {
            lacks.entry(&row.topic).or_default()[usize::from(row.state == Lack::Offline)] += 1;
        }
        let mut readers: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for group in &sample.groups {
            for (topic, _) in group.topics() {
                readers.entry(topic).or_default().push(group.listing.group.clone());
            }
        }
        let (mut topics, mut total) = (Vec::new(), Rate::default());
        let mut led: BTreeMap<Option<i32>, Rate> = BTreeMap::new();
        for topic in survey.topics.iter().filter(|topic| !topic.internal) {
            let lacks = lacks.get(topic.name.as_str()).copied().unwrap_or_default();
            let groups = readers.remove(topic.name.as_str()).unwrap_or_default();
            let row = topic_row(topic, lacks, groups, &sample, before);
            for (partition, rate) in topic.partitions.iter().zip(&row.rates) {
                led.entry(partition.leader).or_default().add(*rate);
            }
            total.add(row.rate);
            topics.push(row);
        }
        let groups = sample.groups.iter().map(|group| {
            let earlier = before.and_then(|before| before.group(&group.listing.group));
            group_row(group, &sample, earlier.map(|(row, _)| row))
        });
        let nodes = nodes::nodes(survey);
        let problem = findings::error(&survey.controllers, &nodes, &lacking);
        let nodes = nodes.into_iter().map(|node| {
            let rate = led.get(&Some(node.node)).copied().unwrap_or_default();
            let earlier =
                before.and_then(|it| it.nodes.iter().find(|it| it.node.node == node.node));
            NodeTraffic {
                node,
                rate,
                history: extended(earlier.map(|it| &it.history), rate.records),
            }
        });
        Figures {
            topics,
            groups: groups.collect(),
            nodes: nodes.collect(),
            total,
            history: extended(before.map(|before| &before.history), total.records),
            problem: problem.map(|problem| problem.to_string()),
            remark: remark(&sample),
            sample,
        }
    }

    pub fn topic(&self, name: &str) -> Option<(&TopicRow, &TopicDescription)> {
        let at = self.topics.binary_search_by(|row| row.topic.as_str().cmp(name)).ok()?;
        Some((self.topics.get(at)?, self.sample.survey.topic(name)?))
    }

    pub fn group(&self, id: &str) -> Option<(&GroupRow, &Group)> {
        let at = self.groups.binary_search_by(|row| row.group.as_str().cmp(id)).ok()?;
        Some((self.groups.get(at)?, self.sample.groups.get(at)?))
    }
}

fn remark(sample: &Sample) -> Option<String> {
    let hides_dirs = sample.survey.disks_withheld() == Some(Withheld::Denied);
    if hides_dirs || matches!(sample.survey.controllers, Controllers::Hidden) {
        return Some(
            "bytes, disks and other users' groups need the permission describe on cluster".into(),
        );
    }
    if let Some(node) = sample.unlisted.first() {
        return Some(format!("node {node} did not list its groups"));
    }
    if let Some(reason) = sample.survey.disks_withheld() {
        return Some(format!("cannot show bytes and disks: {reason}"));
    }
    sample.groups.iter().find_map(|group| {
        let (id, error) = (&group.listing.group, group.progress.as_ref().err()?);
        Some(printable(format!("cannot read the offsets of group {id}: {error}").as_bytes()))
    })
}

fn extended(history: Option<&Vec<f32>>, value: Option<f64>) -> Vec<f32> {
    let history = history.map_or(&[][..], |it| &it[it.len().saturating_sub(HISTORY - 1)..]);
    [history, &[value.unwrap_or(0.0) as f32]].concat()
}

/// The growth per second; negative if the number has shrunk.
fn growth(before: Option<Reading>, now: Option<Reading>) -> Option<f64> {
    let (before, now) = (before?, now?);
    let seconds = now.at.duration_since(before.at).as_secs_f64();
    (seconds > 0.0).then(|| now.value.saturating_sub(before.value) as f64 / seconds)
}

fn topic_row(
    topic: &TopicDescription,
    [under_replicated, offline]: [usize; 2],
    groups: Vec<String>,
    sample: &Sample,
    before: Option<&Figures>,
) -> TopicRow {
    let name = topic.name.as_str();
    let (ends, sizes) = (sample.ends.of(name), sample.sizes.of(name));
    // A topic that was created again starts at offset 0.
    let earlier =
        before.and_then(|it| Some((it, it.topic(name).filter(|it| it.1.id == topic.id)?)));
    let mut rates = vec![Rate::default(); topic.partitions.len()];
    if let Some((before, (row, described))) = earlier {
        let (old_ends, old_sizes) = (before.sample.ends.of(name), before.sample.sizes.of(name));
        let old = described.partitions.iter().zip(&row.rates);
        for ((rate, partition), (old, old_rate)) in rates.iter_mut().zip(&topic.partitions).zip(old)
        {
            let at = partition.partition;
            rate.records = growth(old_ends.get(at), ends.get(at)).map(|it| it.max(0.0));
            rate.bytes = match growth(old_sizes.get(at), sizes.get(at)) {
                // Retention has deleted a segment, or the size is that of another replica.
                Some(bytes) if bytes < 0.0 || old.leader != partition.leader => {
                    estimated_bytes(*old_rate, rate.records)
                }
                bytes => bytes,
            };
        }
    }
    let mut rate = Rate::default();
    rates.iter().for_each(|one| rate.add(*one));
    let known = topic.partitions.iter().filter_map(|it| sizes.value(it.partition));
    TopicRow {
        topic: name.to_owned(),
        partitions: topic.partitions.len(),
        rate,
        size_bytes: known.reduce(i64::saturating_add),
        under_replicated,
        offline,
        last_timestamp: sample.last_records.of(name),
        groups,
        rates,
        history: extended(earlier.map(|(_, (row, _))| &row.history), rate.records),
    }
}

/// Assumes that the records are as large as before.
fn estimated_bytes(before: Rate, records: Option<f64>) -> Option<f64> {
    Some(records? * before.bytes? / before.records.filter(|records| *records > 0.0)?)
}

fn group_row(group: &Group, sample: &Sample, earlier: Option<&GroupRow>) -> GroupRow {
    let Total { partitions, committed, lag } = group.total(&sample.survey, &sample.ends);
    let mut window = earlier.map(|row| row.window.clone()).unwrap_or_default();
    let (records_per_second, catch_up_seconds) = match lag {
        Some(lag) => advance(&mut window, Progress { at: sample.at, partitions, committed, lag }),
        None => (None, None),
    };
    GroupRow {
        group: group.listing.group.clone(),
        state: group.listing.state.as_ref().map(ToString::to_string),
        partitions,
        lag,
        records_per_second,
        catch_up_seconds,
        window,
        history: extended(earlier.map(|row| &row.history), lag.map(|lag| lag as f64)),
    }
}

/// Adds a sample to a group's window. Returns the records that the group commits per second, and
/// the seconds until its lag is gone.
fn advance(window: &mut VecDeque<Progress>, now: Progress) -> (Option<f64>, Option<f64>) {
    // After a reset of offsets, or with other partitions, the sums cannot be compared.
    if window
        .back()
        .is_some_and(|it| it.partitions != now.partitions || it.committed > now.committed)
    {
        window.clear();
    }
    while window.get(1).is_some_and(|second| now.at.duration_since(second.at) >= WINDOW) {
        window.pop_front();
    }
    window.push_back(now);
    let first = window[0];
    let span = now.at.duration_since(first.at);
    // The lag is a sawtooth between commits: measure from one commit to another, if there are two.
    let pairs = window.iter().zip(window.iter().skip(1));
    let mut commits = pairs.filter(|(a, b)| a.committed != b.committed).map(|(_, b)| *b);
    let (from, to) = match (commits.next(), commits.next_back()) {
        (Some(from), Some(to)) if now.at.duration_since(to.at) < VERDICT => (from, to),
        _ => (first, now),
    };
    let seconds = Some(to.at.duration_since(from.at).as_secs_f64()).filter(|it| *it > 0.0);
    let gain = seconds.map(|seconds| (from.lag - to.lag) as f64 / seconds);
    let catch_up = match gain {
        _ if now.lag == 0 => Some(0.0),
        // The group is only behind by the records since its last commit.
        _ if to.committed > from.committed && is_level(window, to) => Some(0.0),
        Some(gain) if gain > 0.0 => Some(now.lag as f64 / gain),
        _ => (span >= VERDICT).then_some(f64::INFINITY),
    };
    (seconds.map(|seconds| (to.committed - from.committed) as f64 / seconds), catch_up)
}

/// Whether a commit has reached the end that the log had two samples earlier.
fn is_level(window: &VecDeque<Progress>, commit: Progress) -> bool {
    let earlier = window.iter().rev().filter(|it| it.at < commit.at).nth(1);
    earlier.is_some_and(|it| commit.committed >= it.committed.saturating_add(it.lag))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The figures after 40 s of a group that commits every 5 s, for a topic with 100 records/s.
    fn after_40s(start_lag: i64, reads: i64) -> (Option<f64>, Option<f64>) {
        let (start, mut window) = (Instant::now(), VecDeque::new());
        let figures = (0..=42).map(|second: i64| {
            let (committed, end) = (second / 5 * 5 * reads, start_lag + second * 100);
            let at = start + Duration::from_secs(second as u64);
            advance(&mut window, Progress { at, partitions: 1, committed, lag: end - committed })
        });
        figures.last().expect("there are samples")
    }

    #[test]
    fn catch_up_time_ignores_the_sawtooth_of_commits() {
        assert_eq!(after_40s(10_000, 200), (Some(200.0), Some(62.0)));
        assert_eq!(after_40s(10_000, 100), (Some(100.0), Some(f64::INFINITY)));
        assert_eq!(after_40s(10_000, 0), (Some(0.0), Some(f64::INFINITY)));
        assert_eq!(after_40s(10, 100), (Some(100.0), Some(0.0)));
    }
}
