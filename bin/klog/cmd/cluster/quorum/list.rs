//! The nodes that read the metadata log.

use klog_base::host_port;
use klog_client::{Admin, QuorumDescription, QuorumReplica};
use klog_console::output::{ListFormat, Row, Rows, local_time};
use serde::Serialize;

#[derive(Serialize)]
struct Reader {
    node: i32,
    /// `leader` (the active controller), `voter` or `observer`.
    role: &'static str,
    address: Option<String>,
    directory_id: Option<String>,
    log_end: Option<i64>,
    /// Records that the node lacks.
    lag: Option<i64>,
    /// Time since the node had the whole log.
    lag_ms: Option<i64>,
    last_fetch_timestamp: Option<i64>,
}

impl Row for Reader {
    const HEADER: &'static [&'static str] = &[
        "node",
        "role",
        "address",
        "directory_id",
        "log_end",
        "lag",
        "lag_ms",
        "last_fetch_timestamp",
    ];
    const NUMBERS: &'static [&'static str] = &["node", "log_end", "lag", "lag_ms"];
    const WIDE_ONLY: &'static [&'static str] =
        &["last_fetch_timestamp", "directory_id", "log_end", "address"];

    fn cells(&self) -> Vec<String> {
        let mut cells = self.plain();
        cells[7] = local_time(self.last_fetch_timestamp);
        cells
    }

    fn plain(&self) -> Vec<String> {
        self.fields()
    }
}

pub async fn run(admin: &Admin, format: ListFormat) -> anyhow::Result<()> {
    let quorum = super::describe(admin).await?;
    let mut rows = Rows::new(format);
    for voter in &quorum.voters {
        let role = if voter.id == quorum.leader { "leader" } else { "voter" };
        rows.push(reader(&quorum, voter, role))?;
    }
    for observer in
        quorum.observers.iter().filter(|it| !klog_survey::voters::is_earlier_disk(&quorum, it))
    {
        rows.push(reader(&quorum, observer, "observer"))?;
    }
    rows.finish()
}

/// All times are by the leader's clock.
fn reader(quorum: &QuorumDescription, replica: &QuorumReplica, role: &'static str) -> Reader {
    let leader = quorum.voters.iter().find(|voter| voter.id == quorum.leader);
    let behind =
        |of: fn(&QuorumReplica) -> Option<i64>| Some((leader.and_then(of)? - of(replica)?).max(0));
    let endpoint = replica.endpoints.first();
    Reader {
        node: replica.id,
        role,
        address: endpoint.map(|endpoint| host_port(&endpoint.host, endpoint.port)),
        directory_id: replica.directory_id.map(|id| id.to_string()),
        log_end: replica.log_end_offset,
        lag: behind(|it| it.log_end_offset),
        lag_ms: behind(|it| it.last_caught_up),
        last_fetch_timestamp: replica.last_fetch,
    }
}
