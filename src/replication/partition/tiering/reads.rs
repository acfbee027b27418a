//! Reads below the start of the local log. OFFSET_OUT_OF_RANGE follows only from a manifest that was
//! read, never from a failure: consumers would skip records.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;

use super::{TieredReplica, Tiering};
use crate::local::Partition;
use klog_base::{ErrorCode, LeaderEpoch, Millis, Offset};
use klog_log::TimedOffset;
use klog_os::steady_ms;
use klog_remote::{Manifest, Pages, RemoteBatches, RemoteError, View};

/// The pause before a parked fetch asks a failing store again.
const RETRY: Duration = Duration::from_millis(300);
/// Fetches get an error for this time after a read has met damage.
const DAMAGED_MS: i64 = 2000;
/// The most offsets of a partition that are loaded at once. Other fetches wait.
const MAX_LOADING: usize = 64;

/// An offset that the bucket has to tell.
#[derive(Clone, Copy, Debug)]
pub enum RemoteOffset {
    Earliest,
    LastUploaded,
    FirstPending,
    /// The first record with at least this timestamp.
    At(Millis),
    /// The first record with the largest timestamp, if that is at least the given one.
    Largest(Millis),
}

impl Tiering {
    /// Reads batches from the cache, and never waits. `None` if they are not there yet, or throttled;
    /// the partition wakes its parked requests once they are loaded.
    ///
    /// # Errors
    /// KAFKA_STORAGE_ERROR if the objects are damaged or missing.
    pub fn try_read(
        self: &Arc<Tiering>,
        partition: &Arc<Partition>,
        from: Offset,
        limits: (usize, bool),
    ) -> Result<Option<RemoteBatches>, ErrorCode> {
        let Ok(replica) = self.find(partition) else { return Ok(None) };
        let (tier, now) = (&replica.tier, steady_ms());
        if self.fetch_quota.lock().wait_ms(now).is_some() {
            return Ok(None);
        }
        let mut damaged = tier.damaged.lock();
        damaged.retain(|(_, at)| now - at < DAMAGED_MS);
        if damaged.iter().any(|(offset, _)| *offset == from) {
            return Err(ErrorCode::KafkaStorageError);
        }
        drop(damaged);
        if let Some(view) = replica.view_with(from)
            && let Some(Ok(batches)) = self.reader.read(&view, from, limits).now_or_never()
        {
            return Ok(Some(batches));
        }
        let mut loading = tier.loading.lock();
        if loading.len() < MAX_LOADING && loading.insert(from) {
            self.spawn(replica.clone().load(from));
        }
        Ok(None)
    }

    /// Counts bytes from the bucket that a client gets.
    pub fn served(&self, bytes: usize) {
        self.stats.read_bytes.add(bytes as u64);
        self.fetch_quota.lock().record(bytes as u64, steady_ms());
    }

    /// Reads at least one batch. `None` if the log starts above `from`.
    pub async fn read(
        self: &Arc<Tiering>,
        partition: &Arc<Partition>,
        from: Offset,
        max_bytes: usize,
    ) -> Result<Option<RemoteBatches>, RemoteError> {
        let replica = self.find(partition)?;
        self.run(async move { replica.read(from, (max_bytes, true)).await }).await
    }

    /// `None` if the bucket has no such record. Search the local log first: its start only rises.
    pub async fn find_offset(
        self: &Arc<Tiering>,
        partition: &Arc<Partition>,
        wanted: RemoteOffset,
    ) -> Result<Option<TimedOffset>, RemoteError> {
        let replica = self.find(partition)?;
        self.run(async move {
            let found = match replica.find_offset(wanted, false).await {
                // Retention may have deleted the segment.
                Err(RemoteError::Missing { .. }) => replica.find_offset(wanted, true).await,
                found => found,
            };
            found.inspect_err(|error| replica.report(error, "cannot look up an offset"))
        })
        .await
    }
}

impl TieredReplica {
    fn view(&self, manifest: Arc<Manifest>) -> View {
        View {
            folder: self.tier.folder.clone(),
            manifest,
            local_start: self.partition.log().start(),
        }
    }

    fn view_with(&self, offset: Offset) -> Option<View> {
        let manifest = self.tier.manifest.lock().clone();
        manifest.filter(|it| (it.start()..it.end()).contains(&offset)).map(|it| self.view(it))
    }

