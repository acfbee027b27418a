//! Reads the topics, batches and groups of a folder, also while a mirror appends to it.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufReader, ErrorKind, Read, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use klog_base::{Millis, TopicId, TopicName};
use klog_record::layout::ATTRIBUTES_AT;
use klog_record::{Batch, BatchHeader, HEADER_LEN};

use super::error::{FolderError, SegmentFault};
use super::manifest::{Manifest, Segment, segment_path};
use crate::batches::{committed, decode};
use crate::error::MirrorError;
use crate::topic::{Extent, Groups, Partition, Piece, Positions, ROUND_BYTES, Topic, in_turn};

/// Where a read has ended.
#[derive(Clone, Copy)]
struct Bookmark {
    offset: i64,
    /// An index of the partition's segments.
    segment: usize,
    byte: u64,
    /// The offset after the last batch that was read, also if that was skipped.
    floor: i64,
}

pub(crate) struct Reader {
    folder: PathBuf,
    manifest: Manifest,
    bookmarks: BTreeMap<Partition, Bookmark>,
    round: usize,
    /// Whether damaged and missing batches only cause a warning.
    pub skips_damage: bool,
}

fn manifest_of(folder: &Path) -> Result<Manifest, FolderError> {
    Manifest::read(folder)?.ok_or_else(|| FolderError::NoManifest { folder: folder.to_owned() })
}

impl Reader {
    pub(crate) fn open(folder: &Path) -> Result<Reader, FolderError> {
        let manifest = manifest_of(folder)?;
        Ok(Reader {
            folder: folder.to_owned(),
            manifest,
            bookmarks: BTreeMap::new(),
            round: 0,
            skips_damage: false,
        })
    }

    pub(crate) fn cluster_id(&self) -> String {
        self.manifest.cluster_id.clone()
    }

    pub(crate) fn registry_topic(&self) -> Option<String> {
        self.manifest.registry_topic.clone()
    }

    pub(crate) fn stored_bytes(&self, partition: &Partition) -> Option<u64> {
        let segments = &self.manifest.partition(partition)?.segments;
        Some(segments.iter().map(|it| it.bytes).fold(0, u64::saturating_add))
    }

    pub(crate) fn survey(
        &mut self,
        is_selected: &dyn Fn(&str) -> bool,
    ) -> Result<(Vec<Topic>, Groups), FolderError> {
        self.manifest = manifest_of(&self.folder)?;
        let mut topics = Vec::new();
        for (name, stored) in self.manifest.topics.iter().filter(|(name, _)| is_selected(name)) {
            let partitions = stored.partitions.iter();
            let topic = Topic {
                name: TopicName::new(name)?,
                id: TopicId::parse(&stored.id).unwrap_or_default(),
                replication_factor: stored.replication_factor,
                configs: stored.configs.clone(),
                inherited: stored.inherited.clone(),
                // Nothing removes records from a folder.
                may_be_compacted: false,
                holds_schemas: false,
                groups_ms: stored.groups_ms,
                partitions: partitions.map(|it| Extent::new(it.start, it.end, it.end)).collect(),
            };
            topic
                .extents()
                .filter(|_| !self.skips_damage)
                .try_for_each(|(key, _)| self.manifest.check_segments(&self.folder, &key))?;
            topics.push(topic);
        }
        Ok((topics, self.manifest.to_groups()?))
    }

    /// The first offset at or after `time`, in the partitions that have one.
    pub(crate) fn offsets_at(
        &mut self,
        time: Millis,
        partitions: &[(Partition, Extent)],
    ) -> Result<Positions, MirrorError> {
        let mut found = Positions::new();
        for (key, extent) in partitions {
            let mut position = extent.start;
            while let Some(piece) = self.read_one(key, position, ROUND_BYTES)? {
                if let Some(batch) =
                    piece.batches.iter().find(|it| it.header().max_timestamp >= time.0)
                {
                    let first =
                        decode(batch)?.into_iter().find(|record| record.timestamp >= time.0);
                    found.insert(
                        key.clone(),
                        first.map_or(batch.header().base_offset, |it| it.offset),
                    );
                    break;
                }
                position = piece.next;
            }
        }
        Ok(found)
    }

    pub(crate) fn read(
        &mut self,
        from: &Positions,
        each: usize,
    ) -> Result<Vec<Piece>, FolderError> {
        self.round += 1;
        let (mut pieces, mut bytes) = (Vec::new(), 0);
        for (partition, position) in in_turn(from, self.round) {
            if bytes >= ROUND_BYTES as u64 {
                break;
            }
            if let Some(piece) = self.read_one(partition, *position, each)? {
                bytes += piece.bytes();
                pieces.push(piece);
            }
        }
        Ok(pieces)
    }

