//! ControllerRegistration (key 70), v0. Each controller registers itself with the active one (KIP-919).

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::common::cluster_command::{code_of, submit};
use crate::broker::controller::Controller;
use crate::broker::dispatch::Call;
use crate::broker::reply::Reply;
use crate::meta::{BROKER_FEATURES, ClusterCommand};
use crate::quorum::MetadataStore;
use crate::wire::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse, Feature, Listener,
};

pub fn handle(call: Call<ControllerRegistrationRequest>) -> Reply<ControllerRegistrationResponse> {
    submit(call, ClusterCommand::RegisterController, |answer| ControllerRegistrationResponse {
        error_code: code_of(&answer),
        error_message: answer.err().map(|error| error.to_string().into()),
        ..Default::default()
    })
}
