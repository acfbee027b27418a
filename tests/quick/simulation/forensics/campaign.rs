//! Random damage of all kinds. Whatever contradicts another byte is found and repaired, and all
//! valid batches can be read again.

use std::collections::BTreeMap;
use std::path::Path;

use klog::base::{BrokerId, TopicId};
use klog::forensics::repair::{self, repair_in_place};
use klog::forensics::{Finding, FindingKind};
use klog::log::MetaProperties;
use klog::record::layout::{MAX_TIMESTAMP_AT, RECORD_COUNT_AT};

use super::{seeds, settled, wrong};
use harness::corruption::{Corruption, batches, corrupt, offsets};
use harness::undetectable::why_undetectable;
use klog::simulation::log::{FOLDER, World, partition, read};

/// A directory with `meta.properties`.
fn named(seed: u64) -> World {
    let world = settled(seed);
    let os = world.sim.os();
    let id = TopicId([9; 16]);
    let properties = MetaProperties {
        cluster_id: "c".into(),
        node_id: BrokerId::from_wire(1).expect("an id"),
        directory_id: Some(id),
    };
    let text =
        format!("version=1\ncluster.id={}\nnode.id=1\ndirectory.id={id}\n", properties.cluster_id);
    let path = Path::new(FOLDER).join("meta.properties");
    os.disk.replace(&path, text.as_bytes()).expect("it is written");
    world
}

/// Whether the damage is in a file that a repair cannot restore, because nothing else has its ids.
fn is_left(corruption: &Corruption) -> bool {
    let ends = ["meta.properties", "partition.metadata"];
    corruption.files.iter().all(|name| ends.iter().any(|end| name.ends_with(end)))
}

/// Whether the checkpoint begins an epoch one batch early or late. Damage to the epoch of this batch
/// leaves the same files.
fn is_taken_for_a_batch(corruption: &Corruption, found: &[Finding]) -> bool {
    corruption.files.iter().all(|name| name.ends_with("leader-epoch-checkpoint"))
        && matches!(found, [only] if only.kind == FindingKind::EpochOrder)
}

fn repair_all(world: &World) {
    let options = repair::Options { dry_run: false, threads: 1, progress: &|_| {} };
    let path = Path::new(FOLDER);
    if let Err(error) = repair_in_place(&world.sim.os(), path, options) {
        panic!("not repaired: {error} {error:?}");
    }
}

/// Checks that all valid batches are at their offsets. Other batches may only be empty ones that
/// the repair has written.
fn check_served(world: &World, corruption: &Corruption) {
    let (running, _) = world.open().unwrap_or_else(|error| panic!("{error:?}"));
    let start = running.log.start().get();
    let served = read(&running.log, start).expect("it is readable");
    let served: BTreeMap<i64, Vec<u8>> =
        served.iter().map(|stored| (stored.base(), stored.batch.bytes().to_vec())).collect();
    for batch in corruption.whole() {
        let (first, last) = offsets(&batch);
        if last >= start {
            let found = served.get(&first).map(|found| *found == batch);
            assert_eq!(
                found,
                Some(true),
                "the batch with offsets {first} to {last}, which is whole"
            );
        }
    }
    let logs = corruption.before.iter().filter(|(name, _)| name.ends_with(".log"));
    let written: BTreeMap<i64, &[u8]> =
        logs.flat_map(|(_, bytes)| batches(bytes)).map(|batch| (offsets(batch).0, batch)).collect();
    for (first, batch) in &served {
        let is_cover =
            batch[RECORD_COUNT_AT..][..4] == [0; 4] && batch[MAX_TIMESTAMP_AT..][..8] == [0xff; 8];
        assert!(
            is_cover || written.get(first) == Some(&&batch[..]),
            "offset {first} was never written so"
        );
    }
}

/// Returns why the damage could not be found, if so.
fn run(seed: u64) -> Option<&'static str> {
    let mut world = named(seed);
    let os = world.sim.os();
    let name = partition().to_string();
    let corruption = corrupt(&*os.disk, Path::new(FOLDER), &name, &mut world.rng);
    println!("seed {seed}: {}", corruption.what);
    let found = wrong(&os);
    if found.is_empty() {
        let reason = why_undetectable(&corruption, &name);
        assert!(reason.is_some(), "not found");
        return reason;
    }
    println!("found {found:#?}");
    repair_all(&world);
    let left = wrong(&os);
    assert!(left.is_empty() || is_left(&corruption), "left: {left:#?}");
    if !is_left(&corruption) && !is_taken_for_a_batch(&corruption, &found) {
        check_served(&world, &corruption);
    }
    None
}

#[test]
fn detectable_damage_is_found_and_repaired() {
    const FOUND: &str = "found";
    // Some damage that cannot be found occurs once in thousands of seeds.
    const LONG: u64 = 8000;
    let mut counts: BTreeMap<&str, u32> = BTreeMap::new();
    let mut failed = Vec::new();
    let all = seeds(LONG, 40);
    for seed in all.clone() {
        match std::panic::catch_unwind(|| run(seed)) {
            Ok(reason) => *counts.entry(reason.unwrap_or(FOUND)).or_default() += 1,
            Err(_) => failed.push(seed),
        }
    }
    eprintln!("{} seeds: {counts:#?}", all.end - all.start);
    assert!(failed.is_empty(), "KLOG_SEED= one of {failed:?} replays what failed");
    if all.end - all.start >= LONG {
        let met = counts.keys().filter(|reason| **reason != FOUND).count();
        assert!(met >= 10, "the campaign meets few of what cannot be found: {counts:#?}");
    }
}

#[test]
fn last_batch_with_too_high_offsets_gets_its_own_back() {
    assert_eq!(run(3015), None);
}

#[test]
fn lost_log_is_filled_with_its_leader_epochs() {
    assert_eq!([3918, 4772].map(run), [None; 2]);
}

#[test]
fn shutdown_mark_that_is_not_utf_8_is_found() {
    assert_eq!(run(4734), None);
}

#[test]
fn epoch_that_begins_within_a_batch_is_repaired() {
    assert_eq!(run(6970), None);
}
