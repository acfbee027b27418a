//! Power cuts under load, on a real file system. With `flush.messages=1` no acknowledged record is
//! lost; otherwise, at most the records that the last background flush did not cover.
//!
//! `KLOG_SEED` sets the seed, which is printed. `KLOG_LONG=1` makes 25 power cuts per producer
//! instead of 2.

use std::thread;
use std::time::{Duration, Instant};

use rand::RngExt;

use harness::assert_speed;
use harness::broker::Broker;
use harness::cluster::loop_disk::LoopDisk;
use harness::dump::{dump, dump_metadata};
use harness::history::{Promise, RecordLocation, assert_none, check};
use harness::klog_only::{KlogOnly, klog_on};
use harness::loads::load::{IDEMPOTENT, LibrdkafkaLoad, PLAIN, Target, read_all};
use harness::seed::{self, rounds};

#[test]
fn power_cut_loses_no_flushed_record_of_a_plain_producer() {
    campaign(PLAIN);
}

#[test]
fn power_cut_loses_and_repeats_no_flushed_idempotent_record() {
    campaign(IDEMPOTENT);
}

fn campaign((settings, promise): (&[(&str, &str)], Promise)) {
    let Some(disk) = LoopDisk::new() else { return };
    let (legs, cuts) = (rounds(5, 1), rounds(5, 2));
    let mut chance = seed::chance();
    let mut broker = klog_on(KlogOnly::PowerCut, &disk.path().join("data"));
    let mut done = Vec::new();
    for leg in 0..legs {
        let target = Target::draw(format!("leg-{leg}"), true, &mut chance);
        println!("{target:?}");
        target.create(broker.address());
        let load = LibrdkafkaLoad::start(broker.address(), &target, settings);
        for _ in 0..cuts {
            load.wait_for_progress();
            thread::sleep(Duration::from_millis(chance.random_range(0..700)));
            cut(&disk, &mut broker);
        }
        load.wait_for_progress();
        done.push((target, load.finish()));
    }
    for (target, (acked, failed)) in &done {
        assert_eq!(*failed, 0, "a producer outlives a power cut without an error");
        let found = read_all(broker.address(), target);
        println!("{}: {cuts} cuts, {} acked, {} found", target.topic, acked.len(), found.len());
        assert_none(&check(promise, acked, &found));
    }
    broker.stop();
    for folder in done.iter().flat_map(|(target, _)| target.folders()) {
        dump(&broker, &folder);
    }
    dump_metadata(&broker);
}

/// Cuts the power under a broker, and restarts it with the remaining data.
pub fn cut(disk: &LoopDisk, broker: &mut Broker) {
    // Without power, nothing is acknowledged any more. For a broker that went on running, the
    // kernel might report the success of an fdatasync that the cut overtook.
    broker.freeze();
    disk.cut();
    broker.kill();
    disk.power_on();
    let said = broker.log().len();
    broker.restart();
    for line in broker.log()[said..].lines() {
        println!("{line}");
    }
}

/// The negative control. Without any flush, the power cut must lose acknowledged records, and the
/// checker must report them.
#[test]
fn power_cut_without_flushes_is_detected_by_the_checker() {
    let Some(disk) = LoopDisk::new() else { return };
    let mut chance = seed::chance();
    let mut broker = klog_on(KlogOnly::PowerCut, &disk.path().join("data"));
    let mut target = Target::draw("t".into(), false, &mut chance);
    target.configs.push(("flush.ms", "3600000".into()));
    target.create(broker.address());
    let load = LibrdkafkaLoad::start(broker.address(), &target, PLAIN.0);
    load.wait_for_progress();
    cut(&disk, &mut broker);
    let (acked, _) = load.finish();
    let findings = check(Promise::AtLeastOnce, &acked, &read_all(broker.address(), &target));
    let lost = findings.iter().filter(|finding| finding.is_loss()).count();
    println!("{lost} of {} acked records are lost", acked.len());
    assert!(lost > 0, "no loss among {}: was the power cut?", acked.len());
}

/// With default settings, a power cut loses only records that were acknowledged within the last
/// `flush.ms`. All partitions come back online, and what they have kept is a prefix of what they
/// had.
#[test]
fn power_cut_loses_only_records_within_flush_ms() {
    let Some(disk) = LoopDisk::new() else { return };
    // `flush.ms` is 1 s. The rest is a margin for slow machines.
    let allowed = Duration::from_secs(4);
    let mut chance = seed::chance();
    let mut broker = klog_on(KlogOnly::PowerCut, &disk.path().join("data"));
    for round in 0..rounds(20, 1) {
        let target = Target::draw(format!("t{round}"), false, &mut chance);
        println!("{target:?}");
        target.create(broker.address());
        let load = LibrdkafkaLoad::start(broker.address(), &target, PLAIN.0);
        thread::sleep(allowed + Duration::from_millis(chance.random_range(500..2000)));
        let at = Instant::now();
        cut(&disk, &mut broker);
        let before = load.acked();
        load.wait_for_progress();
        load.finish();
        let found = read_all(broker.address(), &target);
        let is_kept = |place: &RecordLocation| found.contains(place);
        for partition in 0..target.partitions {
            let mut told: Vec<(RecordLocation, Instant)> =
                before.iter().filter(|(place, _)| place.partition == partition).copied().collect();
            told.sort_by_key(|(place, _)| place.offset);
            let kept = told.partition_point(|(place, _)| is_kept(place));
            let lost = &told[kept..];
            println!("partition {partition}: {kept} kept, {} lost", lost.len());
            assert!(!lost.iter().any(|(place, _)| is_kept(place)), "a hole before what was kept");
            let oldest = lost.iter().map(|(_, acked)| at.saturating_duration_since(*acked)).max();
            assert_speed!(
                oldest.is_none_or(|age| age < allowed),
                "a record is lost that had been acked for {oldest:?}"
            );
        }
    }
}
