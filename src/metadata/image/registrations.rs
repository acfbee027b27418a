//! Brokers come, stop and go: registers, fences and removes them, and changes the partitions that
//! have replicas there.

use super::command::{Refused, refuse};
use super::features::DIRECTORIES;
use super::image::{Image, Topic};
use super::records::nodes::{
    BrokerRegistrationChangeRecord, RegisterBrokerRecord, UnregisterBrokerRecord,
};
use super::records::topics::{PartitionChangeRecord, PartitionRecord};
use super::transition::{Election, Rules, Transition};
use super::{METADATA_VERSION_FEATURE, MetadataRecord};
use klog_base::{ErrorCode, Protection, TopicId};

/// A log directory that no replica can have. Kafka reserves the first ids for such meanings.
const fn reserved(number: u8) -> TopicId {
    let mut id = [0; 16];
    id[15] = number;
    TopicId(id)
}

/// The replica's directory is not known yet: its broker will choose one.
pub(super) const UNASSIGNED: TopicId = reserved(1);
pub(super) const LOST: TopicId = reserved(2);
const RESERVED_IDS: u8 = 100;

/// A broker asks to join the cluster.
#[derive(Clone, Debug)]
pub struct Joining {
    /// The record to write. Its broker epoch is the end of the metadata log; a process that is
    /// registered already keeps its own.
    pub broker: RegisterBrokerRecord,
    /// The broker epoch of the process that last stopped cleanly with this data; -1 after a crash.
    pub previous_epoch: i64,
    /// Whether the registered process has sent a heartbeat lately.
    pub has_session: bool,
    /// The broker has no id yet, and gets the next free one, which is at least this.
    pub least_free_id: Option<i32>,
    /// The controller's own broker is the only one. No other can have taken its partitions over, so
    /// it leads them at once, and a start costs no record per partition.
    pub is_only_broker: bool,
}

impl Joining {
    /// The registration of the only broker of a cluster.
    pub fn alone(broker: RegisterBrokerRecord) -> Joining {
        Joining {
            broker,
            previous_epoch: -1,
            has_session: false,
            least_free_id: None,
            is_only_broker: true,
        }
    }
}

/// A change of a registered broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum BrokerChange {
    /// The broker was not heard of, or has stopped: it leads no partition from now on.
    Fence,
    /// The broker may lead partitions.
    Unfence,
    /// The broker hands over its leaders, and stops.
    BeginShutdown,
    /// The last broker has stopped. With no other to take over, its partitions stay as they are.
    StopAsLast,
    /// These log directories of the broker have failed.
    LoseDirs(Vec<TopicId>),
    /// These log directories get no new replicas, and only these.
    Cordon(Vec<TopicId>),
}

/// The epoch that a broker's directories prove. A process that began to stop in order has left a mark
/// of that, so directories that look like those of a killed one may be a snapshot from before.
pub fn proven_epoch(image: &Image, id: i32, claimed: i64, was_killed: bool) -> i64 {
    let has_stopped = image.broker(id).is_some_and(|known| known.in_controlled_shutdown);
    if was_killed && has_stopped { -1 } else { claimed }
}

