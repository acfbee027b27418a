//! The metadata log `__cluster_metadata-0` on this node's disk, with its snapshots and the file
//! `quorum-state`. It interprets control records; the metadata are the caller's.

use std::path::Path;

use bytes::Bytes;

use super::metadata_partition;
use super::snapshot::{self, Content, SnapshotId};
use super::start_error::StartError;
use crate::replay::summarize;
use klog_base::{LeaderEpoch, Millis, Offset, TopicId};
use klog_config::TopicConfig;
use klog_image::{Image, MetadataRecord, remove_newer_fields};
use klog_log::{Log, LogDir, RESERVED_BYTES, SpaceReserve, StorageError, file_names};
use klog_os::{Disk, Os};
use klog_raft::{AppendedBatch, ElectionState, LogEnd};
use klog_record::control::ControlRecord;
use klog_record::{Batch, BatchBuilder, BatchOptions, Checked, split_fetched};

/// The most bytes to read at once.
const READ_BYTES: usize = 4 << 20;

pub(crate) struct MetadataLog {
    pub(super) os: Os,
    reserve: SpaceReserve,
    pub(super) log: Log,
    /// The newest snapshot, until `load` uses it.
    pub(super) newest: Option<(SnapshotId, Content)>,
    /// Oldest first, without the one with which the quorum was formatted.
    pub(super) snapshots: Vec<SnapshotId>,
    /// Bytes appended since the last snapshot.
    pub(super) bytes_since_snapshot: u64,
    /// Bytes between two snapshots.
    snapshot_bytes: u64,
}

/// The newest snapshot; `None` without one, as in a new directory.
fn read_newest(
    disk: &dyn Disk,
    folder: &Path,
) -> Result<Option<(SnapshotId, Content)>, StartError> {
    if disk.list(folder).is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound) {
        return Ok(None);
    }
    let Some(newest) = snapshot::list(disk, folder)?.pop() else { return Ok(None) };
    Ok(Some((newest, snapshot::read(disk, &newest.path(folder))?)))
}

/// The part of the disk's reserve that a decision must leave. Deleting a topic makes room, and may take
/// all. Changes of leaders and nodes keep the partitions readable, and may take half.
fn reserve_floor(records: &[MetadataRecord]) -> u64 {
    use MetadataRecord::{
        BrokerRegistrationChange, PartitionChange, RegisterBroker, RegisterController, RemoveTopic,
    };
    let is_upkeep = |record: &MetadataRecord| {
        matches!(
            record,
            PartitionChange(_)
                | BrokerRegistrationChange(_)
                | RegisterBroker(_)
                | RegisterController(_)
        )
    };
    match records.iter().any(|record| matches!(record, RemoveTopic(_))) {
        true => 0,
        false if records.iter().all(is_upkeep) => RESERVED_BYTES / 2,
        false => u64::MAX,
    }
}

impl MetadataLog {
    /// Opens or creates the log in `dir`.
    ///
    /// # Errors
    /// See [`StartError`].
    pub(crate) fn open(
        os: &Os,
        dir: &LogDir,
        snapshot_bytes: u64,
    ) -> Result<MetadataLog, StartError> {
        let config = TopicConfig {
            segment_bytes: 64 << 20,
            retention_ms: -1,
            delete: false,
            ..TopicConfig::default()
        };
        // Opening the log deletes files that the snapshot has replaced, so the snapshot must be whole.
        let newest = read_newest(&*os.disk, &dir.folder().join(metadata_partition().to_string()))?;
        let (mut log, recovered) =
            dir.open_metadata_log(&metadata_partition(), TopicId::METADATA, config.into())?;
        if recovered.truncated_bytes > 0 {
            let (folder, bytes) = (log.folder().display(), recovered.truncated_bytes);
            tracing::warn!(%folder, bytes, "removed an incomplete batch from the end of the metadata log");
        }
        log.check_all()?;
        Ok(MetadataLog {
            os: os.clone(),
            reserve: dir.reserve(),
            log,
            newest,
            snapshots: Vec::new(),
            bytes_since_snapshot: 0,
            snapshot_bytes,
        })
    }

