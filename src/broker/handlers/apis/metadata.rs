//! Metadata (key 3), v0 to v13. Brokers, topics and partitions. An unknown topic is created if the
//! broker allows it, and from v4 on the client.
//!
//! - v0: no topics mean all; from v1 on, null does
//! - v10: topic ids
//! - v12: topics by id
//! - v13: a top-level error

use std::sync::Arc;

use bytestring::ByteString;

use super::common::mutation_quota::MutationQuota;
use crate::authorization::{
    Access, CLUSTER_OPERATIONS, Checked, Guarded, Pass, TOPIC_OPERATIONS, take_refused,
};
use crate::table::{AUTO_CREATE, AUTO_CREATE_ANY, SEE_TOPIC};
use klog_auth::{CLUSTER_NAME, ResourceType};
use klog_base::{ErrorCode, HashMap, HashSet, TopicName, with_causes};
use klog_connections::Reply;
use klog_connections::endpoints::endpoint;
use klog_dispatch::{Call, Node};
use klog_image::records::topics::PartitionRecord;
use klog_image::{Image, Topic, is_replica_offline};
use klog_net::ListenerName;
use klog_partition::Slot;
use klog_wire::metadata::{
    MetadataRequest, MetadataRequestTopic, MetadataResponse, MetadataResponseBroker,
    MetadataResponsePartition, MetadataResponseTopic,
};

/// The most topics that one request creates.
const MAX_CREATED: usize = 1000;

/// The options of a request, apart from its topics.
struct ResponseOptions {
    version: i16,
    listener: ListenerName,
    operations: bool,
}

pub fn handle(call: Call<MetadataRequest>) -> Reply<MetadataResponse> {
    let Call { node, origin, version, mut request, quota, checked_image, .. } = call;
    if version == 0 && request.topics.as_ref().is_some_and(Vec::is_empty) {
        request.topics = None;
    }
    if let Some(refused) = refuse_malformed(version, &request) {
        return Reply::ready(refused);
    }
    if let Some(topics) = request.topics.as_mut().filter(|topics| topics.len() > 1) {
        let mut seen = HashSet::with_capacity_and_hasher(topics.len(), Default::default());
        topics.retain(|topic| seen.insert((topic.topic_id, topic.name.clone())));
    }
    let operations = request.include_topic_authorized_operations;
    let options = ResponseOptions { version, listener: origin.listener, operations };
    // The client has the right to create only the topics that were missing at the check.
    let image = checked_image.unwrap_or_else(|| node.image());
    let topics_to_create = topics_to_create(&node, &image, version, &request);
    if topics_to_create.is_empty() {
        return Reply::ready(respond(&node, &options, &request, &HashMap::default()));
    }
    Reply::later(async move {
        let quota = MutationQuota::new(quota, version, 0);
        let partitions = usize::try_from(node.config.num_partitions).unwrap_or(1);
        let mut failures = HashMap::default();
        // The client asks again for the topics that are still unknown.
        for name in topics_to_create.into_iter().take(MAX_CREATED) {
            if quota.charge(partitions).is_err() {
                break;
            }
            if let Err(error) = node.create_topic(node.auto_created_topic(&name)).await {
                if let Some(suppressed) = node.server.log_limiter.allow() {
                    let error = with_causes(&error);
                    tracing::warn!(topic = &*name, %error, suppressed, "cannot create a topic automatically");
                }
                failures.insert(name, error.code());
            }
        }
        respond(&node, &options, &request, &failures)
    })
}

/// The response to a request that names a topic in a way that its version does not have.
pub(crate) fn refuse_malformed(
    version: i16,
    request: &MetadataRequest,
) -> Option<MetadataResponse> {
    let is_bad = |topic: &MetadataRequestTopic| match version {
        ..=11 => topic.name.is_none() || !topic.topic_id.is_zero(),
        _ => topic.name.is_none() && topic.topic_id.is_zero(),
    };
    let topics = request.topics.as_ref().filter(|topics| topics.iter().any(is_bad))?;
    let refused = |topic: &MetadataRequestTopic| MetadataResponseTopic {
        error_code: ErrorCode::InvalidRequest.to_wire(),
        name: Some(topic.name.clone().unwrap_or_default()),
        topic_id: topic.topic_id,
        ..Default::default()
    };
    let topics = topics.iter().map(refused).collect();
    Some(MetadataResponse { topics, ..Default::default() })
}

/// The unknown topics that may be created.
fn topics_to_create(
    node: &Node,
    image: &Image,
    version: i16,
    request: &MetadataRequest,
) -> Vec<ByteString> {
    if !node.config.auto_create_topics || (version >= 4 && !request.allow_auto_topic_creation) {
        return Vec::new();
    }
    let holds_state =
        |name: &TopicName| name.holds_state() || name.as_str() == node.config.registry_topic;
    let is_reserved =
        |name: &TopicName| name.is_internal() || holds_state(name) && node.is_in_trash(name);
    let by_name = request.topics.iter().flatten().filter(|topic| topic.topic_id.is_zero());
    by_name
        .filter_map(|topic| topic.name.clone())
        .filter(|name| TopicName::new(name).is_ok_and(|name| !is_reserved(&name)))
        .filter(|name| image.topic(name).is_none())
        .collect()
}

