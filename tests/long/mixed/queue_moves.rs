//! A whole cluster moves from Apache Kafka to klog and back, while a share group and a Streams group work.

use harness::cluster::kafka_cluster::{KafkaCluster, Program};
use harness::loads::cluster_load::PROPERTIES;
use harness::loads::queue::{self, DEAD_LETTERS, JOBS, Queue, TAKES_DEAD_LETTERS};
use harness::loads::word_count::{self, WordCount};
use harness::seed;

#[test]
fn queues_and_streams_move_to_klog_and_back() {
    let mut random = seed::chance();
    let properties = [&PROPERTIES[..], &queue::PROPERTIES, &word_count::PROPERTIES].concat();
    let mut cluster = KafkaCluster::start(1, 3, &properties);
    cluster.create_replicated(JOBS, &[]);
    let (key, value) = TAKES_DEAD_LETTERS;
    cluster.create_replicated(DEAD_LETTERS, &[&format!("{key}={value}")]);
    let queue = Queue::start(&cluster.bootstrap(), &mut random);
    let words = WordCount::start(&cluster.bootstrap(), random);
    let internal = ["__share_group_state", "__consumer_offsets", "__transaction_state"];
    let topics = [&[JOBS, DEAD_LETTERS][..], &word_count::TOPICS, &internal].concat();
    for program in [Program::Klog, Program::Kafka] {
        for at in 0..4 {
            cluster.until_in_sync(&topics, 3);
            queue.wait_for_progress();
            let node = cluster.brokers.get_mut(at).unwrap_or(&mut cluster.controllers[0]);
            node.stop();
            node.program = program;
            node.start();
            println!("node {} is {program:?}", node.id);
        }
    }
    cluster.until_in_sync(&topics, 3);
    queue.finish();
    words.finish();
}