    /// The error for offsets between the manifest and the local log.
    fn gap(&self, manifest: &Manifest) -> RemoteError {
        if manifest.entries.is_empty() && !self.partition.log().relies_on_bucket() {
            // The leader is about to raise the start.
            return RemoteError::Outdated;
        }
        let (url, local_start) = (self.tier.folder.url().to_string(), self.partition.log().start());
        RemoteError::Gap { url, end: manifest.end(), local_start }
    }

    /// Loads the objects for a parked fetch.
    async fn load(self, from: Offset) {
        if let Err(error) = self.read(from, (0, false)).await {
            let end = self.end_of_damage(&error, from).await;
            self.report_up_to(&error, &format!("cannot read offset {from}"), end);
            match error.is_damage() {
                true => {
                    *self.tier.unreadable.lock() = Some((from, error));
                    self.tier.damaged.lock().push((from, steady_ms()));
                }
                false => tokio::time::sleep(RETRY).await,
            }
        }
        self.tier.loading.lock().remove(&from);
        self.partition.wake();
    }

    /// Forgets the damage that a consumer has met, once it is repaired or its records are deleted.
    pub(super) async fn check_unreadable(&self) {
        let Some((offset, _)) = self.tier.unreadable.lock().clone() else { return };
        if !self.partition.log().is_remote(offset) || self.read(offset, (0, false)).await.is_ok() {
            self.tier.unreadable.lock().take_if(|(last, _)| *last == offset);
        }
    }

    /// The end of the segment or page that a read at `from` has found damaged.
    async fn end_of_damage(&self, error: &RemoteError, from: Offset) -> Option<Offset> {
        let View { folder, manifest, .. } = self.view_with(from).filter(|_| error.is_damage())?;
        let end = match Pages::new(&folder).find(&manifest, from.get()).await {
            Ok(segment) => segment?.end,
            Err(error) if error.is_damage() => manifest.entries_from(from.get()).first()?.end,
            Err(_) => return None,
        };
        Some(Offset::new(end))
    }

    async fn read(
        &self,
        from: Offset,
        limits: (usize, bool),
    ) -> Result<Option<RemoteBatches>, RemoteError> {
        let reader = &self.tiering.reader;
        if let Some(view) = self.view_with(from) {
            match reader.read(&view, from, limits).await {
                // Retention may have deleted the segment.
                Err(RemoteError::Missing { .. }) => {}
                read => return read.map(Some),
            }
        }
        let manifest = self.refresh().await?;
        if from < manifest.start() {
            self.partition.log().set_bucket_start(manifest.start());
            return Ok(None);
        }
        match from < manifest.end() {
            true => reader.read(&self.view(manifest), from, limits).await.map(Some),
            false => Err(self.gap(&manifest)),
        }
    }

    async fn find_offset(
        &self,
        wanted: RemoteOffset,
        refreshes: bool,
    ) -> Result<Option<TimedOffset>, RemoteError> {
        let local_start = self.partition.log().start();
        let needs_manifest =
            matches!(wanted, RemoteOffset::LastUploaded | RemoteOffset::FirstPending);
        if !needs_manifest && self.partition.log().first_offset() == local_start {
            return Ok(None);
        }
        let known = self.tier.manifest.lock().clone();
        let manifest = match known.filter(|it| it.end() >= local_start && !refreshes) {
            Some(known) => known,
            None => self.refresh().await?,
        };
        let (reader, view) = (&self.tiering.reader, self.view(manifest.clone()));
        let at = |offset: Offset| {
            let entry = manifest.entries_from(offset.get()).first();
            let leader_epoch: Option<LeaderEpoch> = match entry {
                Some(entry) => entry.epoch_of(offset.get()),
                None => self.partition.log().epoch_of(offset),
            };
            Some(TimedOffset { offset, timestamp: Millis(-1), leader_epoch })
        };
        let timestamp = match wanted {
            RemoteOffset::Earliest => {
                let first = self.partition.log().first_offset();
                return Ok(at(first).filter(|_| first < local_start));
            }
            RemoteOffset::LastUploaded if manifest.entries.is_empty() => return Ok(None),
            RemoteOffset::LastUploaded => return Ok(at(manifest.end().plus(-1))),
            RemoteOffset::FirstPending => return Ok(at(manifest.end())),
            RemoteOffset::At(timestamp) => timestamp,
            RemoteOffset::Largest(least) => match reader.max_timestamp(&view).await? {
                largest if largest < least.max(Millis(0)) => return Ok(None),
                largest => largest,
            },
        };
        match reader.find_time(&view, timestamp, local_start).await? {
            None if manifest.end() < local_start => Err(self.gap(&manifest)),
            found => Ok(found),
        }
    }
}
