//! Rows whose nodes die, stop or stand still.

use std::thread;
use std::time::Duration;

use rand::RngExt;

use super::scene::Scene;
use harness::cluster::kafka_cluster::KafkaNode;
use harness::loads::cluster_load::SESSION;
use harness::raw::Raw;
use harness::seed::is_long;

/// Row 1.
pub fn kill_leader(scene: &mut Scene) {
    let leader = scene.some_leader();
    scene.cluster.brokers[leader].kill();
    scene.moment(Duration::from_secs(1));
    scene.progress();
    scene.cluster.brokers[leader].start();
}

/// Row 2.
pub fn kill_all(scene: &mut Scene) {
    scene.moment(Duration::from_secs(1));
    let cluster = &mut scene.cluster;
    cluster.brokers.iter_mut().chain(&mut cluster.controllers).for_each(KafkaNode::kill);
    cluster.controllers.iter_mut().for_each(KafkaNode::launch);
    cluster.start_brokers();
}

/// Row 3.
pub fn restart_each(scene: &mut Scene) {
    for at in 0..scene.cluster.brokers.len() {
        scene.cluster.brokers[at].stop();
        scene.progress();
        scene.cluster.brokers[at].start();
        scene.heal();
    }
    scene.assert_no_errors();
}

/// Row 4.
pub fn pause_leader(scene: &mut Scene) {
    let (leader, longest) = (scene.some_leader(), if is_long() { 30 } else { 6 });
    let time = Duration::from_secs(scene.random.random_range(2..longest));
    scene.cluster.brokers[leader].pause();
    thread::sleep(time);
    if time > 2 * SESSION {
        scene.progress();
    }
    scene.cluster.brokers[leader].resume();
}

/// Row 5. With one follower, the cluster continues. Without any, nothing is committed, also once the leader
/// is alone in sync.
pub fn pause_followers(scene: &mut Scene) {
    let topic = scene.topics[0].name;
    let leader = scene.leader(topic, 0);
    let followers: Vec<usize> =
        (0..scene.cluster.brokers.len()).filter(|at| *at != leader).collect();
    scene.cluster.brokers[followers[0]].pause();
    scene.progress();
    scene.cluster.brokers[followers[1]].pause();
    let mut connection = Raw::connect(&scene.cluster.brokers[leader].address);
    // A fetch that came before the pause may still count.
    thread::sleep(Duration::from_secs(1));
    let before = connection.latest(topic);
    scene.cluster.until_alone(&[topic], scene.cluster.brokers[leader].id);
    thread::sleep(SESSION);
    let after = connection.latest(topic);
    assert_eq!(before, after, "the high watermark of {topic}-0 advances without followers");
    followers.iter().for_each(|at| scene.cluster.brokers[*at].resume());
}
