//! S3 and its relatives, through the `object_store` crate and klog's HTTP client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpService,
};
use object_store::path::Path;
use object_store::{
    ClientOptions, Error, ObjectStore as _, ObjectStoreExt as _, PutMode, RetryConfig,
    UpdateVersion,
};

use super::credentials::{self, header_text};
use super::{Condition, Listing, MAX_OBJECT_BYTES, Object, Pending, Store, Version};
use crate::RemoteError;
use klog_base::shortened;
use klog_config::{BucketUrl, RemoteConfig};
use klog_dial::Dialer;
use klog_http_client::{HttpPool, HttpUrl, PoolError};
use klog_login::variable;
use klog_tls::Tls;

#[derive(Debug)]
pub(crate) struct S3 {
    store: Arc<AmazonS3>,
    without_bulk_delete: Arc<AmazonS3>,
    /// Whether `If-Match` carries an ETag without its quotes.
    strips_quotes: AtomicBool,
}

impl S3 {
    pub(crate) fn open(
        url: &BucketUrl,
        bucket: &str,
        config: &RemoteConfig,
        dialer: &Dialer,
    ) -> Result<S3, RemoteError> {
        let refuse = |detail: String| RemoteError::Settings { url: url.to_string(), detail };
        // The callers retry too, and know better for how long.
        let retry = RetryConfig {
            max_retries: 2,
            retry_timeout: Duration::from_secs(20),
            ..RetryConfig::default()
        };
        let pool = HttpPool::new(Tls::default(), dialer.clone(), MAX_OBJECT_BYTES);
        let mut builder = AmazonS3Builder::new()
            .with_bucket_name(bucket)
            .with_retry(retry)
            .with_allow_http(true)
            // A bucket with Object Lock refuses a write without a checksum.
            .with_checksum_algorithm(Checksum::SHA256)
            .with_http_connector(Connector(Arc::new(pool)));
        let region = config.region.clone().or_else(|| variable("AWS_REGION"));
        let region = region.or_else(|| variable("AWS_DEFAULT_REGION"));
        if let Some(region) = &region {
            builder = builder.with_region(header_text("the region", region).map_err(refuse)?);
        }
        let endpoint = config.endpoint.clone().or_else(|| variable("AWS_ENDPOINT_URL_S3"));
        if let Some(endpoint) = endpoint.or_else(|| variable("AWS_ENDPOINT_URL")) {
            if HttpUrl::parse(&endpoint).is_none() {
                let endpoint = klog_base::unless_secret("endpoint", &endpoint);
                return Err(refuse(format!("the endpoint {endpoint:?} is no URL of HTTP")));
            }
            builder = builder.with_endpoint(endpoint);
        }
        let keys = credentials::choose(config, region, dialer).map_err(refuse)?;
        let builder = builder.with_credentials(keys);
        let build = |builder: AmazonS3Builder| {
            builder.build().map(Arc::new).map_err(|error| refuse(error.to_string()))
        };
        Ok(S3 {
            without_bulk_delete: build(builder.clone().with_disable_bulk_delete(true))?,
            store: build(builder)?,
            strips_quotes: AtomicBool::new(false),
        })
    }
}

/// The store's own code and message, if its answer has them.
fn failure(action: &'static str, url: &BucketUrl, error: impl ToString) -> RemoteError {
    let text = error.to_string();
    let element = |name: &str| {
        let (_, rest) = text.split_once(&format!("<{name}>"))?;
        Some(rest.split_once('<')?.0)
    };
    let detail = match (element("Code"), text.rsplit_once("HTTP error: ")) {
        (Some(code), _) => {
            let places = ["Region", "Endpoint"]
                .into_iter()
                .filter_map(|name| Some(format!(" ({}: {})", name.to_lowercase(), element(name)?)));
            let places = String::from_iter(places);
            format!("{code}: {}{places}", element("Message").unwrap_or_default())
        }
        (None, Some((_, cause))) => cause.to_owned(),
        (None, None) => text.clone(),
    };
    let detail = shortened(&detail, 400).replace(char::is_control, " ");
    RemoteError::Store { action, url: url.to_string(), detail }
}

