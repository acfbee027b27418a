//! The APIs of a controllers' listener: those that only nodes of the cluster use, and admin requests.

use crate::broker::controller;
use crate::broker::dispatch::{SERVED, Served, serve};

serve! { CONTROLLER_SERVED, controller;
    fetch::FetchRequest, 4..=18;
    alter_partition::AlterPartitionRequest, 2..=3;
    envelope::EnvelopeRequest, 0..=0;
    vote::VoteRequest, 0..=2;
    begin_quorum_epoch::BeginQuorumEpochRequest, 0..=1;
    end_quorum_epoch::EndQuorumEpochRequest, 0..=1;
    fetch_snapshot::FetchSnapshotRequest, 0..=1;
    add_raft_voter::AddRaftVoterRequest, 0..=1;
    remove_raft_voter::RemoveRaftVoterRequest, 0..=0;
    update_raft_voter::UpdateRaftVoterRequest, 0..=0;
    describe_cluster::DescribeClusterRequest, 0..=2;
    broker_registration::BrokerRegistrationRequest, 0..=4;
    broker_heartbeat::BrokerHeartbeatRequest, 0..=2;
    controller_registration::ControllerRegistrationRequest, 0..=0;
    unregister_broker::UnregisterBrokerRequest, 0..=0;
    allocate_producer_ids::AllocateProducerIdsRequest, 0..=0;
    assign_replicas_to_dirs::AssignReplicasToDirsRequest, 0..=0;
}

/// The APIs that controllers serve as brokers do.
const SHARED: [i16; 25] = [
    17, 18, 19, 20, 29, 30, 31, 32, 33, 36, 37, 38, 39, 40, 41, 43, 44, 45, 46, 49, 50, 51, 55, 57,
    94,
];

/// Every API of a controllers' listener.
pub fn controller_served() -> impl Iterator<Item = &'static Served> {
    let shared = SERVED.iter().filter(|served| SHARED.contains(&served.api.key));
    CONTROLLER_SERVED.iter().chain(shared)
}
