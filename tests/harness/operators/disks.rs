//! Actions on the disks of nodes.

use std::fs;
use std::path::Path;

use rand::seq::SliceRandom;

use super::site::{BROKERS, Kind, SPARE, Site};
use crate::checkout;
use crate::process::run;
use crate::wait::{PATIENCE, until};

pub fn empty(site: &mut Site) {
    let node = site.any_node();
    empty_disk(site, node);
}

pub fn first_empty(site: &mut Site) {
    empty_disk(site, site.first);
}

fn empty_disk(site: &mut Site, node: usize) {
    let options = site.options(node);
    site.down(node);
    fs::remove_dir_all(site.dir(node)).unwrap();
    site.until_written();
    site.run(node, &options);
    if site.chance("restarted at once") {
        until("the node has a directory", || site.id(node));
        site.kill(node);
        site.run(node, &options);
    }
}

pub fn not_mounted(site: &mut Site) {
    let (node, volume) = (site.any_node(), site.path("volume"));
    let options = site.options(node);
    site.down(node);
    fs::rename(site.dir(node), &volume).unwrap();
    site.run(node, &options);
    site.until_listening(node);
    if site.chance("noticed late") {
        site.heal();
    }
    site.until_written();
    site.down(node);
    site.restore(node, &volume);
    site.up(node);
}

pub fn all_controllers_empty(site: &mut Site) {
    let controllers = site.controllers();
    controllers.into_iter().for_each(|node| site.kill(node));
    for node in controllers {
        fs::rename(site.dir(node), site.path(&format!("{node}.volume"))).unwrap();
        site.up(node);
    }
    for node in BROKERS {
        assert!(site.refusal(node).contains("another cluster"));
    }
    site.up(1);
    let said = site.refusal(1);
    assert!(said.contains("restore one of them"), "{said}");
    for node in controllers {
        site.kill(node);
        site.restore(node, &site.path(&format!("{node}.volume")));
    }
    site.all_up();
}

pub fn remove_folder(site: &mut Site) {
    let (node, partition) = (site.one_of(&BROKERS), site.pick(&["load-0", "load-1", "load-2"]));
    site.down(node);
    fs::remove_dir_all(site.folder(node, partition)).unwrap();
    site.up(node);
}

pub fn remove_log_dir(site: &mut Site) {
    let (node, at) = (site.one_of(&BROKERS), site.pick(&[0, 1]));
    site.down(node);
    fs::remove_dir_all(&site.dirs(node)[at]).unwrap();
    site.up(node);
}

pub fn remove_metadata(site: &mut Site) {
    let node = site.one_of(&site.controllers());
    site.down(node);
    fs::remove_dir_all(site.folder(node, "__cluster_metadata-0")).unwrap();
    site.up(node);
}

/// Copies a node's directory, while the node runs or between a stop and a start.
fn back_up(site: &mut Site, node: usize) -> std::path::PathBuf {
    if site.chance("a snapshot of the running node") {
        return site.snapshot(node);
    }
    site.stop(node);
    let copy = site.back_up(node);
    site.up(node);
    site.heal();
    copy
}

