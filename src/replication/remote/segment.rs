//! The objects of a segment: blocks of whole batches, their index, and a producer snapshot.
//!
//! Each block is an object and a valid log file. So there is no multipart upload, whose remains no
//! list would show. The index has all aborted transactions that overlap with the segment, also those
//! that end later: a read needs no other segment.

use std::ops::Range;

use bytes::Bytes;
use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use serde::{Deserialize, Serialize};

use super::folder::document;
use super::manifest::{PAGE, new_name};
use super::{Entry, RemoteError, RemoteFolder};
use klog_base::{Millis, Offset};
use klog_log::file_names::LOG_SUFFIX;
use klog_log::{Upload, file_name, snapshot_entries};
use klog_os::{FileSlice, Os};
use klog_record::{BatchError, BatchHeader, Checksum, HEADER_LEN, Prefix, filler_batch};

/// A block is smaller, or has one batch.
pub const BLOCK_BYTES: usize = 4 << 20;
pub(super) const INDEX: &str = "index.json";
const SNAPSHOT: &str = "producers.snapshot";
/// The blocks of one segment that are on their way at once.
const PARALLEL_BLOCKS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BlockInfo {
    pub base: i64,
    pub end: i64,
    pub bytes: u32,
    /// Of all bytes: a batch's own checksum omits its offset, length and leader epoch.
    pub crc32c: u32,
    pub max_timestamp: i64,
}

impl BlockInfo {
    pub fn name(&self) -> String {
        file_name(self.base, LOG_SUFFIX)
    }

