//! The reasons why the metadata store does not start.

use std::path::{Path, PathBuf};

use super::replay::ApplyError;
use super::snapshot::SnapshotError;
use klog_base::{Offset, quoted, with_causes};
use klog_image::ReplayError;
use klog_log::{AppendError, OpenError, ReadError, StorageError};
use klog_record::BuildError;

/// The reason why the metadata store does not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The records of a decision cannot be encoded. The log is unchanged.
    #[error("cannot encode a change of the metadata: {0}")]
    Unstorable(String),
    /// The metadata log or a snapshot is damaged. Nothing was changed.
    #[error("the metadata in {path} is damaged: {detail}", path = path.display())]
    Damaged {
        /// The damaged file or folder.
        path: PathBuf,
        /// A description of the damage.
        detail: String,
    },
    /// Other nodes belong to the quorum, and could not reach this one.
    #[error(
        "the metadata in {path} belongs to a quorum of controllers {voters:?}, but this node has no listener for them: add it to listeners and controller.listener.names", path = path.display()
    )]
    Voters { path: PathBuf, voters: Vec<i32> },
    /// The configuration names other voters than the directory knows.
    #[error(
        "{path} belongs to cluster {cluster_id} with the controllers {known:?}, but controller.quorum.voters lists {named:?}", path = path.display()
    )]
    OtherVoters { path: PathBuf, cluster_id: String, known: Vec<i32>, named: Vec<i32> },
    /// The leader lacks records that this node knows as committed. Nothing was changed.
    #[error(
        "the other controllers have lost metadata: {path} has committed records before offset {committed}, but shares only those before {common} with their leader. To keep this node's metadata, stop all controllers, run `klog cluster recover --data-dir {dir}`, and start this node first; to take theirs, move only {path} away", path = path.display(), dir = quoted(path.parent().unwrap_or(path))
    )]
    Forgotten { path: PathBuf, committed: Offset, common: Offset },
    /// The records contradict each other, or belong to a newer Kafka.
    #[error(transparent)]
    Replay(#[from] ReplayError),
    /// The metadata log cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The metadata log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The metadata log cannot be written.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The disk is full, and so is klog's reserve for a start.
    #[error("the disk of {folder} is full: klog needs about 1 MiB there to start", folder = folder.display())]
    Full {
        folder: PathBuf,
        /// The failed write.
        source: StorageError,
    },
    /// A batch could not be built.
    #[error(transparent)]
    Build(#[from] BuildError),
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("cluster id mismatch: expected {0}, but the controllers belong to another cluster")]
    OtherCluster(String),
    #[error(
        "the controllers lost metadata: this node has applied it up to offset {committed}, but the log of the leader differs from offset {common} on"
    )]
    Diverged { committed: Offset, common: Offset },
    /// A batch of the controllers' metadata log cannot be applied.
    #[error("cannot apply the cluster's metadata: {0}")]
    Apply(#[from] ApplyError),
    /// A snapshot of the controllers is damaged.
    #[error("cannot read the controllers' snapshot: {0}")]
    Snapshot(#[from] SnapshotError),
    #[error("cannot start a thread")]
    Thread(#[source] std::io::Error),
    #[error("the broker is stopping")]
    Stopped,
}

impl StartError {
    pub(super) fn is_no_room(&self) -> bool {
        matches!(self, StartError::Storage(error) | StartError::Append(AppendError::Storage(error)) if error.is_no_room())
    }

    /// Turns an error from a full disk into [`StartError::Full`], which names the log directory.
    pub(super) fn in_folder(self, folder: &Path) -> StartError {
        match self {
            StartError::Storage(source)
            | StartError::Open(OpenError::Storage(source))
            | StartError::Append(AppendError::Storage(source))
                if source.is_no_room() =>
            {
                StartError::Full { folder: folder.into(), source }
            }
            other => other,
        }
    }
}

/// A node that continues with a gap in its metadata serves wrong data, and nobody notices.
pub(super) fn end_process(error: &StartError) -> ! {
    let error = with_causes(error);
    tracing::error!(error, "stopping this node at once: the cluster's metadata cannot be applied");
    klog_os::thread::exit_with_error()
}
