//! Verifies the objects of a segment.

use bytes::Bytes;

use super::segment::{batches, check_batch};
use super::{BlockInfo, Entry, RemoteError, RemoteFolder, SegmentIndex};
use klog_record::{MAX_DECOMPRESSED_BYTES, split_any};

/// Reads all objects of a segment. Returns the damaged or missing ones, each with the offset of its
/// first record. With `deep`, also decodes every record.
///
/// # Errors
/// The store fails.
pub async fn verify_segment(
    partition: RemoteFolder,
    entry: Entry,
    deep: bool,
) -> Result<Vec<(i64, RemoteError)>, RemoteError> {
    let (folder, mut found) = (entry.folder(&partition)?, Vec::new());
    let mut note = |offset: i64, error: RemoteError| match error.is_damage() {
        true => {
            found.push((offset, error));
            Ok(())
        }
        false => Err(error),
    };
    let index = match SegmentIndex::load(&folder, &entry).await {
        Ok(index) => index,
        Err(error) => note(entry.base, error).map(|()| SegmentIndex::default())?,
    };
    for info in &index.blocks {
        let check =
            |bytes| check_block(info, bytes, deep).map_err(|why| folder.damaged(&info.name(), why));
        if let Err(error) = info.load(&folder).await.and_then(check) {
            note(info.base, error)?;
        }
    }
    if let Err(error) = entry.snapshot(&partition).await {
        note(entry.base, error)?;
    }
    Ok(found)
}

fn check_block(info: &BlockInfo, bytes: Bytes, deep: bool) -> Result<(), String> {
    let (mut end, mut length) = (info.base, 0);
    for batch in batches(&bytes) {
        check_batch(&bytes[batch.bytes.clone()]).map_err(|error| error.to_string())?;
        if batch.last_offset < end {
            return Err(format!("the offsets are not in order at byte {length}"));
        }
        (end, length) = (batch.last_offset.saturating_add(1), batch.bytes.end);
    }
    if (end, length) != (info.end, bytes.len()) {
        return Err(format!("the batches end at offset {end}, and the index says {}", info.end));
    }
    for batch in split_any(bytes).take_while(|_| deep) {
        let batch = batch.map_err(|error| error.to_string())?;
        for record in batch.records(MAX_DECOMPRESSED_BYTES).map_err(|error| error.to_string())? {
            record.map_err(|error| error.to_string())?;
        }
    }
    Ok(())
}