/// A missing bucket has the status of a missing object, and so has a proxy without its store.
fn is_absent(error: &Error) -> bool {
    matches!(error, Error::NotFound { .. }) && error.to_string().contains("NoSuchKey")
}

async fn delete(store: &AmazonS3, keys: Vec<Path>) -> Result<(), Error> {
    let mut deleted = store.delete_stream(Box::pin(stream::iter(keys).map(Ok)));
    while let Some(done) = deleted.next().await {
        if let Some(error) = done.err().filter(|error| !is_absent(error)) {
            return Err(error);
        }
    }
    Ok(())
}

fn key(url: &BucketUrl) -> Result<Path, RemoteError> {
    Path::parse(url.path()).map_err(|error| failure("name", url, error))
}

impl Store for S3 {
    fn get(&self, url: BucketUrl) -> Pending<Option<Object>> {
        let store = self.store.clone();
        Box::pin(async move {
            let found = match store.get(&key(&url)?).await {
                Err(error) if is_absent(&error) => return Ok(None),
                found => found.map_err(|error| failure("read", &url, error))?,
            };
            let version = Version(found.meta.e_tag.clone().unwrap_or_default());
            let bytes = found.bytes().await.map_err(|error| failure("read", &url, error))?;
            Ok(Some(Object { bytes, version }))
        })
    }

    fn put(&self, url: BucketUrl, bytes: Bytes, condition: Condition) -> Pending<Version> {
        let store = self.store.clone();
        let mode = match condition {
            Condition::Always => PutMode::Overwrite,
            Condition::Absent => PutMode::Create,
            Condition::Matches(Version(tag)) => {
                let tag = if self.strips_quotes.load(Relaxed) { tag.replace('"', "") } else { tag };
                PutMode::Update(UpdateVersion { e_tag: Some(tag), version: None })
            }
        };
        Box::pin(async move {
            match store.put_opts(&key(&url)?, bytes.into(), mode.into()).await {
                Ok(put) => Ok(Version(put.e_tag.unwrap_or_default())),
                Err(Error::AlreadyExists { .. } | Error::Precondition { .. }) => {
                    Err(RemoteError::Conflict { url: url.to_string() })
                }
                Err(error) => Err(failure("write", &url, error)),
            }
        })
    }

    fn list(&self, folder: BucketUrl) -> Pending<Listing> {
        let store = self.store.clone();
        Box::pin(async move {
            let found = store.list_with_delimiter(Some(&key(&folder)?)).await;
            let found = found.map_err(|error| failure("list", &folder, error))?;
            let name = |path: &Path| path.filename().map(str::to_owned);
            Ok(Listing {
                objects: found.objects.iter().filter_map(|it| name(&it.location)).collect(),
                folders: found.common_prefixes.iter().filter_map(name).collect(),
            })
        })
    }

    fn delete(&self, folder: BucketUrl, names: Vec<String>) -> Pending<()> {
        let (store, without_bulk_delete) = (self.store.clone(), self.without_bulk_delete.clone());
        Box::pin(async move {
            let keys = names.iter().map(|name| key(&folder.join(name)));
            let keys = keys.collect::<Result<Vec<Path>, _>>()?;
            // Stores without a bulk delete refuse it in many ways.
            let deleted = match delete(&store, keys.clone()).await {
                Err(_) => delete(&without_bulk_delete, keys).await,
                deleted => deleted,
            };
            deleted.map_err(|error| failure("delete in", &folder, error))
        })
    }

    fn switch_version_quoting(&self) {
        self.strips_quotes.fetch_not(Relaxed);
    }
}

#[derive(Clone, Debug)]
struct Connector(Arc<HttpPool<HttpRequestBody>>);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Connector {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let response = self.0.send(request).await.map_err(|error| {
            let kind = match error {
                PoolError::Connect(_) => HttpErrorKind::Connect,
                // A repeated conditional write fails, and the caller then reads the object again.
                PoolError::Interrupted(_) => HttpErrorKind::Request,
                PoolError::TimedOut => HttpErrorKind::Timeout,
                PoolError::Url(_) | PoolError::TooLong => HttpErrorKind::Unknown,
            };
            HttpError::new(kind, error)
        })?;
        Ok(response.map(Into::into))
    }
}
