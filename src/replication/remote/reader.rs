//! Reads batches from the bucket for consumers, with read-ahead. Every block is verified before any
//! byte of it is served.

use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use super::cache::{Cache, Progress};
use super::segment::batches;
use super::{
    BLOCK_BYTES, BlockInfo, Entry, Manifest, Pending, RemoteError, RemoteFolder, SegmentIndex,
};
use klog_base::{LeaderEpoch, Millis, Offset, Order as _};
use klog_log::{AbortedTxn, TimedOffset};
use klog_record::layout::LEADER_EPOCH_AT;
use klog_record::{Batch, MAX_DECOMPRESSED_BYTES, records};

/// Blocks that are loaded ahead of a reader after its seek, and once it has moved on.
const AHEAD_AFTER_SEEK: usize = 1;
const AHEAD: usize = 8;
const PARALLEL_LOADS: usize = 32;
const MAX_IDLE: Duration = Duration::from_secs(60);

/// A manifest, with the folder of its partition.
#[derive(Clone, Debug)]
pub struct View {
    pub folder: RemoteFolder,
    pub manifest: Arc<Manifest>,
    /// A read from below ends here. Before the leader's first write, the bucket may have other
    /// records than the local log.
    pub local_start: Offset,
}

/// Whole batches of one segment.
#[derive(Clone, Debug, Default)]
pub struct RemoteBatches {
    pub records: Bytes,
    /// The aborted transactions that overlap with them, by first offset.
    pub aborted: Vec<AbortedTxn>,
}

/// A segment with its index.
struct Segment {
    entry: Entry,
    folder: RemoteFolder,
    index: Arc<SegmentIndex>,
}

impl Segment {
    fn blocks_from(&self, offset: i64) -> &[BlockInfo] {
        &self.index.blocks[self.index.blocks.partition_point(|block| block.end <= offset)..]
    }

    fn key(&self, block: &BlockInfo) -> String {
        format!("{}/{}", key_of(&self.entry), block.base)
    }
}

/// Names are random. The same objects look different in a restored topic, and after a cut.
fn key_of(entry: &Entry) -> String {
    format!("{} {} {}", entry.name, entry.end, entry.source.is_some())
}

#[derive(Debug)]
pub struct Reader {
    blocks: Cache<Bytes>,
    indexes: Cache<SegmentIndex>,
    pages: Cache<Vec<Entry>>,
    loads: Arc<Semaphore>,
    runtime: Handle,
}

impl Reader {
    /// Requests to the store run on `runtime`.
    pub fn new(cache_bytes: u64, runtime: &Handle) -> Arc<Reader> {
        let small = cache_bytes / 16;
        Arc::new(Reader {
            blocks: Cache::new(cache_bytes - 2 * small, runtime.clone()),
            indexes: Cache::new(small, runtime.clone()),
            pages: Cache::new(small, runtime.clone()),
            loads: Arc::new(Semaphore::new(PARALLEL_LOADS)),
            runtime: runtime.clone(),
        })
    }

    pub fn cached_bytes(&self) -> u64 {
        self.blocks.bytes() + self.indexes.bytes() + self.pages.bytes()
    }

    /// Frees the memory of objects without readers.
    pub fn expire(&self) {
        self.blocks.expire(MAX_IDLE);
        self.indexes.expire(MAX_IDLE);
        self.pages.expire(MAX_IDLE);
    }

