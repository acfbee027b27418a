//! Registered brokers: whether they take part in the cluster, and the version of klog that they run.

use std::sync::Arc;

use super::super::error::ClientError;
use super::{Admin, BrokerInfo};
use klog_base::Order as _;
use klog_net::RequestConnection;
use klog_wire::describe_cluster::{DescribeClusterBroker, DescribeClusterRequest};
use klog_wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};

/// First version of DescribeCluster with fenced brokers (KIP-1073).
const WITH_FENCED: i16 = 2;

/// A read-only config of klog's brokers. Only a request that names it gets it.
const KLOG_VERSION: &str = "klog.version";

/// A broker that has joined the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RegisteredBroker {
    pub info: BrokerInfo,
    /// Whether the controller excludes the broker because it gets no heartbeats from it.
    pub fenced: bool,
}

impl Admin {
    /// Describes all registered brokers, sorted by id. Brokers before Kafka 4.0 leave out fenced ones.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn describe_brokers(&self) -> Result<Vec<RegisteredBroker>, ClientError> {
        let timeout = self.client.config().request_timeout;
        let describe = |connection: Arc<RequestConnection>| async move {
            let version = connection.version::<DescribeClusterRequest>()?;
            let request = DescribeClusterRequest {
                include_fenced_brokers: version >= WITH_FENCED,
                ..DescribeClusterRequest::default()
            };
            let response = connection.call_at(&request, version, timeout).await?;
            let message = response.error_message.as_deref();
            ClientError::check(response.error_code, message, || "DescribeCluster".into())?;
            Ok(response)
        };
        let response = match self.client.with_any_broker(describe).await {
            Err(error) if error.withheld().is_some() => {
                let brokers = self.describe_cluster().await?.brokers;
                let live = |info| RegisteredBroker { info, fenced: false };
                return Ok(brokers.into_iter().map(live).collect());
            }
            response => response?,
        };
        let broker = |b: &DescribeClusterBroker| RegisteredBroker {
            info: BrokerInfo {
                id: b.broker_id,
                host: b.host.to_string(),
                port: b.port,
                rack: b.rack.as_ref().map(ToString::to_string),
            },
            fenced: b.is_fenced,
        };
        let mut brokers: Vec<RegisteredBroker> = response.brokers.iter().map(broker).collect();
        brokers.order_by_key(|broker| broker.info.id);
        Ok(brokers)
    }

    /// The version of klog that a broker runs; `None` for other software, which does not tell its
    /// version.
    ///
    /// # Errors
    /// If the broker does not answer, or refuses.
    pub async fn klog_version(&self, broker: i32) -> Result<Option<String>, ClientError> {
        let name = broker.to_string();
        let request = DescribeConfigsRequest {
            resources: vec![DescribeConfigsResource {
                resource_type: super::configs::BROKER,
                resource_name: name.as_str().into(),
                configuration_keys: Some(vec![KLOG_VERSION.into()]),
                ..DescribeConfigsResource::default()
            }],
            ..DescribeConfigsRequest::default()
        };
        let response = self.client.call_broker(broker, &request).await?;
        let Some(result) = response.results.first() else { return Ok(None) };
        let message = result.error_message.as_deref();
        ClientError::check(result.error_code, message, || format!("broker {name}"))?;
        let version = result.configs.iter().find(|config| *config.name == *KLOG_VERSION);
        Ok(version.and_then(|config| config.value.as_ref()).map(ToString::to_string))
    }
}
