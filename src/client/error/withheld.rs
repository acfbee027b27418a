//! Tells an answer that a healthy cluster withholds from a failure.

use std::fmt;

use super::{ClientError, ConnectionError};
use klog_base::ErrorCode;

/// Why a cluster that works does not serve a request. The requested fact is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Withheld {
    /// The broker lacks the API, or the necessary version, as managed services and old brokers do.
    Absent,
    /// The user lacks a permission.
    Denied,
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Withheld::Absent => "the cluster does not offer the necessary API",
            Withheld::Denied => "this user lacks the permission",
        })
    }
}

impl ClientError {
    /// The reason, if the error is an absent API or a missing permission, and so no fault of the cluster.
    pub fn withheld(&self) -> Option<Withheld> {
        if let ClientError::Connection(ConnectionError::Unsupported { .. }) = self {
            return Some(Withheld::Absent);
        }
        match self.code()? {
            ErrorCode::UnsupportedVersion => Some(Withheld::Absent),
            ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
            | ErrorCode::DelegationTokenAuthorizationFailed => Some(Withheld::Denied),
            _ => None,
        }
    }
}
