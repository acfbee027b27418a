//! Descriptions of a cluster's problems.

use klog_base::count;

use super::Controllers;
use super::nodes::{NodeRow, State};
use super::partitions::{Lack, PartitionRow};

/// More nodes than these are only counted.
const NAMED: usize = 3;

/// The problems of a cluster.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", .problems.join("; "))]
pub struct Unhealthy {
    /// The worst first.
    pub problems: Vec<String>,
    pub lacks_controller: bool,
    /// Whether the cluster has elected no leader for some partition.
    pub lacks_leader: bool,
    /// The first node with a problem.
    pub node: Option<NodeRow>,
}

/// The problems of a cluster, if it has any.
pub fn error(
    controllers: &Controllers,
    nodes: &[NodeRow],
    partitions: &[PartitionRow],
) -> Option<Unhealthy> {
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
    (!found.is_empty()).then(|| Unhealthy {
        problems: found,
        lacks_controller: matches!(controllers, Controllers::Missing),
        lacks_leader: partitions.iter().any(|row| row.leader.is_none()),
        node: wrong.first().copied().cloned(),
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
        State::DiskFull => format!("node {id} has a full disk"),
        State::SameAddress => {
            let at = node.address.as_deref().unwrap_or_default();
            format!("node {id} advertises the same address as another one, {at}")
        }
        State::BucketFailed => format!("tiered storage is stalled on node {id}"),
    })
}
