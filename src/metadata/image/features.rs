//! Features and their levels (KIP-584): which ones klog supports, how they change, and which fields
//! a record may have at a metadata.version.

use bytestring::ByteString;

use super::command::{Refused, refuse};
use super::image::{Image, KRAFT_VERSION_FEATURE};
use super::min_isr::{ELR_FEATURE, change_elr_level};
use super::records::cluster::FeatureLevelRecord;
use super::{FEATURES, METADATA_VERSION_FEATURE, MetadataRecord};
use klog_base::ErrorCode;

/// The levels that introduced new records or new fields. Lowering metadata.version below one of
/// them would make stored records unreadable (Kafka's `MetadataVersion`).
const RECORDS_CHANGED_AT: [i16; 11] = [7, 8, 11, 13, 14, 15, 17, 23, 30, 32, 33];

/// Partition records name the log directory, and broker records all of a broker's directories
/// (3.7-IV2).
pub(super) const DIRECTORIES: i16 = 17;
/// The set of voters can change, with kraft.version 1 (3.9-IV0).
pub const CHANGEABLE_VOTERS: i16 = 21;
/// Partition records have eligible leader replicas (4.0-IV1).
const ELIGIBLE_REPLICAS: i16 = 23;
/// Broker records name the log directories that take no new partitions (4.3-IV0).
pub(super) const CORDONED_DIRECTORIES: i16 = 30;

/// Removes the fields that came after `metadata_version`, so that a Kafka of that version can read
/// the record.
pub fn remove_newer_fields(record: &mut MetadataRecord, metadata_version: i16) {
    let lacks = |since: i16| metadata_version < since;
    match record {
        MetadataRecord::RegisterBroker(broker) => {
            if lacks(DIRECTORIES) {
                broker.log_dirs.clear();
            }
            if lacks(CORDONED_DIRECTORIES) {
                broker.cordoned_log_dirs = None;
            }
        }
        MetadataRecord::BrokerRegistrationChange(change) => {
            if lacks(DIRECTORIES) {
                change.log_dirs.clear();
            }
            if lacks(CORDONED_DIRECTORIES) {
                change.cordoned_log_dirs = None;
            }
        }
        MetadataRecord::Partition(partition) => {
            if lacks(DIRECTORIES) {
                partition.directories.clear();
            }
            if lacks(ELIGIBLE_REPLICAS) {
                (partition.eligible_leader_replicas, partition.last_known_elr) = (None, None);
            }
        }
        MetadataRecord::PartitionChange(change) => {
            if lacks(DIRECTORIES) {
                change.directories = None;
            }
            if lacks(ELIGIBLE_REPLICAS) {
                (change.eligible_leader_replicas, change.last_known_elr) = (None, None);
            }
        }
        _ => {}
    }
}

/// The version in which a record type is written at a metadata.version, as in Kafka; `newest` for
/// types that never changed.
pub(super) fn written_version(kind: u32, newest: i16, metadata_version: i16) -> i16 {
    let since = |level: i16| metadata_version >= level;
    match kind {
        // RegisterBrokerRecord. Level 8 added a field for migration from ZooKeeper.
        0 => {
            1 + i16::from(since(8))
                + i16::from(since(DIRECTORIES))
                + i16::from(since(CORDONED_DIRECTORIES))
        }
        // PartitionRecord, PartitionChangeRecord
        3 | 5 => i16::from(since(DIRECTORIES)) + i16::from(since(ELIGIBLE_REPLICAS)),
        // BrokerRegistrationChangeRecord
        17 => 1 + i16::from(since(DIRECTORIES)) + i16::from(since(CORDONED_DIRECTORIES)),
        _ => newest,
    }
}

/// A request to change a feature's level.
#[derive(Clone, Debug)]
pub struct FeatureChange {
    pub name: String,
    pub level: i16,
    /// Whether the level may be lowered.
    pub may_downgrade: bool,
}

