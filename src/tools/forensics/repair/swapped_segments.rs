//! Segment files whose names were swapped.

use klog_log::file_names::LOG_SUFFIX;
use std::path::{Path, PathBuf};

use super::Change;
use klog_log::{ChecksumScan, ScanError, StorageError, file_name};
use klog_os::{Disk, OpenMode};

/// Assigns each file the base offset of its first batch, if files were swapped. Returns the
/// changes.
pub(crate) fn match_segments_to_names(
    disk: &dyn Disk,
    segments: &mut [(i64, PathBuf)],
) -> Result<Vec<Change>, StorageError> {
    let mut first_offsets = Vec::new();
    for (_, path) in segments.iter() {
        first_offsets.push(first_offset(disk, path)?);
    }
    let own = |at: usize| first_offsets[at].is_none_or(|first| first == segments[at].0);
    // A file moves only if its first batch has the base offset of another segment, and that
    // segment's file is misnamed too.
    let mut places: Vec<usize> = (0..segments.len()).collect();
    for at in 0..segments.len() {
        let first_offset_found = first_offsets[at].filter(|_| !own(at));
        let place = first_offset_found
            .and_then(|first| segments.iter().position(|(base, _)| *base == first));
        let place = place.filter(|place| first_offsets[*place] != Some(segments[*place].0));
        if let Some(place) = place {
            // Swap the two files.
            if let Some(from) = places.iter().position(|from| *from == at) {
                let now = places[place];
                (places[place], places[from]) = (at, now);
            }
        }
    }
    let paths: Vec<PathBuf> = segments.iter().map(|(_, path)| path.clone()).collect();
    let mut changes = Vec::new();
    for (segment, from) in segments.iter_mut().zip(&places) {
        if segment.1 != paths[*from] {
            segment.1.clone_from(&paths[*from]);
            let detail =
                format!("renamed to match its batches: {}", file_name(segment.0, LOG_SUFFIX));
            let (file, offset) = (segment.1.clone(), segment.0);
            changes.push(Change { file, position: 0, offset, detail });
        }
    }
    Ok(changes)
}

/// Base offset of the first batch; `None` if it is damaged.
fn first_offset(disk: &dyn Disk, path: &Path) -> Result<Option<i64>, StorageError> {
    let file = disk.open(path, OpenMode::Read).map_err(StorageError::at("open", path))?;
    let size = file.len().map_err(StorageError::at("stat", path))?;
    match ChecksumScan::new(&*file, 0, size).next() {
        Ok(found) => Ok(found.and_then(|found| Some(found.header?.base_offset))),
        Err(ScanError::Io(error)) => Err(StorageError::at("read", path)(error)),
        Err(ScanError::Batch(_)) => Ok(None),
    }
}
