//! Full log directories. Reads and deletes still work, deletes free space, and appends work again
//! afterwards.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use klog::wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};

use crate::storage::disks::{
    ENOSPC, KAFKA_STORAGE_ERROR, TwoDirs, assert_all_is_well, bytes_of, set,
};
use harness::clients::librdkafka::Admin;
use harness::raw::{Raw, batch};
use harness::wait::until;

#[test]
fn full_directory_refuses_only_records_until_there_is_space() {
    let mut two = TwoDirs::with_topics();
    set(&two.faults().no_room, true);
    full_then_not(&mut two, |two| set(&two.faults().no_room, false));
}

/// The same with a real full file system, if this process may mount one.
#[test]
fn full_file_system_refuses_only_records_until_there_is_space() {
    let mut two = TwoDirs::with_topics();
    two.stop();
    let Some(mounted) = Tmpfs::over(&two.bad()) else {
        println!("no right to mount: a disk that says so stands in for a full one");
        two.launch();
        set(&two.faults().no_room, true);
        return full_then_not(&mut two, |two| set(&two.faults().no_room, false));
    };
    two.launch();
    let filler = two.bad().join("filler");
    let full = fs::write(&filler, vec![1; 64 << 20]).expect_err("it is smaller");
    assert_eq!(full.raw_os_error(), Some(ENOSPC));
    full_then_not(&mut two, |two| fs::remove_file(two.bad().join("filler")).expect("removed"));
    two.stop();
    drop(mounted);
}

fn full_then_not(two: &mut TwoDirs, make_room: impl Fn(&TwoDirs)) {
    let one = batch(&[&[7; 100_000]]);
    let mut raw = two.raw();
    let segment = two.bad().join("b-0/00000000000000000000.log");
    let length = || fs::metadata(&segment).expect("a segment").len();
    let before = length();
    assert_eq!(raw.produce("b", &one).error_code, KAFKA_STORAGE_ERROR);
    assert_eq!(length(), before, "what was written of it was taken back");
    assert_eq!(raw.produce("b2", &one).error_code, KAFKA_STORAGE_ERROR);
    assert_eq!(raw.latest("b"), 2, "nothing of it is left");
    assert_eq!(raw.produce("g", &one).error_code, 0);
    assert_eq!(bytes_of(&mut raw, "b"), (0, batch(&[b"1", b"2"]).len()));
    assert_eq!(two.create("n1"), two.good(), "new topics avoid it");
    assert_eq!(two.create("n2"), two.good(), "new topics avoid it");
    Admin::new(&two.address()).delete("b2");
    assert!(!two.bad().join("b2-0").exists(), "deleted");
    make_room(two);
    let then = raw.produce("b", &one);
    assert_eq!((then.error_code, then.base_offset), (0, 2), "no restart is needed");
    two.stop();
    assert!(two.is_marked_clean(&two.bad()) && two.is_marked_clean(&two.good()));
    two.launch();
    assert_all_is_well(two, &["g", "b"]);
}

#[test]
fn trimmed_segments_in_a_full_directory_are_removed_at_once() {
    let two = TwoDirs::failing_in("bad");
    assert_eq!(two.create("g"), two.good());
    Admin::new(&two.address()).create("b", 1, &[("segment.bytes", "1100")]);
    let mut raw = two.raw();
    for _ in 0..10 {
        assert_eq!(raw.produce("b", &batch(&[&[7; 400]])).error_code, 0);
    }
    let files = || {
        let entries = fs::read_dir(two.bad().join("b-0")).expect("a folder");
        let names = entries.map(|entry| entry.expect("a name").file_name().into_string());
        names.map(|name| name.expect("UTF-8")).collect::<Vec<_>>()
    };
    trim(&mut raw, 4);
    assert!(files().iter().any(|name| name.ends_with(".deleted")), "file.delete.delay.ms is 60 s");
    set(&two.faults().no_room, true);
    assert_eq!(two.raw().produce("b", &batch(&[b"1"])).error_code, KAFKA_STORAGE_ERROR);
    set(&two.faults().no_room, false);
    trim(&mut raw, 8);
    let left = files();
    assert!(!left.iter().any(|name| name.ends_with(".deleted")), "{left:?}");
}

#[test]
fn metadata_changes_fail_only_while_the_disk_is_full() {
    let mut two = TwoDirs::failing_in("good");
    two.raw().make_topic("before");
    set(&two.faults().no_room, true);
    let mut raw = two.raw();
    assert_eq!(raw.describe("refused").error_code, KAFKA_STORAGE_ERROR);
    set(&two.faults().no_room, false);
    raw.make_topic("after");
    two.stop();
    two.launch();
    let mut raw = two.raw();
    assert_eq!(["before", "after"].map(|topic| raw.latest(topic)), [0, 0]);
}

