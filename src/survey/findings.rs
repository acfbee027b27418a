//! Descriptions of a cluster's problems.

use super::Controllers;
use super::nodes::{NodeRow, State};
use super::partitions::{Lack, PartitionRow};
use crate::exit::advise;
use crate::output::count;

/// More nodes than these are only counted.
const NAMED: usize = 3;

/// The error of a cluster with a problem: the worst first.
pub fn error(
    controllers: &Controllers,
    nodes: &[NodeRow],
    partitions: &[PartitionRow],
) -> Option<anyhow::Error> {
    let mut found = Vec::new();
    if matches!(controllers, Controllers::Missing) {
        found.push("no controller is active".to_owned());
    }
    let lacking = |lack: Lack| partitions.iter().filter(|row| row.state == lack).count();
    let (offline, under) = (lacking(Lack::Offline), lacking(Lack::UnderReplicated));
    if offline > 0 {
        let has = if offline == 1 { "has" } else { "have" };
        found.push(format!("{} {has} no leader", count(offline, "partition")));
    }
    let wrong: Vec<&NodeRow> = nodes.iter().filter(|node| node.is_wrong()).collect();
    found.extend(wrong.iter().take(NAMED).filter_map(|node| about(node)));
    if wrong.len() > NAMED {
        found.push(format!("{} more nodes have problems", wrong.len() - NAMED));
    }
    if under > 0 {
        let is = if under == 1 { "is" } else { "are" };
        found.push(format!("{} {is} under-replicated", count(under, "partition")));
    }
    if found.is_empty() {
        return None;
    }
    let error = anyhow::anyhow!(found.join("; "));
    let first =
        wrong.first().map_or(String::new(), |node| format!("start node {} again. ", node.node));
    let hint = if matches!(controllers, Controllers::Missing) {
        Some(format!(
            "{first}If most controllers are lost for good, `klog cluster recover --data-dir DIR` goes on with one"
        ))
    } else if partitions.iter().any(|row| row.leader.is_none()) {
        Some(format!(
            "{first}If the replicas with all records are lost for good, `klog cluster elect --unclean` goes on with the others"
        ))
    } else {
        wrong.first().map(|node| hint(node))
    };
    Some(match hint {
        Some(hint) => advise(error, hint),
        None => error,
    })
}

pub fn about(node: &NodeRow) -> Option<String> {
    let id = node.node;
    Some(match node.state {
        State::Online | State::Observer | State::Unknown => return None,
        State::Fenced => format!("node {id} is fenced"),
        State::Offline => format!("node {id} is offline"),
        State::Unreachable => {
            let at = node.address.as_deref().unwrap_or("its address");
            format!("node {id} does not answer at {at}")
        }
        State::DiskFailed => format!("node {id} has a failed log directory"),
    })
}

fn hint(node: &NodeRow) -> String {
    let id = node.node;
    match node.state {
        State::Unreachable => {
            "the node has stopped or hangs, or clients cannot reach its advertised.listeners".into()
        }
        State::DiskFailed => format!("the log of node {id} names the directory"),
        State::Offline if node.is_only_controller() => {
            format!("start node {id} again, or `klog cluster quorum remove {id}` removes it")
        }
        State::Online | State::Observer | State::Unknown | State::Fenced | State::Offline => {
            format!(
                "start node {id} again, or `klog cluster drain {id}` gives its replicas to others"
            )
        }
    }
}
