//! Actions that fork the history of a cluster, or give one id to two machines.

use std::fs;

use rand::seq::SliceRandom;

use super::disks::recover_alone;
use super::site::{BROKERS, SPARE, Site};
use crate::signal::Signal;
use crate::wait::until;

/// The nodes that run copies of the three members.
const COPIES: [usize; 3] = [4, 5, 6];

/// Ends these nodes at one moment.
fn cut_power(site: &mut Site, nodes: &[usize]) {
    nodes.iter().for_each(|node| site.signal(*node, Signal::STOP));
    nodes.iter().for_each(|node| site.kill(*node));
}

/// `klog cluster recover` runs on two controllers.
pub fn recover_twice(site: &mut Site) {
    cut_power(site, &site.members());
    let first = site.longest_controller();
    let second =
        site.one_of(&Vec::from_iter(site.controllers().into_iter().filter(|it| *it != first)));
    let dir = site.dir(second).display().to_string();
    site.klog_alone(&format!("cluster recover --yes --data-dir {dir}")).text();
    recover_alone(site, first);
    site.up(first);
    site.until_listening(first);
    site.up(second);
    let (has_refused, said) = site.outcome(second, "has forked");
    assert!(said.contains("has forked"), "there are two clusters: {has_refused}, {said}");
    // The way out that it names.
    fs::remove_dir_all(dir).unwrap();
    site.all_up();
}

/// The controllers return to an older state, and the brokers have seen newer producers and leaders.
pub fn restore_controllers(site: &mut Site) {
    site.klog("topics create t -p 1 -r 3").text();
    site.written = 0;
    let controllers = site.controllers();
    controllers.iter().for_each(|node| site.signal(*node, Signal::STOP));
    let copies = controllers.map(|node| site.back_up(node));
    controllers.iter().for_each(|node| site.signal(*node, Signal::CONT));
    // Each start of a broker takes another block of producer ids.
    for node in BROKERS {
        site.stop(node);
        site.up(node);
        site.heal();
        (0..3).for_each(|_| site.write(1));
    }
    site.members().into_iter().for_each(|node| site.stop(node));
    let is_block_device = site.chance("the files do not show that they are copies");
    for (node, copy) in controllers.into_iter().zip(copies) {
        site.restore(node, &copy);
        if is_block_device {
            fs::remove_file(site.dir(node).join(".klog-committed")).unwrap();
        }
    }
    site.all_up();
    site.heal();
    (0..9).for_each(|_| site.write(1));
    let read = site.klog("consume t -e").text().lines().count();
    assert_eq!(read, site.written, "acknowledged records are lost");
    site.klog("topics delete t --yes").text();
}

/// Snapshots of all nodes start at other addresses, and later become a cluster of their own.
pub fn try_backup(site: &mut Site) {
    BROKERS.iter().for_each(|node| site.signal(*node, Signal::STOP));
    let backups = BROKERS.map(|node| site.back_up(node));
    BROKERS.iter().for_each(|node| site.signal(*node, Signal::CONT));
    let peers = COPIES.map(|node| site.at(node)).join(",");
    let start = |site: &mut Site, node| {
        let options =
            format!("--peers {peers} --listen {} {}", site.at(node), site.bucket_options());
        site.start(node, &options);
    };
    for (node, backup) in COPIES.into_iter().zip(backups) {
        fs::rename(backup, site.dir(node)).unwrap();
        start(site, node);
    }
    for node in COPIES {
        let (_, said) = site.outcome(node, "--as-copy");
        assert!(said.contains("--as-copy"), "a copy has joined the original: {said}");
    }
    let marked = site.pick(&[&COPIES[..1], &COPIES[2..], &COPIES]);
    for node in marked {
        let dir = site.dir(*node).display().to_string();
        site.klog_alone(&format!("cluster recover --as-copy --yes --data-dir {dir}")).text();
    }
    COPIES.into_iter().for_each(|node| start(site, node));
    COPIES.into_iter().for_each(|node| site.until_listening(node));
    until("the copy is healthy", || {
        site.klog_alone(&format!("cluster elect --unclean --yes -b {peers}"));
        site.klog_alone(&format!("cluster --wait 2s -b {peers}")).ok.then_some(())
    });
    assert_ne!(site.property(COPIES[0], "cluster.id"), site.property(1, "cluster.id"));
    assert!(!site.klog_alone(&format!("consume load -e -b {peers}")).text().is_empty());
    let nodes = site.klog_alone(&format!("cluster --format json -b {peers}")).text();
    assert!(COPIES.iter().all(|node| nodes.contains(site.at(*node))), "{nodes}");
    COPIES.into_iter().for_each(|node| site.wipe(node));
    assert!(BROKERS.iter().all(|node| !site.log(*node).contains("another cluster")));
}

