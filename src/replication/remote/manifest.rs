//! The manifest of a partition: the segments in the bucket, without gaps or overlaps.
//!
//! Older segments are listed in pages, so that neither a commit nor a broker's memory grows with
//! each of them.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::segment::INDEX;
use super::{RemoteError, RemoteFolder, Stray, Version};
use klog_base::{HashMap, LeaderEpoch, Offset};
use klog_config::BucketUrl;

pub(super) const MANIFEST: &str = "partition.json";
pub(super) const PAGE: &str = "page.json";
/// A running leader commits a segment within this time after its upload.
const COMMIT_WITHIN: Duration = Duration::from_secs(2);

/// A segment, or a page of segments.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Entry {
    /// The folder of its objects.
    pub name: String,
    /// The offsets from `base` up to `end` are valid. The objects may hold further ones.
    pub base: i64,
    pub end: i64,
    /// The size of the batches.
    pub bytes: u64,
    /// The size of the index or the page.
    pub index_bytes: u64,
    /// -1 if no record has a timestamp.
    pub max_timestamp: i64,
    /// Retention counts from this time.
    pub newest_ms: i64,
    /// Each leader epoch of a segment, with its first offset.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub epochs: Vec<(i32, i64)>,
    /// The [original checksum](klog_record::BatchHeader::original_crc) of the batch before `end`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_crc: Option<u32>,
    /// Whether the segment has the states of its producers at `end`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_snapshot: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_page: bool,
    /// The folder of the partition from which this entry was restored. klog only reads there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

impl Entry {
    /// The folder of the entry's objects. `partition` has the manifest.
    pub fn folder(&self, partition: &RemoteFolder) -> Result<RemoteFolder, RemoteError> {
        Ok(match &self.source {
            Some(source) => partition.other(source)?.join(&self.name),
            None => partition.join(&self.name),
        })
    }

    /// The leader epoch of a record. Restored records have epoch 0: clients would take the leaders
    /// of the new topic for outdated after a higher one.
    pub fn epoch_of(&self, offset: i64) -> Option<LeaderEpoch> {
        if self.source.is_some() {
            return Some(LeaderEpoch::ZERO);
        }
        let (epoch, _) = self.epochs.iter().rfind(|(_, first)| *first <= offset)?;
        LeaderEpoch::from_wire(*epoch)
    }

    /// The segments of a page.
    pub(super) async fn load_page(
        &self,
        partition: &RemoteFolder,
    ) -> Result<Vec<Entry>, RemoteError> {
        let folder = self.folder(partition)?;
        let mut entries: Vec<Entry> = folder.require(PAGE).await?;
        let range = entries.first().zip(entries.last()).map(|(first, last)| (first.base, last.end));
        let has_pages = entries.iter().any(|entry| entry.is_page);
        if !are_in_order(&entries) || has_pages || range != Some((self.base, self.end)) {
            return Err(folder.damaged(PAGE, "its segments do not match the manifest"));
        }
        follow_move(&mut entries, &folder.url().parent(), partition).await?;
        for entry in entries.iter_mut().filter(|entry| entry.source.is_none()) {
            entry.source.clone_from(&self.source);
        }
        Ok(entries)
    }

    fn is_valid(&self) -> bool {
        is_own_name(&self.name) && 0 <= self.base && self.base < self.end
    }
}

/// Points restored entries to the bucket of the partition `home` if it has their objects: the folder
/// of their old cluster has moved there.
async fn follow_move(
    entries: &mut [Entry],
    home: &BucketUrl,
    any: &RemoteFolder,
) -> Result<(), RemoteError> {
    let bucket = home.parent().parent().parent();
    for entries in entries.chunk_by_mut(|a, b| a.source == b.source) {
        let Some(source) = &entries[0].source else { continue };
        let Ok(old) = BucketUrl::parse(source) else { continue };
        let (topic, cluster) = (old.parent(), old.parent().parent());
        let near = bucket.join(cluster.name()).join(topic.name()).join(old.name());
        if near == old {
            continue;
        }
        // A folder as a store takes the absence of its root for an outage.
        any.other(&bucket.to_string())?;
        let names = any.other(&near.to_string())?.list().await?.folders;
        for entry in entries.iter_mut().filter(|entry| names.binary_search(&entry.name).is_ok()) {
            entry.source = Some(near.to_string());
        }
    }
    Ok(())
}

/// The name of a new segment or page.
pub(super) fn new_name(base: i64, id: [u8; 16]) -> String {
    format!("{base:020}-{:032x}", u128::from_be_bytes(id))
}

/// Whether [`new_name`] may have made this name.
pub(super) fn is_own_name(name: &str) -> bool {
    let is_hex = |text: &str| text.bytes().all(|byte| byte.is_ascii_hexdigit());
    name.split_once('-')
        .is_some_and(|(base, id)| (base.len(), id.len()) == (20, 32) && is_hex(base) && is_hex(id))
}

