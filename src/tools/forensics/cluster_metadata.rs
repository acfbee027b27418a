//! The topics and partitions according to the metadata log of a data directory.

use std::collections::BTreeMap;
use std::path::Path;

use super::committed_records::for_each_committed_record;
use super::file_kind::FileKind;
use super::partition_dir::PartitionDir;
use super::segment_reader::Segments;
use super::txn_outcomes::TxnOutcomes;
use klog_base::{PartitionIndex, TopicId, TopicPartition};
use klog_image::{Image, MetadataRecord};
use klog_log::StorageError;
use klog_os::Disk;
use klog_record::Record;

/// The folder of the metadata log.
pub(crate) const METADATA_FOLDER: &str = "__cluster_metadata-0";

/// The cluster metadata, as far as the log is readable.
#[derive(Debug, Default)]
pub struct Metadata {
    /// State at the end of the log.
    pub image: Image,
    /// True if the log and its newest snapshot are undamaged.
    pub is_whole: bool,
    /// The newest topic id for each name, including deleted topics.
    newest: BTreeMap<String, TopicId>,
}

impl Metadata {
    /// Reads the metadata log in `folder`, starting at its newest snapshot. Skips damaged batches,
    /// and records that do not apply without them.
    pub fn read(disk: &dyn Disk, folder: &Path) -> Result<Metadata, StorageError> {
        let folder = PartitionDir::at(folder);
        let snapshots = folder.files(disk)?.into_iter().filter_map(|file| match file.kind {
            FileKind::MetadataSnapshot { end, epoch } => Some(((end, epoch), file.name)),
            _ => None,
        });
        let mut read = Metadata { is_whole: true, ..Metadata::default() };
        let (mut from, outcomes) = (0, TxnOutcomes::default());
        if let Some(((end, _), name)) = snapshots.max() {
            let snapshot = Segments::File(0, folder.path.join(name));
            read.is_whole &=
                for_each_committed_record(disk, snapshot, &outcomes, |record| read.note(record))?;
            from = end;
        }
        let log = Segments::Dir(folder);
        read.is_whole &= for_each_committed_record(disk, log, &outcomes, |record| {
            if record.offset >= from {
                read.note(record);
            }
        })?;
        Ok(read)
    }

    fn note(&mut self, record: Record) {
        let decoded = record.value.map(MetadataRecord::decode);
        // Unknown records of newer Kafka versions do not concern topics.
        let Some(Ok(record)) = decoded else { return };
        if let MetadataRecord::Topic(topic) = &record {
            self.newest.insert(topic.name.to_string(), topic.topic_id);
        }
        let _ = self.image.replay(&record);
    }

    /// The id of a topic. For a deleted topic, the newest id with this name.
    pub fn topic_id(&self, name: &str) -> Option<TopicId> {
        let there = self.image.topic(name).map(|topic| topic.id);
        there.or_else(|| self.newest.get(name).copied())
    }

    /// The partitions that the metadata assigns to log directory `directory` of broker `node`.
    pub fn assigned(&self, node: i32, directory: TopicId) -> impl Iterator<Item = TopicPartition> {
        self.image.topics().flat_map(move |topic| {
            let here = topic.partitions.iter().filter(move |partition| {
                let directories = partition.replicas.iter().zip(&partition.directories);
                directories.into_iter().any(|(id, at)| (*id, *at) == (node, directory))
            });
            here.filter_map(|partition| {
                let number = PartitionIndex::from_wire(partition.partition_id)?;
                Some(TopicPartition { topic: topic.name.clone(), partition: number })
            })
        })
    }
}
