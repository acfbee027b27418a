//! `mirror.json`: the topics, segments and groups of a folder. Replacing it commits a change.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use klog_base::{TopicId, TopicName, decode_text};
use klog_client::CommittedOffset;
use serde::{Deserialize, Serialize};

use super::error::{FolderError, ManifestFault, cannot};
use super::private_file;
use crate::topic::{Group, Groups, Partition, named};

pub(crate) const FILE: &str = "mirror.json";
pub(crate) const NEXT_FILE: &str = "mirror.json.next";
pub(crate) const FORMAT: u32 = 1;

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Manifest {
    format: u32,
    /// The cluster that the records come from.
    pub cluster_id: String,
    pub topics: BTreeMap<String, StoredTopic>,
    /// Offsets by group, topic and partition.
    pub groups: BTreeMap<String, BTreeMap<String, BTreeMap<i32, StoredOffset>>>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub share_groups: BTreeSet<String>,
    /// The configs of the share groups, as far as the mirror was allowed to read them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub share_configs: BTreeMap<String, BTreeMap<String, String>>,
    /// The topic that holds the state of a schema registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registry_topic: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredTopic {
    pub id: String,
    pub replication_factor: usize,
    /// `None` if the mirror was not allowed to read them.
    pub configs: Option<BTreeMap<String, String>>,
    /// The retention and the limits that the topic had from the defaults of its brokers.
    #[serde(default)]
    pub inherited: BTreeMap<String, String>,
    /// When the offsets of its groups were read from their cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub groups_ms: Option<i64>,
    pub partitions: Vec<StoredPartition>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredPartition {
    pub start: i64,
    /// The next offset to read from the source.
    pub end: i64,
    pub segments: Vec<Segment>,
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Segment {
    pub base_offset: i64,
    /// Further bytes in the file are from an interrupted run.
    pub bytes: u64,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct StoredOffset {
    pub offset: i64,
    pub metadata: String,
}

pub(crate) fn segment_path(folder: &Path, partition: &Partition, base_offset: i64) -> PathBuf {
    folder.join(named(partition)).join(format!("{base_offset:020}.log"))
}

/// `None` if the file is missing.
pub(crate) fn read_file<T>(
    path: PathBuf,
    parse: fn(&[u8]) -> Result<T, ManifestFault>,
) -> Result<Option<T>, FolderError> {
    let bytes = match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        bytes => bytes.map_err(cannot("read", &path))?,
    };
    let parsed = parse(&bytes);
    parsed.map(Some).map_err(|source| FolderError::InvalidManifest { path, source })
}

/// A power loss leaves the old or the new file.
pub(crate) fn replace_file(
    folder: &Path,
    name: &str,
    content: &impl Serialize,
) -> Result<(), FolderError> {
    let (next, path) = (folder.join(NEXT_FILE), folder.join(name));
    let write = || {
        let mut text = serde_json::to_vec_pretty(content)?;
        text.push(b'\n');
        let file = private_file().truncate(true).open(&next)?;
        klog_os::write_whole_file(folder, file, &text, || fs::rename(&next, &path))
    };
    write().map_err(cannot("write", &path))
}

/// The partitions at `path` that lack bytes of the manifest. `path` is a mirror's folder, or the
/// folder of one partition; any other has no such partitions.
///
/// # Errors
/// If the manifest cannot be read.
pub fn incomplete_partitions(path: &Path) -> Result<Vec<(Partition, FolderError)>, FolderError> {
    let path = path.canonicalize().map_err(cannot("read", path))?;
    let mut found = Vec::new();
    let Some(folder) = path.ancestors().take(2).find(|it| it.join(FILE).is_file()) else {
        return Ok(found);
    };
    let Some(manifest) = Manifest::read(folder)? else { return Ok(found) };
    for (name, topic) in &manifest.topics {
        for (number, _) in (0..).zip(&topic.partitions) {
            let partition = (TopicName::new(name)?, number);
            if folder.join(named(&partition)).starts_with(&path)
                && let Err(error) = manifest.check_segments(folder, &partition)
            {
                found.push((partition, error));
            }
        }
    }
    Ok(found)
}

impl Manifest {
    pub(crate) fn new(cluster_id: String) -> Manifest {
        let (topics, groups, share_groups, share_configs) = Default::default();
        Manifest {
            format: FORMAT,
            cluster_id,
            topics,
            groups,
            share_groups,
            share_configs,
            registry_topic: None,
        }
    }

    /// `None` if the folder has no manifest.
    pub(crate) fn read(folder: &Path) -> Result<Option<Manifest>, FolderError> {
        read_file(folder.join(FILE), Manifest::parse)
    }

    fn parse(bytes: &[u8]) -> Result<Manifest, ManifestFault> {
        #[derive(Deserialize)]
        struct Version {
            format: u32,
        }
        let text = decode_text(bytes)?;
        let Version { format } = serde_json::from_str(&text)?;
        if format != FORMAT {
            return Err(ManifestFault::Format { format });
        }
        let manifest: Manifest = serde_json::from_str(&text)?;
        for (name, topic) in &manifest.topics {
            // Names become paths.
            TopicName::new(name)?;
            let is_ordered = |it: &StoredPartition| {
                let bases = it.segments.iter().map(|segment| segment.base_offset);
                [0, it.start].into_iter().chain(bases).chain([it.end]).is_sorted()
            };
            if TopicId::parse(&topic.id).is_none() || !topic.partitions.iter().all(is_ordered) {
                return Err(ManifestFault::Topic { topic: name.clone() });
            }
        }
        Ok(manifest)
    }

    pub(crate) fn write(&self, folder: &Path) -> Result<(), FolderError> {
        replace_file(folder, FILE, self)
    }

    pub(crate) fn to_groups(&self) -> Result<Groups, FolderError> {
        let mut groups = Groups::new();
        for (group, of_topics) in &self.groups {
            let Group { is_share, offsets, configs } = groups.entry(group.clone()).or_default();
            *is_share = self.share_groups.contains(group);
            *configs = self.share_configs.get(group).cloned();
            for (topic, partitions) in of_topics {
                for (number, stored) in partitions {
                    let metadata = stored.metadata.clone();
                    let committed =
                        CommittedOffset { metadata, ..CommittedOffset::at(stored.offset) };
                    offsets.insert((TopicName::new(topic)?, *number), committed);
                }
            }
        }
        Ok(groups)
    }

    pub(crate) fn partition(&self, (topic, number): &Partition) -> Option<&StoredPartition> {
        self.topics.get(topic.as_str())?.partitions.get(usize::try_from(*number).ok()?)
    }

    pub(crate) fn partition_mut(
        &mut self,
        (topic, number): &Partition,
    ) -> Option<&mut StoredPartition> {
        self.topics.get_mut(topic.as_str())?.partitions.get_mut(usize::try_from(*number).ok()?)
    }

    /// Checks that the segments of a partition have all their bytes.
    pub(crate) fn check_segments(
        &self,
        folder: &Path,
        partition: &Partition,
    ) -> Result<(), FolderError> {
        for segment in self.partition(partition).iter().flat_map(|it| &it.segments) {
            let path = segment_path(folder, partition, segment.base_offset);
            let (topic, wanted) = (partition.0.clone(), segment.bytes);
            let found = match fs::metadata(&path) {
                Err(error) if error.kind() == ErrorKind::NotFound => 0,
                found => found.map_err(cannot("read", &path))?.len(),
            };
            if found < segment.bytes {
                return Err(FolderError::ShortSegment { topic, path, found, wanted });
            }
        }
        Ok(())
    }
}