fn are_in_order(entries: &[Entry]) -> bool {
    entries.iter().all(Entry::is_valid) && entries.windows(2).all(|it| it[0].end == it[1].base)
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Manifest {
    /// Leaders of earlier epochs must not write.
    pub leader_epoch: i32,
    /// Counts the writes, so that no two have the same content.
    pub revision: u64,
    /// The log start offset of both tiers.
    pub start: i64,
    /// The leader's high watermark at the last upload.
    pub known_end: i64,
    /// The size of all segments from `start` on.
    pub bytes: u64,
    pub segments: u64,
    /// Pages, then segments. The first page may list segments below `start`, which are deleted.
    pub entries: Vec<Entry>,
    /// Transactions that were open at the end of a restored log, and count as aborted: producer
    /// id, first offset and last offset.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub torn: Vec<(i64, i64, i64)>,
    /// Segments with records that a later leader lacked. They stay until `retention.ms` is over.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub strays: Vec<Stray>,
    /// The limits that the leader applies, also those that the topic inherits from the broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limits: Option<Limits>,
    /// The times at which the metadata got the two total limits, or 0.
    #[serde(default)]
    pub retention_set_ms: (i64, i64),
    /// The time of the last fork that the leader knows, or 0.
    #[serde(default)]
    pub forked_ms: i64,
}

/// The retention of both tiers together and that of the disks, each in ms and in bytes. -1: no limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Limits {
    pub total: (i64, i64),
    pub local: (i64, i64),
}

impl Manifest {
    /// `None` if the partition has none.
    pub async fn load(folder: &RemoteFolder) -> Result<Option<(Manifest, Version)>, RemoteError> {
        let Some((mut manifest, version)) = folder.read::<Manifest>(MANIFEST).await? else {
            return Ok(None);
        };
        follow_move(&mut manifest.entries, folder.url(), folder).await?;
        let Manifest { start, entries, strays, .. } = &manifest;
        let has_start = entries.first().is_none_or(|first| (first.base..first.end).contains(start));
        match *start >= 0
            && has_start
            && are_in_order(entries)
            && strays.iter().all(|stray| stray.segment.is_valid())
        {
            true => Ok(Some((manifest, version))),
            false => Err(folder.damaged(MANIFEST, "its offsets are not in order")),
        }
    }

    /// The manifest for a reader without a log. A partition without any objects has an empty one.
    pub async fn of_partition(folder: &RemoteFolder) -> Result<Manifest, RemoteError> {
        if let Some((manifest, _)) = Manifest::load(folder).await? {
            return Ok(manifest);
        }
        match folder.list().await?.folders.iter().any(|name| is_own_name(name)) {
            true => Err(Manifest::missing(folder)),
            false => Ok(Manifest::default()),
        }
    }

    /// The offsets of the segments and pages whose folders are gone.
    pub async fn missing_offsets(
        &self,
        folder: &RemoteFolder,
    ) -> Result<Vec<Range<i64>>, RemoteError> {
        let (mut pages, mut listed) = (Pages::new(folder), HashMap::default());
        let mut missing: Vec<Range<i64>> = Vec::new();
        for entry in &self.entries {
            let (segments, is_damaged) = match pages.segments(entry, self.start).await {
                Err(error) if error.is_damage() => (vec![entry.clone()], true),
                segments => (segments?, false),
            };
            for Entry { name, base, end, source, .. } in segments {
                if !listed.contains_key(&source) {
                    let holder =
                        source.as_ref().map_or(Ok(folder.clone()), |it| folder.other(it))?;
                    listed.insert(source.clone(), holder.list().await?.folders);
                }
                match missing.last_mut() {
                    _ if !is_damaged && listed[&source].binary_search(&name).is_ok() => {}
                    Some(last) if last.end == base => last.end = end,
                    _ => missing.push(base.max(self.start)..end),
                }
            }
        }
        Ok(missing)
    }

    /// Checks that the partition has a manifest, and no complete segment after its end.
    ///
    /// # Errors
    /// `Missing` or `Damaged`, or the store fails.
    pub async fn check_is_current(folder: &RemoteFolder) -> Result<(), RemoteError> {
        let load = async || Manifest::load(folder).await?.ok_or_else(|| Manifest::missing(folder));
        let names = folder.list().await?.folders;
        let (manifest, _) = load().await?;
        let first_new = new_name(manifest.end().get(), [0; 16]);
        let is_new = |name: &&String| is_own_name(name) && **name >= first_new;
        for name in names.iter().filter(is_new).filter(|name| !manifest.has_stray(name)) {
            if folder.join(name).list().await?.objects.iter().any(|object| object == INDEX) {
                tokio::time::sleep(COMMIT_WITHIN).await;
                let is_written = load().await?.0.end() > manifest.end();
                let why =
                    format!("it ends at offset {}, before the segment {name}", manifest.end());
                return if is_written { Ok(()) } else { Err(folder.damaged(MANIFEST, why)) };
            }
        }
        Ok(())
    }