/// Changes the levels of features: all of them or none. Fails on an unknown feature or level, and
/// on a downgrade without permission.
pub(super) fn update_features(
    image: &Image,
    changes: &[FeatureChange],
    min_isr: i32,
) -> Result<Vec<MetadataRecord>, Refused> {
    let records: Vec<Option<MetadataRecord>> =
        changes.iter().map(|change| update_feature(image, change)).collect::<Result<_, _>>()?;
    let mut records: Vec<MetadataRecord> = records.into_iter().flatten().collect();
    let level = |record: &MetadataRecord| match record {
        MetadataRecord::FeatureLevel(it) if it.name == ELR_FEATURE => Some(it.feature_level),
        _ => None,
    };
    if let Some(level) = records.iter().find_map(level) {
        records.extend(change_elr_level(image, level, min_isr));
    }
    Ok(records)
}

/// A registered node that does not support a feature's level, and the levels that it supports.
pub(super) fn node_without(image: &Image, name: &str, level: i16) -> Option<(String, (i16, i16))> {
    let brokers = image.brokers().map(|broker| {
        let claimed = broker.features.iter().find(|feature| *feature.name == *name);
        let range = claimed.map(|it| (it.min_supported_version, it.max_supported_version));
        (format!("broker {}", broker.broker_id), range.unwrap_or_default())
    });
    // A node with both roles is one program.
    let only_controllers =
        image.controllers().filter(|it| image.broker(it.controller_id).is_none());
    let controllers = only_controllers.map(|controller| {
        let claimed = controller.features.iter().find(|feature| *feature.name == *name);
        let range = claimed.map(|it| (it.min_supported_version, it.max_supported_version));
        (format!("controller {}", controller.controller_id), range.unwrap_or_default())
    });
    brokers.chain(controllers).find(|(_, (min, max))| !(*min..=*max).contains(&level))
}

/// Checks a change of kraft.version, which the quorum stores itself. Returns whether it has to raise
/// the level.
///
/// # Errors
/// The level does not exist, is lower, or is too new for a node.
pub fn raises_kraft_version(image: &Image, current: i16, level: i16) -> Result<bool, Refused> {
    let message = match node_without(image, KRAFT_VERSION_FEATURE, level) {
        _ if level == current => return Ok(false),
        _ if level != 1 => format!("kraft.version is {current}, and can only be raised to 1"),
        _ if image.metadata_version() < CHANGEABLE_VOTERS => {
            format!("kraft.version 1 needs {METADATA_VERSION_FEATURE} {CHANGEABLE_VOTERS}")
        }
        Some((node, _)) => format!("{node} does not support kraft.version 1"),
        None => return Ok(true),
    };
    refuse(ErrorCode::InvalidUpdateVersion, message)
}

fn update_feature(
    image: &Image,
    change: &FeatureChange,
) -> Result<Option<MetadataRecord>, Refused> {
    let FeatureChange { name, level, may_downgrade } = change;
    let Some((_, lowest, highest)) = FEATURES.iter().find(|(known, ..)| known == name) else {
        let message = format!("feature '{name}' is not supported");
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    };
    let known = *lowest..=*highest;
    if !known.contains(level) {
        let message =
            format!("{name} must be between {} and {}, not {level}", known.start(), known.end());
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    }
    let current = image.features().get(name).copied().unwrap_or(0);
    if *level != current
        && let Some((node, (min, max))) = node_without(image, name, *level)
    {
        let message = format!("{node} supports {name} {min} to {max}, not {level}");
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    }
    if name == ELR_FEATURE && *level > 0 && image.metadata_version() < ELIGIBLE_REPLICAS {
        let message =
            format!("{name} {level} needs {METADATA_VERSION_FEATURE} {ELIGIBLE_REPLICAS}");
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    }
    if *level < current && !may_downgrade {
        let message =
            format!("{name} is {current}; lowering it to {level} needs permission to downgrade");
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    }
    let of_metadata = name == METADATA_VERSION_FEATURE;
    let mut changes = RECORDS_CHANGED_AT.iter().filter(|_| of_metadata);
    if let Some(changed) = changes.rfind(|at| *level < **at && **at <= current) {
        let message = format!(
            "{name} is {current}; lowering it to {level} would make records of level {changed} unreadable"
        );
        return refuse(ErrorCode::InvalidUpdateVersion, message);
    }
    let name = ByteString::from(name.as_str());
    let record = FeatureLevelRecord { name, feature_level: *level, ..Default::default() };
    Ok((*level != current).then(|| record.into()))
}
