//! The quota for new and deleted partitions, `controller_mutation_rate` (KIP-599).

use std::sync::Arc;

use super::api_error::ApiError;
use klog_base::ErrorCode;
use klog_connections::RequestQuota;

/// The quota of the client of one request.
pub struct MutationQuota {
    /// `None`: no limit.
    quota: Option<Arc<RequestQuota>>,
    /// Whether the client knows the error. Otherwise it pauses after the change.
    is_strict: bool,
}

impl MutationQuota {
    pub fn new(quota: Option<Arc<RequestQuota>>, version: i16, strict_from: i16) -> MutationQuota {
        MutationQuota { quota, is_strict: version >= strict_from }
    }

    /// Counts partitions that the request creates or deletes.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED: earlier changes have used up the quota.
    pub fn charge(&self, partitions: usize) -> Result<(), ApiError> {
        let Some(quota) = self.quota.as_ref().filter(|_| partitions > 0) else { return Ok(()) };
        quota.change_partitions(partitions, self.is_strict).map_err(|pause_ms| {
            let message = format!(
                "the client has used up its quota controller_mutation_rate; try again in {pause_ms} ms"
            );
            ApiError::new(ErrorCode::ThrottlingQuotaExceeded, message)
        })
    }
}
