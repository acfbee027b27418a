//! Finds the topic id of a partition.

use klog_log::file_names::PARTITION_METADATA;
use std::path::Path;

use crate::cluster_metadata::{METADATA_FOLDER, Metadata};
use crate::verify::{partition_from_path, read_text};
use klog_base::TopicId;
use klog_log::{StorageError, topic_id_in};
use klog_os::Disk;

/// Returns the content of `partition.metadata`: from the file itself if it is readable, else from
/// the metadata log.
pub(crate) fn text_for(
    disk: &dyn Disk,
    folder: &Path,
    data_dir: &Path,
) -> Result<Option<Vec<u8>>, StorageError> {
    let own = read_text(disk, &folder.join(PARTITION_METADATA))?;
    if let Some(bytes) = own.filter(|bytes| topic_id_in(bytes).is_some()) {
        return Ok(Some(bytes));
    }
    let Some(partition) = partition_from_path(folder) else { return Ok(None) };
    let log = data_dir.join(METADATA_FOLDER);
    let id = if partition.to_string() == METADATA_FOLDER {
        Some(TopicId::METADATA)
    } else if disk.list(&log).is_ok() {
        Metadata::read(disk, &log)?.topic_id(&partition.topic)
    } else {
        None
    };
    Ok(id.map(|id| format!("version: 0\ntopic_id: {id}").into_bytes()))
}