/// Registers a broker, fenced unless it is the only one. Returns its broker epoch.
///
/// # Errors
/// DUPLICATE_BROKER_REGISTRATION while another process with this id is alive; UNSUPPORTED_VERSION if
/// the cluster uses a feature level that the broker lacks; INVALID_REGISTRATION.
pub(super) fn join(
    image: &Image,
    joining: &Joining,
) -> Result<(i64, Vec<MetadataRecord>), Refused> {
    let mut broker = joining.broker.clone();
    if joining.is_only_broker {
        let (epoch, elections) = (broker.broker_epoch, take_leadership(image, broker.broker_id));
        broker.fenced = false;
        return Ok((epoch, [vec![broker.into()], elections].concat()));
    }
    if let Some(least) = joining.least_free_id {
        let highest = image.brokers().map(|other| other.broker_id).max().unwrap_or(0);
        broker.broker_id = least.max(highest.saturating_add(1));
    }
    let known = image.broker(broker.broker_id);
    if joining.has_session && known.is_some_and(|it| it.incarnation_id != broker.incarnation_id) {
        let message = format!("another broker with node id {} is running", broker.broker_id);
        return refuse(ErrorCode::DuplicateBrokerRegistration, message);
    }
    check_features(image, &broker)?;
    check_dirs(image, &broker)?;
    let mut records = Vec::new();
    match known.filter(|it| it.incarnation_id == broker.incarnation_id) {
        // One process has one epoch (KAFKA-16952).
        Some(same) => {
            broker.broker_epoch = same.broker_epoch;
            broker.fenced = same.fenced;
            broker.in_controlled_shutdown = same.in_controlled_shutdown;
        }
        None => {
            broker.fenced = true;
            if let Some(known) = known {
                let id = known.broker_id;
                let is_whole =
                    joining.previous_epoch == known.broker_epoch || Protection::Restarts.is_off();
                let lost = (!is_whole).then_some(id);
                let change = Change { removed: Some(id), lost, ..Change::default() };
                records = change_partitions(image, &change, |partition| has(partition, id));
            }
        }
    }
    let epoch = broker.broker_epoch;
    records.push(broker.into());
    Ok((epoch, records))
}

/// Elects a broker as leader of all partitions that have no other replica. A Kafka that was stopped
/// leaves them without a leader.
pub(super) fn take_leadership(image: &Image, broker: i32) -> Vec<MetadataRecord> {
    let needs_election = |partition: &&PartitionRecord| {
        partition.replicas == [broker] && (partition.leader != broker || partition.isr != [broker])
    };
    let elect = |partition: &PartitionRecord| {
        let forget = |elr: &Option<Vec<i32>>| elr.as_ref().map(|_| Vec::new());
        PartitionChangeRecord {
            partition_id: partition.partition_id,
            topic_id: partition.topic_id,
            leader: broker,
            isr: (partition.isr != [broker]).then(|| vec![broker]),
            eligible_leader_replicas: forget(&partition.eligible_leader_replicas),
            last_known_elr: forget(&partition.last_known_elr),
            ..Default::default()
        }
        .into()
    };
    let partitions = image.topics().flat_map(|topic| &topic.partitions);
    partitions.filter(needs_election).map(elect).collect()
}

fn check_features(image: &Image, broker: &RegisterBrokerRecord) -> Result<(), Refused> {
    for (name, level) in image.features() {
        let claimed = broker.features.iter().find(|feature| *feature.name == **name);
        let (min, max) =
            claimed.map_or((0, 0), |it| (it.min_supported_version, it.max_supported_version));
        if !(min..=max).contains(level) {
            let message = format!(
                "the cluster uses {name} {level}, and broker {} supports {min} to {max}",
                broker.broker_id
            );
            return refuse(ErrorCode::UnsupportedVersion, message);
        }
    }
    let is_claimed = |name: &str| broker.features.iter().any(|feature| *feature.name == *name);
    match is_claimed(METADATA_VERSION_FEATURE) {
        true => Ok(()),
        false => refuse(ErrorCode::UnsupportedVersion, "the broker names no metadata.version"),
    }
}

fn check_dirs(image: &Image, broker: &RegisterBrokerRecord) -> Result<(), Refused> {
    let invalid = |message: String| refuse(ErrorCode::InvalidRegistration, message);
    if image.metadata_version() >= DIRECTORIES && broker.log_dirs.is_empty() {
        return invalid("the broker names no log directory".into());
    }
    for (at, dir) in broker.log_dirs.iter().enumerate() {
        if *dir < reserved(RESERVED_IDS) {
            return invalid(format!("log directory id {dir} is reserved"));
        }
        if broker.log_dirs[..at].contains(dir) {
            return invalid(format!("two log directories have the id {dir}"));
        }
        let has_it = |it: &&RegisterBrokerRecord| {
            it.broker_id != broker.broker_id && it.log_dirs.contains(dir)
        };
        if let Some(other) = image.brokers().find(has_it) {
            let message = format!(
                "log directory {dir} belongs to broker {}: was it copied from there?",
                other.broker_id
            );
            return invalid(message);
        }
    }
    Ok(())
}

