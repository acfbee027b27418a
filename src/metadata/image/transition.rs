//! The next state of a partition: elects a leader, tracks the eligible leaders (KIP-966) and
//! completes reassignments, as Kafka's controller does.

use std::collections::BTreeMap;

use super::features::DIRECTORIES;
use super::image::{ConfigResource, Image, Topic};
use super::min_isr::{MIN_ISR, tracks_elr};
use super::reassignment;
use super::records::topics::{PartitionChangeRecord, PartitionRecord};
use klog_base::{Order as _, Protection, TopicId};

/// There is no leader.
pub(super) const NO_LEADER: i32 = -1;
/// The leader in a [`PartitionChangeRecord`] that does not change it.
const SAME_LEADER: i32 = -2;
/// The leader was elected uncleanly and has not confirmed its log yet.
pub(super) const RECOVERING: i8 = 1;
/// Up to this metadata.version, brokers need a new leader epoch whenever a replica leaves the ISR
/// (KAFKA-15021).
const EPOCH_FOR_SMALLER_ISR: i16 = 11;

pub const UNCLEAN_ELECTIONS: &str = "unclean.leader.election.enable";

/// The value of a topic's config, or that of the whole cluster.
fn config<'a>(image: &'a Image, topic: &Topic, key: &str) -> Option<&'a str> {
    let own = image.configs(&ConfigResource::topic(topic.name.as_str()));
    let default = image.configs(&ConfigResource::broker(""));
    own.and_then(|own| own.get(key)).or_else(|| default?.get(key)).map(|value| value.trim())
}

/// Whether the operator lets a topic lose records in order to stay available.
pub fn allows_unclean(image: &Image, topic: &Topic) -> bool {
    config(image, topic, UNCLEAN_ELECTIONS).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// The kind of an election.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Election {
    /// Keeps the leader while it is in sync.
    Online,
    /// Elects the first replica if it is in sync.
    Preferred,
    /// As `Online`; without an in-sync replica, any live one becomes leader and records may be lost.
    Unclean,
}

/// The configs and features that decide about a topic's partitions.
pub(super) struct Rules<'a> {
    /// Whether a broker may lead.
    pub may_lead: &'a dyn Fn(i32) -> bool,
    min_isr: usize,
    tracks_elr: bool,
    metadata_version: i16,
    pub allows_unclean: bool,
}

impl<'a> Rules<'a> {
    pub(crate) fn of(image: &Image, topic: &Topic, may_lead: &'a dyn Fn(i32) -> bool) -> Rules<'a> {
        Rules {
            may_lead,
            min_isr: config(image, topic, MIN_ISR)
                .and_then(|value| value.parse().ok())
                .unwrap_or(1),
            tracks_elr: tracks_elr(image),
            metadata_version: image.metadata_version(),
            allows_unclean: allows_unclean(image, topic),
        }
    }
}

/// A partition on its way to the next state. Starts with the current one.
#[derive(Clone, Debug)]
pub(super) struct Transition<'a> {
    partition: &'a PartitionRecord,
    pub isr: Vec<i32>,
    pub replicas: Vec<i32>,
    pub adding: Vec<i32>,
    pub removing: Vec<i32>,
    pub recovery_state: i8,
    /// A replica that may have lost records.
    pub lost: Option<i32>,
    pub election: Election,
    /// The log directories of replicas that are known or have changed.
    pub directories: BTreeMap<i32, TopicId>,
}

