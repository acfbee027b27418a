//! ElectLeaders (key 43), v0 to v2. Elects the preferred replicas (type 0), or any live replica of
//! partitions without a leader (type 1). Null partitions mean all.

use crate::authorization::{Access, Checked, Guarded};
use crate::table::ELECT_LEADERS;
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{Answer, ClusterAnswer, ClusterCommand, Command};
use klog_wire::Fields as _;
use klog_wire::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};

pub fn handle(call: Call<ElectLeadersRequest>) -> Reply<ElectLeadersResponse> {
    let Call { node, request, .. } = call;
    Reply::later(async move {
        let command = Command::Cluster(ClusterCommand::ElectLeaders(request));
        let code = match node.store.submit(command).await.map(Answer::cluster) {
            Ok(ClusterAnswer::Elected(response)) => return response,
            Ok(_) => ErrorCode::UnknownServerError,
            Err(error) => error.code(),
        };
        ElectLeadersResponse::failed(code)
    })
}

impl Guarded for ElectLeadersRequest {
    fn authorize(&mut self, access: &Access) -> Checked<ElectLeadersResponse> {
        if access.allows_cluster(ELECT_LEADERS) {
            return Checked::Allowed;
        }
        let error_code = ELECT_LEADERS.error().to_wire();
        let topics = self.topic_partitions.iter().flatten().map(|topic| {
            let partitions = topic.partitions.iter().map(|partition_id| PartitionResult {
                partition_id: *partition_id,
                error_code,
                ..Default::default()
            });
            ReplicaElectionResult {
                topic: topic.topic.clone(),
                partition_result: partitions.collect(),
                ..Default::default()
            }
        });
        Checked::Refused(ElectLeadersResponse {
            replica_election_results: topics.collect(),
            error_code: if access.version >= 1 { error_code } else { 0 },
            ..Default::default()
        })
    }
}