fn respond(
    node: &Arc<Node>,
    options: &ResponseOptions,
    request: &MetadataRequest,
    failures: &HashMap<ByteString, ErrorCode>,
) -> MetadataResponse {
    let image = node.image();
    let brokers = brokers(&image, &options.listener, node.config.node_id);
    let reachable: Vec<i32> = brokers.iter().map(|broker| broker.node_id).collect();
    let describe = |topic: &Arc<Topic>| describe(node, topic, options, &reachable);
    let topics = match &request.topics {
        None => image.topics().map(describe).collect(),
        Some(wanted) => wanted
            .iter()
            .map(|wanted| requested_topic(&image, wanted, failures, describe))
            .collect(),
    };
    MetadataResponse {
        brokers,
        cluster_id: Some(node.cluster_id.as_str().into()),
        // Clients reach no controller of a cluster. Brokers forward the requests for it.
        controller_id: node.config.node_id,
        topics,
        cluster_authorized_operations: if request.include_cluster_authorized_operations {
            CLUSTER_OPERATIONS
        } else {
            i32::MIN
        },
        ..Default::default()
    }
}

/// The brokers that clients of this listener can reach. If the controllers have fenced all of them, as
/// after a cut network, this one remains: librdkafka never recovers from an empty list.
fn brokers(image: &Image, listener: &ListenerName, own_id: i32) -> Vec<MetadataResponseBroker> {
    let are_all_fenced = image.brokers().all(|broker| broker.fenced);
    let live = image
        .brokers()
        .filter(|broker| !broker.fenced || (are_all_fenced && broker.broker_id == own_id));
    let with_address =
        live.filter_map(|broker| endpoint(broker, listener).map(|address| (broker, address)));
    with_address
        .map(|(broker, address)| MetadataResponseBroker {
            node_id: broker.broker_id,
            host: address.host.clone(),
            port: i32::from(address.port),
            rack: broker.rack.clone(),
            ..Default::default()
        })
        .collect()
}

fn requested_topic(
    image: &Image,
    wanted: &MetadataRequestTopic,
    failures: &HashMap<ByteString, ErrorCode>,
    describe: impl Fn(&Arc<Topic>) -> MetadataResponseTopic,
) -> MetadataResponseTopic {
    if !wanted.topic_id.is_zero() {
        return match image.topic_by_id(wanted.topic_id) {
            Some(topic) => describe(topic),
            None => MetadataResponseTopic {
                error_code: ErrorCode::UnknownTopicId.to_wire(),
                name: None,
                topic_id: wanted.topic_id,
                ..Default::default()
            },
        };
    }
    let name = wanted.name.clone().unwrap_or_default();
    let failure = failures.get(&name).copied();
    let code = match (TopicName::new(&name), image.topic(&name)) {
        (_, Some(topic)) => return describe(topic),
        (Err(_), None) => ErrorCode::InvalidTopicException,
        (Ok(_), None) => failure.unwrap_or(ErrorCode::UnknownTopicOrPartition),
    };
    MetadataResponseTopic { error_code: code.to_wire(), name: Some(name), ..Default::default() }
}

fn describe(
    node: &Node,
    topic: &Topic,
    options: &ResponseOptions,
    reachable: &[i32],
) -> MetadataResponseTopic {
    let offline = offline_replicas(node, topic);
    let without_leader = |partition: &PartitionRecord| {
        let runs = node.image().broker(partition.leader).is_some_and(|broker| !broker.fenced);
        match runs && options.version >= 6 {
            true => ErrorCode::ListenerNotFound,
            false => ErrorCode::LeaderNotAvailable,
        }
    };
    let partitions = topic.partitions.iter().map(|partition| {
        let has_leader = reachable.contains(&partition.leader);
        // Version 0 lists only the replicas that run, and marks the gaps.
        let listed = |ids: &[i32]| {
            ids.iter().copied().filter(|id| options.version > 0 || reachable.contains(id)).collect()
        };
        let replica_nodes: Vec<i32> = listed(&partition.replicas);
        let code = match has_leader {
            true if replica_nodes.len() < partition.replicas.len() => {
                ErrorCode::ReplicaNotAvailable
            }
            true => ErrorCode::None,
            false => without_leader(partition),
        };
        MetadataResponsePartition {
            error_code: code.to_wire(),
            partition_index: partition.partition_id,
            leader_id: if has_leader { partition.leader } else { -1 },
            leader_epoch: partition.leader_epoch,
            replica_nodes,
            isr_nodes: listed(&partition.isr),
            offline_replicas: offline(partition),
            ..Default::default()
        }
    });
    MetadataResponseTopic {
        name: Some(topic.name.as_str().into()),
        topic_id: topic.id,
        is_internal: topic.name.is_internal(),
        partitions: partitions.collect(),
        topic_authorized_operations: if options.operations { TOPIC_OPERATIONS } else { i32::MIN },
        ..Default::default()
    }
}

