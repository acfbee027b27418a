//! Lists, describes and deletes groups, and reads and changes their committed offsets.
//!
//! Each call finds the groups' coordinators, sends each one a request for all of its groups, and
//! returns one result per group. If a coordinator moves or loads (COORDINATOR_LOAD_IN_PROGRESS,
//! COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR), the call looks it up and tries again within
//! `api_timeout`. Changes are safe to repeat, and are repeated after a lost connection.

mod commit;
mod describe;
mod describe_streams;
mod find_coordinators;
mod list;
mod offsets;
mod share;
#[cfg(test)]
mod tests;

pub use describe::{GroupDescription, GroupMember, MemberAssignment};
pub use list::{GroupListing, GroupState, GroupType};
pub use share::ShareOffset;

use super::super::coordinator::{CoordinatorType, PerKey};
use super::super::error::ClientError;
use super::super::group_offsets::GroupOffsets;
use super::Admin;
use klog_base::ErrorCode;
use klog_wire::delete_groups::DeleteGroupsRequest;

type PerGroup<T> = PerKey<T>;

fn checked(group: &str, code: i16, message: Option<&str>) -> Result<(), ClientError> {
    CoordinatorType::Group.check(group, code, message)
}

fn refused(group: &str, code: ErrorCode, message: &str) -> ClientError {
    CoordinatorType::Group.error(group, code, message)
}

impl Admin {
    /// Deletes groups with their committed offsets. The groups must have no members (KIP-229).
    ///
    /// # Errors
    /// Per group the coordinator's error, for example NON_EMPTY_GROUP or GROUP_ID_NOT_FOUND.
    pub async fn delete_groups(&self, groups: &[String]) -> PerGroup<()> {
        let timeout = self.client.config().request_timeout;
        self.call_group_coordinators(groups, |connection, _, groups| async move {
            let request = DeleteGroupsRequest {
                groups_names: groups.iter().map(|group| group.as_str().into()).collect(),
                ..DeleteGroupsRequest::default()
            };
            let response = connection.call(&request, timeout).await?;
            let results = response.results.into_iter().map(|deleted| {
                let group = deleted.group_id.to_string();
                let result = checked(&group, deleted.error_code, None);
                (group, result)
            });
            Ok(results.collect())
        })
        .await
    }
}
