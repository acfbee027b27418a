//! Errors for changes that a group does not allow.

use klog_base::{ErrorCode, printable, quoted, shortened};
use klog_client::{Admin, ClientError, GroupDescription, GroupState, GroupType};
use klog_console::connect::explain;
use klog_console::exit::advise;

/// Members that a hint names.
const NAMED: usize = 3;

/// The error for a coordinator's answer. Coordinators also call groups of another type missing.
pub async fn refused(admin: &Admin, group: &str, error: ClientError) -> anyhow::Error {
    if error.code() != Some(ErrorCode::GroupIdNotFound) {
        return explain(error);
    }
    let listed = admin.list_groups(&[], &[]).await.unwrap_or_default();
    let kind = listed.into_iter().find(|one| one.group == group).and_then(|one| one.kind);
    match kind {
        Some(kind @ GroupType::Other(_)) => {
            let error = anyhow::anyhow!("{group} is a {kind} group");
            advise(error, "this command supports classic, consumer, share and Streams groups")
        }
        _ => missing(group),
    }
}

/// The error for a group that does not exist.
pub fn missing(group: &str) -> anyhow::Error {
    let error = anyhow::anyhow!("group {group} does not exist");
    advise(error, "`klog groups list` shows all groups")
}

/// Refuses groups with members: their next commit would overwrite a change.
///
/// # Errors
/// The error names the members.
pub fn must_be_idle(group: &GroupDescription) -> anyhow::Result<()> {
    if group.members.is_empty() && matches!(group.state, GroupState::Empty | GroupState::Dead) {
        return Ok(());
    }
    let (name, state) = (&group.group, &group.state);
    let error = anyhow::anyhow!("group {name} is in use: it is {state}");
    Err(advise(error, format!("stop its members first: {}", members(group))))
}

/// The first members, by client and address.
fn members(group: &GroupDescription) -> String {
    if group.members.is_empty() {
        return "they are about to join".to_owned();
    }
    let name = |member: &klog_client::GroupMember| {
        let name = member.instance_id.as_ref().unwrap_or(&member.client_id);
        format!("{} at {}", printable(shortened(name, 200).as_bytes()), member.host)
    };
    let mut text = group.members.iter().take(NAMED).map(name).collect::<Vec<_>>().join(", ");
    if let Some(more) = group.members.len().checked_sub(NAMED).filter(|more| *more > 0) {
        let group = quoted(&group.group);
        text.push_str(&format!(", and {more} more (`klog groups describe {group} --members`)"));
    }
    text
}
