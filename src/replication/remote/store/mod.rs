//! The four operations that klog needs from an object store, for S3 and for a folder.

#[cfg(feature = "s3")]
mod credentials;
mod directory;
#[cfg(feature = "s3")]
mod s3;

use std::cell::RefCell;
use std::fmt::Debug;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use super::RemoteError;
use klog_config::{BucketUrl, RemoteConfig};
use klog_dial::Dialer;

/// No object of klog is larger.
const MAX_OBJECT_BYTES: u64 = 1 << 30;

/// A request to a store.
pub type Pending<T> = BoxFuture<'static, Result<T, RemoteError>>;

/// Identifies the content of an object, like HTTP's ETag.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Version(pub String);

#[derive(Clone, Debug)]
pub struct Object {
    pub bytes: Bytes,
    /// Only objects whose names end in `.json` need one.
    pub version: Version,
}

/// The state of an object in which a write takes effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Condition {
    Always,
    Absent,
    Matches(Version),
}

/// The names directly in a folder, in any order.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    pub objects: Vec<String>,
    pub folders: Vec<String>,
}

/// An object store. Writes are atomic and durable, and reads and lists see all finished writes.
pub trait Store: Send + Sync + Debug {
    /// `None` only if the store works and has no such object.
    fn get(&self, url: BucketUrl) -> Pending<Option<Object>>;

    /// Fails with `Conflict` unless the condition holds.
    fn put(&self, url: BucketUrl, bytes: Bytes, condition: Condition) -> Pending<Version>;

    fn list(&self, folder: BucketUrl) -> Pending<Listing>;

    /// Deletes objects in a folder. A missing one is no error.
    fn delete(&self, folder: BucketUrl, names: Vec<String>) -> Pending<()>;

    /// Sends versions without their quotes from now on, or with them again. Some stores accept
    /// only one form.
    fn switch_version_quoting(&self) {}
}

thread_local! {
    static SIMULATED: RefCell<Option<Arc<dyn Store>>> = const { RefCell::new(None) };
}

/// Lets `store` hold all buckets of the simulation on this thread; `None` ends that.
pub fn simulate_store(store: Option<Arc<dyn Store>>) {
    SIMULATED.set(store);
}

/// The store that holds `url`. Sends no request.
pub(super) fn open(
    url: &BucketUrl,
    config: &RemoteConfig,
    dialer: &Dialer,
) -> Result<Arc<dyn Store>, RemoteError> {
    if let Some(store) = SIMULATED.with_borrow(Clone::clone) {
        return Ok(store);
    }
    match url.bucket() {
        None => Ok(Arc::new(directory::Directory::new(url))),
        #[cfg(feature = "s3")]
        Some(bucket) => Ok(Arc::new(s3::S3::open(url, bucket, config, dialer)?)),
        #[cfg(not(feature = "s3"))]
        Some(_) => {
            let _ = (config, dialer);
            let detail = "this klog was built without S3".to_owned();
            Err(RemoteError::Settings { url: url.to_string(), detail })
        }
    }
}
