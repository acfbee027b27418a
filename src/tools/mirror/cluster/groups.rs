//! Reads the offsets of groups, and commits translated ones on the target cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use klog_base::{ErrorCode, TopicName};
use klog_client::{Admin, ClientError, CommittedOffset, GroupOffsets};

use super::share_configs;
use super::state::{commit_entry, link_entry};
use super::writer::Writer;
use crate::error::{MirrorError, Step, is_denied};
use crate::job::{MirrorJob, MirrorNote};
use crate::topic::{Group, Groups, Partition, Topic, has_offset};

/// The reason why the target does not accept the offsets of a group.
#[derive(Debug, thiserror::Error)]
pub enum GroupRefusal {
    #[error("no permission to read as this group")]
    Denied,
    #[error("it has members")]
    HasMembers,
    #[error("the target has newer offsets than this backup")]
    Newer,
    #[error("its configs are refused: {0}")]
    Configs(ClientError),
    #[error(transparent)]
    Refused(ClientError),
}

/// The groups that the mirror could not move, by name.
#[derive(Debug, Default, thiserror::Error)]
pub struct RefusedGroups(pub Vec<(String, GroupRefusal)>);

impl fmt::Display for RefusedGroups {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let causes = self.0.iter().map(|(group, cause)| format!("group {group}: {cause}"));
        f.write_str(&causes.collect::<Vec<_>>().join("; "))
    }
}

/// Reads groups, each given by its id and whether it is a share group.
pub(crate) async fn read_groups(
    admin: &Admin,
    kinds: Vec<(String, bool)>,
) -> Vec<(String, Result<Group, ClientError>)> {
    let (shares, others): (Vec<_>, Vec<_>) = kinds.into_iter().partition(|(_, is_share)| *is_share);
    let others =
        admin.list_group_offsets(&Vec::from_iter(others.into_iter().map(|it| it.0)), false).await;
    let group = |offsets| Group { offsets, ..Group::default() };
    let mut groups =
        Vec::from_iter(others.into_iter().map(|(id, offsets)| (id, offsets.map(group))));
    for (id, is_share) in shares {
        let group = async {
            let starts = admin.list_share_offsets(&id).await?;
            let begun = starts
                .into_iter()
                .filter_map(|(at, it)| Some((at, CommittedOffset::at(it.start?))));
            let configs = share_configs::read(admin, &id).await?;
            Ok(Group { is_share, offsets: begun.collect(), configs })
        };
        let group = group.await;
        groups.push((id, group));
    }
    groups
}

impl Writer {
    pub(crate) fn has_committed(&self, group: &str, partition: &Partition) -> bool {
        self.commits.get(&(group.to_owned(), partition.clone())).is_some_and(|it| !it.is_empty())
    }

