//! The shared parts of the share coordinator's APIs.

use std::sync::Arc;

use bytestring::ByteString;

use super::api_error::{ApiError, error_fields};
use klog_base::ErrorCode;
use klog_coordinator::{CoordinatorTopic, Outcomes, PendingChange};
use klog_dispatch::Node;
use klog_group::{ConsumerGroupError, is_blank};

/// # Errors
/// UNSUPPORTED_VERSION without `share.version`; `if_blank` for an empty id.
pub fn check_group(node: &Node, id: &str, if_blank: ErrorCode) -> Result<(), ConsumerGroupError> {
    if !node.groups.has_share_groups() {
        let message =
            "share groups are off; `klog cluster features --set share.version=2` turns them on";
        return Err(ConsumerGroupError::new(ErrorCode::UnsupportedVersion, message));
    }
    match is_blank(id) {
        true => Err(ConsumerGroupError::new(if_blank, "GroupId can't be empty.")),
        false => Ok(()),
    }
}

pub fn message(error: &ConsumerGroupError) -> Option<ByteString> {
    let (_, message) = error_fields::<()>(&Err(ApiError::new(error.code, &*error.message)));
    message.filter(|text| !text.is_empty())
}

/// Runs a change, after creating the share coordinator's topic.
pub async fn initialize(node: &Arc<Node>, pending: PendingChange) -> Outcomes {
    if let Err(error) = node.create_coordinator_topic(CoordinatorTopic::Shares).await
        && node.server.log_limiter.allow().is_some()
    {
        tracing::warn!(%error, "cannot create {}", CoordinatorTopic::Shares.name());
    }
    node.groups.initialize(&node.share_states, pending).await
}

/// Runs work to its end, even if the client disconnects.
pub(crate) fn to_its_end<T: Send + 'static>(
    work: impl Future<Output = Result<T, ConsumerGroupError>> + Send + 'static,
) -> impl Future<Output = Result<T, ConsumerGroupError>> {
    let task = klog_os::spawn(work);
    async {
        task.await.map_err(|_| ConsumerGroupError::new(ErrorCode::CoordinatorNotAvailable, ""))?
    }
}
