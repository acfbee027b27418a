use super::*;
use klog_log::StorageError;
use klog_os::Os;
use klog_record::{BatchBuilder, BatchOptions};

fn batch(offset: i64) -> Vec<u8> {
    let options = BatchOptions { base_offset: offset, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    let none: [(&[u8], Option<&[u8]>); 0] = [];
    builder.append(5, None, Some(b"value"), none).unwrap();
    builder.build().unwrap().to_vec()
}

struct Log {
    folder: tempfile::TempDir,
    os: Os,
}

impl Log {
    fn new() -> Log {
        Log { folder: tempfile::tempdir().unwrap(), os: Os::real() }
    }

    fn write(&self, base: i64, offsets: &[i64], cut: usize) {
        let bytes: Vec<u8> = offsets.iter().flat_map(|offset| batch(*offset)).collect();
        let path = self.folder.path().join(format!("{base:020}.log"));
        std::fs::write(path, &bytes[..bytes.len() - cut]).unwrap();
    }

    fn reader(&self) -> SegmentReader<'_> {
        SegmentReader::new(&*self.os.disk, Segments::Dir(PartitionDir::at(self.folder.path())))
    }
}

/// The offsets of the next batches; -1 stands for a gap.
fn next(reader: &mut SegmentReader<'_>, from: i64, to: i64) -> Vec<i64> {
    let mut seen = Vec::new();
    reader
        .for_each(from, to, |_, item| {
            seen.push(match item {
                ScanItem::Batch(scanned) => scanned.found.last_offset,
                ScanItem::Gap(_) => -1,
            });
            Ok::<_, StorageError>(ControlFlow::Continue(()))
        })
        .unwrap();
    seen
}

#[test]
fn reader_skips_segments_without_requested_offsets() {
    let log = Log::new();
    log.write(0, &[0, 1], 0);
    log.write(2, &[2, 3], 0);
    log.write(4, &[4, 5], 0);
    assert_eq!(next(&mut log.reader(), 0, i64::MAX), [0, 1, 2, 3, 4, 5]);
    assert_eq!(next(&mut log.reader(), 3, i64::MAX), [2, 3, 4, 5]);
    assert_eq!(next(&mut log.reader(), 0, 4), [0, 1, 2, 3]);
    assert_eq!(next(&mut log.reader(), 2, 3), [2, 3]);
}

#[test]
fn reader_continues_in_the_next_segment() {
    let log = Log::new();
    log.write(0, &[0, 1], 0);
    let mut reader = log.reader().follow_live_log();
    assert_eq!(next(&mut reader, 0, i64::MAX), [0, 1]);
    assert_eq!(next(&mut reader, 0, i64::MAX), [0; 0]);
    log.write(0, &[0, 1, 2], 0);
    log.write(3, &[3], 0);
    assert_eq!(next(&mut reader, 0, i64::MAX), [2, 3]);
}

#[test]
fn incomplete_last_batch_is_damage_unless_the_log_is_live() {
    let log = Log::new();
    log.write(0, &[0, 1], 3);
    assert_eq!(next(&mut log.reader(), 0, i64::MAX), [0, -1]);
    let mut reader = log.reader().follow_live_log();
    assert_eq!(next(&mut reader, 0, i64::MAX), [0]);
    log.write(0, &[0, 1], 0);
    assert_eq!(next(&mut reader, 0, i64::MAX), [1]);
    // Another segment follows, so this batch will never be completed.
    log.write(0, &[0, 1, 2], 3);
    log.write(3, &[3], 0);
    assert_eq!(next(&mut reader, 0, i64::MAX), [-1, 3]);
}

#[test]
fn item_is_visited_again_after_stop_before_it() {
    let log = Log::new();
    log.write(0, &[0, 1, 2], 0);
    let mut reader = log.reader();
    let mut seen = Vec::new();
    for stop in [StopAt::Before, StopAt::After, StopAt::After] {
        reader
            .for_each(0, i64::MAX, |_, item| {
                seen.push(item.position());
                let first = item.position() == 0;
                let go_on = first && stop == StopAt::Before;
                Ok::<_, StorageError>(match go_on {
                    true => ControlFlow::Continue(()),
                    false => ControlFlow::Break(stop),
                })
            })
            .unwrap();
    }
    let size = batch(0).len() as u64;
    assert_eq!(seen, [0, size, size, 2 * size], "the second comes twice");
}
