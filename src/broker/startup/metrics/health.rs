//! The health of a node.

use crate::admission::SAFE_VOTERS;
use klog_base::count;
use klog_dispatch::Node;
use klog_http_server::Page;
use klog_image::Image;
use klog_image::records::topics::PartitionRecord;
use klog_quorum::QuorumView;

/// The phase of a node's life.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Phase {
    /// Opening and recovering the log directories.
    Starting = 0,
    /// Serving requests.
    Serving = 1,
    /// Sending the last responses and flushing the logs.
    Stopping = 2,
}

impl From<u8> for Phase {
    fn from(raw: u8) -> Phase {
        match raw {
            0 => Phase::Starting,
            1 => Phase::Serving,
            _ => Phase::Stopping,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Health {
    status: &'static str,
    /// The reason why not everything is served.
    reason: Option<String>,
}

/// The health of a node in this phase. A full disk does not count: reads still work, and the disk
/// may get room again.
pub(crate) fn of(phase: Phase, node: Option<&Node>) -> Health {
    let unhealthy = |status, reason: &str| Health { status, reason: Some(reason.to_owned()) };
    match (phase, node) {
        (Phase::Starting, _) => unhealthy("starting", "opening and recovering the log directories"),
        (Phase::Stopping, _) | (Phase::Serving, None) => {
            unhealthy("stopping", "sending the last responses and flushing the logs")
        }
        (Phase::Serving, Some(node)) => match node.offline_dirs().as_slice() {
            [] => Health { status: "serving", reason: None },
            dirs => {
                let dirs = dirs.join(", ");
                let reason = format!(
                    "log directories are offline: {dirs}; repair their disks, then restart klog"
                );
                Health { status: "impaired", reason: Some(reason) }
            }
        },
    }
}

/// Whether a healthy node has done its part, so that the next one may stop.
pub(crate) async fn readiness(node: &Node) -> Health {
    let reason = match &node.controller {
        Some(controller) => lacks_vote(node, controller.store.describe().await.unwrap_or_default()),
        None if node.cluster.as_ref().is_some_and(|it| !it.hears_controller()) => {
            Some("no controller answers".into())
        }
        None => None,
    };
    let reason = reason.or_else(|| lagging(&node.image(), node.config.node_id));
    Health { status: if reason.is_some() { "catching-up" } else { "ready" }, reason }
}

fn lacks_vote(node: &Node, quorum: QuorumView) -> Option<String> {
    let (config, voters) = (&node.config.quorum, quorum.voters.len());
    let has_entry = quorum.voters.iter().any(|voter| voter.key.id == node.config.node_id);
    // Controllers join in pairs: an odd number of them leaves one more as an observer.
    let is_needed = voters % 2 == 0 || voters < SAFE_VOTERS && config.servers.len() >= SAFE_VOTERS;
    let should_vote = has_entry || config.auto_join && is_needed;
    match quorum.has_leader {
        false => Some("no controller is active".into()),
        true => (should_vote && !quorum.votes).then(|| "this node does not vote yet".into()),
    }
}

/// A replica that a move adds, or that has no leader to copy from, delays no restart.
fn lagging(image: &Image, id: i32) -> Option<String> {
    let lags = |it: &&PartitionRecord| {
        it.leader >= 0
            && it.replicas.contains(&id)
            && !it.isr.contains(&id)
            && !it.adding_replicas.contains(&id)
    };
    let partitions = image.topics().flat_map(|topic| &topic.partitions);
    match (image.broker(id).is_some_and(|own| own.fenced), partitions.filter(lags).count()) {
        (true, _) => Some("the broker is fenced".into()),
        (false, 0) => None,
        (false, lagging) => Some(format!("{} not in sync", count(lagging, "replica"))),
    }
}

/// The health of a starting node that waits for others.
pub(crate) fn waiting(reason: String) -> Health {
    Health { status: "starting", reason: Some(reason) }
}

impl Health {
    /// Whether the node serves everything.
    pub(crate) fn is_healthy(&self) -> bool {
        self.reason.is_none()
    }

    /// The page: 200 or 503, with a line of JSON.
    pub(crate) fn page(&self) -> Page {
        let status = if self.is_healthy() { 200 } else { 503 };
        let json = match &self.reason {
            None => serde_json::json!({ "status": self.status }),
            Some(reason) => serde_json::json!({ "status": self.status, "reason": reason }),
        };
        Page { status, content_type: "application/json", text: format!("{json}\n").into() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn starting_or_stopping_node_is_unhealthy() {
        for (phase, word) in [(Phase::Starting, "starting"), (Phase::Stopping, "stopping")] {
            let page = of(phase, None).page();
            assert_eq!(page.status, 503);
            let json: serde_json::Value = serde_json::from_slice(&page.text).unwrap();
            assert_eq!(json["status"], word);
            assert!(json["reason"].is_string());
        }
    }
}
