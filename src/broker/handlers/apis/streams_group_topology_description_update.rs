//! StreamsGroupTopologyDescriptionUpdate (key 93), v0. A member sends the graph of its processors
//! if a heartbeat's response asks for it (KIP-1331). klog never asks, and refuses the request as a
//! Kafka without a plug-in for these descriptions does.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_wire::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest as Request,
    StreamsGroupTopologyDescriptionUpdateResponse as Response,
};

pub fn handle(_: Call<Request>) -> Reply<Response> {
    Reply::ready(Response {
        error_code: ErrorCode::UnsupportedVersion.to_wire(),
        error_message: Some("klog does not store descriptions of topologies".into()),
        ..Default::default()
    })
}
