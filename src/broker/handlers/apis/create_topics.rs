//! CreateTopics (key 19), v2 to v7. Creates or refuses each topic independently, but refuses all if
//! they have more than 10,000 partitions together. Naming a topic twice is an error. −1
//! partitions or replicas mean the broker's defaults, and are required with explicit assignments.
//! v5: the new topics' configs; v7: their ids. A client beyond its `controller_mutation_rate` gets
//! error 89 for a topic; before v6, it pauses afterwards.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::common::api_error::{ApiError, error_fields};
use super::common::config_entries::topic_entries;
use super::common::mutation_quota::MutationQuota;
use crate::authorization::{
    Access, Checked, Guarded, check_creation, keep_first, repeated, take_refused, unless_repeated,
};
use crate::table::{CREATE_ANY_TOPIC, CREATE_TOPIC, RESTORE_TOPIC, SEE_NEW_CONFIGS};
use klog_auth::CLUSTER_NAME;
use klog_base::{ErrorCode, HashSet, TopicId};
use klog_config::{RESTORE_FROM, TopicConfig};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{
    Command, ConfigScope, Image, MAX_NEW_PARTITIONS, NewTopic, Refused, check_new_topic,
    topic_defaults,
};
use klog_quorum::METADATA_TOPIC;
use klog_wire::create_topics::{
    CreatableTopic, CreatableTopicConfigs, CreatableTopicResult, CreateTopicsRequest,
    CreateTopicsResponse,
};

/// The first version whose client knows THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 6;

/// A valid topic with its new id.
type TopicSpec = (NewTopic, TopicId);

pub fn handle(call: Call<CreateTopicsRequest>) -> Reply<CreateTopicsResponse> {
    Reply::later(respond(call))
}

/// Creates topics for the client of another request, as if it had sent CreateTopics.
pub(super) async fn for_client(mut call: Call<CreateTopicsRequest>) -> CreateTopicsResponse {
    let access = Access::new::<CreateTopicsRequest>(&call.node, &call.origin, call.version);
    let refused = access.map(|access| take_forbidden(&mut call.request, &access));
    let mut response = respond(call).await;
    response.topics.extend(refused.into_iter().flatten());
    response
}

/// Whether the guard lets a client create a topic with this name.
pub fn may_create(access: &Access, name: &str) -> bool {
    access.permits(CREATE_ANY_TOPIC, CLUSTER_NAME) || access.permits(CREATE_TOPIC, name)
}

/// Creates the topics of a request whose rights are checked.
async fn respond(call: Call<CreateTopicsRequest>) -> CreateTopicsResponse {
    let Call { node, origin, request, version, quota, .. } = call;
    let quota = MutationQuota::new(quota.filter(|_| !request.validate_only), version, STRICT_FROM);
    let mut seen = HashSet::default();
    let duplicates = repeated(request.topics.iter().map(|topic| topic.name.clone()));
    let total = check_partition_total(&request.topics, node.config.num_partitions);
    let before = node.image();
    let defaults = topic_defaults(&node.config, &before);
    let topics = request.topics.iter().filter(|topic| seen.insert(topic.name.clone()));
    let checked: Vec<(&CreatableTopic, Result<TopicSpec, ApiError>)> = topics
        .map(|topic| {
            let spec = match duplicates.contains(&topic.name) {
                true => Err(ApiError::new(
                    ErrorCode::InvalidRequest,
                    "the request names this topic twice",
                )),
                false if before.topic(&topic.name).is_some() => {
                    let message = format!("topic '{}' already exists", topic.name);
                    total.clone().and(Err(ApiError::new(ErrorCode::TopicAlreadyExists, message)))
                }
                false => total.clone().and_then(|()| topic_spec(&node, &defaults, topic)),
            };
            let spec = spec.and_then(|spec| {
                quota.charge(partition_count(&spec))?;
                Ok(spec)
            });
            let id = match request.validate_only {
                true => TopicId::ZERO,
                false => TopicId(node.os.random_id()),
            };
            (topic, spec.map(|spec| (spec, id)))
        })
        .collect();
    let topics: Vec<TopicSpec> =
        checked.iter().filter_map(|(_, spec)| spec.as_ref().ok()).cloned().collect();
    // Another controller must not wait for this one to find the active controller.
    let is_misdirected = origin.is_for_controller && node.active_controller().is_none();
    let made = match is_misdirected {
        true => Err(ApiError::new(ErrorCode::NotController, "another controller may be active")),
        false => create(&node, topics, request.validate_only).await,
    };
    let mut made = made.map(Vec::into_iter);
    let image = node.image();
    let results = checked.into_iter().map(|(topic, spec)| {
        let outcome = spec.and_then(|(spec, id)| match &mut made {
            // The active controller has chosen the id, perhaps on another node.
            Ok(outcomes) => {
                outcomes.next().unwrap_or(Ok(id)).map(|id| (spec, id)).map_err(ApiError::from)
            }
            Err(failure) => Err(failure.clone()),
        });
        result(&node, &image, topic, &outcome)
    });
    CreateTopicsResponse { topics: results.collect(), ..Default::default() }
}

