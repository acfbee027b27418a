//! Runs klog's simulations for many seeds, and checks with negative controls that they find faults.
//! `src/testing/simulation/` has the simulations; `src/common/os/sim/` describes what a crash may do.
//!
//! The seeds follow the commit. `KLOG_LONG=1` runs thousands, `KLOG_SEEDS=n` sets their number, and
//! `KLOG_SEED=n` replays one. `KLOG_TRACE=1` prints what happens. `klog simulate` runs the same
//! simulations.

mod cluster;
mod compaction;
mod damage;
mod forensics;
mod raft;
mod remote;
mod replica;

use harness::seed::{self, is_long};
use klog::simulation::{Counts, Subject, Trace};

#[test]
fn recovery_keeps_synced_batches_and_adds_none() {
    let events = [
        "appended batches",
        "duplicates",
        "failed appends",
        "rolls",
        "deleted segments",
        "flushes",
        "failed flushes",
        "power cuts",
        "kills",
        "clean stops",
        "failed starts",
        "lost batches",
        "truncations",
        "truncated batches",
        "recoveries without a flush",
        "commits",
        "aborts",
        "open transactions seen",
        "aborted transactions seen",
    ];
    run(Subject::Log, 150..6000, &events);
}

#[test]
fn replica_survives_elections_and_crashes() {
    let events = [
        "won elections",
        "lost elections",
        "fetched batches",
        "removed batches",
        "emptied logs",
        "failed truncations",
    ];
    run(Subject::LogReplica, 100..6000, &events);
}

/// A replica lost power while it emptied its log, and then claimed offsets that it did not have.
#[test]
fn replica_survives_seed_1988() {
    let finding = Subject::LogReplica.run(1988, Trace::default()).finding;
    assert_eq!(finding.map(|it| it.detail), None);
}

/// Runs a simulation for as many seeds as the range begins with, or ends with if `KLOG_LONG` is set.
/// Together they must have all `events`.
fn run(subject: Subject, few_or_many: std::ops::Range<u64>, events: &[&str]) {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let usual = if is_long() { few_or_many.end } else { few_or_many.start };
    let seeds = seed::seeds(number("KLOG_SEEDS").unwrap_or(usual));
    let count = seeds.end - seeds.start;
    let trace = match std::env::var_os("KLOG_TRACE") {
        Some(_) => Trace::to(|now_ms, event| eprintln!("{now_ms:6} {event}")),
        None => Trace::default(),
    };
    let (begun, mut counts, mut failed) =
        (std::time::Instant::now(), Counts::default(), Vec::new());
    for seed in seeds {
        let report = subject.run(seed, trace.clone());
        counts.add_all(&report.events);
        if let Some(finding) = report.finding {
            eprintln!("KLOG_SEED={seed} breaks {}: {}", finding.invariant, finding.detail);
            failed.push(seed);
        }
    }
    eprintln!("{count} seeds in {:.1} s: {counts:?}", begun.elapsed().as_secs_f64());
    let name = subject.name();
    assert!(failed.is_empty(), "replay a seed with `klog simulate SEED {name} -v`: {failed:?}");
    if count >= few_or_many.start {
        let missing = events.iter().find(|event| !counts.has(event));
        assert_eq!(missing, None, "the campaign has no such event");
    }
}