    pub(crate) fn folder(&self) -> &Path {
        self.log.folder()
    }

    /// Whether the log accepts no more records until a restart.
    pub(crate) fn is_offline(&self) -> bool {
        self.log.is_offline()
    }

    fn now(&self) -> Millis {
        self.os.clock.now()
    }

    pub(super) fn damaged(&self, detail: impl ToString) -> StartError {
        StartError::Damaged { path: self.folder().into(), detail: detail.to_string() }
    }

    /// Reads the file `quorum-state`; `None` without one.
    ///
    /// # Errors
    /// The file cannot be read or parsed. Ignoring it could repeat a vote.
    pub(crate) fn election(&self) -> Result<Option<ElectionState>, StorageError> {
        let path = self.folder().join(file_names::QUORUM_STATE);
        let Some(bytes) = self.os.disk.read(&path).map_err(StorageError::at("read", &path))? else {
            return Ok(None);
        };
        let state = ElectionState::parse(&bytes).map_err(std::io::Error::other);
        state.map(Some).map_err(StorageError::at("parse", path))
    }

    /// The fixed voters in the file `quorum-state`.
    pub(crate) fn voters_of_last_election(&self) -> Option<Vec<i32>> {
        let bytes = self.os.disk.read(&self.folder().join(file_names::QUORUM_STATE)).ok()??;
        ElectionState::fixed_voters(&bytes)
    }

