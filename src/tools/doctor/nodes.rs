//! Checks the nodes: their state, the quorum, their configs, and the spread of leaders and bytes.

use std::collections::BTreeMap;

use klog_base::size;
use klog_client::{ConfigEntry, ConfigSource, LogDir};
use klog_survey::nodes::State;
use klog_survey::partitions::ids;
use klog_survey::{Controllers, findings::about, voters};

use super::facts::Cluster;
use super::finding::Findings;
use super::finding::Severity::{Error, Warning};

/// With different values, the result of a request depends on the node that happens to serve it.
const SHARED_KEYS: [&str; 20] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "auto.create.topics.enable",
    "compression.type",
    "default.replication.factor",
    "delete.topic.enable",
    "log.cleanup.policy",
    "log.message.timestamp.type",
    "log.retention.bytes",
    "log.retention.hours",
    "log.retention.minutes",
    "log.retention.ms",
    "message.max.bytes",
    "min.insync.replicas",
    "num.partitions",
    "offsets.retention.minutes",
    "offsets.topic.replication.factor",
    "super.users",
    "transaction.max.timeout.ms",
    "unclean.leader.election.enable",
];

/// Smaller differences come about by chance, and cost nothing.
const UNEVEN_LEADERS: i64 = 10;
const UNEVEN_BYTES: i64 = 100 << 20;
/// A disk is nearly full below both limits.
const FREE_PERCENT: i64 = 5;
const FREE_BYTES: i64 = 100 << 30;

pub(crate) fn check(cluster: &Cluster, findings: &mut Findings) {
    states(cluster, findings);
    quorum(cluster, findings);
    SHARED_KEYS.iter().for_each(|key| shared_config(cluster, key, findings));
    disks(cluster, findings);
    // A stopped node or a running move explains an imbalance.
    if cluster.survey.moving.is_empty() && !cluster.nodes.iter().any(|node| node.is_wrong()) {
        leaders(cluster, findings);
        bytes(cluster, findings);
    }
}

fn states(cluster: &Cluster, findings: &mut Findings) {
    for node in cluster.nodes.iter().filter(|node| node.is_wrong()) {
        let id = node.node;
        let (check, cause, command) = match node.state {
            // The checks of its address and its disks have the cause.
            State::Unreachable | State::SameAddress | State::DiskFull => continue,
            State::DiskFailed => {
                let cause = format!("the log of node {id} names the error");
                ("disk-failed", cause, "cluster disks".to_owned())
            }
            State::BucketFailed => {
                let told = cluster.survey.answers.get(&id).and_then(Option::as_ref);
                let reason =
                    told.and_then(|told| told.bucket_failure.as_deref()).unwrap_or_default();
                ("bucket-failed", reason.to_owned(), "cluster disks".to_owned())
            }
            _ => {
                let cause = "the controller does not hear from it: it has stopped or is cut off. \
                             Start it again, or remove it if it is lost for good";
                ("node-down", cause.to_owned(), format!("cluster remove {id} --dry-run"))
            }
        };
        findings.add((Error, check), about(node).unwrap_or_default(), cause, &command);
    }
}

fn quorum(cluster: &Cluster, findings: &mut Findings) {
    if matches!(cluster.survey.controllers, Controllers::Missing) {
        findings.add(
            (Error, "no-controller"),
            "no controller is active",
            "most voters have stopped or cannot reach each other, so no partition gets a new \
             leader. Start them again; if they are lost for good, see `klog cluster recover`",
            "cluster",
        );
    }
    let Some(quorum) = cluster.survey.quorum() else { return };
    if let Some(found) = voters::finding(&cluster.survey, quorum) {
        findings.add((Warning, "voter-missing"), found.problem, found.hint, "cluster quorum");
    }
    let voters = quorum.voters.len();
    if voters % 2 == 0 {
        findings.add(
            (Warning, "even-voters"),
            format!("the quorum has an even number of voters: {voters}"),
            format!(
                "a majority must run, so {voters} voters survive no more losses than {}; add or \
                 remove one",
                voters.saturating_sub(1)
            ),
            "cluster quorum",
        );
    }
}

fn shared_config(cluster: &Cluster, key: &str, findings: &mut Findings) {
    let entries = cluster.broker_configs().filter_map(|(node, configs)| {
        Some((node, configs.iter().find(|config| config.name == key && !config.sensitive)?))
    });
    let entries: Vec<(i32, &ConfigEntry)> = entries.collect();
    let mut nodes: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (node, entry) in &entries {
        nodes.entry(entry.value.as_deref().unwrap_or("unset")).or_default().push(*node);
    }
    let set_in = |source| entries.iter().find(|(_, entry)| entry.source == source);
    let (advice, command) = match set_in(ConfigSource::DynamicBroker) {
        _ if nodes.len() < 2 => return,
        Some((node, _)) => (
            format!("node {node} has a value that was set at run time"),
            format!("cluster configs --node {node} --unset {key} --dry-run"),
        ),
        None => {
            // Defaults may differ between versions, and no operator can correct them.
            let Some((node, _)) = set_in(ConfigSource::StaticBroker) else { return };
            ("the nodes' files differ".to_owned(), format!("cluster configs --node {node}"))
        }
    };
    let values = nodes.iter().map(|(value, nodes)| format!("{value} on {}", ids(nodes)));
    let cause = format!("it is {}; {advice}", Vec::from_iter(values).join(", and "));
    findings.add(
        (Warning, "config-differs"),
        format!("{key} differs between nodes"),
        cause,
        &command,
    );
}

