//! Describes and changes the configs of topics and brokers.

use super::super::error::{ClientError, Withheld};
use super::Admin;
use klog_base::{ErrorCode, Order as _};
use klog_wire::Request;
use klog_wire::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResult,
};
use klog_wire::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest,
};

/// The protocol's number for brokers.
pub(super) const BROKER: i8 = 4;

/// A resource that has configs.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum ConfigResource {
    /// By name.
    Topic(String),
    /// `None` for the defaults of all brokers.
    Broker(Option<i32>),
    /// The log levels of a broker.
    BrokerLogger(i32),
}

impl ConfigResource {
    pub(super) fn wire(&self) -> (i8, String) {
        match self {
            ConfigResource::Topic(name) => (2, name.clone()),
            ConfigResource::Broker(id) => (BROKER, id.map(|id| id.to_string()).unwrap_or_default()),
            ConfigResource::BrokerLogger(id) => (8, id.to_string()),
        }
    }

    /// The broker that must handle requests for this resource; `None` if any can.
    fn broker(&self) -> Option<i32> {
        match self {
            ConfigResource::Topic(_) => None,
            ConfigResource::Broker(id) => *id,
            ConfigResource::BrokerLogger(id) => Some(*id),
        }
    }
}

/// The level at which a config value is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigSource {
    /// Set for the topic.
    Topic,
    /// Set for this broker at run time.
    DynamicBroker,
    /// Set for all brokers at run time.
    DynamicDefaultBroker,
    /// Set in the broker's properties file.
    StaticBroker,
    /// Not set; the default applies.
    Default,
    /// The log level of a broker's logger.
    BrokerLogger,
    /// An unknown source, with its number in the protocol.
    Other(i8),
}

impl ConfigSource {
    fn from_wire(raw: i8) -> ConfigSource {
        match raw {
            1 => ConfigSource::Topic,
            2 => ConfigSource::DynamicBroker,
            3 => ConfigSource::DynamicDefaultBroker,
            4 => ConfigSource::StaticBroker,
            5 => ConfigSource::Default,
            6 => ConfigSource::BrokerLogger,
            other => ConfigSource::Other(other),
        }
    }

