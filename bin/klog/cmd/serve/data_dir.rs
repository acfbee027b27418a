//! Refuses a folder that only resembles a data directory, before the node writes into it.

use std::path::Path;

use anyhow::anyhow;
use klog_base::quoted;
use klog_config::{BrokerConfig, Topology};
use klog_console::exit::Hint as _;
use klog_log::file_names::{LEADER_EPOCH_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA};
use klog_log::partition_of;
use klog_quorum::metadata_partition;

/// The file that marks a folder of `klog mirror`.
const MIRROR_MANIFEST: &str = "mirror.json";

/// Checks the log directories that have no `meta.properties`. The broker itself explains a data
/// directory that lacks only this file.
///
/// # Errors
/// A directory is a backup, or has folders with the names of partitions that the node cannot serve.
pub fn refuse_other_folders(config: &BrokerConfig) -> anyhow::Result<()> {
    let metadata_log = config.metadata_dir().join(metadata_partition().to_string());
    let lacks_metadata = config.topology() == Topology::Standalone && !metadata_log.exists();
    for dir in config.log_dirs.iter().filter(|dir| !dir.join(META_PROPERTIES).exists()) {
        let dir = std::path::absolute(dir)?;
        let refused = |why: &str| Err(anyhow!("{} is not a data directory: {why}", dir.display()));
        if dir.join(MIRROR_MANIFEST).exists() {
            return refused("it is a backup that klog mirror has written").hint(format!(
                "start klog with an empty --data-dir; then `klog mirror --from {} --to HOST:PORT --groups` restores the backup",
                quoted(&dir)
            ));
        }
        let folders = partition_folders(&dir);
        let Some(first) = folders.iter().min() else { continue };
        if !folders.iter().any(|folder| is_written_by_broker(&dir.join(folder))) {
            return refused(&format!("its folder {first} is no partition of a broker"))
                .hint("select an empty or a new directory with --data-dir");
        }
        if lacks_metadata {
            return refused("it has partitions, but no meta.properties and no metadata log").hint(
                "restore the whole directory from a copy, or select an empty one with --data-dir",
            );
        }
    }
    Ok(())
}

/// The folders that a broker would take for partitions. The broker reports an unreadable directory.
fn partition_folders(dir: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().flatten();
    let folders = entries.filter(|entry| entry.path().is_dir());
    let names = folders.filter_map(|entry| entry.file_name().into_string().ok());
    names.filter(|name| partition_of(name).is_some()).collect()
}

fn is_written_by_broker(folder: &Path) -> bool {
    [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT].iter().any(|file| folder.join(file).exists())
}