/// Changes a registered broker, and the partitions that have replicas there.
///
/// # Errors
/// BROKER_ID_NOT_REGISTERED; STALE_BROKER_EPOCH if the broker has registered again since.
pub(super) fn change(
    image: &Image,
    (id, epoch): (i32, i64),
    change: &BrokerChange,
) -> Result<Vec<MetadataRecord>, Refused> {
    let broker = registered(image, id, epoch)?;
    let mut registration =
        BrokerRegistrationChangeRecord { broker_id: id, broker_epoch: epoch, ..Default::default() };
    let without = Change { removed: Some(id), ..Change::default() };
    let is_in_sync = |partition: &PartitionRecord| partition.isr.contains(&id);
    // A removal from the ISR comes before the registration's change, an election after it.
    let partitions = match change {
        BrokerChange::Fence | BrokerChange::StopAsLast if broker.fenced => return Ok(Vec::new()),
        BrokerChange::StopAsLast => {
            (registration.fenced, registration.in_controlled_shutdown) = (1, 1);
            Vec::new()
        }
        BrokerChange::Fence => {
            registration.fenced = 1;
            change_partitions(image, &without, is_in_sync)
        }
        BrokerChange::Unfence => {
            registration.fenced = -1;
            let added = Change { added: Some(id), ..Change::default() };
            let mut records = vec![registration.into()];
            records.extend(change_partitions(image, &added, |partition| partition.leader < 0));
            return Ok(records);
        }
        BrokerChange::BeginShutdown if broker.in_controlled_shutdown => return Ok(Vec::new()),
        BrokerChange::BeginShutdown => {
            registration.in_controlled_shutdown = 1;
            let mut records = vec![registration.into()];
            records.extend(change_partitions(image, &without, is_in_sync));
            return Ok(records);
        }
        BrokerChange::LoseDirs(failed) => {
            let is_failed = |dir: &TopicId| failed.contains(dir);
            if !broker.log_dirs.iter().any(is_failed) {
                return Ok(Vec::new());
            }
            registration.log_dirs =
                broker.log_dirs.iter().copied().filter(|dir| !is_failed(dir)).collect();
            change_partitions(image, &without, |partition| {
                is_in_sync(partition) && directory(partition, id).is_some_and(|dir| is_failed(&dir))
            })
        }
        BrokerChange::Cordon(dirs) => {
            if broker.cordoned_log_dirs.as_deref().unwrap_or_default() == *dirs {
                return Ok(Vec::new());
            }
            registration.cordoned_log_dirs = Some(dirs.clone());
            Vec::new()
        }
    };
    Ok([partitions, vec![registration.into()]].concat())
}

/// Removes a broker from the cluster, also while it is running.
///
/// # Errors
/// BROKER_ID_NOT_REGISTERED
pub(super) fn unregister(image: &Image, id: i32) -> Result<Vec<MetadataRecord>, Refused> {
    let Some(broker) = image.broker(id) else { return refuse_unregistered(id) };
    let change = Change { removed: Some(id), lost: Some(id), ..Change::default() };
    let mut records = change_partitions(image, &change, |partition| has(partition, id));
    let record = UnregisterBrokerRecord {
        broker_id: id,
        broker_epoch: broker.broker_epoch,
        ..Default::default()
    };
    records.push(record.into());
    Ok(records)
}

