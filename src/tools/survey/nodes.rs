//! One row per node, from all that the cluster tells about it.

use std::collections::BTreeMap;

use klog_base::host_port;
use klog_client::{LogDir, QuorumDescription, QuorumReplica, RegisteredBroker, TopicDescription};
use serde::Serialize;

use super::{Controllers, Survey, Told};

/// A voter that fetches later than this is not running, or cut off. Kafka's controllers fetch at least
/// every 500 ms.
const SILENT_MS: i64 = 10_000;
/// A disk with less room soon refuses a batch.
const FULL_BYTES: i64 = 256 << 10;

/// The state of a node.
#[derive(Serialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "kebab-case")]
pub enum State {
    Online,
    /// A controller or a starting broker that only reads the metadata log.
    Observer,
    /// The active controller gets no heartbeats of this broker.
    Fenced,
    /// The broker has replicas, but is not registered, or its controller does not fetch.
    Offline,
    /// The broker sends heartbeats, but does not answer this client.
    Unreachable,
    /// A log directory of the broker has failed.
    DiskFailed,
    /// A log directory of the broker has no room for records.
    DiskFull,
    /// Another broker advertises the same address, so clients reach only one of them.
    SameAddress,
    /// The broker cannot use the bucket of tiered storage.
    BucketFailed,
    Unknown,
}

impl State {
    fn is_wrong(self) -> bool {
        match self {
            State::Online | State::Observer | State::Unknown => false,
            State::Fenced
            | State::Offline
            | State::Unreachable
            | State::DiskFailed
            | State::DiskFull
            | State::SameAddress
            | State::BucketFailed => true,
        }
    }
}

impl std::fmt::Display for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.serialize(f)
    }
}

#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct NodeRow {
    pub kind: &'static str,
    pub node: i32,
    /// As in `process.roles`; `None` if the cluster does not tell.
    pub role: Option<&'static str>,
    pub rack: Option<String>,
    pub address: Option<String>,
    /// Only klog tells its version.
    pub version: Option<String>,
    pub state: State,
    /// Partitions that the broker leads.
    pub leads: Option<usize>,
    #[serde(skip)]
    pub replicas: usize,
    /// The size of all replicas on the broker.
    pub size_bytes: Option<i64>,
    /// The free space of the log directory that has least.
    pub free_bytes: Option<i64>,
}

impl NodeRow {
    /// A stopped broker without replicas is no problem.
    pub fn is_wrong(&self) -> bool {
        self.state.is_wrong() && (self.state != State::Fenced || self.replicas > 0)
    }

    pub fn is_only_controller(&self) -> bool {
        self.role == Some("controller")
    }
}

/// The nodes of a cluster by id: registered brokers, controllers, and brokers that are only known from
/// their replicas.
pub fn nodes(survey: &Survey) -> Vec<NodeRow> {
    let quorum = survey.quorum();
    let duties = duties(&survey.topics);
    let mut rows: BTreeMap<i32, NodeRow> = BTreeMap::new();
    for broker in &survey.brokers {
        let id = broker.info.id;
        let told = survey.answers.get(&id).and_then(Option::as_ref);
        let duties = duties.get(&id).copied().unwrap_or_default();
        let mut row = registered(broker, told, duties, quorum);
        if matches!(
            survey.controllers,
            Controllers::Missing | Controllers::Hidden | Controllers::Absent
        ) {
            row.role = None; // it may also be a controller
        }
        let is_same = |other: &RegisteredBroker| {
            let at = |it: &RegisteredBroker| (it.info.host.clone(), it.info.port, it.fenced);
            other.info.id != id && !other.fenced && at(other) == at(broker)
        };
        if survey.brokers.iter().any(is_same) {
            row.state = State::SameAddress;
        }
        rows.insert(id, row);
    }
    for row in quorum.into_iter().flat_map(readers) {
        rows.entry(row.node).or_insert(row);
    }
    for (id, duties) in duties {
        let role = Some("broker");
        let row = NodeRow { role, replicas: duties.replicas, ..unregistered(id, State::Offline) };
        rows.entry(id).or_insert(row);
    }
    rows.into_values().collect()
}

