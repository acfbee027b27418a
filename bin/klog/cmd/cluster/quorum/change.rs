//! Adds a voter to the quorum, or removes one.

use anyhow::Context as _;
use klog_base::host_port;
use klog_client::{
    Admin, ClientError, ConnectionError, QuorumDescription, QuorumEndpoint, QuorumReplica,
};
use klog_console::connect::explain;
use klog_console::exit::{Hint as _, advise};
use klog_console::output::{ListFormat, Outcome};
use klog_console::values;
use klog_survey::stopping;
use serde::Serialize;

use super::describe;

/// A controller, as the user names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    pub id: i32,
    /// Host and port of its listener for controllers.
    at: Option<(String, u16)>,
}

/// Parses `4` or `4@host:9093`, as in `controller.quorum.voters`.
pub fn voter(text: &str) -> Result<Voter, String> {
    let (id, server) = match text.split_once('@') {
        Some((id, server)) => (id, Some(server)),
        None => (text, None),
    };
    let id = id.parse().ok().filter(|id: &i32| *id >= 0);
    let id = id.ok_or("give the node's id, or ID@HOST:PORT, for example 4@node4:9093")?;
    let Some(server) = server else { return Ok(Voter { id, at: None }) };
    let server = values::server(server)?;
    let (host, port) = klog_base::split_host_port(&server).ok_or("the port is not a number")?;
    Ok(Voter { id, at: Some((host.to_owned(), port)) })
}

/// The JSON line of a change; `Outcome` adds `dry_run`.
#[derive(Serialize)]
struct VoterChange {
    node: i32,
    /// `add` or `remove`.
    change: &'static str,
    address: Option<String>,
}

pub async fn add(
    admin: &Admin,
    node: &Voter,
    dry_run: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let id = node.id;
    let quorum = describe(admin).await?;
    let is_voter = quorum.voters.iter().any(|voter| voter.id == id);
    anyhow::ensure!(!is_voter, "node {id} is already a voter");
    // The leader remembers a node's earlier disk for a while.
    let observers = quorum.observers.iter().filter(|observer| observer.id == id);
    let Some(observer) = observers.max_by_key(|observer| observer.last_fetch) else {
        return Err(anyhow::anyhow!("node {id} does not read the metadata log")).hint(
            "start it with process.roles=controller and the other controllers in controller.quorum.bootstrap.servers",
        );
    };
    let directory_id = known_directory(observer)?;
    let endpoint = endpoint(admin, &quorum, node).await?;
    let at = host_port(&endpoint.host, endpoint.port);
    let mut outcome = Outcome::new(dry_run, format);
    if !dry_run {
        let added = admin.add_voter(id, directory_id, &[endpoint]).await;
        added.map_err(explain_change).with_context(|| format!("cannot add node {id} at {at}"))?;
    }
    outcome.done(
        VoterChange { node: id, change: "add", address: Some(at.clone()) },
        format!("add node {id} at {at} to the voters"),
        format!("node {id} is a voter"),
    )
}

pub async fn remove(
    admin: &Admin,
    id: i32,
    dry_run: bool,
    format: ListFormat,
) -> anyhow::Result<()> {
    let directory_id = removable(admin, id).await?;
    let mut outcome = Outcome::new(dry_run, format);
    if !dry_run {
        let removed = admin.remove_voter(id, directory_id).await;
        removed.map_err(explain_change).with_context(|| format!("cannot remove node {id}"))?;
    }
    outcome.done(
        VoterChange { node: id, change: "remove", address: None },
        format!("remove node {id} from the voters"),
        format!("node {id} is no longer a voter"),
    )
}

/// The directory id of a voter that the quorum can do without.
pub async fn removable(admin: &Admin, id: i32) -> anyhow::Result<klog_base::TopicId> {
    let quorum = describe(admin).await?;
    let Some(voter) = quorum.voters.iter().find(|voter| voter.id == id) else {
        let error = anyhow::anyhow!("node {id} is no voter");
        return Err(advise(error, "`klog cluster quorum` shows the voters"));
    };
    if quorum.voters.len() == 1 {
        let error = anyhow::anyhow!("node {id} is the only voter");
        return Err(advise(error, "`klog cluster quorum add NODE` adds another one first"));
    }
    let directory = known_directory(voter)?;
    let running = stopping::running_voters(admin).await.map_err(explain)?;
    if stopping::of_quorum(id, &running, quorum.voters.len() - 1).is_some() {
        let is_down = |it: &&QuorumReplica| it.id != id && !running.contains(&it.id);
        let down = quorum.voters.iter().find(is_down).map_or(id, |voter| voter.id);
        let error = anyhow::anyhow!("without node {id}, the running voters would be no majority");
        return Err(advise(error, format!("start node {down} again, or remove that one first")));
    }
    Ok(directory)
}

/// A quorum with a fixed set of voters has no directory ids.
fn known_directory(replica: &QuorumReplica) -> anyhow::Result<klog_base::TopicId> {
    replica.directory_id.ok_or_else(|| {
        let error = anyhow::anyhow!("the voters of this cluster are fixed in its configuration");
        advise(error, "`klog cluster features --set kraft.version=1` allows changes")
    })
}

/// The address from the command line, or else the one that the active controller knows. The listener
/// has the same name on all controllers.
async fn endpoint(
    admin: &Admin,
    quorum: &QuorumDescription,
    node: &Voter,
) -> anyhow::Result<QuorumEndpoint> {
    let leader = quorum.voters.iter().find(|voter| voter.id == quorum.leader);
    let leader = leader.and_then(|leader| leader.endpoints.first());
    let leader =
        leader.context("the active controller does not report the name of its listener")?;
    if let Some((host, port)) = &node.at {
        let listener = leader.listener.clone();
        return Ok(QuorumEndpoint { listener, host: host.clone(), port: *port });
    }
    let known = admin.controllers_known_at(leader).await;
    let found = known.iter().flatten().find(|(id, _)| *id == node.id);
    found.map(|(_, endpoint)| endpoint.clone()).ok_or_else(|| {
        let id = node.id;
        let error = anyhow::anyhow!("the cluster does not report the address of node {id}");
        advise(
            error,
            format!("`klog cluster quorum add {id}@HOST:PORT`, with its listener for controllers"),
        )
    })
}

fn explain_change(error: ClientError) -> anyhow::Error {
    match &error {
        ClientError::Connection(ConnectionError::Unsupported { .. }) => {
            advise(error, "no broker passes this request on: it needs Kafka 3.9 or later")
        }
        _ => explain(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controller_is_an_id_with_or_without_an_address() {
        assert_eq!(voter("4"), Ok(Voter { id: 4, at: None }));
        assert_eq!(voter("4@a:9093"), Ok(Voter { id: 4, at: Some(("a".into(), 9093)) }));
        assert_eq!(voter("0@[::1]:9093"), Ok(Voter { id: 0, at: Some(("::1".into(), 9093)) }));
        for bad in ["", "a", "-1", "4@", "4@a", "@a:1", "4@a:b"] {
            assert!(voter(bad).is_err(), "{bad:?}");
        }
    }
}
