//! UnregisterController (key 94), v0. Removes the registration of a controller other than the active one.
//! A controller that still runs registers again.

use super::common::api_error::{ApiError, error_fields};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{ClusterCommand, Command};
use klog_wire::unregister_controller::{UnregisterControllerRequest, UnregisterControllerResponse};

pub fn handle(call: Call<UnregisterControllerRequest>) -> Reply<UnregisterControllerResponse> {
    let id = call.request.controller_id;
    if id == call.node.store.status().leader_id {
        return Reply::ready(UnregisterControllerResponse {
            error_code: ErrorCode::InvalidRequest.to_wire(),
            error_message: Some("the active controller cannot be unregistered".into()),
            ..Default::default()
        });
    }
    let command = Command::Cluster(ClusterCommand::UnregisterController { id });
    Reply::later(async move {
        let outcome = call.node.store.submit(command).await.map_err(ApiError::from);
        let (error_code, error_message) = error_fields(&outcome);
        UnregisterControllerResponse { error_code, error_message, ..Default::default() }
    })
}
