use super::tests::{counting, internal};
use super::*;
use crate::consumer::tests::Cluster;
use klog_base::ErrorCode;

/// The counts of the missing topics, or the status.
fn missing(topology: &Topology, topics: &[(&str, i32)]) -> Result<Vec<i32>, StatusCode> {
    topology.check().unwrap();
    let layout = topology.layout(&Cluster::with(topics)).map_err(|status| status.code)?;
    Ok(layout.missing.iter().map(|topic| topic.partitions).collect())
}

/// Joins the repartitioned topic with the topic `table`.
fn joining() -> Topology {
    let mut topology = counting();
    topology.subtopologies[1].sources = vec!["table".into()];
    let group = CopartitionGroup { sources: vec![0], repartition_sources: vec![0] };
    topology.subtopologies[1].copartition_groups = vec![group];
    topology
}

#[test]
fn repartition_topic_follows_the_topic_it_is_joined_with() {
    let mut topology = joining();
    assert_eq!(missing(&topology, &[("in", 8), ("table", 3)]), Ok(vec![3, 3]));
    let wrong = Err(StatusCode::IncorrectlyPartitionedTopics);
    assert_eq!(missing(&topology, &[("in", 8), ("table", 3), ("words", 8)]), wrong);
    topology.subtopologies[1].repartition_sources[0].partitions = 5;
    assert_eq!(missing(&topology, &[("in", 8), ("table", 3)]), wrong);
    assert_eq!(missing(&topology, &[("in", 8), ("table", 5)]), Ok(vec![5, 5]));
}

#[test]
fn cycle_of_a_foreign_key_join_gets_its_counts() {
    let mut topology = joining();
    topology.subtopologies[1].repartition_sinks = vec!["answers".into()];
    topology.subtopologies[0].repartition_sources = vec![internal("answers")];
    topology.subtopologies[0].copartition_groups =
        topology.subtopologies[1].copartition_groups.clone();
    // The topics answers, log and words.
    assert_eq!(missing(&topology, &[("in", 8), ("table", 3)]), Ok(vec![8, 3, 3]));
}

#[test]
fn group_with_too_many_tasks_is_not_ready() {
    let status = missing(&counting(), &[("in", MAX_TASKS)]);
    assert_eq!(status, Err(StatusCode::IncorrectlyPartitionedTopics));
}

#[test]
fn impossible_or_huge_topology_is_refused() {
    let changes: [fn(&mut Vec<Subtopology>); 9] = [
        |it| it[0].sources.clear(),
        |it| it[0].repartition_sinks.clear(),
        |it| it[0].id = "1".into(),
        |it| it[0].id = "0".repeat(256).into(),
        |it| it[0].sources = vec!["in".into(); 10_000],
        |it| it[1].copartition_groups[0].sources = vec![-1],
        |it| it[1].copartition_groups[0].repartition_sources = vec![1],
        |it| it[1].repartition_sources[0].partitions = -1,
        |it| it[1].changelogs[0].configs[0].1 = "x".repeat(600_000).into(),
    ];
    for (at, change) in changes.iter().enumerate() {
        let mut topology = joining();
        change(&mut topology.subtopologies);
        let code = topology.check().map_err(|refused| refused.code);
        assert_eq!(code, Err(ErrorCode::StreamsInvalidTopology), "change {at}");
    }
}
