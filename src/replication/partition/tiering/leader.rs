//! A leader's work on the bucket: fencing, retention, uploads and the deletion of objects.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use futures_util::future::try_join_all;
use tokio::sync::{MappedMutexGuard, MutexGuard};

use super::{TieredReplica, Tiering, set_uploaded};
use crate::local::Partition;
use crate::retention::DeletionReport;
use klog_base::{LeaderEpoch, Offset, millis};
use klog_log::{Deletion, StorageError, Upload};
use klog_os::steady_ms;
use klog_remote::{
    Archive, ArchiveRules, BLOCK_BYTES, Limits, LocalLog, Manifest, RemoteError, Retention, Token,
    write_segment,
};

/// Retention gets its turn after so many uploads.
const UPLOADS_PER_ROUND: usize = 32;
/// Objects stay so long after the manifest has dropped them, so that an operator can bring it back.
const GRACE_ROUNDS: i64 = 20;
const PARALLEL_DELETES: usize = 8;
/// A changed throttle takes effect after this time.
const MOST_THROTTLED_MS: i64 = 1000;

impl Tiering {
    /// Commits a new log start offset of a partition that this broker leads.
    pub async fn delete_records(
        self: &Arc<Tiering>,
        partition: &Arc<Partition>,
        before: Offset,
    ) -> Result<(), RemoteError> {
        let replica = self.find(partition)?;
        self.run(async move {
            let raise = async {
                let gives_up_bucket = before >= replica.partition.log().start();
                let epoch = replica.partition.leader_epoch();
                let raised =
                    replica.open(epoch, gives_up_bucket).await?.raise_start(before).await?;
                replica.committed(epoch, raised)
            };
            let done =
                raise.await.inspect_err(|error| replica.report(error, "cannot delete records"));
            replica.tier.wake.notify_one();
            done
        })
        .await
    }
}

impl TieredReplica {
    /// One round. Returns whether further segments wait for their upload.
    pub(super) async fn lead(&self, sweeps: bool) -> Result<bool, RemoteError> {
        let epoch = self.partition.leader_epoch();
        drop(self.open(epoch, false).await?);
        // A damaged page must not stop uploads, nor a gap retention.
        let retained = self.retain(epoch).await;
        let uploaded = self.upload_all(epoch).await;
        self.delete_local_copies()?;
        let deleted = self.delete_garbage(epoch, sweeps).await;
        retained.and(deleted).and(uploaded)
    }

    fn check_leads(&self, epoch: LeaderEpoch) -> Result<(), RemoteError> {
        let partition = &self.partition;
        let leads = partition.leads() && partition.leader_epoch() == epoch;
        let is_current = leads && !partition.is_deleted() && partition.log().is_tiered();
        is_current.then_some(()).ok_or(RemoteError::Outdated)
    }

    /// Lets the leader of this epoch serve. An empty log continues at `end`, after the bucket's records.
    pub(super) fn continue_after(
        &self,
        epoch: LeaderEpoch,
        end: Offset,
    ) -> Result<(), RemoteError> {
        let now = self.tiering.os.clock.now();
        self.with_log(|replica| {
            if replica.leader_epoch() != epoch {
                return Ok(());
            }
            if replica.awaits_bucket() && end > Offset::ZERO {
                // Producer ids of a restored topic belong to another cluster.
                let begun = replica.log.begin_behind_bucket(end, None, now);
                self.partition.truncated(replica);
                begun.and_then(|()| replica.log.begin_epoch(epoch))?;
                tracing::info!(partition = %self.partition.id, %end, "the empty log continues after the records in the bucket");
            }
            replica.log.set_bucket_opened_in(epoch);
            Ok::<_, StorageError>(())
        })
    }

