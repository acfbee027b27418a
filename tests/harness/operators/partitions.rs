//! Actions on a topic of their own, beside the load.

use std::fs::{self, File};
use std::io::BufRead as _;
use std::path::PathBuf;
use std::process::Command;

use super::site::{BROKERS, Site};
use crate::process::run;
use crate::wait::{PATIENCE, until};

/// Creates the topic `t` on these nodes, of which the first leads.
fn create(site: &mut Site, nodes: &[usize], configs: &str) {
    site.klog(&format!("topics create t -p 1 -r 3 {configs}")).text();
    until("the topic has its replicas", || {
        site.klog(&format!("cluster move t --to {}", site.ids(nodes))).ok.then_some(())
    });
    lead(site, nodes[0]);
    site.written = 0;
}

fn lead(site: &Site, node: usize) {
    until("the preferred replica leads", || {
        site.klog("cluster elect t");
        (Some(site.leader()) == site.id(node)).then_some(())
    });
}

fn delete(site: &mut Site) {
    site.klog("topics delete t --yes").text();
    site.written = 0;
}

/// Two brokers of klog.
fn pair(site: &mut Site) -> [usize; 2] {
    let one = site.one_of(&BROKERS);
    [one, site.one_of(&Vec::from_iter(BROKERS.into_iter().filter(|it| *it != one)))]
}

fn first_segment(site: &Site, node: usize) -> PathBuf {
    site.folder(node, "t-0").join("00000000000000000000.log")
}

fn assert_records(site: &Site, count: usize) {
    let read = site.klog("consume t -e").text().lines().count();
    assert_eq!(read, count, "acknowledged records are lost");
}

pub fn remove_first_segment(site: &mut Site) {
    let [node, other] = pair(site);
    create(site, &[node, other], "-c segment.ms=1");
    (0..3).for_each(|_| site.write(10));
    site.down(node);
    fs::remove_file(first_segment(site, node)).unwrap();
    site.up(node);
    site.heal();
    lead(site, node);
    assert_records(site, 30);
    delete(site);
}

/// Takes 50 committed records from the only eligible replica, and nothing on its disk shows it. Both
/// replicas are down afterwards.
fn roll_back_unseen(site: &mut Site) -> [usize; 2] {
    let [node, intact] = pair(site);
    create(site, &[node, intact], "-c min.insync.replicas=1");
    site.write(100);
    let size = fs::metadata(first_segment(site, node)).unwrap().len();
    site.write(49);
    // The follower learns of a commit with the next record.
    site.write(1);
    site.stop(intact);
    site.kill(node);
    File::options().write(true).open(first_segment(site, node)).unwrap().set_len(size).unwrap();
    let points = site.folder(node, "t-0").with_file_name("recovery-point-offset-checkpoint");
    fs::write(points, "0\n0\n").unwrap();
    [node, intact]
}

/// The intact replica runs when the other one is elected.
pub fn roll_back(site: &mut Site) {
    let [node, intact] = roll_back_unseen(site);
    site.up(intact);
    site.until_listening(intact);
    site.up(node);
    site.until_listening(node);
    until("the partition has a leader", || site.partition()["leader"].as_u64());
    assert_records(site, 150);
    site.heal();
    delete(site);
}

/// The intact replica returns after the other one has taken new records.
pub fn roll_back_alone(site: &mut Site) {
    let [node, intact] = roll_back_unseen(site);
    site.up(node);
    site.until_listening(node);
    site.write(5);
    site.up(intact);
    until("the follower refuses", || {
        let log = site.log(intact);
        assert!(!log.contains("from=150 to=100"), "acknowledged records are lost");
        log.contains("stop the leader and run `klog cluster elect t:0 --unclean`").then_some(())
    });
    site.until_listening(intact);
    site.stop(node);
    until("the intact replica leads", || {
        site.klog("cluster elect t:0 --unclean --yes");
        (site.partition()["leader"].as_u64() == site.id(intact).map(|id| id as u64)).then_some(())
    });
    site.up(node);
    site.heal();
    assert_records(site, 150);
    site.until_logged(node, "has lost the records from offset 100 to 105");
    delete(site);
}

pub fn make_topic_again(site: &mut Site) {
    let [node, other] = pair(site);
    let third = BROKERS.into_iter().find(|it| ![node, other].contains(it)).unwrap();
    create(site, &[other, node, third], "");
    site.write(100);
    site.down(node);
    site.until_written();
    delete(site);
    until("the topic is made again", || site.klog("topics create t -p 1 -r 3").ok.then_some(()));
    site.write(5);
    site.up(node);
    site.heal();
    assert_eq!(site.stored(&site.folder(node, "t-0")), 5);
    delete(site);
}

