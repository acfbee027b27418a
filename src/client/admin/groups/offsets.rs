//! Reads the committed offsets of groups.

use std::collections::BTreeSet;

use super::super::super::error::ClientError;
use super::super::super::group_offsets::{self, GroupOffsets};
use super::super::Admin;
use super::{PerGroup, checked};
use klog_base::{ErrorCode, TopicName, TopicPartition};
use klog_wire::offset_fetch::OffsetFetchResponseGroup;

impl Admin {
    /// Returns all committed offsets of these groups, in the order of `groups`. Empty for groups
    /// that do not exist. With `stable`, waits for pending transactional commits; brokers before
    /// 2.5 do not.
    ///
    /// # Errors
    /// Per group the coordinator's error.
    pub async fn list_group_offsets(
        &self,
        groups: &[String],
        stable: bool,
    ) -> PerGroup<GroupOffsets> {
        let timeout = self.client.config().request_timeout;
        self.call_group_coordinators(groups, |connection, _, groups| async move {
            let ids: Vec<_> = groups.iter().map(|group| group.as_str().into()).collect();
            let fetched = group_offsets::fetch(&connection, &ids, None, stable, timeout).await?;
            let result = |group: OffsetFetchResponseGroup| {
                (group.group_id.to_string(), committed_offsets(group))
            };
            Ok(fetched.into_iter().map(result).collect())
        })
        .await
    }
}

impl Admin {
    /// Returns those of `partitions` that have pending transactional commits (KIP-447): their
    /// committed offsets are about to change. Always empty with brokers before 2.5.
    ///
    /// # Errors
    /// The coordinator's error.
    pub async fn pending_group_offsets(
        &self,
        group: &str,
        partitions: &BTreeSet<(TopicName, i32)>,
    ) -> Result<BTreeSet<(TopicName, i32)>, ClientError> {
        if partitions.is_empty() {
            return Ok(BTreeSet::new());
        }
        let keys = partitions.iter();
        let keys =
            &keys.filter_map(|(topic, number)| TopicPartition::new(topic, *number)).collect();
        let timeout = self.client.config().request_timeout;
        let groups = [group.to_owned()];
        let results = self.call_group_coordinators(&groups, |connection, _, groups| async move {
            let ids: Vec<_> = groups.iter().map(|group| group.as_str().into()).collect();
            let fetched =
                group_offsets::fetch(&connection, &ids, Some(keys), true, timeout).await?;
            let result = |group: OffsetFetchResponseGroup| {
                (group.group_id.to_string(), pending_partitions(group))
            };
            Ok(fetched.into_iter().map(result).collect())
        });
        results.await.into_iter().next().map_or(Ok(BTreeSet::new()), |(_, result)| result)
    }
}

fn pending_partitions(
    group: OffsetFetchResponseGroup,
) -> Result<BTreeSet<(TopicName, i32)>, ClientError> {
    checked(&group.group_id, group.error_code, None)?;
    let offsets = group_offsets::by_partition(group.topics).into_iter();
    let pending = offsets.filter(|(_, offset)| *offset == Err(ErrorCode::UnstableOffsetCommit));
    Ok(pending.map(|(key, _)| key.into_parts()).collect())
}

fn committed_offsets(response: OffsetFetchResponseGroup) -> Result<GroupOffsets, ClientError> {
    let group = &response.group_id;
    checked(group, response.error_code, None)?;
    let mut out = GroupOffsets::new();
    for (key, result) in group_offsets::by_partition(response.topics) {
        // UNSTABLE_OFFSET_COMMIT is retriable: the call fetches all offsets of the group again.
        let committed = result.map_err(|code| ClientError::Refused {
            what: format!("group {group}: {}[{}]", key.topic, key.partition),
            code,
            message: None,
        })?;
        out.extend(committed.map(|committed| (key.into_parts(), committed)));
    }
    Ok(out)
}