/// The largest and the smallest, if one is more than twice the other and `margin` apart.
fn extremes<K: Copy>(
    values: impl Iterator<Item = (K, i64)> + Clone,
    margin: i64,
) -> Option<[(K, i64); 2]> {
    let most = values.clone().max_by_key(|(_, value)| *value)?;
    let least = values.min_by_key(|(_, value)| *value)?;
    let excess = most.1.saturating_sub(least.1);
    (excess >= margin && excess > least.1).then_some([most, least])
}

fn leaders(cluster: &Cluster, findings: &mut Findings) {
    let none = BTreeMap::from_iter(cluster.survey.answering().map(|(id, _)| (id, 0)));
    let (mut actual, mut preferred) = (none.clone(), none);
    for partition in cluster.survey.topics.iter().flat_map(|topic| &topic.partitions) {
        let first = partition.replicas.first().copied();
        for (counts, node) in [(&mut actual, partition.leader), (&mut preferred, first)] {
            node.and_then(|node| counts.get_mut(&node)).into_iter().for_each(|count| *count += 1);
        }
    }
    let uneven = |counts: &BTreeMap<i32, i64>| {
        extremes(counts.iter().map(|(node, count)| (*node, *count)), UNEVEN_LEADERS)
    };
    let Some([(busy, most), (idle, least)]) = uneven(&actual) else { return };
    let (cause, command) = match uneven(&preferred) {
        None => ("leaders have not returned to their preferred replicas", "elect"),
        Some(_) => ("the preferred replicas are spread unevenly", "rebalance"),
    };
    findings.add(
        (Warning, "uneven-leaders"),
        format!("node {busy} leads {most} partitions, and node {idle} leads {least}"),
        cause,
        &format!("cluster {command} --dry-run"),
    );
}

fn shown(bytes: i64) -> String {
    size(u64::try_from(bytes).unwrap_or(0))
}

fn bytes(cluster: &Cluster, findings: &mut Findings) {
    let sizes = cluster.nodes.iter().filter_map(|node| Some((node.node, node.size_bytes?)));
    let Some([(full, most), (empty, least)]) = extremes(sizes, UNEVEN_BYTES) else { return };
    findings.add(
        (Warning, "uneven-disks"),
        format!("node {full} stores {}, and node {empty} stores {}", shown(most), shown(least)),
        "large replicas share a node, or a node joined after the topics were created",
        "cluster rebalance --dry-run",
    );
}

fn disks(cluster: &Cluster, findings: &mut Findings) {
    let used =
        |dir: &LogDir| dir.partitions.iter().fold(0, |sum, it| it.size_bytes.saturating_add(sum));
    for (node, told) in cluster.survey.answering() {
        let dirs = told.dirs.iter().flatten().filter(|dir| dir.error.is_none());
        for (dir, free) in dirs.clone().filter_map(|dir| Some((dir, last_bytes(dir)?))) {
            findings.add(
                (Warning, "disk-full"),
                format!("{} of node {node} has only {} free", dir.path, shown(free)),
                format!(
                    "replicas take {}; shorten the retention, move replicas or enlarge the disk",
                    shown(used(dir))
                ),
                "cluster disks",
            );
        }
        let sizes = dirs.map(|dir| (dir.path.as_str(), used(dir)));
        if let Some([(full, most), (empty, least)]) = extremes(sizes, UNEVEN_BYTES) {
            let (most, least) = (shown(most), shown(least));
            findings.add(
                (Warning, "uneven-disks"),
                format!("node {node} stores {most} in {full}, and {least} in {empty}"),
                "large replicas share a log directory; `klog cluster move --dir` moves them",
                "cluster disks",
            );
        }
    }
}

/// The free space of a disk that is nearly full.
fn last_bytes(dir: &LogDir) -> Option<i64> {
    let limit = FREE_BYTES.min(dir.total_bytes? / 100 * FREE_PERCENT);
    dir.usable_bytes.filter(|free| *free < limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn imbalance_needs_both_a_ratio_and_a_margin() {
        let uneven = |values: [i64; 3]| extremes((1..=3).zip(values), 10);
        assert_eq!(uneven([12, 0, 4]), Some([(1, 12), (2, 0)]));
        assert_eq!(uneven([9, 0, 4]), None);
        assert_eq!(uneven([200, 100, 150]), None);
    }

    #[test]
    fn disk_is_nearly_full_below_a_share_and_a_size() {
        let last = |free_gib: i64, total_gib: i64| {
            let (usable_bytes, total_bytes) = (Some(free_gib << 30), Some(total_gib << 30));
            let (path, partitions) = (String::new(), Vec::new());
            last_bytes(&LogDir {
                broker: 1,
                path,
                error: None,
                total_bytes,
                usable_bytes,
                partitions,
            })
        };
        assert_eq!([last(4, 100), last(6, 100), last(400, 10_000)], [Some(4 << 30), None, None]);
    }
}
