//! Describes share groups (KIP-932), and reads and changes their start offsets.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::super::super::error::ClientError;
use super::super::Admin;
use super::describe::host;
use super::{GroupDescription, GroupMember, GroupState, GroupType, checked};
use crate::{Isolation, OffsetSpec};
use klog_base::{ErrorCode, Order as _, TopicName, group_by_topic};
use klog_net::RequestConnection;
use klog_wire::describe_log_dirs::DescribeLogDirsRequest;
use klog_wire::share_group_describe::{DescribedGroup, Member, ShareGroupDescribeRequest};
use klog_wire::{
    Request, UnknownTags, alter_share_group_offsets as alter, delete_share_group_offsets as delete,
    describe_share_group_offsets as describe,
};

/// The progress of a share group in a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShareOffset {
    /// The first record that is not finished; `None` until a member has fetched.
    pub start: Option<i64>,
    /// The records that are not finished; `None` if the brokers do not know.
    pub lag: Option<i64>,
}

impl Admin {
    /// Replaces the errors of the groups that other APIs did not find, if they are share groups.
    pub(super) async fn describe_share_groups(
        &self,
        connection: &Arc<RequestConnection>,
        node: i32,
        results: &mut BTreeMap<String, Result<GroupDescription, ClientError>>,
    ) -> Result<(), ClientError> {
        let is_missing = |error: &ClientError| error.code() == Some(ErrorCode::GroupIdNotFound);
        let missing = results.iter().filter(|(_, result)| result.as_ref().is_err_and(is_missing));
        let group_ids = Vec::from_iter(missing.map(|(group, _)| group.as_str().into()));
        if group_ids.is_empty() || connection.version::<ShareGroupDescribeRequest>().is_err() {
            return Ok(());
        }
        let request = ShareGroupDescribeRequest { group_ids, ..Default::default() };
        let others =
            [ErrorCode::GroupIdNotFound, ErrorCode::UnsupportedVersion].map(ErrorCode::to_wire);
        let groups = connection.call(&request, self.client.config().request_timeout).await?.groups;
        for described in groups.iter().filter(|group| !others.contains(&group.error_code)) {
            let group = described.group_id.to_string();
            let result = checked(&group, described.error_code, described.error_message.as_deref());
            results.insert(group, result.map(|()| share_group(node, described)));
        }
        Ok(())
    }

    /// The progress of a share group in each partition that it reads.
    ///
    /// # Errors
    /// The first error of the group or of a partition.
    pub async fn list_share_offsets(
        &self,
        group: &str,
    ) -> Result<BTreeMap<(TopicName, i32), ShareOffset>, ClientError> {
        let all = describe::DescribeShareGroupOffsetsRequestGroup {
            group_id: group.into(),
            topics: None,
            ..Default::default()
        };
        let request =
            describe::DescribeShareGroupOffsetsRequest { groups: vec![all], ..Default::default() };
        let response = self.ask_coordinator(group, request).await?;
        let (mut offsets, known) = (BTreeMap::new(), |number: i64| (number >= 0).then_some(number));
        for topic in response.groups.iter().flat_map(|group| &group.topics) {
            let Ok(name) = TopicName::new(&topic.topic_name) else { continue };
            offsets.extend(topic.partitions.iter().map(|it| {
                (
                    (name.clone(), it.partition_index),
                    ShareOffset { start: known(it.start_offset), lag: known(it.lag) },
                )
            }));
        }
        Ok(offsets)
    }

    /// The share groups and topics whose unfinished records a broker has deleted within the last
    /// hour, with the number of offsets. Apache Kafka reports none.
    ///
    /// # Errors
    /// If the broker does not answer, or the user may not describe the cluster.
    pub async fn share_losses(
        &self,
        broker: i32,
    ) -> Result<Vec<(String, TopicName, i64)>, ClientError> {
        let request = DescribeLogDirsRequest {
            topics: Some(Vec::new()),
            unknown_tags: UnknownTags::klog_flag(true),
        };
        let response = self.client.call_broker(broker, &request).await?;
        ClientError::check(response.error_code, None, || format!("broker {broker}"))?;
        let loss = |entry: &[u8]| {
            let (records, names) = str::from_utf8(entry).ok()?.split_once(' ')?;
            let (topic, group) = names.split_once(' ')?;
            Some((group.to_owned(), TopicName::new(topic).ok()?, records.parse().ok()?))
        };
        let entries = response.unknown_tags.klog_detail().map_or(&[][..], |it| it);
        Ok(entries.split(|byte| *byte == 0xff).filter_map(loss).collect())
    }

