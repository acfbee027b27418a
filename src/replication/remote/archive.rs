//! A leader's changes to the manifest of its partition.
//!
//! Each write has the condition that the manifest is unchanged. A leader first writes its epoch, so
//! the next write of an earlier leader fails. After any failure the leader reads the manifest again:
//! the write may have taken effect, or may still be on its way. Objects are deleted only after a
//! write that does not name them has succeeded, and a grace period is over.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::catalog::TopicDocument;
use super::folder::document;
use super::manifest::{MANIFEST, PAGE, is_own_name, new_name};
use super::segment::write_filler;
use super::{
    Branch, Condition, Entry, Limits, Lineage, Manifest, Pages, RemoteError, RemoteFolder,
    SegmentIndex, Version,
};
use klog_base::{LeaderEpoch, Millis, Offset, quoted};
use klog_os::Os;

/// A protection that the simulation removes, to show that it would notice the harm.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Sabotage {
    /// Writes have no condition.
    Unconditional,
    /// A leader ignores a later epoch in the manifest.
    IgnoresEpoch,
    /// A sweep deletes without a write after its list.
    SweepsUnconfirmed,
    /// A new leader keeps segments that its log contradicts.
    KeepsDiverged,
    /// A leader never looks for orphans.
    NoSweep,
}

#[derive(Clone, Copy, Debug)]
pub struct ArchiveRules {
    /// The manifest lists up to twice as many segments itself.
    pub page_entries: usize,
    pub sabotage: Option<Sabotage>,
}

impl Default for ArchiveRules {
    fn default() -> ArchiveRules {
        ArchiveRules { page_entries: 128, sabotage: None }
    }
}

/// The leader's log.
#[derive(Clone, Debug, Default)]
pub struct LocalLog {
    pub start: Offset,
    pub end: Offset,
    /// The end of the log at the election. Earlier leaders have uploaded nothing valid beyond it.
    pub epoch_start: Offset,
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// The log has never had a record, and will begin where the bucket ends.
    pub awaits_bucket: bool,
    /// The log has given records up because a manifest named them.
    pub relies_on_bucket: bool,
    /// The operator deletes all records below `start`, so a lost manifest does no harm.
    pub gives_up_bucket: bool,
    /// The folder of the topic that a restored topic continues, and the number of the partition.
    pub source: Option<(String, i32)>,
    pub lineage: Lineage,
}

/// The limits of both tiers together. -1: no limit.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    pub ms: i64,
    pub bytes: i64,
    /// The size of the records that are only in the local log.
    pub local_bytes: u64,
    pub now: Millis,
}

/// The remote part of a partition, as its leader of one epoch changes it.
#[derive(Debug)]
pub struct Archive {
    folder: RemoteFolder,
    os: Os,
    epoch: LeaderEpoch,
    rules: ArchiveRules,
    /// `None` before [`Archive::open`], and after a write whose outcome is unknown.
    current: Option<(Arc<Manifest>, Version)>,
    /// Whether a write of this archive has succeeded.
    has_written: bool,
    pages: Pages,
    /// Folders that the manifest does not name, each with the time when this leader first saw that.
    garbage: BTreeMap<String, Millis>,
    needs_sweep: bool,
}

impl Archive {
    pub fn new(folder: &RemoteFolder, os: Os, epoch: LeaderEpoch, rules: ArchiveRules) -> Archive {
        Archive {
            pages: Pages::new(folder),
            folder: folder.clone(),
            os,
            epoch,
            rules,
            current: None,
            has_written: false,
            garbage: BTreeMap::new(),
            needs_sweep: true,
        }
    }

    pub fn epoch(&self) -> LeaderEpoch {
        self.epoch
    }

    /// The committed manifest.
    ///
    /// # Errors
    /// `Outdated` until [`Archive::open`] has succeeded again.
    pub fn manifest(&self) -> Result<Arc<Manifest>, RemoteError> {
        self.current.as_ref().map(|(manifest, _)| manifest.clone()).ok_or(RemoteError::Outdated)
    }

