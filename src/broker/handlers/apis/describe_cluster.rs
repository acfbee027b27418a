//! DescribeCluster (key 60), v0 to v2. The brokers and the controller's id. Asking a broker for
//! controllers (endpoint type 2) is error 115. v2: fenced brokers on request.

use std::collections::BTreeMap;

use crate::authorization::{Access, CLUSTER_OPERATIONS, Checked, Guarded};
use crate::table::{FIND_CONTROLLERS, SEE_CONTROLLERS};
use klog_auth::CLUSTER_NAME;
use klog_base::{ErrorCode, host_port};
use klog_connections::Reply;
use klog_connections::endpoints::endpoint;
use klog_controller::Controller;
use klog_dispatch::Call;
use klog_image::Image;
use klog_image::records::nodes::ControllerEndpoint;
use klog_quorum::{CONTROLLERS, KnownNode, NodeFacts};
use klog_raft::Endpoints;
use klog_wire::Fields as _;
use klog_wire::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};

const BROKERS: i8 = 1;

pub fn handle(call: Call<DescribeClusterRequest>) -> Reply<DescribeClusterResponse> {
    if call.origin.is_for_controller {
        return describe_controllers(call);
    }
    let Call { node, origin, request, .. } = call;
    if request.endpoint_type != BROKERS {
        let (code, message) = match request.endpoint_type {
            CONTROLLERS => (
                ErrorCode::MismatchedEndpointType,
                "ask a controller for controllers: brokers only list brokers".to_owned(),
            ),
            other => (ErrorCode::UnsupportedEndpointType, format!("unknown endpoint type {other}")),
        };
        return Reply::ready(DescribeClusterResponse {
            error_code: code.to_wire(),
            error_message: Some(message.into()),
            ..Default::default()
        });
    }
    let image = node.image();
    let shown = image.brokers().filter(|broker| !broker.fenced || request.include_fenced_brokers);
    let brokers = shown.filter_map(|broker| {
        let address = endpoint(broker, &origin.listener)?;
        Some(DescribeClusterBroker {
            broker_id: broker.broker_id,
            host: address.host.clone(),
            port: i32::from(address.port),
            rack: broker.rack.clone(),
            is_fenced: broker.fenced,
            ..Default::default()
        })
    });
    let operations = request.include_cluster_authorized_operations;
    Reply::ready(DescribeClusterResponse {
        endpoint_type: BROKERS,
        cluster_id: node.cluster_id.as_str().into(),
        // Clients reach no controller of a cluster. Brokers forward the requests for it.
        controller_id: node.config.node_id,
        brokers: brokers.collect(),
        cluster_authorized_operations: if operations { CLUSTER_OPERATIONS } else { i32::MIN },
        ..Default::default()
    })
}

/// The cluster's id and its controllers (KIP-919).
fn describe_controllers(call: Call<DescribeClusterRequest>) -> Reply<DescribeClusterResponse> {
    let Call { node, origin, request, .. } = call;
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
        let nodes = Vec::from_iter(all.into_iter().filter_map(|node| address(controller, &node)));
        let facts = facts(controller, &image, &nodes);
        let rival = request.unknown_tags.klog().filter(|id| **id != image.generation_id().0[..]);
        if rival.is_some() && facts.is_active && node.server.log_limiter.allow().is_some() {
            let peer = origin.peer.ip();
            tracing::error!(%peer, "another branch of this cluster has an active controller; the later one stops");
        }
        DescribeClusterResponse {
            endpoint_type: CONTROLLERS,
            cluster_id: controller.cluster_id.as_str().into(),
            controller_id: quorum.leader,
            brokers: nodes,
            error_message: None,
            unknown_tags: facts.tags(quorum.is_empty),
            ..Default::default()
        }
    })
}

fn facts(
    controller: &Controller,
    image: &Image,
    controllers: &[DescribeClusterBroker],
) -> NodeFacts {
    let mut nodes: BTreeMap<i32, KnownNode> = BTreeMap::new();
    for at in controllers {
        nodes.entry(at.broker_id).or_default().controller = Some(host_port(&at.host, at.port));
    }
    for broker in image.brokers() {
        let addresses = broker.end_points.iter().map(|at| host_port(&at.host, at.port));
        nodes.entry(broker.broker_id).or_default().broker = addresses.collect();
    }
    NodeFacts {
        node: controller.store.node(),
        address: Some(host_port(&controller.endpoint.host, controller.endpoint.port)),
        is_active: controller.is_active(),
        fork: image.generation().map(|it| (it.forked_at.0, it.id.to_string())),
        copy_of: controller.store.copy_of().map(str::to_owned),
        nodes: nodes.into_iter().map(|(id, node)| KnownNode { id, ..node }).collect(),
        ..NodeFacts::default()
    }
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

impl Guarded for DescribeClusterRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DescribeClusterResponse> {
        // Nodes ask for the controllers before they join.
        let may_ask = || {
            access.permits(FIND_CONTROLLERS, CLUSTER_NAME) || access.allows_cluster(SEE_CONTROLLERS)
        };
        if access.for_controller && !may_ask() {
            return Checked::Refused(DescribeClusterResponse::failed(SEE_CONTROLLERS.error()));
        }
        if !self.include_cluster_authorized_operations {
            return Checked::Allowed;
        }
        let access = access.clone();
        Checked::partly(move |response: &mut DescribeClusterResponse| {
            response.cluster_authorized_operations =
                access.cluster_operations(crate::table::SEE_CLUSTER);
        })
    }
}
