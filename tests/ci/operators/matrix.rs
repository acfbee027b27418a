//! A fraction of the operators' matrix. `tests/run --long operators` has all of it.

use harness::operators::Action;
use harness::operators::site::{Kind, Site};
use harness::seed;
use rand::RngExt;

fn take(kind: Kind, actions: &[&str]) {
    let mut site = Site::new(kind, seed::chance().random());
    actions.iter().for_each(|name| site.take(Action::named(name)));
}

#[test]
fn peers_survive_lost_and_restored_files() {
    take(Kind::Peers, &["folder removed", "first segment removed", "restored, started first"]);
}

#[test]
fn fixed_voters_survive_a_rollback_and_a_full_disk() {
    take(Kind::Voters, &["rolled back", "rolled back, alone", "full disk of a leader"]);
}

#[test]
fn brokers_survive_changes_while_they_are_away() {
    take(Kind::Separate, &["log directory removed", "topic made again", "compacted while away"]);
}