    fn has(&self, sabotage: Sabotage) -> bool {
        self.rules.sabotage == Some(sabotage)
    }

    fn is_fenced_by(&self, manifest: &Manifest, local: &LocalLog) -> bool {
        manifest.leader_epoch > self.epoch.get()
            && (self.has_written || !local.lineage.outlives(manifest))
            && !self.has(Sabotage::IgnoresEpoch)
    }

    /// Reads the manifest unless it is known, and fences earlier leaders. Afterwards the manifest
    /// has no record that the local log contradicts. `crc_at` is its [`klog_log::Log::crc_at`].
    pub async fn open(
        &mut self,
        local: &LocalLog,
        crc_at: impl Fn(Offset) -> Result<Option<u32>, RemoteError>,
    ) -> Result<Arc<Manifest>, RemoteError> {
        if let Ok(manifest) = self.manifest() {
            return Ok(manifest);
        }
        let own = self.epoch;
        let (mut manifest, condition) = match Manifest::load(&self.folder).await? {
            Some((manifest, _)) if self.is_fenced_by(&manifest, local) => {
                let found = manifest.leader_epoch;
                return Err(RemoteError::Fenced { url: self.folder.url().to_string(), found, own });
            }
            Some((manifest, version)) if self.has_written && manifest.leader_epoch == own.get() => {
                self.current = Some((Arc::new(manifest), version));
                return self.manifest();
            }
            Some((manifest, version)) => (manifest, Condition::Matches(version)),
            None => (self.first_manifest(local).await?, Condition::Absent),
        };
        let url = self.folder.url().clone();
        let branch = self.pages.take_back(&mut manifest, &local.lineage, local.start).await?;
        let strays = manifest.strays.len();
        // Another branch has deleted these records, and a backup is restored to get them back.
        let is_revived = manifest.forked_ms != local.lineage.forked_ms
            && local.start < manifest.start().min(local.end);
        if !local.awaits_bucket && !self.has(Sabotage::KeepsDiverged) {
            let end = if self.has_written { local.end } else { local.epoch_start };
            let offsets = (local.start, end.max(local.start));
            let common = self.pages.common_end(&manifest, offsets, &local.epochs, crc_at).await?;
            if branch == Branch::Foreign && common <= local.start && !local.gives_up_bucket {
                return Err(RemoteError::Foreign {
                    url: url.to_string(),
                    local_start: local.start,
                });
            }
            let common = if is_revived { local.start } else { common };
            self.pages.cut(&mut manifest, common.get()).await?;
        }
        manifest.forked_ms = local.lineage.forked_ms;
        let lost = manifest.end()..local.start;
        // A log that has given records up to the bucket has met an outdated manifest instead.
        let is_lost = !lost.is_empty() && !local.relies_on_bucket;
        if is_lost && let Some(last) = manifest.entries.last() {
            // The disk has lost the end of the log, and the log continues at its old end offset.
            let filler = write_filler(&self.folder, &self.os, &lost, last.newest_ms).await?;
            tracing::error!(
                "the records from offset {} to {} are neither on this disk nor in {}; consumers skip them",
                lost.start,
                lost.end,
                self.folder.url()
            );
            manifest.push(filler);
        } else if is_lost {
            // This replica's retention went further before the topic was tiered.
            manifest.start = local.start.get();
        }
        let manifest = self.write(manifest, condition).await?;
        if branch == Branch::TakenBack {
            tracing::warn!(
                "a copy of the cluster has changed {url}; this log has its own records back, and those of the copy are strays"
            );
        }
        if let Some((first, last)) = manifest.strays.get(strays).zip(manifest.strays.last()) {
            tracing::warn!(
                "the leader lacks the uploaded records from offset {} to {}; they stay in the bucket until retention.ms is over, and `klog dump-segment --strays --records {}` reads them",
                first.segment.base.max(manifest.end().get()),
                last.segment.end,
                quoted(url.to_string())
            );
        }
        Ok(manifest)
    }

