//! Read-ahead returns exactly what a scan without read-ahead finds.

use std::ops::Range;
use std::sync::Arc;

use tempfile::TempDir;

use super::{ReadAhead, START_AFTER};
use crate::{BatchContent, ReadAheadOptions, SalvageScan, ScanItem, UnreadableRecords};
use klog_os::{DiskFile, OpenMode, Os};
use klog_record::{BatchBuilder, BatchOptions, Codec};

/// 9 MB of batches of different sizes: some larger than a window, one too large for read-ahead.
fn batches() -> Vec<Vec<u8>> {
    let sizes = [1, 70, 300, 20_000, 130_000, 500, 1_000_000, 64_000, 5_000_000];
    let few = sizes.iter().take(8).cycle().take(25);
    let mut offset = 0;
    few.chain([&sizes[8]])
        .chain(sizes.iter().take(8).cycle().take(20))
        .enumerate()
        .map(|(at, size)| {
            let codec = if at % 3 == 0 { Codec::Zstd } else { Codec::None };
            let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
            let none: [(&[u8], Option<&[u8]>); 0] = [];
            let value: Vec<u8> = (0..*size).map(|byte| (byte * 7919 + at) as u8).collect();
            for _ in 0..2 {
                builder.append(5, None, Some(&value), none).unwrap();
            }
            let mut bytes = builder.build().unwrap().to_vec();
            bytes[..8].copy_from_slice(&i64::to_be_bytes(offset));
            offset += 2;
            bytes
        })
        .collect()
}

/// Writes a segment file into a temporary folder.
fn written(bytes: &[u8]) -> (TempDir, Arc<dyn DiskFile>) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("00000000000000000000.log");
    std::fs::write(&path, bytes).unwrap();
    let file = Os::real().disk.open(&path, OpenMode::Read).unwrap();
    (folder, file)
}

type Seen = (String, Option<Result<BatchContent, UnreadableRecords>>);

/// Scans all items, and decodes the batches with offsets in `content`.
fn scan(bytes: &[u8], threads: usize, content: Range<i64>) -> Vec<Seen> {
    let (_folder, file) = written(bytes);
    let read_ahead = ReadAheadOptions { threads, content: content.clone() };
    let mut scan = SalvageScan::ahead(&file, 0, bytes.len() as u64, 0, read_ahead);
    let mut seen = Vec::new();
    while let Some(item) = scan.next().unwrap() {
        seen.push(as_seen(&item, &file, &content));
    }
    seen
}

fn as_seen(item: &ScanItem, file: &Arc<dyn DiskFile>, wanted: &Range<i64>) -> Seen {
    match item {
        ScanItem::Gap(gap) => (format!("{gap:?}"), None),
        ScanItem::Batch(scanned) => {
            let is_wanted = wanted.contains(&scanned.found.last_offset) && scanned.crc.is_ok();
            let content = is_wanted.then(|| scanned.content(&**file).unwrap());
            (format!("{:?} {:?} {:?}", scanned.found, scanned.head, scanned.crc), content)
        }
    }
}

#[test]
fn read_ahead_finds_the_same_batches_and_damage() {
    let batches = batches();
    let whole = batches.concat();
    let starts: Vec<usize> = batches
        .iter()
        .scan(0, |at, batch| {
            *at += batch.len();
            Some(*at - batch.len())
        })
        .collect();
    let bent = |places: &[usize]| {
        let mut bytes = whole.clone();
        places.iter().for_each(|at| bytes[*at] ^= 0x40);
        bytes
    };
    let checksum = starts[21] + 100;
    let length = starts[30] + 8;
    let cut = whole[..whole.len() - 40_000].to_vec();
    for bytes in [whole.clone(), bent(&[checksum]), bent(&[length]), bent(&[checksum, length]), cut]
    {
        let alone = scan(&bytes, 1, 0..i64::MAX);
        for threads in [2, 3, 20] {
            assert_eq!(scan(&bytes, threads, 0..i64::MAX), alone);
            assert_eq!(scan(&bytes, threads, 0..0).len(), alone.len());
        }
    }
}

/// 9 MB of one-record batches with ascending offsets, so that some begin at the very end of a
/// window.
fn many_small() -> (usize, Vec<u8>) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    let none: [(&[u8], Option<&[u8]>); 0] = [];
    builder.append(5, None, Some(b"a value"), none).unwrap();
    let mut batch = builder.build().unwrap().to_vec();
    let mut bytes = Vec::new();
    for offset in 0..9_000_000 / batch.len() as i64 {
        batch[..8].copy_from_slice(&offset.to_be_bytes());
        bytes.extend_from_slice(&batch);
    }
    (batch.len(), bytes)
}

#[test]
fn every_sound_batch_is_read_ahead() {
    let (size, bytes) = many_small();
    let (_folder, file) = written(&bytes);
    let mut ahead =
        ReadAhead::new(file, 0, bytes.len() as u64, ReadAheadOptions::checksums_only(3));
    let after = (0..bytes.len()).step_by(size).skip_while(|at| *at < START_AFTER as usize);
    for position in after {
        assert!(ahead.next(position as u64).is_some(), "the batch at {position} is left over");
    }
}

#[test]
fn read_ahead_decodes_only_the_requested_offsets() {
    let mut decoded = Vec::new();
    let batches = batches();
    let bytes = batches.concat();
    let (_folder, file) = written(&bytes);
    let read_ahead = ReadAheadOptions { threads: 2, content: 41..45 };
    let mut scan = SalvageScan::ahead(&file, 0, bytes.len() as u64, 0, read_ahead);
    while let Some(item) = scan.next().unwrap() {
        let ScanItem::Batch(scanned) = item else { panic!("{item:?}") };
        if scanned.content.is_some() {
            decoded.push(scanned.first_offset());
        }
    }
    assert_eq!(decoded, [40, 42, 44]);
}

#[test]
fn dropped_scan_ends_its_threads() {
    let bytes = batches().concat();
    let (_folder, file) = written(&bytes);
    let mut scan =
        SalvageScan::ahead(&file, 0, bytes.len() as u64, 0, ReadAheadOptions::checksums_only(2));
    for _ in 0..20 {
        scan.next().unwrap();
    }
    assert!(Arc::strong_count(&file) > 1);
    drop(scan);
    // Each thread holds the file.
    let waited = std::time::Instant::now();
    while Arc::strong_count(&file) > 1 {
        assert!(waited.elapsed().as_secs() < 20);
        std::thread::yield_now();
    }
}
