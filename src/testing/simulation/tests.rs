use super::report::{Simulated, observe};
use super::*;

/// The messages that arrive, each with its time.
fn arrivals(seed: u64, quality: Quality) -> Vec<(i64, i32)> {
    let mut cluster = Simulation::new(seed);
    cluster.network.quality = quality;
    (0..100).for_each(|message| cluster.send(1, 2, message));
    std::iter::from_fn(|| cluster.next_event().map(|message| (cluster.now_ms(), message))).collect()
}

#[test]
fn seed_decides_what_happens() {
    let bad = Quality { lost: 300, doubled: 300, late: 300, delay_ms: 5, late_ms: 500 };
    assert_eq!(arrivals(1, bad), arrivals(1, bad));
    assert_ne!(arrivals(1, bad), arrivals(2, bad));
}

#[test]
fn good_network_delivers_each_message_once() {
    let mut messages: Vec<i32> =
        arrivals(1, Quality::GOOD).into_iter().map(|(_, message)| message).collect();
    messages.sort_unstable();
    assert_eq!(messages, Vec::from_iter(0..100));
}

#[test]
fn cut_link_loses_messages_in_one_direction() {
    let mut cluster = Simulation::new(1);
    cluster.network.cut(1, 2);
    cluster.send(1, 2, "lost");
    cluster.send(2, 1, "arrives");
    assert_eq!(cluster.next_event(), Some("arrives"));
    assert_eq!(cluster.next_event(), None);
    cluster.network.heal();
    cluster.send(1, 2, "arrives again");
    assert_eq!(cluster.next_event(), Some("arrives again"));
}

#[test]
fn clock_moves_from_event_to_event() {
    let mut cluster = Simulation::new(1);
    cluster.after(20, "second");
    cluster.after(10, "first");
    assert_eq!((cluster.next_event(), cluster.now_ms()), (Some("first"), 10));
    assert_eq!((cluster.next_event(), cluster.now_ms()), (Some("second"), 20));
}

/// A simulation that only fails.
struct Failing(fn());

impl Simulated for Failing {
    fn run_to_end(&mut self) -> Option<Finding> {
        (self.0)();
        None
    }

    fn elapsed_ms(&self) -> i64 {
        7
    }

    fn events(&self) -> Counts {
        Counts::default()
    }
}

#[test]
fn panic_in_a_simulation_becomes_a_finding() {
    let finding = |work| {
        let report = observe(Failing(work));
        assert_eq!(report.time_ms, 7);
        report.finding.map(|finding| (finding.invariant, finding.detail))
    };
    assert_eq!(finding(|| ()), None);
    let (invariant, detail) = finding(|| panic!("{} records are lost", 3)).unwrap();
    assert_eq!(invariant, "MatchesModel");
    assert!(detail.starts_with("3 records are lost\nsrc/testing/simulation/tests.rs:"), "{detail}");
    let (invariant, detail) = finding(|| {
        Rng::new(1).pick::<u8>(&[]);
    })
    .unwrap();
    assert_eq!(invariant, "NoPanic");
    assert!(detail.contains("src/common/os/sim/rng.rs:"), "{detail}");
}

#[test]
fn broken_invariant_is_reported_by_its_name() {
    let settings =
        raft::Settings { sabotage: Some(raft::Sabotage::CommitAlone), ..raft::Settings::random(1) };
    let findings = (0..100).filter_map(|seed| {
        observe(raft::World::new(seed, settings.clone())).finding.map(|finding| finding.invariant)
    });
    assert!(findings.into_iter().any(|invariant| invariant == "MajorityHasCommitted"));
}
