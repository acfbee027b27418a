//! APIs that create and delete topics.

use std::collections::HashSet;
use std::hash::Hash;

use super::rights::{
    CREATE_ANY_TOPIC, CREATE_PARTITIONS, CREATE_TOPIC, DELETE_ANY_TOPIC, DELETE_TOPIC,
    SEE_DELETED_TOPIC, SEE_NEW_CONFIGS,
};
use super::{Access, Checked, Guarded, Pass, repeated, take_refused, unless_repeated};
use crate::auth::CLUSTER_NAME;
use crate::base::ErrorCode;
use crate::broker::handlers::delete_topics::take_topics;
use crate::wire::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic,
    CreatePartitionsTopicResult,
};
use crate::wire::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use crate::wire::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

impl Guarded for CreateTopicsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreateTopicsResponse> {
        let mut refused = Vec::new();
        if !access.permits(CREATE_ANY_TOPIC, CLUSTER_NAME) {
            let repeated = repeated(self.topics.iter().map(|topic| topic.name.clone()));
            refused = take_refused(&mut self.topics, |topic| {
                let checked = access.check(CREATE_TOPIC, &topic.name);
                checked.map_err(|code| unless_repeated(repeated.contains(&topic.name), code))
            });
            keep_first(&mut refused, |topic| topic.name.clone());
        }
        let access = access.clone();
        let refusal = |(topic, error_code): (CreatableTopic, i16)| CreatableTopicResult {
            name: topic.name,
            error_code,
            error_message: Some(match error_code == CREATE_TOPIC.error().to_wire() {
                true => "Authorization failed.".into(),
                false => "the request names this topic twice".into(),
            }),
            ..Default::default()
        };
        Checked::partly(move |response: &mut CreateTopicsResponse| {
            let created = response.topics.iter_mut().filter(|topic| topic.error_code == 0);
            created.for_each(|topic| hide_configs(topic, &access));
            response.topics.extend(refused.into_iter().map(refusal));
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

impl Guarded for DeleteTopicsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteTopicsResponse> {
        if !access.node.config.delete_topics || access.permits(DELETE_ANY_TOPIC, CLUSTER_NAME) {
            return Checked::Allowed;
        }
        let mut topics = take_topics(self);
        let key = |topic: &DeleteTopicState| (topic.name.clone(), topic.topic_id);
        let repeated = repeated(topics.iter().map(key));
        let mut refused = take_refused(&mut topics, |topic| {
            let checked = check_deletion(access, topic);
            checked.map_err(|code| unless_repeated(repeated.contains(&key(topic)), code))
        });
        keep_first(&mut refused, key);
        self.topics = topics;
        let refusal = |(topic, error_code): (DeleteTopicState, i16)| {
            let name = access.topic_name(topic.topic_id);
            let name = name.filter(|name| access.permits(SEE_DELETED_TOPIC, name));
            DeletableTopicResult {
                name: topic.name.or(name.map(Into::into)),
                topic_id: topic.topic_id,
                error_code,
                ..Default::default()
            }
        };
        let refused: Vec<DeletableTopicResult> = refused.into_iter().map(refusal).collect();
        Checked::partly(move |response: &mut DeleteTopicsResponse| {
            response.responses.extend(refused);
        })
    }
}

/// Only a client that may describe a topic learns that it does not exist.
fn check_deletion(access: &Access, topic: &DeleteTopicState) -> Result<Pass, ErrorCode> {
    match (topic.name.as_deref(), topic.topic_id.is_zero()) {
        (Some(_), false) | (None, true) => Err(ErrorCode::InvalidRequest),
        (None, false) => access.check_topic(DELETE_TOPIC, true, "", topic.topic_id),
        (Some(name), true)
            if access.image.topic(name).is_none() && access.permits(SEE_DELETED_TOPIC, name) =>
        {
            Err(ErrorCode::UnknownTopicOrPartition)
        }
        (Some(name), true) => access.check(DELETE_TOPIC, name),
    }
}

/// A repeated topic has one result.
fn keep_first<T, K: Eq + Hash>(refused: &mut Vec<(T, i16)>, key: impl Fn(&T) -> K) {
    let mut seen = HashSet::new();
    refused.retain(|(topic, _)| seen.insert(key(topic)));
}

impl Guarded for CreatePartitionsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreatePartitionsResponse> {
        let repeated = repeated(self.topics.iter().map(|topic| topic.name.clone()));
        let mut refused = take_refused(&mut self.topics, |topic| {
            let checked = access.check(CREATE_PARTITIONS, &topic.name);
            checked.map_err(|code| unless_repeated(repeated.contains(&topic.name), code))
        });
        keep_first(&mut refused, |topic| topic.name.clone());
        if refused.is_empty() {
            return Checked::Allowed;
        }
        let refusal = |(topic, error_code): (CreatePartitionsTopic, i16)| {
            CreatePartitionsTopicResult { name: topic.name, error_code, ..Default::default() }
        };
        Checked::partly(move |response: &mut CreatePartitionsResponse| {
            response.results.extend(refused.into_iter().map(refusal));
        })
    }
}