    fn read_one(
        &mut self,
        key: &Partition,
        position: i64,
        most: usize,
    ) -> Result<Option<Piece>, FolderError> {
        let Some(stored) = self.manifest.partition(key).filter(|it| position < it.end) else {
            return Ok(None);
        };
        let known = self.bookmarks.get(key).filter(|mark| mark.offset == position).copied();
        let mut mark = known.unwrap_or_else(|| {
            let behind = stored.segments.partition_point(|it| it.base_offset <= position);
            Bookmark { offset: position, segment: behind.saturating_sub(1), byte: 0, floor: 0 }
        });
        let mut batches = Vec::new();
        while batches.is_empty() {
            match stored.segments.get(mark.segment) {
                Some(segment) if mark.byte < segment.bytes => {
                    let path = segment_path(&self.folder, key, segment.base_offset);
                    let mut read = read_batches(&path, *segment, stored.end, &mut mark, most);
                    if read.is_err() && self.skips_damage {
                        read = salvage(&path, *segment, stored.end, &mut mark);
                    }
                    let topic = key.0.clone();
                    batches = read.map_err(|source| FolderError::UnreadableSegment {
                        topic,
                        path,
                        source,
                    })?;
                }
                Some(_) if mark.segment + 1 < stored.segments.len() => {
                    (mark.segment, mark.byte) = (mark.segment + 1, 0);
                }
                // Only markers and aborted records were left on the source.
                _ => {
                    mark.offset = stored.end;
                    break;
                }
            }
        }
        self.bookmarks.insert(key.clone(), mark);
        Ok(Some(Piece { partition: key.clone(), batches, next: mark.offset }))
    }
}

/// Reads about `most` bytes of whole batches at the bookmark, and moves it behind them. Batches
/// before its offset are skipped. `end` is the offset behind the partition.
fn read_batches(
    path: &Path,
    segment: Segment,
    end: i64,
    mark: &mut Bookmark,
    most: usize,
) -> Result<Vec<Batch>, SegmentFault> {
    let (file, start) = (File::open(path)?, mark.byte);
    let left = usize::try_from(segment.bytes - start).unwrap_or(usize::MAX);
    let damaged = |at: usize, source| SegmentFault::Header { byte: start + at as u64, source };
    let mut head = [0; HEADER_LEN];
    file.read_exact_at(&mut head, start)?;
    let first = BatchHeader::parse(&head).map_err(|error| damaged(0, Some(error)))?;
    let size = first.size_in_bytes();
    if size > left || size > ROUND_BYTES && checksum(&file, start, size)? != first.crc {
        return Err(damaged(0, None));
    }
    let mut bytes = vec![0; most.max(size).min(left)];
    file.read_exact_at(&mut bytes, start)?;
    // No checksum covers offsets and lengths, and a wrong one would drop records silently.
    let mut next = if start == 0 { segment.base_offset } else { mark.floor };
    let mut whole = 0;
    while whole < bytes.len() && (whole + HEADER_LEN <= bytes.len() || bytes.len() == left) {
        let header =
            BatchHeader::parse(&bytes[whole..]).map_err(|error| damaged(whole, Some(error)))?;
        let behind = whole + header.size_in_bytes();
        if behind > left || header.base_offset < next || header.last_offset() >= end {
            return Err(damaged(whole, None));
        }
        // The last batch waits for the next read unless its successor confirms its offsets.
        let is_confirmed = behind == left || behind + HEADER_LEN <= bytes.len() || whole == 0;
        if behind > bytes.len() || !is_confirmed {
            break;
        }
        (whole, next) = (behind, header.last_offset() + 1);
    }
    bytes.truncate(whole);
    let (batches, offset) = committed(bytes.into(), mark.offset, Vec::new())?;
    (mark.offset, mark.byte, mark.floor) = (offset, start + whole as u64, next);
    Ok(batches)
}

/// The checksum of a batch, read in parts: a damaged length must not decide about an allocation.
fn checksum(file: &File, start: u64, size: usize) -> std::io::Result<u32> {
    const PART: usize = 256 << 10;
    let mut buffer = vec![0; PART];
    (ATTRIBUTES_AT..size).step_by(PART).try_fold(0, |crc, at| {
        let part = &mut buffer[..PART.min(size - at)];
        file.read_exact_at(part, start + at as u64)?;
        Ok(crc32c::crc32c_append(crc, part))
    })
}

/// Reads the first intact batch from the bookmark on, and warns of the bytes before it.
fn salvage(
    path: &Path,
    segment: Segment,
    end: i64,
    mark: &mut Bookmark,
) -> Result<Vec<Batch>, SegmentFault> {
    if let Ok(batches) = read_batches(path, segment, end, mark, 0) {
        return Ok(batches);
    }
    let (first, lost) = (mark.byte, mark.offset);
    let mut bytes = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        file => Some(BufReader::new(file?)),
    };
    if let Some(bytes) = &mut bytes {
        bytes.seek(SeekFrom::Start(first))?;
    }
    // The window holds the header that would begin at `mark.byte`.
    let (mut window, mut batches) = (Vec::new(), Vec::new());
    for byte in bytes.into_iter().flat_map(Read::bytes) {
        window.push(byte?);
        if window.len() < HEADER_LEN {
            continue;
        }
        let is_header =
            mark.byte > first && mark.byte < segment.bytes && BatchHeader::parse(&window).is_ok();
        if is_header && let Ok(found) = read_batches(path, segment, end, mark, 0) {
            batches = found;
            break;
        }
        window.remove(0);
        mark.byte += 1;
    }
    if window.len() < HEADER_LEN {
        mark.byte = segment.bytes;
    }
    let last = batches
        .first()
        .map_or("the end of the file".to_owned(), |it| (it.header().base_offset - 1).to_string());
    tracing::warn!(
        "{} is damaged at byte {first}; skipped the offsets from {lost} to {last}",
        path.display()
    );
    Ok(batches)
}
