//! Changes and deletes committed offsets of groups: OffsetCommit without a member, and
//! OffsetDelete.

use std::collections::BTreeMap;

use super::super::super::error::ClientError;
use super::super::super::group_offsets;
use super::super::Admin;
use super::{GroupOffsets, checked};
use klog_base::{ErrorCode, TopicId, TopicName};
use klog_wire::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};

/// Largest commit. The coordinator writes it to `__consumer_offsets` as one batch, so it must stay
/// below any reasonable `max.message.bytes`.
const COMMIT_BYTES: usize = 256 << 10;

type PerPartition<T> = Vec<((TopicName, i32), Result<T, ClientError>)>;

impl Admin {
    /// Commits offsets for a group without members. Creates the group if it does not exist.
    ///
    /// Large commits are split into several requests. If one fails, the results of its partitions
    /// say so.
    ///
    /// # Errors
    /// If the coordinator does not answer; per partition its error, for example UNKNOWN_MEMBER_ID
    /// if the group has members.
    pub async fn alter_group_offsets(
        &self,
        group: &str,
        offsets: &GroupOffsets,
    ) -> Result<PerPartition<()>, ClientError> {
        let mut out = Vec::new();
        let mut failed = None;
        for part in split_by_size(group, offsets) {
            if failed.is_none() {
                match self.commit_part(group, &part).await {
                    Ok(results) => {
                        out.extend(results);
                        continue;
                    }
                    Err(cause) if out.is_empty() => return Err(cause),
                    Err(cause) => failed = Some(cause),
                }
            }
            let cause = failed.clone().unwrap_or(ClientError::Closed);
            out.extend(part.into_keys().map(|key| (key, Err(cause.clone()))));
        }
        Ok(out)
    }

    async fn commit_part(
        &self,
        group: &str,
        offsets: &GroupOffsets,
    ) -> Result<PerPartition<()>, ClientError> {
        let offsets =
            offsets.iter().map(|((topic, number), at)| ((topic, TopicId::ZERO), *number, at));
        let request = group_offsets::commit_request(group.into(), offsets);
        let timeout = self.client.config().request_timeout;
        let results = self
            .call_group_coordinators(&[group.to_owned()], |connection, _, _| {
                let request = request.clone();
                async move {
                    let response = group_offsets::commit(&connection, &request, timeout).await?;
                    let group = request.group_id.to_string();
                    let results = per_partition(&group, group_offsets::partition_errors(&response));
                    Ok(vec![(group, results)])
                }
            })
            .await;
        results.into_iter().next().map_or(Ok(Vec::new()), |(_, results)| results)
    }

    /// Deletes a group's committed offsets of these partitions (KIP-496).
    ///
    /// # Errors
    /// If the coordinator does not answer or refuses the request (GROUP_ID_NOT_FOUND,
    /// NON_EMPTY_GROUP); per partition its error, for example GROUP_SUBSCRIBED_TO_TOPIC if a member
    /// consumes the topic.
    pub async fn delete_group_offsets(
        &self,
        group: &str,
        partitions: &[(TopicName, i32)],
    ) -> Result<PerPartition<()>, ClientError> {
        let request = delete_of(group, partitions);
        let timeout = self.client.config().request_timeout;
        let results = self
            .call_group_coordinators(&[group.to_owned()], |connection, _, _| {
                let request = request.clone();
                async move {
                    let response = connection.call(&request, timeout).await?;
                    let group = request.group_id.to_string();
                    let results = checked(&group, response.error_code, None).and_then(|()| {
                        let codes = response.topics.iter().flat_map(|topic| {
                            let codes = topic.partitions.iter();
                            codes.map(move |p| (&*topic.name, p.partition_index, p.error_code))
                        });
                        per_partition(&group, codes)
                    });
                    Ok(vec![(group, results)])
                }
            })
            .await;
        results.into_iter().next().map_or(Ok(Vec::new()), |(_, results)| results)
    }
}

/// The result of each partition, or one error if the coordinator is not available.
fn per_partition<'a>(
    group: &str,
    codes: impl Iterator<Item = (&'a str, i32, i16)>,
) -> Result<PerPartition<()>, ClientError> {
    let mut out = Vec::new();
    for (topic, partition, code) in codes {
        if is_not_ready(code) {
            checked(group, code, None)?;
        }
        let Ok(topic) = TopicName::new(topic) else { continue };
        let what = || format!("group {group}: {topic}[{partition}]");
        let result = ClientError::check(code, None, what);
        out.push(((topic, partition), result));
    }
    Ok(out)
}

/// Whether the code concerns the coordinator and not the partition.
fn is_not_ready(code: i16) -> bool {
    matches!(
        ErrorCode::from_wire(code),
        ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::NotCoordinator
    )
}

/// Splits offsets into commits of at most [`COMMIT_BYTES`].
fn split_by_size(group: &str, offsets: &GroupOffsets) -> Vec<GroupOffsets> {
    let (mut out, mut part, mut bytes) = (Vec::new(), GroupOffsets::new(), 0);
    for (key, committed) in offsets {
        // A record's fixed fields, lengths and timestamps take less than 100 bytes.
        let one = 100 + group.len() + key.0.len() + committed.metadata.len();
        if bytes + one > COMMIT_BYTES && !part.is_empty() {
            out.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += one;
        part.insert(key.clone(), committed.clone());
    }
    if !part.is_empty() {
        out.push(part);
    }
    out
}

fn delete_of(group: &str, partitions: &[(TopicName, i32)]) -> OffsetDeleteRequest {
    let mut topics: BTreeMap<&TopicName, Vec<OffsetDeleteRequestPartition>> = BTreeMap::new();
    for (topic, partition_index) in partitions {
        let partition = OffsetDeleteRequestPartition {
            partition_index: *partition_index,
            ..OffsetDeleteRequestPartition::default()
        };
        topics.entry(topic).or_default().push(partition);
    }
    let topics = topics.into_iter().map(|(topic, partitions)| OffsetDeleteRequestTopic {
        name: topic.as_str().into(),
        partitions,
        ..OffsetDeleteRequestTopic::default()
    });
    OffsetDeleteRequest {
        group_id: group.into(),
        topics: topics.collect(),
        ..OffsetDeleteRequest::default()
    }
}

#[cfg(test)]
mod tests {
    use super::super::super::super::group_offsets::CommittedOffset;
    use super::*;

    #[test]
    fn large_commit_is_split_into_several_batches() {
        let topic = TopicName::new("t").unwrap();
        let large = CommittedOffset { metadata: "m".repeat(4000), ..CommittedOffset::at(7) };
        let offsets: GroupOffsets =
            (0..200).map(|partition| ((topic.clone(), partition), large.clone())).collect();
        let parts = split_by_size("g", &offsets);
        assert_eq!(parts.len(), 4);
        assert_eq!(parts.into_iter().flatten().collect::<GroupOffsets>(), offsets);
    }
}
