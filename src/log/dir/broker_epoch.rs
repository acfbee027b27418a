//! The broker epoch with which a broker proves to the controller that it has every acknowledged record.
//! A clean stop leaves one, and so does a process that was killed, as long as the machine runs on: the
//! page cache has all that the process has written. A copy of a running broker's directory has the same
//! files, but not the same times of their creation.

use serde::{Deserialize, Serialize};

use super::LogDir;
use crate::error::StorageError;
use crate::file_names::{META_PROPERTIES, REGISTERED, REPLICATION_CHECKPOINT};
use klog_os::OpenMode;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Registered {
    boot_id: String,
    broker_epoch: i64,
    /// When `meta.properties` was created, in ms, if the file system tells.
    created: Option<i64>,
    /// The process has not got as far as to register, after a clean stop.
    #[serde(default)]
    waits: bool,
}

/// A file that was created so much later than it was written is a copy.
const COPIED_AFTER_MS: i64 = 1000;

impl LogDir {
    /// The epoch of the last broker with this directory. `None` if acknowledged records may be missing.
    /// `boot_id` names this run of the machine.
    pub fn last_broker_epoch(&self, boot_id: Option<&str>) -> Option<i64> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct CleanShutdown {
            broker_epoch: i64,
        }
        if let Some(mark) = &self.clean_shutdown_file {
            let mark: CleanShutdown = serde_json::from_slice(mark).ok()?;
            return Some(mark.broker_epoch);
        }
        let mark = self.registered()?;
        let is_same_run = !self.fsync_failed && Some(&*mark.boot_id) == boot_id;
        (is_same_run && !self.is_restored(&mark)).then_some(mark.broker_epoch)
    }

    /// Whether the last broker that served from this directory did not stop cleanly.
    pub fn was_killed(&self) -> bool {
        self.clean_shutdown_file.is_none() && self.registered().is_none_or(|mark| !mark.waits)
    }

    fn registered(&self) -> Option<Registered> {
        serde_json::from_slice(&self.os.disk.read(&self.folder.join(REGISTERED)).ok()??).ok()
    }

    fn created(&self, name: &str) -> Option<i64> {
        self.os.disk.created(&self.folder.join(name)).map(|created| created.0)
    }

    /// Whether the directory is a copy, or a copy has replaced the file that changes all the time.
    fn is_restored(&self, mark: &Registered) -> bool {
        let file = self.os.disk.open(&self.folder.join(REPLICATION_CHECKPOINT), OpenMode::Read);
        let written = file.and_then(|file| file.modified()).ok();
        let times = self.created(REPLICATION_CHECKPOINT).zip(written);
        times.is_some_and(|(created, written)| created > written.0 + COPIED_AFTER_MS)
            || mark.created.is_some() && mark.created != self.created(META_PROPERTIES)
    }

    /// Notes the epoch of a registered broker. The file needs no sync: it has no meaning after a
    /// restart of the machine. A broker that `serves` nothing yet passes on the epoch of a clean stop.
    ///
    /// # Errors
    /// The disk failed or is full.
    pub fn note_registration(
        &self,
        boot_id: &str,
        broker_epoch: i64,
        serves: bool,
    ) -> Result<(), StorageError> {
        let path = self.folder.join(REGISTERED);
        let failed = |error: std::io::Error| StorageError::at("write", &path)(error);
        let (boot_id, created) = (boot_id.to_owned(), self.created(META_PROPERTIES));
        let mark = Registered { boot_id, broker_epoch, created, waits: !serves };
        let text = serde_json::to_vec(&mark).map_err(|error| failed(error.into()))?;
        self.os.disk.write(&path, &text).map(drop).map_err(failed)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use crate::{FileCache, LogDir};
    use klog_os::Os;

    #[test]
    fn killed_broker_proves_its_records_until_the_machine_restarts() {
        let (os, folder) = (Os::real(), tempfile::tempdir().unwrap());
        let open = || {
            let files = Arc::new(FileCache::new(os.disk.clone(), 16));
            LogDir::open(&os, folder.path(), files).unwrap()
        };
        let dir = open();
        assert_eq!(dir.last_broker_epoch(Some("this run")), None, "it never registered");
        dir.note_registration("this run", 7, true).unwrap();
        drop(dir);
        let dir = open();
        assert_eq!(dir.last_broker_epoch(Some("this run")), Some(7));
        assert_eq!(dir.last_broker_epoch(Some("the next one")), None);
        assert_eq!(dir.last_broker_epoch(None), None);
        dir.write_clean_shutdown(9).unwrap();
        drop(dir);
        let dir = open();
        assert_eq!(dir.last_broker_epoch(Some("the next one")), Some(9), "a clean stop is enough");
        dir.record_fsync_failure();
        drop(dir);
        assert_eq!(open().last_broker_epoch(Some("this run")), None, "the page cache lost records");
    }
}
