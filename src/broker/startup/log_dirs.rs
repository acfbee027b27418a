//! Opens the log directories: locks them, checks that they belong to this node, and starts the
//! metadata store in one of them.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::identity_error::IdentityError;
use super::quorum_membership::QuorumMembership;
use super::start_error::StartError;
use super::takeover;
use klog_base::{BrokerId, TopicId, with_causes};
use klog_config::BrokerConfig;
use klog_log::file_names::METADATA_COMMITTED;
use klog_log::{FileCache, LogDir, LogDirError, MetaProperties};
use klog_os::Os;
use klog_partition::SYNC_WHOLE_DIR_AT;
use klog_quorum::{
    ControllerStore, Memory, MetadataStore, StartError as MetadataError, copy_of,
    metadata_partition,
};
use klog_zookeeper::OldCluster;

/// The opened log directories, and the metadata store.
pub(crate) struct OpenedDirs {
    /// Log directories that hold partitions.
    pub dirs: Vec<Arc<LogDir>>,
    /// The ids of `dirs`, in the same order.
    pub dir_ids: Vec<TopicId>,
    /// Log directories that could not be opened.
    pub unopened_dirs: Vec<PathBuf>,
    pub cluster_id: String,
    /// `None` for a node that is only a broker: the controllers have the metadata.
    pub store: Option<ControllerStore>,
}

/// A locked directory, with its `meta.properties`.
type LockedDir = (Arc<LogDir>, Option<MetaProperties>);

/// Opens the directories that `config` names. `joined` is the id of the cluster that this node joins, if
/// it has other nodes. `place` is that of a controller in the quorum. `old` is a cluster with ZooKeeper
/// that this node takes over. Blocking.
///
/// # Errors
/// See [`StartError`]. Directories that were stopped cleanly keep that mark, unless the disk
/// failed.
pub(crate) fn open(
    config: &BrokerConfig,
    os: &Os,
    joined: Option<&str>,
    place: Option<&QuorumMembership>,
    old: Option<OldCluster>,
) -> Result<OpenedDirs, StartError> {
    let metadata_dir = config.metadata_dir().to_owned();
    let separate = place.is_some() && !config.log_dirs.contains(&metadata_dir);
    let required = place.map(|_| &*metadata_dir);
    let (locked, unopened_dirs) = lock(config, os, separate, required)?;
    // Only the metadata log of a node without other controllers cannot come from them, or from
    // ZooKeeper.
    let is_alone = place.is_some_and(QuorumMembership::is_on_its_own) && old.is_none();
    let joined = joined.or(old.as_ref().map(|old| old.id.as_str())).map(str::to_owned);
    let taken_over = match old {
        Some(old) => takeover::write(os, config, locked.iter().map(|(dir, _)| &**dir), old),
        None => Ok(()),
    };
    let identified = taken_over
        .map_err(StartError::from)
        .and_then(|()| identify(&locked, config, os, joined.as_deref(), is_alone));
    let identified =
        identified.inspect_err(|_| locked.iter().for_each(|(dir, _)| dir.restore_clean_shutdown()));
    let (cluster_id, mut dir_ids) = identified?;
    let mut dirs: Vec<Arc<LogDir>> = locked.into_iter().map(|(dir, _)| dir).collect();
    let Some(place) = place else {
        return Ok(OpenedDirs { dirs, dir_ids, unopened_dirs, cluster_id, store: None });
    };
    let at = dirs.iter().position(|dir| dir.folder() == metadata_dir).unwrap_or(0);
    let settings = place.settings(config, &cluster_id, dir_ids[at]);
    let store = ControllerStore::start(os, &dirs[at], settings).inspect_err(|error| {
        if let MetadataError::OtherVoters { .. } | MetadataError::Voters { .. } = error {
            dirs.iter().for_each(|dir| dir.restore_clean_shutdown());
        }
    })?;
    if separate {
        // The separate metadata directory is the last one. It holds no partitions.
        dirs.truncate(at);
        dir_ids.truncate(at);
    }
    Ok(OpenedDirs { dirs, dir_ids, unopened_dirs, cluster_id, store: Some(store) })
}

