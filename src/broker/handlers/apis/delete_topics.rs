//! DeleteTopics (key 20), v1 to v6. Deletes or refuses each topic independently. An unknown name is
//! error 3. With `delete.topic.enable=false`: error 73, before v3 error 42. v6: topic ids; an
//! unknown id is error 100. A client beyond its `controller_mutation_rate` gets error 89 for a topic;
//! before v5, it pauses afterwards.

use std::sync::Arc;

use super::common::api_error::{ApiError, error_fields};
use super::common::mutation_quota::MutationQuota;
use crate::authorization::{
    Access, Checked, Guarded, Pass, keep_first, repeated, take_refused, unless_repeated,
};
use crate::table::{DELETE_ANY_TOPIC, DELETE_TOPIC, SEE_DELETED_TOPIC};
use klog_auth::CLUSTER_NAME;
use klog_base::{ErrorCode, HashSet, TopicId};
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{Command, Image, Refused, Topic, TrashTime};
use klog_wire::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

/// The first version whose client knows THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 5;

/// Takes the topics out of a request of any version.
pub(crate) fn take_topics(request: &mut DeleteTopicsRequest) -> Vec<DeleteTopicState> {
    let by_name = |name| DeleteTopicState { name: Some(name), ..Default::default() };
    request.topic_names.drain(..).map(by_name).chain(request.topics.drain(..)).collect()
}

pub fn handle(call: Call<DeleteTopicsRequest>) -> Reply<DeleteTopicsResponse> {
    let Call { node, version, mut request, quota, .. } = call;
    let quota = MutationQuota::new(quota, version, STRICT_FROM);
    Reply::later(async move {
        let mut wanted = take_topics(&mut request);
        let key = |topic: &DeleteTopicState| (topic.name.clone(), topic.topic_id);
        let (twice, mut seen) = (repeated(wanted.iter().map(key)), HashSet::default());
        wanted.retain(|topic| seen.insert(key(topic)));
        let image = node.image();
        let find = |topic: &DeleteTopicState| match node.config.delete_topics {
            true if twice.contains(&key(topic)) => Err(named_twice()),
            true => find(&image, topic),
            false => Err(disabled(version)),
        };
        let found: Vec<_> = wanted.iter().map(find).collect();
        let duplicates = repeated(found.iter().flatten().map(|topic| topic.id));
        let checked: Vec<Result<Arc<Topic>, ApiError>> = found
            .into_iter()
            .map(|topic| match topic {
                Ok(topic) if duplicates.contains(&topic.id) => Err(named_twice()),
                found => found.and_then(|topic| {
                    quota.charge(topic.partitions.len())?;
                    Ok(topic)
                }),
            })
            .collect();
        let mut deleted = delete(&node, &checked).await.map(Vec::into_iter);
        let responses = wanted.into_iter().zip(checked).map(|(state, topic)| {
            let outcome = match (&topic, &mut deleted) {
                (Err(failure), _) => Err(failure.clone()),
                (Ok(_), Err(failure)) => Err(failure.clone()),
                (Ok(topic), Ok(outcomes)) => {
                    outcomes.next().unwrap_or(Ok(topic.id)).map(drop).map_err(ApiError::from)
                }
            };
            result(state, topic.ok().as_deref(), &outcome)
        });
        DeleteTopicsResponse { responses: responses.collect(), ..Default::default() }
    })
}

/// Deletes all existing topics in one commit.
async fn delete(
    node: &Arc<Node>,
    topics: &[Result<Arc<Topic>, ApiError>],
) -> Result<Vec<Result<TopicId, Refused>>, ApiError> {
    let ids: Vec<TopicId> = topics.iter().flatten().map(|topic| topic.id).collect();
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let trash = TrashTime::of(&node.config, &node.image(), node.now());
    let outcomes = node.store.submit(Command::DeleteTopics { ids, trash }).await?.topics();
    node.apply_metadata().await;
    node.groups.remove_offsets_of_deleted_topics().await;
    Ok(outcomes)
}

fn named_twice() -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, "the request names this topic twice")
}

fn disabled(version: i16) -> ApiError {
    let code =
        if version < 3 { ErrorCode::InvalidRequest } else { ErrorCode::TopicDeletionDisabled };
    ApiError::new(code, "topics cannot be deleted: delete.topic.enable is false")
}

fn find(image: &Image, state: &DeleteTopicState) -> Result<Arc<Topic>, ApiError> {
    let (topic, unknown) = match &state.name {
        name if name.is_some() != state.topic_id.is_zero() => {
            let message = "name a topic either by name or by id";
            return Err(ApiError::new(ErrorCode::InvalidRequest, message));
        }
        Some(name) => (image.topic(name), ErrorCode::UnknownTopicOrPartition),
        None => (image.topic_by_id(state.topic_id), ErrorCode::UnknownTopicId),
    };
    topic.cloned().ok_or_else(|| ApiError::new(unknown, "the topic does not exist"))
}

fn result(
    state: DeleteTopicState,
    topic: Option<&Topic>,
    outcome: &Result<(), ApiError>,
) -> DeletableTopicResult {
    let (error_code, error_message) = error_fields(outcome);
    DeletableTopicResult {
        name: state.name.or_else(|| topic.map(|topic| topic.name.as_str().into())),
        topic_id: topic.map_or(state.topic_id, |topic| topic.id),
        error_code,
        error_message,
        ..Default::default()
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
