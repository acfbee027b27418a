//! Rows whose files are damaged, and whose disks are full or fail.

use std::fs::{self, File, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use klog::record::split_batches;
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::PARTITIONS;
use super::scene::Scene;
use harness::cluster::kafka_cluster::KafkaNode;
use harness::cluster::replicas::segments;
use harness::seed::is_long;
use harness::wait::until;

/// Row 19. The last bytes of a file are missing, zero or garbled after a crash.
pub fn damage_tails(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.brokers.len());
    scene.cluster.brokers[at].kill();
    for topic in scene.topics.clone() {
        for partition in 0..PARTITIONS {
            let folder = scene.cluster.brokers[at].partition_folder(topic.name, partition);
            let file = last_of_a_kind(&folder, &mut scene.random);
            damage_tail(&file, &mut scene.random);
        }
    }
    scene.cluster.brokers[at].start();
}

/// The newest segment or one of its side files.
fn last_of_a_kind(folder: &Path, random: &mut StdRng) -> PathBuf {
    let kinds = ["log", "index", "timeindex", "snapshot", "leader-epoch-checkpoint"];
    let kind = kinds.choose(random).expect("a kind");
    let files = fs::read_dir(folder).expect("a partition").map(|it| it.expect("a file").path());
    let mut files: Vec<PathBuf> = files.filter(|it| it.to_string_lossy().ends_with(kind)).collect();
    files.sort();
    files.pop().unwrap_or_else(|| segments(folder).expect("a partition").pop().expect("a segment"))
}

fn damage_tail(path: &Path, random: &mut StdRng) {
    let file = OpenOptions::new().write(true).open(path).expect("the file can be opened");
    let size = file.metadata().expect("a size").len();
    let tail = random.random_range(0..=size.min(200));
    let how = random.random_range(0..3);
    println!("{}: {tail} of {size} bytes, {how}", path.display());
    match how {
        0 => file.set_len(size - tail).expect("it can be cut"),
        1 => file.write_all_at(&vec![0; tail as usize], size - tail).expect("it can be written"),
        _ => {
            let garbled: Vec<u8> = (0..tail).map(|_| random.random()).collect();
            file.write_all_at(&garbled, size - tail).expect("it can be written");
        }
    }
}

/// Row 20. A bit flips in a sealed segment of each partition on one node.
pub fn flip_bits(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.brokers.len());
    let broker = &mut scene.cluster.brokers[at];
    let partitions = scene.topics.iter().flat_map(|it| (0..PARTITIONS).map(move |at| (it, at)));
    let folders = partitions.map(|(topic, at)| broker.partition_folder(topic.name, at));
    let folders: Vec<PathBuf> = folders.collect();
    until("all partitions have a sealed segment", || {
        let has_one = |folder: &PathBuf| segments(folder).is_some_and(|all| all.len() > 1);
        folders.iter().all(has_one).then_some(())
    });
    broker.stop();
    let mut damage = |folder: &PathBuf| {
        let mut sealed = segments(folder).expect("a partition");
        sealed.pop();
        let segment = sealed.choose(&mut scene.random).expect("a segment").clone();
        flip_bit(&segment, &mut scene.random);
        segment
    };
    let damaged: Vec<PathBuf> = folders.iter().map(&mut damage).collect();
    broker.start();
    until("all damage is repaired", || damaged.iter().all(is_whole).then_some(()));
}

/// Whether all batches of a segment match their checksums. Compaction may have replaced the segment.
fn is_whole(segment: &PathBuf) -> bool {
    let Ok(bytes) = fs::read(segment) else { return !segment.exists() };
    split_batches(bytes.into()).all(|it| it.is_ok_and(|batch| batch.check_crc().is_ok()))
}

fn flip_bit(path: &Path, random: &mut StdRng) {
    /// No checksum covers the first fields of a batch: its offset, its size and its epoch.
    const UNCOVERED: usize = 16;
    let mut bytes = fs::read(path).expect("a segment");
    let sizes = split_batches(bytes.clone().into()).map(|it| it.expect("a batch").bytes().len());
    let sizes: Vec<usize> = sizes.collect();
    let Some(which) = (0..sizes.len()).choose(random) else { return };
    let begin: usize = sizes[..which].iter().sum();
    bytes[begin + random.random_range(UNCOVERED..sizes[which])] ^= 1 << random.random_range(0..8);
    fs::write(path, bytes).expect("it can be written");
}

/// Row 21. A controller does not start with a damaged snapshot, and deletes nothing.
pub fn damage_snapshot(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.controllers.len());
    let node = &mut scene.cluster.controllers[at];
    let snapshot = until("there is a snapshot", || newest_snapshot(node));
    node.stop();
    let snapshot = newest_snapshot(node).unwrap_or(snapshot);
    let whole = fs::read(&snapshot).expect("a snapshot");
    flip_bit(&snapshot, &mut scene.random);
    let before = names(&node.metadata_folder());
    node.launch();
    assert!(!node.until_ended().success(), "the node refuses to start");
    assert_eq!(names(&node.metadata_folder()), before);
    fs::write(&snapshot, whole).expect("it can be written");
    node.start();
}

fn newest_snapshot(node: &KafkaNode) -> Option<PathBuf> {
    let names = names(&node.metadata_folder());
    let is_snapshot =
        |name: &&String| name.ends_with(".checkpoint") && !name.starts_with("0000000000000000000");
    Some(node.metadata_folder().join(names.iter().filter(is_snapshot).max()?))
}

fn names(folder: &Path) -> Vec<String> {
    let files = fs::read_dir(folder).expect("a folder");
    let mut names: Vec<String> =
        files.filter_map(|it| it.ok()?.file_name().into_string().ok()).collect();
    names.sort();
    names
}

/// Row 22. A disk is full for a while, or fails for good.
pub fn fail_disk(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.brokers.len());
    if scene.random.random() {
        let filling = scene.disks[at].path().join("filling");
        fill(&filling);
        thread::sleep(Duration::from_secs(if is_long() { 5 } else { 2 }));
        fs::remove_file(filling).expect("it is there");
        // The next failure of the disk must not bring the file back.
        File::open(scene.disks[at].path()).and_then(|it| it.sync_all()).expect("it can be synced");
    } else {
        // Every write and every fsync fails with EIO from now on.
        scene.disks[at].cut();
        assert!(!scene.cluster.brokers[at].until_ended().success());
        scene.progress();
        scene.cluster.controllers[at].kill();
        scene.disks[at].power_on();
        scene.start_machine(at);
    }
}

/// Leaves no room on a disk.
fn fill(path: &Path) {
    let file = File::create(path).expect("a file can be made");
    let (mut size, mut step) = (0, 1 << 30);
    while step >= 4096 {
        match rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), size, step) {
            Ok(()) => size += step,
            Err(_) => step /= 2,
        }
    }
}
