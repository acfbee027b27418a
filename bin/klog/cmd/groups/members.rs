//! `klog groups describe --members`

use klog_base::quoted;
use klog_client::{GroupDescription, GroupMember, GroupType, MemberAssignment};
use klog_console::output::{ListFormat, Partitions, Row, Rows, in_short, note};
use serde::Serialize;

#[derive(Serialize)]
struct MemberRow {
    group: String,
    member_id: String,
    instance_id: Option<String>,
    client_id: String,
    host: String,
    rack: Option<String>,
    epoch: Option<i32>,
    assignment: Option<Vec<Partitions>>,
    target: Option<Vec<Partitions>>,
}

impl Row for MemberRow {
    const HEADER: &'static [&'static str] = &[
        "group",
        "member_id",
        "instance_id",
        "client_id",
        "host",
        "rack",
        "epoch",
        "assignment",
        "target",
    ];
    const TEXT: &'static [&'static str] = &["assignment", "target"];
    const WIDE_ONLY: &'static [&'static str] =
        &["rack", "target", "epoch", "host", "instance_id", "member_id"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        cells[7] = in_short(self.assignment.as_deref().unwrap_or_default());
        cells[8] = in_short(self.target.as_deref().unwrap_or_default());
        cells
    }
}

fn assigned(share: &MemberAssignment) -> Vec<Partitions> {
    let topic = |(topic, partitions): (&klog_base::TopicName, &Vec<i32>)| Partitions {
        topic: topic.to_string(),
        partitions: partitions.clone(),
    };
    share.iter().map(topic).collect()
}

fn row(group: &str, member: &GroupMember) -> MemberRow {
    MemberRow {
        group: group.to_owned(),
        member_id: member.id.clone(),
        instance_id: member.instance_id.clone(),
        client_id: member.client_id.clone(),
        host: member.host.clone(),
        rack: member.rack.clone(),
        epoch: member.epoch,
        assignment: member.assignment.as_ref().map(assigned),
        target: member.target.as_ref().map(assigned),
    }
}

/// Prints a line per member.
///
/// # Errors
/// If stdout cannot be written.
pub fn print(groups: &[GroupDescription], format: ListFormat) -> anyhow::Result<()> {
    let mut rows = Rows::new(format);
    for group in groups {
        if group.members.is_empty() {
            let name = &group.group;
            let join = |option| {
                format!(": `klog consume TOPIC -g {}{option}` joins the group", quoted(name))
            };
            let join = match group.kind {
                GroupType::Share => join(" --share"),
                // Another kind of member would move the application's offsets.
                GroupType::Streams => String::new(),
                _ => join(""),
            };
            note(format!("group {name} has no members{join}"));
        }
        rows.extend(group.members.iter().map(|member| row(&group.group, member)))?;
    }
    rows.finish()
}
