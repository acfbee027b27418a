//! AlterConfigs (key 33), v0 to v2. Replaces all configs of a topic, or all run-time configs of a
//! broker: configs that are not named are unset. Clients should prefer IncrementalAlterConfigs
//! (KIP-339).

use super::common::alter_resource::change_each;
use super::common::api_error::ApiError;
use super::common::config_entries::BROKER_LOGGER;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::ConfigOp;
use klog_wire::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterConfigsResponse};

pub fn handle(call: Call<AlterConfigsRequest>) -> Reply<AlterConfigsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let wanted = request
            .resources
            .iter()
            .map(|it| ((it.resource_type, it.resource_name.clone()), changes(it)));
        let responses = change_each(&node, wanted.collect(), true, request.validate_only).await;
        AlterConfigsResponse { responses, ..Default::default() }
    })
}

fn changes(resource: &AlterConfigsResource) -> Result<Vec<(String, ConfigOp)>, ApiError> {
    let invalid = |message: String| ApiError::new(ErrorCode::InvalidRequest, message);
    if resource.resource_type == BROKER_LOGGER {
        return Err(invalid("use IncrementalAlterConfigs to change log levels".into()));
    }
    let set = resource.configs.iter().map(|config| match &config.value {
        Some(value) => Ok((config.name.to_string(), ConfigOp::Set(value.to_string()))),
        None => Err(invalid(format!("{} has no value", config.name))),
    });
    set.collect()
}
