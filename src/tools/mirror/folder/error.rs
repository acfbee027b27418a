//! The failures of a folder. None of them is transient.

use std::io;
use std::path::{Path, PathBuf};

use klog_base::{InvalidTopicName, NotText, TopicName};
use klog_record::BatchError;

use super::manifest::{FILE, FORMAT};
use crate::batches::BatchFault;
use crate::topic::{Partition, named};

/// The reason why a mirror cannot read or write a folder.
#[derive(Debug, thiserror::Error)]
pub enum FolderError {
    #[error("cannot {action} {}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} has no {FILE}", folder.display())]
    NoManifest { folder: PathBuf },
    #[error("{} has other files, and no {FILE}", folder.display())]
    NotEmpty { folder: PathBuf },
    #[error("another mirror writes to {}", folder.display())]
    Locked { folder: PathBuf },
    #[error("{} is a copy of cluster {found}, not of {wanted}", folder.display())]
    OtherCluster { folder: PathBuf, found: String, wanted: String },
    /// The source has another topic of this name than the one that the folder has.
    #[error("topic {topic} was deleted and created again on the source")]
    SourceRecreated { topic: TopicName },
    #[error("{} is not valid", path.display())]
    InvalidManifest { path: PathBuf, source: ManifestFault },
    #[error(transparent)]
    TopicName(#[from] InvalidTopicName),
    #[error("{} has {found} bytes, but {FILE} counts {wanted}", path.display())]
    ShortSegment { topic: TopicName, path: PathBuf, found: u64, wanted: u64 },
    #[error("cannot read {}", path.display())]
    UnreadableSegment { topic: TopicName, path: PathBuf, source: SegmentFault },
    #[error("{} is not prepared", named(partition))]
    NotPrepared { partition: Partition },
}

impl FolderError {
    /// The topic, if the failure concerns no other one.
    pub(crate) fn topic(&self) -> Option<&TopicName> {
        match self {
            FolderError::SourceRecreated { topic }
            | FolderError::ShortSegment { topic, .. }
            | FolderError::UnreadableSegment { topic, .. } => Some(topic),
            _ => None,
        }
    }
}

/// Makes a [`FolderError::Io`]. `action` is a verb, such as `read`.
pub(crate) fn cannot(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FolderError {
    move |source| FolderError::Io { action, path: path.to_owned(), source }
}

/// The reason why a manifest is not valid.
#[derive(Debug, thiserror::Error)]
pub enum ManifestFault {
    #[error(transparent)]
    NotText(#[from] NotText),
    #[error(transparent)]
    Json(#[from] serde_json::Error),
    #[error("it has format {format}, and this klog reads format {FORMAT}")]
    Format { format: u32 },
    #[error(transparent)]
    TopicName(#[from] InvalidTopicName),
    #[error("topic {topic} has an invalid id or offsets out of order")]
    Topic { topic: String },
}

/// The reason why a segment cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum SegmentFault {
    #[error(transparent)]
    Io(#[from] io::Error),
    /// Without a source, the batch's offsets or length contradict the manifest or its neighbours.
    #[error("the batch at byte {byte} is damaged")]
    Header { byte: u64, source: Option<BatchError> },
    #[error(transparent)]
    Batch(#[from] BatchFault),
}