    /// Replaces the file `quorum-state`, durably.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub(crate) fn save_election(
        &self,
        state: &ElectionState,
        kraft_version: i16,
        voters: impl IntoIterator<Item = i32>,
    ) -> Result<(), StorageError> {
        let path = self.folder().join(file_names::QUORUM_STATE);
        let text = state.to_json(kraft_version, voters).map_err(std::io::Error::other);
        let text = text.map_err(StorageError::at("write", &path))?;
        loop {
            match self.os.disk.replace(&path, &text).map_err(StorageError::at("write", &path)) {
                Err(error) if error.is_no_room() && self.reserve.shrink(0) => {}
                saved => return saved,
            }
        }
    }

    /// Appends a decision's records as one batch: all of them count, or none. Returns the image that
    /// they change `image` into.
    ///
    /// # Errors
    /// See [`StartError`]. The log is unchanged, unless it is offline.
    pub(crate) fn append(
        &mut self,
        image: &Image,
        records: &[MetadataRecord],
        epoch: LeaderEpoch,
    ) -> Result<(Image, AppendedBatch), StartError> {
        let encoded = self.encode(image, records);
        let (next, bytes) = encoded.map_err(|cause| StartError::Unstorable(cause.to_string()))?;
        let append = |this: &mut MetadataLog| this.append_batch(bytes.clone(), epoch);
        Ok((next, self.with_reserve(reserve_floor(records), append)?))
    }

    /// Repeats `append` on a full disk, while the reserve has more than `floor` bytes to give.
    fn with_reserve<T>(
        &mut self,
        floor: u64,
        append: impl Fn(&mut MetadataLog) -> Result<T, StartError>,
    ) -> Result<T, StartError> {
        loop {
            match append(self) {
                Err(error)
                    if error.is_no_room() && !self.is_offline() && self.reserve.shrink(floor) => {}
                done => return done,
            }
        }
    }

    fn encode(
        &self,
        image: &Image,
        records: &[MetadataRecord],
    ) -> Result<(Image, Bytes), Box<dyn std::error::Error>> {
        let (now, mut next) = (self.now(), image.clone());
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for record in records {
            let mut record = record.clone();
            // A Kafka with the finalized metadata.version has to be able to read the record.
            remove_newer_fields(&mut record, next.metadata_version());
            next.replay(&record)?;
            let value = record.encode_at(next.metadata_version())?;
            builder.append(now.0, None, Some(&value), [])?;
        }
        Ok((next, builder.build()?))
    }

    /// Appends control records as one batch.
    ///
    /// # Errors
    /// See [`StartError`]. The log is unchanged, unless it is offline.
    pub(crate) fn append_control(
        &mut self,
        records: &[ControlRecord],
        epoch: LeaderEpoch,
    ) -> Result<AppendedBatch, StartError> {
        let bytes = ControlRecord::quorum_batch(records, self.now())?;
        let first = self.log.end().get();
        let mut appended = self.with_reserve(0, |this| this.append_batch(bytes.clone(), epoch))?;
        appended.control = (first..).map(Offset::new).zip(records.iter().cloned()).collect();
        Ok(appended)
    }

    fn append_batch(
        &mut self,
        bytes: Bytes,
        epoch: LeaderEpoch,
    ) -> Result<AppendedBatch, StartError> {
        let size = bytes.len();
        let batch = Batch::new(bytes).map_err(|error| self.damaged(error))?;
        // The clock may have moved on since the batch was built.
        let max_timestamp = Millis(batch.header().max_timestamp);
        let checked = Checked { max_timestamp, decompressed_bytes: size };
        self.log.append(&batch, &checked, epoch, self.now())?;
        self.bytes_since_snapshot += size as u64;
        Ok(AppendedBatch { epoch, end: self.log.end(), control: Vec::new() })
    }

    /// Appends a leader's batches. Those after the first one with an epoch above `epoch` do not
    /// count.
    ///
    /// # Errors
    /// See [`StartError`]. The log is unchanged, unless it is offline.
    pub(crate) fn append_fetched(
        &mut self,
        bytes: Bytes,
        epoch: LeaderEpoch,
    ) -> Result<Vec<AppendedBatch>, StartError> {
        let end = self.log.end();
        self.with_reserve(0, |this| {
            let appended = this.log.append_as_follower(bytes.clone(), epoch, this.now());
            if appended.is_err() && this.log.end() > end {
                this.log.truncate_to(end)?;
            }
            Ok(appended.map(drop)?)
        })?;
        let mut appended = Vec::new();
        for batch in split_fetched(bytes) {
            let batch = batch.map_err(|error| self.damaged(error))?;
            if batch.header().last_offset() >= self.log.end().get() {
                break;
            }
            self.bytes_since_snapshot += batch.size_in_bytes() as u64;
            appended.push(self.summary_of(&batch)?);
        }
        Ok(appended)
    }

    /// The summary of a batch for the quorum.
    ///
    /// # Errors
    /// `Damaged`.
    pub(super) fn summary_of(&self, batch: &Batch) -> Result<AppendedBatch, StartError> {
        summarize(batch).map_err(|error| self.damaged(error))
    }

    /// Flushes the log.
    ///
    /// # Errors
    /// The disk failed.
    pub(crate) fn flush(&mut self) -> Result<(), StartError> {
        if let Some(plan) = self.log.flush_plan()? {
            plan.run()?;
            self.log.flushed(plan.up_to());
        }
        Ok(())
    }

    /// Removes the records from `end` on.
    ///
    /// # Errors
    /// The disk failed.
    pub(crate) fn truncate(&mut self, end: Offset) -> Result<(), StorageError> {
        self.log.truncate_to(end)
    }

    /// Passes the batches from `from` up to `end` to `apply`, with the offset where the batch's
    /// records begin to count.
    ///
    /// # Errors
    /// The log cannot be read, or `apply` failed.
    pub(crate) fn for_each_batch(
        &mut self,
        mut from: Offset,
        end: Offset,
        mut apply: impl FnMut(&MetadataLog, &Batch, Offset) -> Result<(), StartError>,
    ) -> Result<(), StartError> {
        while from < end {
            let bytes = self.read(from, end, READ_BYTES)?;
            if bytes.is_empty() {
                return Err(self.damaged(format!("offset {from} is missing")));
            }
            for batch in split_fetched(bytes) {
                let batch = batch.map_err(|error| self.damaged(error))?;
                apply(self, &batch, from)?;
                from = Offset::new(batch.header().last_offset().max(0)).plus(1);
            }
        }
        Ok(())
    }

    /// Whole batches from an offset on, up to `end`.
    ///
    /// # Errors
    /// The log cannot be read.
    pub(crate) fn read(
        &mut self,
        from: Offset,
        end: Offset,
        max_bytes: usize,
    ) -> Result<Bytes, StartError> {
        let slice = self.log.read(|log| log.slice(from, end, max_bytes, true))?;
        let failed = |error| StorageError::at("read", self.log.folder())(error);
        let mut parts = Vec::new();
        for part in &slice.slices {
            parts.push(part.read().map_err(failed)?);
        }
        Ok(match parts.len() {
            1 => parts.remove(0),
            _ => parts.concat().into(),
        })
    }

    /// Whether enough was appended since the last snapshot for a new one. After a restart, most of it may
    /// not be committed yet: a snapshot that ends at `committed` could be the last one again.
    pub(crate) fn is_snapshot_due(&self, committed: Offset) -> bool {
        let last = self.snapshots.last().map_or(0, |id| id.end_offset);
        self.bytes_since_snapshot > self.snapshot_bytes && committed.get() > last
    }

    /// Writes a snapshot of the committed state, which ends at `end`.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub(crate) fn write_snapshot(
        &mut self,
        end: Offset,
        quorum: Vec<ControlRecord>,
        image: &Image,
    ) -> Result<LogEnd, StorageError> {
        let epoch = Offset::from_wire(end.get() - 1).and_then(|last| self.log.epoch_of(last));
        let id = LogEnd { epoch: epoch.unwrap_or_default(), offset: end };
        let content = Content { quorum, records: image.to_records() };
        let path = SnapshotId::from(id).path(self.folder());
        let (epoch, version) = (id.epoch.get(), image.metadata_version());
        snapshot::write(&*self.os.disk, &path, epoch, &content, version, self.now())?;
        self.snapshots.push(id.into());
        self.bytes_since_snapshot = 0;
        Ok(id)
    }

    /// Lets the log begin at a snapshot, and deletes older ones.
    ///
    /// # Errors
    /// The disk failed.
    pub(crate) fn delete_before(&mut self, id: SnapshotId) -> Result<(), StartError> {
        let now = self.now();
        self.log.roll()?;
        let start = Offset::from_wire(id.end_offset).unwrap_or_default();
        self.log.delete_records(start, now)?;
        self.log.delete_pending_files(now)?;
        self.delete_snapshots_before(id)?;
        Ok(())
    }

    /// Removes the snapshots before `id`, except for the one with which the quorum was formatted.
    pub(super) fn delete_snapshots_before(&mut self, id: SnapshotId) -> Result<(), StorageError> {
        let kept = self.snapshots.partition_point(|snapshot| *snapshot < id);
        for old in self.snapshots.drain(..kept) {
            let path = old.path(self.log.folder());
            self.os.disk.remove_if_there(&path).map_err(StorageError::at("remove", path))?;
        }
        Ok(())
    }

    /// Stores a snapshot of the leader, and lets an empty log begin at its end.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub(crate) fn install(&mut self, id: SnapshotId, content: &[u8]) -> Result<(), StorageError> {
        let path = id.path(self.folder());
        self.os.disk.replace(&path, content).map_err(StorageError::at("write", &path))?;
        self.snapshots.push(id);
        self.begin_at(id)
    }

    /// Replaces the log by an empty one after a snapshot.
    pub(super) fn begin_at(&mut self, id: SnapshotId) -> Result<(), StorageError> {
        let start = Offset::from_wire(id.end_offset).unwrap_or_default();
        self.log.truncate_fully_to(start, self.now())?;
        self.bytes_since_snapshot = 0;
        self.delete_snapshots_before(id)
    }

    /// A part of a snapshot's file, and the size of the file. `None` if there is no such snapshot.
    ///
    /// # Errors
    /// The disk failed.
    pub(crate) fn snapshot_part(
        &self,
        id: SnapshotId,
        position: u64,
        max_bytes: usize,
    ) -> Result<Option<(Bytes, u64)>, StorageError> {
        snapshot::read_part(&*self.os.disk, &id.path(self.folder()), position, max_bytes)
    }

    /// Closes the log.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub(crate) fn close(&mut self) -> Result<(), StorageError> {
        self.log.close()
    }
}
