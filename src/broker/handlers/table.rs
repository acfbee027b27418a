//! One row for each API: its message, versions, listeners and rights. ApiVersions answers from this
//! table, so klog never advertises an API that it does not handle. `columns.rs` explains the columns.
//! `tests/ci` asks klog and Apache Kafka with each of these rights alone.

use super::columns::apis;
use klog_dispatch::produce::PRODUCE;

apis! { $
    // librdkafka up to 2.11 does not compress for a broker that does not advertise v0.
    produce::ProduceRequest, 3..=13 from 0, Brokers, (in klog_dispatch);
    fetch::FetchRequest, 4..=18, Both, (in klog_dispatch);
    list_offsets::ListOffsetsRequest, 1..=11, Brokers, (guarded LIST_OFFSETS = Describe Topic);
    // To create a topic, one Create is enough.
    metadata::MetadataRequest, 0..=13, Brokers,
        (guarded SEE_TOPIC = Describe Topic, AUTO_CREATE_ANY = Create Cluster,
        AUTO_CREATE = Create Topic; SEE_CLUSTER);
    offset_commit::OffsetCommitRequest, 2..=10, Brokers,
        (guarded COMMIT_IN_GROUP = Read Group, COMMIT_OFFSET = Read Topic);
    offset_fetch::OffsetFetchRequest, 1..=10, Brokers,
        (guarded FETCH_IN_GROUP = Describe Group, FETCH_OFFSET = Describe Topic);
    find_coordinator::FindCoordinatorRequest, 0..=6, Brokers,
        (guarded FIND_GROUP = Describe Group, FIND_TRANSACTION = Describe TransactionalId,
        FIND_SHARE_STATE = ClusterAction Cluster);
    join_group::JoinGroupRequest, 0..=9, Brokers, (needs Read Group);
    heartbeat::HeartbeatRequest, 0..=4, Brokers, (needs Read Group);
    leave_group::LeaveGroupRequest, 0..=5, Brokers, (needs Read Group);
    sync_group::SyncGroupRequest, 0..=5, Brokers, (needs Read Group);
    describe_groups::DescribeGroupsRequest, 0..=6, Brokers,
        (guarded DESCRIBE_GROUP = Describe Group);
    // A single one is enough.
    list_groups::ListGroupsRequest, 0..=5, Brokers,
        (guarded LIST_ALL_GROUPS = Describe Cluster, LIST_GROUP = Describe Group);
    sasl_handshake::SaslHandshakeRequest, 0..=1, Both, (open);
    api_versions::ApiVersionsRequest, 0..=5, Both, (open);
    // One of the first two is enough. A restore can read any topic in the bucket. The last one
    // shows the new topic's configs.
    create_topics::CreateTopicsRequest, 2..=7, Forwarded,
        (guarded CREATE_ANY_TOPIC = Create Cluster, CREATE_TOPIC = Create Topic,
        RESTORE_TOPIC = Alter Cluster, SEE_NEW_CONFIGS = DescribeConfigs Topic);
    // One of the first two is enough. The last one shows whether the topic exists.
    delete_topics::DeleteTopicsRequest, 1..=6, Forwarded,
        (guarded DELETE_ANY_TOPIC = Delete Cluster, DELETE_TOPIC = Delete Topic,
        SEE_DELETED_TOPIC = Describe Topic);
    delete_records::DeleteRecordsRequest, 0..=2, Brokers, (guarded DELETE_RECORDS = Delete Topic);
    // Without a transactional id, the third one or `PRODUCE` on any topic.
    init_producer_id::InitProducerIdRequest, 0..=5, Brokers,
        (guarded INIT_TRANSACTION = Write TransactionalId,
        INIT_TWO_PHASES = TwoPhaseCommit TransactionalId,
        INIT_IDEMPOTENT = IdempotentWrite Cluster; PRODUCE);
    // Replicas need only the second one.
    offset_for_leader_epoch::OffsetForLeaderEpochRequest, 2..=4, Brokers,
        (guarded FIND_EPOCH = Describe Topic, FIND_EPOCH_AS_REPLICA = ClusterAction Cluster);
    // Brokers need only the last one.
    add_partitions_to_txn::AddPartitionsToTxnRequest, 0..=5, Brokers,
        (guarded ADD_TO_TRANSACTION = Write TransactionalId, ADD_TOPIC = Write Topic,
        ADD_AS_BROKER = ClusterAction Cluster);
    add_offsets_to_txn::AddOffsetsToTxnRequest, 0..=4, Brokers,
        (guarded ADD_OFFSETS_TO_TRANSACTION = Write TransactionalId, ADD_GROUP = Read Group);
    end_txn::EndTxnRequest, 0..=5, Brokers, (guarded END_TRANSACTION = Write TransactionalId);
    // A single one is enough.
    write_txn_markers::WriteTxnMarkersRequest, 1..=2, Brokers,
        (guarded ABORT_TRANSACTION = Alter Cluster, WRITE_MARKERS = ClusterAction Cluster);
    txn_offset_commit::TxnOffsetCommitRequest, 0..=6, Brokers,
        (guarded COMMIT_IN_TRANSACTION = Write TransactionalId,
        COMMIT_GROUP_IN_TRANSACTION = Read Group, COMMIT_OFFSET_IN_TRANSACTION = Read Topic);
    describe_acls::DescribeAclsRequest, 1..=3, Both, (needs Describe Cluster);
    create_acls::CreateAclsRequest, 1..=3, Forwarded, (guarded CREATE_ACLS = Alter Cluster);
    delete_acls::DeleteAclsRequest, 1..=3, Forwarded, (guarded DELETE_ACLS = Alter Cluster);
    describe_configs::DescribeConfigsRequest, 1..=4, Both,
        (guarded DESCRIBE_TOPIC_CONFIGS = DescribeConfigs Topic,
        DESCRIBE_GROUP_CONFIGS = DescribeConfigs Group,
        DESCRIBE_CLUSTER_CONFIGS = DescribeConfigs Cluster; SEE_TOPIC);
    // All but the first three are for dead letters and the trash.
    alter_configs::AlterConfigsRequest, 0..=2, Forwarded,
        (guarded ALTER_TOPIC_CONFIGS = AlterConfigs Topic, ALTER_GROUP_CONFIGS = AlterConfigs Group,
        ALTER_CLUSTER_CONFIGS = AlterConfigs Cluster, WRITE_DEAD_LETTERS = Write Topic,
        COPY_DEAD_LETTERS = Read Group;
        CREATE_ANY_TOPIC, CREATE_TOPIC, DELETE_ANY_TOPIC, DELETE_TOPIC);
    alter_replica_log_dirs::AlterReplicaLogDirsRequest, 1..=2, Brokers,
        (guarded ALTER_LOG_DIRS = Alter Cluster);
    describe_log_dirs::DescribeLogDirsRequest, 1..=5, Brokers, (needs Describe Cluster);
    sasl_authenticate::SaslAuthenticateRequest, 0..=2, Both, (open);
    create_partitions::CreatePartitionsRequest, 0..=3, Forwarded,
        (guarded CREATE_PARTITIONS = Alter Topic);
    create_delegation_token::CreateDelegationTokenRequest, 1..=3, Forwarded,
        (guarded CREATE_TOKEN = CreateTokens User);
    renew_delegation_token::RenewDelegationTokenRequest, 1..=2, Forwarded, (open);
    expire_delegation_token::ExpireDelegationTokenRequest, 1..=2, Forwarded, (open);
    // A single one is enough.
    describe_delegation_token::DescribeDelegationTokenRequest, 1..=3, Both,
        (guarded DESCRIBE_TOKEN = Describe DelegationToken, DESCRIBE_OWNER = DescribeTokens User);
    delete_groups::DeleteGroupsRequest, 0..=3, Brokers, (guarded DELETE_GROUP = Delete Group);
    elect_leaders::ElectLeadersRequest, 0..=2, Forwarded, (guarded ELECT_LEADERS = Alter Cluster);
    incremental_alter_configs::IncrementalAlterConfigsRequest, 0..=1, Forwarded,
        (guarded; ALTER_TOPIC_CONFIGS, ALTER_GROUP_CONFIGS, ALTER_CLUSTER_CONFIGS,
        WRITE_DEAD_LETTERS, COPY_DEAD_LETTERS, CREATE_ANY_TOPIC, CREATE_TOPIC, DELETE_ANY_TOPIC,
        DELETE_TOPIC);
    alter_partition_reassignments::AlterPartitionReassignmentsRequest, 0..=1, Forwarded,
        (needs Alter Cluster);
    list_partition_reassignments::ListPartitionReassignmentsRequest, 0..=0, Forwarded,
        (needs Describe Cluster);
    offset_delete::OffsetDeleteRequest, 0..=0, Brokers,
        (guarded DELETE_IN_GROUP = Delete Group, DELETE_OFFSET = Read Topic);
    describe_client_quotas::DescribeClientQuotasRequest, 0..=1, Brokers,
        (needs DescribeConfigs Cluster);
    alter_client_quotas::AlterClientQuotasRequest, 0..=1, Forwarded,
        (guarded ALTER_QUOTAS = AlterConfigs Cluster);
    describe_user_scram_credentials::DescribeUserScramCredentialsRequest, 0..=0, Both,
        (needs Describe Cluster);
    alter_user_scram_credentials::AlterUserScramCredentialsRequest, 0..=0, Forwarded,
        (guarded ALTER_USERS = Alter Cluster);
    vote::VoteRequest, 0..=2, Controllers by quorum_api, (needs ClusterAction Cluster);
    begin_quorum_epoch::BeginQuorumEpochRequest, 0..=1, Controllers by quorum_api,
        (needs ClusterAction Cluster);
    end_quorum_epoch::EndQuorumEpochRequest, 0..=1, Controllers by quorum_api,
        (needs ClusterAction Cluster);
    describe_quorum::DescribeQuorumRequest, 0..=2, Forwarded, (needs Describe Cluster);
    alter_partition::AlterPartitionRequest, 2..=3, Controllers, (needs ClusterAction Cluster);
    update_features::UpdateFeaturesRequest, 0..=2, Forwarded, (needs Alter Cluster);
    envelope::EnvelopeRequest, 0..=0, Controllers, (needs ClusterAction Cluster);
    fetch_snapshot::FetchSnapshotRequest, 0..=1, Controllers by quorum_api,
        (needs ClusterAction Cluster);
    // On a controller's listener, one of the last two is enough.
    describe_cluster::DescribeClusterRequest, 0..=2, Both,
        (guarded SEE_CLUSTER = Describe Cluster, SEE_CONTROLLERS = Alter Cluster,
        FIND_CONTROLLERS = ClusterAction Cluster);
    describe_producers::DescribeProducersRequest, 0..=0, Brokers,
        (guarded DESCRIBE_PRODUCERS = Read Topic);
    broker_registration::BrokerRegistrationRequest, 0..=4, Controllers,
        (needs ClusterAction Cluster);
    broker_heartbeat::BrokerHeartbeatRequest, 0..=2, Controllers, (needs ClusterAction Cluster);
    unregister_broker::UnregisterBrokerRequest, 0..=0, ForwardedOnly, (needs Alter Cluster);
    describe_transactions::DescribeTransactionsRequest, 0..=0, Brokers,
        (guarded DESCRIBE_TRANSACTION = Describe TransactionalId,
        DESCRIBE_TRANSACTION_TOPIC = Describe Topic);
    list_transactions::ListTransactionsRequest, 0..=2, Brokers,
        (guarded LIST_TRANSACTION = Describe TransactionalId);
    allocate_producer_ids::AllocateProducerIdsRequest, 0..=0, Controllers,
        (needs ClusterAction Cluster);
    consumer_group_heartbeat::ConsumerGroupHeartbeatRequest, 0..=1, Brokers,
        (guarded CONSUMER_HEARTBEAT = Read Group, SUBSCRIBE = Describe Topic);
    consumer_group_describe::ConsumerGroupDescribeRequest, 0..=1, Brokers,
        (guarded DESCRIBE_CONSUMERS = Describe Group, DESCRIBE_ASSIGNMENT = Describe Topic);
    controller_registration::ControllerRegistrationRequest, 0..=0, Controllers,
        (needs ClusterAction Cluster);
    get_telemetry_subscriptions::GetTelemetrySubscriptionsRequest, 0..=0, Brokers, (open);
    push_telemetry::PushTelemetryRequest, 0..=0, Brokers, (open);
    assign_replicas_to_dirs::AssignReplicasToDirsRequest, 0..=0, Controllers,
        (needs ClusterAction Cluster);
    list_config_resources::ListConfigResourcesRequest, 0..=1, Brokers,
        (needs DescribeConfigs Cluster);
    describe_topic_partitions::DescribeTopicPartitionsRequest, 0..=0, Brokers,
        (guarded DESCRIBE_TOPIC = Describe Topic);
    share_group_heartbeat::ShareGroupHeartbeatRequest, 1..=1, Brokers,
        (guarded SHARE_HEARTBEAT = Read Group, SHARE_SUBSCRIBE = Describe Topic);
    share_group_describe::ShareGroupDescribeRequest, 1..=1, Brokers,
        (guarded DESCRIBE_SHARE_GROUP = Describe Group, DESCRIBE_SHARED_TOPIC = Describe Topic);
    share_fetch::ShareFetchRequest, 1..=2, Brokers,
        (guarded SHARE_GROUP = Read Group, SHARE_TOPIC = Read Topic);
    share_acknowledge::ShareAcknowledgeRequest, 1..=2, Brokers,
        (guarded ACKNOWLEDGE_IN_GROUP = Read Group; SHARE_TOPIC);
    add_raft_voter::AddRaftVoterRequest, 0..=1, ForwardedOnly by quorum_api, (needs Alter Cluster);
    remove_raft_voter::RemoveRaftVoterRequest, 0..=0, ForwardedOnly by quorum_api,
        (needs Alter Cluster);
    update_raft_voter::UpdateRaftVoterRequest, 0..=0, Controllers by quorum_api,
        (needs ClusterAction Cluster);
    initialize_share_group_state::InitializeShareGroupStateRequest, 0..=0,
        Brokers by share_state_api, (guarded SHARE_STATE = ClusterAction Cluster);
    read_share_group_state::ReadShareGroupStateRequest, 0..=0,
        Brokers by share_state_api, (guarded; SHARE_STATE);
    write_share_group_state::WriteShareGroupStateRequest, 0..=1,
        Brokers by share_state_api, (guarded; SHARE_STATE);
    delete_share_group_state::DeleteShareGroupStateRequest, 0..=0,
        Brokers by share_state_api, (guarded; SHARE_STATE);
    read_share_group_state_summary::ReadShareGroupStateSummaryRequest, 0..=1,
        Brokers by share_state_api, (guarded; SHARE_STATE);
    describe_share_group_offsets::DescribeShareGroupOffsetsRequest, 0..=1, Brokers,
        (guarded DESCRIBE_SHARE_OFFSETS = Describe Group, DESCRIBE_SHARE_OFFSET = Describe Topic);
    alter_share_group_offsets::AlterShareGroupOffsetsRequest, 0..=0, Brokers,
        (guarded ALTER_SHARE_OFFSETS = Read Group, ALTER_SHARE_OFFSET = Read Topic);
    delete_share_group_offsets::DeleteShareGroupOffsetsRequest, 0..=0, Brokers,
        (guarded DELETE_SHARE_OFFSETS = Delete Group, DELETE_SHARE_OFFSET = Read Topic);
    // The internal topics of a topology pass the guard of CreateTopics.
    streams_group_heartbeat::StreamsGroupHeartbeatRequest, 0..=1, Brokers,
        (guarded STREAMS_HEARTBEAT = Read Group, USE_IN_TOPOLOGY = Describe Topic;
        CREATE_ANY_TOPIC, CREATE_TOPIC);
    streams_group_describe::StreamsGroupDescribeRequest, 0..=1, Brokers,
        (guarded DESCRIBE_STREAMS = Describe Group, DESCRIBE_TOPOLOGY = Describe Topic);
    streams_group_topology_description_update::StreamsGroupTopologyDescriptionUpdateRequest, 0..=0,
        Brokers, (needs Read Group);
    unregister_controller::UnregisterControllerRequest, 0..=0, Forwarded, (needs Alter Cluster);
}

const _: () =
    assert!((APIS[APIS.len() - 1].api.key as usize) < klog_connections::request_stats::KEYS);