/// Creates all valid topics in one commit, and opens their partitions.
async fn create(
    node: &Arc<Node>,
    topics: Vec<TopicSpec>,
    validate_only: bool,
) -> Result<Vec<Result<TopicId, Refused>>, ApiError> {
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let command = Command::CreateTopics { topics, dirs: node.partitions.dir_loads() };
    if validate_only {
        return Ok(command.decide(&node.image())?.0.topics());
    }
    let outcomes = node.store.submit(command).await?.topics();
    node.apply_metadata().await;
    Ok(outcomes)
}

/// Refuses requests for too many partitions (Kafka's `validateTotalNumberOfPartitions`).
fn check_partition_total(topics: &[CreatableTopic], by_default: i32) -> Result<(), ApiError> {
    let wanted = |topic: &CreatableTopic| match (topic.assignments.len(), topic.num_partitions) {
        (0, -1) => i64::from(by_default),
        (0, given) => i64::from(given.max(0)),
        (assigned, _) => assigned as i64,
    };
    let all: i64 = topics.iter().map(wanted).sum();
    if all <= i64::from(MAX_NEW_PARTITIONS) {
        return Ok(());
    }
    let message = format!(
        "the request asks for {all} partitions, but the limit is {MAX_NEW_PARTITIONS}: split it into several requests"
    );
    Err(ApiError::new(ErrorCode::PolicyViolation, message))
}