    /// Reads and verifies the block. `segment` is the folder of its segment.
    pub async fn load(&self, segment: &RemoteFolder) -> Result<Bytes, RemoteError> {
        let (name, wanted) = (self.name(), self.bytes);
        let bytes = segment.get(&name).await?;
        if bytes.len() != wanted as usize {
            return Err(segment.damaged(&name, format!("it has {} of {wanted} bytes", bytes.len())));
        }
        match crc32c::crc32c(&bytes) == self.crc32c {
            true => Ok(bytes),
            false => Err(segment.damaged(&name, "the checksum is wrong")),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct SegmentIndex {
    pub name: String,
    pub blocks: Vec<BlockInfo>,
    /// Producer id, first offset and the offset of the marker.
    pub aborted: Vec<(i64, i64, i64)>,
    /// The transactions that end after the segment: producer id and first offset.
    pub open: Vec<(i64, i64)>,
}

impl SegmentIndex {
    /// Reads the index of a segment, without the blocks behind the entry's end.
    pub async fn load(segment: &RemoteFolder, entry: &Entry) -> Result<SegmentIndex, RemoteError> {
        let mut index: SegmentIndex = segment.require(INDEX).await?;
        index.blocks.retain(|block| block.base < entry.end);
        let blocks = &index.blocks;
        let covers = blocks.first().is_some_and(|first| first.base == entry.base)
            && blocks.last().is_some_and(|last| last.end >= entry.end)
            && blocks.windows(2).all(|it| it[0].base < it[0].end && it[0].end == it[1].base);
        match covers && index.name == entry.name {
            true => Ok(index),
            false => Err(segment.damaged(INDEX, "its blocks do not match the manifest")),
        }
    }
}

impl Entry {
    /// Describes the segment in a folder, from all of its objects. `None` for the folder of a page.
    pub(super) async fn read(
        partition: &RemoteFolder,
        name: &str,
        now: Millis,
    ) -> Result<Option<Entry>, RemoteError> {
        let folder = partition.join(name);
        let objects = folder.list().await?.objects;
        if objects.iter().all(|it| it == PAGE) {
            return Ok(None);
        }
        let index: SegmentIndex = folder.require(INDEX).await?;
        let range = index.blocks.first().zip(index.blocks.last());
        let range = range.map(|(first, last)| first.base..last.end);
        let range = range.filter(|range| 0 <= range.start && !range.is_empty());
        let range = range.ok_or_else(|| folder.damaged(INDEX, "it has no offsets"))?;
        let mut entry = Entry {
            name: name.to_owned(),
            base: range.start,
            end: range.end,
            index_bytes: document(&index).len() as u64,
            max_timestamp: -1,
            has_snapshot: objects.iter().any(|it| it == SNAPSHOT),
            ..Entry::default()
        };
        for block in SegmentIndex::load(&folder, &entry).await?.blocks {
            let mut first = block.base;
            for batch in batches(&block.load(&folder).await?) {
                let epoch = batch.header.map_or(-1, |header| header.partition_leader_epoch);
                if epoch >= 0 && entry.epochs.last().is_none_or(|(last, _)| *last != epoch) {
                    entry.epochs.push((epoch, first));
                }
                entry.last_crc = batch.header.and_then(|header| header.original_crc());
                first = batch.last_offset.saturating_add(1);
            }
            entry.bytes += u64::from(block.bytes);
            entry.max_timestamp = entry.max_timestamp.max(block.max_timestamp);
        }
        entry.newest_ms = if entry.max_timestamp >= 0 { entry.max_timestamp } else { now.0 };
        Ok(Some(entry))
    }

    /// The original checksum of the batch that has `offset`. `None` also if its objects are damaged.
    pub(super) async fn crc_at(
        &self,
        partition: &RemoteFolder,
        offset: i64,
    ) -> Result<Option<u32>, RemoteError> {
        if offset == self.end - 1 && self.last_crc.is_some() {
            return Ok(self.last_crc);
        }
        let read = async {
            let folder = self.folder(partition)?;
            let index = SegmentIndex::load(&folder, self).await?;
            let Some(block) = index.blocks.iter().find(|block| block.end > offset) else {
                return Ok(None);
            };
            let bytes = block.load(&folder).await?;
            let header =
                batches(&bytes).find(|it| it.last_offset >= offset).and_then(|it| it.header);
            Ok(header.filter(|it| it.base_offset <= offset).and_then(|it| it.original_crc()))
        };
        read.await
            .or_else(|error: RemoteError| if error.is_damage() { Ok(None) } else { Err(error) })
    }

    /// The producer snapshot at the end of a segment, verified.
    pub async fn snapshot(&self, partition: &RemoteFolder) -> Result<Option<Bytes>, RemoteError> {
        if !self.has_snapshot {
            return Ok(None);
        }
        let folder = self.folder(partition)?;
        let bytes = folder.get(SNAPSHOT).await?;
        snapshot_entries(bytes.clone()).map_err(|error| folder.damaged(SNAPSHOT, error))?;
        Ok(Some(bytes))
    }
}

/// A batch in a block.
pub(super) struct BlockBatch {
    pub bytes: Range<usize>,
    pub last_offset: i64,
    /// `None` in message formats 0 and 1.
    pub header: Option<BatchHeader>,
}

/// The batches at the start of `bytes`, as far as they are whole and have valid headers.
pub(super) fn batches(bytes: &[u8]) -> impl Iterator<Item = BlockBatch> {
    let mut at = 0;
    std::iter::from_fn(move || {
        let rest = &bytes[at..];
        let prefix = Prefix::parse(rest).ok().filter(|prefix| prefix.size <= rest.len())?;
        let header = (prefix.magic >= 2).then(|| BatchHeader::parse(rest)).transpose().ok()?;
        let last_offset = header.map_or(prefix.offset, |header| header.last_offset());
        at += prefix.size;
        Some(BlockBatch { bytes: at - prefix.size..at, last_offset, header })
    })
}

pub(super) fn check_batch(batch: &[u8]) -> Result<(), BatchError> {
    let mut sum = Checksum::of(&batch[..batch.len().min(HEADER_LEN)])?;
    sum.update(batch);
    sum.finish()
}

/// Takes the next block off a file range, and verifies its batches. Blocking.
fn cut_block(
    upload: &Upload,
    rest: &mut FileSlice,
    (base, block_bytes): (i64, usize),
) -> Result<(BlockInfo, Bytes), RemoteError> {
    let damaged = |at: usize, why: &dyn std::fmt::Display| {
        let (file, position) = (upload.file.display(), rest.position + at as u64);
        RemoteError::Local { detail: format!("{file} is damaged at byte {position}: {why}") }
    };
    let read = |len: usize| FileSlice { len: len.min(rest.len), ..rest.clone() }.read();
    let mut bytes = read(block_bytes).map_err(RemoteError::local)?;
    let first = Prefix::parse(&bytes).map_err(|error| damaged(0, &error))?;
    if first.size > bytes.len() {
        bytes = read(first.size).map_err(RemoteError::local)?;
    }
    let (mut end, mut length, mut max_timestamp) = (base, 0, -1);
    for batch in batches(&bytes) {
        check_batch(&bytes[batch.bytes.clone()]).map_err(|error| damaged(length, &error))?;
        if !(end..upload.end.get()).contains(&batch.last_offset) {
            return Err(damaged(length, &"the offsets are not in order"));
        }
        max_timestamp = max_timestamp.max(batch.header.map_or(-1, |it| it.max_timestamp));
        (end, length) = (batch.last_offset + 1, batch.bytes.end);
    }
    if length == 0 {
        return Err(damaged(0, &"there is no whole batch"));
    }
    bytes.truncate(length);
    (rest.position, rest.len) = (rest.position + length as u64, rest.len - length);
    let crc32c = crc32c::crc32c(&bytes);
    Ok((BlockInfo { base, end, bytes: length as u32, crc32c, max_timestamp }, bytes))
}

/// Writes the objects of a segment into a new folder below `partition`. They count only once the
/// entry is in the manifest. `pace` is called with the size of each block before it leaves.
pub async fn write_segment<F: Future<Output = Result<(), RemoteError>>>(
    partition: &RemoteFolder,
    os: &Os,
    (upload, block_bytes): (&Upload, usize),
    pace: impl Fn(usize) -> F,
) -> Result<Entry, RemoteError> {
    let base = upload.base.get();
    let name = new_name(base, os.random_id());
    let folder = partition.join(&name);
    let (mut rest, mut end) = (upload.batches.clone(), base);
    let (mut blocks, mut sending) = (Vec::new(), FuturesUnordered::new());
    let mut last_crc = None;
    while rest.len > 0 {
        let (block, bytes) =
            klog_os::in_place(|| cut_block(upload, &mut rest, (end, block_bytes)))?;
        if rest.len == 0 {
            last_crc = batches(&bytes).last().and_then(|last| last.header?.original_crc());
        }
        // Blocks that are on their way must not time out during a pause.
        let mut paced = std::pin::pin!(pace(bytes.len()));
        loop {
            tokio::select! {
                biased;
                paced = &mut paced, if sending.len() < PARALLEL_BLOCKS => break paced?,
                Some(sent) = sending.next() => drop::<super::Version>(sent?),
            }
        }
        sending.push(folder.put(&block.name(), bytes));
        end = block.end;
        blocks.push(block);
    }
    let aborted = upload.aborted.iter();
    let index = SegmentIndex {
        name: name.clone(),
        aborted: aborted.map(|it| (it.producer_id, it.first_offset, it.last_offset)).collect(),
        open: upload.open.clone(),
        blocks,
    };
    let max_timestamp = index.blocks.iter().map(|block| block.max_timestamp).max().unwrap_or(-1);
    let index = document(&index);
    let index_bytes = index.len() as u64;
    sending.push(folder.put(INDEX, index));
    if let Some(snapshot) = &upload.snapshot {
        sending.push(folder.put(SNAPSHOT, snapshot.clone()));
    }
    while let Some(sent) = sending.next().await {
        sent?;
    }
    Ok(Entry {
        name,
        base,
        end,
        bytes: upload.batches.len as u64,
        index_bytes,
        max_timestamp,
        newest_ms: if max_timestamp >= 0 { max_timestamp } else { upload.modified.0 },
        epochs: upload.epochs.iter().map(|(epoch, first)| (epoch.get(), first.get())).collect(),
        last_crc,
        has_snapshot: upload.snapshot.is_some(),
        is_page: false,
        source: None,
    })
}

/// Writes a segment for offsets whose records are lost. Its only batch is empty, as after a
/// compaction, and moves consumers past them.
pub(super) async fn write_filler(
    partition: &RemoteFolder,
    os: &Os,
    offsets: &Range<Offset>,
    newest_ms: i64,
) -> Result<Entry, RemoteError> {
    let (base, end) = (offsets.start.get(), offsets.end.get());
    let bytes = Bytes::copy_from_slice(&filler_batch(end - 1, end - 1, -1));
    let name = new_name(base, os.random_id());
    let crc32c = crc32c::crc32c(&bytes);
    let block = BlockInfo { base, end, bytes: HEADER_LEN as u32, crc32c, max_timestamp: -1 };
    let index = SegmentIndex { name: name.clone(), blocks: vec![block], ..SegmentIndex::default() };
    let folder = partition.join(&name);
    folder.put(&block.name(), bytes).await?;
    folder.put(INDEX, document(&index)).await?;
    Ok(Entry {
        name,
        base,
        end,
        bytes: HEADER_LEN as u64,
        max_timestamp: -1,
        newest_ms,
        ..Entry::default()
    })
}
