//! Loads a node's state from its disk: the newest snapshot, the voters, and the bounds and
//! epochs of the metadata log. The records after the snapshot count once the quorum has committed
//! them.

use super::metadata_log::MetadataLog;
use super::snapshot::{self, SnapshotId};
use super::start_error::StartError;
use klog_base::Offset;
use klog_image::{Image, METADATA_VERSION_FEATURE, MetadataRecord, cluster_min_isr};
use klog_log::{LogDir, StorageError, file_names};
use klog_raft::{LogSummary, VoterHistory};
use klog_record::control::{ControlRecord, Voter};

pub(crate) struct Loaded {
    pub log: LogSummary,
    pub voters: VoterHistory,
    /// The voters that elected the last leader in the log.
    pub last_voters: Option<Vec<i32>>,
    /// The image of the newest snapshot, which ends at `applied`.
    pub image: Image,
    pub applied: Offset,
    /// The records with which Kafka's tool formatted the directory.
    pub formatted: Vec<MetadataRecord>,
}

impl MetadataLog {
    /// Reads snapshot and log. `configured` are the voters of `controller.quorum.voters`, `node` is
    /// this node.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(crate) fn load(
        &mut self,
        dir: &LogDir,
        node: i32,
        configured: Vec<Voter>,
    ) -> Result<Loaded, StartError> {
        let folder = self.folder().to_path_buf();
        let mut loaded = Loaded {
            log: LogSummary::default(),
            voters: VoterHistory::new(configured),
            last_voters: None,
            image: Image::default(),
            applied: Offset::ZERO,
            formatted: Vec::new(),
        };
        self.snapshots = snapshot::list(&*self.os.disk, &folder)?;
        if let Some((newest, content)) = self.newest.take() {
            let last = Offset::from_wire(newest.end_offset - 1);
            content.quorum.iter().for_each(|control| loaded.voters.note(last, control));
            match last {
                Some(last) => {
                    content.records.iter().try_for_each(|record| loaded.image.replay(record))?;
                    loaded.applied = last.plus(1);
                }
                // Other nodes do not get this snapshot, so the first leader writes its records into
                // the log.
                None => loaded.formatted = content.records,
            }
        }
        self.snapshots.retain(|id| id.end_offset > 0);
        self.fit_start(&loaded, node)?;
        let start = self.log.start().get();
        let first = self.snapshots.first().filter(|id| id.end_offset == start);
        loaded.log = LogSummary::new(first.map(|id| (*id).into()));
        self.scan(&mut loaded)?;
        self.snapshots.iter().for_each(|id| loaded.log.add_snapshot((*id).into()));
        loaded.log.set_flushed();
        if loaded.formatted.is_empty() {
            loaded.formatted = self.bootstrap_records(dir)?;
        }
        Ok(loaded)
    }

    /// A log begins at offset 0 or at a snapshot. It ends before a fetched snapshot if the node was
    /// stopped between the two steps of its installation.
    fn fit_start(&mut self, loaded: &Loaded, node: i32) -> Result<(), StartError> {
        let (start, end) = (self.log.start().get(), self.log.end().get());
        let is_alone = loaded.voters.latest().iter().map(|voter| voter.id).eq([node]);
        let Some(newest) = self.snapshots.last().copied() else {
            return match start {
                0 => Ok(()),
                _ => {
                    Err(self
                        .damaged(format!("the log begins at {start}, and its snapshot is missing")))
                }
            };
        };
        if newest.end_offset > end && is_alone {
            let snapshot = newest.end_offset;
            let detail = format!("the log ends at {end}, before its snapshot at {snapshot}");
            return Err(self.damaged(detail));
        }
        if newest.end_offset > end {
            return Ok(self.begin_at(newest)?);
        }
        let is_at_start = |id: &SnapshotId| id.end_offset >= start;
        match self.snapshots.iter().copied().find(is_at_start) {
            Some(first) if start > 0 && first.end_offset > start => self.delete_before(first),
            Some(first) if start > 0 => Ok(self.delete_snapshots_before(first)?),
            Some(_) => Ok(()),
            None => Err(self.damaged(format!("no snapshot covers the log before {start}"))),
        }
    }

    fn scan(&mut self, loaded: &mut Loaded) -> Result<(), StartError> {
        let (start, end, mut new_bytes) = (self.log.start(), self.log.end(), 0);
        self.for_each_batch(start, end, |this, batch, _| {
            batch.check_crc().map_err(|error| this.damaged(error))?;
            let appended = this.summary_of(batch)?;
            if appended.epoch < loaded.log.last().epoch || appended.end <= loaded.log.end() {
                return Err(this.damaged(format!("offsets or epochs decrease at {}", appended.end)));
            }
            loaded.log.append(appended.epoch, appended.end);
            if appended.end > loaded.applied {
                new_bytes += batch.size_in_bytes() as u64;
            }
            for (offset, record) in appended.control {
                if let ControlRecord::LeaderChange(change) = &record {
                    loaded.last_voters = Some(change.voters.iter().map(|(id, _)| *id).collect());
                }
                if offset >= loaded.applied {
                    loaded.voters.note(Some(offset), &record);
                }
            }
            Ok(())
        })?;
        self.bytes_since_snapshot = new_bytes;
        Ok(())
    }

    /// The records of `bootstrap.checkpoint`, where Kafka before 4.1 writes them.
    fn bootstrap_records(&self, dir: &LogDir) -> Result<Vec<MetadataRecord>, StartError> {
        let path = dir.folder().join(file_names::BOOTSTRAP_CHECKPOINT);
        let exists = self.os.disk.read(&path).map_err(StorageError::at("read", &path))?.is_some();
        match exists {
            true => Ok(snapshot::read(&*self.os.disk, &path)?.records),
            false => Ok(Vec::new()),
        }
    }
}

