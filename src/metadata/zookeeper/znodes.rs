//! The znodes of Kafka 3, from klog's metadata.

use std::collections::BTreeMap;

use serde_json::json;

use klog_base::TopicName;
use klog_image::records::nodes::{BrokerEndpoint, RegisterBrokerRecord};
use klog_image::records::topics::PartitionRecord;
use klog_image::{ConfigResource, Image, Topic};

/// The names of the security protocols, by their numbers in the metadata.
const PROTOCOLS: [&str; 4] = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];

pub(crate) fn broker(broker: &RegisterBrokerRecord, now_ms: i64) -> String {
    let protocol = |at: &BrokerEndpoint| {
        let known = usize::try_from(at.security_protocol).ok().and_then(|code| PROTOCOLS.get(code));
        *known.unwrap_or(&PROTOCOLS[0])
    };
    let endpoints: Vec<String> = broker
        .end_points
        .iter()
        .map(|at| format!("{}://{}:{}", at.name, at.host, at.port))
        .collect();
    let protocols: BTreeMap<&str, &str> =
        broker.end_points.iter().map(|at| (&*at.name, protocol(at))).collect();
    // Old tools read only this address.
    let plain = broker.end_points.iter().find(|at| protocol(at) == PROTOCOLS[0]);
    let mut text = json!({
        "version": 5,
        "host": plain.map(|at| at.host.to_string()),
        "port": plain.map_or(-1, |at| i32::from(at.port)),
        "jmx_port": -1,
        "endpoints": endpoints,
        "listener_security_protocol_map": protocols,
        "features": {},
        "timestamp": now_ms.to_string(),
    });
    if let Some(rack) = broker.rack.as_ref().filter(|rack| !rack.is_empty()) {
        text["rack"] = json!(rack.to_string());
    }
    text.to_string()
}

pub(crate) fn controller(id: i32, now_ms: i64) -> String {
    json!({
        "version": 2,
        "brokerid": id,
        "timestamp": now_ms.to_string(),
        "kraftControllerEpoch": -1,
    })
    .to_string()
}

pub(crate) fn topic(topic: &Topic) -> String {
    type Replicas<'a> = BTreeMap<String, &'a Vec<i32>>;
    let replicas = |of: for<'a> fn(&'a PartitionRecord) -> &'a Vec<i32>| -> Replicas<'_> {
        let partitions = topic.partitions.iter();
        partitions.map(|it| (it.partition_id.to_string(), of(it))).collect()
    };
    let moved = |of| -> Replicas<'_> {
        replicas(of).into_iter().filter(|(_, replicas)| !replicas.is_empty()).collect()
    };
    json!({
        "version": 3,
        "topic_id": topic.id.to_string(),
        "partitions": replicas(|it| &it.replicas),
        "adding_replicas": moved(|it| &it.adding_replicas),
        "removing_replicas": moved(|it| &it.removing_replicas),
    })
    .to_string()
}

pub(crate) fn state(partition: &PartitionRecord, controller_epoch: i32) -> String {
    json!({
        "version": 1,
        "controller_epoch": controller_epoch,
        "leader": partition.leader,
        "leader_epoch": partition.leader_epoch,
        "isr": partition.isr,
    })
    .to_string()
}

pub(crate) fn topic_configs(image: &Image, topic: &TopicName) -> String {
    let configs = image.configs(&ConfigResource::topic(topic.as_str()));
    json!({ "version": 1, "config": configs.cloned().unwrap_or_default() }).to_string()
}

pub(crate) fn cluster_id(id: &str) -> String {
    json!({"version": "1", "id": id}).to_string()
}
