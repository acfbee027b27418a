//! Decides whether a controller without metadata founds a cluster or joins one. klog has no format
//! step, so an empty directory may be a new node or one that has lost its disk.
//!
//! - Beside other controllers, the node joins as soon as one of them belongs to a cluster. It founds
//!   one only when all of them say that they are empty, and agree on the first one.
//! - Without any, it listens first: the nodes of a cluster keep calling a controller that they miss.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout_at};

use super::identity_error::IdentityError;
use super::lobby::{Called, Lobby};
use super::node_id;
use super::quorum_membership::QuorumMembership;
use super::waiting::Waiting;
use klog_base::{Protection, TopicId, host_port, millis};
use klog_config::{BrokerConfig, Listener as Address};
use klog_connections::SaslListeners;
use klog_log::file_names::{BOOTSTRAP_CHECKPOINT, RECOVERY_POINT_CHECKPOINT};
use klog_log::{MetaPropertiesFile, partition_of, read_meta_properties};
use klog_net::{Listener, is_local_host};
use klog_os::Os;
use klog_quorum::{
    Arrival, Heard, NodeFacts, Surveyed, has_no_metadata, is_rejoining, metadata_partition, survey,
};

/// The pause between two questions to the other controllers grows by the first value, up to the second.
pub(super) const PAUSES: (Duration, Duration) =
    (Duration::from_millis(20), Duration::from_millis(500));
/// A quorum that has a majority elects a leader within so many of its fetch timeouts.
const ELECTION: u32 = 5;

/// The directories of a controller without metadata.
struct Blank {
    /// From `meta.properties`.
    cluster_id: Option<String>,
    has_partitions: bool,
    /// An earlier start has decided to join.
    is_rejoining: bool,
}

impl Blank {
    /// `None` if the directory has metadata or was formatted, or if opening it will report an error.
    fn find(config: &BrokerConfig, os: &Os, has_others: bool) -> Option<Blank> {
        let (disk, home) = (&*os.disk, config.metadata_dir());
        has_no_metadata(disk, home).then_some(())?;
        let mut cluster_id = None;
        let mut has_partitions = false;
        for dir in config.log_dirs.iter().map(PathBuf::as_path).chain([home]) {
            match read_meta_properties(disk, dir) {
                Ok(MetaPropertiesFile::Read(found)) => cluster_id = Some(found.cluster_id),
                // The metadata of the first node come from ZooKeeper.
                Ok(MetaPropertiesFile::ZooKeeper(_)) if !has_others => return None,
                _ => {}
            }
            let names = disk.list(dir).unwrap_or_default();
            let mut partitions = names.iter().filter_map(|entry| partition_of(&entry.name));
            has_partitions |= partitions.any(|partition| partition != metadata_partition());
        }
        let names = disk.list(home).unwrap_or_default();
        let has = |name: &str| names.iter().any(|entry| entry.name == name);
        let was_removed = has(RECOVERY_POINT_CHECKPOINT) && !has(&metadata_partition().to_string());
        let is_formatted = cluster_id.is_some() && has(BOOTSTRAP_CHECKPOINT) && !was_removed;
        let is_rejoining = is_rejoining(disk, home);
        (is_rejoining || !is_formatted).then_some(Blank {
            cluster_id,
            has_partitions,
            is_rejoining,
        })
    }

    fn says(&self) -> Heard {
        match &self.cluster_id {
            Some(id) if self.is_rejoining => Heard::Member(id.clone()),
            _ if self.has_partitions => Heard::Nothing(String::new()),
            id => Heard::Empty(id.clone()),
        }
    }
}

/// The part of a node in the founding of a cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Part {
    /// The node draws the cluster's id.
    First,
    /// The node takes the id from the first founder.
    Founder,
    /// The node joins once the cluster is there.
    None,
}

impl QuorumMembership {
    /// Finds out how this node comes to its quorum, and the id of the cluster, if others tell it.
    /// Changes no file.
    ///
    /// # Errors
    /// The node would found a second cluster beside one that exists.
    pub(crate) async fn arrive(
        &mut self,
        config: &BrokerConfig,
        os: &Os,
        listeners: (&[Arc<Listener>], &SaslListeners),
        waiting: &Waiting,
    ) -> Result<(), IdentityError> {
        if self.endpoint.is_none() && config.quorum.servers.is_empty() {
            return Ok(());
        }
        let Some(blank) = Blank::find(config, os, self.has_others()) else { return Ok(()) };
        if self.endpoint.is_none() {
            return require_no_other(config).await;
        }
        let timeout = millis(config.quorum.fetch_ms);
        let trusts_leaders_at = Instant::now() + outdated_leader_wait(config);
        let mut lobby = Lobby::open(config, os, listeners, blank.says(), waiting_facts(config));
        let (arrival, cluster_id) = match self.has_others() {
            true => self.ask_others(config, &blank, waiting).await,
            false if Protection::Listening.is_off() || is_declared_new(config) => {
                (Arrival::Founds, None)
            }
            false => self.listen(config, &mut lobby, timeout, waiting).await?,
        };
        let is_voter = config.quorum.voters.iter().any(|(id, ..)| *id == config.node_id);
        if arrival == Arrival::Rejoins && (is_voter || blank.cluster_id.is_some()) {
            sleep_until(trusts_leaders_at).await;
        }
        waiting.end();
        self.arrival = arrival;
        let draws = arrival == Arrival::Founds && self.has_others();
        self.cluster_id = cluster_id.or_else(|| draws.then(|| new_cluster_id(config, os)));
        Ok(())
    }