    pub(super) fn push(&mut self, segment: Entry) {
        self.bytes = self.bytes.saturating_add(segment.bytes);
        self.segments = self.segments.saturating_add(1);
        self.entries.push(segment);
    }

    pub(super) fn remove_from_totals(&mut self, segment: &Entry) {
        self.bytes = self.bytes.saturating_sub(segment.bytes);
        self.segments = self.segments.saturating_sub(1);
    }

    /// The error for a partition that needs a manifest and has none.
    pub fn missing(folder: &RemoteFolder) -> RemoteError {
        folder.missing(MANIFEST)
    }

    pub fn start(&self) -> Offset {
        Offset::new(self.start)
    }

    /// The first offset that is not uploaded.
    pub fn end(&self) -> Offset {
        Offset::new(self.entries.last().map_or(self.start, |last| last.end))
    }

    /// The entries that have offsets from `offset` on.
    pub fn entries_from(&self, offset: i64) -> &[Entry] {
        &self.entries[self.entries.partition_point(|entry| entry.end <= offset)..]
    }
}

/// Reads the pages of a partition, and remembers the last one.
#[derive(Debug)]
pub struct Pages {
    pub(super) folder: RemoteFolder,
    last: Option<(String, Arc<Vec<Entry>>)>,
}

impl Pages {
    pub fn new(folder: &RemoteFolder) -> Pages {
        Pages { folder: folder.clone(), last: None }
    }

    /// The segments of an entry that have offsets from `offset` on.
    pub async fn segments(
        &mut self,
        entry: &Entry,
        offset: i64,
    ) -> Result<Vec<Entry>, RemoteError> {
        let all = match &self.last {
            _ if !entry.is_page => Arc::new(vec![entry.clone()]),
            Some((name, page)) if *name == entry.name => page.clone(),
            _ => {
                let page = Arc::new(entry.load_page(&self.folder).await?);
                self.last = Some((entry.name.clone(), page.clone()));
                page
            }
        };
        Ok(all.iter().filter(|segment| segment.end > offset).cloned().collect())
    }

    /// All segments of a manifest.
    pub async fn all(&mut self, manifest: &Manifest) -> Result<Vec<Entry>, RemoteError> {
        let mut all = Vec::new();
        for entry in &manifest.entries {
            all.extend(self.segments(entry, manifest.start).await?);
        }
        Ok(all)
    }

    /// The segment with the record at `offset`.
    pub async fn find(
        &mut self,
        manifest: &Manifest,
        offset: i64,
    ) -> Result<Option<Entry>, RemoteError> {
        let entry = manifest.entries_from(offset).first().filter(|_| offset >= manifest.start);
        let Some(entry) = entry else { return Ok(None) };
        Ok(self.segments(entry, offset).await?.into_iter().next())
    }

    /// The offset up to which the bucket has the records of a local log with the offsets
    /// `start..end`. `crc_at` is its [`klog_log::Log::crc_at`].
    ///
    /// Equal epochs prove nothing: a log from a backup repeats them with other records. The last
    /// common batch has to have the same checksum too.
    pub async fn common_end(
        &mut self,
        manifest: &Manifest,
        (start, end): (Offset, Offset),
        epochs: &[(LeaderEpoch, Offset)],
        crc_at: impl Fn(Offset) -> Result<Option<u32>, RemoteError>,
    ) -> Result<Offset, RemoteError> {
        let mut end = self.common_epochs_end(manifest, (start, end), epochs).await?;
        while end > start
            && let Some(segment) = self.find(manifest, end.get() - 1).await?
        {
            let last = end.plus(-1);
            let own = crc_at(last)?;
            let stored = segment.crc_at(&self.folder, last.get()).await?;
            if own.zip(stored).is_none_or(|(own, stored)| own == stored) {
                break;
            }
            end = Offset::new(segment.base.max(manifest.start)).max(start);
        }
        Ok(end)
    }

    async fn common_epochs_end(
        &mut self,
        manifest: &Manifest,
        (start, end): (Offset, Offset),
        epochs: &[(LeaderEpoch, Offset)],
    ) -> Result<Offset, RemoteError> {
        let (start, end) = (start.get().max(manifest.start), end.get());
        let local_epoch = |offset: i64| {
            epochs.iter().rfind(|(_, first)| first.get() <= offset).map(|(epoch, _)| *epoch)
        };
        for entry in manifest.entries_from(start).iter().take_while(|entry| entry.base < end) {
            for segment in self.segments(entry, start).await? {
                let shared = segment.base.max(start)..segment.end.min(end);
                let changes = segment.epochs.iter().map(|(_, first)| *first);
                let changes = changes.chain(epochs.iter().map(|(_, first)| first.get()));
                let differs =
                    |at: &i64| shared.contains(at) && segment.epoch_of(*at) != local_epoch(*at);
                if let Some(parted) = changes.chain([shared.start]).filter(differs).min() {
                    return Ok(Offset::new(parted));
                }
            }
        }
        Ok(manifest.end().min(Offset::new(end)))
    }
}
