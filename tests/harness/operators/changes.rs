//! Changes of files, addresses and members.

use std::fs;
use std::thread;
use std::time::Duration;

use rand::RngExt;

use super::disks::recover;
use super::site::{BROKERS, Kind, SPARE, Site};
use crate::wait::until;

/// A second node has the id of a running one, on a copy of its disk or on an empty one.
pub fn twin(site: &mut Site) {
    let (node, twin) = (site.one_of(&BROKERS), SPARE[0]);
    let id = site.id(node).unwrap();
    if site.kind != Kind::Separate && site.chance("a copy of the disk") {
        fs::rename(site.snapshot(node), site.dir(twin)).unwrap();
    }
    let options = match site.kind {
        Kind::Peers | Kind::Grown | Kind::Joined => {
            format!("{} --node-id {id}", site.options(twin))
        }
        _ => {
            let own = format!("CONTROLLER://{}", site.controller_at(node));
            let options = site.options(node).replace(site.at(node), site.at(twin));
            options.replace(&own, &format!("CONTROLLER://{}", site.controller_at(twin)))
        }
    };
    site.run(twin, &options);
    let (_, said) = site.outcome(twin, "is retired");
    assert!(said.contains("node.id") || said.contains("copied from"), "{said}");
    let _ = fs::remove_dir_all(site.dir(twin)); // the node may have made none
}

pub fn join_another(site: &mut Site) {
    let (node, other) = (site.any_node(), SPARE[0]);
    let (at, controller_at) = (site.at(other).to_owned(), site.controller_at(other).to_owned());
    site.run(other, &format!("--node-id 9 --listen {at} --controller-listen {controller_at}"));
    site.until_listening(other);
    site.down(node);
    site.run(node, &format!("--listen {} --join {at}", site.at(node)));
    let said = site.refusal(node);
    assert!(said.contains("to another cluster"), "{said}");
    site.wipe(other);
    site.up(node);
}

pub fn other_voters(site: &mut Site) {
    let node = site.one_of(&site.controllers());
    let options = site.options(node);
    let all = options.split_whitespace().find(|word| word.contains("quorum.voters")).unwrap();
    let servers = site.controllers().map(|id| site.controller_at(id)).join(",");
    let changed = [
        format!("controller.quorum.bootstrap.servers={servers}"),
        format!("controller.quorum.voters={node}@{}", site.controller_at(node)),
        format!("{all},7@{},8@{}", site.controller_at(7), site.controller_at(8)),
    ];
    let changed = site.pick(&changed.each_ref());
    println!("{changed}");
    site.down(node);
    site.run(node, &options.replace(all, changed));
    let (has_refused, said) = site.outcome(node, "waiting");
    // After `cluster recover`, the metadata log names the voters.
    let is_refused = has_refused && said.contains("name the same nodes");
    assert!(is_refused || site.has_lost_majority, "other voters are not refused: {said}");
    site.up(node);
}

pub fn other_settings(site: &mut Site) {
    let node = site.one_of(&BROKERS);
    site.down(node);
    if site.chance("the command of a single node") {
        site.run(node, &format!("--node-id {} --listen {}", site.id(node).unwrap(), site.at(node)));
        let (has_refused, said) = site.outcome(node, "waiting");
        assert!(has_refused, "a member serves alone: {said}");
    } else {
        let options = site.options(node).replace("--set min.insync.replicas=2", "");
        site.run(node, &format!("{options} --set min.insync.replicas=1"));
        site.until_logged(node, "min.insync.replicas=1 has no effect");
        site.heal();
        site.down(node);
    }
    site.up(node);
}

pub fn one_address(site: &mut Site) {
    let node = site.any_node();
    site.down(node);
    site.renumber(node);
    site.up(node);
    // The files of the others name this node.
    let is_named =
        site.controllers().contains(&node) && (site.kind != Kind::Joined || node == site.first);
    let has_fixed_voters = matches!(site.kind, Kind::Voters | Kind::Separate | Kind::Mixed);
    let others = Vec::from_iter(site.members().into_iter().filter(|it| is_named && *it != node));
    // Fixed voters with different files find no majority, so all change at once.
    if has_fixed_voters {
        others.iter().for_each(|other| site.kill(*other));
        return site.all_up();
    }
    for other in others {
        site.heal();
        site.stop(other);
        site.up(other);
        site.until_listening(other);
    }
}

pub fn all_addresses(site: &mut Site) {
    let members = site.members();
    members.iter().for_each(|node| site.signal(*node, crate::signal::Signal::STOP));
    for node in members {
        site.kill(node);
        site.renumber(node);
    }
    match matches!(site.kind, Kind::Voters | Kind::Separate) && !site.has_lost_majority {
        true => site.all_up(),
        false => recover(site, site.longest_controller()),
    }
}

pub fn unreachable_address(site: &mut Site) {
    let node = site.one_of(&BROKERS);
    let id = site.id(node).unwrap();
    site.down(node);
    let mut advertised = format!("PLAINTEXT://{}", site.at(SPARE[1]));
    if site.kind != Kind::Separate {
        advertised += &format!(",CONTROLLER://{}", site.controller_at(node));
    }
    site.run(node, &format!("{} --set advertised.listeners={advertised}", site.options(node)));
    site.until_listening(node);
    let cause = format!("node {id} does not answer at {}", site.at(SPARE[1]));
    until("the status names the address", || {
        site.klog("cluster").stderr.contains(&cause).then_some(())
    });
    site.down(node);
    site.up(node);
}

pub fn grow_and_shrink(site: &mut Site) {
    let ids = |site: &Site| {
        Vec::from_iter(site.json("cluster").iter().filter_map(|it| it["node"].as_u64()))
    };
    let before = ids(site);
    let check = site.klog_alone(&format!("serve {} --check", site.options(SPARE[0])));
    assert!(check.ok && ids(site) == before, "{check:?}");
    if site.chance("a join is abandoned") {
        site.up(SPARE[0]);
        thread::sleep(Duration::from_millis(site.random.random_range(0..600)));
        site.kill(SPARE[0]);
    }
    for node in SPARE {
        site.up(node);
        site.until_listening(node);
    }
    site.heal();
    site.until_voters(if site.kind == Kind::Joined { 5 } else { 3 });
    site.klog("cluster rebalance").text();
    for node in SPARE {
        site.klog(&format!("cluster remove {}", site.id(node).unwrap())).text();
        site.wipe(node);
        site.heal();
    }
    until("the new nodes are gone", || (ids(site) == before).then_some(()));
}

/// The cluster goes on with two brokers, and later gets a third one again.
pub fn lose_node(site: &mut Site) {
    let others = Vec::from_iter(
        BROKERS.into_iter().filter(|it| site.kind != Kind::Joined || *it != site.first),
    );
    let node = site.one_of(&others);
    let id = site.id(node).unwrap();
    site.wipe(node);
    until("the node is fenced", || {
        site.klog("cluster").stderr.contains(&format!("node {id} is")).then_some(())
    });
    let refused = site.klog(&format!("cluster remove {id}"));
    assert!(refused.stderr.contains("klog topics alter load -r 2"), "{refused:?}");
    site.klog("topics alter load -r 2").text();
    site.klog(&format!("cluster remove {id}")).text();
    site.heal();
    site.until_written();
    site.up(node);
    site.heal();
    site.klog("topics alter load -r 3").text();
}
