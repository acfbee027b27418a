//! Facts and findings as one JSON document, for a colleague or a bug report.

use klog_base::{is_secret, with_causes};
use klog_client::{
    ConfigEntry, ConfigResource, ConfigSource, LogDir, Reassignment, TopicDescription,
};
use klog_survey::lag::Group;
use klog_survey::probe::Probe;
use serde_json::{Map, Value, json};

use super::facts::{Cluster, Facts};
use super::finding::Finding;

/// The document has no secrets.
pub fn bundle(facts: &Facts, findings: &[Finding]) -> Value {
    let security = &facts.config.security;
    let advertised = facts.advertised.iter().map(|(node, it)| probe(Some(*node), it));
    json!({
        "klog_version": env!("CARGO_PKG_VERSION"),
        "timestamp": facts.now.0,
        "client": {
            "tls": security.tls.is_some(),
            "sasl_mechanism": security.mechanism(),
        },
        "findings": findings,
        "bootstrap": Value::from_iter(facts.bootstrap.iter().map(|it| probe(None, it))),
        "advertised": Value::from_iter(advertised),
        "cluster": facts.cluster.as_ref().map(cluster),
    })
}

fn probe(node: Option<i32>, probe: &Probe) -> Value {
    json!({
        "node": node,
        "address": probe.address,
        "cluster_id": probe.cluster_id(),
        "error": probe.cluster.as_ref().err().map(|error| with_causes(error)),
        "certificates": probe.chain,
    })
}

fn cluster(cluster: &Cluster) -> Value {
    let survey = &cluster.survey;
    let dirs = survey.answering().flat_map(|(_, told)| told.dirs.iter().flatten());
    let node_configs = cluster.broker_configs().map(|(id, it)| (id.to_string(), configs(it)));
    let quorum = survey.quorum().map(|quorum| {
        let voters = quorum.voters.iter().map(|it| {
            json!({"node": it.id, "end_offset": it.log_end_offset, "last_fetch": it.last_fetch})
        });
        let voters = Value::from_iter(voters);
        json!({"leader": quorum.leader, "epoch": quorum.leader_epoch, "voters": voters})
    });
    let moves = survey.moving.iter().map(|it| {
        let Reassignment { topic, partition, adding, removing, .. } = it;
        json!({"topic": topic, "partition": partition, "adding": adding, "removing": removing})
    });
    json!({
        "nodes": cluster.nodes,
        "node_configs": Map::from_iter(node_configs),
        "quorum": quorum,
        "disks": Value::from_iter(dirs.map(disk)),
        "topics": Value::from_iter(survey.topics.iter().map(|it| topic(cluster, it))),
        "moves": Value::from_iter(moves),
        "groups": Value::from_iter(cluster.groups.iter().map(group)),
        "acls": Value::from_iter(cluster.acls.iter().map(ToString::to_string)),
        "users": cluster.users,
    })
}

/// The configs that are set; secrets are null.
fn configs(configs: &[ConfigEntry]) -> Value {
    let set = configs.iter().filter(|it| it.source != ConfigSource::Default);
    Value::from_iter(set.map(|it| {
        let value = it.value.as_ref().filter(|value| !it.sensitive && !is_secret(&it.name, value));
        (it.name.clone(), json!(value))
    }))
}

fn disk(dir: &LogDir) -> Value {
    let replicas = dir.partitions.iter();
    let sizes = replicas.map(|it| (format!("{}-{}", it.topic, it.partition), it.size_bytes));
    json!({
        "node": dir.broker,
        "path": dir.path,
        "error": dir.error.as_ref().map(ToString::to_string),
        "free_bytes": dir.usable_bytes,
        "total_bytes": dir.total_bytes,
        "replica_bytes": Value::from_iter(sizes),
    })
}

fn topic(cluster: &Cluster, topic: &TopicDescription) -> Value {
    let (starts, ends) = (cluster.starts.of(&topic.name), cluster.ends.of(&topic.name));
    let partitions = topic.partitions.iter().map(|it| {
        json!({
            "partition": it.partition,
            "leader": it.leader,
            "replicas": it.replicas,
            "isr": it.isr,
            "start_offset": starts.value(it.partition),
            "end_offset": ends.value(it.partition),
        })
    });
    let own = cluster.configs.get(&ConfigResource::Topic(topic.name.to_string()));
    json!({
        "name": topic.name.as_str(),
        "configs": own.and_then(|own| own.as_deref().ok()).map(configs),
        "partitions": Value::from_iter(partitions),
    })
}

fn group(group: &Group) -> Value {
    let offsets =
        group.positions().map(|(topic, it)| (format!("{topic}-{}", it.partition), it.committed));
    json!({
        "group": group.listing.group,
        "state": group.listing.state.as_ref().map(ToString::to_string),
        "offsets": Value::from_iter(offsets),
    })
}
