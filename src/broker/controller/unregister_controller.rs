//! UnregisterController (key 94), v0. Removes the registration of a controller other than the active one.
//! A controller that still runs registers again.

use crate::base::ErrorCode;
use crate::broker::dispatch::Call;
use crate::broker::reply::Reply;
use crate::meta::ClusterCommand;
use crate::wire::unregister_controller::{
    UnregisterControllerRequest, UnregisterControllerResponse,
};

pub fn handle(call: Call<UnregisterControllerRequest>) -> Reply<UnregisterControllerResponse> {
    let id = call.request.controller_id;
    if id == call.node.store.status().leader_id {
        return Reply::ready(UnregisterControllerResponse {
            error_code: ErrorCode::InvalidRequest.to_wire(),
            error_message: Some("the active controller cannot be unregistered".into()),
            ..Default::default()
        });
    }
    let command = move |_| ClusterCommand::UnregisterController { id };
    super::answer(call, command, |answer| UnregisterControllerResponse {
        error_code: super::code_of(&answer),
        error_message: answer.err().map(|error| error.to_string().into()),
        ..Default::default()
    })
}
