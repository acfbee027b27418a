//! BrokerHeartbeat (key 63), v0 to v2. Keeps the broker's session, and moves it towards its
//! target state: unfenced, fenced, or shut down.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::asks_for_probes;
use klog_quorum::MetadataStore;
use klog_wire::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use klog_wire::{Fields as _, UnknownTags};

pub fn handle(call: Call<BrokerHeartbeatRequest>) -> Reply<BrokerHeartbeatResponse> {
    let Call { node, origin, request, .. } = call;
    Reply::later(async move {
        let refused = BrokerHeartbeatResponse::failed;
        let Some(controller) = node.active_controller() else {
            return refused(ErrorCode::NotController);
        };
        controller.heard_from(request.broker_id, origin.peer);
        let end = controller.store.status().high_watermark;
        let heard = controller.with_sessions(|sessions, image, now| {
            match image.broker(request.broker_id) {
                None => Err(ErrorCode::BrokerIdNotRegistered),
                Some(broker) if broker.broker_epoch != request.broker_epoch => {
                    Err(ErrorCode::StaleBrokerEpoch)
                }
                Some(broker) => Ok(sessions.heartbeat(image, broker, &request, end, now)),
            }
        });
        let (response, commands) = match heard {
            Ok(heard) => heard,
            Err(code) => return refused(code),
        };
        for command in commands {
            if let Err(error) = controller.submit(command).await {
                return refused(error.code());
            }
        }
        // klog's own field asks for frequent heartbeats.
        let asks = controller.store.image().broker(request.broker_id).is_some_and(asks_for_probes);
        let unknown_tags = UnknownTags::klog_flag(asks && controller.probes_machines);
        BrokerHeartbeatResponse { unknown_tags, ..response }
    })
}
