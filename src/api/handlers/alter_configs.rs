//! AlterConfigs (key 33), v0 to v2. Replaces all configs of a topic, or all run-time configs of a
//! broker: configs that are not named are unset. Clients should prefer IncrementalAlterConfigs
//! (KIP-339).

use super::common::alter_resource::change;
use super::common::api_error::{ApiError, error_fields};
use super::common::config_entries::BROKER_LOGGER;
use crate::api::authorization::repeated;
use crate::api::dispatch::Call;
use crate::base::ErrorCode;
use crate::meta::ConfigOp;
use crate::server::Reply;
use crate::wire::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse, AlterConfigsResponse,
};

pub fn handle(call: Call<AlterConfigsRequest>) -> Reply<AlterConfigsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let name = |resource: &AlterConfigsResource| {
            (resource.resource_type, resource.resource_name.clone())
        };
        let duplicates = repeated(request.resources.iter().map(name));
        let mut responses = Vec::new();
        for resource in request.resources {
            let outcome = match changes(&resource) {
                _ if duplicates.contains(&name(&resource)) => Err(ApiError::new(
                    ErrorCode::InvalidRequest,
                    "the request names this resource twice",
                )),
                Ok(changes) => {
                    let which = (resource.resource_type, &*resource.resource_name);
                    change(&node, which, changes, true, request.validate_only).await
                }
                Err(failure) => Err(failure),
            };
            let (error_code, error_message) = error_fields(&outcome);
            responses.push(AlterConfigsResourceResponse {
                error_code,
                error_message,
                resource_type: resource.resource_type,
                resource_name: resource.resource_name,
                ..Default::default()
            });
        }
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
