//! Creates the repartition topics and changelogs of a topology, as if the member had sent
//! CreateTopics.

use std::time::Duration;

use tokio::sync::oneshot;

use crate::apis::create_topics;
use klog_base::ErrorCode;
use klog_dispatch::Call;
use klog_group::streams::InternalTopic;
use klog_image::MAX_NEW_PARTITIONS;
use klog_wire::Request;
use klog_wire::create_topics::{CreatableTopic, CreatableTopicConfig, CreateTopicsRequest};

/// How long a heartbeat waits for the controller. The creation continues after that.
const WAIT: Duration = Duration::from_secs(2);

/// Creates as many of the topics as one request may; later heartbeats create the rest.
///
/// # Errors
/// The first failure, for the member's log.
pub(crate) async fn create<R: Request>(
    call: &Call<R>,
    topics: Vec<InternalTopic>,
) -> Result<(), String> {
    let mut partitions = 0;
    let fitting = topics.into_iter().enumerate().take_while(|(at, topic)| {
        partitions += topic.partitions;
        *at == 0 || partitions <= MAX_NEW_PARTITIONS
    });
    let topics = fitting.map(|(_, topic)| creatable(topic)).collect();
    let creation = Call {
        node: call.node.clone(),
        origin: call.origin.clone(),
        client_id: None,
        version: CreateTopicsRequest::API.versions.max,
        request: CreateTopicsRequest { topics, ..Default::default() },
        quota: call.quota.clone(),
        checked_image: None,
    };
    let (sender, receiver) = oneshot::channel();
    call.node
        .tasks
        .spawn(async move { drop(sender.send(create_topics::for_client(creation).await)) });
    let Ok(Ok(response)) = tokio::time::timeout(WAIT, receiver).await else {
        return Err("the controller has not answered yet".into());
    };
    // The heartbeat of another member may have created a topic meanwhile.
    let harmless = [ErrorCode::None, ErrorCode::TopicAlreadyExists].map(ErrorCode::to_wire);
    match response.topics.into_iter().find(|topic| !harmless.contains(&topic.error_code)) {
        Some(topic) if topic.error_code == ErrorCode::TopicAuthorizationFailed.to_wire() => {
            Err(format!("the application is not authorized to create topic {}", topic.name))
        }
        Some(topic) => Err(format!(
            "cannot create topic {}: {}",
            topic.name,
            topic.error_message.unwrap_or_default()
        )),
        None => Ok(()),
    }
}

fn creatable(topic: InternalTopic) -> CreatableTopic {
    let config =
        |(name, value)| CreatableTopicConfig { name, value: Some(value), ..Default::default() };
    CreatableTopic {
        name: topic.name,
        num_partitions: topic.partitions,
        replication_factor: if topic.replication_factor == 0 {
            -1
        } else {
            topic.replication_factor
        },
        configs: topic.configs.into_iter().map(config).collect(),
        ..Default::default()
    }
}
