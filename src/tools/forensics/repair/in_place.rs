//! Repairs partitions in place, without ever destroying a file.
//!
//! klog writes the repaired partition into a new folder beside the damaged one, with a name that
//! brokers ignore. Then the two folders swap their names in one atomic step, and the damaged folder
//! moves into the new one. A crash leaves either the old or the new state, and at most one extra
//! folder, which the next run moves or removes.

use klog_log::file_names::{
    CLEAN_SHUTDOWN, CLEANER_CHECKPOINT, LOCK, LOG_START_CHECKPOINT, PARTITION_METADATA,
    RECOVERY_POINT_CHECKPOINT, REPLICATION_CHECKPOINT,
};
use std::path::{Path, PathBuf};

use super::deferred_sync::{PendingSync, with_deferred_sync};
use super::partition_copy::{PartitionSource, copy_partition};
use super::{Options, RepairError, RepairedPartition, checkpoints, refuse_held};
use crate::finding::{Finding, FindingKind};
use crate::log_path::LogPath;
use crate::paths::with_name;
use crate::verify::{self, DataDir, partition_from_path};
use klog_base::{Millis, TopicPartition};
use klog_log::{Checkpoint, StorageError, read_offsets, write_offsets};
use klog_os::{Disk, Os};

/// The new folder is named `orders-0.repair-<time>-stray`; brokers ignore names that end in
/// `-stray`.
const REPAIR_INFIX: &str = ".repair-";
const STRAY_SUFFIX: &str = "-stray";
/// A repaired partition keeps its damaged files in `damaged-<time>/`.
const DAMAGED_PREFIX: &str = "damaged-";

/// Repairs the partition at `path`, or all partitions and checkpoints of a data directory. Sound
/// partitions stay untouched, and replaced files are kept.
pub fn repair_in_place(
    os: &Os,
    path: &Path,
    options: Options<'_>,
) -> Result<Vec<RepairedPartition>, RepairError> {
    let disk = &*os.disk;
    let path = with_name(path);
    let place = LogPath::at(disk, &path)?;
    let is_dir = matches!(place, LogPath::DataDir { .. });
    let dir = match place {
        LogPath::DataDir { .. } => DataDir::load(disk, &path)?,
        LogPath::Partition(_) => DataDir::containing(disk, &path)?,
        LogPath::File { .. } | LogPath::NoLog { .. } => return Err(RepairError::NoLog(path)),
    };
    refuse_held(os, &dir)?;
    let _lock = if dir.is_data_dir && !options.dry_run { Some(lock(disk, &dir)?) } else { None };
    let folders = if is_dir { dir.partitions() } else { vec![path] };
    let mut done = Vec::new();
    for folder in &folders {
        let name =
            partition_from_path(folder).ok_or_else(|| RepairError::NoName(folder.clone()))?;
        done.push(repair_partition(os, folder, &name, &dir, options)?);
    }
    if is_dir {
        repair_data_dir_files(os, &dir, options, &mut done)?;
    }
    Ok(done)
}

fn lock(disk: &dyn Disk, dir: &DataDir) -> Result<klog_os::FolderLock, RepairError> {
    let path = dir.folder.join(LOCK);
    disk.lock(&path).map_err(|error| match error {
        klog_os::LockError::Held(pid) => {
            RepairError::InUse { folder: dir.folder.clone(), pid: pid.unwrap_or(0) }
        }
        klog_os::LockError::HeldHere(_) => {
            RepairError::InUse { folder: dir.folder.clone(), pid: std::process::id().cast_signed() }
        }
        klog_os::LockError::Failed(source) => StorageError::at("lock", path)(source).into(),
    })
}

