//! AddOffsetsToTxn (key 25), v0 to v4. Adds a group's offsets to a transaction. v2:
//! PRODUCER_FENCED.

use crate::authorization::{Access, Checked, Guarded};
use crate::table::{ADD_GROUP, ADD_OFFSETS_TO_TRANSACTION};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_coordinator::{Durable, InTransaction, until_durable};
use klog_dispatch::{Call, Node};
use klog_txn::{ProducerIdAndEpoch, TxnVersion};
use klog_wire::Fields as _;
use klog_wire::add_offsets_to_txn::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse};

pub fn handle(call: Call<AddOffsetsToTxnRequest>) -> Reply<AddOffsetsToTxnResponse> {
    let Call { node, version, request, .. } = call;
    match add(&node, request) {
        Ok(durable) => {
            Reply::later(
                async move { respond(until_durable(durable).await.err().unwrap_or_default()) },
            )
        }
        Err(ErrorCode::ProducerFenced) if version < 2 => {
            Reply::ready(respond(ErrorCode::InvalidProducerEpoch))
        }
        Err(code) => Reply::ready(respond(code)),
    }
}

fn add(node: &Node, request: AddOffsetsToTxnRequest) -> Result<Durable, ErrorCode> {
    node.transactions.check(&request.transactional_id)?;
    let partition = node.groups.offsets_partition(&request.group_id)?;
    let transaction = InTransaction {
        id: request.transactional_id,
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        version: TxnVersion::V0,
    };
    node.transactions.add(&transaction, &[partition])
}

fn respond(code: ErrorCode) -> AddOffsetsToTxnResponse {
    AddOffsetsToTxnResponse::failed(code)
}

impl Guarded for AddOffsetsToTxnRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AddOffsetsToTxnResponse> {
        let refused = if !access.allows(ADD_OFFSETS_TO_TRANSACTION, &self.transactional_id) {
            ADD_OFFSETS_TO_TRANSACTION
        } else if !access.allows(ADD_GROUP, &self.group_id) {
            ADD_GROUP
        } else {
            return Checked::Allowed;
        };
        let error_code = refused.error().to_wire();
        Checked::Refused(AddOffsetsToTxnResponse { error_code, ..Default::default() })
    }
}
