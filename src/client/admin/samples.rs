//! Samples the offsets of one broker, for monitors. Nothing is retried: a monitor asks all brokers
//! at the same time, and a dead one must not delay the others.

use std::sync::Arc;

use super::super::error::ClientError;
use super::super::group_offsets;
use super::super::handle::Purpose;
use super::super::list_offsets::{EARLIEST, LATEST};
use super::{Admin, GroupListing, GroupState, GroupType};
use klog_base::{HashMap, TopicName};
use klog_net::RequestConnection;
use klog_wire::list_groups::ListGroupsRequest;
use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog_wire::offset_fetch::OffsetFetchResponseTopics;

/// Per topic, pairs of a partition and an offset.
type TopicOffsets = Vec<(TopicName, Vec<(i32, i64)>)>;

impl Admin {
    /// Returns the high watermarks of partitions that `broker` leads, as pairs of a partition and
    /// an offset. Leaves out partitions with an error.
    ///
    /// # Errors
    /// If the broker does not answer the first attempt.
    pub async fn sample_end_offsets(
        &self,
        broker: i32,
        partitions: &[(TopicName, Vec<i32>)],
    ) -> Result<TopicOffsets, ClientError> {
        self.sample_offsets(broker, partitions, LATEST).await
    }

    /// Like [`Self::sample_end_offsets`], for the log start offsets.
    ///
    /// # Errors
    /// If the broker does not answer the first attempt.
    pub async fn sample_start_offsets(
        &self,
        broker: i32,
        partitions: &[(TopicName, Vec<i32>)],
    ) -> Result<TopicOffsets, ClientError> {
        self.sample_offsets(broker, partitions, EARLIEST).await
    }

    async fn sample_offsets(
        &self,
        broker: i32,
        partitions: &[(TopicName, Vec<i32>)],
        timestamp: i64,
    ) -> Result<TopicOffsets, ClientError> {
        let partition = |index: &i32| ListOffsetsPartition {
            partition_index: *index,
            timestamp,
            ..ListOffsetsPartition::default()
        };
        let topic = |(name, indexes): &(TopicName, Vec<i32>)| ListOffsetsTopic {
            name: name.as_str().into(),
            partitions: indexes.iter().map(partition).collect(),
            ..ListOffsetsTopic::default()
        };
        let request = ListOffsetsRequest {
            replica_id: -1,
            timeout_ms: self.broker_timeout_ms(),
            topics: partitions.iter().map(topic).collect(),
            ..ListOffsetsRequest::default()
        };
        let timeout = self.client.config().request_timeout;
        let response = self.sampled(broker).await?.call(&request, timeout).await?;
        let topics = response.topics.into_iter().filter_map(|topic| {
            let found = topic.partitions.iter().filter(|it| it.error_code == 0 && it.offset >= 0);
            let found = found.map(|it| (it.partition_index, it.offset)).collect();
            Some((TopicName::new(&topic.name).ok()?, found))
        });
        Ok(topics.collect())
    }

    /// Returns the groups that `broker` coordinates, with their committed offsets as pairs of a
    /// partition and an offset. Leaves out offsets that the broker refuses.
    ///
    /// # Errors
    /// If the broker does not answer the first attempt, or refuses to list its groups.
    pub async fn sample_groups(
        &self,
        broker: i32,
    ) -> Result<Vec<(GroupListing, TopicOffsets)>, ClientError> {
        let (connection, timeout) =
            (self.sampled(broker).await?, self.client.config().request_timeout);
        let listed = connection.call(&ListGroupsRequest::default(), timeout).await?;
        ClientError::check(listed.error_code, None, || format!("groups of broker {broker}"))?;
        if listed.groups.is_empty() {
            return Ok(Vec::new());
        }
        let ids = Vec::from_iter(listed.groups.iter().map(|group| group.group_id.clone()));
        let fetched = group_offsets::fetch(&connection, &ids, None, false, timeout).await?;
        let mut fetched: HashMap<_, _> =
            fetched.into_iter().map(|group| (group.group_id, group.topics)).collect();
        let groups = listed.groups.into_iter().map(|listed| {
            let (kind, state) = (&*listed.group_type, &*listed.group_state);
            let listing = GroupListing {
                group: listed.group_id.to_string(),
                kind: (!kind.is_empty()).then(|| GroupType::from_broker(kind)),
                state: (!state.is_empty()).then(|| GroupState::from_broker(state)),
                protocol_type: listed.protocol_type.to_string(),
            };
            let topics = fetched.remove(&listed.group_id).unwrap_or_default();
            (listing, topics.iter().filter_map(committed).collect())
        });
        Ok(groups.collect())
    }

    async fn sampled(&self, broker: i32) -> Result<Arc<RequestConnection>, ClientError> {
        let connection = self.client.broker(broker, Purpose::General).await;
        // The broker may be new, or have a new address.
        Ok(connection.inspect_err(|_| self.client.refresh_metadata())?)
    }
}

fn committed(topic: &OffsetFetchResponseTopics) -> Option<(TopicName, Vec<(i32, i64)>)> {
    let found = topic.partitions.iter().filter(|it| it.error_code == 0 && it.committed_offset >= 0);
    let found = found.map(|it| (it.partition_index, it.committed_offset)).collect();
    Some((TopicName::new(&topic.name).ok()?, found))
}