    /// The batches from the one that contains `from` on, as [`klog_log::Log::slice`] finds them.
    /// With all objects in the cache, the result is ready at the first poll.
    pub async fn read(
        self: &Arc<Reader>,
        view: &View,
        from: Offset,
        (max_bytes, at_least_one): (usize, bool),
    ) -> Result<RemoteBatches, RemoteError> {
        let from = from.get();
        let listed = view.manifest.entries_from(from).first().ok_or(RemoteError::Outdated)?;
        let segments = self.expand(view, listed).await?;
        let entry = segments.get(segments.partition_point(|segment| segment.end <= from));
        let segment = self.open(view, entry.ok_or(RemoteError::Outdated)?.clone()).await?;
        let info = *segment.blocks_from(from).first().ok_or(RemoteError::Outdated)?;
        let block_end = info.end.min(segment.entry.end);
        // The next blocks load while the reader still waits for this one.
        let ahead = match self.blocks.progress(&segment.key(&info)) {
            None => Some(AHEAD_AFTER_SEEK),
            Some(Progress::Prefetched | Progress::Spent) => Some(AHEAD),
            Some(Progress::Reached) => None,
        };
        if let Some(count) = ahead {
            klog_os::spawn_on(
                &self.runtime,
                self.clone().read_ahead(view.clone(), block_end, count),
            );
        }
        let block = self.block(&segment, &info).await?;
        let (mut taken, mut last) = (None::<std::ops::Range<usize>>, from - 1);
        let bound = Some(view.local_start.get()).filter(|it| *it > from).unwrap_or(block_end);
        for batch in batches(&block).skip_while(|batch| batch.last_offset < from) {
            let start = taken.as_ref().map_or(batch.bytes.start, |taken| taken.start);
            let fits = batch.bytes.end - start <= max_bytes || at_least_one && taken.is_none();
            if !fits || batch.last_offset >= block_end.min(bound) {
                break;
            }
            (taken, last) = (Some(start..batch.bytes.end), batch.last_offset);
        }
        let Some(taken) = taken else {
            let no_batch =
                || segment.folder.damaged(&info.name(), format!("it lacks offset {from}"));
            return if at_least_one { Err(no_batch()) } else { Ok(RemoteBatches::default()) };
        };
        if last + 1 == block_end {
            self.blocks.release(&segment.key(&info));
        }
        if last + 1 == segment.entry.end {
            self.indexes.release(&key_of(&segment.entry));
        }
        if last + 1 == listed.end && listed.is_page {
            self.pages.release(&key_of(listed));
        }
        let all = segment.index.aborted.iter().chain(&view.manifest.torn);
        let overlapping = all.filter(|(_, first, end)| *end >= from && *first <= last);
        let mut aborted =
            Vec::from_iter(overlapping.map(|&(producer_id, first_offset, last_offset)| {
                AbortedTxn { first_offset, last_offset, producer_id }
            }));
        aborted.order();
        aborted.dedup_by_key(|it| (it.first_offset, it.producer_id));
        Ok(RemoteBatches { records: block.slice(taken), aborted })
    }

    /// The first record below `bound` whose timestamp is at or above `timestamp`.
    pub async fn find_time(
        &self,
        view: &View,
        timestamp: Millis,
        bound: Offset,
    ) -> Result<Option<TimedOffset>, RemoteError> {
        let start = view.manifest.start;
        let may_have = |it: &Entry| it.max_timestamp >= timestamp.0 && it.base < bound.get();
        for entry in &view.manifest.entries {
            let segments = if may_have(entry) { self.expand(view, entry).await? } else { continue };
            for entry in segments.iter() {
                if entry.end <= start || !may_have(entry) {
                    continue;
                }
                let segment = self.open(view, entry.clone()).await?;
                let offsets = start.max(entry.base)..entry.end.min(bound.get());
                for info in segment.blocks_from(start) {
                    if info.max_timestamp < timestamp.0 {
                        continue;
                    }
                    let block = self.block(&segment, info).await?;
                    self.blocks.release(&segment.key(info));
                    let found = klog_os::in_place(|| first_at(&block, timestamp, &offsets));
                    let found = found.map_err(|why| segment.folder.damaged(&info.name(), why))?;
                    if found.is_some() {
                        return Ok(found);
                    }
                }
            }
        }
        Ok(None)
    }

    /// The largest timestamp in the segments; -1 without one.
    pub async fn max_timestamp(&self, view: &View) -> Result<Millis, RemoteError> {
        let Some((first, rest)) = view.manifest.entries.split_first() else {
            return Ok(Millis(-1));
        };
        let first = self.expand(view, first).await?;
        let live = first.iter().filter(|entry| entry.end > view.manifest.start).chain(rest);
        Ok(Millis(live.map(|entry| entry.max_timestamp).max().unwrap_or(-1)))
    }