    /// The manifest of a new partition, or that of a restored one.
    async fn first_manifest(&mut self, local: &LocalLog) -> Result<Manifest, RemoteError> {
        if !local.gives_up_bucket && local.relies_on_bucket {
            return Err(Manifest::missing(&self.folder));
        }
        if !local.gives_up_bucket && (local.awaits_bucket || local.start > Offset::ZERO) {
            // Fails if there are segments: a new manifest would make orphans of them.
            Manifest::of_partition(&self.folder).await?;
        }
        // Followers may remember the revision of a lost manifest.
        let revision = self.os.clock.now().0.unsigned_abs();
        let empty = Manifest { start: local.start.get(), revision, ..Manifest::default() };
        let Some((topic, number)) = local.source.as_ref().filter(|_| local.awaits_bucket) else {
            return Ok(empty);
        };
        let topic = self.folder.other(topic)?;
        // A wrong address must not restore an empty partition.
        TopicDocument::load(&topic).await?;
        let source = topic.join(&number.to_string());
        let mut manifest = Manifest::of_partition(&source).await?;
        for entry in &mut manifest.entries {
            entry.source.get_or_insert_with(|| source.url().to_string());
        }
        let end = manifest.end().get();
        if let Some(last) = self.pages.find(&manifest, end - 1).await? {
            let index = SegmentIndex::load(&last.folder(&self.folder)?, &last).await?;
            let open = index.open.iter().filter(|(_, first)| *first < end);
            manifest.torn.extend(open.map(|(producer, first)| (*producer, *first, end - 1)));
        }
        Ok(Manifest {
            revision,
            known_end: end,
            retention_set_ms: (0, 0),
            strays: Vec::new(),
            ..manifest
        })
    }

    async fn write(
        &mut self,
        mut manifest: Manifest,
        mut condition: Condition,
    ) -> Result<Arc<Manifest>, RemoteError> {
        (manifest.leader_epoch, manifest.revision) =
            (self.epoch.get(), manifest.revision.saturating_add(1));
        if self.has(Sabotage::Unconditional) {
            condition = Condition::Always;
        }
        // The caller may stop waiting at any time.
        self.current = None;
        let needed_sweep = std::mem::replace(&mut self.needs_sweep, true);
        let version = self.folder.write(MANIFEST, &manifest, condition).await?;
        (self.has_written, self.needs_sweep) = (true, needed_sweep);
        self.current = Some((Arc::new(manifest), version));
        self.manifest()
    }

    async fn commit(&mut self, manifest: Manifest) -> Result<Arc<Manifest>, RemoteError> {
        let (_, version) = self.current.clone().ok_or(RemoteError::Outdated)?;
        self.write(manifest, Condition::Matches(version)).await
    }

    /// The offset at which the next upload begins.
    ///
    /// # Errors
    /// `Gap` if the local log lacks this offset. The next [`Archive::open`] reads the manifest
    /// again, which an operator may have repaired.
    pub fn next_offset(&mut self, local_start: Offset) -> Result<Offset, RemoteError> {
        let end = self.manifest()?.end();
        if end < local_start {
            self.current = None;
            return Err(RemoteError::Gap { url: self.folder.url().to_string(), end, local_start });
        }
        Ok(end)
    }

    /// Commits a segment whose objects are written. `known_end` is the high watermark.
    pub async fn append(
        &mut self,
        segment: Entry,
        known_end: Offset,
    ) -> Result<Arc<Manifest>, RemoteError> {
        let mut manifest = Manifest::clone(&*self.manifest()?);
        let follows = match manifest.entries.last() {
            Some(last) => last.end == segment.base,
            None => (segment.base..segment.end).contains(&manifest.start),
        };
        if !follows {
            // The start has passed the segment, or a late write has added the same offsets.
            self.garbage.insert(segment.name, self.os.clock.now());
            return self.manifest();
        }
        manifest.known_end = known_end.get();
        manifest.push(segment);
        let pages = manifest.entries.iter().rposition(|entry| entry.is_page).map_or(0, |at| at + 1);
        if manifest.entries.len() - pages >= 2 * self.rules.page_entries {
            let old = pages..pages + self.rules.page_entries;
            let page = self.write_page(&manifest.entries[old.clone()]).await?;
            manifest.entries.splice(old, [page]);
        }
        self.commit(manifest).await
    }