fn topic_spec(
    node: &Node,
    defaults: &TopicConfig,
    topic: &CreatableTopic,
) -> Result<NewTopic, ApiError> {
    if &*topic.name == METADATA_TOPIC {
        return Err(ApiError::new(
            ErrorCode::InvalidRequest,
            "__cluster_metadata cannot be created: it is the cluster's metadata log",
        ));
    }
    let assigned = !topic.assignments.is_empty();
    if assigned && (topic.num_partitions != -1 || topic.replication_factor != -1) {
        let message =
            "with replica assignments, partition count and replication factor must both be -1";
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    let mut configs = BTreeMap::new();
    for config in &topic.configs {
        let Some(value) = &config.value else {
            let message = format!("{} has no value", config.name);
            return Err(ApiError::new(ErrorCode::InvalidConfig, message));
        };
        configs.insert(config.name.to_string(), value.to_string());
    }
    let source = configs.remove_entry(RESTORE_FROM);
    check_new_topic(&ConfigScope::Topic(topic.name.to_string()), defaults, &configs)?;
    configs.extend(source);
    Ok(NewTopic {
        name: topic.name.to_string(),
        partitions: match topic.num_partitions {
            -1 => node.config.num_partitions,
            given => given,
        },
        replication_factor: match topic.replication_factor {
            -1 => node.config.default_replication_factor,
            given => given,
        },
        assignments: topic
            .assignments
            .iter()
            .map(|given| (given.partition_index, given.broker_ids.clone()))
            .collect(),
        configs: configs.into_iter().collect(),
    })
}

fn partition_count(topic: &NewTopic) -> usize {
    match topic.assignments.len() {
        0 => usize::try_from(topic.partitions).unwrap_or(0),
        assigned => assigned,
    }
}

fn result(
    node: &Node,
    image: &Image,
    topic: &CreatableTopic,
    outcome: &Result<(NewTopic, TopicId), ApiError>,
) -> CreatableTopicResult {
    let (error_code, error_message) = error_fields(outcome);
    let name = topic.name.clone();
    let Ok((spec, topic_id)) = outcome else {
        return CreatableTopicResult { name, error_code, error_message, ..Default::default() };
    };
    let (num_partitions, replication_factor) = match spec.assignments.first() {
        Some((_, replicas)) => (spec.assignments.len() as i32, replicas.len() as i16),
        None => (spec.partitions, spec.replication_factor),
    };
    let overrides = spec.configs.iter().filter(|(key, _)| key != RESTORE_FROM).cloned().collect();
    let configs = topic_entries(&node.config, image, &overrides);
    let configs = configs.into_iter().map(|entry| CreatableTopicConfigs {
        name: entry.name,
        value: entry.value.map(Into::into),
        config_source: entry.source as i8,
        ..Default::default()
    });
    CreatableTopicResult {
        name,
        topic_id: *topic_id,
        error_code,
        error_message,
        num_partitions,
        replication_factor,
        configs: Some(configs.collect()),
        ..Default::default()
    }
}

/// Takes the topics that the client may not create out of a request, and returns their results.
fn take_forbidden(request: &mut CreateTopicsRequest, access: &Access) -> Vec<CreatableTopicResult> {
    let repeated = repeated(request.topics.iter().map(|topic| topic.name.clone()));
    let mut refused = take_refused(&mut request.topics, |topic| {
        let pass = check_creation(access, &topic.name)
            .map_err(|code| unless_repeated(repeated.contains(&topic.name), code))?;
        match topic.configs.iter().any(|it| it.name == RESTORE_FROM) {
            true => access.check(RESTORE_TOPIC, CLUSTER_NAME),
            false => Ok(pass),
        }
    });
    keep_first(&mut refused, |topic| topic.name.clone());
    let refusal = |(topic, error_code): (CreatableTopic, i16)| CreatableTopicResult {
        name: topic.name,
        error_code,
        error_message: Some(match error_code == CREATE_TOPIC.error().to_wire() {
            true => "Authorization failed.".into(),
            false if error_code == RESTORE_TOPIC.error().to_wire() => {
                "a restore needs permission to alter the cluster".into()
            }
            false => "the request names this topic twice".into(),
        }),
        ..Default::default()
    };
    refused.into_iter().map(refusal).collect()
}

impl Guarded for CreateTopicsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreateTopicsResponse> {
        let (refused, access) = (take_forbidden(self, access), access.clone());
        Checked::partly(move |response: &mut CreateTopicsResponse| {
            let created = response.topics.iter_mut().filter(|topic| topic.error_code == 0);
            created.for_each(|topic| hide_configs(topic, &access));
            response.topics.extend(refused);
        })
    }
}

/// Removes what only clients with the right to describe the configs may see.
fn hide_configs(topic: &mut CreatableTopicResult, access: &Access) {
    if !access.permits(SEE_NEW_CONFIGS, &topic.name) {
        topic.topic_config_error_code = SEE_NEW_CONFIGS.error().to_wire();
        (topic.num_partitions, topic.replication_factor) = (-1, -1);
        topic.configs = Some(Vec::new());
    }
}