/// The partitions of a broker.
#[derive(Clone, Copy, Default)]
struct Duties {
    leads: usize,
    replicas: usize,
}

fn duties(topics: &[TopicDescription]) -> BTreeMap<i32, Duties> {
    let mut duties: BTreeMap<i32, Duties> = BTreeMap::new();
    for partition in topics.iter().flat_map(|topic| &topic.partitions) {
        for broker in &partition.replicas {
            duties.entry(*broker).or_default().replicas += 1;
        }
        if let Some(leader) = partition.leader {
            duties.entry(leader).or_default().leads += 1;
        }
    }
    duties
}

fn registered(
    broker: &RegisteredBroker,
    told: Option<&Told>,
    duties: Duties,
    quorum: Option<&QuorumDescription>,
) -> NodeRow {
    let info = &broker.info;
    let dirs = told.and_then(|told| told.dirs.as_ref());
    let partitions = dirs.map(|dirs| dirs.iter().flat_map(|dir| &dir.partitions));
    let vote = quorum.and_then(|quorum| {
        let voter = quorum.voters.iter().find(|voter| voter.id == info.id)?;
        Some(voter_state(voter, quorum))
    });
    // A lost voter is worse than a broker without replicas.
    let lost = vote.filter(|state| *state == State::Offline);
    let state = lost.unwrap_or_else(|| broker_state(broker.fenced, told));
    NodeRow {
        role: Some(if vote.is_some() { "broker,controller" } else { "broker" }),
        rack: info.rack.clone(),
        address: Some(host_port(&info.host, info.port)),
        version: told.and_then(|told| Some(format!("klog {}", told.klog_version.as_ref()?))),
        leads: Some(duties.leads),
        replicas: duties.replicas,
        size_bytes: partitions.map(|partitions| partitions.map(|it| it.size_bytes).sum()),
        free_bytes: dirs.and_then(|dirs| dirs.iter().filter_map(|dir| dir.usable_bytes).min()),
        ..unregistered(info.id, state)
    }
}

/// The nodes that read the metadata log.
fn readers(quorum: &QuorumDescription) -> impl Iterator<Item = NodeRow> {
    let voters = quorum.voters.iter().map(|voter| {
        let endpoint = voter.endpoints.first();
        let address = endpoint.map(|endpoint| host_port(&endpoint.host, endpoint.port));
        let state = voter_state(voter, quorum);
        NodeRow { role: Some("controller"), address, ..unregistered(voter.id, state) }
    });
    // The leader remembers for a while those that have stopped.
    let observers = quorum.observers.iter().filter(|it| voter_state(it, quorum) != State::Offline);
    voters.chain(observers.map(|observer| unregistered(observer.id, State::Observer)))
}

fn unregistered(node: i32, state: State) -> NodeRow {
    NodeRow {
        kind: "node",
        node,
        role: None,
        rack: None,
        address: None,
        version: None,
        state,
        leads: None,
        replicas: 0,
        size_bytes: None,
        free_bytes: None,
    }
}

fn broker_state(fenced: bool, told: Option<&Told>) -> State {
    match told {
        _ if fenced => State::Fenced,
        None => State::Unreachable,
        Some(told) if told.dirs.iter().flatten().any(|dir| dir.error.is_some()) => {
            State::DiskFailed
        }
        Some(told) if told.dirs.iter().flatten().any(is_full) => State::DiskFull,
        Some(told) if told.bucket_failure.is_some() => State::BucketFailed,
        Some(_) => State::Online,
    }
}

pub(super) fn is_full(dir: &LogDir) -> bool {
    dir.usable_bytes.is_some_and(|bytes| bytes < FULL_BYTES)
}

/// Both times are by the leader's clock.
fn voter_state(voter: &QuorumReplica, quorum: &QuorumDescription) -> State {
    let leader = quorum.voters.iter().find(|voter| voter.id == quorum.leader);
    let now = leader.and_then(|leader| leader.last_fetch);
    match (now, voter.last_fetch) {
        _ if voter.id == quorum.leader => State::Online,
        (Some(now), Some(last)) if now - last <= SILENT_MS => State::Online,
        (Some(_), _) => State::Offline,
        // Before Kafka 3.3 the leader does not tell.
        (None, _) => State::Unknown,
    }
}
