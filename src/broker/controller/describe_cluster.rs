//! DescribeCluster (key 60), v0 to v2, on a controllers' listener: the cluster's id and its
//! controllers (endpoint type 2, KIP-919).

use std::collections::BTreeMap;

use super::Controller;
use crate::base::ErrorCode;
use crate::broker::dispatch::Call;
use crate::broker::reply::Reply;
use crate::meta::records::nodes::ControllerEndpoint;
use crate::quorum::CONTROLLERS;
use crate::raft::Endpoints;
use crate::wire::UnknownTags;
use crate::wire::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};

pub fn handle(call: Call<DescribeClusterRequest>) -> Reply<DescribeClusterResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let Some(controller) =
            node.controller.as_ref().filter(|_| request.endpoint_type == CONTROLLERS)
        else {
            return DescribeClusterResponse {
                error_code: ErrorCode::MismatchedEndpointType.to_wire(),
                error_message: Some(
                    "ask a broker for brokers: controllers list controllers".into(),
                ),
                ..Default::default()
            };
        };
        let quorum = controller.store.describe().await.unwrap_or_default();
        // Registered controllers need not be voters.
        let endpoint =
            |at: &ControllerEndpoint| (at.name.to_string(), at.host.to_string(), at.port);
        let image = node.image();
        let registered = image
            .controllers()
            .map(|it| (it.controller_id, it.end_points.iter().map(endpoint).collect()));
        let all: BTreeMap<i32, Endpoints> = registered.chain(quorum.nodes).collect();
        let nodes = all.into_iter().filter_map(|node| address(controller, &node));
        DescribeClusterResponse {
            endpoint_type: CONTROLLERS,
            cluster_id: controller.cluster_id.as_str().into(),
            controller_id: quorum.leader,
            brokers: nodes.collect(),
            error_message: None,
            unknown_tags: UnknownTags::klog_flag(quorum.is_empty),
            ..Default::default()
        }
    })
}

/// The address of a controller on the listener of this one.
fn address(
    controller: &Controller,
    (broker_id, endpoints): &(i32, Endpoints),
) -> Option<DescribeClusterBroker> {
    let listener = &*controller.endpoint.name;
    let (_, host, port) = endpoints.iter().find(|(name, ..)| name == listener)?;
    let (host, port) = (host.as_str().into(), i32::from(*port));
    Some(DescribeClusterBroker {
        broker_id: *broker_id,
        host,
        port,
        rack: None,
        ..Default::default()
    })
}
