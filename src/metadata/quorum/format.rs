//! Prepares the log directories of a new cluster whose controllers all begin at once. Each gets the
//! ids and the voters, as from Kafka's `kafka-storage format`.

use std::path::{Path, PathBuf};

use super::snapshot::{self, Content, SnapshotId};
use klog_base::{BrokerId, Millis, TopicId};
use klog_image::{METADATA_VERSION, MetadataRecord};
use klog_log::{MetaProperties, StorageError, write_meta_properties};
use klog_os::Os;
use klog_raft::{Endpoints, KRAFT_VERSIONS};
use klog_record::control::{ControlRecord, Voter};

/// The snapshot before the first record of the log.
const FIRST: SnapshotId = SnapshotId { end_offset: 0, epoch: 0 };

/// A node of a new cluster.
#[derive(Clone, Debug)]
pub struct NewNode {
    pub id: BrokerId,
    /// Its log directory, which is created.
    pub folder: PathBuf,
    /// The listener for other controllers, if the node is a voter.
    pub voter: Option<Endpoints>,
}

/// Prepares a log directory for a controller that is alone: it begins the metadata log with these
/// records.
///
/// # Errors
/// The disk failed or is full.
pub fn format_with(
    os: &Os,
    folder: &Path,
    records: Vec<MetadataRecord>,
) -> Result<(), StorageError> {
    let log = folder.join(super::metadata_partition().to_string());
    os.disk.create_dir_all(&log).map_err(StorageError::at("create", &log))?;
    let content = Content { quorum: Vec::new(), records };
    snapshot::write(&*os.disk, &FIRST.path(&log), 0, &content, METADATA_VERSION, os.clock.now())
}

/// Prepares all nodes. A folder without `meta.properties` is not complete.
///
/// # Errors
/// The disk failed or is full.
pub fn format(os: &Os, nodes: &[NewNode]) -> Result<(), StorageError> {
    let cluster_id = TopicId(os.random_id()).to_string();
    let ids: Vec<TopicId> = nodes.iter().map(|_| TopicId(os.random_id())).collect();
    let voter = |(node, directory_id): (&NewNode, &TopicId)| {
        let endpoints = node.voter.clone()?;
        let (id, directory_id) = (node.id.get(), *directory_id);
        Some(Voter { id, directory_id, endpoints, kraft_versions: KRAFT_VERSIONS })
    };
    let voters = nodes.iter().zip(&ids).filter_map(voter).collect();
    let quorum = vec![
        ControlRecord::KraftVersion { version: KRAFT_VERSIONS.1 },
        ControlRecord::Voters(voters),
    ];
    let (content, now) = (Content { quorum, records: Vec::new() }, os.clock.now());
    for node in nodes {
        let log = node.folder.join(super::metadata_partition().to_string());
        os.disk.create_dir_all(&log).map_err(StorageError::at("create", &log))?;
        let path = FIRST.path(&log);
        snapshot::write(&*os.disk, &path, 0, &content, METADATA_VERSION, Millis(now.0))?;
    }
    for (node, id) in nodes.iter().zip(ids) {
        let (cluster_id, node_id) = (cluster_id.clone(), node.id);
        let properties = MetaProperties { cluster_id, node_id, directory_id: Some(id) };
        write_meta_properties(&*os.disk, &node.folder, &properties)?;
    }
    Ok(())
}
