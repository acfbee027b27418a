//! AlterClientQuotas (key 49), v0 to v1. Sets and removes quotas (KIP-546). Refuses an invalid entity,
//! key or value with error 42, and changes nothing of that entity.

use super::common::api_error::ApiError;
use crate::authorization::{Access, Checked, Guarded};
use crate::table::ALTER_QUOTAS;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::{Call, Node};
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command};
use klog_wire::alter_client_quotas::{
    self, AlterClientQuotasRequest, AlterClientQuotasResponse, response,
};

pub fn handle(call: Call<AlterClientQuotasRequest>) -> Reply<AlterClientQuotasResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let entities: Vec<_> = request.entries.iter().map(|entry| entry.entity.clone()).collect();
        let failure = match alter(&node, request).await {
            Ok(ClusterAnswer::Quotas(response)) => return response,
            Ok(_) => ApiError::new(ErrorCode::UnknownServerError, "bug: no answer about quotas"),
            Err(failure) => failure,
        };
        let refused = |entity| response::EntryData {
            error_code: failure.code.to_wire(),
            error_message: Some(failure.message.as_str().into()),
            entity,
            ..Default::default()
        };
        let entries = entities.into_iter().map(refused).collect();
        AlterClientQuotasResponse { entries, ..Default::default() }
    })
}

async fn alter(node: &Node, request: AlterClientQuotasRequest) -> Result<ClusterAnswer, ApiError> {
    let validate_only = request.validate_only;
    let command = Command::Cluster(ClusterCommand::AlterQuotas(request));
    let answer: Answer = if validate_only {
        command.decide(&node.image())?.0
    } else {
        let answer = node.store.submit(command).await?;
        node.server.quotas.refresh(|| node.image());
        answer
    };
    Ok(answer.cluster())
}

impl Guarded for AlterClientQuotasRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AlterClientQuotasResponse> {
        if access.allows_cluster(ALTER_QUOTAS) {
            return Checked::Allowed;
        }
        let entry = |entry: &alter_client_quotas::EntryData| response::EntryData {
            error_code: ALTER_QUOTAS.error().to_wire(),
            entity: entry.entity.clone(),
            ..Default::default()
        };
        let entries = self.entries.iter().map(entry).collect();
        Checked::Refused(AlterClientQuotasResponse { entries, ..Default::default() })
    }
}
