//! Makes a stopped controller the only voter of its quorum, after the others are lost for good.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::memory::{Memory, has_no_metadata};
use super::metadata_log::MetadataLog;
use super::replay::apply_batch;
use super::{StartError, metadata_partition};
use klog_base::{LeaderEpoch, Offset};
use klog_config::Listener;
use klog_log::{
    FileCache, LogDir, LogDirError, MetaPropertiesFile, StorageError, read_meta_properties,
};
use klog_os::Os;
use klog_raft::{ElectionState, Endpoints, KRAFT_VERSIONS};
use klog_record::control::{ControlRecord, Voter};

/// The new epoch is so far ahead that no election of the old voters reaches it. If they return,
/// they learn of it and follow.
const EPOCH_LEAD: i32 = 100_000;

/// A stopped controller, with its log directory locked.
pub struct Survivor {
    os: Os,
    dir: LogDir,
    log: MetadataLog,
    own: Voter,
    epoch: LeaderEpoch,
    pub cluster_id: String,
    /// The end of its metadata log.
    pub end: Offset,
    /// The other voters, each with the addresses that the metadata know.
    pub others: Vec<(i32, Vec<String>)>,
}

#[derive(Debug, thiserror::Error)]
pub enum SurvivorError {
    #[error("{} has no metadata log of a controller", .0.display())]
    Empty(PathBuf),
    #[error(transparent)]
    Dir(#[from] LogDirError),
    #[error(transparent)]
    Metadata(#[from] StartError),
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl Survivor {
    /// Reads the log directory with the metadata log. Blocking.
    ///
    /// # Errors
    /// See [`SurvivorError`]; `Dir` while the node runs.
    pub fn open(os: &Os, folder: &Path) -> Result<Survivor, SurvivorError> {
        let empty = || SurvivorError::Empty(folder.into());
        if has_no_metadata(&*os.disk, folder) {
            return Err(empty());
        }
        let MetaPropertiesFile::Read(properties) = read_meta_properties(&*os.disk, folder)? else {
            return Err(empty());
        };
        let id = properties.node_id.get();
        let dir = LogDir::open(os, folder, Arc::new(FileCache::new(os.disk.clone(), 16)))?;
        // Nothing here touches the partitions.
        dir.restore_clean_shutdown();
        let mut log = MetadataLog::open(os, &dir, u64::MAX)?;
        let loaded = log.load(&dir, id, Vec::new())?;
        let (mut image, end) = (loaded.image, loaded.log.end());
        log.for_each_batch(loaded.applied, end, |_, batch, from| {
            Ok(apply_batch(&mut image, batch, from.get(), drop).map(drop)?)
        })?;
        let endpoints = |id: i32| -> Endpoints {
            if let Some(voter) = loaded.voters.latest().find(id) {
                return voter.endpoints.clone();
            }
            let registered = image.controller(id).into_iter().flat_map(|it| &it.end_points);
            registered.map(|at| (at.name.to_string(), at.host.to_string(), at.port)).collect()
        };
        let voters: Vec<i32> = match loaded.voters.kraft_version() {
            0 => loaded.last_voters.or_else(|| log.voters_of_last_election()).unwrap_or_default(),
            _ => loaded.voters.latest().iter().map(|voter| voter.id).collect(),
        };
        let address =
            |(_, host, port): (_, String, u16)| Listener::plaintext(&host, port).address();
        let other = |id: i32| (id, endpoints(id).into_iter().map(address).collect());
        let saved = log.election()?.unwrap_or_default().epoch;
        Ok(Survivor {
            os: os.clone(),
            own: Voter {
                id,
                directory_id: properties.directory_id.unwrap_or_default(),
                endpoints: endpoints(id),
                kraft_versions: KRAFT_VERSIONS,
            },
            epoch: saved.max(loaded.log.last().epoch),
            cluster_id: properties.cluster_id,
            others: voters.into_iter().filter(|voter| *voter != id).map(other).collect(),
            dir,
            log,
            end,
        })
    }

    pub fn node(&self) -> i32 {
        self.own.id
    }

    /// Copies the metadata log, and appends the records that make this node the only voter. Returns
    /// the folder of the copy. Blocking.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn take_over(mut self) -> Result<PathBuf, SurvivorError> {
        let copy = self.copy_log()?;
        let epoch = LeaderEpoch::new(self.epoch.get().saturating_add(EPOCH_LEAD));
        let version = KRAFT_VERSIONS.1;
        let records = [
            ControlRecord::KraftVersion { version },
            ControlRecord::Voters(vec![self.own.clone()]),
        ];
        self.log.append_control(&records, epoch)?;
        self.log.flush()?;
        self.log.save_election(&ElectionState { epoch, ..Default::default() }, version, [])?;
        self.log.close()?;
        Memory::read(self.os.disk.clone(), self.dir.folder())?.set_rejoining(false)?;
        Ok(copy)
    }

    fn copy_log(&self) -> Result<PathBuf, StorageError> {
        let (disk, from) = (&*self.os.disk, self.log.folder());
        let to = self.dir.create_stray(&metadata_partition())?;
        for entry in disk.list(from).map_err(StorageError::at("list", from))? {
            let (from, to) = (from.join(&entry.name), to.join(&entry.name));
            let bytes = disk.read(&from).map_err(StorageError::at("read", &from))?;
            disk.replace(&to, &bytes.unwrap_or_default())
                .map_err(StorageError::at("write", &to))?;
        }
        Ok(to)
    }
}
