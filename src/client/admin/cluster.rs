//! Describes the cluster, its brokers, their log directories and features.

use super::super::error::ClientError;
use super::Admin;
use klog_base::Order as _;
use klog_wire::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use klog_wire::describe_cluster::DescribeClusterRequest;
use klog_wire::describe_log_dirs::DescribeLogDirsRequest;
use klog_wire::metadata::{MetadataRequest, MetadataResponseBroker};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterDescription {
    pub cluster_id: String,
    /// `None` if the cluster has no controller.
    pub controller: Option<i32>,
    /// By node id.
    pub brokers: Vec<BrokerInfo>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BrokerInfo {
    /// The broker's `node.id`.
    pub id: i32,
    /// The advertised host.
    pub host: String,
    /// The advertised port.
    pub port: i32,
    pub rack: Option<String>,
}

/// A log directory of a broker.
#[derive(Clone, Debug)]
pub struct LogDir {
    /// The broker's `node.id`.
    pub broker: i32,
    pub path: String,
    /// The error of a directory that is offline.
    pub error: Option<ClientError>,
    /// Size of the volume; `None` if the broker did not send it.
    pub total_bytes: Option<i64>,
    /// Free space on the volume; `None` if the broker did not send it.
    pub usable_bytes: Option<i64>,
    pub partitions: Vec<LogDirPartition>,
}

/// A partition's replica in a log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirPartition {
    pub topic: String,
    pub partition: i32,
    /// Total size of the segments.
    pub size_bytes: i64,
    /// How many records the replica is behind the leader, or behind the current replica if
    /// `future`.
    pub offset_lag: i64,
    /// Whether this is a new copy that replaces the current replica once it has caught up.
    pub future: bool,
}

/// The features and API versions of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Features {
    /// Supported features: name, lowest and highest level.
    pub supported: Vec<(String, i16, i16)>,
    /// Finalized features: name and level.
    pub finalized: Vec<(String, i16)>,
    /// Increases with each change of the finalized features; `None` if the broker did not send it.
    pub epoch: Option<i64>,
    /// Supported APIs: key, lowest and highest version.
    pub apis: Vec<(i16, i16, i16)>,
}

