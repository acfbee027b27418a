//! AssignReplicasToDirs (key 73), v0. A broker reports the log directories of its replicas.

use super::common::cluster_command::{code_of, submit};
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_image::{ClusterAnswer, ClusterCommand};
use klog_wire::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};

pub fn handle(call: Call<AssignReplicasToDirsRequest>) -> Reply<AssignReplicasToDirsResponse> {
    submit(call, ClusterCommand::AssignDirs, |answer| match answer {
        Ok(ClusterAnswer::Dirs(response)) => response,
        other => AssignReplicasToDirsResponse { error_code: code_of(&other), ..Default::default() },
    })
}