    /// Moves groups to their offsets. A group moves back only from an offset that the mirror has
    /// committed: any other one is from consumers on the target, which would read records twice.
    /// Returns the groups that cannot be moved, with the causes.
    pub(crate) async fn commit_groups(
        &mut self,
        groups: &Groups,
        topics: &[Topic],
        job: &MirrorJob,
    ) -> Result<RefusedGroups, MirrorError> {
        let admin = self.leaders.admin.clone();
        // A cluster has the newest offsets, whatever the clocks say.
        let is_current = |topic: &&Topic| {
            job.reads_cluster()
                || self.links.get(&topic.name).is_some_and(|link| link.groups_ms <= topic.groups_ms)
        };
        let times = BTreeMap::from_iter(
            topics.iter().filter(is_current).map(|it| (&it.name, it.groups_ms)),
        );
        let mut changed = BTreeSet::new();
        if !std::mem::replace(&mut self.has_committed_groups, true) {
            changed.extend(times.keys().copied());
            self.note_kept_offsets(groups, &changed, job).await;
        }
        let kinds = groups.iter().map(|(id, group)| (id.clone(), group.is_share)).collect();
        let (mut entries, mut moves, mut refused) = (Vec::new(), Vec::new(), BTreeMap::new());
        for (id, current) in read_groups(&admin, kinds).await {
            let Some(wanted) = groups.get(&id) else { continue };
            let current = match current {
                Ok(current) => current,
                Err(error) => {
                    refused.insert(id, refusal(error)?);
                    continue;
                }
            };
            let mut changes = GroupOffsets::new();
            for (partition, to) in &wanted.offsets {
                let (topic, time) = (&partition.0, times.get(&partition.0));
                let from = current.offsets.get(partition).map(|it| it.offset);
                let own = self.commits.entry((id.clone(), partition.clone())).or_default();
                let may_rewind = |from| own.contains(&from) && time != Some(&None);
                if from.is_some_and(|from| from > to.offset && !may_rewind(from)) {
                    (job.on_note)(MirrorNote::GroupAhead {
                        group: id.clone(),
                        topic: topic.clone(),
                    });
                } else if time.is_none() && from.is_some_and(|from| from != to.offset) {
                    refused.insert(id.clone(), GroupRefusal::Newer);
                } else if from != Some(to.offset) || !own.contains(&to.offset) {
                    // Either one is the group's offset after a crash.
                    own.retain(|offset| Some(*offset) == from);
                    own.push(to.offset);
                    entries.push(commit_entry(&id, partition, own));
                    changed.insert(topic);
                    if from != Some(to.offset) {
                        changes.insert(partition.clone(), to.clone());
                    }
                }
            }
            moves.push((id, wanted, current, changes));
        }
        for topic in changed {
            if let Some((link, time)) = self.links.get_mut(topic).zip(times.get(topic)) {
                link.groups_ms = *time;
                entries.push(link_entry(topic, link));
            }
        }
        self.state.store(entries).await?;
        for (id, wanted, current, changes) in moves {
            if let Err(error) = commit(&admin, &id, wanted.is_share, changes).await {
                refused.insert(id, refusal(error)?);
            } else if wanted.is_share
                && let Err(error) = share_configs::copy(&admin, &id, wanted, &current, job).await
            {
                if error.retriable() {
                    return Err(Step::CommitOffsets.retried(error));
                }
                refused.insert(id, GroupRefusal::Configs(error));
            }
        }
        Ok(RefusedGroups(refused.into_iter().collect()))
    }

    /// Names the copied offsets in `topics` that only the target still has.
    async fn note_kept_offsets(
        &self,
        groups: &Groups,
        topics: &BTreeSet<&TopicName>,
        job: &MirrorJob,
    ) {
        let is_gone = |id: &str, at: &Partition| {
            topics.contains(&at.0) && self.has_committed(id, at) && !has_offset(groups, id, at)
        };
        let gone = self.commits.keys().filter(|(id, at)| is_gone(id, at));
        let gone = BTreeSet::from_iter(gone.map(|(id, _)| id));
        if gone.is_empty() {
            return;
        }
        let listed = self.leaders.admin.list_groups(&[], &[]).await.into_iter().flatten();
        let kinds = listed
            .filter(|it| gone.contains(&it.group))
            .map(|it| (it.group, it.protocol_type == "share"));
        for (id, group) in read_groups(&self.leaders.admin, kinds.collect()).await {
            for (topic, _) in group
                .into_iter()
                .flat_map(|it| it.offsets.into_keys())
                .filter(|at| is_gone(&id, at))
            {
                (job.on_note)(MirrorNote::OffsetsKept { group: id.clone(), topic });
            }
        }
    }
}

/// # Errors
/// A transient failure.
fn refusal(error: ClientError) -> Result<GroupRefusal, MirrorError> {
    match error {
        _ if is_denied(&error) => Ok(GroupRefusal::Denied),
        _ if has_members(&error) => Ok(GroupRefusal::HasMembers),
        _ if error.retriable() => Err(Step::CommitOffsets.retried(error)),
        _ => Ok(GroupRefusal::Refused(error)),
    }
}

fn has_members(error: &ClientError) -> bool {
    use ErrorCode::*;
    matches!(
        error.code(),
        Some(UnknownMemberId | RebalanceInProgress | IllegalGeneration | NonEmptyGroup)
    )
}

async fn commit(
    admin: &Admin,
    id: &str,
    is_share: bool,
    changes: GroupOffsets,
) -> Result<(), ClientError> {
    if changes.is_empty() {
        return Ok(());
    }
    if is_share {
        let starts = changes.into_iter().map(|(at, it)| (at, it.offset)).collect();
        return admin.alter_share_offsets(id, &starts).await;
    }
    admin.alter_group_offsets(id, &changes).await?.into_iter().try_for_each(|(_, done)| done)
}