    async fn write_page(&self, segments: &[Entry]) -> Result<Entry, RemoteError> {
        let (base, end) = (segments[0].base, segments[segments.len() - 1].end);
        let (name, page) = (new_name(base, self.os.random_id()), document(&segments));
        let index_bytes = page.len() as u64;
        self.folder.join(&name).put(PAGE, page).await?;
        Ok(Entry {
            name,
            base,
            end,
            bytes: segments.iter().fold(0, |sum, it| sum.saturating_add(it.bytes)),
            index_bytes,
            max_timestamp: segments.iter().map(|it| it.max_timestamp).max().unwrap_or(-1),
            newest_ms: segments.iter().map(|it| it.newest_ms).max().unwrap_or(-1),
            is_page: true,
            ..Entry::default()
        })
    }

    /// Commits a later log start offset. The segments below it become garbage.
    pub async fn raise_start(&mut self, start: Offset) -> Result<Arc<Manifest>, RemoteError> {
        let (before, start) = (self.manifest()?, start.get());
        if start <= before.start {
            return Ok(before);
        }
        let (mut manifest, mut dropped) = (Manifest::clone(&before), Vec::new());
        for entry in before.entries.iter().take_while(|entry| entry.base < start) {
            // A page goes whole without a look at it, so that a damaged one can go too.
            let segments = match self.pages.segments(entry, before.start).await {
                Err(error) if error.is_damage() && entry.end <= start => {
                    self.needs_sweep = true;
                    vec![entry.clone()]
                }
                segments => segments?,
            };
            for segment in segments.into_iter().filter(|segment| segment.end <= start) {
                manifest.remove_from_totals(&segment);
                dropped.push(segment);
            }
            dropped.extend((entry.is_page && entry.end <= start).then(|| entry.clone()));
        }
        manifest.start = start;
        manifest.entries.retain(|entry| entry.end > start);
        manifest.torn.retain(|(_, _, last)| *last >= start);
        if manifest.entries.is_empty() {
            (manifest.bytes, manifest.segments) = (0, 0);
        }
        let manifest = self.commit(manifest).await?;
        dropped.retain(|entry| entry.source.is_none() && !manifest.has_stray(&entry.name));
        let now = self.os.clock.now();
        self.garbage.extend(dropped.into_iter().map(|entry| (entry.name, now)));
        Ok(manifest)
    }

    /// Commits the limits that a restore has to bring, if they have changed. `set_ms` has the times of
    /// the total ones in the metadata. Returns the total retention to apply: metadata from a backup cannot
    /// shorten a limit that was set after them.
    pub async fn note_limits(
        &mut self,
        own: Limits,
        set_ms: (i64, i64),
    ) -> Result<(i64, i64), RemoteError> {
        let manifest = self.manifest()?;
        let (stored, stored_ms) = (manifest.limits.unwrap_or(own).total, manifest.retention_set_ms);
        let choose = |own: i64, stored: i64, is_outdated: bool| match is_outdated {
            true if own.min(stored) < 0 => -1,
            true => own.max(stored),
            false => own,
        };
        let total = (
            choose(own.total.0, stored.0, set_ms.0 < stored_ms.0),
            choose(own.total.1, stored.1, set_ms.1 < stored_ms.1),
        );
        let limits = Some(Limits { total, ..own });
        let retention_set_ms = (set_ms.0.max(stored_ms.0), set_ms.1.max(stored_ms.1));
        if (manifest.limits, stored_ms) != (limits, retention_set_ms) {
            self.commit(Manifest { limits, retention_set_ms, ..Manifest::clone(&manifest) })
                .await?;
        }
        Ok(total)
    }

