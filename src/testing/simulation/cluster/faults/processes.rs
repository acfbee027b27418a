//! Faults of processes and machines.

use std::rc::Rc;
use std::time::Duration;

use tokio::time::sleep;

use super::a_while;
use crate::cluster::node::Node;
use crate::cluster::state::{Cluster, MAX_STEP_MS};
use crate::machine::{Process, chance, note, pause, pick};

/// Sometimes kills a node of a cluster that is still forming.
pub(in crate::cluster) async fn interrupt_start(cluster: &Cluster) {
    if chance(300) {
        let node = pick(&cluster.members());
        note(format_args!("== kills {} during its start", node.name()));
        let _down = node.kill();
        pause(0, 500).await;
    }
}

pub(super) async fn kill(_: &Cluster, node: &Rc<Node>) {
    let _down = node.kill();
    a_while().await;
}

/// A program that is started again after its end.
fn any_client(cluster: &Cluster) -> Option<Rc<Process>> {
    let mut programs = cluster.programs.borrow_mut();
    programs.retain(|process| !process.has_ended());
    (!programs.is_empty()).then(|| pick(&programs))
}

pub(super) async fn kill_client(cluster: &Cluster, _: &Rc<Node>) {
    any_client(cluster).inspect(|process| process.kill());
}

pub(super) async fn pause_client(cluster: &Cluster, _: &Rc<Node>) {
    if let Some(process) = any_client(cluster) {
        process.pause();
        pause(5000, 20_000).await;
        process.resume();
    }
}

pub(super) async fn kill_all(cluster: &Cluster, _: &Rc<Node>) {
    let mut down = Vec::from_iter(cluster.members().iter().map(Node::kill));
    while !down.is_empty() {
        pause(10, 3000).await;
        let next = pick(&Vec::from_iter(0..down.len()));
        down.remove(next);
    }
}

pub(super) async fn restart_all(cluster: &Cluster, first: &Rc<Node>) {
    let later = cluster.members().into_iter().filter(|node| node.index >= first.index);
    for node in later {
        let down = node.stop().await;
        pause(10, 1000).await;
        drop(down);
        pause(500, 6000).await;
    }
}

pub(super) async fn stop_for_a_while(_: &Cluster, node: &Rc<Node>) {
    let Some(process) = node.process() else { return };
    process.pause();
    a_while().await;
    process.resume();
}

pub(super) async fn starve(_: &Cluster, node: &Rc<Node>) {
    // The period of a cgroup's quota.
    let period = Duration::from_millis(pick(&[100, 1000]));
    for _ in 0..Duration::from_secs(pick(&[3, 15])).div_duration_f32(period) as u32 {
        if let Some(process) = node.process() {
            process.pause();
            sleep(period * 9 / 10).await;
            process.resume();
        }
        sleep(period / 10).await;
    }
}

pub(super) async fn step_clock(cluster: &Cluster, node: &Rc<Node>) {
    let offset_ms = pick(&[-MAX_STEP_MS, -5000, 5000, MAX_STEP_MS]);
    cluster.has_stepped_clocks.set(true);
    node.machine.step_clock(cluster.clients.now().0 + offset_ms - node.machine.now().0);
}

pub(super) async fn cut_power(_: &Cluster, node: &Rc<Node>) {
    let _down = node.cut_power();
    a_while().await;
}

pub(super) async fn cut_power_with_flushes(cluster: &Cluster, node: &Rc<Node>) {
    let struck = cluster.members().into_iter().filter(|it| it.index == node.index || chance(500));
    let _down = Vec::from_iter(struck.map(|node| node.cut_power()));
    a_while().await;
}

pub(super) async fn cut_power_of_last_replica(cluster: &Cluster, node: &Rc<Node>) {
    let others = cluster.brokers().into_iter().filter(|other| other.index != node.index);
    let mut paused = Vec::new();
    let is_gradual = chance(500);
    for process in others.filter_map(|other| other.process()) {
        process.pause();
        paused.push(process);
        if is_gradual {
            a_while().await;
        }
    }
    let down = node.cut_power();
    pause(10, 1000).await;
    if chance(700) {
        drop(down);
        a_while().await;
    }
    paused.iter().for_each(|process| process.resume());
    a_while().await;
}
