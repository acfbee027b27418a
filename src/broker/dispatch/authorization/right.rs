//! The right that an API asks for.

use klog_auth::{Operation, ResourceType};
use klog_base::ErrorCode;

/// An operation on a resource of some type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Right {
    pub operation: Operation,
    pub resource: ResourceType,
}

impl Right {
    pub const fn new(operation: Operation, resource: ResourceType) -> Right {
        Right { operation, resource }
    }

    /// The error of a client without this right.
    pub fn error(self) -> ErrorCode {
        match self.resource {
            ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
            ResourceType::Cluster => ErrorCode::ClusterAuthorizationFailed,
            ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
            ResourceType::DelegationToken | ResourceType::User => {
                ErrorCode::DelegationTokenAuthorizationFailed
            }
        }
    }
}
