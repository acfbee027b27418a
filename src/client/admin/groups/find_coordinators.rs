//! Finds the coordinators of groups.

use std::sync::Arc;

use super::super::super::coordinator::CoordinatorType;
use super::super::super::error::ClientError;
use super::super::Admin;
use super::PerGroup;
use klog_net::RequestConnection;

impl Admin {
    /// Returns the node id of each group's coordinator. The groups need not exist.
    ///
    /// # Errors
    /// Per group, if no broker answers or the broker refuses.
    pub async fn find_coordinators(&self, groups: &[String]) -> PerGroup<i32> {
        self.call_group_coordinators(groups, |_, node, groups| async move {
            Ok(groups.into_iter().map(|group| (group, Ok(node))).collect())
        })
        .await
    }

    /// [`Admin::call_coordinators`] for groups.
    pub(super) async fn call_group_coordinators<T, F>(
        &self,
        groups: &[String],
        ask: impl Fn(Arc<RequestConnection>, i32, Vec<String>) -> F,
    ) -> PerGroup<T>
    where
        F: Future<Output = Result<PerGroup<T>, ClientError>>,
    {
        self.call_coordinators(CoordinatorType::Group, groups, ask).await
    }
}
