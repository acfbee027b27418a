//! The partitions of this node, with the configuration and the metadata that govern them.

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::Arc;

use tokio::sync::Semaphore;

use super::dir_moves::MoveLimits;
use super::fetch_sessions::FetchSessions;
use super::partitions::Partitions;
use super::tiering::Tiering;
use klog_base::Millis;
use klog_config::BrokerConfig;
use klog_image::{Image, effective_config};
use klog_os::{Os, Tasks};
use klog_quorum::MetadataStore;

#[derive(Debug)]
pub struct Storage {
    /// As at the start. See [`Storage::effective_config`].
    pub config: Arc<BrokerConfig>,
    pub os: Os,
    pub store: Arc<dyn MetadataStore>,
    pub partitions: Arc<Partitions>,
    /// `None` without `klog.remote.url`.
    pub tiering: Option<Arc<Tiering>>,
    /// When they stop, parked requests are answered with the data that is there.
    pub tasks: Tasks,
    pub fetch_sessions: FetchSessions,
    /// Limits how many fetches check old data at once.
    pub check_permits: Semaphore,
    pub(super) move_limits: MoveLimits,
    /// Log directories that could not be opened at the start.
    pub unopened_dirs: Vec<PathBuf>,
}

impl Storage {
    pub fn new(
        (config, os, tasks): (Arc<BrokerConfig>, Os, Tasks),
        store: Arc<dyn MetadataStore>,
        (partitions, tiering): (Arc<Partitions>, Option<Arc<Tiering>>),
        unopened_dirs: Vec<PathBuf>,
    ) -> Arc<Storage> {
        Arc::new(Storage {
            fetch_sessions: FetchSessions::new(
                config.fetch_sessions,
                config.replica_lag_ms,
                os.clone(),
            ),
            check_permits: Semaphore::new(klog_os::thread::processors()),
            move_limits: MoveLimits::new(config.log_dirs.len()),
            partitions,
            tiering,
            config,
            os,
            store,
            tasks,
            unopened_dirs,
        })
    }

    /// The newest metadata image.
    pub fn image(&self) -> Arc<Image> {
        self.store.image()
    }

    /// The configuration with the values that were set at run time.
    pub fn effective_config(&self) -> Cow<'_, BrokerConfig> {
        effective_config(&self.config, &self.image())
    }

    pub fn now(&self) -> Millis {
        self.os.clock.now()
    }

    /// Log directories whose disk failed or that could not be opened.
    pub fn offline_dirs(&self) -> Vec<String> {
        let failed = self.partitions.dirs().iter().filter(|dir| dir.is_offline());
        let failed = failed.map(|dir| dir.folder());
        let unopened = self.unopened_dirs.iter().map(PathBuf::as_path);
        failed.chain(unopened).map(|folder| folder.display().to_string()).collect()
    }
}
