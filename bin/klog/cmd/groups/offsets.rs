//! `klog groups describe`: committed offsets and lag.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::quoted;
use klog_client::{Admin, Client, GroupDescription, GroupMember, GroupType, OffsetRange};
use klog_console::cluster::{self, Offsets, Partition};
use klog_console::connect::explain;
use klog_console::output::{ListFormat, Row, Rows, note};
use klog_console::{omissions, values};
use klog_survey::lag::{self, Progress};
use serde::Serialize;

/// A partition that the group has committed, or that is assigned to a member.
#[derive(Serialize)]
struct GroupPartition {
    group: String,
    topic: String,
    partition: i32,
    committed: Option<i64>,
    log_start: Option<i64>,
    log_end: Option<i64>,
    lag: Option<i64>,
    lag_ms: Option<i64>,
    member_id: Option<String>,
    client_id: Option<String>,
    host: Option<String>,
    pending: bool,
}

impl Row for GroupPartition {
    const HEADER: &'static [&'static str] = &[
        "group",
        "topic",
        "partition",
        "committed",
        "log_start",
        "log_end",
        "lag",
        "lag_ms",
        "member_id",
        "client_id",
        "host",
        "pending",
    ];
    const NUMBERS: &'static [&'static str] =
        &["partition", "committed", "log_start", "log_end", "lag", "lag_ms"];
    const WIDE_ONLY: &'static [&'static str] =
        &["member_id", "host", "log_start", "client_id", "log_end", "lag_ms"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[11] = if self.pending { "yes" } else { "-" }.to_owned();
        cells
    }
}

/// The offsets of a group, and the owners of its partitions.
struct Described<'a> {
    group: &'a GroupDescription,
    progress: Progress,
    owners: BTreeMap<Partition, &'a GroupMember>,
    /// Partitions whose offsets an open transaction may change.
    pending: BTreeSet<Partition>,
}

impl Described<'_> {
    /// All committed or assigned partitions.
    fn partitions(&self) -> BTreeSet<Partition> {
        self.progress.partitions().chain(self.owners.keys().cloned()).collect()
    }
}

/// Prints a line per partition of each group. Groups with unreadable offsets are omissions.
///
/// # Errors
/// If the cluster does not answer, or stdout cannot be written.
pub async fn print(
    client: &Client,
    groups: &[GroupDescription],
    format: ListFormat,
) -> anyhow::Result<()> {
    let admin = Admin::new(client);
    let groups = read_progress(&admin, groups).await;
    let all: BTreeSet<Partition> = groups.iter().flat_map(Described::partitions).collect();
    let existing = cluster::existing(&admin, all).await?;
    let (earliest, latest) = cluster::readable_ends(&admin, &existing).await?;
    let rows_of_groups: Vec<_> =
        groups.iter().map(|group| partitions(group, &earliest, &latest)).collect();
    let all_rows = rows_of_groups.iter().flatten();
    let ranges: Vec<OffsetRange> =
        all_rows.filter_map(|(partition, row)| unread(partition, row)).collect();
    let first_unread = lag::first_timestamps(&admin, &ranges).await;
    let now = values::now();
    let mut rows = Rows::new(format);
    for (group, rows_of_group) in groups.iter().zip(rows_of_groups) {
        if rows_of_group.is_empty() {
            let name = &group.group.group;
            note(format!(
                "group {name} has no committed offsets: `klog groups reset {word} --topic T --to earliest` commits some",
                word = quoted(name)
            ));
        }
        rows.begin_part();
        for (partition, mut row) in rows_of_group {
            let timestamp = unread(&partition, &row).and_then(|range| first_unread.get(&range));
            row.lag_ms = match timestamp {
                Some(timestamp) => timestamp.map(|at| now.0.saturating_sub(at).max(0)),
                // No unread record: the range is empty, or has only transaction markers.
                None => row.lag.and(row.log_end).map(|_| 0),
            };
            rows.push(row)?;
        }
    }
    rows.finish()
}

async fn read_progress<'a>(admin: &Admin, groups: &'a [GroupDescription]) -> Vec<Described<'a>> {
    let kinds = Vec::from_iter(groups.iter().map(|it| (it.group.as_str(), Some(&it.kind))));
    let by_name: BTreeMap<&str, &GroupDescription> =
        groups.iter().map(|group| (group.group.as_str(), group)).collect();
    let mut out = Vec::new();
    for (name, progress) in lag::progress(admin, &kinds).await {
        let Some(group) = by_name.get(name.as_str()).copied() else { continue };
        let Ok(progress) = progress.map_err(explain).map_err(omissions::add) else { continue };
        let (owners, pending) = (owners(group), BTreeSet::new());
        let mut described = Described { group, progress, owners, pending };
        // Transactions commit no offsets of share groups.
        if group.kind != GroupType::Share {
            match admin.pending_group_offsets(&name, &described.partitions()).await {
                Ok(pending) => described.pending = pending,
                Err(error) => omissions::add(explain(error)),
            }
        }
        out.push(described);
    }
    out
}

/// The member that each partition is assigned to.
fn owners(group: &GroupDescription) -> BTreeMap<Partition, &GroupMember> {
    let mut owners = BTreeMap::new();
    for member in &group.members {
        for (topic, partitions) in member.assignment.iter().flatten() {
            owners.extend(partitions.iter().map(|partition| ((topic.clone(), *partition), member)));
        }
    }
    owners
}

/// The rows of one group, still without `lag_ms`.
fn partitions(
    group: &Described<'_>,
    earliest: &Offsets,
    latest: &Offsets,
) -> Vec<(Partition, GroupPartition)> {
    let row = |partition: Partition| {
        let offset = |found: &Offsets| found.get(&partition).and_then(|found| found.offset);
        let (position, log_end) = (group.progress.get(&partition), offset(latest));
        let owner = group.owners.get(&partition);
        let row = GroupPartition {
            group: group.group.group.clone(),
            topic: partition.0.to_string(),
            partition: partition.1,
            committed: position.map(|it| it.committed),
            log_start: offset(earliest),
            log_end,
            lag: position.and_then(|it| it.lag(log_end)),
            lag_ms: None,
            member_id: owner.map(|member| member.id.clone()),
            client_id: owner.map(|member| member.client_id.clone()),
            host: owner.map(|member| member.host.clone()),
            pending: group.pending.contains(&partition),
        };
        (partition, row)
    };
    group.partitions().into_iter().map(row).collect()
}

/// The offsets that the group has yet to read.
fn unread(partition: &Partition, row: &GroupPartition) -> Option<OffsetRange> {
    let (committed, end) = (row.committed?, row.log_end?);
    let (topic, partition) = partition.clone();
    let from = committed.max(row.log_start.unwrap_or(0));
    (committed < end).then_some(OffsetRange { topic, partition, from, end })
}
