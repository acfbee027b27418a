//! The actions of operators that the simulation lacks. `tests/run --long operators` has the whole matrix.

use harness::operators::Action;
use harness::operators::site::{Kind, Site};
use harness::seed;
use harness::service_user::run_nodes_as_root;
use rand::RngExt;

fn take(kind: Kind, actions: &[&str]) {
    let mut site = Site::new(kind, seed::chance().random());
    actions.iter().for_each(|name| site.take(Action::named(name)));
}

#[test]
fn peers_survive_a_lost_first_segment() {
    take(Kind::Peers, &["first segment removed"]);
}

#[test]
fn brokers_survive_changes_while_they_are_away() {
    take(Kind::Separate, &["log directory removed", "topic made again", "compacted while away"]);
}

#[test]
fn forks_and_copies_stay_apart_from_their_cluster() {
    run_nodes_as_root("`cluster recover` leaves files of root");
    take(Kind::Peers, &["backup beside the original", "recovered twice"]);
}

#[test]
fn directory_and_address_decide_on_the_id_of_a_node() {
    take(Kind::Peers, &["list reordered", "removed node restarts", "replaced machine boots"]);
}

#[test]
fn cluster_survives_what_klog_allows_and_full_disks() {
    take(Kind::Peers, &["stopped when allowed", "removed beside a lost one", "all disks full"]);
}