    /// Sets the start offsets of a share group without members, and creates the group if necessary.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP; the first error of a partition.
    pub async fn alter_share_offsets(
        &self,
        group: &str,
        offsets: &BTreeMap<(TopicName, i32), i64>,
    ) -> Result<(), ClientError> {
        let partitions = offsets.iter().map(|((topic, partition_index), start_offset)| {
            let (partition_index, start_offset) = (*partition_index, *start_offset);
            (
                topic,
                alter::AlterShareGroupOffsetsRequestPartition {
                    partition_index,
                    start_offset,
                    ..Default::default()
                },
            )
        });
        let topics = group_by_topic(partitions).into_iter().map(|(name, partitions)| {
            alter::AlterShareGroupOffsetsRequestTopic {
                topic_name: name.as_str().into(),
                partitions,
                ..Default::default()
            }
        });
        let request = alter::AlterShareGroupOffsetsRequest {
            group_id: group.into(),
            topics: topics.collect(),
            ..Default::default()
        };
        self.ask_coordinator(group, request).await.map(drop)
    }

    /// Sets the start offsets in those topics that a share group has never read. A group with members
    /// stays as it is, and begins new topics as its `share.auto.offset.reset` says.
    ///
    /// # Errors
    /// The first error of the group or of a partition.
    pub async fn begin_share_topics(
        &self,
        group: &str,
        mut partitions: Vec<(TopicName, i32, OffsetSpec)>,
    ) -> Result<(), ClientError> {
        let known = self.list_share_offsets(group).await?;
        partitions.retain(|(topic, ..)| known.keys().all(|(name, _)| name != topic));
        if partitions.is_empty() {
            return Ok(());
        }
        let mut offsets = BTreeMap::new();
        for (partition, listed) in self.list_offsets(&partitions, Isolation::ReadCommitted).await? {
            offsets.insert(partition, listed?.offset.unwrap_or(0));
        }
        match self.alter_share_offsets(group, &offsets).await {
            Err(error) if error.code() == Some(ErrorCode::NonEmptyGroup) => {
                tracing::info!(
                    "the group has members: it begins new topics as share.auto.offset.reset says"
                );
                Ok(())
            }
            done => done,
        }
    }

    /// Lets a share group without members forget topics.
    ///
    /// # Errors
    /// NON_EMPTY_GROUP; the first error of a topic.
    pub async fn delete_share_offsets(
        &self,
        group: &str,
        topics: &[TopicName],
    ) -> Result<(), ClientError> {
        let topics = topics.iter().map(|name| delete::DeleteShareGroupOffsetsRequestTopic {
            topic_name: name.as_str().into(),
            ..Default::default()
        });
        let request = delete::DeleteShareGroupOffsetsRequest {
            group_id: group.into(),
            topics: topics.collect(),
            ..Default::default()
        };
        self.ask_coordinator(group, request).await.map(drop)
    }

    /// Any error in the response fails the call.
    async fn ask_coordinator<R: Request>(
        &self,
        group: &str,
        request: R,
    ) -> Result<R::Response, ClientError> {
        let (timeout, request) = (self.client.config().request_timeout, &request);
        let ask = |connection: Arc<RequestConnection>, _, _| async move {
            let (response, mut first) = (connection.call(request, timeout).await?, 0);
            klog_wire::Fields::error_codes(&response, &mut |code| {
                first = if first == 0 { code } else { first }
            });
            Ok(vec![(group.to_owned(), checked(group, first, None).map(|()| response))])
        };
        let mut results = self.call_group_coordinators(&[group.to_owned()], ask).await;
        results.pop().map_or(Err(ClientError::Closed), |(_, result)| result)
    }
}

fn share_group(coordinator: i32, described: &DescribedGroup) -> GroupDescription {
    let member = |member: &Member| {
        let topics = member.assignment.topic_partitions.iter();
        let topics = topics
            .filter_map(|it| Some((TopicName::new(&it.topic_name).ok()?, it.partitions.clone())));
        GroupMember {
            id: member.member_id.to_string(),
            instance_id: None,
            rack: member.rack_id.as_ref().map(ToString::to_string),
            client_id: member.client_id.to_string(),
            host: host(&member.client_host),
            epoch: Some(member.member_epoch),
            assignment: Some(topics.collect()),
            target: None,
        }
    };
    let mut members: Vec<GroupMember> = described.members.iter().map(member).collect();
    members.order_by(|a, b| a.id.cmp(&b.id));
    GroupDescription {
        group: described.group_id.to_string(),
        kind: GroupType::Share,
        state: GroupState::from_broker(&described.group_state),
        coordinator,
        protocol_type: GroupType::Share.to_string(),
        protocol: Some(described.assignor_name.to_string()),
        epoch: Some(described.group_epoch),
        assignment_epoch: Some(described.assignment_epoch),
        members,
    }
}