    /// Drops the segments and strays that retention no longer keeps.
    pub async fn retain(&mut self, limits: Retention) -> Result<Arc<Manifest>, RemoteError> {
        let is_old = |segment: &Entry| {
            limits.ms >= 0 && limits.now.0.saturating_sub(segment.newest_ms) > limits.ms
        };
        let manifest = self.manifest()?;
        let mut without = Manifest::clone(&manifest);
        without.expire_strays(is_old);
        if without.strays.len() < manifest.strays.len() {
            self.needs_sweep = true;
            self.commit(without).await?;
        }
        if limits.ms < 0 && limits.bytes < 0 {
            return self.manifest();
        }
        let (mut start, mut rest) =
            (manifest.start, manifest.bytes.saturating_add(limits.local_bytes));
        'entries: for entry in &manifest.entries {
            for segment in self.pages.segments(entry, manifest.start).await? {
                rest = rest.saturating_sub(segment.bytes);
                let is_surplus = u64::try_from(limits.bytes).is_ok_and(|kept| rest >= kept);
                if !is_surplus && !is_old(&segment) {
                    break 'entries;
                }
                start = segment.end;
            }
        }
        self.raise_start(Offset::new(start)).await
    }

    /// Notes that the folder may have objects that no manifest names.
    pub fn suspect_orphans(&mut self) {
        self.needs_sweep = true;
    }

    /// The folders that have been garbage for `grace_ms`. Looks for orphans first, if there may be
    /// some. No upload of this leader may be under way.
    ///
    /// # Errors
    /// Also `Conflict` if another writer has changed the manifest, which may name them again.
    pub async fn take_garbage(&mut self, grace_ms: i64) -> Result<Vec<String>, RemoteError> {
        if self.needs_sweep && !self.has(Sabotage::NoSweep) {
            self.sweep().await?;
        }
        let due = self.os.clock.now().0.saturating_sub(grace_ms);
        if self.garbage.values().all(|since| since.0 > due) {
            return Ok(Vec::new());
        }
        if grace_ms > 0 {
            self.commit(Manifest::clone(&*self.manifest()?)).await?;
        }
        Ok(self.garbage.extract_if(.., |_, since| since.0 <= due).map(|(name, _)| name).collect())
    }

    async fn sweep(&mut self) -> Result<(), RemoteError> {
        let manifest = self.manifest()?;
        let listing = self.folder.list().await?;
        let names = listing.folders.into_iter();
        let mut orphans: BTreeSet<String> = names.filter(|name| is_own_name(name)).collect();
        for entry in manifest.entries.iter().chain(manifest.strays.iter().map(|it| &it.segment)) {
            orphans.remove(&entry.name);
            if entry.is_page && entry.source.is_none() {
                for segment in self.pages.segments(entry, manifest.start).await? {
                    orphans.remove(&segment.name);
                }
            }
        }
        // A folder as a store keeps the remains of an interrupted write.
        let remains = Vec::from_iter(listing.objects.into_iter().filter(|it| it.ends_with(".tmp")));
        // A later leader writes the manifest before its first upload, and a late write of this
        // leader needs the old manifest. After this write, neither can name a listed folder.
        if orphans.len() + remains.len() > 0 && !self.has(Sabotage::SweepsUnconfirmed) {
            self.commit(Manifest::clone(&manifest)).await?;
        }
        if !remains.is_empty() {
            self.folder.delete(remains).await?;
        }
        let now = self.os.clock.now();
        let dated = |name: String| {
            let since = self.garbage.get(&name).copied().unwrap_or(now);
            (name, since)
        };
        (self.garbage, self.needs_sweep) = (orphans.into_iter().map(dated).collect(), false);
        Ok(())
    }
}
