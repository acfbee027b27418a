//! The settings of tiered storage: the bucket of a broker, and the use that a topic makes of it.

use std::fmt;
use std::path::PathBuf;

use super::broker::BrokerConfig;
use super::key_table::filled_by_rows;
use super::topic::TopicConfig;
use super::value::InvalidValue;
use klog_base::Secret;

/// The topic config that turns tiered storage on.
pub const REMOTE_STORAGE_ENABLE: &str = "remote.storage.enable";
/// Only in CreateTopics: the folder of a topic in a bucket, which the new topic continues.
pub const RESTORE_FROM: &str = "klog.remote.restore";
/// The value of `local.retention.*` that stands for `retention.*`.
const AS_TOTAL: i64 = -2;

/// A folder or an object: `s3://BUCKET/PATH`, or `file:///PATH`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct BucketUrl {
    bucket: Option<String>,
    /// Without slashes at its ends.
    path: String,
}

impl BucketUrl {
    /// Whether a text is meant as such an address.
    pub fn is_meant(text: &str) -> bool {
        text.starts_with("s3://") || text.starts_with("file://")
    }

    /// # Errors
    /// A description of valid addresses.
    pub fn parse(text: &str) -> Result<BucketUrl, InvalidValue> {
        let (bucket, path) = match (text.strip_prefix("s3://"), text.strip_prefix("file:///")) {
            (Some(rest), _) => rest.split_once('/').map_or((Some(rest), ""), |(a, b)| (Some(a), b)),
            (None, Some(path)) if !path.trim_matches('/').is_empty() => (None, path),
            _ => return Err("must look like s3://BUCKET/PREFIX or file:///DIR".into()),
        };
        let is_name = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
        if bucket.is_some_and(|name| name.is_empty() || !name.chars().all(is_name)) {
            return Err(
                "the bucket's name must consist of letters, digits, dots and hyphens".into()
            );
        }
        let parts = Vec::from_iter(path.split('/').filter(|part| !part.is_empty()));
        let is_odd = |part: &&str| matches!(*part, "." | "..") || part.contains(char::is_control);
        if parts.iter().any(is_odd) || path.len() > 1024 {
            return Err(
                "the path must have at most 1024 bytes, and no `..` or control characters".into()
            );
        }
        Ok(BucketUrl { bucket: bucket.map(str::to_owned), path: parts.join("/") })
    }

    /// `None` for a folder of this machine.
    pub fn bucket(&self) -> Option<&str> {
        self.bucket.as_deref()
    }

    pub fn path(&self) -> &str {
        &self.path
    }

    /// The last part of the path.
    pub fn name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or_default()
    }

    pub fn join(&self, name: &str) -> BucketUrl {
        let path =
            if self.path.is_empty() { name.to_owned() } else { format!("{}/{name}", self.path) };
        BucketUrl { bucket: self.bucket.clone(), path }
    }

    pub fn parent(&self) -> BucketUrl {
        let path = self.path.rsplit_once('/').map_or("", |(parent, _)| parent).to_owned();
        BucketUrl { bucket: self.bucket.clone(), path }
    }

    /// The top of the store that is opened for this address: the bucket, or the folder itself.
    pub fn root(&self) -> BucketUrl {
        let path = if self.bucket.is_some() { String::new() } else { self.path.clone() };
        BucketUrl { bucket: self.bucket.clone(), path }
    }

    pub fn contains(&self, other: &BucketUrl) -> bool {
        let rest = other.path.strip_prefix(&self.path);
        let is_below =
            |rest: &str| self.path.is_empty() || rest.is_empty() || rest.starts_with('/');
        self.bucket == other.bucket && rest.is_some_and(is_below)
    }
}

impl fmt::Display for BucketUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.bucket {
            Some(bucket) if self.path.is_empty() => write!(f, "s3://{bucket}"),
            Some(bucket) => write!(f, "s3://{bucket}/{}", self.path),
            None => write!(f, "file:///{}", self.path),
        }
    }
}

/// `klog.remote.*` and `remote.log.manager.*`.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct RemoteConfig {
    /// `None` turns tiered storage off.
    pub url: Option<BucketUrl>,
    pub endpoint: Option<String>,
    pub region: Option<String>,
    pub access_key_id: Option<String>,
    pub secret_access_key: Option<Secret>,
    pub credentials_file: Option<PathBuf>,
    pub machine_role: bool,
    pub cache_bytes: u64,
    pub interval_ms: i64,
    pub copy_bytes_per_second: u64,
    pub fetch_bytes_per_second: u64,
}

