//! The commands that a broker sends to the active controller itself.

use std::sync::Arc;
use std::time::Duration;

use super::controller_link::{ControllerError, ControllerLink};
use crate::SubmitError;
use crate::published::Published;
use klog_base::{ErrorCode, TopicId};
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command, Image, NewTopic, Refused};
use klog_wire::allocate_producer_ids::AllocateProducerIdsRequest;
use klog_wire::create_topics::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig, CreatableTopicResult,
    CreateTopicsRequest,
};

const TIMEOUT: Duration = Duration::from_secs(30);

pub(crate) async fn submit(
    controller: Arc<ControllerLink>,
    published: Arc<Published>,
    command: Command,
) -> Result<Answer, SubmitError> {
    match command {
        Command::CreateTopics { topics, .. } => create(&controller, &published, &topics).await,
        Command::AllocateProducerIds { broker_id, broker_epoch, .. } => {
            let request =
                AllocateProducerIdsRequest { broker_id, broker_epoch, ..Default::default() };
            let response = controller.call(&request, TIMEOUT).await?;
            check(response.error_code, None)?;
            let first = response.producer_id_start;
            Ok(Answer::ProducerIds(first..first.saturating_add(response.producer_id_len.into())))
        }
        Command::Cluster(ClusterCommand::RegisterController(request)) => {
            let response = controller.call(&request, TIMEOUT).await?;
            check(response.error_code, response.error_message.as_deref())?;
            Ok(Answer::Cluster(ClusterAnswer::Done))
        }
        Command::Cluster(ClusterCommand::AssignDirs(request)) => {
            let response = controller.call(&request, TIMEOUT).await?;
            check(response.error_code, None)?;
            Ok(Answer::Cluster(ClusterAnswer::Dirs(response)))
        }
        Command::DeleteTopics { .. }
        | Command::Trash(_)
        | Command::ForgetTiered(_)
        | Command::SetBucketId(_)
        | Command::CreatePartitions { .. }
        | Command::AlterConfigs { .. }
        | Command::UpdateFeatures { .. }
        | Command::Acls(_)
        | Command::Cluster(_) => {
            let message = "this node is not a controller".to_owned();
            Err(Refused { code: ErrorCode::NotController, message }.into())
        }
    }
}

/// Creates topics. Returns once the image contains them.
async fn create(
    controller: &ControllerLink,
    published: &Published,
    topics: &[(NewTopic, TopicId)],
) -> Result<Answer, SubmitError> {
    let request = CreateTopicsRequest {
        topics: topics.iter().map(|(topic, _)| creatable(topic)).collect(),
        timeout_ms: TIMEOUT.as_millis() as i32,
        ..Default::default()
    };
    let response = controller.call(&request, TIMEOUT).await?;
    let outcome = |(topic, _): &(NewTopic, TopicId)| {
        let found = response.topics.iter().find(|result| *result.name == *topic.name);
        let unnamed = CreatableTopicResult {
            error_code: ErrorCode::UnknownServerError.to_wire(),
            ..Default::default()
        };
        let result = found.unwrap_or(&unnamed);
        check(result.error_code, result.error_message.as_deref()).map(|()| result.topic_id)
    };
    let outcomes: Vec<Result<TopicId, Refused>> = topics.iter().map(outcome).collect();
    let created: Vec<TopicId> = outcomes.iter().flatten().copied().collect();
    published.wait_for(|image| created.iter().all(|id| image.topic_by_id(*id).is_some())).await;
    Ok(Answer::Topics(outcomes))
}

fn creatable(topic: &NewTopic) -> CreatableTopic {
    let is_assigned = !topic.assignments.is_empty();
    let assignment = |(partition, replicas): &(i32, Vec<i32>)| CreatableReplicaAssignment {
        partition_index: *partition,
        broker_ids: replicas.clone(),
        ..Default::default()
    };
    let config = |(name, value): &(String, String)| CreatableTopicConfig {
        name: name.as_str().into(),
        value: Some(value.as_str().into()),
        ..Default::default()
    };
    CreatableTopic {
        name: topic.name.as_str().into(),
        num_partitions: if is_assigned { -1 } else { topic.partitions },
        replication_factor: if is_assigned { -1 } else { topic.replication_factor },
        assignments: topic.assignments.iter().map(assignment).collect(),
        configs: topic.configs.iter().map(config).collect(),
        ..Default::default()
    }
}

fn check(code: i16, message: Option<&str>) -> Result<(), Refused> {
    match ErrorCode::from_wire(code) {
        ErrorCode::None => Ok(()),
        code => {
            let message =
                message.map_or_else(|| format!("the controller answered {code}"), Into::into);
            Err(Refused { code, message })
        }
    }
}

impl Published {
    /// Waits for an image, but not for ever: the quorum may lose its leader at any time.
    async fn wait_for(&self, mut condition: impl FnMut(&Image) -> bool) {
        let mut changes = self.changes.subscribe();
        let done = changes.wait_for(|_| condition(&self.applied.load().image));
        let _ = tokio::time::timeout(TIMEOUT, done).await;
    }
}

impl From<ControllerError> for SubmitError {
    fn from(error: ControllerError) -> SubmitError {
        let code = match error {
            ControllerError::TimedOut { .. } => ErrorCode::RequestTimedOut,
            ControllerError::Unsupported(_) => ErrorCode::UnsupportedVersion,
            ControllerError::Stopped => return SubmitError::Stopped,
        };
        Refused { code, message: error.to_string() }.into()
    }
}
