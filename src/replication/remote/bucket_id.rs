//! The id of a cluster's folder in its bucket. The metadata have it too, so that a node with a wrong
//! address writes nothing. The object is plain text, which an operator can write.

use super::{RemoteError, RemoteFolder};
use klog_base::Protection;

const NAME: &str = "bucket.id";

async fn read(cluster: &RemoteFolder) -> Result<Option<String>, RemoteError> {
    match cluster.get(NAME).await {
        Ok(bytes) => {
            let text = String::from_utf8_lossy(&bytes);
            let id = text.chars().filter(char::is_ascii_graphic).take(64);
            Ok(Some(String::from_iter(id)).filter(|id| !id.is_empty()))
        }
        Err(RemoteError::Missing { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

async fn write(cluster: &RemoteFolder, id: &str) -> Result<(), RemoteError> {
    cluster.put(NAME, format!("{id}\n").into()).await.map(drop)
}

/// The id of the folder. A folder without one gets `new`.
pub async fn find_or_write(cluster: &RemoteFolder, new: String) -> Result<String, RemoteError> {
    match read(cluster).await? {
        Some(id) => Ok(id),
        None => write(cluster, &new).await.map(|()| new),
    }
}

/// Checks that the folder is the one with this id. A folder with other objects of the cluster gets a
/// lost id again: a lifecycle rule may have expired it.
///
/// # Errors
/// `OtherBucket`.
pub async fn require(cluster: &RemoteFolder, id: &str) -> Result<(), RemoteError> {
    let found = read(cluster).await?;
    if found.as_deref() == Some(id) || Protection::BucketId.is_off() {
        return Ok(());
    }
    if found.is_none() && super::catalog::has_topics(cluster).await? {
        return write(cluster, id).await;
    }
    Err(RemoteError::OtherBucket { url: cluster.url().join(NAME).to_string(), id: id.to_owned() })
}
