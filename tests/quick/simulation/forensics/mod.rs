//! `klog::forensics` on directories that `klog::log` has written. A directory after a shutdown or a
//! kill has no findings; damage is found and repaired; and a repair may be interrupted at each of
//! its steps.

mod campaign;
mod kill;

use std::path::Path;

use klog::forensics::Finding;
use klog::forensics::verify::{self, verify};
use klog::os::Os;

use crate::simulation::compaction::CompactionWorld;
use klog::simulation::log::{FOLDER, World};

/// `long` seeds with `KLOG_LONG`, otherwise `few`. `KLOG_SEED` replays one.
fn seeds(long: u64, few: u64) -> std::ops::Range<u64> {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    match number("KLOG_SEED") {
        Some(seed) => seed..seed + 1,
        None if std::env::var_os("KLOG_LONG").is_some() => 0..long,
        None => 0..few,
    }
}

/// The findings in the data directory.
fn wrong(os: &Os) -> Vec<Finding> {
    let options = verify::Options { deep: true, threads: 1, progress: &|_| {} };
    verify(os, Path::new(FOLDER), options).expect("the disk works")
}

/// A log after random work and several starts. At the end, its process was killed or shut down.
fn settled(seed: u64) -> World {
    let mut world = World::new(seed);
    for _ in 0..1 + world.rng.below(3) {
        world.start();
        let steps = 10 + world.rng.below(60);
        world.work_calmly(steps);
        if world.rng.chance(500) {
            assert!(world.close(), "it stops");
        }
        world.kill();
    }
    world
}

#[test]
fn killed_or_stopped_broker_leaves_no_findings() {
    for seed in seeds(2000, 25) {
        let world = settled(seed);
        assert_eq!(wrong(&world.sim.os()), [], "seed {seed}");
    }
}

#[test]
fn compacted_log_has_no_findings() {
    for seed in seeds(1000, 20) {
        let (sim, _) = CompactionWorld::settled(seed);
        assert_eq!(wrong(&sim.os()), [], "seed {seed}");
    }
}