fn put_back(site: &mut Site, node: usize, copy: &Path) {
    match site.chance("in place") {
        // As `rsync -a --delete`: unchanged files stay, and the others are replaced.
        true => replace_changed(copy, &site.dir(node)),
        false => site.restore(node, copy),
    }
    if site.chance("a reboot") {
        for mark in site.dirs(node).iter().map(|dir| dir.join(".klog-registered")) {
            let Ok(text) = fs::read_to_string(&mark) else { continue };
            fs::write(mark, text.replace(r#""bootId":""#, r#""bootId":"earlier"#)).unwrap();
        }
    }
}

fn replace_changed(from: &Path, to: &Path) {
    for entry in fs::read_dir(to).unwrap().map(Result::unwrap) {
        let (old, now) = (from.join(entry.file_name()), entry.path());
        match now.is_dir() {
            true if old.is_dir() => replace_changed(&old, &now),
            true => fs::remove_dir_all(now).unwrap(),
            false if fs::read(old).ok() != fs::read(&now).ok() => fs::remove_file(now).unwrap(),
            false => {}
        }
    }
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        if !to.join(entry.file_name()).exists() {
            fs::rename(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

pub fn restore(site: &mut Site) {
    let node = site.any_node();
    let copy = back_up(site, node);
    site.until_written();
    site.down(node);
    put_back(site, node, &copy);
    site.up(node);
}

/// One node stops early, and so misses records and metadata. The restored node has lost them too, and
/// these two start first.
pub fn restore_and_start_first(site: &mut Site) {
    let mut nodes = if site.chance("controllers") { site.controllers() } else { BROKERS };
    nodes.shuffle(&mut site.random);
    println!("restored, behind, intact: {nodes:?}");
    let [restored, behind, intact] = nodes;
    let copy = back_up(site, restored);
    site.until_written();
    site.down(behind);
    site.until_written();
    until("a topic is created", || site.klog("topics create late -r 1").ok.then_some(()));
    site.down(restored);
    site.down(intact);
    put_back(site, restored, &copy);
    [restored, behind].into_iter().for_each(|node| site.up(node));
    until("both nodes serve or wait", || {
        let waits =
            site.log(restored).contains("is a copy") && site.log(behind).contains("waiting");
        let says_nothing = !BROKERS.contains(&behind) && site.listens(behind);
        (waits || says_nothing || site.listens(restored) && site.listens(behind)).then_some(())
    });
    site.up(intact);
    site.until_listening(intact);
    BROKERS.into_iter().for_each(|node| site.until_listening(node));
    // A broker may hear of the topic only from the next active controller.
    until("the committed topic is there", || site.klog("topics describe late").ok.then_some(()));
    until("the topic is deleted", || {
        let deleted = site.klog("topics delete late --yes --if-exists");
        print!("{}", deleted.stderr);
        deleted.ok.then_some(())
    });
}

pub fn swap(site: &mut Site) {
    let group = if site.chance("controllers") { site.controllers() } else { BROKERS };
    let one = site.one_of(&group);
    let other = site.one_of(&Vec::from_iter(group.into_iter().filter(|it| *it != one)));
    let both = [one, other].map(|node| (node, site.options(node)));
    let swap = |site: &Site| {
        let (one, other, aside) = (site.dir(one), site.dir(other), site.path("aside"));
        for (from, to) in [(&one, &aside), (&other, &one), (&aside, &other)] {
            fs::rename(from, to).unwrap();
        }
    };
    [one, other].into_iter().for_each(|node| site.down(node));
    swap(site);
    both.iter().for_each(|(node, options)| site.run(*node, options));
    for node in [one, other] {
        // A node of --peers or --join takes its id from the disk.
        let (has_refused, said) = site.outcome(node, "waiting");
        let has_own_id = matches!(site.kind, Kind::Joined | Kind::Peers | Kind::Grown);
        assert!(has_refused && said.contains("--node-id") || has_own_id, "{said}");
    }
    swap(site);
    site.all_up();
}

pub fn foreign(site: &mut Site) {
    let (node, other) = (site.any_node(), SPARE[0]);
    let (id, options) = (site.id(node).unwrap(), site.options(node));
    site.run(other, &format!("--node-id {id} --listen {}", site.at(other)));
    site.until_listening(other);
    site.stop(other);
    site.down(node);
    let (dir, own) = (site.dirs(node).remove(0), site.path("own"));
    fs::rename(&dir, &own).unwrap();
    fs::rename(site.dir(other), &dir).unwrap();
    site.run(node, &options);
    let (has_refused, said) = site.outcome(node, "another cluster");
    // Nothing tells the first node of --join that it belongs to others, until they call it.
    let is_first = site.kind == Kind::Joined && node == site.first;
    assert!(has_refused || said.contains("another cluster") || is_first, "{said}");
    fs::remove_dir_all(&dir).unwrap();
    fs::rename(own, dir).unwrap();
    site.up(node);
}

/// Two controllers start with empty disks, before the third. The recipe for a majority helps.
pub fn lose_majority(site: &mut Site) {
    let mut nodes = site.controllers();
    nodes.shuffle(&mut site.random);
    println!("lost, lost, survivor: {nodes:?}");
    let [one, other, survivor] = nodes;
    let lost = [one, other].map(|node| (node, site.options(node)));
    // Both end before the others can notice the first.
    [one, other].into_iter().for_each(|node| site.signal(node, crate::signal::Signal::STOP));
    [one, other].into_iter().for_each(|node| site.wipe(node));
    site.kill(survivor);
    // A first node of --join that nobody calls cannot know of its cluster.
    if site.kind != Kind::Joined {
        lost.iter().for_each(|(node, options)| site.run(*node, options));
        for node in [one, other] {
            until("the node waits", || {
                assert!(site.id(node).is_none(), "there are two clusters");
                site.log(node).contains("has no metadata").then_some(())
            });
        }
        site.up(survivor);
        until("the empty nodes know their cluster", || site.id(one).and(site.id(other)));
        for node in [one, other] {
            until("the node waits", || {
                let has_voted = BROKERS.contains(&node) && site.listens(node);
                assert!(!has_voted, "empty voters have elected a leader");
                let says = !BROKERS.contains(&node) || site.log(node).contains("does not vote");
                says.then_some(())
            });
        }
        nodes.into_iter().for_each(|node| site.kill(node));
    }
    recover(site, survivor);
}

/// Lets one stopped controller go on alone, and starts the others.
pub fn recover(site: &mut Site, survivor: usize) {
    recover_alone(site, survivor);
    site.all_up();
}

pub fn recover_alone(site: &mut Site, survivor: usize) {
    let mut recover = checkout::klog();
    recover.args(["cluster", "recover", "--yes", "--data-dir"]).arg(site.dir(survivor));
    run(&mut recover, b"", PATIENCE).output();
    (site.first, site.has_lost_majority) = (survivor, true);
}
