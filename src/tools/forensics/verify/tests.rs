//! Findings of `--deep`.

use std::path::Path;

use super::{Options, verify};
use crate::FindingKind;
use klog_os::Os;
use klog_record::layout::{ATTRIBUTES_AT, CRC_AT, RECORD_COUNT_AT};
use klog_record::{BatchBuilder, BatchOptions, Codec, codec};

fn batch(codec: Codec) -> Vec<u8> {
    let mut builder = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
    for at in 0..3 {
        builder.append(at, None, Some(&[b'x'; 200]), []).unwrap();
    }
    builder.build().unwrap().to_vec()
}

/// Computes the checksum of changed bytes again.
fn sealed(mut bytes: Vec<u8>) -> Vec<u8> {
    let crc = crc32c::crc32c(&bytes[ATTRIBUTES_AT..]);
    bytes[CRC_AT..ATTRIBUTES_AT].copy_from_slice(&crc.to_be_bytes());
    bytes
}

fn kinds(bytes: &[u8], deep: bool) -> Vec<FindingKind> {
    let home = tempfile::tempdir().unwrap();
    let folder = home.path().join("t-0");
    std::fs::create_dir(&folder).unwrap();
    std::fs::write(folder.join("00000000000000000000.log"), bytes).unwrap();
    let options = Options { deep, threads: 1, progress: &|_| {} };
    let found = verify(&Os::real(), Path::new(&folder), options).unwrap();
    found.into_iter().map(|finding| finding.kind).collect()
}

#[test]
fn wrong_record_count_is_found_with_deep() {
    for (codec, count) in [(Codec::None, 2), (Codec::Zstd, 2), (Codec::Lz4, 9)] {
        let mut bytes = batch(codec);
        bytes[RECORD_COUNT_AT + 3] = count;
        let bytes = sealed(bytes);
        assert_eq!(kinds(&bytes, false), []);
        assert_eq!(kinds(&bytes, true), [FindingKind::CountMismatch], "{codec}: {count} of 3");
    }
}

#[test]
fn undecompressible_records_are_found_with_deep() {
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let mut bytes = batch(codec);
        bytes[62..70].fill(0xff);
        let bytes = sealed(bytes);
        assert_eq!(kinds(&bytes, false), []);
        assert_eq!(kinds(&bytes, true), [FindingKind::DecompressFailed], "{codec}");
    }
}

/// A message of format 1 without a key.
fn entry(attributes: u8, value: &[u8]) -> Vec<u8> {
    let mut content = vec![1, attributes];
    content.extend_from_slice(&7_i64.to_be_bytes());
    content.extend_from_slice(&(-1_i32).to_be_bytes());
    content.extend_from_slice(&(value.len() as i32).to_be_bytes());
    content.extend_from_slice(value);
    let crc = crc32fast::hash(&content).to_be_bytes();
    let length = (content.len() as i32 + 4).to_be_bytes();
    [&0_i64.to_be_bytes()[..], &length, &crc, &content].concat()
}

#[test]
fn wrong_inner_checksum_is_found_with_deep() {
    let wrapped = |inner: &[u8]| {
        let mut packed = Vec::new();
        codec::compress(Codec::Gzip, None, inner, &mut packed).unwrap();
        entry(Codec::Gzip.id(), &packed)
    };
    let mut inner = entry(0, b"value");
    assert_eq!(kinds(&wrapped(&inner), true), []);
    *inner.last_mut().unwrap() ^= 1;
    assert_eq!(kinds(&wrapped(&inner), false), []);
    assert_eq!(kinds(&wrapped(&inner), true), [FindingKind::CrcMismatch]);
}
