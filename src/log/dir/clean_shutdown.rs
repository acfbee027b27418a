//! The clean shutdown file, which the next start finds only after a clean stop.

use super::LogDir;
use crate::error::StorageError;
use crate::file_names::CLEAN_SHUTDOWN;

impl LogDir {
    /// Writes the clean shutdown file again after a refused start that changed nothing, so that the
    /// next start needs no recovery.
    pub fn restore_clean_shutdown(&self) {
        let Some(mark) = &self.clean_shutdown_file else { return };
        let path = self.folder.join(CLEAN_SHUTDOWN);
        if let Err(error) = self.os.disk.replace(&path, mark) {
            tracing::debug!(path = %path.display(), %error, "cannot write the clean shutdown file; the next start runs recovery");
        }
    }

    /// Writes the clean shutdown file, after all logs are closed and the checkpoints written. If
    /// some logs could not be opened, the next start must not trust them, and no file is written.
    ///
    /// Kafka's controller compares `broker_epoch` with the one that it has recorded.
    pub fn write_clean_shutdown(&self, broker_epoch: i64) -> Result<(), StorageError> {
        if !self.checkpoints.is_complete() {
            return Ok(());
        }
        let path = self.folder.join(CLEAN_SHUTDOWN);
        let text = format!(r#"{{"version":0,"brokerEpoch":{broker_epoch}}}"#);
        self.os.disk.replace(&path, text.as_bytes()).map_err(StorageError::at("write", path))
    }
}
