//! A follower only reads the bucket: to learn which local segments may go, and to begin its log behind
//! the records that its leader no longer has.

use std::sync::Arc;
use std::sync::atomic::Ordering::{Acquire, Release};

use super::{TieredReplica, Tiering, set_uploaded};
use crate::local::Partition;
use klog_base::Offset;
use klog_log::StorageError;
use klog_remote::{Pages, RemoteError, Token};
use klog_replica::FetchPosition;

impl Tiering {
    /// Handles OFFSET_MOVED_TO_TIERED_STORAGE for a fetch from `position`, in the background.
    /// `local_start` is the start of the leader's local log.
    pub fn begin_follower(
        self: &Arc<Tiering>,
        partition: &Arc<Partition>,
        position: FetchPosition,
        local_start: Offset,
    ) {
        let Ok(replica) = self.find(partition) else { return };
        if replica.tier.is_beginning.swap(true, Acquire) {
            return;
        }
        self.spawn(async move {
            if let Err(error) = replica.begin(position, local_start).await {
                replica.report(&error, "the follower cannot begin after the records in the bucket");
            }
            replica.tier.is_beginning.store(false, Release);
        });
    }
}

impl TieredReplica {
    /// One round. Sends a request only if a segment waits for its deletion.
    pub(super) async fn follow(&self) -> Result<(), RemoteError> {
        self.tier.archive.lock().await.take();
        self.delete_local_copies()?;
        let now = self.tiering.os.clock.now();
        let is_waiting =
            self.with_log(|replica| replica.log.exceeds_local_retention(now))?.is_some();
        if !is_waiting && self.tier.manifest.lock().is_some() {
            return Ok(());
        }
        let manifest = self.refresh().await?;
        if manifest.revision == 0 {
            return Ok(());
        }
        let (offsets, epochs, truncations) = {
            let log = self.partition.log();
            ((log.start(), log.high_watermark()), log.epochs().to_vec(), log.truncations())
        };
        let (mut pages, crc_at) = (Pages::new(&self.tier.folder), |offset| self.crc_at(offset));
        let end = pages.common_end(&manifest, offsets, &epochs, crc_at).await?;
        // The segment is this log's if they have a record in common, or if its leader says so.
        let is_own =
            end > offsets.0 || manifest.leader_epoch == self.partition.leader_epoch().get();
        let token = pages.token(&manifest, end).await?.filter(|_| is_own);
        self.with_log(|replica| match truncations.is_outdated() || replica.leader().is_some() {
            true => Ok(()),
            false => set_uploaded(&mut replica.log, end, token),
        })?;
        self.delete_local_copies()
    }

    /// Begins at the first end of a remote segment from which the leader has all records. The
    /// snapshot there has the producer states.
    async fn begin(&self, position: FetchPosition, local_start: Offset) -> Result<(), RemoteError> {
        let (manifest, folder) = (self.refresh().await?, &self.tier.folder);
        // Before the leader's first write, the manifest may have records that the leader lacks.
        let is_of_leader = manifest.leader_epoch == position.leader_epoch.get();
        let is_fenced = manifest.revision > 0 && (is_of_leader || self.tiering.only_reads);
        if !is_fenced || local_start <= position.offset {
            return Err(RemoteError::Outdated);
        }
        if manifest.end() < local_start {
            let (url, end) = (folder.url().to_string(), manifest.end());
            return Err(RemoteError::Gap { url, end, local_start });
        }
        let last = Pages::new(folder).find(&manifest, local_start.get() - 1).await?;
        let start = last.as_ref().map_or(local_start, |last| Offset::new(last.end));
        let token = last.as_ref().map(|last| Token::of(&manifest, Some(last), start));
        let snapshot = match last.filter(|last| last.source.is_none()) {
            Some(last) => last.snapshot(folder).await,
            None => Ok(None),
        };
        let snapshot = match snapshot {
            // A replica without producer states is better than none.
            Err(error) if error.is_damage() => {
                self.tiering.report(
                    &error,
                    &self.partition.id,
                    "; the follower begins without producer states",
                );
                None
            }
            snapshot => snapshot?,
        };
        let now = self.tiering.os.clock.now();
        self.with_log(|replica| {
            if replica.fetch_position() == Some(position) {
                let begun = replica.log.begin_behind_bucket(start, snapshot.as_deref(), now);
                self.partition.truncated(replica);
                begun.and_then(|()| set_uploaded(&mut replica.log, start, token))?;
                tracing::info!(partition = %self.partition.id, %start, "the follower begins after the records in the bucket");
            }
            Ok::<_, StorageError>(())
        })
    }
}
