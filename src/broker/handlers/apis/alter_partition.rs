//! AlterPartition (key 56), v2 to v3. A leader changes the in-sync replicas of its partitions.

use super::common::cluster_command::{code_of, submit};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{ClusterAnswer, ClusterCommand};
use klog_wire::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};

pub fn handle(call: Call<AlterPartitionRequest>) -> Reply<AlterPartitionResponse> {
    submit(call, ClusterCommand::AlterIsr, |answer| match answer {
        Ok(ClusterAnswer::Isr(response)) => response,
        other => AlterPartitionResponse { error_code: code_of(&other), ..Default::default() },
    })
}
