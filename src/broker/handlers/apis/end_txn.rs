//! EndTxn (key 26), v0 to v5. Commits or aborts a transaction. v2: PRODUCER_FENCED; v5: each
//! transaction has its own epoch, and the response holds the next one (KIP-890).

use crate::authorization::{Access, Checked, Guarded};
use crate::table::END_TRANSACTION;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_txn::{EndRequest, ProducerIdAndEpoch, TxnVersion};
use klog_wire::Fields as _;
use klog_wire::end_txn::{EndTxnRequest, EndTxnResponse};

pub fn handle(call: Call<EndTxnRequest>) -> Reply<EndTxnResponse> {
    let Call { node, version, request, origin, .. } = call;
    let ask = EndRequest {
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        commit: request.committed,
        version: if version >= 5 { TxnVersion::V2 } else { TxnVersion::V0 },
        new_producer_id: None,
    };
    let connected = origin.connected;
    if node.transactions.is_late_end(&request.transactional_id, &ask, connected) {
        return Reply::Close;
    }
    Reply::later(async move {
        match node.transactions.end(&request.transactional_id, ask, connected).await {
            Ok(ProducerIdAndEpoch { id, epoch }) => {
                EndTxnResponse { producer_id: id, producer_epoch: epoch, ..Default::default() }
            }
            Err(ErrorCode::ProducerFenced) if version < 2 => {
                failed(ErrorCode::InvalidProducerEpoch)
            }
            Err(code) => failed(code),
        }
    })
}

fn failed(code: ErrorCode) -> EndTxnResponse {
    EndTxnResponse::failed(code)
}

impl Guarded for EndTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<EndTxnResponse> {
        if access.allows(END_TRANSACTION, &self.transactional_id) {
            return Checked::Allowed;
        }
        let error_code = END_TRANSACTION.error().to_wire();
        Checked::Refused(EndTxnResponse { error_code, ..Default::default() })
    }
}