    async fn ask_others(
        &mut self,
        config: &BrokerConfig,
        blank: &Blank,
        waiting: &Waiting,
    ) -> (Arrival, Option<String>) {
        if blank.is_rejoining && blank.cluster_id.is_some() {
            return (Arrival::Rejoins, blank.cluster_id.clone());
        }
        let voters = || config.quorum.voters.iter().map(|(id, ..)| *id);
        let part = match voters().min() {
            Some(lowest) if lowest == config.node_id => Part::First,
            Some(_) if voters().any(|id| id == config.node_id) => Part::Founder,
            None if self.is_listed_first && config.quorum.auto_join => Part::First,
            _ => Part::None,
        };
        let what = match part {
            Part::None => "this node has no metadata, and waits for a controller of its cluster",
            Part::First | Part::Founder => {
                "this node has no metadata, and waits until one controller has them or all are empty"
            }
        };
        let (others, mut pause) = (self.addresses(), Duration::ZERO);
        loop {
            let answers = survey(&others, &self.connection).await;
            let heard: Vec<&Heard> = answers.iter().map(|answer| &answer.heard).collect();
            let decided = decide(part, blank.cluster_id.as_deref(), &heard);
            let joins = decided.as_ref().is_some_and(|(arrival, _)| *arrival == Arrival::Rejoins);
            let conflict = match joins {
                true => None,
                false => disagreement(&waiting_facts(config), &answers).await,
            };
            match (decided, conflict) {
                (_, Some(conflict)) => waiting.note_error(&conflict),
                (Some(decided), None) => {
                    if joins && config.quorum.has_id_by_place && blank.cluster_id.is_none() {
                        self.node_id = node_id::choose(config, self, &answers).await;
                    }
                    return decided;
                }
                (None, None) => waiting.note(what, &answers, blank.cluster_id.as_deref()),
            }
            pause = (pause + PAUSES.0).min(PAUSES.1);
            sleep(pause).await;
        }
    }

    /// A leader calls a silent voter twice in a fetch `timeout`, and other nodes more often.
    async fn listen(
        &mut self,
        config: &BrokerConfig,
        lobby: &mut Lobby,
        timeout: Duration,
        waiting: &Waiting,
    ) -> Result<(Arrival, Option<String>), IdentityError> {
        let (mut until, mut first) = (Instant::now() + timeout * 5 / 4, None);
        while let Ok(Some(called)) = timeout_at(until, lobby.calls.recv()).await {
            if let Some(leader) = called.leader {
                tracing::warn!(
                    "this node has no metadata, but is a controller of cluster {}: joining it again",
                    called.cluster_id
                );
                self.rejoin_at(leader);
                return Ok((Arrival::Rejoins, Some(called.cluster_id)));
            }
            if first.is_none() {
                let what = format!("waiting for the active controller of {}", called.cluster_id);
                waiting.note(&what, &[], None);
                (until, first) = (Instant::now() + timeout * ELECTION, Some(called));
            }
        }
        match first {
            None => Ok((Arrival::Founds, None)),
            Some(Called { by, cluster_id, .. }) => {
                Err(IdentityError::Called { folder: config.metadata_dir().into(), by, cluster_id })
            }
        }
    }
}

/// A leader gives up after this time without a majority. A voter with an empty or restored disk
/// waits so long: with its earlier disk, it may have helped to replace a leader that does not know
/// it yet. That leader's log is outdated, and must not pass for the quorum's.
pub(super) fn outdated_leader_wait(config: &BrokerConfig) -> Duration {
    millis(config.quorum.fetch_ms) * 3 / 2
}

/// The id for a cluster that this node founds.
pub(super) fn new_cluster_id(config: &BrokerConfig, os: &Os) -> String {
    config.quorum.new_cluster_id.clone().unwrap_or_else(|| TopicId(os.random_id()).to_string())
}

/// For the only static voter, a given cluster id counts as Kafka's format step: no other controller
/// can have the metadata. A dedicated controller still listens for the brokers of an earlier disk.
fn is_declared_new(config: &BrokerConfig) -> bool {
    let is_broker = !config.listeners.is_empty();
    config.quorum.new_cluster_id.is_some() && config.quorum.voters.len() == 1 && is_broker
}

