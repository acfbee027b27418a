//! Refreshes the cluster's metadata: periodically, and after errors that new metadata may resolve.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::error::ClientError;
use super::handle::ClientShared;
use super::random::backoff;
use klog_base::{ErrorCode, TopicName};
use klog_net::RequestConnection;
use klog_wire::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponse};

/// Runs until the client is closed. One refresh serves all requests that came before it.
pub(super) async fn run(shared: Arc<ClientShared>, closed: CancellationToken) {
    let mut failures = 0;
    loop {
        let started = Instant::now();
        tokio::select! {
            biased;
            () = closed.cancelled() => return,
            () = shared.refresh_requested.notified() => {}
            () = tokio::time::sleep(shared.config.metadata_max_age) => {}
        }
        // The first request is served at once, and repeated ones after a backoff. It stays short: a
        // partition may get its next leader at any moment.
        let base = shared.config.retry_backoff;
        let max = shared.config.retry_backoff_max.min(base * 2);
        let calm = Duration::from_secs(2);
        failures = if started.elapsed() > calm { 0 } else { failures };
        if failures > 0 {
            tokio::time::sleep(backoff(base, max, failures - 1)).await;
        }
        failures += 1;
        let refreshed = tokio::select! {
            biased;
            () = closed.cancelled() => return,
            refreshed = refresh_once(&shared) => refreshed,
        };
        if let Err(cause) = &refreshed {
            tracing::debug!(%cause, "cannot refresh metadata");
            shared.refresh_requested.notify_one();
        }
        *shared.refresh_error.lock() = refreshed.err();
    }
}

/// Fetches metadata of the tracked topics from any broker. Missing topics that the client writes or
/// reads are created by a second request. Topics that it only looks at are not: a deleted topic
/// must stay deleted.
pub(super) async fn refresh_once(shared: &ClientShared) -> Result<(), ClientError> {
    let connection = shared.any_broker().await?;
    let topics: Vec<TopicName> = shared.tracked_topics.lock().keys().cloned().collect();
    let response = request_metadata(shared, &connection, &topics, false).await?;
    if response.brokers.is_empty() {
        // A broker that has just started may not even know itself; keep the old metadata.
        return Ok(());
    }
    let missing = topics_to_create(shared, &response);
    shared.cluster.send_modify(|cluster| *cluster = Arc::new(cluster.updated(&response, false)));
    if !missing.is_empty() {
        let created = request_metadata(shared, &connection, &missing, true).await?;
        shared.cluster.send_modify(|cluster| *cluster = Arc::new(cluster.updated(&created, false)));
    }
    Ok(())
}

/// Topics of the response that do not exist and are to be created.
fn topics_to_create(shared: &ClientShared, response: &MetadataResponse) -> Vec<TopicName> {
    let mut tracked_topics = shared.tracked_topics.lock();
    let mut missing = Vec::new();
    for topic in &response.topics {
        let Some(name) = topic.name.as_deref().and_then(|name| TopicName::new(name).ok()) else {
            continue;
        };
        let Some(create) = tracked_topics.get_mut(&name) else { continue };
        match ErrorCode::from_wire(topic.error_code) {
            ErrorCode::None => *create = false,
            ErrorCode::UnknownTopicOrPartition if *create => missing.push(name),
            _ => {}
        }
    }
    missing
}

async fn request_metadata(
    shared: &ClientShared,
    connection: &Arc<RequestConnection>,
    topics: &[TopicName],
    create: bool,
) -> Result<MetadataResponse, ClientError> {
    let request = MetadataRequest {
        topics: Some(topics.iter().map(by_name).collect()),
        allow_auto_topic_creation: create,
        ..MetadataRequest::default()
    };
    Ok(connection.call(&request, shared.config.request_timeout).await?)
}

fn by_name(topic: &TopicName) -> MetadataRequestTopic {
    MetadataRequestTopic { name: Some(topic.as_str().into()), ..MetadataRequestTopic::default() }
}
