//! IncrementalAlterConfigs (key 44), v0 to v1 (KIP-339). Operations per config: 0 set, 1 unset, 2
//! append to a list, 3 remove from a list. All changes of a resource apply or none. Naming a
//! resource twice is an error. Resources are topics, brokers (KIP-226), groups, and a broker's log
//! levels (KIP-412).

use super::common::alter_resource::change;
use super::common::api_error::{ApiError, error_fields};
use crate::api::authorization::repeated;
use crate::api::dispatch::Call;
use crate::base::ErrorCode;
use crate::meta::ConfigOp;
use crate::server::Reply;
use crate::wire::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, AlterableConfig,
    IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

pub fn handle(
    call: Call<IncrementalAlterConfigsRequest>,
) -> Reply<IncrementalAlterConfigsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let name = |resource: &AlterConfigsResource| {
            (resource.resource_type, resource.resource_name.clone())
        };
        let duplicates = repeated(request.resources.iter().map(name));
        let mut responses = Vec::new();
        for resource in request.resources {
            let changes: Result<Vec<_>, ApiError> =
                resource.configs.iter().map(parse_change).collect();
            let outcome = match changes {
                _ if duplicates.contains(&name(&resource)) => Err(ApiError::new(
                    ErrorCode::InvalidRequest,
                    "the request names this resource twice",
                )),
                Ok(changes) => {
                    let which = (resource.resource_type, &*resource.resource_name);
                    change(&node, which, changes, false, request.validate_only).await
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
        IncrementalAlterConfigsResponse { responses, ..Default::default() }
    })
}

fn parse_change(config: &AlterableConfig) -> Result<(String, ConfigOp), ApiError> {
    let invalid = |message: String| ApiError::new(ErrorCode::InvalidRequest, message);
    let value = || {
        let value = config.value.as_ref().map(ToString::to_string);
        value.ok_or_else(|| invalid(format!("{} has no value", config.name)))
    };
    let change = match config.config_operation {
        0 => ConfigOp::Set(value()?),
        1 => ConfigOp::Unset,
        2 => ConfigOp::Append(value()?),
        3 => ConfigOp::Subtract(value()?),
        other => return Err(invalid(format!("unknown config operation {other}"))),
    };
    Ok((config.name.to_string(), change))
}