impl Admin {
    /// Describes the cluster and its brokers.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn describe_cluster(&self) -> Result<ClusterDescription, ClientError> {
        match self.describe_new_cluster().await {
            Err(error) if error.withheld().is_some() => self.describe_old_cluster().await,
            described => described,
        }
    }

    async fn describe_new_cluster(&self) -> Result<ClusterDescription, ClientError> {
        let request = DescribeClusterRequest::default();
        let response = self.client.call_any_broker(&request).await?;
        let message = response.error_message.as_deref();
        ClientError::check(response.error_code, message, || "DescribeCluster".into())?;
        let broker = |b: &klog_wire::describe_cluster::DescribeClusterBroker| BrokerInfo {
            id: b.broker_id,
            host: b.host.to_string(),
            port: b.port,
            rack: b.rack.as_ref().map(ToString::to_string),
        };
        let mut brokers: Vec<BrokerInfo> = response.brokers.iter().map(broker).collect();
        brokers.order_by_key(|b| b.id);
        Ok(ClusterDescription {
            cluster_id: response.cluster_id.to_string(),
            controller: Some(response.controller_id).filter(|id| *id >= 0),
            brokers,
        })
    }

    /// Brokers before 2.8 lack DescribeCluster; their metadata has the same information.
    async fn describe_old_cluster(&self) -> Result<ClusterDescription, ClientError> {
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let response = self.client.call_any_broker(&request).await?;
        let broker = |broker: &MetadataResponseBroker| BrokerInfo {
            id: broker.node_id,
            host: broker.host.to_string(),
            port: broker.port,
            rack: broker.rack.as_ref().map(ToString::to_string),
        };
        let mut brokers: Vec<BrokerInfo> = response.brokers.iter().map(broker).collect();
        brokers.order_by_key(|broker| broker.id);
        Ok(ClusterDescription {
            cluster_id: response.cluster_id.map(|id| id.to_string()).unwrap_or_default(),
            controller: Some(response.controller_id).filter(|id| *id >= 0),
            brokers,
        })
    }

    /// Describes the log directories of all brokers, with the size of each partition.
    ///
    /// # Errors
    /// If a broker does not answer.
    pub async fn describe_log_dirs(&self) -> Result<Vec<LogDir>, ClientError> {
        let mut ids: Vec<i32> = self.client.cluster().brokers.keys().copied().collect();
        ids.order();
        let mut out = Vec::new();
        for broker in ids {
            out.extend(self.describe_log_dirs_of(broker).await?);
        }
        Ok(out)
    }

    /// Describes the log directories of one broker, with the size of each partition.
    ///
    /// # Errors
    /// If the broker does not answer, or refuses.
    pub async fn describe_log_dirs_of(&self, broker: i32) -> Result<Vec<LogDir>, ClientError> {
        let request = DescribeLogDirsRequest { topics: None, ..Default::default() };
        let response = self.client.call_broker(broker, &request).await?;
        ClientError::check(response.error_code, None, || format!("broker {broker}"))?;
        let dirs = response.results.iter().map(|dir| {
            let path = dir.log_dir.to_string();
            let error = ClientError::check(dir.error_code, None, || path.clone()).err();
            let partitions = dir.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|p| LogDirPartition {
                    topic: topic.name.to_string(),
                    partition: p.partition_index,
                    size_bytes: p.partition_size,
                    offset_lag: p.offset_lag,
                    future: p.is_future_key,
                })
            });
            let partitions = partitions.collect();
            let known = |bytes: i64| Some(bytes).filter(|n| *n >= 0);
            let (total_bytes, usable_bytes) = (known(dir.total_bytes), known(dir.usable_bytes));
            LogDir { broker, path, error, total_bytes, usable_bytes, partitions }
        });
        Ok(dirs.collect())
    }

    /// The reason why tiered storage does not work on a broker. Only klog reports one.
    ///
    /// # Errors
    /// If the broker does not answer, or refuses.
    pub async fn bucket_failure(&self, broker: i32) -> Result<Option<String>, ClientError> {
        let request = DescribeLogDirsRequest { topics: Some(Vec::new()), ..Default::default() };
        let response = self.client.call_broker(broker, &request).await?;
        ClientError::check(response.error_code, None, || format!("broker {broker}"))?;
        let reason = response.unknown_tags.klog().map(|text| String::from_utf8_lossy(text));
        Ok(reason.map(|text| text.replace(char::is_control, " ")))
    }

    /// Describes a broker's features and API versions, and the finalized features of the cluster.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn describe_features(&self) -> Result<Features, ClientError> {
        features(&self.client.call_any_broker(&api_versions()).await?)
    }

    /// Like [`Self::describe_features`], for one broker.
    ///
    /// # Errors
    /// If the broker does not answer, or refuses.
    pub async fn describe_features_of(&self, broker: i32) -> Result<Features, ClientError> {
        features(&self.client.call_broker(broker, &api_versions()).await?)
    }
}

fn api_versions() -> ApiVersionsRequest {
    ApiVersionsRequest {
        client_software_name: "klog".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    }
}

fn features(response: &ApiVersionsResponse) -> Result<Features, ClientError> {
    ClientError::check(response.error_code, None, || "ApiVersions".into())?;
    let supported = response.supported_features.iter();
    let finalized = response.finalized_features.iter();
    Ok(Features {
        supported: supported.map(|f| (f.name.to_string(), f.min_version, f.max_version)).collect(),
        finalized: finalized.map(|f| (f.name.to_string(), f.max_version_level)).collect(),
        epoch: Some(response.finalized_features_epoch).filter(|e| *e >= 0),
        apis: response.api_keys.iter().map(|a| (a.api_key, a.min_version, a.max_version)).collect(),
    })
}
