//! Brings the records that only the bucket has back into the log of a stopped node. The local records
//! stay as they are: a second log takes the older ones, and its segments move in front of them.

use std::ops::Range;
use std::sync::Arc;

use tokio::runtime::Handle;

use super::{Manifest, Pages, Reader, RemoteError, RemoteFolder, View};
use klog_base::{LeaderEpoch, Offset, TopicId, TopicPartition};
use klog_config::TopicConfig;
use klog_log::{AppendError, FileCache, Log, LogDir, OpenError, RecoveryStart, StorageError};
use klog_os::Os;

const CACHE_BYTES: u64 = 128 << 20;

#[derive(Debug, thiserror::Error)]
pub enum RecallError {
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("the bucket has other records than this log from offset {0} on; start the node once")]
    Diverged(Offset),
    #[error("the restored records have transactions without an end, which a local log cannot hold")]
    Torn,
}

/// A local log whose older records are in the bucket.
pub struct Recall {
    log: Log,
    view: View,
}

impl Recall {
    /// `None` if the log lacks nothing. `folder` is that of the partition in the bucket.
    ///
    /// # Errors
    /// See [`RecallError`].
    pub async fn plan(
        dir: &LogDir,
        (partition, topic_id): (&TopicPartition, TopicId),
        folder: RemoteFolder,
    ) -> Result<Option<Recall>, RecallError> {
        let (mut log, _) = dir.open_log(partition, topic_id, Arc::default())?;
        let manifest = match Manifest::load(&folder).await? {
            Some((manifest, _)) if manifest.start() < log.start() => Arc::new(manifest),
            None if log.relies_on_bucket() => return Err(Manifest::missing(&folder).into()),
            _ => return Ok(None),
        };
        let (local_start, end) = (log.first_base(), manifest.end());
        if end < local_start {
            let gap = RemoteError::Gap { url: folder.url().to_string(), end, local_start };
            return if log.relies_on_bucket() { Err(gap.into()) } else { Ok(None) };
        }
        if !manifest.torn.is_empty() {
            return Err(RecallError::Torn);
        }
        let (offsets, epochs) = ((log.start(), log.end()), log.epochs().to_vec());
        let shared = klog_os::sync::Mutex::new(&mut log);
        let crc_at = |at| shared.lock().read(|log| log.crc_at(at)).map_err(RemoteError::local);
        let common = Pages::new(&folder).common_end(&manifest, offsets, &epochs, crc_at).await?;
        // A follower's last records may not be committed, so only the seam counts.
        if common <= offsets.0 && offsets.0 < end.min(offsets.1) {
            return Err(RecallError::Diverged(common));
        }
        Ok(Some(Recall { log, view: View { folder, manifest, local_start } }))
    }

    pub fn offsets(&self) -> Range<Offset> {
        self.view.manifest.start()..self.log.start()
    }

    /// Whether a running broker would delete these records from its disk again.
    pub fn has_local_retention(&self) -> bool {
        self.view.manifest.limits.is_some_and(|limits| limits.local != limits.total)
    }

    /// Copies the records, and returns their bytes.
    ///
    /// # Errors
    /// See [`RecallError`]. The log has its old records then, and a second run completes it.
    pub async fn run(self, os: &Os, dir: &LogDir) -> Result<u64, RecallError> {
        let (partition, start) = (self.log.partition().clone(), self.view.manifest.start());
        // An interrupted run has left these. The next start would also remove them.
        for old in dir.future_folders()?.iter().filter(|old| old.partition == partition) {
            dir.remove(&dir.folder().join(&old.name))?;
        }
        let scratch = dir.folder().join(dir.future_name(&partition));
        let (files, config) =
            (Arc::new(FileCache::new(os.disk.clone(), 16)), TopicConfig::default());
        let from = RecoveryStart { log_start: start, ..Default::default() };
        let (older, _) = Log::open(os, &files, scratch.clone(), partition, config.into(), from)?;
        let copied = self.copy(os, older).await;
        dir.remove(&scratch)?;
        copied
    }

    async fn copy(self, os: &Os, mut older: Log) -> Result<u64, RecallError> {
        let (reader, mut bytes) = (Reader::new(CACHE_BYTES, &Handle::current()), 0);
        while older.end() < self.view.local_start {
            let read = reader.read(&self.view, older.end(), (usize::MAX, true)).await?.records;
            bytes += read.len() as u64;
            older.append_as_follower(read, LeaderEpoch::new(i32::MAX), os.clock.now())?;
        }
        let own_first = self.log.epochs().first().map(|(epoch, _)| *epoch);
        let ends_at_log = older.end() == self.view.local_start || bytes == 0;
        if !ends_at_log || own_first.is_some() && older.latest_epoch() > own_first {
            return Err(RecallError::Diverged(self.view.local_start));
        }
        self.log.prepend(older, self.view.manifest.start())?;
        Ok(bytes)
    }
}