pub fn compact_while_away(site: &mut Site) {
    let [node, other] = pair(site);
    let configs = "-c cleanup.policy=compact -c delete.retention.ms=500 -c segment.ms=100 \
                   -c min.cleanable.dirty.ratio=0.01 -c min.insync.replicas=1";
    create(site, &[other, node], configs);
    let put =
        |site: &Site, line: &str| site.klog_with("produce t --input json", line.as_bytes()).text();
    let has_key = |site: &Site| site.json("consume t -e").iter().any(|it| it["key"] == "gone");
    put(site, r#"{"key":"gone","value":"secret"}"#);
    site.down(node);
    put(site, r#"{"key":"gone","value":null}"#);
    until("the tombstone is removed", || {
        put(site, r#"{"key":"other","value":"x"}"#);
        (!has_key(site)).then_some(())
    });
    site.up(node);
    site.heal();
    site.klog(&format!("cluster move t --to {}", site.ids(&[node, other]))).text();
    lead(site, node);
    assert!(!has_key(site), "a deleted key is back");
    delete(site);
}

/// A small file system in memory.
struct Mounted(PathBuf);

impl Drop for Mounted {
    fn drop(&mut self) {
        Command::new("umount").arg("--lazy").arg(&self.0).status().unwrap();
    }
}

/// Restarts a node on a small disk.
fn mount_small_disk(site: &mut Site, node: usize) -> Mounted {
    site.stop(node);
    let (dir, copy) = (site.dir(node), site.back_up(node));
    let mut mount = Command::new("mount");
    run(mount.args(["-t", "tmpfs", "-o", "size=96m", "klog"]).arg(&dir), b"", PATIENCE).output();
    let mounted = Mounted(dir.clone());
    run(Command::new("cp").arg("-aT").args([&copy, &dir]), b"", PATIENCE).output();
    site.up(node);
    site.heal();
    mounted
}

fn unmount(site: &mut Site, node: usize, mounted: Mounted) {
    site.stop(node);
    let copy = site.back_up(node);
    drop(mounted);
    site.restore(node, &copy);
    site.up(node);
}

pub fn fill_disk(site: &mut Site) {
    let [node, other] = pair(site);
    let third = BROKERS.into_iter().find(|it| ![node, other].contains(it)).unwrap();
    let (dir, mounted) = (site.dir(node), mount_small_disk(site, node));
    create(site, &[node, other, third], "");
    site.write(10);
    // The node may find room in its trash, and in the uploaded segments of a tiered load.
    let has_handed_over = (0..10).any(|_| {
        assert!(fs::write(dir.join("other"), vec![1; 96 << 20]).is_err(), "the disk is full");
        site.write(3000);
        Some(site.leader()) != site.id(node)
    });
    assert!(has_handed_over, "node {node} still leads");
    fs::remove_file(dir.join("other")).unwrap();
    site.heal();
    assert_records(site, site.written);
    delete(site);
    unmount(site, node, mounted);
}

/// A topic fills all disks. Reads go on through an election, and deleting the topic makes room.
pub fn fill_all_disks(site: &mut Site) {
    let mounted = BROKERS.map(|node| mount_small_disk(site, node));
    create(site, &BROKERS, "");
    site.write(10);
    site.klog("topics create large -p 3 -r 3").text();
    let megabyte = format!("{}\n", "x".repeat(999)).repeat(1000);
    site.klog_with("produce large", megabyte.repeat(8).as_bytes()).text();
    for node in BROKERS {
        let other = site.dir(node).join("other");
        assert!(fs::write(other, vec![1; 96 << 20]).is_err(), "the disk is full");
    }
    site.klog_with(
        "produce large -X delivery.timeout.ms=3000 -X request.timeout.ms=2000",
        megabyte.as_bytes(),
    );
    let status = site.klog("cluster");
    assert!(!status.ok && status.stderr.contains("has a full disk"), "{status:?}");
    let controller = site.json("cluster")[0]["controller"].as_u64().unwrap() as usize;
    let node = BROKERS.into_iter().find(|node| site.id(*node) == Some(controller)).unwrap();
    site.kill(node);
    until("the records can be read", || {
        (site.klog("consume t -e").stdout.lines().count() == 10).then_some(())
    });
    site.up(node);
    until("the topic is deleted", || {
        site.klog("topics delete large --yes --if-exists").ok.then_some(())
    });
    site.heal();
    site.until_written();
    delete(site);
    for (node, mounted) in BROKERS.into_iter().zip(mounted) {
        fs::remove_file(site.dir(node).join("other")).unwrap();
        unmount(site, node, mounted);
        site.heal();
    }
}

pub fn stay_below_min_isr(site: &mut Site) {
    let [node, other] = pair(site);
    create(site, &[other, node], "-c min.insync.replicas=2");
    site.down(node);
    until("the ISR has shrunk", || (site.partition()["isr"].as_array()?.len() == 1).then_some(()));
    let refused = site.klog_with("produce t -X enable.idempotence=false -X retries=0", b"one\n");
    assert!(refused.stderr.contains("NOT_ENOUGH_REPLICAS"), "{refused:?}");
    site.until_written();
    site.up(node);
    site.heal();
    delete(site);
}
