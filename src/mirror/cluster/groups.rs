//! Commits translated offsets on the target cluster.

use std::fmt;

use klog_base::ErrorCode;
use klog_client::{Admin, ClientError, GroupOffsets};

use crate::error::{MirrorError, Step, is_denied};
use crate::job::{MirrorNote, OnNote};
use crate::topic::Groups;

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

/// Moves groups forward. A group that is further on the target stays there: its consumers have
/// moved, and would read records twice. Returns the groups that cannot be moved, with the causes.
pub async fn commit_groups(
    admin: &Admin,
    groups: &Groups,
    on_note: &OnNote,
) -> Result<RefusedGroups, MirrorError> {
    let names: Vec<String> = groups.keys().cloned().collect();
    let mut refused = Vec::new();
    for (group, current) in admin.list_group_offsets(&names, false).await {
        let Some(wanted) = groups.get(&group) else { continue };
        let committed = match current {
            Ok(current) => commit(admin, &group, wanted, &current, on_note).await,
            Err(error) => Err(error),
        };
        let cause = match committed {
            Ok(()) => continue,
            Err(error) if is_denied(&error) => GroupRefusal::Denied,
            Err(error) if has_members(&error) => GroupRefusal::HasMembers,
            Err(error) if error.retriable() => return Err(Step::CommitOffsets.retried(error)),
            Err(error) => GroupRefusal::Refused(error),
        };
        refused.push((group, cause));
    }
    Ok(RefusedGroups(refused))
}

fn has_members(error: &ClientError) -> bool {
    use ErrorCode::*;
    matches!(error.code(), Some(UnknownMemberId | RebalanceInProgress | IllegalGeneration))
}

async fn commit(
    admin: &Admin,
    group: &str,
    wanted: &GroupOffsets,
    current: &GroupOffsets,
    on_note: &OnNote,
) -> Result<(), ClientError> {
    let mut changes = GroupOffsets::new();
    for (partition, committed) in wanted {
        match current.get(partition).map(|current| current.offset) {
            Some(offset) if offset == committed.offset => {}
            Some(offset) if offset > committed.offset => on_note(MirrorNote::GroupAhead {
                group: group.to_owned(),
                topic: partition.0.clone(),
            }),
            _ => drop(changes.insert(partition.clone(), committed.clone())),
        }
    }
    if changes.is_empty() {
        return Ok(());
    }
    admin.alter_group_offsets(group, &changes).await?.into_iter().try_for_each(|(_, done)| done)
}