/// What a new leader writes first: it ends the transaction of an earlier leader, and adds what a new
/// cluster still needs, the records of its formatting or klog's feature levels. `min_isr` is the
/// `min.insync.replicas` of this node's config file. `fork` may add records after those.
pub(crate) fn first_records(
    image: &Image,
    formatted: &[MetadataRecord],
    min_isr: i32,
    fork: &dyn Fn(&Image) -> Vec<MetadataRecord>,
) -> Vec<MetadataRecord> {
    let mut records = formatting(image, formatted);
    let mut next = image.clone();
    let replay = |image: &mut Image, records: &[MetadataRecord]| {
        // Appending them reports what is wrong.
        records.iter().for_each(|record| drop(image.replay(record)));
    };
    replay(&mut next, &records);
    let of_min_isr = Vec::from_iter(cluster_min_isr(&next, min_isr));
    replay(&mut next, &of_min_isr);
    records.extend(of_min_isr);
    records.extend(fork(&next));
    records
}

/// The most records in a batch, as in Kafka.
const MAX_BATCH_RECORDS: usize = 10_000;

/// Cuts the first records into batches. Several ones are a transaction, so that a crash between them
/// leaves nothing behind.
pub(crate) fn in_batches(records: Vec<MetadataRecord>) -> Vec<Vec<MetadataRecord>> {
    if records.len() <= MAX_BATCH_RECORDS {
        return if records.is_empty() { Vec::new() } else { vec![records] };
    }
    let is_aborted = matches!(records[0], MetadataRecord::AbortTransaction(_));
    let (aborted, records) = records.split_at(usize::from(is_aborted));
    let parts = records.chunks(MAX_BATCH_RECORDS).map(<[_]>::to_vec);
    let begin = [aborted, &[MetadataRecord::BeginTransaction(Default::default())]].concat();
    let end = vec![MetadataRecord::EndTransaction(Default::default())];
    std::iter::once(begin).chain(parts).chain([end]).collect()
}

fn formatting(image: &Image, formatted: &[MetadataRecord]) -> Vec<MetadataRecord> {
    use klog_image::FEATURES;
    use klog_image::records::cluster::FeatureLevelRecord;
    // Kafka's controllers begin a cluster in several batches.
    let aborted =
        image.has_transaction().then(|| MetadataRecord::AbortTransaction(Default::default()));
    if image.features().contains_key(METADATA_VERSION_FEATURE) {
        return aborted.into_iter().collect();
    }
    let is_new = |record: &&MetadataRecord| match record {
        MetadataRecord::FeatureLevel(feature) => !image.features().contains_key(&*feature.name),
        _ => true,
    };
    let formatted = formatted.iter().filter(is_new).cloned();
    let mut records: Vec<MetadataRecord> = aborted.into_iter().chain(formatted).collect();
    let has_version = |record: &MetadataRecord| matches!(record, MetadataRecord::FeatureLevel(it) if *it.name == *METADATA_VERSION_FEATURE);
    if !records.iter().any(has_version) {
        records.extend(FEATURES.map(|(name, _, highest)| {
            let name = name.into();
            FeatureLevelRecord { name, feature_level: highest, ..Default::default() }.into()
        }));
    }
    records
}
