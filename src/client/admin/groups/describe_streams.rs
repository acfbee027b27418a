//! Describes Streams groups with StreamsGroupDescribe (KIP-1071). A member's assignment consists of
//! the input partitions of its active tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::super::super::error::ClientError;
use super::super::Admin;
use super::describe::host;
use super::{GroupDescription, GroupMember, GroupState, GroupType, MemberAssignment, checked};
use klog_base::{ErrorCode, Order as _, TopicName};
use klog_net::RequestConnection;
use klog_wire::streams_group_describe::{
    Assignment, DescribedGroup, Member, StreamsGroupDescribeRequest, Subtopology,
};

impl Admin {
    /// Replaces the errors of the groups that other APIs did not find, if they are Streams groups.
    pub(super) async fn describe_streams_groups(
        &self,
        connection: &Arc<RequestConnection>,
        node: i32,
        results: &mut BTreeMap<String, Result<GroupDescription, ClientError>>,
    ) -> Result<(), ClientError> {
        let is_missing = |error: &ClientError| error.code() == Some(ErrorCode::GroupIdNotFound);
        let missing = results.iter().filter(|(_, result)| result.as_ref().is_err_and(is_missing));
        let request = StreamsGroupDescribeRequest {
            group_ids: missing.map(|(group, _)| group.as_str().into()).collect(),
            ..StreamsGroupDescribeRequest::default()
        };
        if request.group_ids.is_empty()
            || connection.version::<StreamsGroupDescribeRequest>().is_err()
        {
            return Ok(());
        }
        let mut groups =
            connection.call(&request, self.client.config().request_timeout).await?.groups;
        let no_streams_group =
            [ErrorCode::GroupIdNotFound, ErrorCode::UnsupportedVersion].map(ErrorCode::to_wire);
        groups.retain(|group| !no_streams_group.contains(&group.error_code));
        let counts = self.input_partition_counts(&groups).await?;
        for described in &groups {
            let group = described.group_id.to_string();
            let result = checked(&group, described.error_code, described.error_message.as_deref());
            results.insert(group, result.map(|()| streams_group(node, described, &counts)));
        }
        Ok(())
    }

    /// The inputs of a subtopology may differ in size, so not every task reads each of them.
    async fn input_partition_counts(
        &self,
        groups: &[DescribedGroup],
    ) -> Result<BTreeMap<TopicName, usize>, ClientError> {
        let in_use = groups.iter().filter(|group| !group.members.is_empty());
        let names: BTreeSet<TopicName> = in_use.flat_map(subtopologies).flat_map(inputs).collect();
        if names.is_empty() {
            return Ok(BTreeMap::new());
        }
        let topics = self.describe_topics(&Vec::from_iter(names)).await?.into_iter();
        Ok(topics.filter_map(|(name, topic)| Some((name, topic.ok()?.partitions.len()))).collect())
    }
}

fn subtopologies(group: &DescribedGroup) -> impl Iterator<Item = &Subtopology> {
    group.topology.iter().flat_map(|topology| topology.subtopologies.iter().flatten())
}

fn inputs(subtopology: &Subtopology) -> impl Iterator<Item = TopicName> {
    let repartitioned = subtopology.repartition_source_topics.iter().map(|topic| &topic.name);
    let names = subtopology.source_topics.iter().chain(repartitioned);
    names.filter_map(|name| TopicName::new(name).ok())
}

fn streams_group(
    coordinator: i32,
    described: &DescribedGroup,
    counts: &BTreeMap<TopicName, usize>,
) -> GroupDescription {
    let partitions = |assignment: &Assignment| {
        let mut partitions = MemberAssignment::new();
        for tasks in &assignment.active_tasks {
            let subtopology =
                subtopologies(described).find(|it| it.subtopology_id == tasks.subtopology_id);
            for topic in subtopology.into_iter().flat_map(inputs) {
                let count = counts.get(&topic).copied().unwrap_or(0);
                let exists = |at: &i32| usize::try_from(*at).is_ok_and(|at| at < count);
                let read = tasks.partitions.iter().copied().filter(exists);
                partitions.entry(topic).or_default().extend(read);
            }
        }
        partitions.retain(|_, numbers| !numbers.is_empty());
        partitions.values_mut().for_each(|numbers| numbers.order());
        partitions
    };
    let member = |member: &Member| GroupMember {
        id: member.member_id.to_string(),
        instance_id: member.instance_id.as_ref().map(ToString::to_string),
        rack: member.rack_id.as_ref().map(ToString::to_string),
        client_id: member.client_id.to_string(),
        host: host(&member.client_host),
        epoch: Some(member.member_epoch),
        assignment: Some(partitions(&member.assignment)),
        target: Some(partitions(&member.target_assignment)),
    };
    let mut members: Vec<GroupMember> = described.members.iter().map(member).collect();
    members.order_by(|a, b| a.id.cmp(&b.id));
    GroupDescription {
        group: described.group_id.to_string(),
        kind: GroupType::Streams,
        state: GroupState::from_broker(&described.group_state),
        coordinator,
        protocol_type: GroupType::Streams.to_string(),
        protocol: described.assignor_name.as_ref().map(ToString::to_string),
        epoch: Some(described.group_epoch),
        assignment_epoch: Some(described.assignment_epoch),
        members,
    }
}
