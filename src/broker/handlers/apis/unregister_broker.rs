//! UnregisterBroker (key 64), v0. Removes a broker from the cluster and from all partitions' in-sync
//! replicas.

use super::common::cluster_command::{code_of, submit};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::ClusterCommand;
use klog_wire::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

pub fn handle(call: Call<UnregisterBrokerRequest>) -> Reply<UnregisterBrokerResponse> {
    let command =
        |request: UnregisterBrokerRequest| ClusterCommand::Unregister { id: request.broker_id };
    submit(call, command, |answer| UnregisterBrokerResponse {
        error_code: code_of(&answer),
        error_message: answer.err().map(|error| error.to_string().into()),
        ..Default::default()
    })
}
