//! How long a broker stays away after the network has healed.

use std::thread;
use std::time::{Duration, Instant};

use super::loads::Load::Rw;
use super::scene::Scene;
use super::{HOSTS, Row, row};
use harness::seed;

const ROW: Row = row(0, "a long cut", &[Rw], 3, (5, 1), HOSTS, cut);
/// TCP by itself repeats lost packets ever more rarely, up to the length of the cut apart.
const CUT: Duration = Duration::from_secs(15);
const BACK_WITHIN: Duration = Duration::from_secs(5);

#[test]
fn broker_is_back_soon_after_a_long_cut() {
    let random = seed::chance();
    // A network belongs to a thread.
    let run = thread::spawn(move || super::run(&ROW, random)).join();
    assert!(run.is_ok(), "the broker stays away, or a promise is broken");
}

fn cut(scene: &mut Scene) {
    let leader = scene.some_leader();
    scene.isolate(leader);
    thread::sleep(CUT);
    scene.reconnect();
    let healed = Instant::now();
    scene.heal();
    let took = healed.elapsed();
    println!("in sync {took:.1?} after a cut of {CUT:?}");
    assert!(took < BACK_WITHIN, "{took:?}");
}
