//! InitProducerId (key 22), v0 to v5. Without a transactional id: a new producer id with epoch 0.
//! With one: the id's producer, with an epoch that fences its predecessor. Each producer id costs
//! memory until it expires, so clients that ask for very many have to wait.
//!
//! - v3: a producer that continues after an error names its id and epoch (KIP-360)
//! - v4: PRODUCER_FENCED

use crate::authorization::{Access, Checked, Guarded};
use crate::table::{INIT_IDEMPOTENT, INIT_TRANSACTION, INIT_TWO_PHASES};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_dispatch::produce::PRODUCE;
use klog_txn::ProducerIdAndEpoch;
use klog_wire::init_producer_id::{InitProducerIdRequest, InitProducerIdResponse};

pub fn handle(call: Call<InitProducerIdRequest>) -> Reply<InitProducerIdResponse> {
    let Call { node, version, request, origin, .. } = call;
    let current = (request.producer_id >= 0)
        .then_some(ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch });
    if (request.producer_id < 0) != (request.producer_epoch < 0) {
        return Reply::ready(failed(ErrorCode::InvalidRequest));
    }
    let wait = node.producer_ids.throttle(&origin.principal, origin.peer.ip());
    Reply::later(async move {
        if !wait.is_zero() {
            tokio::select! {
                biased;
                () = tokio::time::sleep(wait) => {}
                () = node.tasks.stopping() => return failed(ErrorCode::CoordinatorNotAvailable),
            }
        }
        let timeout_ms = request.transaction_timeout_ms;
        let initialized = match &request.transactional_id {
            None => node.producer_ids.next().await.map(|id| ProducerIdAndEpoch { id, epoch: 0 }),
            Some(id) => node.transactions.init(id, timeout_ms, current).await,
        };
        let throttle_time_ms = i32::try_from(wait.as_millis()).unwrap_or(i32::MAX);
        match initialized {
            Ok(ProducerIdAndEpoch { id, epoch }) => InitProducerIdResponse {
                throttle_time_ms,
                producer_id: id,
                producer_epoch: epoch,
                ..Default::default()
            },
            Err(ErrorCode::ProducerFenced) if version < 4 => {
                failed(ErrorCode::InvalidProducerEpoch)
            }
            Err(code) => failed(code),
        }
    })
}

fn failed(code: ErrorCode) -> InitProducerIdResponse {
    InitProducerIdResponse { error_code: code.to_wire(), producer_epoch: -1, ..Default::default() }
}

impl Guarded for InitProducerIdRequest {
    fn authorize(&mut self, access: &Access) -> Checked<InitProducerIdResponse> {
        let refused = match &self.transactional_id {
            Some(id) if !access.allows(INIT_TRANSACTION, id) => INIT_TRANSACTION,
            Some(id) if self.enable2_pc && !access.allows(INIT_TWO_PHASES, id) => INIT_TWO_PHASES,
            None if !access.permits_any(PRODUCE) && !access.allows_cluster(INIT_IDEMPOTENT) => {
                INIT_IDEMPOTENT
            }
            _ => return Checked::Allowed,
        };
        Checked::Refused(InitProducerIdResponse {
            error_code: refused.error().to_wire(),
            producer_epoch: -1,
            ..Default::default()
        })
    }
}
