//! Errors of a log and of its directory, with the Kafka error codes for them.

use std::io;
use std::path::{Path, PathBuf};

use klog_base::{ErrorCode, LeaderEpoch, Offset, ProducerId, TopicId, repair_command};
use klog_record::BatchError;

/// A file operation that failed.
#[derive(Debug, thiserror::Error)]
#[error("{path}: {action} failed", path = path.display())]
pub struct StorageError {
    /// The operation, for example `write`.
    pub action: &'static str,
    pub path: PathBuf,
    pub source: io::Error,
}

impl StorageError {
    /// For use with `map_err`.
    pub fn at(
        action: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> StorageError {
        let path = path.into();
        move |source| StorageError { action, path, source }
    }

    /// The disk is full. Nothing is broken, and appends work again once files are deleted.
    pub fn is_no_room(&self) -> bool {
        matches!(self.source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
    }

    /// The disk itself failed. Other errors come from limits of the process or are temporary.
    pub fn is_disk_failure(&self) -> bool {
        const EIO: i32 = 5;
        const ENXIO: i32 = 6;
        const ENODEV: i32 = 19;
        const EROFS: i32 = 30;
        const EUCLEAN: i32 = 117;
        let code = self.source.raw_os_error();
        code.is_some_and(|code| [EIO, ENXIO, ENODEV, EROFS, EUCLEAN].contains(&code))
    }
}

/// Why a log directory cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LogDirError {
    /// Another process has locked the directory.
    #[error("{folder} is in use by process {pid}", folder = folder.display(), pid = pid.map_or("unknown".into(), |pid| pid.to_string()))]
    InUse {
        folder: PathBuf,
        /// The process that holds the lock, if the kernel reports it.
        pid: Option<i32>,
    },
    /// This process has already opened the directory, under this path or another one.
    #[error("{folder} and {other} are the same directory", folder = folder.display(), other = other.display())]
    Twice { folder: PathBuf, other: PathBuf },
    /// Two directories have the same id, so the partitions of one would be attributed to the other.
    #[error("{folder} and {other} have the same directory.id {id}: one is a copy of the other, or both are the same", folder = folder.display(), other = other.display())]
    SameId { folder: PathBuf, other: PathBuf, id: TopicId },
    /// The directory was written by a Kafka with ZooKeeper, which stores the metadata elsewhere.
    #[error("{folder} belongs to a Kafka with ZooKeeper, which stores the topics' metadata elsewhere", folder = folder.display())]
    ZooKeeper { folder: PathBuf },
    /// The file belongs to another cluster or node, or cannot be parsed.
    #[error("{file}: {detail}", file = file.display())]
    Properties { file: PathBuf, detail: String },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// A batch on disk that differs from what was written. Nothing was changed.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", damage_message(file, *position, *offset, detail))]
pub struct Damage {
    /// The segment file.
    pub file: PathBuf,
    /// Where the damage begins.
    pub position: u64,
    /// The offset that was expected at `position`.
    pub offset: Offset,
    pub detail: String,
}

/// The message for an operator: the damage, its position, and the next step.
fn damage_message(file: &Path, position: u64, offset: Offset, detail: &str) -> String {
    let (name, next_step) = (file.display(), next_step(file));
    format!("{name} is damaged at byte {position} (offset {offset}): {detail}; {next_step}")
}

fn next_step(file: &Path) -> String {
    let save = repair_command(file.parent().unwrap_or(file));
    format!(
        "stop klog, then restore the file from a copy, or recover the valid batches of the partition: {save}"
    )
}

/// Why the log of a partition could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Damage that a crash does not explain. Nothing was changed.
    #[error(
        "{}", damage_message(file, *position, *offset, detail)
    )]
    Damaged {
        /// The segment file.
        file: PathBuf,
        /// The partition's folder.
        folder: PathBuf,
        /// Where the damage begins.
        position: u64,
        /// The offset that was expected at `position`.
        offset: Offset,
        detail: String,
    },
    /// `partition.metadata` names another topic.
    #[error(
        "{file} contains topic id {found}, but the topic has {wanted}; stop klog; if the directory belongs \
         to this topic: rm {file} (klog writes it again); otherwise move the directory away",
        file = file.display()
    )]
    Foreign {
        file: PathBuf,
        /// The topic id in the file.
        found: TopicId,
        /// The topic id of the partition to be opened.
        wanted: TopicId,
    },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

