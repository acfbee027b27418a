//! The operators' matrix: changes that people make to a cluster, on purpose or by mistake. After each,
//! the cluster heals by itself, or a node refuses with a command that the test then runs.

mod bucket;
mod changes;
mod disks;
mod history;
mod load;
mod partitions;
pub mod site;

use self::site::Kind::{self, *};
use self::site::Site;

/// A row of the matrix, or one of its variants.
pub struct Action {
    pub row: usize,
    pub name: &'static str,
    pub kinds: &'static [Kind],
    run: fn(&mut Site),
}

pub const ALL: &[Kind] = &[Peers, Voters, Joined, Grown, Separate, Mixed];
const KLOG: &[Kind] = &[Peers, Voters, Joined, Grown, Separate];
/// The kinds that may have a tiered load.
pub const TIERED: &[Kind] = &[Peers, Voters, Joined, Separate];
const LISTED: &[Kind] = &[Peers, Grown];
const FIXED: &[Kind] = &[Voters, Separate, Mixed];
const COMBINED: &[Kind] = &[Peers, Voters, Joined, Grown];

#[rustfmt::skip]
pub const ACTIONS: &[Action] = &[
    action(1,  "empty disk",                ALL,               disks::empty),
    action(1,  "first node empty",          &[Joined],         disks::first_empty),
    action(1,  "volume not mounted",        ALL,               disks::not_mounted),
    action(1,  "all controllers empty",     &[Separate],       disks::all_controllers_empty),
    action(2,  "folder removed",            ALL,               disks::remove_folder),
    action(2,  "first segment removed",     ALL,               partitions::remove_first_segment),
    action(2,  "log directory removed",     &[Separate],       disks::remove_log_dir),
    action(2,  "metadata log removed",      ALL,               disks::remove_metadata),
    action(3,  "restored",                  ALL,               disks::restore),
    action(3,  "restored, started first",   KLOG,              disks::restore_and_start_first),
    action(3,  "rolled back",               ALL,               partitions::roll_back),
    action(3,  "rolled back, alone",        ALL,               partitions::roll_back_alone),
    action(4,  "disks swapped",             ALL,               disks::swap),
    action(4,  "second node with one id",   ALL,               changes::twin),
    action(5,  "disk of another cluster",   ALL,               disks::foreign),
    action(5,  "joins another cluster",     COMBINED,          changes::join_another),
    action(6,  "other voters",              FIXED,             changes::other_voters),
    action(6,  "other settings",            ALL,               changes::other_settings),
    action(7,  "one address",               ALL,               changes::one_address),
    action(7,  "all addresses",             KLOG,              changes::all_addresses),
    action(7,  "unreachable address",       ALL,               changes::unreachable_address),
    action(8,  "grow and shrink",           ALL,               changes::grow_and_shrink),
    action(9,  "node lost",                 &[Peers, Joined, Grown, Separate], changes::lose_node),
    action(9,  "majority lost",             KLOG,              disks::lose_majority),
    action(10, "topic made again",          ALL,               partitions::make_topic_again),
    action(10, "compacted while away",      ALL,               partitions::compact_while_away),
    action(11, "full disk of a leader",     COMBINED,          partitions::fill_disk),
    action(12, "below min.insync.replicas", ALL,               partitions::stay_below_min_isr),
    action(14, "recovered needlessly",      KLOG,              history::recover_needlessly),
    action(14, "recovered twice",           &[Peers, Grown, Voters, Separate], history::recover_twice),
    action(14, "controllers restored",      &[Separate],       history::restore_controllers),
    action(14, "backup beside the original", LISTED,           history::try_backup),
    action(15, "list reordered",            LISTED,            history::reorder_peers),
    action(15, "removed node restarts",     &[Peers, Grown, Joined], history::restart_removed),
    action(15, "replaced machine boots",    LISTED,            history::boot_replaced),
    action(16, "stopped when allowed",      KLOG,              history::stop_when_allowed),
    action(16, "removed beside a lost one", &[Peers, Grown, Joined], history::remove_beside_a_lost_voter),
    action(17, "all disks full",            COMBINED,          partitions::fill_all_disks),
    action(18, "typo in the bucket's URL",  TIERED,            bucket::mistype),
    action(18, "bucket not mounted",        TIERED,            bucket::unmount),
    action(18, "older manifests",           TIERED,            bucket::roll_back_manifests),
];

const fn action(
    row: usize,
    name: &'static str,
    kinds: &'static [Kind],
    run: fn(&mut Site),
) -> Action {
    Action { row, name, kinds, run }
}

impl Action {
    pub fn needs_bucket(&self) -> bool {
        self.row == 18
    }

    pub fn named(name: &str) -> &'static Action {
        ACTIONS.iter().find(|action| action.name == name).expect("an action of the matrix")
    }
}

impl Site {
    /// Takes an action, and checks that the cluster heals with all its records.
    pub fn take(&mut self, action: &Action) {
        println!("{:?}, row {}: {}", self.kind, action.row, action.name);
        (action.run)(self);
        self.heal();
        self.assert_whole();
    }

    /// Takes random actions that apply to this kind of cluster.
    pub fn take_random(&mut self, count: usize) {
        let applies =
            |it: &&Action| it.kinds.contains(&self.kind) && (self.is_tiered || !it.needs_bucket());
        let possible = Vec::from_iter(ACTIONS.iter().filter(applies));
        for _ in 0..count {
            let action = self.pick(&possible);
            self.take(action);
        }
    }
}
