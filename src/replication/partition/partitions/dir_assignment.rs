//! The loads of the log directories, from which `image` picks one for each new partition.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::Partitions;
use klog_base::TopicId;
use klog_config::BrokerConfig;
use klog_image::{DirLoad, Image};
use klog_log::LogDir;

impl Partitions {
    /// The online directories with their loads.
    pub fn dir_loads(&self) -> Vec<DirLoad> {
        self.online_dirs().map(|(_, load)| load).collect()
    }

    /// The directory for the next new partition. The controller assigns none to a broker with only
    /// cordoned directories, so there is a better one.
    pub(super) fn least_loaded_dir(&self) -> Option<usize> {
        let load = |(_, dir): &(usize, DirLoad)| (dir.is_cordoned, dir.is_full, dir.partitions);
        self.online_dirs().min_by_key(load).map(|(at, _)| at)
    }

    /// Lets the directories that `config` cordons get no new partitions.
    pub fn set_cordoned(&self, config: &BrokerConfig, image: &Image) {
        for (dir, cordoned) in self.dirs.iter().zip(&self.cordoned) {
            let is_cordoned = image.has_cordoned_dirs() && config.is_cordoned(dir.folder());
            cordoned.store(is_cordoned, Ordering::Relaxed);
        }
    }

    pub fn is_cordoned(&self, dir: &Arc<LogDir>) -> bool {
        self.cordoned[self.dir_index(dir)].load(Ordering::Relaxed)
    }

    /// The ids of the cordoned directories.
    pub fn cordoned_dir_ids(&self) -> Vec<TopicId> {
        let dirs = self.dir_ids.iter().zip(&self.cordoned);
        dirs.filter(|(_, it)| it.load(Ordering::Relaxed)).map(|(id, _)| *id).collect()
    }

    fn online_dirs(&self) -> impl Iterator<Item = (usize, DirLoad)> {
        let dirs = self.dirs.iter().zip(&self.dir_ids).zip(&self.open_counts).enumerate();
        dirs.filter(|(_, ((dir, _), _))| !dir.is_offline()).map(|(at, ((dir, id), open))| {
            let partitions = open.load(Ordering::Relaxed);
            let is_cordoned = self.cordoned[at].load(Ordering::Relaxed);
            (at, DirLoad { id: *id, is_full: dir.is_full(), is_cordoned, partitions })
        })
    }

    /// The index of a directory.
    pub(super) fn dir_index(&self, dir: &Arc<LogDir>) -> usize {
        self.dirs.iter().position(|own| Arc::ptr_eq(own, dir)).unwrap_or(0)
    }
}
