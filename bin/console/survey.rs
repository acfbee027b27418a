//! Shows a survey of a cluster: rows, hints, and a spinner for the wait.

use std::time::Duration;

use klog_survey::findings::Unhealthy;
use klog_survey::nodes::{NodeRow, State};
use klog_survey::partitions::{Lack, PartitionRow};
use tokio::time::Instant;

use crate::exit::advise;
use crate::output::{Progress, Row, or_dash, size};

impl Row for NodeRow {
    const HEADER: &'static [&'static str] =
        &["node", "role", "rack", "address", "version", "state", "leads", "size", "free"];
    const NUMBERS: &'static [&'static str] = &["node", "leads", "size", "free"];
    const WIDE_ONLY: &'static [&'static str] = &["version", "rack", "size"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.fields();
        let bytes = |bytes: Option<i64>| bytes.and_then(|bytes| u64::try_from(bytes).ok());
        cells[4] = self.version.clone().unwrap_or_else(|| "unknown".to_owned());
        cells[7] = or_dash(&bytes(self.size_bytes).map(size));
        cells[8] = or_dash(&bytes(self.free_bytes).map(size));
        cells
    }

    fn plain(&self) -> Vec<String> {
        let mut cells = self.cells();
        cells[7] = or_dash(&self.size_bytes);
        cells[8] = or_dash(&self.free_bytes);
        [vec![self.kind.to_owned()], cells].concat()
    }

    fn is_bad(&self) -> bool {
        self.is_wrong()
    }
}

impl Row for PartitionRow {
    const HEADER: &'static [&'static str] =
        &["topic", "partition", "state", "leader", "replicas", "isr"];
    const NUMBERS: &'static [&'static str] = &["partition", "leader"];
    const WIDE_ONLY: &'static [&'static str] = &["leader", "replicas"];

    fn plain(&self) -> Vec<String> {
        [vec![self.kind.to_owned()], self.cells()].concat()
    }

    fn is_bad(&self) -> bool {
        self.state == Lack::Offline
    }
}

/// The problems of a cluster, with a hint for the worst.
pub fn advised(unhealthy: Unhealthy) -> anyhow::Error {
    let node = unhealthy.node.as_ref();
    let first = node.map_or(String::new(), |node| format!("start node {} again. ", node.node));
    let hint = if unhealthy.lacks_controller {
        Some(format!(
            "{first}If most controllers are lost for good, `klog cluster recover --data-dir DIR` continues with one"
        ))
    } else if unhealthy.lacks_leader {
        Some(format!(
            "{first}If the replicas with all records are lost for good, `klog cluster elect --unclean` continues with the others"
        ))
    } else {
        node.map(hint)
    };
    match hint {
        Some(hint) => advise(unhealthy, hint),
        None => unhealthy.into(),
    }
}

fn hint(node: &NodeRow) -> String {
    let id = node.node;
    match node.state {
        State::Unreachable => {
            "the node has stopped or hangs, or clients cannot reach its advertised.listeners".into()
        }
        State::DiskFailed => format!("the log of node {id} names the directory"),
        State::DiskFull => "free some space, or delete topics: `klog cluster disks` shows the disks".into(),
        State::SameAddress => {
            "give each node an address of its own in advertised.listeners, not that of a load balancer".into()
        }
        State::BucketFailed => format!("`klog doctor` and the log of node {id} have the cause"),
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

/// Awaits `work` behind a spinner, if a spinner is `shown`.
pub async fn with_spinner<T>(shown: bool, label: &str, work: impl Future<Output = T>) -> T {
    let (progress, begun) = (Progress::of_time(shown, None), Instant::now());
    tokio::pin!(work);
    loop {
        match tokio::time::timeout(Duration::from_millis(100), &mut work).await {
            Ok(done) => return done,
            Err(_) => progress.time_goes(begun.elapsed(), || label.to_owned()),
        }
    }
}
