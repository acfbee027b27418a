//! Checks the groups: their coordinators, their offsets, and whether they get on.

use klog_base::{TopicName, count, quoted};
use klog_client::{GroupState, GroupType};
use klog_survey::lag::{self, Group};
use klog_survey::settings;

use super::facts::{Cluster, EXPIRING_PERCENT};
use super::finding::Findings;
use super::finding::Severity::{Error, Warning};
use super::stalls::Stall;

/// Each is created at its first use, with the replicas of this config. The last field is who needs it.
const COORDINATOR_TOPICS: [(&str, &str, &str); 3] = [
    ("__consumer_offsets", "offsets.topic.replication.factor", "groups"),
    ("__transaction_state", "transaction.state.log.replication.factor", "transactions"),
    ("__share_group_state", "share.coordinator.state.topic.replication.factor", "share groups"),
];

pub(crate) fn check(cluster: &Cluster, findings: &mut Findings) {
    replication_factors(cluster, findings);
    compaction(cluster, findings);
    for group in &cluster.groups {
        let id = &group.listing.group;
        // A name that begins with a hyphen would be an option.
        let command = match id.starts_with('-') || id.is_empty() {
            true => "groups list".to_owned(),
            false => format!("groups describe {}", quoted(id)),
        };
        retention(cluster, group, &command, findings);
        progress(cluster, group, &command, findings);
    }
}

/// Finds configs that ask for more replicas than there are brokers.
fn replication_factors(cluster: &Cluster, findings: &mut Findings) {
    let brokers = cluster.survey.brokers.len();
    let missing =
        COORDINATOR_TOPICS.iter().filter(|(topic, ..)| cluster.survey.topic(topic).is_none());
    let missing = missing
        .map(|(topic, key, users)| (*key, format!("{topic} cannot be created, so {users} hang")));
    let default = (
        "default.replication.factor",
        "clients cannot create a topic without a number of their own".to_owned(),
    );
    for (key, effect) in missing.chain([default]) {
        let too_high = cluster.broker_configs().find_map(|(node, configs)| {
            let entry = configs.iter().find(|it| it.name == key)?;
            // klog fits a default that no operator has set to the brokers.
            let is_klog = cluster.survey.answers.get(&node)?.as_ref()?.klog_version.is_some();
            let is_fitted = is_klog && entry.source == klog_client::ConfigSource::Default;
            let wanted: usize = settings::value(configs, key)?.parse().ok()?;
            (wanted > brokers && !is_fitted).then_some((node, wanted))
        });
        let Some((node, wanted)) = too_high else { continue };
        // Many clusters never use transactions or share groups.
        let is_needed = key.starts_with("offsets.") || key.starts_with("default.");
        findings.add(
            (if is_needed { Error } else { Warning }, "too-few-brokers"),
            format!("{key} is {wanted}, but the cluster has {}", count(brokers, "broker")),
            format!("{effect}; add brokers, or lower the value in the nodes' files"),
            &format!("cluster configs --node {node}"),
        );
    }
}

fn compaction(cluster: &Cluster, findings: &mut Findings) {
    for topic in cluster.survey.topics.iter().map(|it| &it.name) {
        let needs_it = topic.holds_state() && topic.as_str() != "__share_group_state";
        if let Some(policy) = cluster.topic_config(topic, "cleanup.policy")
            && needs_it
            && policy != "compact"
        {
            findings.add(
                (Error, "state-not-compacted"),
                format!("topic {topic} has cleanup.policy={policy}"),
                "retention deletes state that is still needed, such as offsets or schemas",
                &format!("topics alter {topic} -c cleanup.policy=compact --dry-run"),
            );
        }
    }
}

fn progress(cluster: &Cluster, group: &Group, command: &str, findings: &mut Findings) {
    let id = &group.listing.group;
    let beyond = |(topic, it): (&TopicName, lag::Position)| {
        let end = cluster.ends.of(topic).value(it.partition).filter(|end| it.committed > *end)?;
        Some(format!(
            "group {id} is at offset {} of {topic}[{}], which ends at {end}",
            it.committed, it.partition
        ))
    };
    if let Some(problem) = group.positions().find_map(beyond) {
        let cause = "the log has lost records, or a client has committed a wrong offset; the group \
                     skips new records, or starts as its auto.offset.reset says";
        findings.add((Error, "offset-beyond-end"), problem, cause, command);
    }
    if let Some(fault) = cluster.stalls.dead_letters.get(id) {
        let problem = format!("group {id} stops at a record that is rejected or given up");
        findings.add(
            (Error, "dead-letters"),
            problem,
            fault.to_string(),
            &format!("{} --dry-run", fault.remedy()),
        );
    } else if let Some(Stall { partition: (topic, partition), since, watched }) =
        cluster.stalls.stuck.get(id)
    {
        let since = (findings.wording.time)(*since);
        match watched {
            Some(watched) => findings.add(
                (Warning, "group-stuck"),
                format!("a member of group {id} makes no progress in {topic}[{partition}]"),
                format!("its next record is from {since}, and it committed nothing within {watched:?}; look at its log"),
                command,
            ),
            None => findings.add(
                (Warning, "no-workers"),
                format!("share group {id} has no members, and records wait in {topic}[{partition}]"),
                format!("the oldest is from {since}; start a worker, or delete the group if it is unused"),
                command,
            ),
        }
    }
    if group.listing.state == Some(GroupState::NotReady) {
        let cause = "a source topic is missing, an internal topic cannot be created, or topics that \
                     are joined have different numbers of partitions; the application's log says which";
        findings.add(
            (Warning, "streams-not-ready"),
            format!("Streams group {id} is not ready"),
            cause,
            command,
        );
    }
}

fn retention(cluster: &Cluster, group: &Group, command: &str, findings: &mut Findings) {
    let id = &group.listing.group;
    // A share group finishes records out of order.
    let up_to = if group.listing.kind == Some(GroupType::Share) { "up to " } else { "" };
    for (topic, positions) in group.topics().filter(|(it, _)| cluster.has_retention(it)) {
        // A group that has read a whole transaction stands before its marker.
        let marker = i64::from(cluster.survey.topic("__transaction_state").is_some());
        let lost = positions.iter().filter_map(|it| {
            Some(it.records_before(cluster.starts.of(topic).value(it.partition)?))
        });
        let skipped = cluster.stalls.skipped.get(&(id.clone(), topic.clone())).copied();
        let lost =
            lost.filter(|lost| *lost > marker).fold(skipped.unwrap_or(0), i64::saturating_add);
        let expiring = positions.iter().filter_map(|it| {
            Some(it.records_before(*cluster.expiring.get(&(topic.clone(), it.partition))?))
        });
        let expiring = expiring.filter(|old| *old > marker).fold(0, i64::saturating_add);
        if lost > 0 {
            // A group without members may be abandoned.
            let is_empty = group.listing.state == Some(GroupState::Empty);
            findings.add(
                (if is_empty { Warning } else { Error }, "records-lost"),
                format!("group {id} has lost {up_to}{} of {topic}", count(lost, "record")),
                "retention or a trim deleted them before the group read them; add consumers, \
                 lengthen the retention, or delete the group if it is unused",
                command,
            );
        } else if expiring > 0 {
            findings.add(
                (Warning, "records-expiring"),
                format!(
                    "group {id} is about to lose {up_to}{} of {topic}",
                    count(expiring, "record")
                ),
                format!(
                    "they are unread, and older than {EXPIRING_PERCENT} % of retention.ms; add \
                     consumers or lengthen the retention"
                ),
                command,
            );
        }
    }
}
