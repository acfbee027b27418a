//! ControllerRegistration (key 70), v0. Each controller registers itself with the active one (KIP-919).

use super::common::cluster_command::{code_of, submit};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::ClusterCommand;
use klog_wire::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};

pub fn handle(call: Call<ControllerRegistrationRequest>) -> Reply<ControllerRegistrationResponse> {
    submit(call, ClusterCommand::RegisterController, |answer| ControllerRegistrationResponse {
        error_code: code_of(&answer),
        error_message: answer.err().map(|error| error.to_string().into()),
        ..Default::default()
    })
}
