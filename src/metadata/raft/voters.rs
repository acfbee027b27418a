//! The voters of the quorum (KIP-853). A set of voters counts from its append on, committed or not,
//! so truncating the log can bring back the previous one.

use std::sync::Arc;

use super::{Address, Endpoints, NodeId};
use klog_base::Offset;
use klog_record::control::{ControlRecord, DirectoryId, Voter};

/// A replica of the metadata log: a node and its log directory. A node with an empty disk has a new
/// directory id and is another replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ReplicaKey {
    pub id: NodeId,
    /// Zero if unknown, as with kraft.version 0.
    pub directory: DirectoryId,
}

impl ReplicaKey {
    /// Whether `other` is this replica. An unknown directory id matches all.
    pub fn matches(&self, other: &ReplicaKey) -> bool {
        self.id == other.id && (self.directory.is_zero() || self.directory == other.directory)
    }
}

/// The address of one listener.
pub(crate) fn address(endpoints: &Endpoints, listener: &str) -> Option<Address> {
    let (_, host, port) = endpoints.iter().find(|(name, ..)| name == listener)?;
    Some(Address { host: host.as_str().into(), port: *port })
}

/// A set of voters, at most one per node id.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct VoterSet(Arc<[Voter]>);

impl VoterSet {
    pub fn new(voters: Vec<Voter>) -> VoterSet {
        VoterSet(voters.into())
    }

    pub fn iter(&self) -> std::slice::Iter<'_, Voter> {
        self.0.iter()
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn find(&self, id: NodeId) -> Option<&Voter> {
        self.iter().find(|voter| voter.id == id)
    }

    pub fn contains(&self, replica: &ReplicaKey) -> bool {
        self.iter().any(|voter| key(voter).matches(replica))
    }

    /// This set with `voter` in place of the one with the same id, or in addition.
    pub fn with(&self, voter: Voter) -> VoterSet {
        let id = voter.id;
        let others = self.iter().filter(|known| known.id != id).cloned();
        VoterSet(others.chain([voter]).collect())
    }

    pub fn without(&self, id: NodeId) -> VoterSet {
        VoterSet(self.iter().filter(|voter| voter.id != id).cloned().collect())
    }
}

pub(crate) fn key(voter: &Voter) -> ReplicaKey {
    ReplicaKey { id: voter.id, directory: voter.directory_id }
}

/// The values that control records of one type had, each with the offset of its record. `None` is a
/// record of the snapshot with which the quorum was formatted, which precedes offset 0.
type Values<T> = Vec<(Option<Offset>, T)>;

/// The voters and the kraft.version that the log contains.
#[derive(Clone, Debug, Default)]
pub struct VoterHistory {
    /// From the configuration. Valid until the log names voters.
    configured: VoterSet,
    voters: Values<VoterSet>,
    kraft_versions: Values<i16>,
}

impl VoterHistory {
    /// `configured` are the voters of `controller.quorum.voters`; none in a dynamic quorum.
    pub fn new(configured: Vec<Voter>) -> VoterHistory {
        VoterHistory { configured: VoterSet::new(configured), ..VoterHistory::default() }
    }

    /// Replaces the voters that count until the log names some.
    pub fn configure(&mut self, configured: Vec<Voter>) {
        self.configured = VoterSet::new(configured);
    }

    /// Notes a control record of the log, or of a snapshot: those count as written at the
    /// snapshot's last offset. Records of other types change nothing.
    pub fn note(&mut self, offset: Option<Offset>, record: &ControlRecord) {
        match record {
            ControlRecord::Voters(voters) => {
                self.voters.push((offset, VoterSet::new(voters.clone())));
            }
            ControlRecord::KraftVersion { version } => self.kraft_versions.push((offset, *version)),
            _ => {}
        }
    }

    /// Forgets the records from `end` on.
    pub(super) fn truncate(&mut self, end: Offset) {
        self.voters.retain(|(offset, _)| *offset < Some(end));
        self.kraft_versions.retain(|(offset, _)| *offset < Some(end));
    }

    /// Replaces the history by the records of a snapshot that ends at `end`.
    pub(super) fn load(&mut self, end: Offset, records: &[ControlRecord]) {
        self.truncate(Offset::ZERO);
        self.voters.clear();
        self.kraft_versions.clear();
        let last = end.get().checked_sub(1).and_then(Offset::from_wire);
        records.iter().for_each(|record| self.note(last, record));
    }

    pub fn latest(&self) -> &VoterSet {
        self.voters.last().map_or(&self.configured, |(_, voters)| voters)
    }

    /// Whether a replica is a voter, or was one in a set whose successor is not committed before
    /// `committed`.
    pub(super) fn may_count(&self, replica: &ReplicaKey, committed: Offset) -> bool {
        let replaced = self.voters.partition_point(|(offset, _)| *offset < Some(committed));
        let possible = &self.voters[replaced.saturating_sub(1)..];
        let was_configured = replaced == 0 && self.configured.contains(replica);
        was_configured || possible.iter().any(|(_, voters)| voters.contains(replica))
    }

    /// The offset of the newest Voters record in the log.
    pub fn latest_offset(&self) -> Option<Offset> {
        self.voters.last().and_then(|(offset, _)| *offset)
    }

    /// 1 if the set of voters can change, else 0.
    pub fn kraft_version(&self) -> i16 {
        self.kraft_versions.last().map_or(0, |(_, version)| *version)
    }

    /// The records that a snapshot with this end has to contain.
    pub fn records_before(&self, end: Offset) -> Vec<ControlRecord> {
        let version = self.kraft_versions.iter().rfind(|(offset, _)| *offset < Some(end));
        let voters = self.voters.iter().rfind(|(offset, _)| *offset < Some(end));
        let version = version.map(|(_, version)| ControlRecord::KraftVersion { version: *version });
        let voters =
            voters.map(|(_, voters)| ControlRecord::Voters(voters.iter().cloned().collect()));
        version.into_iter().chain(voters).collect()
    }
}
