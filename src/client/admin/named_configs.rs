//! The configs of groups, and of subscriptions to the metrics of clients. Neither has to be created.

use super::super::error::ClientError;
use super::configs::{alterable, entries};
use super::{Admin, ConfigChange, ConfigEntry};
use klog_wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use klog_wire::incremental_alter_configs::{AlterConfigsResource, IncrementalAlterConfigsRequest};
use klog_wire::list_config_resources::ListConfigResourcesRequest;

/// With the protocol's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigOwner {
    /// A subscription to the metrics of clients (KIP-714).
    Subscription = 16,
    Group = 32,
}

impl Admin {
    /// The names of the owners that have configs.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn list_config_owners(&self, kind: ConfigOwner) -> Result<Vec<String>, ClientError> {
        let request =
            ListConfigResourcesRequest { resource_types: vec![kind as i8], ..Default::default() };
        let response = self.client.call_any_broker(&request).await?;
        ClientError::check(response.error_code, None, || "ListConfigResources".into())?;
        Ok(response.config_resources.iter().map(|it| it.resource_name.to_string()).collect())
    }

    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn describe_configs_of(
        &self,
        kind: ConfigOwner,
        name: &str,
    ) -> Result<Vec<ConfigEntry>, ClientError> {
        let resource = DescribeConfigsResource {
            resource_type: kind as i8,
            resource_name: name.into(),
            configuration_keys: None,
            ..Default::default()
        };
        let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
        let mut configs = Vec::new();
        for result in self.client.call_any_broker(&request).await?.results {
            ClientError::check(result.error_code, result.error_message.as_deref(), || name.into())?;
            configs.extend(entries(&result));
        }
        Ok(configs)
    }

    /// Applies all changes or none. With `validate_only` the broker only checks them.
    ///
    /// # Errors
    /// If no broker answers, or the broker refuses.
    pub async fn alter_configs_of(
        &self,
        (kind, name): (ConfigOwner, &str),
        changes: &[ConfigChange],
        validate_only: bool,
    ) -> Result<(), ClientError> {
        let resource = AlterConfigsResource {
            resource_type: kind as i8,
            resource_name: name.into(),
            configs: changes.iter().map(alterable).collect(),
            ..Default::default()
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![resource],
            validate_only,
            ..Default::default()
        };
        let results = self.client.call_any_broker(&request).await?.responses;
        results.iter().try_for_each(|it| {
            ClientError::check(it.error_code, it.error_message.as_deref(), || name.into())
        })
    }
}
