//! Rows whose machines lose their power, and their disks what was not flushed.

use std::thread;
use std::time::Duration;

use rand::RngExt;
use rand::seq::SliceRandom;

use super::scene::Scene;
use harness::cluster::kafka_cluster::Program;
use harness::raw::Raw;
use harness::wait::until;

/// Row 15.
pub fn cut_one(scene: &mut Scene) {
    let at = scene.random.random_range(0..scene.cluster.brokers.len());
    scene.moment(Duration::from_secs(1));
    scene.cut_power(&[at]);
    scene.start_machine(at);
}

/// Row 16. One of three replicas is paused, so the other two acknowledge the records. Then one of these is
/// paused too. The last one in sync loses its power, and with it records that it had not flushed. It must
/// not lead once it is back, although nobody else can.
pub fn cut_the_last_of_paused(scene: &mut Scene) {
    let mut order = [0, 1, 2];
    order.shuffle(&mut scene.random);
    let [first, second, last] = order;
    scene.cluster.brokers[first].pause();
    until_out_of_sync(scene, second, first);
    scene.progress();
    scene.cluster.brokers[second].pause();
    until_out_of_sync(scene, last, second);
    scene.cut_power(&[last]);
    scene.start_machine(last);
    scene.cluster.brokers[first].resume();
    // Time for a wrong election.
    thread::sleep(Duration::from_secs(3));
    scene.cluster.brokers[second].resume();
}

/// Row 17. Like row 16, but the others are dead until the last one has come back alone.
pub fn cut_the_last_alive(scene: &mut Scene) {
    let mut order = [0, 1, 2];
    order.shuffle(&mut scene.random);
    let [first, second, last] = order;
    scene.cluster.brokers[first].kill();
    scene.progress();
    scene.cluster.brokers[second].kill();
    until_out_of_sync(scene, last, second);
    scene.cut_power(&[last]);
    scene.start_machine(last);
    // Time for a wrong election.
    thread::sleep(Duration::from_secs(3));
    scene.cluster.brokers[first].start();
    scene.cluster.brokers[second].start();
}

/// Row 18.
pub fn cut_all(scene: &mut Scene) {
    let all: Vec<usize> = (0..scene.cluster.brokers.len()).collect();
    scene.moment(Duration::from_secs(2));
    scene.cut_power(&all);
    scene.cluster.controllers.iter_mut().for_each(|node| node.launch());
    scene.cluster.start_brokers();
}

/// Row 18, where klog's nodes flush once a second. They report the loss, and continue.
pub fn cut_all_unflushed(scene: &mut Scene) {
    let reports = |scene: &Scene| -> usize {
        let logs = scene.cluster.brokers.iter().map(|node| node.log());
        logs.map(|log| log.matches("the last stop was not clean").count()).sum()
    };
    // A new partition whose first flush is due vanishes without a trace.
    thread::sleep(Duration::from_secs(2));
    let before = reports(scene);
    cut_all(scene);
    let klogs = scene.cluster.brokers.iter().filter(|node| node.program == Program::Klog).count();
    until("all nodes report the crash", || (reports(scene) == before + klogs).then_some(()));
}

/// Waits until a broker knows another one as out of sync everywhere.
fn until_out_of_sync(scene: &Scene, witness: usize, gone: usize) {
    let [witness, gone] = [witness, gone].map(|at| &scene.cluster.brokers[at]);
    until("a silent replica is out of sync", || {
        let mut connection = Raw::connect(&witness.address);
        let mut all = scene.topics.iter().flat_map(|it| connection.describe(it.name).partitions);
        all.all(|partition| !partition.isr_nodes.contains(&gone.id)).then_some(())
    });
}