impl RemoteConfig {
    /// The settings of a command that opens a bucket without a broker.
    ///
    /// # Errors
    /// The first setting that is refused, and why.
    pub fn of(settings: &[(String, String)]) -> Result<RemoteConfig, String> {
        const KEYS: [&str; 6] = [
            "endpoint",
            "region",
            "access.key.id",
            "secret.access.key",
            "credentials.file",
            "machine.role",
        ];
        let mut config = BrokerConfig::default();
        for (key, value) in settings {
            let is_known = key.strip_prefix("klog.remote.").is_some_and(|it| KEYS.contains(&it));
            let unknown = || Err(format!("is none of klog.remote.{}", KEYS.join(", klog.remote.")));
            let set = config.set_own(key, value).filter(|_| is_known).unwrap_or_else(unknown);
            set.map_err(|why| format!("{key} {why}"))?;
        }
        config.remote.check().map_err(|(key, why)| format!("{key} {why}"))?;
        Ok(config.remote)
    }

    /// # Errors
    /// A key, and why its value is refused.
    pub(super) fn check(&self) -> Result<(), (&'static str, String)> {
        match (&self.access_key_id, &self.secret_access_key) {
            (Some(_), None) => {
                Err(("klog.remote.access.key.id", "needs klog.remote.secret.access.key".into()))
            }
            (None, Some(_)) => {
                Err(("klog.remote.secret.access.key", "needs klog.remote.access.key.id".into()))
            }
            (Some(_), Some(_)) if self.machine_role => Err((
                "klog.remote.machine.role",
                "contradicts the access key; remove one of them".into(),
            )),
            (id, _) if self.credentials_file.is_some() && (id.is_some() || self.machine_role) => {
                Err((
                    "klog.remote.credentials.file",
                    "contradicts the access key or the machine's role; remove one of them".into(),
                ))
            }
            _ => Ok(()),
        }
    }
}

pub(super) fn bucket_url(value: &str) -> Result<Option<BucketUrl>, InvalidValue> {
    Some(value.trim()).filter(|it| !it.is_empty()).map(BucketUrl::parse).transpose()
}

filled_by_rows! {
    /// `remote.*` and `local.retention.*` of a topic.
    #[derive(Clone, PartialEq, Eq, Debug)]
    pub struct TopicTiering {
        pub enable: bool,
        pub local_retention_ms: i64,
        pub local_retention_bytes: i64,
        pub copy_lag_ms: i64,
        pub copy_lag_bytes: i64,
        pub copy_disable: bool,
        pub delete_on_disable: bool,
        /// See [`RESTORE_FROM`].
        pub source: Option<String>,
        /// The partitions below this number continue the source.
        pub source_partitions: i32,
        /// The time of the last fork of the metadata in the topic's life, or 0.
        pub forked_ms: i64,
        /// The times at which the metadata got `retention.ms` and `retention.bytes`, or 0.
        pub retention_set_ms: (i64, i64),
    }
}

impl TopicConfig {
    /// The limits of both tiers together, in ms and in bytes. -1: no limit.
    pub fn total_retention(&self) -> (i64, i64) {
        if self.delete { (self.retention_ms, self.retention_bytes) } else { (-1, -1) }
    }

    /// The same for the segments on a broker's disk.
    pub fn local_retention(&self) -> (i64, i64) {
        let ((ms, bytes), tiering) = (self.total_retention(), &self.tiering);
        let local =
            |own: i64, total: i64| if own == AS_TOTAL || !tiering.enable { total } else { own };
        (local(tiering.local_retention_ms, ms), local(tiering.local_retention_bytes, bytes))
    }

    /// Checks the configs of a tiered topic together.
    ///
    /// # Errors
    /// Why they contradict each other.
    pub fn check_tiering(&self) -> Result<(), String> {
        if self.compact {
            return Err(format!(
                "{REMOTE_STORAGE_ENABLE}=true contradicts cleanup.policy=compact: compaction would have to rewrite the segments in the bucket"
            ));
        }
        let (local, total) = (self.local_retention(), self.total_retention());
        for (unit, local, total) in [("ms", local.0, total.0), ("bytes", local.1, total.1)] {
            let (local_key, total_key) =
                (format!("local.retention.{unit}={local}"), format!("retention.{unit}={total}"));
            if total >= 0 && !(0..=total).contains(&local) {
                return Err(format!("{local_key} must not exceed {total_key}"));
            }
            if self.tiering.copy_disable && local != total {
                return Err(format!(
                    "with remote.log.copy.disable=true, {local_key} must be -2 or equal {total_key}: only uploaded segments can go earlier"
                ));
            }
        }
        Ok(())
    }
}
