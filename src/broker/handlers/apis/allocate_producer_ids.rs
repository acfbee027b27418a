//! AllocateProducerIds (key 67), v0. A broker reserves a block of producer ids.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::Command;
use klog_wire::Fields as _;
use klog_wire::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};

/// The size of a block, as in Kafka.
const BLOCK: i32 = 1000;

pub fn handle(call: Call<AllocateProducerIdsRequest>) -> Reply<AllocateProducerIdsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let AllocateProducerIdsRequest { broker_id, broker_epoch, .. } = request;
        let refused = AllocateProducerIdsResponse::failed;
        if node.active_controller().is_none() {
            return refused(ErrorCode::NotController);
        }
        let image = node.image();
        match image.broker(broker_id) {
            None => return refused(ErrorCode::BrokerIdNotRegistered),
            Some(broker) if broker.broker_epoch != broker_epoch => {
                return refused(ErrorCode::StaleBrokerEpoch);
            }
            Some(_) => {}
        }
        let command =
            Command::AllocateProducerIds { broker_id, broker_epoch, count: i64::from(BLOCK) };
        match node.store.submit(command).await {
            Ok(answer) => AllocateProducerIdsResponse {
                producer_id_start: answer.producer_ids().start,
                producer_id_len: BLOCK,
                ..Default::default()
            },
            Err(error) => refused(error.code()),
        }
    })
}
