//! Row 13: a cluster of the released klog is upgraded node by node, under load.

use harness::checkout;
use harness::operators::site::{Kind, Site};
use harness::peers::fetched;
use harness::seed;
use rand::RngExt;

#[test]
fn released_cluster_is_upgraded_node_by_node() {
    let mut random = seed::chance();
    for kind in [Kind::Voters, Kind::Joined, Kind::Separate, Kind::Mixed] {
        let mut site = Site::of(fetched("klog-6e9b933"), kind, random.random());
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
}