/// Why a batch was not appended.
#[derive(Debug, thiserror::Error)]
pub enum AppendError {
    /// The producer skipped or repeated a sequence number.
    #[error("producer {id} sent sequence {got} after {last}")]
    OutOfOrder {
        id: ProducerId,
        /// The first sequence number of the batch.
        got: i32,
        /// The last sequence number that was appended; -1 if none in this epoch.
        last: i32,
    },
    /// A newer epoch of the producer has written.
    #[error("producer {id} sent epoch {got}, but epoch {current} is current")]
    Fenced { id: ProducerId, got: i16, current: i16 },
    /// The batch belongs to a transaction that is not open in this partition and was not verified.
    #[error("producer {producer_id} has no open transaction in this partition")]
    NotInTransaction {
        /// As the batch has it; possibly -1.
        producer_id: i64,
    },
    /// The first batch of a transaction that may have ended since it was verified.
    #[error("the transaction of producer {producer_id} may have ended since it was verified")]
    GuardVoid { producer_id: i64 },
    /// A batch outside of the transaction that its producer has open in this partition.
    #[error("producer {id} sent a batch outside of its open transaction")]
    OutsideTransaction { id: ProducerId },
    /// A newer epoch of the transaction coordinator has written a marker.
    #[error(
        "a coordinator with epoch {got} sent a marker for producer {id}, but epoch {current} is current"
    )]
    CoordinatorFenced { id: ProducerId, got: i32, current: i32 },
    /// The batch is larger than `segment.bytes`.
    #[error("a batch of {size} bytes does not fit into a segment of {segment_bytes}")]
    TooLarge { size: usize, segment_bytes: u32 },
    /// A leader sent a damaged batch.
    #[error("the leader sent a damaged batch at offset {offset}: {source}")]
    Damaged {
        /// As the batch has it.
        offset: i64,
        source: BatchError,
    },
    /// A leader sent a batch that does not follow the log.
    #[error("the leader sent offsets {first} to {last}, but the log ends at {end}")]
    OutOfPlace { first: i64, last: i64, end: Offset },
    /// A leader sent a batch of an older epoch than the one before.
    #[error("the leader sent a batch of epoch {got} after epoch {latest}")]
    OldEpoch { got: LeaderEpoch, latest: LeaderEpoch },
    /// The write failed and was undone.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// The disk failed earlier, and the log accepts no appends.
    #[error("{partition} is offline because its disk failed")]
    Offline { partition: String },
}

impl AppendError {
    /// The error code for a producer.
    pub fn code(&self) -> ErrorCode {
        match self {
            AppendError::OutOfOrder { .. } => ErrorCode::OutOfOrderSequenceNumber,
            AppendError::Fenced { .. } => ErrorCode::InvalidProducerEpoch,
            AppendError::NotInTransaction { .. }
            | AppendError::GuardVoid { .. }
            | AppendError::OutsideTransaction { .. } => ErrorCode::InvalidTxnState,
            AppendError::CoordinatorFenced { .. } => ErrorCode::TransactionCoordinatorFenced,
            AppendError::TooLarge { .. } => ErrorCode::RecordListTooLarge,
            AppendError::Damaged { source, .. } => source.code(),
            AppendError::OutOfPlace { .. } => ErrorCode::OffsetOutOfRange,
            AppendError::OldEpoch { .. } => ErrorCode::FencedLeaderEpoch,
            AppendError::Storage(_) | AppendError::Offline { .. } => ErrorCode::KafkaStorageError,
        }
    }
}

/// Why a read failed.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The offset is outside of the log.
    #[error("offset {wanted} is outside of {start}..={end}")]
    OutOfRange { wanted: Offset, start: Offset, end: Offset },
    /// The batch at this position cannot be decoded.
    #[error("{} is damaged at byte {position}: {source}; {}", file.display(), next_step(file))]
    Damaged {
        /// The segment file.
        file: PathBuf,
        position: u64,
        source: BatchError,
    },
    /// A check found damage in data from before this start.
    #[error(transparent)]
    Corrupt(Damage),
    /// An index entry does not lead to its batch. The index has to be rebuilt.
    #[error("the index of {file} is wrong", file = file.display())]
    BadIndex {
        /// The segment file.
        file: PathBuf,
    },
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl ReadError {
    /// The error code for a consumer.
    pub fn code(&self) -> ErrorCode {
        match self {
            ReadError::OutOfRange { .. } => ErrorCode::OffsetOutOfRange,
            ReadError::Damaged { .. }
            | ReadError::Corrupt(_)
            | ReadError::BadIndex { .. }
            | ReadError::Storage(_) => ErrorCode::KafkaStorageError,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn damage_message_ends_with_the_repair_command() {
        let file = PathBuf::from("/data/a b-0/00000000000000000000.log");
        let (position, offset, detail) = (70, Offset::new(9), "torn".to_owned());
        let source = BatchError::Crc { stored: 1, computed: 2 };
        let read = [
            ReadError::Damaged { file: file.clone(), position, source },
            ReadError::Corrupt(Damage { file: file.clone(), position, offset, detail }),
        ];
        for error in read {
            let message = error.to_string();
            let command = "klog dump-segment --repair --in-place '/data/a b-0'";
            assert!(message.contains("0000.log is damaged at byte 70"), "{message}");
            assert!(message.ends_with(command), "{message}");
        }
    }
}