/// The registration of a running broker.
///
/// # Errors
/// BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH
pub(super) fn registered(
    image: &Image,
    id: i32,
    epoch: i64,
) -> Result<&RegisterBrokerRecord, Refused> {
    match image.broker(id) {
        None => refuse_unregistered(id),
        Some(broker) if broker.broker_epoch != epoch => refuse(
            ErrorCode::StaleBrokerEpoch,
            format!("broker {id} has epoch {}, not {epoch}", broker.broker_epoch),
        ),
        Some(broker) => Ok(broker),
    }
}

fn refuse_unregistered<T>(id: i32) -> Result<T, Refused> {
    refuse(ErrorCode::BrokerIdNotRegistered, format!("broker {id} is not registered"))
}

/// A broker's effect on partitions.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Change {
    /// Leaves the in-sync replicas, and cannot lead.
    pub removed: Option<i32>,
    /// May have lost records.
    pub lost: Option<i32>,
    /// Can lead from now on.
    pub added: Option<i32>,
}

/// The changes of all partitions that `concerns` picks.
pub(super) fn change_partitions(
    image: &Image,
    change: &Change,
    concerns: impl Fn(&PartitionRecord) -> bool,
) -> Vec<MetadataRecord> {
    let mut records = Vec::new();
    for topic in image.topics() {
        for partition in topic.partitions.iter().filter(|partition| concerns(partition)) {
            records.extend(change_partition(image, topic, partition, change));
        }
    }
    records
}

pub(super) fn change_partition(
    image: &Image,
    topic: &Topic,
    partition: &PartitionRecord,
    change: &Change,
) -> Option<MetadataRecord> {
    let may_lead = |id: i32| {
        let is_live = image.broker(id).is_some_and(is_active) || change.added == Some(id);
        change.removed != Some(id) && is_live && is_dir_online(image, partition, id)
    };
    let rules = Rules::of(image, topic, &may_lead);
    let mut next = Transition::of(partition);
    next.isr.retain(|id| change.removed != Some(*id));
    next.lost = change.lost;
    if rules.allows_unclean {
        next.election = Election::Unclean;
    }
    next.record(&rules, |id| default_dir(image, id)).map(MetadataRecord::from)
}

/// Whether a broker may lead partitions and be in sync.
pub(super) fn is_active(broker: &RegisterBrokerRecord) -> bool {
    !broker.fenced && !broker.in_controlled_shutdown
}

/// Whether a replica may lead: its broker is active, and its log directory online.
pub(super) fn may_lead(image: &Image, partition: &PartitionRecord, id: i32) -> bool {
    image.broker(id).is_some_and(is_active) && is_dir_online(image, partition, id)
}

/// Whether a replica's broker is not running, or has lost the replica's log directory.
pub fn is_replica_offline(image: &Image, partition: &PartitionRecord, id: i32) -> bool {
    image.broker(id).is_none_or(|broker| broker.fenced) || !is_dir_online(image, partition, id)
}

fn is_dir_online(image: &Image, partition: &PartitionRecord, id: i32) -> bool {
    let dirs = image.broker(id).map_or(&[][..], |broker| &broker.log_dirs);
    match directory(partition, id) {
        Some(LOST) => false,
        // Before metadata.version 17, brokers named no directories.
        Some(dir) if dir > LOST && !dirs.is_empty() => dirs.contains(&dir),
        _ => true,
    }
}

pub(super) fn directory(partition: &PartitionRecord, id: i32) -> Option<TopicId> {
    let at = partition.replicas.iter().position(|replica| *replica == id)?;
    partition.directories.get(at).copied()
}

/// The log directory of a new replica: a broker with several chooses one itself.
pub(super) fn default_dir(image: &Image, id: i32) -> TopicId {
    match image.broker(id).map_or(&[][..], |broker| &broker.log_dirs) {
        [only] => *only,
        [] => TopicId::ZERO,
        _ => UNASSIGNED,
    }
}

/// Whether a replica is in sync or eligible.
fn has(partition: &PartitionRecord, id: i32) -> bool {
    let elr = partition.eligible_leader_replicas.as_deref().unwrap_or_default();
    partition.isr.contains(&id) || elr.contains(&id)
}
