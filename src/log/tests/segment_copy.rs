//! Damaged segments that the records of another replica replace.

use std::fs;

use bytes::Bytes;

use super::damage::{BATCHES, Stop, append, files, left_behind, open, served, truth};
use crate::{CopyError, Log, ReadError, Replacement};
use klog_base::Offset;

/// Replaces the segment of `error` by these batches, as they come from another replica.
fn repair(log: &mut Log, error: &ReadError, batches: &[Bytes]) -> Result<(), CopyError> {
    let ReadError::Corrupt(damage) = error else { panic!("{error}") };
    for mut copy in log.copies_for(&damage.file)? {
        while let Some(from) = copy.wants() {
            // Each answer ends within a batch.
            let rest = batches[from.get() as usize..].concat();
            copy.append(&rest[..rest.len().min(400)].to_vec().into())?;
        }
        copy.finish()?;
        assert_eq!(log.replace_damaged(&copy)?, Replacement::Done);
    }
    Ok(())
}

#[test]
fn damaged_segments_are_served_again_after_their_repair() {
    let home = left_behind(Stop::Clean);
    let truth = truth(home.path());
    let home = left_behind(Stop::Clean);
    for path in files(home.path(), ".log") {
        let mut bytes = fs::read(&path).unwrap();
        let at = bytes.len() / 2 + 70;
        bytes[at] ^= 1;
        fs::write(&path, bytes).unwrap();
    }
    let (_dir, mut log) = open(home.path()).unwrap();
    let (mut repairs, segments) = (0, log.segment_count());
    for n in (0..BATCHES).rev() {
        let bytes = match served(&mut log, n) {
            Ok(bytes) => bytes,
            Err(error) => {
                repairs += 1;
                repair(&mut log, &error, &truth).unwrap();
                served(&mut log, n).unwrap()
            }
        };
        assert_eq!(bytes, truth[n as usize], "offset {n}");
    }
    assert_eq!(repairs, segments);
    append(&mut log, BATCHES).unwrap();
    log.check_all().unwrap();
}

#[test]
fn copy_with_missing_records_replaces_nothing() {
    let home = left_behind(Stop::Clean);
    let truth = truth(home.path());
    let home = left_behind(Stop::Clean);
    let (_dir, mut log) = open(home.path()).unwrap();
    let file = files(home.path(), ".log")[1].clone();
    let mut copy = log.copies_for(&file).unwrap().remove(0);
    let from = copy.wants().unwrap();
    let later = truth[from.get() as usize + 1].clone();
    copy.append(&truth[from.get() as usize]).unwrap();
    let refused = copy.append(&truth[from.get() as usize + 2]);
    assert!(matches!(refused, Err(CopyError::OutOfPlace { .. })), "{refused:?}");
    assert_eq!(copy.wants(), Some(Offset::new(from.get() + 1)));
    copy.append(&later).unwrap();
    assert_eq!(log.replace_damaged(&copy).unwrap(), Replacement::Outdated);
    drop(copy);
    assert_eq!(served(&mut log, from.get()).unwrap(), truth[from.get() as usize]);
    assert!(files(home.path(), ".tmp").is_empty());
}

/// Otherwise a disk that keeps changing data would make klog fetch the segment for ever.
#[test]
fn segment_is_repaired_three_times_at_most() {
    let home = left_behind(Stop::Clean);
    let truth = truth(home.path());
    let home = left_behind(Stop::Clean);
    let (_dir, mut log) = open(home.path()).unwrap();
    let file = files(home.path(), ".log")[1].clone();
    for _ in 0..3 {
        let mut copy = log.copies_for(&file).unwrap().remove(0);
        while let Some(from) = copy.wants() {
            copy.append(&truth[from.get() as usize]).unwrap();
        }
        copy.finish().unwrap();
        assert_eq!(log.replace_damaged(&copy).unwrap(), Replacement::Done);
    }
    assert!(log.copies_for(&file).is_err());
}
