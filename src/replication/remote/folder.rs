//! A folder in a bucket, and the JSON documents in it.
//!
//! A document has two lines of JSON: its content, and the format with the content's checksum.

use std::sync::Arc;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::RemoteError;
use super::store::{self, Condition, Listing, Pending, Store, Version};
use klog_base::HashMap;
use klog_base::Order as _;
use klog_config::{BucketUrl, RemoteConfig};
use klog_dial::Dialer;
use klog_os::sync::Mutex;

const FORMAT: u32 = 1;
/// klog's folders are not nested deeper.
const MAX_DEPTH: usize = 4;

#[derive(Serialize, Deserialize)]
struct Trailer {
    format: u32,
    crc32c: u32,
}

/// The open stores, by their bucket or root folder.
#[derive(Debug)]
struct Stores {
    config: RemoteConfig,
    dialer: Dialer,
    open: Mutex<HashMap<BucketUrl, Arc<dyn Store>>>,
}

/// A folder in a store. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RemoteFolder {
    url: BucketUrl,
    store: Arc<dyn Store>,
    stores: Arc<Stores>,
}

impl RemoteFolder {
    /// Sends no request.
    ///
    /// # Errors
    /// `Settings`.
    pub fn open(url: &BucketUrl, config: &RemoteConfig) -> Result<RemoteFolder, RemoteError> {
        RemoteFolder::open_through(url, config, Dialer::default())
    }

    /// [`Self::open`] with a proxy or mapped addresses.
    ///
    /// # Errors
    /// `Settings`.
    pub fn open_through(
        url: &BucketUrl,
        config: &RemoteConfig,
        dialer: Dialer,
    ) -> Result<RemoteFolder, RemoteError> {
        let store = store::open(url, config, &dialer)?;
        Ok(RemoteFolder::with_config(url, store, config.clone(), dialer))
    }

    /// A folder in a given store.
    pub fn in_store(url: &BucketUrl, store: Arc<dyn Store>) -> RemoteFolder {
        RemoteFolder::with_config(url, store, RemoteConfig::default(), Dialer::default())
    }

    fn with_config(
        url: &BucketUrl,
        store: Arc<dyn Store>,
        config: RemoteConfig,
        dialer: Dialer,
    ) -> RemoteFolder {
        let open = Mutex::new(HashMap::from_iter([(url.root(), store.clone())]));
        RemoteFolder { url: url.clone(), store, stores: Arc::new(Stores { config, dialer, open }) }
    }

    pub fn url(&self) -> &BucketUrl {
        &self.url
    }

    pub fn join(&self, name: &str) -> RemoteFolder {
        RemoteFolder { url: self.url.join(name), ..self.clone() }
    }

    /// Any other folder, with the same credentials.
    ///
    /// # Errors
    /// `Settings`.
    pub fn other(&self, url: &str) -> Result<RemoteFolder, RemoteError> {
        let invalid = |detail| RemoteError::Settings { url: url.to_owned(), detail };
        let url = BucketUrl::parse(url).map_err(invalid)?;
        let mut open = self.stores.open.lock();
        let store = match open.iter().find(|(root, _)| root.contains(&url)) {
            Some((_, store)) => store.clone(),
            None => {
                let store = store::open(&url, &self.stores.config, &self.stores.dialer)?;
                open.entry(url.root()).or_insert(store).clone()
            }
        };
        Ok(RemoteFolder { url, store, stores: self.stores.clone() })
    }

    pub fn missing(&self, name: &str) -> RemoteError {
        RemoteError::Missing { url: self.url.join(name).to_string() }
    }

    pub fn damaged(&self, name: &str, detail: impl ToString) -> RemoteError {
        RemoteError::Damaged { url: self.url.join(name).to_string(), detail: detail.to_string() }
    }

    /// Reads an object that has to exist.
    pub async fn get(&self, name: &str) -> Result<Bytes, RemoteError> {
        let found = self.store.get(self.url.join(name)).await?;
        found.map(|object| object.bytes).ok_or_else(|| self.missing(name))
    }

    /// The version of an object that has to exist, whatever its content.
    pub async fn version(&self, name: &str) -> Result<Version, RemoteError> {
        let found = self.store.get(self.url.join(name)).await?;
        found.map(|object| object.version).ok_or_else(|| self.missing(name))
    }