    /// The reader meets and reports any failure itself.
    async fn read_ahead(self: Arc<Reader>, view: View, from: i64, count: usize) -> Option<()> {
        let mut left = count;
        for listed in view.manifest.entries_from(from) {
            let (key, load) = (key_of(listed), || load_page(&view, listed));
            let segments = match listed.is_page {
                true => self.pages.prefetch(&key, listed.index_bytes, load).loaded().await?,
                false => Arc::new(vec![listed.clone()]),
            };
            for entry in segments.iter().filter(|entry| entry.end > from) {
                if left == 0 && count == AHEAD_AFTER_SEEK {
                    return Some(());
                }
                // An index is loaded a step earlier than its blocks, which could not begin without it.
                let folder = entry.folder(&view.folder).ok()?;
                let load = || load_index(&folder, entry);
                let index = self.indexes.prefetch(&key_of(entry), entry.index_bytes, load);
                if left == 0 {
                    return Some(());
                }
                let (reader, own, most) = (self.clone(), entry.clone(), left);
                let prefetch = async move {
                    let segment = Segment { entry: own, folder, index: index.loaded().await? };
                    let blocks = segment.blocks_from(from);
                    for info in blocks.iter().take(most) {
                        let load = || reader.load_block(&segment, *info);
                        reader.blocks.prefetch(&segment.key(info), info.bytes.into(), load);
                    }
                    Some(blocks.len())
                };
                // The blocks of the reader's own segment are known; those of others are estimated.
                let blocks = if entry.base < from {
                    prefetch.await?
                } else {
                    klog_os::spawn_on(&self.runtime, prefetch);
                    entry.bytes.div_ceil(BLOCK_BYTES as u64) as usize
                };
                left = left.saturating_sub(blocks.max(1));
            }
        }
        Some(())
    }

    async fn expand(&self, view: &View, entry: &Entry) -> Result<Arc<Vec<Entry>>, RemoteError> {
        if !entry.is_page {
            return Ok(Arc::new(vec![entry.clone()]));
        }
        self.pages.get(&key_of(entry), entry.index_bytes, || load_page(view, entry)).await
    }

    async fn open(&self, view: &View, entry: Entry) -> Result<Segment, RemoteError> {
        let folder = entry.folder(&view.folder)?;
        let load = || load_index(&folder, &entry);
        let index = self.indexes.get(&key_of(&entry), entry.index_bytes, load).await?;
        Ok(Segment { entry, folder, index })
    }

    async fn block(&self, segment: &Segment, info: &BlockInfo) -> Result<Arc<Bytes>, RemoteError> {
        let load = || self.load_block(segment, *info);
        self.blocks.get(&segment.key(info), info.bytes.into(), load).await
    }

    fn load_block(&self, segment: &Segment, info: BlockInfo) -> Pending<Bytes> {
        let (folder, loads) = (segment.folder.clone(), self.loads.clone());
        let is_restored = segment.entry.source.is_some();
        Box::pin(async move {
            let _permit = loads.acquire().await;
            let bytes = info.load(&folder).await?;
            Ok(if is_restored { in_epoch_zero(bytes) } else { bytes })
        })
    }
}

fn load_page(view: &View, entry: &Entry) -> Pending<Vec<Entry>> {
    let (entry, folder) = (entry.clone(), view.folder.clone());
    Box::pin(async move { entry.load_page(&folder).await })
}

fn load_index(folder: &RemoteFolder, entry: &Entry) -> Pending<SegmentIndex> {
    let (entry, folder) = (entry.clone(), folder.clone());
    Box::pin(async move { SegmentIndex::load(&folder, &entry).await })
}

/// See [`Entry::epoch_of`].
fn in_epoch_zero(bytes: Bytes) -> Bytes {
    let with_epoch = batches(&bytes).filter(|batch| batch.header.is_some());
    let fields = Vec::from_iter(with_epoch.map(|batch| batch.bytes.start + LEADER_EPOCH_AT));
    let mut bytes = BytesMut::from(bytes);
    fields.into_iter().for_each(|at| bytes[at..at + 4].fill(0));
    bytes.freeze()
}

/// The first record of a block with one of the `offsets` and at least this timestamp.
fn first_at(
    block: &Bytes,
    timestamp: Millis,
    offsets: &std::ops::Range<i64>,
) -> Result<Option<TimedOffset>, String> {
    for batch in batches(block) {
        let Some(header) = batch.header.filter(|it| it.max_timestamp >= timestamp.0) else {
            continue;
        };
        let batch = Batch::new(block.slice(batch.bytes)).map_err(|error| error.to_string())?;
        for record in records(&batch, MAX_DECOMPRESSED_BYTES).map_err(|error| error.to_string())? {
            let record = record.map_err(|error| error.to_string())?;
            if record.timestamp >= timestamp.0 && offsets.contains(&record.offset) {
                return Ok(Some(TimedOffset {
                    offset: Offset::new(record.offset),
                    timestamp: Millis(record.timestamp),
                    leader_epoch: LeaderEpoch::from_wire(header.partition_leader_epoch),
                }));
            }
        }
    }
    Ok(None)
}
