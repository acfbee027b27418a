//! Failures of the object store and of its contents.

use klog_base::{LeaderEpoch, Offset};

/// Why work on a bucket failed. No failure means that records are outside of the log.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum RemoteError {
    #[error("cannot use {url}: {detail}")]
    Settings { url: String, detail: String },
    /// The request may have taken effect, or may take effect later.
    #[error("cannot {action} {url}: {detail}")]
    Store { action: &'static str, url: String, detail: String },
    #[error("another writer has changed {url}")]
    Conflict { url: String },
    #[error(
        "{url} ignores conditional writes (If-Match, If-None-Match); klog needs them to fence old leaders"
    )]
    Unconditional { url: String },
    #[error("{url} belongs to leader epoch {found}, and this leader has epoch {own}")]
    Fenced { url: String, found: i32, own: LeaderEpoch },
    #[error("another running node with the same cluster id and node id holds {url}")]
    Twin { url: String },
    #[error(
        "this is not the cluster's bucket: {url} does not have its id, {id}. Give all nodes the same klog.remote.url; if the address is right and the objects are lost, write the id into that object"
    )]
    OtherBucket { url: String, id: String },
    #[error("this cluster is a copy, and only reads {url}")]
    OfOriginal { url: String },
    #[error("{url} is missing")]
    Missing { url: String },
    #[error("{url} is damaged: {detail}")]
    Damaged { url: String, detail: String },
    #[error("{url} has format {format}, which a newer klog wrote")]
    Format { url: String, format: u32 },
    #[error("{url} ends at offset {end}, but the local log starts at {local_start}")]
    Gap { url: String, end: Offset, local_start: Offset },
    #[error(
        "{url} has other records below offset {local_start} than this log has uploaded: a copy of the cluster has written there"
    )]
    Foreign { url: String, local_start: Offset },
    #[error("cannot use the local log: {detail}")]
    Local { detail: String },
    #[error("the replica has changed, or the broker is stopping")]
    Outdated,
}

impl RemoteError {
    /// Whether the bucket answers, and lacks valid data. A retry alone does not help.
    pub fn is_damage(&self) -> bool {
        match self {
            RemoteError::Missing { .. }
            | RemoteError::Damaged { .. }
            | RemoteError::Format { .. }
            | RemoteError::Foreign { .. }
            | RemoteError::Gap { .. } => true,
            RemoteError::Settings { .. }
            | RemoteError::Store { .. }
            | RemoteError::Conflict { .. }
            | RemoteError::Unconditional { .. }
            | RemoteError::Fenced { .. }
            | RemoteError::Twin { .. }
            | RemoteError::OtherBucket { .. }
            | RemoteError::OfOriginal { .. }
            | RemoteError::Local { .. }
            | RemoteError::Outdated => false,
        }
    }

    /// Whether a partition's manifest is missing, damaged or outdated.
    pub fn is_about_manifest(&self) -> bool {
        let is_manifest = |url: &str| url.ends_with(super::manifest::MANIFEST);
        matches!(self, RemoteError::Gap { .. })
            || matches!(self, RemoteError::Missing { url } | RemoteError::Damaged { url, .. } if is_manifest(url))
    }

    /// A failure of the local log.
    pub fn local(error: impl std::error::Error) -> RemoteError {
        RemoteError::Local { detail: klog_base::with_causes(&error) }
    }
}
