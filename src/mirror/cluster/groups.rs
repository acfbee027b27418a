//! Commits translated offsets on the target cluster.

use klog_base::ErrorCode;
use klog_client::{Admin, ClientError, GroupOffsets};

use super::super::failure::{failed, is_denied, note_once};
use super::super::topic::Groups;

const WHAT: &str = "cannot commit offsets on the target";

/// Moves groups forward. A group that is further on the target stays there: its consumers have
/// moved, and would read records twice. Returns the groups that cannot be moved, with the causes.
pub async fn commit_groups(
    admin: &Admin,
    groups: &Groups,
) -> anyhow::Result<Vec<(String, String)>> {
    let names: Vec<String> = groups.keys().cloned().collect();
    let mut refused = Vec::new();
    for (group, current) in admin.list_group_offsets(&names, false).await {
        let Some(wanted) = groups.get(&group) else { continue };
        let committed = match current {
            Ok(current) => commit(admin, &group, wanted, &current).await,
            Err(error) => Err(error),
        };
        let cause = match committed {
            Ok(()) => continue,
            Err(error) if is_denied(&error) => "no right to read as this group".to_owned(),
            Err(error) if has_members(&error) => "it has members".to_owned(),
            Err(error) if error.retriable() => return Err(failed(WHAT)(error)),
            Err(error) => error.to_string(),
        };
        refused.push((group, cause));
    }
    Ok(refused)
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
) -> Result<(), ClientError> {
    let mut changes = GroupOffsets::new();
    for (partition, committed) in wanted {
        match current.get(partition).map(|current| current.offset) {
            Some(offset) if offset == committed.offset => {}
            Some(offset) if offset > committed.offset => note_once(format!(
                "group {group} is further in topic {} on the target, and stays there",
                partition.0
            )),
            _ => drop(changes.insert(partition.clone(), committed.clone())),
        }
    }
    if changes.is_empty() {
        return Ok(());
    }
    admin.alter_group_offsets(group, &changes).await?.into_iter().try_for_each(|(_, done)| done)
}
