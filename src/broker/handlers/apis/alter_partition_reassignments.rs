//! AlterPartitionReassignments (key 45), v0 to v1. Begins to move partitions to other brokers, or
//! cancels that. v1: may refuse another number of replicas.

use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command};
use klog_wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};

pub fn handle(
    call: Call<AlterPartitionReassignmentsRequest>,
) -> Reply<AlterPartitionReassignmentsResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let command = Command::Cluster(ClusterCommand::Reassign(request));
        let (code, message) = match node.store.submit(command).await.map(Answer::cluster) {
            Ok(ClusterAnswer::Reassigned(response)) => return response,
            Ok(_) => (ErrorCode::UnknownServerError, None),
            Err(error) => (error.code(), Some(error.to_string().into())),
        };
        AlterPartitionReassignmentsResponse {
            error_code: code.to_wire(),
            error_message: message,
            ..Default::default()
        }
    })
}
