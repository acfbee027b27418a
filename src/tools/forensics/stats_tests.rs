use super::*;
use crate::SalvageScan;
use klog_os::{OpenMode, Os};
use klog_record::{BatchBuilder, BatchOptions};

fn batch(offset: i64, codec: Codec, records: usize) -> Vec<u8> {
    let options = BatchOptions { base_offset: offset, codec, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    let none: [(&[u8], Option<&[u8]>); 0] = [];
    for at in 0..records {
        builder.append(100 + offset + at as i64, None, Some(&[b'v'; 100]), none).unwrap();
    }
    builder.build().unwrap().to_vec()
}

fn stats(bytes: &[u8]) -> Stats {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("00000000000000000000.log");
    std::fs::write(&path, bytes).unwrap();
    let file = Os::real().disk.open(&path, OpenMode::Read).unwrap();
    let mut scan = SalvageScan::new(&*file, 0, bytes.len() as u64, 0);
    let mut stats = Stats::default();
    while let Some(item) = scan.next().unwrap() {
        let content = match &item {
            ScanItem::Batch(scanned) => {
                Some(crate::read_content(&scanned.batch(&*file).unwrap()).unwrap())
            }
            ScanItem::Gap(_) => None,
        };
        stats.add(&item, content.as_ref());
    }
    stats
}

#[test]
fn stats_count_batches_records_codecs_and_missing_offsets() {
    let bytes =
        [batch(5, Codec::None, 3), batch(8, Codec::Gzip, 50), batch(100, Codec::None, 1)].concat();
    let stats = stats(&bytes);
    assert_eq!((stats.batches, stats.records), (3, 54));
    assert_eq!((stats.first_offset, stats.last_offset), (Some(5), Some(100)));
    assert_eq!((stats.min_timestamp, stats.max_timestamp), (Some(105), Some(200)));
    assert_eq!((stats.gaps, stats.missing), (1, 42));
    let ratios: Vec<_> = stats.used().map(|(codec, packed)| (codec, packed.ratio())).collect();
    assert_eq!(ratios[0], (Codec::None, Some(1.0)));
    assert!(matches!(ratios[1], (Codec::Gzip, Some(ratio)) if ratio > 5.0), "{ratios:?}");
}

#[test]
fn stats_of_parts_add_up_to_the_whole() {
    let parts = [batch(0, Codec::None, 3), batch(3, Codec::Zstd, 9), batch(20, Codec::None, 1)];
    let whole = stats(&parts.concat());
    let mut sum = Stats::default();
    parts.iter().for_each(|part| sum.append(&stats(part)));
    assert_eq!(format!("{sum:?}"), format!("{whole:?}"));
}

#[test]
fn percentile_has_an_error_below_one_sixteenth() {
    let mut sizes = SizeHistogram::default();
    (1..=10_000).for_each(|size| sizes.add(size));
    for percent in [1, 50, 90, 99, 100] {
        let (found, exact) = (sizes.percentile(percent).unwrap(), percent * 100);
        assert!(found <= exact && found + exact / 16 >= exact, "{percent} %: {found}, not {exact}");
    }
    assert_eq!(sizes.mean(), Some(5000));
    sizes.add(u64::MAX / 2);
    assert_eq!(SizeHistogram::default().percentile(50), None);
}
