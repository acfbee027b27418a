//! Checks the topics: replicas, moves and transactions.

use std::collections::BTreeMap;

use klog_base::{count, quoted};
use klog_client::{Reassignment, TopicDescription};
use klog_survey::partitions::Lack;
use klog_survey::settings;

use super::facts::Cluster;
use super::finding::Findings;
use super::finding::Severity::{Error, Warning};

pub(crate) fn check(cluster: &Cluster, findings: &mut Findings) {
    availability(cluster, findings);
    cluster.survey.topics.iter().for_each(|topic| replicas(cluster, topic, findings));
    moves(cluster, findings);
    transactions(cluster, findings);
}

fn availability(cluster: &Cluster, findings: &mut Findings) {
    let lacking = cluster.survey.lacking();
    for alike in lacking.chunk_by(|a, b| a.state == b.state) {
        let first = format!("{}[{}]", alike[0].topic, alike[0].partition);
        let subject = match alike.len() - 1 {
            0 => format!("{first} is"),
            more => format!("{first} and {} are", count(more, "more partition")),
        };
        match alike[0].state {
            Lack::Offline => findings.add(
                (Error, "offline-partitions"),
                format!("{subject} offline"),
                match cluster.nodes.iter().any(|node| node.is_wrong()) {
                    true => "no leader answers, so clients can neither read nor write; start the stopped nodes",
                    false => "all nodes run, but no replica has all records; restore the disk, or accept the loss with `klog cluster elect --unclean`",
                },
                "cluster",
            ),
            Lack::UnderReplicated => findings.add(
                (Warning, "under-replicated"),
                format!("{subject} under-replicated"),
                "a follower has stopped or is catching up",
                "cluster",
            ),
        }
    }
}

fn replicas(cluster: &Cluster, topic: &TopicDescription, findings: &mut Findings) {
    let (name, word) = (&topic.name, quoted(topic.name.as_str()));
    // A move changes the number for a while.
    if cluster.survey.moving.iter().any(|one| one.topic == name.as_str()) {
        return;
    }
    let Some(replicas) = topic.partitions.iter().map(|it| it.replicas.len()).min() else { return };
    let brokers = cluster.survey.answers.len();
    if replicas == 1 && brokers > 1 {
        return findings.add(
            (Warning, "single-replica"),
            format!("topic {name} has one replica"),
            format!("{brokers} brokers run, but the loss of one disk loses records of this topic"),
            &format!("topics alter {word} -r {} --dry-run", brokers.min(3)),
        );
    }
    let least = cluster.topic_config(name, "min.insync.replicas").and_then(|it| it.parse().ok());
    let Some(least) = least.filter(|_: &usize| !topic.internal) else { return };
    let cause = if least > replicas {
        "so many are never in sync: depending on the broker's version, acks=all fails or accepts \
         fewer copies than the config promises"
    } else if least == replicas && replicas > 1 {
        "writes with acks=all fail whenever one of its brokers restarts"
    } else if least == 1 && replicas >= 3 {
        "acks=all accepts a single copy when followers fall behind"
    } else {
        return;
    };
    let command = match replicas {
        ..3 if brokers >= 3 && least == 2 => format!("topics alter {word} -r 3 --dry-run"),
        _ => {
            let better = replicas.saturating_sub(1).clamp(1, 2);
            format!("topics alter {word} -c min.insync.replicas={better} --dry-run")
        }
    };
    let problem =
        format!("topic {name} has {} and min.insync.replicas={least}", count(replicas, "replica"));
    findings.add((Warning, "min-insync-replicas"), problem, cause, &command);
}

fn moves(cluster: &Cluster, findings: &mut Findings) {
    let mut stuck: BTreeMap<(&str, String), usize> = BTreeMap::new();
    for one in &cluster.survey.moving {
        if let Some(cause) = obstacle(cluster, one) {
            *stuck.entry((&one.topic, cause)).or_default() += 1;
        }
    }
    for ((topic, cause), partitions) in stuck {
        findings.add(
            (Warning, "stuck-move"),
            format!("the move of {} of {topic} is stuck", count(partitions, "partition")),
            cause,
            &format!("cluster move {} --cancel --dry-run", quoted(topic)),
        );
    }
}

fn obstacle(cluster: &Cluster, one: &Reassignment) -> Option<String> {
    let runs = |node: &i32| cluster.survey.answers.get(node).is_some_and(Option::is_some);
    if let Some(node) = one.adding.iter().find(|node| !runs(node)) {
        return Some(format!("node {node} should get a replica, but is down"));
    }
    let node = one.adding.iter().find(|node| cluster.idle_targets.contains(node))?;
    let configs = cluster.broker_configs().find(|(id, _)| id == node);
    let rate =
        configs.and_then(|(_, it)| settings::value(it, "follower.replication.throttled.rate"));
    let reason =
        match rate.and_then(|rate| rate.parse::<i64>().ok()).filter(|rate| *rate < i64::MAX) {
            Some(rate) => format!("replication is throttled to {rate} bytes per second"),
            None => "its log says why it cannot fetch from the leader".to_owned(),
        };
    Some(format!("node {node} copied nothing within {:?}; {reason}", cluster.watched))
}

fn transactions(cluster: &Cluster, findings: &mut Findings) {
    for open in &cluster.hanging {
        let (topic, partition, id) = (&open.topic, open.partition, open.producer.producer_id);
        findings.add(
            (Error, "hanging-transaction"),
            format!("a transaction of producer {id} hangs in {topic}[{partition}]"),
            format!(
                "it is open since {} or longer, and no coordinator will end it; consumers with \
                 read_committed stop at offset {}",
                (findings.wording.time)(open.producer.last_timestamp),
                open.producer.transaction_start.unwrap_or_default()
            ),
            &format!(
                "transactions abort --topic {topic} --partition {partition} --producer-id {id} \
                 --dry-run"
            ),
        );
    }
}