/// A file system of 8 MiB, mounted over a folder.
struct Tmpfs(PathBuf);

impl Tmpfs {
    /// Mounts it over `folder`, with a copy of the folder's content.
    fn over(folder: &Path) -> Option<Tmpfs> {
        let aside = folder.with_extension("aside");
        fs::rename(folder, &aside).expect("renamed");
        fs::create_dir(folder).expect("made");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=8m", "klog"]).arg(folder);
        if !mount.output().is_ok_and(|done| done.status.success()) {
            fs::remove_dir(folder).expect("removed");
            fs::rename(&aside, folder).expect("renamed");
            return None;
        }
        let mounted = Tmpfs(folder.into());
        let copied = Command::new("cp").arg("-a").arg(aside.join(".")).arg(folder).status();
        assert!(copied.expect("cp runs").success());
        Some(mounted)
    }
}

impl Drop for Tmpfs {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

/// Produces until the broker accepts the records.
fn produce_once_there_is_room(raw: &mut Raw, topic: &str) {
    until(&format!("{topic} accepts records"), || {
        raw.produce(topic, &batch(&[b"1", b"2"])).error_code == 0
    });
}

#[test]
fn topic_created_on_a_full_disk_works_once_there_is_space() {
    let mut two = TwoDirs::with_disk("bad", true);
    set(&two.faults().no_room, true);
    Admin::new(&two.address()).create("t", 2, &[]);
    let mut raw = two.raw();
    assert_ne!(raw.produce("t", &batch(&[b"1"])).error_code, 0);
    set(&two.faults().no_room, false);
    produce_once_there_is_room(&mut raw, "t");
    two.stop();
    assert!(two.is_marked_clean(&two.bad()));
    two.launch();
    assert_all_is_well(&two, &["t"]);
}

#[test]
fn trim_of_the_active_segment_makes_room() {
    let mut two = TwoDirs::with_topics();
    two.stop();
    let Some(mounted) = Tmpfs::over(&two.bad()) else {
        println!("NOT TESTED: a trim on a full disk. This process may not mount one");
        return;
    };
    two.launch();
    let (mut raw, one) = (two.raw(), batch(&[&[7; 100_000]]));
    for _ in 0..5 {
        assert_eq!(raw.produce("b", &one).error_code, 0);
    }
    fs::write(two.bad().join("filler"), vec![1; 64 << 20]).expect_err("it is smaller");
    assert_eq!(raw.produce("b", &one).error_code, KAFKA_STORAGE_ERROR);
    trim(&mut raw, 7);
    harness::wait::until("there is room", || {
        (raw.produce("b", &one).error_code == 0).then_some(())
    });
    two.stop();
    drop(mounted);
}

fn trim(raw: &mut Raw, offset: i64) {
    let partitions = vec![DeleteRecordsPartition { offset, ..Default::default() }];
    let topics = vec![DeleteRecordsTopic { name: "b".into(), partitions, ..Default::default() }];
    let request = DeleteRecordsRequest { topics, timeout_ms: 30_000, ..Default::default() };
    let done = raw.call(2, &request).topics.remove(0).partitions.remove(0);
    assert_eq!((done.error_code, done.low_watermark), (0, offset));
}

#[test]
fn start_on_a_full_disk_serves_reads_and_deletes() {
    let mut two = TwoDirs::failing_in("bad");
    assert_eq!(
        ["g", "b", "g2"].map(|topic| two.create(topic)),
        [two.good(), two.bad(), two.good()]
    );
    let mut raw = two.raw();
    for topic in ["g", "g2"] {
        assert_eq!(raw.produce(topic, &batch(&[b"1", b"2"])).error_code, 0);
    }
    two.stop();
    // The next start is one after a crash.
    fs::remove_file(two.good().join(".kafka_cleanshutdown")).expect("it was stopped cleanly");
    let Some(mounted) = Tmpfs::over(&two.good()) else {
        println!("NOT TESTED: a start on a full disk. This process may not mount one");
        return;
    };
    let filler = two.good().join("filler");
    fs::write(&filler, vec![1; 64 << 20]).expect_err("it is smaller");
    two.launch();
    let mut raw = two.raw();
    assert_eq!(bytes_of(&mut raw, "g").0, 0);
    assert_eq!(raw.latest("g"), 2);
    Admin::new(&two.address()).delete("g2");
    fs::remove_file(filler).expect("removed");
    produce_once_there_is_room(&mut raw, "g");
    two.stop();
    two.launch();
    assert_all_is_well(&two, &["g"]);
    two.stop();
    drop(mounted);
}
