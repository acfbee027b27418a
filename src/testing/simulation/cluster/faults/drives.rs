//! Faults of drives, and what operators do to a node's files.

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use klog_log::file_names::{
    INDEX_SUFFIX, LEADER_EPOCH_CHECKPOINT, LOG_SUFFIX, METADATA_SNAPSHOT_SUFFIX,
    PRODUCER_SNAPSHOT_SUFFIX, RECOVERY_POINT_CHECKPOINT, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX,
};
use klog_os::sim::Faults;
use klog_os::{Disk as _, OpenMode};
use klog_record::HEADER_LEN;

use super::a_while;
use crate::cluster::node::{Down, Node};
use crate::cluster::settings::DATA;
use crate::cluster::state::Cluster;
use crate::machine::{Drive, Snapshot, between, chance, note, pause, pick};

const METADATA: &str = "__cluster_metadata-0";

/// A snapshot of all drives at one moment.
pub(in crate::cluster) fn back_up(node: &Node) -> Vec<Snapshot> {
    node.drives().iter().map(Drive::snapshot).collect()
}

/// `cp -a` to new drives. The node is stopped.
pub(in crate::cluster) fn restore(node: &Node, backup: &[Snapshot]) {
    let drives = backup.iter().map(|files| Drive::with_files(files, node.machine.now()));
    node.machine.drives.replace(drives.collect());
}

/// The node is stopped.
pub(in crate::cluster) fn replace_drives(node: &Node) {
    node.machine.drives.replace(node.drives().iter().map(|_| Drive::new()).collect());
}

/// Stops a node, cleanly or not.
pub(super) async fn take_down(node: &Rc<Node>) -> Down {
    if chance(500) { node.kill() } else { node.stop().await.0 }
}

pub(super) async fn stall(_: &Cluster, node: &Rc<Node>) {
    let drive = pick(&node.drives());
    drive.change(|it| it.is_stalled = true);
    a_while().await;
    drive.change(|it| it.is_stalled = false);
}

pub(super) async fn fill(cluster: &Cluster, node: &Rc<Node>) {
    let drives = if chance(200) {
        cluster.members().iter().flat_map(|node| node.drives()).collect()
    } else {
        vec![pick(&node.drives())]
    };
    for drive in &drives {
        let capacity = drive.content.used_bytes() + pick(&[0, 100, 3000]);
        drive.change(|it| it.capacity_bytes = Some(capacity));
    }
    a_while().await;
    drives.iter().for_each(|drive| drive.change(|it| it.capacity_bytes = None));
}

/// The repair of the drive needs a restart of the machine.
pub(super) async fn break_drive(_: &Cluster, node: &Rc<Node>) {
    let drive = pick(&node.drives());
    let rate = || pick(&[0, 0, 10, 1000]);
    let faults =
        Faults { read: rate(), short_read: 200, write: rate(), sync: rate(), names: rate() };
    note(format_args!("{faults:?}"));
    drive.change(|it| it.faults = faults);
    a_while().await;
    let _down = node.cut_power();
    drive.change(|it| it.faults = Faults::default());
    node.refusals.take();
}

/// The files of a node that are not empty, with their drives.
fn files(node: &Node, is_wanted: impl Fn(&str) -> bool) -> Vec<(Drive, PathBuf, Vec<u8>)> {
    let of_drive = |drive: Drive| {
        let files = drive.content.files().into_iter();
        let files = files.filter(|(path, bytes)| !bytes.is_empty() && is_wanted(path));
        Vec::from_iter(files.map(|(path, bytes)| (drive.clone(), path.into(), bytes)))
    };
    node.drives().into_iter().flat_map(of_drive).collect()
}

fn overwrite(drive: &Drive, path: &Path, bytes: &[u8]) {
    note(format_args!("damages {}", path.display()));
    let write = || {
        let file = drive.content.open(path, OpenMode::Write)?;
        file.write_all_at(&mut [IoSlice::new(bytes)], 0)?;
        file.set_len(bytes.len() as u64)?;
        file.sync_all()
    };
    write().expect("a sound drive changes a file in place");
}

