//! `klog groups describe --state`

use klog_client::GroupDescription;
use klog_console::output::{ListFormat, Row, Rows};
use serde::Serialize;

#[derive(Serialize)]
struct StateRow {
    group: String,
    r#type: String,
    state: String,
    coordinator: i32,
    protocol: Option<String>,
    epoch: Option<i32>,
    members: usize,
}

impl Row for StateRow {
    const HEADER: &'static [&'static str] =
        &["group", "type", "state", "coordinator", "protocol", "epoch", "members"];
    const NUMBERS: &'static [&'static str] = &["coordinator", "epoch", "members"];
    const WIDE_ONLY: &'static [&'static str] = &["protocol", "type", "epoch"];
}

/// Prints a line per group.
///
/// # Errors
/// If stdout cannot be written.
pub fn print(groups: &[GroupDescription], format: ListFormat) -> anyhow::Result<()> {
    let rows = groups.iter().map(|group| StateRow {
        group: group.group.clone(),
        r#type: group.kind.to_string(),
        state: group.state.to_string(),
        coordinator: group.coordinator,
        protocol: group.protocol.clone(),
        epoch: group.epoch,
        members: group.members.len(),
    });
    Rows::of(format, rows)?.finish()
}
