//! Requests that need one right on the cluster, or are refused as a whole.

use std::collections::BTreeSet;

use bytestring::ByteString;

use super::rights::{
    ALTER_LOG_DIRS, ALTER_QUOTAS, ALTER_USERS, BE_A_NODE, CHANGE_VOTERS, CREATE_ACLS, DELETE_ACLS,
    DESCRIBE_ACLS, DESCRIBE_LOG_DIRS, DESCRIBE_QUORUM, DESCRIBE_QUOTAS, DESCRIBE_USERS,
    ELECT_LEADERS, LIST_CONFIGS, LIST_REASSIGNMENTS, REASSIGN, REPLICATE, UNREGISTER_NODE,
    UPDATE_FEATURES,
};
use super::{Access, Checked, Guarded};
use crate::wire::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};
use crate::wire::allocate_producer_ids::{AllocateProducerIdsRequest, AllocateProducerIdsResponse};
use crate::wire::alter_client_quotas::{
    self, AlterClientQuotasRequest, AlterClientQuotasResponse, response,
};
use crate::wire::alter_partition::{AlterPartitionRequest, AlterPartitionResponse};
use crate::wire::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};
use crate::wire::alter_replica_log_dirs::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult, AlterReplicaLogDirsRequest,
    AlterReplicaLogDirsResponse,
};
use crate::wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse,
    AlterUserScramCredentialsResult,
};
use crate::wire::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
};
use crate::wire::begin_quorum_epoch::{BeginQuorumEpochRequest, BeginQuorumEpochResponse};
use crate::wire::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use crate::wire::broker_registration::{BrokerRegistrationRequest, BrokerRegistrationResponse};
use crate::wire::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse,
};
use crate::wire::create_acls::{AclCreationResult, CreateAclsRequest, CreateAclsResponse};
use crate::wire::delete_acls::{DeleteAclsFilterResult, DeleteAclsRequest, DeleteAclsResponse};
use crate::wire::describe_acls::{DescribeAclsRequest, DescribeAclsResponse};
use crate::wire::describe_client_quotas::{
    DescribeClientQuotasRequest, DescribeClientQuotasResponse,
};
use crate::wire::describe_log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse};
use crate::wire::describe_quorum::{DescribeQuorumRequest, DescribeQuorumResponse};
use crate::wire::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
};
use crate::wire::elect_leaders::{
    ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
};
use crate::wire::end_quorum_epoch::{EndQuorumEpochRequest, EndQuorumEpochResponse};
use crate::wire::envelope::{EnvelopeRequest, EnvelopeResponse};
use crate::wire::fetch::{FetchRequest, FetchResponse};
use crate::wire::fetch_snapshot::{FetchSnapshotRequest, FetchSnapshotResponse};
use crate::wire::list_config_resources::{ListConfigResourcesRequest, ListConfigResourcesResponse};
use crate::wire::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use crate::wire::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};
use crate::wire::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};
use crate::wire::unregister_controller::{
    UnregisterControllerRequest, UnregisterControllerResponse,
};
use crate::wire::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};
use crate::wire::update_raft_voter::{UpdateRaftVoterRequest, UpdateRaftVoterResponse};
use crate::wire::vote::{VoteRequest, VoteResponse};

macro_rules! cluster_requests {
    ($($request:ident => $response:ident, $right:ident;)*) => {$(
        impl Guarded for $request {
            fn authorize(&mut self, access: &Access) -> Checked<$response> {
                match access.allows_cluster($right) {
                    true => Checked::Allowed,
                    false => Checked::Refused($response {
                        error_code: $right.error().to_wire(),
                        ..Default::default()
                    }),
                }
            }
        }
    )*};
}