/// A node's description of itself while it waits for others.
pub(super) fn waiting_facts(config: &BrokerConfig) -> NodeFacts {
    let servers = config.quorum.servers.iter().map(|(host, port)| host_port(host, port));
    NodeFacts {
        node: config.node_id,
        waits: true,
        servers: servers.collect(),
        ..Default::default()
    }
}

/// The reason why these empty controllers could found several clusters, or one with an id twice.
async fn disagreement(own: &NodeFacts, answers: &[Surveyed]) -> Option<String> {
    if Protection::Founding.is_off() {
        return None;
    }
    let mut seen = vec![("this node", own)];
    for answer in answers.iter().filter(|answer| matches!(answer.heard, Heard::Empty(_))) {
        let Some(facts) = answer.facts.as_ref().filter(|facts| facts.waits) else { continue };
        let twin = seen.iter().find(|(_, other)| other.node == facts.node);
        let (whose, other) = match (twin, own.servers.first().zip(facts.servers.first())) {
            (Some(twin), _) => *twin,
            (None, Some((one, other))) if !is_same_server(one, other).await => seen[0],
            (None, _) => {
                seen.push((&answer.address, facts));
                continue;
            }
        };
        let describe = |it: &NodeFacts| format!("node {} of [{}]", it.node, it.servers.join(", "));
        return Some(format!(
            "no cluster is founded, because the nodes differ in their lists or share an id: {whose} is {}, and {} is {}. Give all nodes the same --peers, in the same order",
            describe(other),
            answer.address,
            describe(facts)
        ));
    }
    None
}

/// Two lists may have the name and the address of one server.
async fn is_same_server(one: &str, other: &str) -> bool {
    let resolve = async |server| klog_os::resolve_address(server).await.unwrap_or_default();
    one == other || {
        let (one, other) = (resolve(one).await, resolve(other).await);
        one.iter().any(|address| other.contains(address))
    }
}

/// Decides on the answers of all other controllers; `None`: ask again. `own` is the cluster id in this
/// node's directory.
fn decide(part: Part, own: Option<&str>, heard: &[&Heard]) -> Option<(Arrival, Option<String>)> {
    let members = heard.iter().filter(|heard| matches!(heard, Heard::Member(_)));
    let mut clusters = members.filter_map(|member| member.cluster_id());
    if let Some(id) = clusters.next() {
        // Between two clusters, the operator has to choose.
        return clusters.all(|other| other == id).then(|| (Arrival::Rejoins, Some(id.to_owned())));
    }
    let are_all_empty = heard.iter().all(|heard| matches!(heard, Heard::Empty(_)));
    if part == Part::None || !are_all_empty && !Protection::Founding.is_off() {
        return None;
    }
    let agreed = heard.iter().find_map(|heard| heard.cluster_id()).or(own);
    (agreed.is_some() || part == Part::First).then(|| (Arrival::Founds, agreed.map(str::to_owned)))
}

/// Kafka's file for a single node names the node's own listener as the only bootstrap server.
async fn require_no_other(config: &BrokerConfig) -> Result<(), IdentityError> {
    let own_ports = &config.quorum.closed_ports;
    for (host, port) in &config.quorum.servers {
        if !own_ports.is_empty() && !own_ports.contains(port)
            || is_local_host(host).await == Some(false)
        {
            return Err(IdentityError::NoListener(Address::plaintext(host, *port).address()));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decided(part: Part, heard: &[Heard]) -> Option<(Arrival, Option<String>)> {
        decide(part, None, &heard.iter().collect::<Vec<_>>())
    }

    #[test]
    fn cluster_is_founded_only_when_all_are_empty() {
        let (empty, silent) = (Heard::Empty(None), Heard::Nothing("refused".into()));
        assert_eq!(decided(Part::First, &[empty.clone(), silent]), None);
        let all = [empty.clone(), empty.clone()];
        assert_eq!(decided(Part::First, &all), Some((Arrival::Founds, None)));
        assert_eq!(decided(Part::Founder, &all), None, "the first one draws the id");
        let drawn = [Heard::Empty(Some("id".into())), empty];
        assert_eq!(decided(Part::Founder, &drawn), Some((Arrival::Founds, Some("id".into()))));
        assert_eq!(decided(Part::None, &drawn), None);
    }

    #[test]
    fn one_member_is_enough_to_join_its_cluster() {
        let member = |id: &str| Heard::Member(id.into());
        let joined = decided(Part::First, &[Heard::Empty(None), member("id")]);
        assert_eq!(joined, Some((Arrival::Rejoins, Some("id".into()))));
        assert_eq!(decided(Part::First, &[member("id"), member("other")]), None);
    }
}
