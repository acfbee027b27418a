//! Writes users into a log directory before its first start. A listener that requires a login needs
//! them: without a first user, no one could create others.

use std::path::Path;

use super::snapshot::{self, Content};
use super::start_error::StartError;
use klog_image::records::security::UserScramCredentialRecord;
use klog_image::{METADATA_VERSION, MetadataRecord};
use klog_log::StorageError;
use klog_log::file_names::{BOOTSTRAP_CHECKPOINT, META_PROPERTIES};
use klog_os::Os;

/// The reason why no user was written.
#[derive(Debug, thiserror::Error)]
pub enum FirstUsersError {
    #[error("{0} belongs to a node that was started before")]
    Started(String),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Damaged(#[from] StartError),
}

/// Adds users to `bootstrap.checkpoint`, from which the first controller copies them into the metadata
/// log. Kafka's tools write the same file. An earlier password of a user is replaced. Creates the
/// directory.
///
/// # Errors
/// See [`FirstUsersError`].
pub fn add_first_users(
    os: &Os,
    folder: &Path,
    users: Vec<UserScramCredentialRecord>,
) -> Result<(), FirstUsersError> {
    let path = folder.join(META_PROPERTIES);
    if os.disk.read(&path).map_err(StorageError::at("read", &path))?.is_some() {
        return Err(FirstUsersError::Started(folder.display().to_string()));
    }
    os.disk.create_private_dir(folder).map_err(StorageError::at("create", folder))?;
    let path = folder.join(BOOTSTRAP_CHECKPOINT);
    let exists = os.disk.read(&path).map_err(StorageError::at("read", &path))?.is_some();
    let mut content = if exists { snapshot::read(&*os.disk, &path)? } else { Content::default() };
    let is_replaced = |record: &MetadataRecord| match record {
        MetadataRecord::UserScramCredential(old) => {
            users.iter().any(|new| new.name == old.name && new.mechanism == old.mechanism)
        }
        _ => false,
    };
    content.records.retain(|record| !is_replaced(record));
    content.records.extend(users.iter().cloned().map(MetadataRecord::from));
    snapshot::write(&*os.disk, &path, 0, &content, METADATA_VERSION, os.clock.now())?;
    Ok(())
}