cluster_requests! {
    DescribeAclsRequest => DescribeAclsResponse, DESCRIBE_ACLS;
    DescribeUserScramCredentialsRequest => DescribeUserScramCredentialsResponse, DESCRIBE_USERS;
    DescribeClientQuotasRequest => DescribeClientQuotasResponse, DESCRIBE_QUOTAS;
    DescribeLogDirsRequest => DescribeLogDirsResponse, DESCRIBE_LOG_DIRS;
    ListConfigResourcesRequest => ListConfigResourcesResponse, LIST_CONFIGS;
    ListPartitionReassignmentsRequest => ListPartitionReassignmentsResponse, LIST_REASSIGNMENTS;
    AlterPartitionReassignmentsRequest => AlterPartitionReassignmentsResponse, REASSIGN;
    DescribeQuorumRequest => DescribeQuorumResponse, DESCRIBE_QUORUM;
    UpdateFeaturesRequest => UpdateFeaturesResponse, UPDATE_FEATURES;
    UnregisterBrokerRequest => UnregisterBrokerResponse, UNREGISTER_NODE;
    UnregisterControllerRequest => UnregisterControllerResponse, UNREGISTER_NODE;
    AddRaftVoterRequest => AddRaftVoterResponse, CHANGE_VOTERS;
    RemoveRaftVoterRequest => RemoveRaftVoterResponse, CHANGE_VOTERS;
    UpdateRaftVoterRequest => UpdateRaftVoterResponse, BE_A_NODE;
    AlterPartitionRequest => AlterPartitionResponse, BE_A_NODE;
    EnvelopeRequest => EnvelopeResponse, BE_A_NODE;
    VoteRequest => VoteResponse, BE_A_NODE;
    BeginQuorumEpochRequest => BeginQuorumEpochResponse, BE_A_NODE;
    EndQuorumEpochRequest => EndQuorumEpochResponse, BE_A_NODE;
    FetchSnapshotRequest => FetchSnapshotResponse, BE_A_NODE;
    BrokerRegistrationRequest => BrokerRegistrationResponse, BE_A_NODE;
    BrokerHeartbeatRequest => BrokerHeartbeatResponse, BE_A_NODE;
    ControllerRegistrationRequest => ControllerRegistrationResponse, BE_A_NODE;
    AllocateProducerIdsRequest => AllocateProducerIdsResponse, BE_A_NODE;
    AssignReplicasToDirsRequest => AssignReplicasToDirsResponse, BE_A_NODE;
}

impl Guarded for FetchRequest {
    /// On a controllers' listener, this is the metadata log. A broker's handler knows the partitions of
    /// a fetch session, which the request does not name, and checks them itself.
    fn authorize(&mut self, access: &Access) -> Checked<FetchResponse> {
        if !access.for_controller || access.allows_cluster(REPLICATE) {
            return Checked::Allowed;
        }
        let error_code = REPLICATE.error().to_wire();
        Checked::Refused(FetchResponse { error_code, ..Default::default() })
    }
}

impl Guarded for CreateAclsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<CreateAclsResponse> {
        if access.allows_cluster(CREATE_ACLS) {
            return Checked::Allowed;
        }
        let error_code = CREATE_ACLS.error().to_wire();
        let result = AclCreationResult { error_code, error_message: None, ..Default::default() };
        let results = vec![result; self.creations.len()];
        Checked::Refused(CreateAclsResponse { results, ..Default::default() })
    }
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

impl Guarded for AlterUserScramCredentialsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AlterUserScramCredentialsResponse> {
        if access.allows_cluster(ALTER_USERS) {
            return Checked::Allowed;
        }
        let deleted = self.deletions.iter().map(|deletion| &deletion.name);
        let names = deleted.chain(self.upsertions.iter().map(|upsertion| &upsertion.name));
        let names: BTreeSet<&ByteString> = names.collect();
        let result = |user: &ByteString| AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: ALTER_USERS.error().to_wire(),
            ..Default::default()
        };
        let results = names.into_iter().map(result).collect();
        Checked::Refused(AlterUserScramCredentialsResponse { results, ..Default::default() })
    }
}

impl Guarded for DeleteAclsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<DeleteAclsResponse> {
        if access.allows_cluster(DELETE_ACLS) {
            return Checked::Allowed;
        }
        let error_code = DELETE_ACLS.error().to_wire();
        let result =
            DeleteAclsFilterResult { error_code, error_message: None, ..Default::default() };
        let filter_results = vec![result; self.filters.len()];
        Checked::Refused(DeleteAclsResponse { filter_results, ..Default::default() })
    }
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

impl Guarded for AlterReplicaLogDirsRequest {
    fn authorize(&mut self, access: &Access) -> Checked<AlterReplicaLogDirsResponse> {
        if access.allows_cluster(ALTER_LOG_DIRS) {
            return Checked::Allowed;
        }
        let topics = self.dirs.iter().flat_map(|dir| &dir.topics).map(|topic| {
            let partitions =
                topic.partitions.iter().map(|index| AlterReplicaLogDirPartitionResult {
                    partition_index: *index,
                    error_code: ALTER_LOG_DIRS.error().to_wire(),
                    ..Default::default()
                });
            AlterReplicaLogDirTopicResult {
                topic_name: topic.name.clone(),
                partitions: partitions.collect(),
                ..Default::default()
            }
        });
        let results = topics.collect();
        Checked::Refused(AlterReplicaLogDirsResponse { results, ..Default::default() })
    }
}