    /// Kafka's name, for example `DYNAMIC_TOPIC_CONFIG`.
    pub fn name(self) -> &'static str {
        match self {
            ConfigSource::Topic => "DYNAMIC_TOPIC_CONFIG",
            ConfigSource::DynamicBroker => "DYNAMIC_BROKER_CONFIG",
            ConfigSource::DynamicDefaultBroker => "DYNAMIC_DEFAULT_BROKER_CONFIG",
            ConfigSource::StaticBroker => "STATIC_BROKER_CONFIG",
            ConfigSource::Default => "DEFAULT_CONFIG",
            ConfigSource::BrokerLogger => "DYNAMIC_BROKER_LOGGER_CONFIG",
            ConfigSource::Other(_) => "UNKNOWN",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigEntry {
    pub name: String,
    /// `None` for sensitive configs and for those without a value.
    pub value: Option<String>,
    pub source: ConfigSource,
    /// Whether the config cannot be changed at run time.
    pub read_only: bool,
    /// Whether the broker hides the value.
    pub sensitive: bool,
    /// The broker's description of the config, if requested.
    pub documentation: Option<String>,
}

/// An operation on a config.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigOp {
    /// Sets the value.
    Set,
    /// Removes the value, so that the inherited one applies.
    Delete,
    /// Adds entries to a list.
    Append,
    /// Removes entries from a list.
    Subtract,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigChange {
    pub name: String,
    pub op: ConfigOp,
    /// `None` for `Delete`.
    pub value: Option<String>,
}

type PerResource<T> = Vec<(ConfigResource, Result<T, ClientError>)>;

impl Admin {
    /// Describes all configs of these resources, sorted by name.
    ///
    /// # Errors
    /// If no broker answers; per resource the broker's error.
    pub async fn describe_configs(
        &self,
        resources: &[ConfigResource],
        documentation: bool,
    ) -> Result<PerResource<Vec<ConfigEntry>>, ClientError> {
        let mut out = Vec::new();
        for resource in resources {
            let (resource_type, name) = resource.wire();
            let request = DescribeConfigsRequest {
                resources: vec![DescribeConfigsResource {
                    resource_type,
                    resource_name: name.as_str().into(),
                    configuration_keys: None,
                    ..DescribeConfigsResource::default()
                }],
                include_documentation: documentation,
                ..DescribeConfigsRequest::default()
            };
            let response = self.ask_for(resource, &request).await?;
            for result in &response.results {
                let message = result.error_message.as_deref();
                let checked = ClientError::check(result.error_code, message, || name.clone());
                out.push((resource.clone(), checked.map(|()| entries(result))));
            }
        }
        Ok(out)
    }

    /// Changes configs. The changes of one resource apply together or not at all. With
    /// `validate_only` the broker only checks them.
    ///
    /// On a cluster without IncrementalAlterConfigs, the client reads a topic's configs and writes
    /// all of them back, which undoes a simultaneous change by another client.
    ///
    /// # Errors
    /// If no broker answers; per resource the broker's error.
    pub async fn alter_configs(
        &self,
        changes: &[(ConfigResource, Vec<ConfigChange>)],
        validate_only: bool,
    ) -> Result<PerResource<()>, ClientError> {
        let mut out = Vec::new();
        for (resource, changes) in changes {
            let (resource_type, name) = resource.wire();
            let request = IncrementalAlterConfigsRequest {
                resources: vec![AlterConfigsResource {
                    resource_type,
                    resource_name: name.as_str().into(),
                    configs: changes.iter().map(alterable).collect(),
                    ..AlterConfigsResource::default()
                }],
                validate_only,
                ..IncrementalAlterConfigsRequest::default()
            };
            let response = self.ask_for(resource, &request).await;
            let is_absent = match &response {
                Ok(response) => response.responses.iter().any(|result| {
                    ErrorCode::from_wire(result.error_code) == ErrorCode::UnsupportedVersion
                }),
                Err(cause) => cause.withheld() == Some(Withheld::Absent),
            };
            // Only for topics: a broker's description does not tell its own keys from their synonyms.
            if is_absent && matches!(resource, ConfigResource::Topic(_)) {
                let replaced = Box::pin(self.replace_configs(resource, changes, validate_only));
                out.push((resource.clone(), replaced.await?));
                continue;
            }
            for result in &response?.responses {
                let message = result.error_message.as_deref();
                let checked = ClientError::check(result.error_code, message, || name.clone());
                out.push((resource.clone(), checked));
            }
        }
        Ok(out)
    }

    async fn ask_for<R: Request>(
        &self,
        resource: &ConfigResource,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        match resource.broker() {
            None => self.client.call_any_broker(request).await,
            Some(id) => self.client.call_broker(id, request).await,
        }
    }
}

pub(super) fn entries(result: &DescribeConfigsResult) -> Vec<ConfigEntry> {
    let entry = |c: &DescribeConfigsResourceResult| ConfigEntry {
        name: c.name.to_string(),
        value: c.value.as_ref().map(ToString::to_string),
        source: ConfigSource::from_wire(c.config_source),
        read_only: c.read_only,
        sensitive: c.is_sensitive,
        documentation: c.documentation.as_ref().map(ToString::to_string),
    };
    let mut out: Vec<ConfigEntry> = result.configs.iter().map(entry).collect();
    out.order_by(|a, b| a.name.cmp(&b.name));
    out
}

pub(super) fn alterable(change: &ConfigChange) -> AlterableConfig {
    AlterableConfig {
        name: change.name.as_str().into(),
        config_operation: match change.op {
            ConfigOp::Set => 0,
            ConfigOp::Delete => 1,
            ConfigOp::Append => 2,
            ConfigOp::Subtract => 3,
        },
        value: change.value.as_deref().map(Into::into),
        ..AlterableConfig::default()
    }
}
