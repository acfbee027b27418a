//! A log holds few descriptors, however many segments it has.

use std::fs;

use super::damage::{BATCHES, Stop, append, flush, left_behind, open};
use crate::Log;
use klog_base::Offset;

/// The positions of the segments that this process has open.
fn open_segments(log: &Log) -> Vec<usize> {
    let links = fs::read_dir("/proc/self/fd").unwrap().flatten();
    let files: Vec<_> = links.filter_map(|link| link.path().read_link().ok()).collect();
    let is_open = |at: &usize| files.iter().any(|file| **file == **log.segments[*at].path());
    (0..log.segments.len()).filter(is_open).collect()
}

#[test]
fn opened_or_checked_log_holds_no_descriptor_of_sealed_segments() {
    let home = left_behind(Stop::Clean);
    let (_dir, mut log) = open(home.path()).unwrap();
    let last = log.segments.len() - 1;
    assert!(last > 1);
    assert_eq!(open_segments(&log), [last]);
    log.check_all().unwrap();
    assert_eq!(open_segments(&log), [last]);
}

#[test]
fn sealed_segments_are_closed_once_flushed_or_read_to_their_end() {
    let home = tempfile::tempdir().unwrap();
    let (_dir, mut log) = open(home.path()).unwrap();
    for n in 0..BATCHES {
        append(&mut log, n).unwrap();
    }
    let last = log.segments.len() - 1;
    assert!(open_segments(&log).len() > 2);
    flush(&mut log);
    assert_eq!(open_segments(&log), [last]);
    let read = |log: &mut Log, max_bytes| {
        log.read(|log| log.slice(Offset::ZERO, log.end(), max_bytes, true)).unwrap();
    };
    read(&mut log, 1);
    assert_eq!(open_segments(&log), [0, last]);
    read(&mut log, usize::MAX);
    assert_eq!(open_segments(&log), [last]);
}
