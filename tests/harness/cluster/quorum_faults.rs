//! Quorums of three controllers under load and faults.

use std::thread;
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};

use crate::cluster::kafka_cluster::{FIXED_VOTERS, KafkaCluster, KafkaNode, Program};
use crate::cluster::quorum_state::{until_caught_up, verify};
use crate::cluster::voters;
use crate::loads::cluster_load::{Clients, PROPERTIES, TOPICS, verify as verify_records};
use crate::loads::topic_load::{TopicLoad, assert_created};
use crate::seed::{self, is_long};
use crate::wait::until;

/// Longer than a leader's majority may be silent, and than a follower waits for its leader.
const PAUSE: Duration = Duration::from_secs(4);

/// A fault of the controllers, which ends before the next one begins.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// kill -9 of the active controller.
    KillActive,
    /// SIGSTOP of the active controller, until another one has led for a while.
    PauseActive,
    /// No other node can reach the active controller, though it can reach the others.
    CutActive,
    /// A controlled stop of the active controller.
    StopActive,
    /// kill -9 of another controller.
    KillOther,
    /// kill -9 of all controllers at once.
    KillAll,
    /// kill -9 of all controllers of Apache Kafka. The first one that returns elects klog, which never
    /// stopped asking for votes.
    KillKafka,
    /// A controller of the same program joins, and then the one that is longest there leaves.
    ReplaceVoter,
}

pub const FAULTS: [Fault; 6] = [
    Fault::KillActive,
    Fault::PauseActive,
    Fault::CutActive,
    Fault::StopActive,
    Fault::KillOther,
    Fault::KillAll,
];

/// Causes the faults under load, and more until each program has led. Checks records, topics and
/// controllers afterwards. Without three brokers, the load are new topics.
pub fn campaign(mut cluster: KafkaCluster, faults: &[Fault], random: &mut StdRng) {
    let begun = Instant::now();
    let clients = (cluster.brokers.len() == 3).then(|| Clients::start(&cluster));
    let topics = TopicLoad::start(&cluster.bootstrap());
    let (mut planned, mut led) = (faults.iter().copied(), Vec::new());
    loop {
        let active = &cluster.controllers[cluster.active_controller()];
        let (id, program) = (active.id, active.program);
        led.push(program);
        let have_led = cluster.controllers.iter().all(|node| led.contains(&node.program));
        let has_klog_led = led.contains(&Program::Klog);
        let next = if has_klog_led { Fault::KillActive } else { Fault::KillKafka };
        let more = (!have_led).then_some(next);
        let Some(fault) = planned.next().or(more) else { break };
        assert!(led.len() < faults.len() + 10, "only {program:?} is elected");
        println!("{:>5.1} s: {fault:?}; {program:?} {id} leads", begun.elapsed().as_secs_f32());
        cause(&mut cluster, fault, random);
    }
    println!("{:>5.1} s: end of the load", begun.elapsed().as_secs_f32());
    let created = topics.finish();
    if let Some(acked) = clients.map(Clients::finish) {
        cluster.until_in_sync(&TOPICS, 3);
        verify_records(&cluster, &acked);
    }
    assert_created(&verify(&mut cluster), &created);
    println!("{:>5.1} s: {} topics", begun.elapsed().as_secs_f32(), created.len());
}

/// Controllers write a snapshot every few seconds, and klog then deletes older records: a controller that
/// was away has to fetch a snapshot.
pub fn with_snapshots() -> Vec<(&'static str, &'static str)> {
    let often = ("metadata.log.max.record.bytes.between.snapshots", "5000");
    PROPERTIES.into_iter().chain([often]).collect()
}

pub fn cause(cluster: &mut KafkaCluster, fault: Fault, random: &mut StdRng) {
    let active = cluster.active_controller();
    match fault {
        Fault::KillActive => {
            cluster.controllers[active].kill();
            cluster.active_controller();
            thread::sleep(PAUSE);
            cluster.controllers[active].start();
        }
        Fault::PauseActive => {
            cluster.controllers[active].pause();
            cluster.active_controller();
            thread::sleep(PAUSE);
            cluster.controllers[active].resume();
        }
        Fault::CutActive => {
            cluster.controllers[active].link.cut();
            until("another controller is active", || {
                (cluster.active_controller() != active).then_some(())
            });
            thread::sleep(PAUSE);
            cluster.controllers[active].link.heal(random.random());
        }
        Fault::StopActive => {
            cluster.controllers[active].stop();
            cluster.active_controller();
            cluster.controllers[active].start();
        }
        Fault::KillOther => {
            let others: Vec<usize> =
                (0..cluster.controllers.len()).filter(|at| *at != active).collect();
            let other = *others.choose(random).expect("several controllers");
            cluster.controllers[other].kill();
            thread::sleep(PAUSE);
            cluster.controllers[other].start();
        }
        Fault::KillAll | Fault::KillKafka => {
            let is_killed =
                |node: &&mut KafkaNode| fault == Fault::KillAll || node.program == Program::Kafka;
            cluster.controllers.iter_mut().filter(is_killed).for_each(KafkaNode::kill);
            cluster.controllers.iter_mut().filter(is_killed).for_each(KafkaNode::start);
            cluster.active_controller();
        }
        Fault::ReplaceVoter => {
            voters::add(cluster, cluster.controllers[0].program);
            voters::remove_first(cluster);
            cluster.active_controller();
        }
    }
    cluster.controllers.iter_mut().for_each(|node| node.assert_running());
    until_caught_up(cluster);
}

/// A quorum of these controllers under faults: two in the short form, and many in the long one.
pub fn run_quorum(controllers: &[Program], more: &[(&str, &str)]) {
    let mut random = seed::chance();
    let (mut faults, mut brokers) =
        (vec![Fault::KillActive, Fault::PauseActive], vec![Program::Klog]);
    if is_long() {
        faults = FAULTS.repeat(14);
        if !more.contains(&FIXED_VOTERS) {
            // Brokers of Kafka look for the quorum at the addresses in their files, so one of the first
            // controllers stays.
            faults.extend([Fault::ReplaceVoter; 2]);
        }
        faults.shuffle(&mut random);
        brokers = vec![Program::Kafka, Program::Klog, Program::Klog];
    }
    let properties = [&with_snapshots()[..], more].concat();
    let cluster = KafkaCluster::with(controllers, &brokers, &properties);
    campaign(cluster, &faults, &mut random);
}
