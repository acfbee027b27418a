//! AlterPartition (key 56), v2 to v3. A leader changes the in-sync replicas of its partitions.

use super::common::cluster_command::{code_of, submit};
use crate::api::dispatch::Call;
use crate::meta::{ClusterAnswer, ClusterCommand};
use crate::server::Reply;
use crate::wire::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};

pub fn handle(call: Call<AlterPartitionRequest>) -> Reply<AlterPartitionResponse> {
    submit(call, ClusterCommand::AlterIsr, |answer| match answer {
        Ok(ClusterAnswer::Isr(response)) => response,
        other => AlterPartitionResponse { error_code: code_of(&other), ..Default::default() },
    })
}