impl Transition<'_> {
    pub(crate) fn of(partition: &PartitionRecord) -> Transition<'_> {
        let known = partition.replicas.iter().copied().zip(partition.directories.iter().copied());
        Transition {
            partition,
            isr: partition.isr.clone(),
            replicas: partition.replicas.clone(),
            adding: partition.adding_replicas.clone(),
            removing: partition.removing_replicas.clone(),
            recovery_state: partition.leader_recovery_state,
            lost: None,
            election: Election::Online,
            directories: known.collect(),
        }
    }

    /// The record that brings the partition to its next state; `None` if nothing changes.
    /// `default_dir` is the log directory of a new replica.
    pub(crate) fn record(
        mut self,
        rules: &Rules<'_>,
        default_dir: impl Fn(i32) -> TopicId,
    ) -> Option<PartitionChangeRecord> {
        let partition = self.partition;
        let mut record = PartitionChangeRecord {
            topic_id: partition.topic_id,
            partition_id: partition.partition_id,
            ..Default::default()
        };
        reassignment::complete(&mut self);
        let mut elr = self.eligible_leaders(rules);
        let elected = self.elect(rules, &elr);
        if elected.leader != partition.leader {
            record.leader = elected.leader;
            if elr.contains(&elected.leader) {
                elr.retain(|id| *id != elected.leader);
                self.isr = vec![elected.leader];
            }
            if elected.unclean {
                // The other replicas may have records that the new leader lacks.
                self.isr = vec![elected.leader];
                self.recovery_state = RECOVERING;
                elr.clear();
            }
        }
        let lost_replica = |before: &[i32], now: &[i32]| before.iter().any(|id| !now.contains(id));
        let has_new_isr = (rules.tracks_elr || !self.isr.is_empty()) && self.isr != partition.isr;
        let needs_epoch = lost_replica(&partition.replicas, &self.replicas)
            || rules.metadata_version <= EPOCH_FOR_SMALLER_ISR
                && has_new_isr
                && lost_replica(&partition.isr, &self.isr);
        if record.leader == SAME_LEADER && needs_epoch {
            record.leader = partition.leader;
        }
        let changed = |now: &[i32], before: &[i32]| (now != before).then(|| now.to_vec());
        let known_elr = partition.eligible_leader_replicas.as_deref().unwrap_or_default();
        record.eligible_leader_replicas = changed(&elr, known_elr);
        record.isr = changed(&self.isr, &partition.isr).filter(|_| has_new_isr);
        record.last_known_elr = self.last_leader(record.leader, rules);
        record.replicas = changed(&self.replicas, &partition.replicas);
        record.adding_replicas = changed(&self.adding, &partition.adding_replicas);
        record.removing_replicas = changed(&self.removing, &partition.removing_replicas);
        if self.recovery_state != partition.leader_recovery_state {
            record.leader_recovery_state = self.recovery_state;
        }
        let dir = |id: &i32| self.directories.get(id).copied().unwrap_or_else(|| default_dir(*id));
        let directories: Vec<TopicId> = self.replicas.iter().map(dir).collect();
        let has_directories = rules.metadata_version >= DIRECTORIES;
        record.directories =
            (has_directories && directories != partition.directories).then_some(directories);
        let nothing = PartitionChangeRecord {
            topic_id: partition.topic_id,
            partition_id: partition.partition_id,
            ..Default::default()
        };
        (record != nothing).then_some(record)
    }

    /// The replicas outside the ISR that have all committed records. While the ISR is below
    /// min.insync.replicas, nothing is committed, so the replicas that left it have them all.
    fn eligible_leaders(&self, rules: &Rules<'_>) -> Vec<i32> {
        if !rules.tracks_elr || self.isr.len() >= rules.min_isr.min(self.replicas.len()) {
            return Vec::new();
        }
        let known = self.partition.eligible_leader_replicas.iter().flatten();
        let candidates = known.chain(&self.partition.isr).copied();
        // A replica that was moved away has deleted its log.
        let is_eligible = |id: &i32| {
            !self.isr.contains(id) && self.lost != Some(*id) && self.replicas.contains(id)
        };
        let mut eligible: Vec<i32> = candidates.filter(is_eligible).collect();
        eligible.order();
        eligible.dedup();
        eligible
    }

    fn elect(&self, rules: &Rules<'_>, elr: &[i32]) -> Elected {
        let clean = |leader| Elected { leader, unclean: false };
        let is_valid = |id: &i32| {
            let has_all = self.isr.contains(id) || self.isr.is_empty() && elr.contains(id);
            (has_all || Protection::Elections.is_off()) && (rules.may_lead)(*id)
        };
        let (current, preferred) = (self.partition.leader, self.replicas.first());
        if self.election == Election::Preferred
            && let Some(preferred) = preferred.filter(|id| is_valid(id))
        {
            return clean(*preferred);
        }
        if is_valid(&current) {
            return clean(current);
        }
        if let Some(leader) = self.replicas.iter().find(|id| is_valid(id)) {
            return clean(*leader);
        }
        let is_live = |id: &&i32| (rules.may_lead)(**id);
        // The last leader had all committed records, unless it lost them since.
        let last = match self.partition.last_known_elr.as_deref() {
            Some([last]) if rules.tracks_elr && self.isr.is_empty() && elr.is_empty() => Some(last),
            _ => None,
        };
        let anyone = self.replicas.iter().find(is_live);
        let anyone = anyone.filter(|_| self.election == Election::Unclean);
        match last.filter(is_live).or(anyone) {
            Some(leader) => Elected { leader: *leader, unclean: true },
            None => clean(NO_LEADER),
        }
    }

    /// Remembers the last leader while the partition has none.
    fn last_leader(&self, leader: i32, rules: &Rules<'_>) -> Option<Vec<i32>> {
        let is_known =
            self.partition.last_known_elr.as_ref().is_some_and(|known| !known.is_empty());
        match leader {
            _ if !rules.tracks_elr => None,
            NO_LEADER if !is_known && self.partition.leader >= 0 => {
                Some(vec![self.partition.leader])
            }
            0.. if is_known => Some(Vec::new()),
            _ => None,
        }
    }
}

/// The outcome of an election.
struct Elected {
    leader: i32,
    /// Whether the leader may lack committed records.
    unclean: bool,
}
