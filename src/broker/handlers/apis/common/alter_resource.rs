//! Applies config changes to one resource, for AlterConfigs and IncrementalAlterConfigs.

use std::sync::Arc;

use bytestring::ByteString;

use super::api_error::{ApiError, error_fields};
use super::config_entries::{
    BROKER, BROKER_LOGGER, CLIENT_METRICS, TOPIC, check_broker, check_group, check_subscription,
};
use super::trash;
use crate::authorization::repeated;
use klog_base::ErrorCode;
use klog_connections::LevelError;
use klog_dispatch::Node;
use klog_image::{Command, ConfigOp, ConfigScope, GROUP_RESOURCE as GROUP};
use klog_wire::alter_configs::AlterConfigsResourceResponse;

/// The type and name of a resource, and the changes that a request asks for.
pub type Wanted = ((i8, ByteString), Result<Vec<(String, ConfigOp)>, ApiError>);

/// Changes the configs of each resource. `replace` unsets the configs that are not named.
/// `validate_only` changes nothing.
pub(crate) async fn change_each(
    node: &Arc<Node>,
    wanted: Vec<Wanted>,
    replace: bool,
    validate_only: bool,
) -> Vec<AlterConfigsResourceResponse> {
    let duplicates = repeated(wanted.iter().map(|(resource, _)| resource.clone()));
    let mut responses = Vec::new();
    for (resource, changes) in wanted {
        let outcome = match changes {
            _ if duplicates.contains(&resource) => {
                let message = "the request names this resource twice";
                Err(ApiError::new(ErrorCode::InvalidRequest, message))
            }
            Ok(all) => change(node, (resource.0, &resource.1), all, replace, validate_only).await,
            Err(failure) => Err(failure),
        };
        let mut response = AlterConfigsResourceResponse::default();
        (response.error_code, response.error_message) = error_fields(&outcome);
        (response.resource_type, response.resource_name) = resource;
        responses.push(response);
    }
    responses
}

async fn change(
    node: &Arc<Node>,
    (kind, name): (i8, &str),
    changes: Vec<(String, ConfigOp)>,
    replace: bool,
    validate_only: bool,
) -> Result<(), ApiError> {
    if let Some(key) = repeated(changes.iter().map(|(key, _)| key.clone())).into_iter().next() {
        return Err(ApiError::new(ErrorCode::InvalidRequest, format!("{key} is given twice")));
    }
    match kind {
        TOPIC => {
            commit(node, ConfigScope::Topic(name.into()), changes, replace, validate_only).await
        }
        BROKER => {
            if !name.is_empty() {
                check_registered(node, name)?;
            }
            commit(node, ConfigScope::Broker(name.into()), changes, replace, validate_only).await
        }
        GROUP => {
            check_group(name)?;
            commit(node, ConfigScope::Group(name.into()), changes, replace, validate_only).await
        }
        CLIENT_METRICS => {
            check_subscription(name)?;
            commit(node, ConfigScope::ClientMetrics(name.into()), changes, replace, validate_only)
                .await
        }
        BROKER_LOGGER => {
            check_broker(node.config.node_id, name)?;
            set_log_levels(node, &changes, validate_only)
        }
        other => Err(ApiError::new(
            ErrorCode::InvalidRequest,
            format!("klog has no configs for resource type {other}"),
        )),
    }
}

/// A controller changes the configs of any broker of the cluster.
fn check_registered(node: &Node, name: &str) -> Result<(), ApiError> {
    let id = name.parse().ok().filter(|_| node.controller.is_some());
    match id.is_some_and(|id| node.image().broker(id).is_some()) {
        true => Ok(()),
        false => check_broker(node.config.node_id, name),
    }
}

async fn commit(
    node: &Arc<Node>,
    scope: ConfigScope,
    changes: Vec<(String, ConfigOp)>,
    replace: bool,
    validate_only: bool,
) -> Result<(), ApiError> {
    let is_of_broker = matches!(scope, ConfigScope::Broker(_));
    let of_trash = match &scope {
        ConfigScope::Topic(name) => trash::command(node, name, &changes)?,
        _ => None,
    };
    let (broker, is_of_trash) = (node.config.clone(), of_trash.is_some());
    let now = node.os.clock.now();
    let command =
        of_trash.unwrap_or(Command::AlterConfigs { scope, changes, replace, broker, now });
    if validate_only {
        command.decide(&node.image())?;
        return Ok(());
    }
    node.store.submit(command).await?;
    node.apply_metadata().await;
    if is_of_trash {
        node.groups.remove_offsets_of_deleted_topics().await;
    }
    if is_of_broker {
        node.server.apply_limits();
    }
    Ok(())
}

/// Changes log levels: all of them or none.
fn set_log_levels(
    node: &Node,
    changes: &[(String, ConfigOp)],
    validate_only: bool,
) -> Result<(), ApiError> {
    let level = |change: &ConfigOp| match change {
        ConfigOp::Set(level) => Ok(Some(level.clone())),
        ConfigOp::Unset => Ok(None),
        ConfigOp::Append(_) | ConfigOp::Subtract(_) => {
            Err(ApiError::new(ErrorCode::InvalidRequest, "a log level can only be set or unset"))
        }
    };
    let levels: Vec<(&String, Option<String>)> = changes
        .iter()
        .map(|(logger, change)| Ok((logger, level(change)?)))
        .collect::<Result<_, ApiError>>()?;
    for (logger, level) in &levels {
        node.loggers.check(logger, level.as_deref())?;
    }
    for (logger, level) in levels.iter().filter(|_| !validate_only) {
        node.loggers.set(logger, level.as_deref())?;
    }
    Ok(())
}

impl From<LevelError> for ApiError {
    fn from(error: LevelError) -> ApiError {
        let code = match error {
            LevelError::NoLogger(_) | LevelError::NoLevel(_) => ErrorCode::InvalidConfig,
            LevelError::Root => ErrorCode::InvalidRequest,
        };
        ApiError::new(code, error.to_string())
    }
}