/// Returns a function that lists the offline replicas of a partition.
pub fn offline_replicas(node: &Node, topic: &Topic) -> impl Fn(&PartitionRecord) -> Vec<i32> {
    let (logs, image) = (node.partitions.topic_by_id(topic.id), node.image());
    let own = node.config.node_id;
    move |partition| {
        let at = usize::try_from(partition.partition_id).unwrap_or(usize::MAX);
        let slot = logs.as_ref().and_then(|logs| logs.slots.get(at));
        let is_own_offline = match slot {
            Some(Slot::Online(served)) => served.is_damaged(),
            Some(Slot::Offline(_)) => true,
            Some(Slot::Remote) | None => false,
        };
        let is_offline = |id: &i32| match *id == own {
            true => is_own_offline,
            false => is_replica_offline(&image, partition, *id),
        };
        partition.replicas.iter().copied().filter(is_offline).collect()
    }
}

/// The value of `authorized_operations` that says nothing.
const UNSET: i32 = i32::MIN;

impl Guarded for MetadataRequest {
    fn authorize(&mut self, access: &Access) -> Checked<MetadataResponse> {
        if let Some(response) = refuse_malformed(access.version, self) {
            return Checked::Refused(response);
        }
        let is_for_all = match &self.topics {
            None => true,
            Some(topics) => access.version == 0 && topics.is_empty(),
        };
        let by_client = access.version < 4 || self.allow_auto_topic_creation;
        let may_create = by_client && access.node.config.auto_create_topics;
        let refused = match &mut self.topics {
            Some(topics) if !is_for_all => {
                take_refused(topics, |topic| check_topic(access, topic, may_create))
            }
            _ => Vec::new(),
        };
        // In version 0, no topics would mean all.
        let is_refused =
            access.version == 0 && !is_for_all && self.topics.as_ref().is_some_and(Vec::is_empty);
        let (access, of_topics) = (access.clone(), self.include_topic_authorized_operations);
        Checked::partly(move |response: &mut MetadataResponse| {
            if is_refused {
                response.topics.clear();
            }
            if is_for_all {
                let is_seen =
                    |topic: &MetadataResponseTopic| access.permits(SEE_TOPIC, name(&topic.name));
                response.topics.retain(is_seen);
            }
            if of_topics {
                for topic in &mut response.topics {
                    let operations = access.operations(ResourceType::Topic, name(&topic.name));
                    topic.topic_authorized_operations = operations;
                }
            }
            if response.cluster_authorized_operations != UNSET {
                response.cluster_authorized_operations =
                    access.cluster_operations(crate::table::SEE_CLUSTER);
            }
            response.topics.extend(refused.into_iter().map(refusal));
        })
    }
}

fn name(name: &Option<ByteString>) -> &str {
    name.as_deref().unwrap_or_default()
}

/// The name of an entry with an id does not count.
fn check_topic(
    access: &Access,
    topic: &MetadataRequestTopic,
    may_create: bool,
) -> Result<Pass, ErrorCode> {
    let (by_id, name) = (!topic.topic_id.is_zero(), name(&topic.name));
    let pass = access.check_topic(SEE_TOPIC, by_id, name, topic.topic_id)?;
    let would_create = may_create && !by_id && access.image.topic(name).is_none();
    match would_create && !access.permits(AUTO_CREATE_ANY, CLUSTER_NAME) {
        true => access.check(AUTO_CREATE, name),
        false => Ok(pass),
    }
}

fn refusal((topic, error_code): (MetadataRequestTopic, i16)) -> MetadataResponseTopic {
    MetadataResponseTopic {
        error_code,
        name: topic.name.filter(|_| topic.topic_id.is_zero()),
        topic_id: topic.topic_id,
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_image::MetadataRecord;
    use klog_image::records::nodes::{BrokerEndpoint, RegisterBrokerRecord};

    /// The ids that broker 2 of three lists, if these are fenced.
    fn listed(fenced: &[i32]) -> Vec<i32> {
        let mut image = Image::default();
        for broker_id in 1..=3 {
            let endpoint = BrokerEndpoint { name: "PLAINTEXT".into(), ..Default::default() };
            let record = RegisterBrokerRecord {
                broker_id,
                end_points: vec![endpoint],
                fenced: fenced.contains(&broker_id),
                ..Default::default()
            };
            image.replay(&MetadataRecord::RegisterBroker(record)).expect("a new broker");
        }
        let brokers = brokers(&image, &ListenerName::new("PLAINTEXT"), 2);
        brokers.iter().map(|broker| broker.node_id).collect()
    }

    #[test]
    fn clients_learn_at_least_the_broker_that_answers() {
        assert_eq!(listed(&[2]), [1, 3]);
        assert_eq!(listed(&[1, 2, 3]), [2]);
    }
}