/// Locks the directories. A failed disk takes only its own directory offline, unless that one is
/// `required`, or no other is left.
fn lock(
    config: &BrokerConfig,
    os: &Os,
    separate: bool,
    required: Option<&Path>,
) -> Result<(Vec<LockedDir>, Vec<PathBuf>), StartError> {
    let files = Arc::new(FileCache::new(os.disk.clone(), config.open_files));
    let metadata_dir = config.metadata_dir();
    let metadata_alone = separate.then_some(metadata_dir);
    let paths = config.log_dirs.iter().map(PathBuf::as_path).chain(metadata_alone);
    let (mut known, mut unopened) = (Vec::new(), Vec::new());
    let last = config.log_dirs.last();
    for path in paths {
        let is_only_one = known.is_empty() && last.is_some_and(|last| last.as_path() == path);
        let is_needed = required.map_or(is_only_one, |required| required == path);
        match LogDir::open(os, path, files.clone()).and_then(|dir| prepare(dir, config)) {
            Ok((dir, found)) => known.push((Arc::new(dir), found)),
            Err(LogDirError::Storage(error)) if !is_needed => {
                let (folder, error) = (path.display(), with_causes(&error));
                tracing::error!(%folder, %error, "cannot open a log directory; its partitions are offline \
                    until the disk is repaired and klog restarted");
                unopened.push(path.to_owned());
            }
            Err(error) => {
                known.iter().for_each(|(dir, _): &LockedDir| dir.restore_clean_shutdown());
                return Err(error.into());
            }
        }
    }
    Ok((known, unopened))
}

/// Reads a directory's `meta.properties`, and after a crash syncs a directory with many partitions
/// as a whole. A disk that fails this sync is treated like one that cannot be read.
fn prepare(
    dir: LogDir,
    config: &BrokerConfig,
) -> Result<(LogDir, Option<MetaProperties>), LogDirError> {
    let found = takeover::properties(config, &dir).inspect_err(|_| dir.restore_clean_shutdown())?;
    if !dir.had_clean_shutdown() && dir.names()?.len() >= SYNC_WHOLE_DIR_AT {
        dir.sync_before_recovery()?;
    }
    Ok((dir, found))
}

/// Returns the cluster id and the directories' ids. New directories get their `meta.properties`
/// here.
///
/// # Errors
/// A directory belongs to another node or cluster, or `meta.properties` or the metadata log is
/// missing although there are partitions. Starting with new metadata would treat all of them as
/// stray.
fn identify(
    known: &[LockedDir],
    config: &BrokerConfig,
    os: &Os,
    joined: Option<&str>,
    is_alone: bool,
) -> Result<(String, Vec<TopicId>), StartError> {
    let node = BrokerId::from_wire(config.node_id).unwrap_or_default();
    // The other directories of a copy still have the id of the original cluster.
    let original = copy_of(&*os.disk, config.metadata_dir());
    let ids = known.iter().filter_map(|(_, found)| Some(found.as_ref()?.cluster_id.clone()));
    let of_others = ids.min_by_key(|id| Some(id) == original.as_ref());
    let cluster_id = joined.map(str::to_owned).or(of_others);
    let cluster_id = cluster_id.unwrap_or_else(|| crate::arrival::new_cluster_id(config, os));
    let mut ids = Vec::with_capacity(known.len());
    let mut unwritten = Vec::new();
    for (dir, found) in known {
        let folder = || dir.folder().to_owned();
        match found {
            Some(found) if found.cluster_id == cluster_id && found.node_id == node => {
                let id = found.directory_id.unwrap_or_else(|| TopicId(os.random_id()));
                if let Some(at) = ids.iter().position(|other| *other == id) {
                    let other = known[at].0.folder().to_owned();
                    return Err(LogDirError::SameId { folder: folder(), other, id }.into());
                }
                if found.directory_id.is_none() {
                    unwritten
                        .push((dir, MetaProperties { directory_id: Some(id), ..found.clone() }));
                }
                ids.push(id);
            }
            Some(found)
                if Some(&found.cluster_id) == original.as_ref() && found.node_id == node =>
            {
                let id = found.directory_id.unwrap_or_else(|| TopicId(os.random_id()));
                let cluster_id = cluster_id.clone();
                unwritten.push((
                    dir,
                    MetaProperties { cluster_id, node_id: node, directory_id: Some(id) },
                ));
                ids.push(id);
            }
            Some(found) => {
                return Err(StartError::Foreign {
                    folder: folder(),
                    node_id: found.node_id.get(),
                    cluster_id: found.cluster_id.clone(),
                    wanted_node: node.get(),
                    wanted_cluster: cluster_id,
                });
            }
            None => {
                let directory_id = TopicId(os.random_id());
                let cluster_id = cluster_id.clone();
                let properties =
                    MetaProperties { cluster_id, node_id: node, directory_id: Some(directory_id) };
                let partitions = dir.names()?.len();
                if partitions > 0 {
                    return Err(StartError::Unnamed { folder: folder(), partitions, properties });
                }
                unwritten.push((dir, properties));
                ids.push(directory_id);
            }
        }
    }
    if is_alone {
        require_metadata(known, config)?;
    }
    for (dir, properties) in unwritten {
        dir.keep_zookeeper_properties()?;
        dir.write_properties(&properties)?;
    }
    Ok((cluster_id, ids))
}