    pub fn put(&self, name: &str, bytes: Bytes) -> Pending<Version> {
        self.store.put(self.url.join(name), bytes, Condition::Always)
    }

    /// The names in the folder, sorted.
    pub async fn list(&self) -> Result<Listing, RemoteError> {
        let mut listing = self.store.list(self.url.clone()).await?;
        listing.objects.order();
        listing.folders.order();
        Ok(listing)
    }

    pub fn delete(&self, names: Vec<String>) -> Pending<()> {
        self.store.delete(self.url.clone(), names)
    }

    /// Deletes everything in the folder. Returns the number of objects.
    pub async fn delete_all(&self) -> Result<usize, RemoteError> {
        let (mut todo, mut deleted) = (vec![(self.clone(), 0)], 0);
        let mut emptied = Vec::new();
        while let Some((folder, depth)) = todo.pop() {
            let Listing { objects, folders } = folder.list().await?;
            deleted += objects.len();
            // The manifests go before their segments.
            folder.delete(objects).await?;
            if depth < MAX_DEPTH && !folders.is_empty() {
                todo.extend(folders.iter().map(|name| (folder.join(name), depth + 1)));
                emptied.push(folder);
            }
        }
        // A file system keeps empty folders.
        while let Some(folder) = emptied.pop() {
            folder.delete(Vec::new()).await?;
        }
        Ok(deleted)
    }

    /// Reads a document; `None` if it does not exist.
    pub async fn read<T: DeserializeOwned>(
        &self,
        name: &str,
    ) -> Result<Option<(T, Version)>, RemoteError> {
        let Some(object) = self.store.get(self.url.join(name)).await? else { return Ok(None) };
        let end = memchr::memchr(b'\n', &object.bytes).unwrap_or(0);
        let (content, trailer) = object.bytes.split_at(end);
        let trailer = serde_json::from_slice(trailer);
        let Trailer { format, crc32c } =
            trailer.map_err(|_| self.damaged(name, "the line with the checksum is not valid"))?;
        if format != FORMAT {
            return Err(RemoteError::Format { url: self.url.join(name).to_string(), format });
        }
        if crc32c != crc32c::crc32c(content) {
            return Err(self.damaged(name, "the checksum is wrong"));
        }
        let content = serde_json::from_slice(content).map_err(|error| self.damaged(name, error))?;
        Ok(Some((content, object.version)))
    }

    /// Reads a document that has to exist.
    pub async fn require<T: DeserializeOwned>(&self, name: &str) -> Result<T, RemoteError> {
        let found = self.read(name).await?;
        found.map(|(content, _)| content).ok_or_else(|| self.missing(name))
    }

    pub fn write(&self, name: &str, content: &impl Serialize, when: Condition) -> Pending<Version> {
        self.store.put(self.url.join(name), document(content), when)
    }

    /// Checks that the store honours conditional writes, with a document of this name.
    pub async fn check_conditions(&self, name: &str) -> Result<(), RemoteError> {
        let first = self.write(name, &1, Condition::Always).await?;
        let update = || self.write(name, &2, Condition::Matches(first.clone()));
        let mut updated = update().await;
        if matches!(updated, Err(RemoteError::Conflict { .. })) {
            self.store.switch_version_quoting();
            updated = update().await;
        }
        if let Err(RemoteError::Conflict { url }) = updated {
            let detail = "the store refuses If-Match with the object's own ETag".to_owned();
            return Err(RemoteError::Store { action: "write", url, detail });
        }
        updated?;
        for condition in [Condition::Absent, Condition::Matches(first)] {
            match self.write(name, &3, condition).await {
                Err(RemoteError::Conflict { .. }) => {}
                Err(error) => return Err(error),
                Ok(_) => return Err(RemoteError::Unconditional { url: self.url.to_string() }),
            }
        }
        self.delete(vec![name.to_owned()]).await
    }
}

pub(super) fn document(content: &impl Serialize) -> Bytes {
    let mut bytes = serde_json::to_vec(content).expect("a document has only texts as keys");
    let crc32c = crc32c::crc32c(&bytes);
    bytes.push(b'\n');
    serde_json::to_writer(&mut bytes, &Trailer { format: FORMAT, crc32c }).expect("it is JSON");
    bytes.push(b'\n');
    bytes.into()
}
