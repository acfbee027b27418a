//! Row 13: a cluster of a released klog is upgraded node by node, under load.

use harness::checkout;
use harness::operators::site::{Kind, Site};
use harness::peers::fetched;
use harness::seed;
use harness::service_user::run_nodes_as_root;
use harness::tiered::files_below;
use harness::wait::until;
use rand::RngExt;

fn upgrade(site: &mut Site) {
    run_nodes_as_root("the released nodes share the bucket as root");
    site.program = checkout::binary().into();
    let mut old = Vec::from_iter(site.members().into_iter().filter(|node| site.is_klog(*node)));
    while !old.is_empty() {
        let node = site.one_of(&old);
        old.retain(|other| *other != node);
        site.down(node);
        site.up(node);
        site.heal();
        site.assert_whole();
    }
    site.members().into_iter().for_each(|node| site.kill(node));
    site.all_up();
    site.heal();
    site.assert_whole();
}

#[test]
fn cluster_of_format_2_is_upgraded_node_by_node() {
    let mut random = seed::chance();
    for kind in [Kind::Voters, Kind::Joined, Kind::Separate, Kind::Mixed] {
        upgrade(&mut Site::of(fetched("klog-6e9b933"), kind, random.random()));
    }
}

#[test]
fn cluster_of_format_3_is_upgraded_with_its_bucket() {
    let mut random = seed::chance();
    for kind in [Kind::Peers, Kind::Joined, Kind::Separate] {
        let mut site = Site::tiered(fetched("klog-044f778a"), kind, random.random());
        upgrade(&mut site);
        until("the bucket has an id", || {
            files_below(&site.bucket()).into_iter().find(|file| file.ends_with("bucket.id"))
        });
    }
}
