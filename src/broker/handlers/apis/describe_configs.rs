//! DescribeConfigs (key 32), v1 to v4. The configs of topics (2), of this broker (4), of groups
//! (32), of subscriptions to clients' metrics (16), and the broker's log levels (8). An empty broker name means the configs set on all brokers
//! at run time. Groups need not exist. v3: types and documentation.
//!
//! A request that names the broker config `klog.version` gets the version of this broker. No list has
//! it: other tools would take it for a setting.

use super::common::api_error::{ApiError, error_fields};
use super::common::config_entries::{
    BROKER, BROKER_LOGGER, CLIENT_METRICS, ConfigEntry, TOPIC, broker_entries, check_broker,
    check_group, client_metrics_entries, dynamic_defaults, group_entries, topic_entries,
};
use super::common::trash;
use klog_base::ErrorCode;
use klog_config::Kind;
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{ConfigResource, GROUP_RESOURCE as GROUP};
use klog_wire::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResourceResult,
    DescribeConfigsResponse, DescribeConfigsResult, DescribeConfigsSynonym,
};

/// The protocol's number for the source of a log level.
const DYNAMIC_BROKER_LOGGER: i8 = 6;
/// The protocol's number for the source of a default.
const DEFAULT: i8 = 5;
const KLOG_VERSION: &str = "klog.version";

pub fn handle(call: Call<DescribeConfigsRequest>) -> Reply<DescribeConfigsResponse> {
    let Call { node, request, .. } = call;
    let results = request.resources.iter().map(|resource| describe(&node, &request, resource));
    Reply::ready(DescribeConfigsResponse { results: results.collect(), ..Default::default() })
}

fn describe(
    node: &Node,
    request: &DescribeConfigsRequest,
    resource: &DescribeConfigsResource,
) -> DescribeConfigsResult {
    let found = match resource.resource_type {
        TOPIC => topic(node, &resource.resource_name),
        BROKER => broker(node, &resource.resource_name),
        CLIENT_METRICS => client_metrics_entries(&node.image(), &resource.resource_name)
            .map(|entries| entries.into_iter().map(result).collect()),
        GROUP => group(node, &resource.resource_name),
        BROKER_LOGGER => check_broker(node.config.node_id, &resource.resource_name)
            .map(|()| node.loggers.all().into_iter().map(logger).collect()),
        other => Err(ApiError::new(
            ErrorCode::InvalidRequest,
            format!("klog has no configs for resource type {other}"),
        )),
    };
    let (error_code, error_message) = error_fields(&found);
    let asked = |name: &str| match &resource.configuration_keys {
        None => true,
        Some(keys) => keys.is_empty() || keys.iter().any(|key| **key == *name),
    };
    let is_broker = resource.resource_type == BROKER && error_code == 0;
    let mut configs = found.unwrap_or_default();
    configs.retain(|config| asked(&config.name));
    let names = resource.configuration_keys.as_deref().unwrap_or_default();
    if is_broker && names.iter().any(|key| **key == *KLOG_VERSION) {
        configs.push(read_only((KLOG_VERSION.into(), env!("CARGO_PKG_VERSION").into())));
    }
    if is_broker && names.iter().any(|key| **key == *trash::TRASH_KEY) {
        configs.extend(trash::list(node).into_iter().map(read_only));
    }
    for config in &mut configs {
        if !request.include_synonyms {
            config.synonyms.clear();
        }
        if !request.include_documentation {
            config.documentation = None;
        }
    }
    DescribeConfigsResult {
        error_code,
        error_message,
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.clone(),
        configs,
        ..Default::default()
    }
}

fn topic(node: &Node, name: &str) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
    let image = node.image();
    if image.topic(name).is_none() {
        return Err(ApiError::new(
            ErrorCode::UnknownTopicOrPartition,
            format!("topic '{name}' does not exist"),
        ));
    }
    let overrides = image.configs(&ConfigResource::topic(name)).cloned().unwrap_or_default();
    let entries = topic_entries(&node.config, &image, &overrides);
    Ok(entries.into_iter().map(result).collect())
}

fn group(node: &Node, name: &str) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
    check_group(name)?;
    let image = node.image();
    let resource = ConfigResource::group(name);
    let overrides = image.configs(&resource).cloned().unwrap_or_default();
    let entries = group_entries(&node.config, &image, &overrides);
    Ok(entries.into_iter().map(result).collect())
}

fn broker(node: &Node, name: &str) -> Result<Vec<DescribeConfigsResourceResult>, ApiError> {
    let image = node.image();
    let entries = if name.is_empty() {
        dynamic_defaults(&image)
    } else {
        check_broker(node.config.node_id, name)?;
        broker_entries(&node.config, &image)
    };
    Ok(entries.into_iter().map(result).collect())
}

/// Kafka's own tool only changes loggers with this source.
fn logger((name, level, _): (&'static str, &'static str, bool)) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: name.into(),
        value: Some(level.into()),
        config_source: DYNAMIC_BROKER_LOGGER,
        config_type: Kind::String as i8,
        documentation: Some("The lowest level that this part of the broker logs.".into()),
        ..Default::default()
    }
}

fn read_only((name, value): (String, String)) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: name.into(),
        value: Some(value.into()),
        read_only: true,
        config_source: DEFAULT,
        config_type: Kind::String as i8,
        ..Default::default()
    }
}

fn result(entry: ConfigEntry) -> DescribeConfigsResourceResult {
    let is_sensitive = entry.is_sensitive;
    let synonyms = entry.synonyms.into_iter().map(|(name, value, source)| DescribeConfigsSynonym {
        name,
        value: value.map(Into::into),
        source: source as i8,
        ..Default::default()
    });
    DescribeConfigsResourceResult {
        name: entry.name,
        value: entry.value.map(Into::into),
        read_only: entry.read_only,
        config_source: entry.source as i8,
        is_sensitive,
        synonyms: synonyms.collect(),
        config_type: entry.kind.map_or(0, |kind| kind as i8),
        documentation: Some(entry.doc.into()),
        ..Default::default()
    }
}
