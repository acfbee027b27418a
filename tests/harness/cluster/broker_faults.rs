//! Brokers of Apache Kafka and klog in one cluster, under load and faults.

use std::thread;
use std::time::Instant;

use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::SliceRandom;

use crate::cluster::kafka_cluster::{KafkaCluster, Program};
use crate::loads::cluster_load::{BUSY_TOPICS, Clients, PROPERTIES, SESSION, TOPICS, verify};
use crate::seed::{self, is_long};

/// A fault of one broker, which ends before the next one begins.
#[derive(Clone, Copy, Debug)]
pub enum Fault {
    /// kill -9.
    Kill,
    /// A controlled stop.
    Stop,
    /// Longer than the broker's session.
    Pause,
    /// No other broker can reach this one.
    Cut,
}

const FAULTS: [Fault; 4] = [Fault::Kill, Fault::Stop, Fault::Pause, Fault::Cut];

/// The long form has three controllers, every proportion of klog and Kafka, and every fault of each
/// broker. The short one has these faults.
pub fn run_mixed(more: &[(&str, &str)], short: &[(usize, Fault)]) {
    let mut random = seed::chance();
    let properties = [&PROPERTIES[..], more].concat();
    if !is_long() {
        let cluster = KafkaCluster::of(1, &brokers(2), &properties);
        return campaign(cluster, short, &mut random);
    }
    for klog in 1..=3 {
        println!("{klog} brokers are klog");
        let cluster = KafkaCluster::of(3, &brokers(klog), &properties);
        let each = |fault| (0..3).map(move |broker| (broker, fault));
        let mut faults: Vec<(usize, Fault)> = FAULTS.into_iter().flat_map(each).collect();
        faults.shuffle(&mut random);
        campaign(cluster, &faults, &mut random);
    }
}

/// Three brokers, of which the last ones are klog.
pub fn brokers(klog: usize) -> Vec<Program> {
    let program = |at| if at < 3 - klog { Program::Kafka } else { Program::Klog };
    (0..3).map(program).collect()
}

pub fn campaign(mut cluster: KafkaCluster, faults: &[(usize, Fault)], random: &mut StdRng) {
    let _alone = super::kafka_cluster::CROWDED.lock();
    let begun = Instant::now();
    let clients = Clients::start(&cluster);
    let step = |what: &str| println!("{:>5.1} s: {what}", begun.elapsed().as_secs_f32());
    for (broker, fault) in faults {
        step(&format!("{fault:?} of broker {broker}, {:?}", cluster.brokers[*broker].program));
        cause(&mut cluster, *broker, *fault, random);
        cluster.until_in_sync(&TOPICS, 3);
    }
    if cluster.controllers.len() > 1 {
        step("kill -9 of the active controller");
        let active = cluster.active_controller();
        cluster.controllers[active].kill();
        cluster.active_controller();
        cluster.controllers[active].start();

        step("pause of the active controller");
        let active = cluster.active_controller();
        cluster.controllers[active].pause();
        cluster.active_controller();
        cluster.controllers[active].resume();

        step("kill -9 of all brokers");
        cluster.brokers.iter_mut().for_each(|broker| broker.kill());
        cluster.start_brokers();
        cluster.until_in_sync(&TOPICS, 3);
    }
    step("end of the load");
    let acked = clients.finish();
    step("all clients have finished");
    verify(&cluster, &acked);
    step("verified");
}

fn cause(cluster: &mut KafkaCluster, at: usize, fault: Fault, random: &mut StdRng) {
    match fault {
        Fault::Kill => {
            cluster.brokers[at].kill();
            cluster.until_in_sync(&TOPICS, 2);
            cluster.brokers[at].start();
        }
        Fault::Stop => {
            cluster.brokers[at].stop();
            cluster.until_in_sync(&TOPICS, 2);
            cluster.brokers[at].start();
        }
        Fault::Pause => {
            cluster.brokers[at].pause();
            cluster.until_in_sync(&TOPICS, 2);
            thread::sleep(SESSION / 3);
            cluster.brokers[at].resume();
        }
        Fault::Cut => {
            let broker = &cluster.brokers[at];
            broker.link.cut();
            cluster.until_alone(&BUSY_TOPICS, broker.id);
            broker.link.heal(random.random());
        }
    }
}
