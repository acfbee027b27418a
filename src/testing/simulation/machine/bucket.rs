//! An object store that all machines reach. It delays requests, fails them, and loses answers.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klog_config::BucketUrl;
use klog_remote::{Condition, Listing, Object, Pending, RemoteError, Store, Version};
use parking_lot::Mutex;
use tokio::time::sleep;

use super::{between, chance};
use crate::remote::SimStore;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BucketFaults {
    /// A request and its answer each take up to this time more.
    pub delay_ms: u64,
    /// The share of requests that are lost, and again of answers, in permille.
    pub lost: u32,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Bucket {
    store: SimStore,
    faults: Arc<Mutex<BucketFaults>>,
}

impl Bucket {
    /// The store of all buckets in this run.
    pub(crate) fn install() -> Bucket {
        let bucket = Bucket::default();
        klog_remote::simulate_store(Some(Arc::new(bucket.clone())));
        bucket
    }

    pub(crate) fn set_faults(&self, faults: BucketFaults) {
        *self.faults.lock() = faults;
    }

    pub(crate) fn has_objects_in(&self, folder: &str) -> bool {
        self.store.objects.lock().keys().any(|key| key.starts_with(folder))
    }

    fn send<T: Send + 'static>(
        &self,
        url: BucketUrl,
        request: impl FnOnce(&SimStore, BucketUrl) -> Pending<T> + Send + 'static,
    ) -> Pending<T> {
        let Bucket { store, faults } = self.clone();
        let BucketFaults { delay_ms, lost } = *faults.lock();
        let travel = move |url: String| async move {
            sleep(Duration::from_millis(between(1, 5 + delay_ms))).await;
            let timeout = RemoteError::Store { action: "reach", url, detail: "timed out".into() };
            if chance(lost) { Err(timeout) } else { Ok(()) }
        };
        Box::pin(async move {
            travel(url.to_string()).await?;
            let outcome = request(&store, url.clone()).await;
            travel(url.to_string()).await?;
            outcome
        })
    }
}

impl Store for Bucket {
    fn get(&self, url: BucketUrl) -> Pending<Option<Object>> {
        self.send(url, SimStore::get)
    }

    fn put(&self, url: BucketUrl, bytes: Bytes, condition: Condition) -> Pending<Version> {
        self.send(url, |store, url| store.put(url, bytes, condition))
    }

    fn list(&self, folder: BucketUrl) -> Pending<Listing> {
        self.send(folder, SimStore::list)
    }

    fn delete(&self, folder: BucketUrl, names: Vec<String>) -> Pending<()> {
        self.send(folder, |store, folder| store.delete(folder, names))
    }
}