fn repair_partition(
    os: &Os,
    folder: &Path,
    name: &TopicPartition,
    dir: &DataDir,
    options: Options<'_>,
) -> Result<RepairedPartition, RepairError> {
    let disk = &*os.disk;
    if !options.dry_run {
        finish_interrupted(disk, folder, dir)?;
    }
    let quick = with_deferred_sync(os);
    let source = PartitionSource::load(&quick, folder, dir, options)?;
    let is_of_log = |it: &Finding| it.file.starts_with(folder) && !it.needs_backup();
    if !source.findings.iter().any(is_of_log) {
        // Only a checkpoint is wrong, or files that need a backup.
        let mut sound = RepairedPartition {
            left: source.left(),
            ..RepairedPartition::untouched(folder, source.end)
        };
        if source.findings.len() > sound.left.len() {
            sound.target = Some(folder.into());
            if !options.dry_run {
                checkpoints::clamp_to_end(disk, dir, name, sound.end)?;
            }
        }
        return Ok(sound);
    }
    if options.dry_run {
        let would = copy_partition(&source, None)?;
        return Ok(RepairedPartition { target: Some(folder.into()), ..would });
    }
    let time = format_time(os.clock.now());
    let beside = dir.folder.join(format!("{name}{REPAIR_INFIX}{time}{STRAY_SUFFIX}"));
    let copy = PendingSync::begin(disk, &dir.folder)?;
    let made = write_copy(&source, name, &beside, &time, options);
    let repaired = made.and_then(|repaired| {
        copy.sync()?;
        exchange_folders(disk, folder, &beside, dir)?;
        Ok(repaired)
    });
    let repaired = repaired.inspect_err(|_| {
        // Remove only the new folder, which has not taken the partition's name.
        if disk.list(&folder.join(format!("{DAMAGED_PREFIX}{time}"))).is_err() {
            let _ = disk.remove_dir_all(&beside);
        }
    })?;
    let moved = keep_damaged_copy(disk, folder, &beside, &time, dir)?;
    checkpoints::clamp_to_end(disk, dir, name, repaired.end)?;
    Ok(RepairedPartition { target: Some(folder.into()), moved: Some(moved), ..repaired })
}

/// Writes the repaired partition into `beside` and verifies it.
fn write_copy(
    source: &PartitionSource<'_>,
    name: &TopicPartition,
    beside: &PathBuf,
    time: &str,
    options: Options<'_>,
) -> Result<RepairedPartition, RepairError> {
    let disk = &*source.os.disk;
    // After a crash, this folder shows which of the two is the new one.
    let place = beside.join(format!("{DAMAGED_PREFIX}{time}"));
    disk.create_dir_all(&place).map_err(StorageError::at("create", &place))?;
    let repaired = copy_partition(source, Some(beside))?;
    let quiet: &(dyn Fn(u64) + Sync) = &|_| {};
    let verify_options = verify::Options { deep: false, threads: options.threads, progress: quiet };
    let seen = verify::check_copy(disk, beside, name, source.data_dir, verify_options)?;
    match seen.findings.into_iter().find(|it| !is_left(it)) {
        Some(first) => Err(RepairError::Unsound { folder: beside.clone(), first: first.into() }),
        None => Ok(repaired),
    }
}

/// True for findings that no repair can fix: an unknown topic id, or a file that needs a backup.
fn is_left(finding: &Finding) -> bool {
    let is_nameless = finding.kind == FindingKind::MissingFile
        && finding.file.file_name().is_some_and(|name| name == PARTITION_METADATA);
    is_nameless || finding.needs_backup()
}

fn exchange_folders(
    disk: &dyn Disk,
    folder: &Path,
    beside: &Path,
    dir: &DataDir,
) -> Result<(), RepairError> {
    let sync = || disk.sync_dir(&dir.folder).map_err(StorageError::at("fsync", &dir.folder));
    // Sync the new folder's name first. Otherwise a power failure could leave the partition without
    // a folder.
    sync()?;
    disk.exchange(folder, beside).map_err(|source| match source.raw_os_error() {
        Some(22 | 38 | 95) => RepairError::NoExchange(dir.folder.clone()),
        _ => StorageError::at("rename", folder)(source).into(),
    })?;
    Ok(sync()?)
}

/// Moves the damaged folder into the repaired one.
fn keep_damaged_copy(
    disk: &dyn Disk,
    folder: &Path,
    beside: &Path,
    time: &str,
    dir: &DataDir,
) -> Result<PathBuf, StorageError> {
    let place = folder.join(format!("{DAMAGED_PREFIX}{time}"));
    disk.rename(beside, &place).map_err(StorageError::at("rename", beside))?;
    disk.sync_dir(folder).map_err(StorageError::at("fsync", folder))?;
    disk.sync_dir(&dir.folder).map_err(StorageError::at("fsync", &dir.folder))?;
    Ok(place)
}

