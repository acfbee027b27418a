//! Guards the committed records of a follower. A leader that lacks some has lost them: it was restored
//! from a backup, or elected uncleanly. The follower cuts them off only if an operator has asked for
//! that election or the topic allows it, and then keeps them in a stray folder. Otherwise it stops
//! following.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::ClusterContext;
use klog_base::{Offset, Protection, quoted, with_causes};
use klog_image::{allows_unclean, last_unclean_epoch};
use klog_log::file_names::LOG_SUFFIX;
use klog_log::{ReadError, StorageError, path_in};
use klog_partition::Partition;
use klog_record::split_fetched;
use klog_replica::FetchPosition;

const READ_BYTES: usize = 4 << 20;

/// Whether the follower may remove its records from `cut` on. `theirs` is the leader's high watermark
/// or end. Blocking.
pub(crate) fn may_cut(
    context: &ClusterContext,
    partition: &Arc<Partition>,
    position: &FetchPosition,
    (cut, theirs): (Offset, i64),
) -> bool {
    let (cut, committed, is_compacted) = {
        let replica = partition.replica();
        if replica.fetch_position() != Some(*position) {
            return false;
        }
        let log = &replica.log;
        (cut.max(log.start()), log.high_watermark(), log.config().compact)
    };
    let (was_asked_for, is_allowed) = unclean_election(context, partition, position);
    // After a crash, the stored high watermark is some seconds old.
    let committed = if was_asked_for { position.offset } else { committed };
    // A leader that has copied a compacted log may know fewer epochs than its follower.
    let is_harmless = cut >= committed || is_compacted && theirs >= committed.get();
    if is_harmless || Protection::CommittedRecords.is_off() {
        return true;
    }
    let (id, epoch) = (&partition.id, position.leader_epoch.get());
    let is_news = || partition.refused_cut.swap(epoch, Ordering::Relaxed) != epoch;
    if !was_asked_for && !is_allowed {
        if is_news() {
            tracing::error!(
                partition = %id,
                "the leader lacks the committed records from offset {cut} to {committed}, so this replica keeps them and does not follow. To get them back, stop the leader and run `klog cluster elect {topic}:{number} --unclean`; `klog topics alter {topic} -c unclean.leader.election.enable=true` gives them up",
                topic = id.topic,
                number = id.partition.get(),
            );
        }
        return false;
    }
    match keep(context, partition, cut, position.offset) {
        Ok(folder) => {
            tracing::warn!(
                partition = %id,
                "an unclean election has lost the records from offset {cut} to {committed}: `klog dump-segment --records {}` shows them",
                quoted(path_in(&folder, cut.get(), LOG_SUFFIX))
            );
            true
        }
        Err(error) => {
            if is_news() {
                tracing::error!(partition = %id, error = with_causes(&error), "cannot keep the committed records that the leader lacks; retrying");
            }
            false
        }
    }
}

/// Whether an operator has elected a leader uncleanly since this replica's last record, and whether the
/// topic allows such elections.
fn unclean_election(
    context: &ClusterContext,
    partition: &Partition,
    position: &FetchPosition,
) -> (bool, bool) {
    let image = context.store.image();
    let Some(topic) = image.topic_by_id(partition.topic_id) else { return (false, false) };
    let at = usize::try_from(partition.id.partition.get()).ok();
    let elected = at.and_then(|at| last_unclean_epoch(topic.partitions.get(at)?));
    (elected > position.last_epoch.map(|epoch| epoch.get()), allows_unclean(&image, topic))
}

/// Copies the batches between two offsets into a new stray folder, durably.
fn keep(
    context: &ClusterContext,
    partition: &Arc<Partition>,
    from: Offset,
    end: Offset,
) -> Result<PathBuf, ReadError> {
    let folder = partition.dir().create_stray(&partition.id)?;
    match copy(context, partition, from..end, &folder) {
        Ok(()) => Ok(folder),
        Err(error) => {
            let _ = context.os.disk.remove_dir_all(&folder); // the log still has the records
            Err(error)
        }
    }
}

fn copy(
    context: &ClusterContext,
    partition: &Arc<Partition>,
    mut offsets: std::ops::Range<Offset>,
    folder: &Path,
) -> Result<(), ReadError> {
    let (disk, path) = (&context.os.disk, path_in(folder, offsets.start.get(), LOG_SUFFIX));
    let failed = |error| StorageError::at("write", &path)(error);
    let (file, mut size) = (disk.write(&path, &[]).map_err(failed)?, 0);
    while !offsets.is_empty() {
        let read = partition.read(|log| log.slice(offsets.start, offsets.end, READ_BYTES, true))?;
        let before = offsets.start;
        for part in &read.slices {
            let bytes = part.read().map_err(failed)?;
            file.write_all_at(&mut [IoSlice::new(&bytes)], size).map_err(failed)?;
            size += bytes.len() as u64;
            let last = split_fetched(bytes).flatten().last();
            let next = last.and_then(|batch| Offset::from_wire(batch.header().last_offset() + 1));
            offsets.start = next.unwrap_or(offsets.start);
        }
        if offsets.start == before {
            break;
        }
    }
    Ok(file.sync_all().and_then(|()| disk.sync_dir(folder)).map_err(failed)?)
}
