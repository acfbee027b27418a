//! IncrementalAlterConfigs (key 44), v0 to v1 (KIP-339). Operations per config: 0 set, 1 unset, 2
//! append to a list, 3 remove from a list. All changes of a resource apply or none. Naming a
//! resource twice is an error. Resources are topics, brokers (KIP-226), groups, and a broker's log
//! levels (KIP-412).

use super::common::alter_resource::change_each;
use super::common::api_error::ApiError;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::ConfigOp;
use klog_wire::incremental_alter_configs::{
    AlterableConfig, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};

pub fn handle(
    call: Call<IncrementalAlterConfigsRequest>,
) -> Reply<IncrementalAlterConfigsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let wanted = request.resources.iter().map(|it| {
            (
                (it.resource_type, it.resource_name.clone()),
                it.configs.iter().map(parse_change).collect(),
            )
        });
        let responses = change_each(&node, wanted.collect(), false, request.validate_only).await;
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