    /// The archive of this epoch, with its manifest. `gives_up_bucket` accepts a lost manifest.
    async fn open(
        &self,
        epoch: LeaderEpoch,
        gives_up_bucket: bool,
    ) -> Result<MappedMutexGuard<'_, Archive>, RemoteError> {
        self.tiering.claim().await?;
        let mut slot = self.tier.archive.lock().await;
        self.check_leads(epoch)?;
        slot.take_if(|archive| archive.epoch() != epoch);
        let new = || {
            Archive::new(&self.tier.folder, self.tiering.os.clone(), epoch, ArchiveRules::default())
        };
        let mut archive = MutexGuard::map(slot, |slot| slot.get_or_insert_with(new));
        let is_opened = self.partition.log().bucket_opened_in() == Some(epoch);
        if archive.manifest().is_ok() && is_opened {
            return Ok(archive);
        }
        let _permit = self.tiering.manifest_requests.acquire().await;
        let local = LocalLog { gives_up_bucket, ..self.local_log(epoch)? };
        let manifest = archive.open(&local, |offset| self.crc_at(offset)).await?;
        self.publish(manifest.clone());
        self.continue_after(epoch, manifest.end())?;
        self.committed(epoch, manifest)?;
        self.partition.wake();
        Ok(archive)
    }

    fn local_log(&self, epoch: LeaderEpoch) -> Result<LocalLog, RemoteError> {
        let local = self.with_log(|replica| {
            let (log, number) = (&replica.log, self.partition.id.partition.get());
            let tiering = &log.config().tiering;
            let source = tiering.source.clone().filter(|_| number < tiering.source_partitions);
            let leader = replica.leader().filter(|leader| leader.epoch() == epoch);
            Ok::<_, StorageError>(leader.map(|leader| LocalLog {
                start: log.start(),
                end: log.end(),
                epoch_start: leader.epoch_start(),
                epochs: log.epochs().to_vec(),
                awaits_bucket: replica.awaits_bucket(),
                relies_on_bucket: log.relies_on_bucket(),
                gives_up_bucket: false,
                source: source.map(|source| (source, number)),
                lineage: self.tiering.lineage(log),
            }))
        });
        local?.ok_or(RemoteError::Outdated)
    }

    /// Applies a manifest that this leader has committed to its log.
    fn committed(&self, epoch: LeaderEpoch, manifest: Arc<Manifest>) -> Result<(), RemoteError> {
        self.publish(manifest.clone());
        let last = manifest.entries.last();
        let token =
            last.is_none_or(|it| !it.is_page).then(|| Token::of(&manifest, last, manifest.end()));
        self.with_log(|replica| match replica.leader_epoch() == epoch {
            true => set_uploaded(&mut replica.log, manifest.end(), token),
            false => Ok(()),
        })
    }

    /// Total retention: commits the new start, and then deletes local records below it.
    async fn retain(&self, epoch: LeaderEpoch) -> Result<(), RemoteError> {
        let mut archive = self.open(epoch, false).await?;
        let config = self.partition.log().config().clone();
        let (total, local) = (config.total_retention(), config.local_retention());
        let set_ms = config.tiering.retention_set_ms;
        let (ms, bytes) = archive.note_limits(Limits { total, local }, set_ms).await?;
        let is_held = (ms, bytes) != total;
        if !self.tier.is_retention_held.swap(is_held, Relaxed) && is_held {
            let id = &self.partition.id;
            tracing::warn!(
                "{id} keeps retention.ms={ms} and retention.bytes={bytes}, which were set after these metadata were copied; `klog topics alter {} -c retention.ms={ms} -c retention.bytes={bytes}` confirms them",
                id.topic
            );
        }
        let (before, now) = (archive.manifest()?, self.tiering.os.clock.now());
        let local_bytes = self.partition.log().bytes_from(before.end());
        let limits = Retention { ms, bytes, local_bytes, now };
        let mut manifest = archive.retain(limits).await?;
        if manifest.entries.is_empty()
            && !is_held
            && let Some(start) = self.with_log(|replica| replica.log.start_after_retention(now))?
        {
            manifest = archive.raise_start(start).await?;
        }
        let (id, start) = (&self.partition.id, manifest.start());
        if start > before.start() {
            let bytes = before.bytes.saturating_sub(manifest.bytes);
            tracing::info!(partition = %id, offsets = %format_args!("{}..{start}", before.start), bytes, "retention deleted records in the bucket");
        }
        self.committed(epoch, manifest)?;
        let deletion = self.with_log(|replica| match replica.leader_epoch() == epoch {
            true => replica.log.delete_records(start.min(replica.log.high_watermark()), now),
            false => Ok(Deletion::from(start)),
        })?;
        DeletionReport::new("retention deleted records").add(id, &deletion);
        if start > before.start() {
            self.partition.wake();
        }
        Ok(())
    }

    async fn upload_all(&self, epoch: LeaderEpoch) -> Result<bool, RemoteError> {
        let now = self.tiering.os.clock.now();
        if self.partition.log().config().tiering.copy_disable {
            return Ok(false);
        }
        // A full disk cannot roll, and gets room only after the uploads.
        let rolled = self.with_log(|replica| replica.log.roll_if_old(now));
        if matches!(rolled, Ok(true)) {
            // Only records on disk are uploaded.
            klog_os::in_place(|| self.partition.flush_now()).map_err(RemoteError::local)?;
        }
        for _ in 0..UPLOADS_PER_ROUND {
            let start = self.partition.log().start();
            let from = self.open(epoch, false).await?.next_offset(start)?;
            let find = || self.partition.read(|log| log.next_upload(from, now));
            let found = klog_os::in_place(find).map_err(RemoteError::local)?;
            // A follower's log may have other records.
            self.check_leads(epoch)?;
            let Some(upload) = found else { return rolled.map(|_| false) };
            self.upload(epoch, &upload).await?;
        }
        Ok(true)
    }

    /// The archive stays free meanwhile, for DeleteRecords.
    async fn upload(&self, epoch: LeaderEpoch, upload: &Upload) -> Result<(), RemoteError> {
        let Tiering { os, uploads, stats, .. } = &*self.tiering;
        let permit = uploads.acquire().await;
        let pace = |bytes| self.pace(epoch, bytes);
        let written = write_segment(&self.tier.folder, os, (upload, BLOCK_BYTES), pace).await;
        drop(permit);
        let commit = async {
            let (entry, known_end) = (written?, self.partition.log().high_watermark());
            let bytes = entry.bytes;
            let manifest = self.open(epoch, false).await?.append(entry, known_end).await?;
            stats.uploaded_bytes.add(bytes);
            stats.uploaded_segments.bump();
            self.committed(epoch, manifest)
        };
        let done = commit.await;
        if done.is_err() {
            self.suspect_orphans().await;
        }
        done
    }

    /// Waits until `remote.log.manager.copy.max.bytes.per.second` allows another block.
    async fn pace(&self, epoch: LeaderEpoch, bytes: usize) -> Result<(), RemoteError> {
        loop {
            self.check_leads(epoch)?;
            let wait_ms = self.tiering.copy_quota.lock().wait_ms(steady_ms());
            let Some(wait_ms) = wait_ms else { break };
            tokio::time::sleep(millis(wait_ms.clamp(1, MOST_THROTTLED_MS))).await;
        }
        self.tiering.copy_quota.lock().record(bytes as u64, steady_ms());
        Ok(())
    }

    async fn suspect_orphans(&self) {
        self.tier.archive.lock().await.iter_mut().for_each(Archive::suspect_orphans);
    }

    async fn delete_garbage(&self, epoch: LeaderEpoch, sweeps: bool) -> Result<(), RemoteError> {
        let mut archive = self.open(epoch, false).await?;
        // An outdated manifest does not name the segments that would close its gap.
        if archive.manifest()?.end() < self.partition.log().start() {
            return Ok(());
        }
        if sweeps {
            archive.suspect_orphans();
        }
        let _permit = self.tiering.manifest_requests.acquire().await;
        let garbage = archive
            .take_garbage(GRACE_ROUNDS.saturating_mul(self.tiering.config.interval_ms))
            .await?;
        drop((archive, _permit));
        for names in garbage.chunks(PARALLEL_DELETES) {
            let folders = Vec::from_iter(names.iter().map(|name| self.tier.folder.join(name)));
            let deletes = Vec::from_iter(folders.iter().map(|folder| folder.delete_all()));
            if let Err(error) = try_join_all(deletes).await {
                self.suspect_orphans().await;
                return Err(error);
            }
        }
        Ok(())
    }
}