pub(super) async fn damage_side_files(_: &Cluster, node: &Rc<Node>) {
    const KINDS: [&str; 7] = [
        INDEX_SUFFIX,
        TIME_INDEX_SUFFIX,
        TXN_INDEX_SUFFIX,
        PRODUCER_SNAPSHOT_SUFFIX,
        LEADER_EPOCH_CHECKPOINT,
        RECOVERY_POINT_CHECKPOINT,
        METADATA_SNAPSHOT_SUFFIX,
    ];
    let _down = take_down(node).await;
    let kind = pick(&KINDS);
    for (drive, path, mut bytes) in files(node, |path| path.ends_with(kind) && chance(500)) {
        let from = between(0, bytes.len() as u64 - 1) as usize;
        match between(0, 2) {
            0 => bytes.truncate(from),
            1 => bytes[from..].fill(0),
            _ => bytes[from..].fill_with(|| between(0, 255) as u8),
        }
        overwrite(&drive, &path, &bytes);
    }
    pause(10, 3000).await;
}

/// Changes the records of the first batch in a sealed segment.
pub(super) async fn flip_bit(_: &Cluster, node: &Rc<Node>) {
    let _down = node.stop().await;
    let segments = files(node, |path| path.ends_with(LOG_SUFFIX) && !path.contains(METADATA));
    let sealed = segments.windows(2).filter(|pair| pair[0].1.parent() == pair[1].1.parent());
    let sealed = Vec::from_iter(sealed.map(|pair| &pair[0]).filter(|it| it.2.len() > HEADER_LEN));
    if !sealed.is_empty() {
        let (drive, path, mut bytes) = pick(&sealed).clone();
        bytes[HEADER_LEN] ^= 1 << between(0, 7);
        overwrite(&drive, &path, &bytes);
        node.has_damaged_segment.set(true);
    }
    pause(10, 3000).await;
}

pub(super) async fn empty(cluster: &Cluster, node: &Rc<Node>) {
    let _down = if chance(500) { node.cut_power() } else { take_down(node).await };
    if chance(700) {
        replace_drives(node);
    } else {
        let at = between(0, cluster.plan.drives as u64 - 1) as usize;
        node.machine.drives.borrow_mut()[at] = Drive::new();
    }
    a_while().await;
}

pub(super) async fn unmount(_: &Cluster, node: &Rc<Node>) {
    let down = take_down(node).await;
    let volumes = node.drives();
    replace_drives(node);
    drop(down);
    a_while().await;
    let _down = take_down(node).await;
    note(format_args!("mounts the drives of {} again", node.name()));
    node.machine.drives.replace(volumes);
}

pub(super) async fn remove_folder(_: &Cluster, node: &Rc<Node>) {
    let _down = take_down(node).await;
    let drive = pick(&node.drives());
    let mut folders = drive.content.list(DATA.as_ref()).unwrap_or_default();
    folders.retain(|entry| entry.is_dir);
    if !folders.is_empty() {
        let folder = Path::new(DATA).join(pick(&folders).name);
        note(format_args!("removes {}", folder.display()));
        drive.content.remove_dir_all(&folder).expect("a sound drive removes a listed folder");
    }
    pause(10, 3000).await;
}

pub(super) async fn roll_back(_: &Cluster, node: &Rc<Node>) {
    let down = if chance(500) { Some(node.stop().await) } else { None };
    let backup = back_up(node);
    drop(down);
    a_while().await;
    let _down = if chance(300) { node.cut_power() } else { take_down(node).await };
    pause(100, 3000).await;
    note(format_args!("restores {}", node.name()));
    restore(node, &backup);
}

pub(super) async fn roll_back_last_replica(cluster: &Cluster, node: &Rc<Node>) {
    let backup = node.stop().await.1.then(|| back_up(node));
    pause(5000, 10_000).await;
    let mut down = Vec::new();
    for other in cluster.brokers().iter().filter(|other| other.index != node.index) {
        down.push(take_down(other).await);
        pause(10, 1000).await;
    }
    let stopped = node.stop().await;
    backup.inspect(|backup| restore(node, backup));
    drop(stopped);
    pause(10, 2000).await;
}