/// A node gets a list in another order, and perhaps a new disk.
pub fn reorder_peers(site: &mut Site) {
    let (node, mut order) = (site.any_node(), BROKERS);
    order.shuffle(&mut site.random);
    let (id, peers) = (site.id(node), order.map(|node| site.at(node)).join(","));
    site.down(node);
    if site.chance("a new disk") {
        fs::remove_dir_all(site.dir(node)).unwrap();
    }
    site.run(node, &site.options(node).replace(&site.peers(), &peers));
    site.until_listening(node);
    assert_eq!(site.id(node), id, "the node has another id in {order:?}");
}

/// A service manager starts a removed node once more.
pub fn restart_removed(site: &mut Site) {
    let node = SPARE[0];
    site.up(node);
    site.until_listening(node);
    site.klog(&format!("cluster remove {}", site.id(node).unwrap())).text();
    site.down(node);
    for _ in 0..2 {
        site.up(node);
        let (_, said) = site.outcome(node, "is retired");
        assert!(said.contains("was removed"), "a retired node is back: {said}");
    }
    fs::remove_dir_all(site.dir(node)).unwrap();
}

/// A new machine takes a node's place in the list. The old one boots while the new one restarts.
pub fn boot_replaced(site: &mut Site) {
    let (node, old) = (site.any_node(), SPARE[0]);
    let (id, options) = (site.id(node), site.options(node));
    site.down(node);
    fs::rename(site.dir(node), site.dir(old)).unwrap();
    site.renumber(node);
    site.up(node);
    site.heal();
    assert_eq!(site.id(node), id);
    if site.chance("the new machine is down") {
        site.stop(node);
    }
    site.run(old, &options);
    let (_, said) = site.outcome(old, "is retired");
    assert!(said.contains("is retired"), "a retired node is back: {said}");
    fs::remove_dir_all(site.dir(old)).unwrap();
    site.all_up();
    // The lists of the others still have the old address.
    for other in BROKERS.into_iter().filter(|it| *it != node) {
        site.heal();
        site.stop(other);
        site.up(other);
    }
}

/// Each node dies as soon as `--can-stop` allows it.
pub fn stop_when_allowed(site: &mut Site) {
    for node in site.members() {
        let id = site.id(node).unwrap();
        site.klog(&format!("cluster --can-stop {id} --wait 200s")).text();
        site.kill(node);
        site.until_written();
        let other = site.members().into_iter().find(|it| {
            *it != node && site.controllers().contains(it) == site.controllers().contains(&node)
        });
        let other = site.id(other.unwrap()).unwrap();
        let refused = site.klog(&format!("cluster --can-stop {other}"));
        assert!(!refused.ok && refused.stderr.contains("without node"), "{refused:?}");
        site.up(node);
    }
}

/// The operator removes a voter while another one is down.
pub fn remove_beside_a_lost_voter(site: &mut Site) {
    let mut nodes = site.controllers();
    nodes.shuffle(&mut site.random);
    let [lost, removed, _] = nodes;
    site.kill(lost);
    let command = format!("cluster quorum remove {}", site.id(removed).unwrap());
    until("the removal is refused", || {
        let refused = site.klog(&command);
        assert!(!refused.ok, "the cluster has lost its majority");
        refused.stderr.contains("would be no majority").then_some(())
    });
    site.up(lost);
}

/// `klog cluster recover` on the controller that knows most, after all have stopped.
pub fn recover_needlessly(site: &mut Site) {
    cut_power(site, &site.members());
    let survivor = site.longest_controller();
    recover_alone(site, survivor);
    // The others would elect a leader without it.
    site.up(survivor);
    site.until_listening(survivor);
    site.all_up();
}
