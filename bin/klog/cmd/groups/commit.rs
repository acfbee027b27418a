//! Commits offsets for groups, clamped to the logs, and prints each change.

use klog_base::{ErrorCode, quoted};
use klog_client::{Admin, ClientError, CommittedOffset, GroupOffsets, Isolation, OffsetSpec};
use klog_console::cluster::{self, Offsets, Partition};
use klog_console::connect::explain;
use klog_console::exit::advise;
use klog_console::omissions;
use klog_console::output::{ListFormat, Row, Rows, note};
use serde::Serialize;

use super::{refusal, share};

/// The change of one committed offset.
#[derive(Serialize)]
struct OffsetChange {
    group: String,
    topic: String,
    partition: i32,
    from: Option<i64>,
    to: i64,
    lag: i64,
    dry_run: bool,
}

impl Row for OffsetChange {
    const HEADER: &'static [&'static str] = &["group", "topic", "partition", "from", "to", "lag"];
    const NUMBERS: &'static [&'static str] = &["partition", "from", "to", "lag"];
}

/// The first offsets and ends of partitions.
pub struct LogEnds {
    earliest: Offsets,
    latest: Offsets,
}

impl LogEnds {
    /// # Errors
    /// If a partition cannot be read.
    pub async fn find(admin: &Admin, partitions: &[Partition]) -> anyhow::Result<LogEnds> {
        let at = |at| cluster::offsets(admin, partitions, at, Isolation::ReadUncommitted);
        let (earliest, latest) = (at(OffsetSpec::Earliest).await?, at(OffsetSpec::Latest).await?);
        Ok(LogEnds { earliest, latest })
    }

    /// The first offset and the end. The end is never smaller, even if the topic changed between
    /// the two requests.
    pub fn of(&self, partition: &Partition) -> (i64, i64) {
        let offset = |found: &Offsets| found.get(partition).and_then(|found| found.offset);
        let first = offset(&self.earliest).unwrap_or(0);
        (first, offset(&self.latest).unwrap_or(first).max(first))
    }

    /// Moves an offset into the log. Outside of it, a consumer would start where its own
    /// `auto.offset.reset` says, by default at the end.
    fn clamp(&self, partition: &Partition, wanted: CommittedOffset) -> CommittedOffset {
        let ((topic, number), (first, end)) = (partition, self.of(partition));
        let offset = wanted.offset.clamp(first, end);
        if offset == wanted.offset {
            return wanted;
        }
        let (which, wanted) = (if offset == end { "end" } else { "start" }, wanted.offset);
        tracing::warn!("{topic}[{number}] has no offset {wanted}; using the {which}, {offset}");
        CommittedOffset::at(offset)
    }
}

/// The committed offsets of a group without members; none for a group that does not exist.
///
/// # Errors
/// If it has members, or its coordinator refuses.
pub async fn idle_offsets(admin: &Admin, group: &str) -> anyhow::Result<GroupOffsets> {
    let names = [group.to_owned()];
    for (group, described) in admin.describe_groups(&names).await {
        match described {
            Ok(described) => refusal::must_be_idle(&described)?,
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => {
                // Groups of another type have no offsets of a consumer.
                let listed = admin.list_groups(&[], &[]).await.map_err(explain)?;
                if listed.iter().any(|one| one.group == group) {
                    return Err(refusal::refused(admin, &group, error).await);
                }
                note(format!("group {group} is new"));
            }
            Err(error) => return Err(explain(error)),
        }
    }
    share::offsets(admin, group, true).await.map_err(explain)
}

/// The new offsets of a group.
pub struct Plan {
    pub group: String,
    pub before: GroupOffsets,
    pub wanted: GroupOffsets,
    pub ends: LogEnds,
}

#[derive(Clone, Copy)]
pub struct How {
    /// A new group becomes a share group.
    pub share: bool,
    pub dry_run: bool,
    pub format: ListFormat,
}

/// Commits the wanted offsets, clamped to the logs, and prints the changes. With `dry_run` it only
/// prints them. Refused groups and offsets are omissions.
///
/// # Errors
/// If stdout cannot be written.
pub async fn commit(admin: &Admin, plans: Vec<Plan>, how: How) -> anyhow::Result<()> {
    let mut rows = Rows::new(how.format);
    for plan in plans {
        match commit_group(admin, plan, how).await {
            Ok(changes) => changes.into_iter().try_for_each(|change| rows.push(change))?,
            Err(error) => omissions::add(error),
        }
    }
    rows.finish()?;
    if how.dry_run {
        note("nothing was committed, because of --dry-run");
    }
    Ok(())
}

async fn commit_group(
    admin: &Admin,
    Plan { group, before, wanted, ends }: Plan,
    How { share, dry_run, .. }: How,
) -> anyhow::Result<Vec<OffsetChange>> {
    let is_share = share::is_share_group(admin, &group).await;
    if share && !is_share && !before.is_empty() {
        return Err(advise(anyhow::anyhow!("{group} is not a share group"), "choose another name"));
    }
    let clamp = |(partition, offset)| {
        let clamped = ends.clamp(&partition, offset);
        (partition, clamped)
    };
    let mut wanted: GroupOffsets = wanted.into_iter().map(clamp).collect();
    if !dry_run && (share || is_share) {
        if !is_share {
            klog_queue::configs::set_defaults(admin, &group, &klog_queue::configs::DEFAULTS).await;
        }
        let starts = wanted.iter().map(|(at, it)| (at.clone(), it.offset)).collect();
        admin.alter_share_offsets(&group, &starts).await.map_err(explain)?;
    } else if !dry_run {
        let results = admin.alter_group_offsets(&group, &wanted).await.map_err(explain)?;
        for (partition, result) in results {
            if let Err(error) = result {
                wanted.remove(&partition);
                omissions::add(refused(&group, &partition, error));
            }
        }
    }
    let change = |(partition, to): (&Partition, &CommittedOffset)| OffsetChange {
        group: group.clone(),
        topic: partition.0.to_string(),
        partition: partition.1,
        from: before.get(partition).map(|committed| committed.offset),
        to: to.offset,
        lag: ends.of(partition).1 - to.offset,
        dry_run,
    };
    Ok(wanted.iter().map(change).collect())
}

fn refused(group: &str, (topic, partition): &Partition, error: ClientError) -> anyhow::Error {
    let joined = error.code() == Some(ErrorCode::UnknownMemberId);
    let error = explain(error).context(format!("cannot commit an offset of {topic}[{partition}]"));
    if joined {
        let hint = format!(
            "a member has joined: `klog groups describe {word} --members` shows it",
            word = quoted(group)
        );
        advise(error, hint)
    } else {
        error
    }
}
