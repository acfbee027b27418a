//! Changes a stopped controller: makes it the only voter of its quorum after the others are lost for
//! good, or a part of a copy of its cluster.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::memory::{Memory, has_no_metadata, set_copy_of};
use super::metadata_log::MetadataLog;
use super::replay::apply_batch;
use super::{StartError, metadata_partition};
use klog_base::{LeaderEpoch, Offset, TopicId};
use klog_config::Listener;
use klog_log::file_names::METADATA_COMMITTED;
use klog_log::{
    FileCache, LogDir, LogDirError, MetaProperties, MetaPropertiesFile, StorageError,
    read_meta_properties,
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
    properties: MetaProperties,
    /// Its own address in the metadata, unless the configuration has the voters.
    pub address: Option<String>,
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
        let dir = LogDir::open_stopped(os, folder, Arc::new(FileCache::new(os.disk.clone(), 16)))?;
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
            properties,
            address: (endpoints(id).into_iter().next().map(address))
                .filter(|_| loaded.voters.kraft_version() > 0),
            others: voters.into_iter().filter(|voter| *voter != id).map(other).collect(),
            dir,
            log,
            end,
        })
    }

    /// Lets the directory of a node that is only a broker join a copy of its cluster. Blocking.
    ///
    /// # Errors
    /// `Empty` if no node has used the directory; `Dir` while the node runs.
    pub fn mark_broker_as_copy(os: &Os, folder: &Path) -> Result<(), SurvivorError> {
        let MetaPropertiesFile::Read(_) = read_meta_properties(&*os.disk, folder)? else {
            return Err(SurvivorError::Empty(folder.into()));
        };
        let _locked =
            LogDir::open_stopped(os, folder, Arc::new(FileCache::new(os.disk.clone(), 1)))?;
        Ok(Memory::read(os.disk.clone(), folder)?.set_recovered()?)
    }

    pub fn node(&self) -> i32 {
        self.own.id
    }

    pub fn cluster_id(&self) -> &str {
        &self.properties.cluster_id
    }

    /// # Errors
    /// The disk failed.
    pub fn memory(&self) -> Result<Memory, StorageError> {
        Memory::read(self.os.disk.clone(), self.dir.folder())
    }

    /// As [`Survivor::take_over`], in a cluster with a new id. Returns that id. Blocking.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn become_copy(mut self) -> Result<String, SurvivorError> {
        let cluster_id = TopicId(self.os.random_id()).to_string();
        // First: the original cluster must not hear of the new epoch.
        self.rename_cluster(&cluster_id)?;
        self.lead_alone().map(|()| cluster_id)
    }

    /// Sets the metadata log aside, so that the node joins the copy with this id. Blocking.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn join_copy(mut self, cluster_id: &str) -> Result<(), SurvivorError> {
        self.log.close()?;
        self.memory()?.set_rejoining(true)?;
        let path = self.dir.folder().join(METADATA_COMMITTED);
        self.os.disk.remove_if_there(&path).map_err(StorageError::at("remove", path))?;
        self.dir.rename_stray(&metadata_partition())?;
        Ok(self.rename_cluster(cluster_id)?)
    }

    /// A copy of a copy still reads the folder of the first cluster in the bucket.
    fn rename_cluster(&mut self, cluster_id: &str) -> Result<(), StorageError> {
        let (disk, folder) = (&*self.os.disk, self.dir.folder());
        if super::copy_of(disk, folder).is_none() {
            set_copy_of(disk, folder, &self.properties.cluster_id)?;
        }
        self.properties.cluster_id = cluster_id.to_owned();
        self.dir.write_properties(&self.properties)
    }

    /// Copies the metadata log, and appends the records that make this node the only voter. Returns
    /// the folder of the copy. Blocking.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn take_over(mut self) -> Result<PathBuf, SurvivorError> {
        let copy = self.copy_log()?;
        self.lead_alone().map(|()| copy)
    }

    fn lead_alone(&mut self) -> Result<(), SurvivorError> {
        self.memory()?.set_recovered()?;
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
        Ok(self.memory()?.set_rejoining(false)?)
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
