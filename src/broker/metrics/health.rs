//! The health of a node.

use klog_http::Page;
use klog_node::Node;

/// The phase of a node's life.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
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
pub struct Health {
    status: &'static str,
    /// The reason why not everything is served.
    reason: Option<String>,
}

/// The health of a node in this phase. A full disk does not count: reads still work, and the disk
/// may get room again.
pub fn of(phase: Phase, node: Option<&Node>) -> Health {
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

/// The health of a starting node that waits for others.
pub fn waiting(reason: String) -> Health {
    Health { status: "starting", reason: Some(reason) }
}

impl Health {
    /// Whether the node serves everything.
    pub fn is_healthy(&self) -> bool {
        self.reason.is_none()
    }

    /// The page: 200 or 503, with a line of JSON.
    pub fn page(&self) -> Page {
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
