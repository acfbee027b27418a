//! Reads the offsets of groups, and commits translated ones on the target cluster.

use std::fmt;

use klog_base::ErrorCode;
use klog_client::{Admin, ClientError, CommittedOffset, GroupOffsets};

use super::state::commit_entry;
use super::writer::Writer;
use crate::error::{MirrorError, Step, is_denied};
use crate::job::{MirrorNote, OnNote};
use crate::topic::{Group, Groups};

/// The reason why the target does not accept the offsets of a group.
#[derive(Debug, thiserror::Error)]
pub enum GroupRefusal {
    #[error("no right to read as this group")]
    Denied,
    #[error("it has members")]
    HasMembers,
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
pub async fn read_groups(
    admin: &Admin,
    kinds: Vec<(String, bool)>,
) -> Vec<(String, Result<Group, ClientError>)> {
    let (shares, others): (Vec<_>, Vec<_>) = kinds.into_iter().partition(|(_, is_share)| *is_share);
    let others =
        admin.list_group_offsets(&Vec::from_iter(others.into_iter().map(|it| it.0)), false).await;
    let group = |offsets| Group { is_share: false, offsets };
    let mut groups =
        Vec::from_iter(others.into_iter().map(|(id, offsets)| (id, offsets.map(group))));
    for (id, is_share) in shares {
        let group = admin.list_share_offsets(&id).await.map(|starts| {
            let begun = starts
                .into_iter()
                .filter_map(|(at, it)| Some((at, CommittedOffset::at(it.start?))));
            Group { is_share, offsets: begun.collect() }
        });
        groups.push((id, group));
    }
    groups
}

impl Writer {
    /// Moves groups to their offsets. A group moves back only from an offset that the mirror has
    /// committed: any other one is from consumers on the target, which would read records twice.
    /// Returns the groups that cannot be moved, with the causes.
    pub async fn commit_groups(
        &mut self,
        groups: &Groups,
        on_note: &OnNote,
    ) -> Result<RefusedGroups, MirrorError> {
        let admin = self.leaders.admin.clone();
        let kinds = groups.iter().map(|(id, group)| (id.clone(), group.is_share)).collect();
        let (mut entries, mut moves) = (Vec::new(), Vec::new());
        for (id, current) in read_groups(&admin, kinds).await {
            let Some(wanted) = groups.get(&id) else { continue };
            if wanted.is_share && current.as_ref().is_ok_and(|it| it.offsets.is_empty()) {
                on_note(MirrorNote::ShareConfigsLeftOut { group: id.clone() });
            }
            let changes = current.map(|current| {
                let mut changes = GroupOffsets::new();
                for (partition, to) in &wanted.offsets {
                    let from = current.offsets.get(partition).map(|it| it.offset);
                    let own = self.commits.entry((id.clone(), partition.clone())).or_default();
                    if from.is_some_and(|from| from > to.offset && !own.contains(&from)) {
                        on_note(MirrorNote::GroupAhead {
                            group: id.clone(),
                            topic: partition.0.clone(),
                        });
                    } else if from != Some(to.offset) || !own.contains(&to.offset) {
                        // Either one is the group's offset after a crash.
                        own.retain(|offset| Some(*offset) == from);
                        own.push(to.offset);
                        entries.push(commit_entry(&id, partition, own));
                        if from != Some(to.offset) {
                            changes.insert(partition.clone(), to.clone());
                        }
                    }
                }
                changes
            });
            moves.push((id, wanted.is_share, changes));
        }
        self.state.store(entries).await?;
        let mut refused = Vec::new();
        for (id, is_share, changes) in moves {
            let cause = match async { commit(&admin, &id, is_share, changes?).await }.await {
                Ok(()) => continue,
                Err(error) if is_denied(&error) => GroupRefusal::Denied,
                Err(error) if has_members(&error) => GroupRefusal::HasMembers,
                Err(error) if error.retriable() => return Err(Step::CommitOffsets.retried(error)),
                Err(error) => GroupRefusal::Refused(error),
            };
            refused.push((id, cause));
        }
        Ok(RefusedGroups(refused))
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