/// Refuses controllers that have the cluster's id, but not its metadata, if they would set partitions of
/// this broker aside: all of them, while they have never heard of its directories, or any, while their
/// log is shorter than this broker has seen it. Returns whether they were rolled back, and do not know.
///
/// # Errors
/// `Identity`. The directories keep their marks of a clean stop.
pub(crate) fn require_known(
    opened: &OpenedDirs,
    os: &Os,
    node: i32,
    metadata: &dyn MetadataStore,
) -> Result<bool, StartError> {
    let (image, Some(first)) = (metadata.image(), opened.dirs.first()) else { return Ok(false) };
    let is_own = |id: &TopicId| opened.dir_ids.contains(id);
    let knows_dirs = image
        .broker(node)
        .is_some_and(|it| it.log_dirs.is_empty() || it.log_dirs.iter().any(is_own));
    let memory = Memory::read(os.disk.clone(), first.folder())?;
    let is_behind = memory.is_ahead_of(&image, metadata.applied());
    if knows_dirs && !is_behind {
        return Ok(false);
    }
    let (mut holder, mut partitions, mut knows_any) = (None, 0, false);
    for dir in &opened.dirs {
        for name in dir.names()?.into_iter().filter(|name| *name != metadata_partition()) {
            match image.topic(&name.topic) {
                Some(_) => knows_any = true,
                None => (holder, partitions) = (Some(dir), partitions + 1),
            }
        }
    }
    let Some(holder) = holder.filter(|_| is_behind || !knows_any) else {
        return Ok(memory.shows_rollback(&image, metadata.applied()));
    };
    opened.dirs.iter().for_each(|dir| dir.restore_clean_shutdown());
    let memory = knows_dirs.then(|| first.folder().join(METADATA_COMMITTED));
    Err(IdentityError::Unknown { folder: holder.folder().into(), partitions, memory }.into())
}

/// Refuses directories with partitions but without a metadata log.
fn require_metadata(known: &[LockedDir], config: &BrokerConfig) -> Result<(), StartError> {
    let (metadata_dir, metadata) = (config.metadata_dir(), metadata_partition());
    let home = known.iter().find(|(dir, _)| dir.folder() == metadata_dir);
    let Some((home, _)) = home else { return Ok(()) };
    if home.has_log(&metadata)? {
        return Ok(());
    }
    for (dir, _) in known {
        let partitions = dir.names()?.iter().filter(|name| **name != metadata).count();
        if partitions > 0 {
            let (folder, holder) = (metadata_dir.join(metadata.to_string()), dir.folder().into());
            return Err(StartError::NoMetadata { folder, holder, partitions });
        }
    }
    Ok(())
}
