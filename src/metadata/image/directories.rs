//! The log directories of replicas: assigns new partitions to the directory with the fewest
//! partitions that has room (KIP-858).

use super::Image;
use super::command::{Refused, refuse};
use super::features::{CORDONED_DIRECTORIES, DIRECTORIES};
use super::registrations::default_dir;
use klog_base::{ErrorCode, TopicId};

/// The log directory of a replica, as its broker reports it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReplicaDir {
    pub topic: TopicId,
    pub partition: i32,
    /// The id of the directory.
    pub dir: TopicId,
}

impl Image {
    /// Whether the metadata name the log directory of each replica.
    pub fn has_replica_dirs(&self) -> bool {
        self.metadata_version() >= DIRECTORIES
    }

    /// Whether log directories can be cordoned.
    pub fn has_cordoned_dirs(&self) -> bool {
        self.metadata_version() >= CORDONED_DIRECTORIES
    }

    /// The id of the log directory in which a broker has a replica, if the metadata name one. It may
    /// stand for an unknown directory.
    pub fn replica_dir(&self, topic: TopicId, partition: i32, broker: i32) -> Option<TopicId> {
        let topic = self.topic_by_id(topic).filter(|_| self.has_replica_dirs())?;
        let partition = topic.partitions.get(usize::try_from(partition).ok()?)?;
        let own = partition.replicas.iter().position(|id| *id == broker)?;
        partition.directories.get(own).copied()
    }
}

/// An online log directory of the broker.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DirLoad {
    pub id: TopicId,
    pub is_full: bool,
    /// The directory gets no new partitions (KIP-1066).
    pub is_cordoned: bool,
    /// The number of partitions.
    pub partitions: usize,
}

/// Picks a directory for one new partition after another. The cost does not depend on the number
/// of partitions.
pub(super) struct DirPicker(Vec<DirLoad>);

impl DirPicker {
    /// # Errors
    /// The only broker has no directory that is online, or none that takes new partitions.
    pub(super) fn new(image: &Image, dirs: &[DirLoad]) -> Result<DirPicker, Refused> {
        let is_alone = image.brokers().len() <= 1;
        if dirs.is_empty() && is_alone {
            let message = "every log directory is offline; see the broker's log";
            return refuse(ErrorCode::KafkaStorageError, message);
        }
        let open: Vec<DirLoad> = dirs.iter().filter(|dir| !dir.is_cordoned).copied().collect();
        if open.is_empty() && is_alone {
            let message = "every log directory is in cordoned.log.dirs";
            return refuse(ErrorCode::InvalidReplicationFactor, message);
        }
        Ok(DirPicker(open))
    }

    pub(super) fn next(&mut self, image: &Image, broker: i32) -> TopicId {
        let own = image.broker(broker).map_or(&[][..], |broker| &broker.log_dirs);
        let is_own = |dir: &&mut DirLoad| own.is_empty() || own.contains(&dir.id);
        let dirs = self.0.iter_mut().filter(is_own);
        match dirs.min_by_key(|dir| (dir.is_full, dir.partitions)) {
            Some(dir) => {
                dir.partitions += 1;
                dir.id
            }
            None => default_dir(image, broker),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_partitions_fill_the_emptiest_directory_with_room() {
        let dir = |byte: u8, is_full, partitions| DirLoad {
            id: TopicId([byte; 16]),
            is_full,
            is_cordoned: byte == 4,
            partitions,
        };
        let image = Image::default();
        let all = [dir(1, false, 2), dir(2, false, 0), dir(3, true, 0), dir(4, false, 0)];
        let mut picker = DirPicker::new(&image, &all).expect("online");
        let picked: Vec<u8> = (0..5).map(|_| picker.next(&image, 1).0[0]).collect();
        assert_eq!(picked, [2, 2, 1, 2, 1]);
        let refusal =
            |dirs: &[DirLoad]| DirPicker::new(&image, dirs).err().map(|refused| refused.code);
        assert_eq!(refusal(&[]), Some(ErrorCode::KafkaStorageError));
        let cordoned = dir(4, false, 0);
        assert_eq!(refusal(&[cordoned]), Some(ErrorCode::InvalidReplicationFactor));
    }
}