/// Finishes an interrupted repair: keeps the damaged folder if the repaired one is in place, else
/// removes the incomplete copy.
fn finish_interrupted(disk: &dyn Disk, folder: &Path, dir: &DataDir) -> Result<(), StorageError> {
    let Some(name) = partition_from_path(folder) else { return Ok(()) };
    let begin = format!("{name}{REPAIR_INFIX}");
    let list = |path: &Path| disk.list(path).map_err(StorageError::at("list", path));
    for entry in list(&dir.folder)? {
        let time = entry.name.strip_prefix(&begin).and_then(|rest| rest.strip_suffix(STRAY_SUFFIX));
        let Some(time) = time.filter(|_| entry.is_dir) else { continue };
        let (beside, place) = (dir.folder.join(&entry.name), format!("{DAMAGED_PREFIX}{time}"));
        let is_new = list(folder)?.iter().any(|entry| entry.is_dir && entry.name == place);
        if is_new {
            keep_damaged_copy(disk, folder, &beside, time, dir)?;
        } else {
            disk.remove_dir_all(&beside).map_err(StorageError::at("remove", &beside))?;
            disk.sync_dir(&dir.folder).map_err(StorageError::at("fsync", &dir.folder))?;
        }
    }
    Ok(())
}

/// Repairs unreadable files of the data directory itself. Each original is kept under another name.
/// The readable part is written again if a broker needs the file.
fn repair_data_dir_files(
    os: &Os,
    dir: &DataDir,
    options: Options<'_>,
    done: &mut [RepairedPartition],
) -> Result<(), RepairError> {
    let disk = &*os.disk;
    let time = format_time(os.clock.now());
    for name in [
        LOG_START_CHECKPOINT,
        CLEANER_CHECKPOINT,
        REPLICATION_CHECKPOINT,
        RECOVERY_POINT_CHECKPOINT,
    ] {
        let path = dir.folder.join(name);
        if !matches!(read_offsets(disk, &path)?, Checkpoint::Damaged(_)) || options.dry_run {
            continue;
        }
        let mut offsets = checkpoints::parse_valid_lines(disk, &path)?;
        if name == RECOVERY_POINT_CHECKPOINT {
            // The repair has read every log completely; after this sync all of it is on disk.
            let all = disk.file_system(&dir.folder).and_then(|all| all.sync());
            all.map_err(StorageError::at("syncfs", &dir.folder))?;
            offsets = log_ends(done);
        }
        back_up(disk, &path, &time)?;
        write_offsets(disk, &path, &offsets)?;
    }
    let mark = dir.folder.join(CLEAN_SHUTDOWN);
    let is_damaged_mark = verify::is_damaged_json(disk, &mark)?;
    let bootstrap = dir.can_do_without_bootstrap(disk)?;
    for path in is_damaged_mark.then_some(mark).into_iter().chain(bootstrap) {
        if !options.dry_run {
            disk.rename(&path, &backup_path(&path, &time))
                .map_err(StorageError::at("rename", &path))?;
            disk.sync_dir(&dir.folder).map_err(StorageError::at("fsync", &dir.folder))?;
        }
    }
    Ok(())
}

fn log_ends(done: &[RepairedPartition]) -> klog_log::PartitionOffsets {
    let named = done.iter().filter_map(|repaired| {
        let name = partition_from_path(&repaired.folder)?;
        let end = klog_base::Offset::new(repaired.end.max(0));
        (name.topic.as_str() != "__cluster_metadata").then_some((name, end))
    });
    named.collect()
}

/// Copies a file to its backup name.
fn back_up(disk: &dyn Disk, path: &Path, time: &str) -> Result<(), StorageError> {
    let bytes = verify::read_text(disk, path)?.unwrap_or_default();
    let kept = backup_path(path, time);
    disk.replace(&kept, &bytes).map_err(StorageError::at("write", kept))
}

fn backup_path(path: &Path, time: &str) -> PathBuf {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    path.with_file_name(format!("{name}.{DAMAGED_PREFIX}{time}"))
}

/// Formats a time as `20261128T094502Z`.
fn format_time(now: Millis) -> String {
    let seconds = now.0.div_euclid(1000);
    let (days, second) = (seconds.div_euclid(86_400), seconds.rem_euclid(86_400));
    // The algorithm is Howard Hinnant's civil_from_days.
    let z = days + 719_468;
    let era = z.div_euclid(146_097);
    let day_of_era = z.rem_euclid(146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * shifted + 2) / 5 + 1;
    let month = if shifted < 10 { shifted + 3 } else { shifted - 9 };
    let year = year_of_era + era * 400 + i64::from(month <= 2);
    let (hour, minute, second) = (second / 3600, second / 60 % 60, second % 60);
    format!("{year:04}{month:02}{day:02}T{hour:02}{minute:02}{second:02}Z")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_is_formatted_for_file_names() {
        assert_eq!(format_time(Millis(0)), "19700101T000000Z");
        assert_eq!(format_time(Millis(1_709_210_096_789)), "20240229T123456Z");
    }
}
