//! This node's place in the quorum.

use std::collections::BTreeSet;

use klog_base::{BrokerId, TopicId};
use klog_config::QuorumConfig;
use klog_net::ConnectionSettings;
use klog_raft::{self as raft, Address, Endpoints, KRAFT_VERSIONS, QuorumIdentity};
use klog_record::control::Voter;

/// The time between the elections that two voters begin after the leader's process has ended. It has to
/// be longer than an election.
const UNREACHABLE_WAIT_MS: i64 = 50;
const FETCH_MAX_WAIT_MS: i64 = 500;
const FETCH_MAX_BYTES: i32 = 1 << 20;

/// How a controller comes to its quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Arrival {
    /// With a metadata log, or with a directory that was formatted for this quorum.
    #[default]
    Returns,
    /// The node begins a new cluster, alone or with the fixed voters.
    Founds,
    /// With an empty log, and the quorum has records.
    Rejoins,
}

#[derive(Clone, Debug)]
pub struct QuorumSettings {
    pub node: BrokerId,
    /// The id of the log directory with the metadata log.
    pub directory_id: TopicId,
    pub cluster_id: String,
    /// The listeners on which other nodes reach this one, the quorum's first. Without any, the node
    /// stays alone.
    pub endpoints: Endpoints,
    pub config: QuorumConfig,
    /// The addresses of other controllers.
    pub others: Vec<(String, u16)>,
    /// Bytes of log between two snapshots.
    pub snapshot_bytes: u64,
    pub connection: ConnectionSettings,
    /// `min.insync.replicas`.
    pub min_isr: i32,
    pub arrival: Arrival,
    /// Whether to probe the machine of a silent leader. A configured fetch timeout wins.
    pub probes_machines: bool,
    /// See [`super::ControllerStore::admit`].
    pub awaits_admission: bool,
}

impl QuorumSettings {
    /// A node that is alone.
    pub fn alone(node: BrokerId, directory_id: TopicId, snapshot_bytes: u64) -> QuorumSettings {
        QuorumSettings {
            node,
            directory_id,
            cluster_id: String::new(),
            endpoints: Vec::new(),
            config: QuorumConfig::default(),
            probes_machines: false,
            awaits_admission: false,
            others: Vec::new(),
            snapshot_bytes,
            connection: ConnectionSettings::default(),
            min_isr: 1,
            arrival: Arrival::Returns,
        }
    }

    pub fn serves_others(&self) -> bool {
        !self.endpoints.is_empty()
    }

    /// The name of the listener on which the controllers reach each other.
    fn listener(&self) -> String {
        self.endpoints.first().map_or_else(String::new, |(name, ..)| name.clone())
    }

    pub fn identity(&self) -> QuorumIdentity {
        QuorumIdentity { cluster_id: self.cluster_id.as_str().into(), listener: self.listener() }
    }

    /// This node, as a voter.
    pub fn own_voter(&self) -> Voter {
        Voter {
            id: self.node.get(),
            directory_id: self.directory_id,
            endpoints: self.endpoints.clone(),
            kraft_versions: KRAFT_VERSIONS,
        }
    }

    /// The voters until the log names some. `known` are those that the directory remembers: the
    /// configuration may give them other addresses, but not name other nodes.
    ///
    /// Returns `None` if the configuration contradicts the directory.
    pub fn fixed_voters(&self, known: Option<&[i32]>) -> Option<Vec<Voter>> {
        let (own, named) = (self.node.get(), &self.config.voters);
        let is_alone = self.others.is_empty() || self.arrival == Arrival::Founds;
        let voter = |(id, host, port): &(i32, String, u16)| match *id == self.node.get() {
            true => self.own_voter(),
            false => Voter {
                id: *id,
                directory_id: TopicId::ZERO,
                endpoints: vec![(self.listener(), host.clone(), *port)],
                kraft_versions: KRAFT_VERSIONS,
            },
        };
        if !named.is_empty() {
            let ids: BTreeSet<i32> = named.iter().map(|(id, ..)| *id).collect();
            let is_same =
                |known: &[i32]| known.is_empty() || ids == known.iter().copied().collect();
            return known.is_none_or(is_same).then(|| named.iter().map(voter).collect());
        }
        match known {
            None if is_alone => Some(vec![self.own_voter()]),
            Some([only]) if *only == own => Some(vec![self.own_voter()]),
            // An observer asks the other controllers for the leader.
            None => Some(Vec::new()),
            Some(known) => (!known.contains(&own) && !is_alone).then(Vec::new),
        }
    }

    pub fn raft(&self, own: Voter) -> raft::Settings {
        let address =
            |(host, port): &(String, u16)| Address { host: host.as_str().into(), port: *port };
        raft::Settings {
            own,
            listener: self.listener(),
            bootstrap_servers: self.others.iter().map(address).collect(),
            auto_join: self.config.auto_join,
            joins_in_pairs: self.config.joins_in_pairs,
            awaits_admission: self.awaits_admission,
            election_timeout_ms: self.config.election_ms.max(1),
            election_backoff_max_ms: self.config.election_backoff_ms,
            fetch_timeout_ms: self.config.fetch_ms,
            request_timeout_ms: self.config.request_ms,
            retry_backoff_ms: self.config.retry_backoff_ms,
            unreachable_wait_ms: UNREACHABLE_WAIT_MS,
            fetch_max_wait_ms: FETCH_MAX_WAIT_MS,
            fetch_max_bytes: FETCH_MAX_BYTES,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The voters of node 1, whose file names `voters` and the addresses of `others` controllers.
    fn voters(voters: &[i32], others: usize, known: Option<&[i32]>) -> Option<Vec<i32>> {
        let mut settings = QuorumSettings::alone(BrokerId::new(1), TopicId::ZERO, 0);
        settings.config.voters = voters.iter().map(|id| (*id, "host".into(), 1)).collect();
        settings.others = vec![("host".into(), 1); others];
        Some(settings.fixed_voters(known)?.iter().map(|voter| voter.id).collect())
    }

    #[test]
    fn file_cannot_name_other_voters_than_the_directory() {
        assert_eq!(voters(&[1, 2, 3], 2, Some(&[3, 1, 2])), Some(vec![1, 2, 3]));
        assert_eq!(voters(&[1, 2, 3], 2, Some(&[1])), None, "a single node grows");
        assert_eq!(voters(&[1], 0, Some(&[1, 2, 3])), None);
    }

    #[test]
    fn node_is_its_own_quorum_only_if_it_never_had_another() {
        assert_eq!(voters(&[], 0, None), Some(vec![1]));
        assert_eq!(voters(&[], 2, Some(&[1])), Some(vec![1]));
        assert_eq!(voters(&[], 2, Some(&[1, 2, 3])), None, "the line with the voters is gone");
        assert_eq!(voters(&[], 2, Some(&[2, 3, 4])), Some(vec![]), "an observer");
        assert_eq!(voters(&[], 0, Some(&[2, 3, 4])), None);
    }
}
