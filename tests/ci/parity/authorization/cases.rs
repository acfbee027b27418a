//! One request of each API, about things that exist and about things that do not.

use bytes::Bytes;
use klog::wire::Records;
use klog::wire::add_offsets_to_txn::AddOffsetsToTxnRequest;
use klog::wire::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use klog::wire::alter_client_quotas::{AlterClientQuotasRequest, EntityData, EntryData};
use klog::wire::alter_configs;
use klog::wire::alter_partition_reassignments::AlterPartitionReassignmentsRequest;
use klog::wire::alter_replica_log_dirs::{
    AlterReplicaLogDir, AlterReplicaLogDirTopic, AlterReplicaLogDirsRequest,
};
use klog::wire::alter_user_scram_credentials::{
    AlterUserScramCredentialsRequest, ScramCredentialDeletion,
};
use klog::wire::consumer_group_describe::ConsumerGroupDescribeRequest;
use klog::wire::consumer_group_heartbeat::ConsumerGroupHeartbeatRequest;
use klog::wire::create_acls::{AclCreation, CreateAclsRequest};
use klog::wire::create_delegation_token::CreateDelegationTokenRequest;
use klog::wire::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use klog::wire::create_topics::{CreatableTopic, CreateTopicsRequest};
use klog::wire::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use klog::wire::delete_groups::DeleteGroupsRequest;
use klog::wire::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use klog::wire::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use klog::wire::describe_acls::DescribeAclsRequest;
use klog::wire::describe_client_quotas::DescribeClientQuotasRequest;
use klog::wire::describe_cluster::DescribeClusterRequest;
use klog::wire::describe_configs::{DescribeConfigsRequest, DescribeConfigsResource};
use klog::wire::describe_delegation_token::DescribeDelegationTokenRequest;
use klog::wire::describe_groups::DescribeGroupsRequest;
use klog::wire::describe_log_dirs::DescribeLogDirsRequest;
use klog::wire::describe_producers::{self, DescribeProducersRequest};
use klog::wire::describe_quorum::{self, DescribeQuorumRequest};
use klog::wire::describe_topic_partitions::{self, DescribeTopicPartitionsRequest};
use klog::wire::describe_transactions::DescribeTransactionsRequest;
use klog::wire::describe_user_scram_credentials::DescribeUserScramCredentialsRequest;
use klog::wire::elect_leaders::{self, ElectLeadersRequest};
use klog::wire::end_txn::EndTxnRequest;
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ReplicaState};
use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::heartbeat::HeartbeatRequest;
use klog::wire::incremental_alter_configs::{self, IncrementalAlterConfigsRequest};
use klog::wire::init_producer_id::InitProducerIdRequest;
use klog::wire::join_group::JoinGroupRequest;
use klog::wire::leave_group::LeaveGroupRequest;
use klog::wire::list_config_resources::ListConfigResourcesRequest;
use klog::wire::list_groups::ListGroupsRequest;
use klog::wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use klog::wire::list_partition_reassignments::ListPartitionReassignmentsRequest;
use klog::wire::list_transactions::ListTransactionsRequest;
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic};
use klog::wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use klog::wire::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use klog::wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use klog::wire::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use klog::wire::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use klog::wire::sync_group::SyncGroupRequest;
use klog::wire::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use klog::wire::update_features::UpdateFeaturesRequest;
use klog::wire::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerTopic, WriteTxnMarkersRequest,
};

use super::{Names, Side, answer};
use harness::raw::{Raw, batch};

/// A question and its answer.
type Answers = Vec<(String, String)>;

/// Kafka creates the coordinators' topics on demand.
pub fn find_coordinators(raw: &mut Raw, names: &Names) {
    for (key_type, key) in [(0, &names.group), (1, &names.transaction)] {
        let request =
            FindCoordinatorRequest { key: key.as_str().into(), key_type, ..Default::default() };
        assert_eq!(answer(raw, 2, &request, |_| String::new()), "[0] ");
    }
}

pub fn ask_all(side: &Side, names: &Names) -> Answers {
    let mut out = Vec::new();
    for topic in [&names.topic, &names.missing] {
        of_topic(side, topic, names, &mut out);
    }
    metadata(side, names, &mut out);
    groups(side, names, &mut out);
    transactions(side, names, &mut out);
    cluster(side, names, &mut out);
    configs(side, names, &mut out);
    changes(side, names, &mut out);
    out
}

/// Adds a request and its answer.
macro_rules! ask {
    ($side:expr, $out:expr, $what:expr, $version:literal, $request:expr) => {
        ask!($side, $out, $what, $version, $request, |_| String::new())
    };
    ($side:expr, $out:expr, $what:expr, $version:literal, $request:expr, $show:expr) => {
        $out.push(($what.to_string(), $side.ask($version, &$request, $show)))
    };
}

fn of_topic(side: &Side, topic: &str, names: &Names, out: &mut Answers) {
    let produce = |records: Vec<u8>| {
        let data = PartitionProduceData {
            records: Some(Records::Bytes(Bytes::from(records))),
            ..Default::default()
        };
        let topic = TopicProduceData {
            name: topic.into(),
            partition_data: vec![data],
            ..Default::default()
        };
        ProduceRequest { acks: 1, timeout_ms: 1000, topic_data: vec![topic], ..Default::default() }
    };
    ask!(side, out, format!("Produce to {topic}"), 9, produce(batch(&[b"value"])));
    let fetch = |replica_id| {
        let partition = FetchPartition { partition_max_bytes: 1000, ..Default::default() };
        let topic =
            FetchTopic { topic: topic.into(), partitions: vec![partition], ..Default::default() };
        FetchRequest {
            replica_id,
            replica_state: ReplicaState { replica_id, ..Default::default() },
            max_bytes: 1000,
            topics: vec![topic],
            ..Default::default()
        }
    };
    ask!(side, out, format!("Fetch from {topic}"), 12, fetch(-1));
    let partition = ListOffsetsPartition { timestamp: -1, ..Default::default() };
    let listed =
        ListOffsetsTopic { name: topic.into(), partitions: vec![partition], ..Default::default() };
    let list = ListOffsetsRequest { replica_id: -1, topics: vec![listed], ..Default::default() };
    ask!(side, out, format!("ListOffsets of {topic}"), 8, list);
    let partition = OffsetForLeaderPartition { leader_epoch: 0, ..Default::default() };
    let epochs = OffsetForLeaderTopic {
        topic: topic.into(),
        partitions: vec![partition],
        ..Default::default()
    };
    let epochs = OffsetForLeaderEpochRequest { topics: vec![epochs], ..Default::default() };
    ask!(side, out, format!("OffsetForLeaderEpoch of {topic}"), 4, epochs);
    let producers = describe_producers::TopicRequest {
        name: topic.into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let producers = DescribeProducersRequest { topics: vec![producers], ..Default::default() };
    ask!(side, out, format!("DescribeProducers of {topic}"), 0, producers);
    let partition = OffsetCommitRequestPartition { committed_offset: 1, ..Default::default() };
    let commit = OffsetCommitRequestTopic {
        name: topic.into(),
        partitions: vec![partition],
        ..Default::default()
    };
    let commit = OffsetCommitRequest {
        group_id: names.group.as_str().into(),
        topics: vec![commit],
        ..Default::default()
    };
    ask!(side, out, format!("OffsetCommit of {topic}"), 8, commit);
    let fetch = OffsetFetchRequestTopic {
        name: topic.into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let fetch = OffsetFetchRequest {
        group_id: names.group.as_str().into(),
        topics: Some(vec![fetch]),
        ..Default::default()
    };
    ask!(side, out, format!("OffsetFetch of {topic}"), 7, fetch);
    let fetch = OffsetFetchRequestTopics {
        name: topic.into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let fetch = OffsetFetchRequestGroup {
        group_id: names.group.as_str().into(),
        topics: Some(vec![fetch]),
        ..Default::default()
    };
    let fetch = OffsetFetchRequest { groups: vec![fetch], ..Default::default() };
    ask!(side, out, format!("OffsetFetch of several groups and {topic}"), 8, fetch);
}

fn metadata(side: &Side, names: &Names, out: &mut Answers) {
    let named = |name: &str| MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
    let request = |topics, create| MetadataRequest {
        topics,
        allow_auto_topic_creation: create,
        include_cluster_authorized_operations: true,
        include_topic_authorized_operations: true,
        ..Default::default()
    };
    let show = |response: &klog::wire::metadata::MetadataResponse| {
        let topics =
            response.topics.iter().filter(|topic| topic.name.as_deref() == Some(&*names.topic));
        let operations: Vec<i32> = topics.map(|topic| topic.topic_authorized_operations).collect();
        format!("topic {operations:?}, cluster {}", response.cluster_authorized_operations)
    };
    ask!(side, out, "Metadata of all topics", 10, request(None, false), |response| {
        let is_foreign =
            |topic: &&klog::wire::metadata::MetadataResponseTopic| topic.error_code != 0;
        format!("{} errors, {}", response.topics.iter().filter(is_foreign).count(), show(response))
    });
    ask!(
        side,
        out,
        "Metadata of a topic",
        10,
        request(Some(vec![named(&names.topic)]), false),
        show
    );
    ask!(
        side,
        out,
        "Metadata of a missing topic",
        10,
        request(Some(vec![named(&names.missing)]), false)
    );
    let created = request(Some(vec![named(&format!("auto-{}", names.new))]), true);
    // Kafka answers before the topic exists, and klog after that.
    ask!(side, out, "Metadata that creates a topic", 10, created);
    let topic = |name: &str| describe_topic_partitions::TopicRequest {
        name: name.into(),
        ..Default::default()
    };
    let describe = DescribeTopicPartitionsRequest {
        topics: vec![topic(&names.topic), topic(&names.missing)],
        ..Default::default()
    };
    ask!(side, out, "DescribeTopicPartitions", 0, describe, |response| {
        let topics =
            response.topics.iter().filter(|topic| topic.name.as_deref() == Some(&*names.topic));
        format!("{:?}", topics.map(|topic| topic.topic_authorized_operations).collect::<Vec<_>>())
    });
    let describe = DescribeClusterRequest {
        include_cluster_authorized_operations: true,
        ..Default::default()
    };
    ask!(side, out, "DescribeCluster", 1, describe, |response| {
        response.cluster_authorized_operations.to_string()
    });
}

fn groups(side: &Side, names: &Names, out: &mut Answers) {
    let group: bytestring::ByteString = names.group.as_str().into();
    let none: bytestring::ByteString = "nobody".into();
    for (key_type, key) in [(0, &group), (1, &none)] {
        let find = FindCoordinatorRequest {
            key_type,
            coordinator_keys: vec![key.clone()],
            ..Default::default()
        };
        ask!(side, out, format!("FindCoordinator of type {key_type}"), 4, find);
        let find = FindCoordinatorRequest { key_type, key: key.clone(), ..Default::default() };
        ask!(side, out, format!("FindCoordinator of type {key_type}, alone"), 3, find);
    }
    for group_id in [&group, &none] {
        let group_id = group_id.clone();
        // A protocol type is missing, so nobody joins.
        let join = JoinGroupRequest {
            group_id: group_id.clone(),
            session_timeout_ms: 1,
            ..Default::default()
        };
        ask!(side, out, format!("JoinGroup {group_id}"), 7, join);
        let member_id = bytestring::ByteString::from_static("member");
        let sync = SyncGroupRequest {
            group_id: group_id.clone(),
            member_id: member_id.clone(),
            ..Default::default()
        };
        ask!(side, out, format!("SyncGroup {group_id}"), 3, sync);
        let beat = HeartbeatRequest {
            group_id: group_id.clone(),
            member_id: member_id.clone(),
            ..Default::default()
        };
        ask!(side, out, format!("Heartbeat {group_id}"), 3, beat);
        let leave =
            LeaveGroupRequest { group_id: group_id.clone(), member_id, ..Default::default() };
        ask!(side, out, format!("LeaveGroup {group_id}"), 2, leave);
        let describe = DescribeGroupsRequest {
            groups: vec![group_id.clone()],
            include_authorized_operations: true,
            ..Default::default()
        };
        ask!(side, out, format!("DescribeGroups {group_id}"), 5, describe, |response| {
            response.groups[0].authorized_operations.to_string()
        });
        let describe = ConsumerGroupDescribeRequest {
            group_ids: vec![group_id.clone()],
            ..Default::default()
        };
        ask!(side, out, format!("ConsumerGroupDescribe {group_id}"), 0, describe);
    }
    for topic in [&names.topic, &names.missing] {
        let heartbeat = ConsumerGroupHeartbeatRequest {
            group_id: "nobody".into(),
            member_id: "member".into(),
            member_epoch: 5,
            subscribed_topic_names: Some(vec![topic.as_str().into()]),
            ..Default::default()
        };
        ask!(side, out, format!("ConsumerGroupHeartbeat for {topic}"), 0, heartbeat);
    }
    ask!(side, out, "ListGroups", 4, ListGroupsRequest::default(), |response| {
        response.groups.iter().any(|listed| listed.group_id == group).to_string()
    });
}

fn transactions(side: &Side, names: &Names, out: &mut Answers) {
    let id: bytestring::ByteString = names.transaction.as_str().into();
    let init = |transactional_id| InitProducerIdRequest {
        transactional_id,
        transaction_timeout_ms: 60_000,
        ..Default::default()
    };
    ask!(side, out, "InitProducerId", 4, init(None));
    ask!(side, out, "InitProducerId of a transaction", 4, init(Some(id.clone())));
    // No producer has this id.
    let (producer_id, transactional_id) = (987_654, id.clone());
    let topic = |name: &str| AddPartitionsToTxnTopic {
        name: name.into(),
        partitions: vec![0],
        ..Default::default()
    };
    for topics in [vec![topic(&names.topic)], vec![topic(&names.topic), topic(&names.missing)]] {
        let what = format!("AddPartitionsToTxn of {} topics", topics.len());
        let add = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: id.clone(),
            v3_and_below_producer_id: producer_id,
            v3_and_below_topics: topics,
            ..Default::default()
        };
        ask!(side, out, what, 3, add, |response| {
            let partitions = response
                .results_by_topic_v3_and_below
                .iter()
                .flat_map(|it| &it.results_by_partition);
            let mut codes: Vec<i16> = partitions.map(|it| it.partition_error_code).collect();
            codes.sort_unstable();
            format!("{codes:?}")
        });
    }
    let verified = AddPartitionsToTxnTransaction {
        transactional_id: id.clone(),
        producer_id,
        verify_only: true,
        topics: vec![topic(&names.topic)],
        ..Default::default()
    };
    let verify = AddPartitionsToTxnRequest { transactions: vec![verified], ..Default::default() };
    ask!(side, out, "AddPartitionsToTxn of a broker", 4, verify);
    let group_id: bytestring::ByteString = names.group.as_str().into();
    let add = AddOffsetsToTxnRequest {
        transactional_id: transactional_id.clone(),
        producer_id,
        group_id: group_id.clone(),
        ..Default::default()
    };
    ask!(side, out, "AddOffsetsToTxn", 3, add);
    let end = EndTxnRequest {
        transactional_id: transactional_id.clone(),
        producer_id,
        ..Default::default()
    };
    ask!(side, out, "EndTxn", 3, end);
    for topic in [&names.topic, &names.missing] {
        let partition =
            TxnOffsetCommitRequestPartition { committed_offset: 1, ..Default::default() };
        let name = topic.as_str().into();
        let offsets =
            TxnOffsetCommitRequestTopic { name, partitions: vec![partition], ..Default::default() };
        let commit = TxnOffsetCommitRequest {
            transactional_id: transactional_id.clone(),
            group_id: group_id.clone(),
            producer_id,
            topics: vec![offsets],
            ..Default::default()
        };
        ask!(side, out, format!("TxnOffsetCommit of {topic}"), 3, commit);
    }
    let describe = DescribeTransactionsRequest {
        transactional_ids: vec!["nobody".into()],
        ..Default::default()
    };
    ask!(side, out, "DescribeTransactions", 0, describe);
    ask!(side, out, "ListTransactions", 0, ListTransactionsRequest::default(), |response| {
        response.transaction_states.iter().any(|listed| listed.transactional_id == id).to_string()
    });
    let topic = WritableTxnMarkerTopic {
        name: names.missing.as_str().into(),
        partition_indexes: vec![0],
        ..Default::default()
    };
    let marker = WritableTxnMarker { producer_id, topics: vec![topic], ..Default::default() };
    ask!(
        side,
        out,
        "WriteTxnMarkers",
        1,
        WriteTxnMarkersRequest { markers: vec![marker], ..Default::default() }
    );
}

fn cluster(side: &Side, names: &Names, out: &mut Answers) {
    let list = DescribeAclsRequest {
        resource_type_filter: 1,
        pattern_type_filter: 1,
        resource_name_filter: Some("nobody".into()),
        operation: 1,
        permission_type: 1,
        principal_filter: None,
        host_filter: None,
        ..Default::default()
    };
    ask!(side, out, "DescribeAcls", 3, list);
    ask!(
        side,
        out,
        "DescribeUserScramCredentials",
        0,
        DescribeUserScramCredentialsRequest::default()
    );
    // Without a login, nobody has tokens.
    let token = CreateDelegationTokenRequest::default();
    ask!(side, out, "CreateDelegationToken", 3, token, |response| format!("{response:?}"));
    ask!(side, out, "DescribeDelegationToken", 3, DescribeDelegationTokenRequest::default());
    ask!(side, out, "DescribeClientQuotas", 1, DescribeClientQuotasRequest::default());
    let user = EntityData { entity_type: "user".into(), ..Default::default() };
    let entry = EntryData { entity: vec![user], ..Default::default() };
    let alter = AlterClientQuotasRequest { entries: vec![entry], ..Default::default() };
    ask!(side, out, "AlterClientQuotas", 1, alter);
    let deletion =
        ScramCredentialDeletion { name: "nobody".into(), mechanism: 1, ..Default::default() };
    let delete =
        AlterUserScramCredentialsRequest { deletions: vec![deletion], ..Default::default() };
    ask!(side, out, "AlterUserScramCredentials", 0, delete);
    let acl = AclCreation {
        resource_type: 2,
        resource_name: "nobody".into(),
        principal: "nobody".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
        ..Default::default()
    };
    ask!(
        side,
        out,
        "CreateAcls",
        3,
        CreateAclsRequest { creations: vec![acl], ..Default::default() }
    );
    let filter = DeleteAclsFilter {
        resource_type_filter: 2,
        resource_name_filter: Some("nobody".into()),
        operation: 3,
        permission_type: 3,
        principal_filter: None,
        host_filter: None,
        ..Default::default()
    };
    ask!(
        side,
        out,
        "DeleteAcls",
        3,
        DeleteAclsRequest { filters: vec![filter], ..Default::default() }
    );
    ask!(
        side,
        out,
        "DescribeLogDirs",
        4,
        DescribeLogDirsRequest { topics: Some(vec![]), ..Default::default() }
    );
    let name = names.missing.as_str().into();
    let topic = AlterReplicaLogDirTopic { name, partitions: vec![0], ..Default::default() };
    let dir =
        AlterReplicaLogDir { path: "/nobody".into(), topics: vec![topic], ..Default::default() };
    ask!(
        side,
        out,
        "AlterReplicaLogDirs",
        2,
        AlterReplicaLogDirsRequest { dirs: vec![dir], ..Default::default() }
    );
    let list = ListPartitionReassignmentsRequest { topics: None, ..Default::default() };
    ask!(side, out, "ListPartitionReassignments", 0, list);
    ask!(
        side,
        out,
        "AlterPartitionReassignments",
        0,
        AlterPartitionReassignmentsRequest::default()
    );
    let topic = elect_leaders::TopicPartitions {
        topic: names.topic.as_str().into(),
        partitions: vec![0],
        ..Default::default()
    };
    let elect = ElectLeadersRequest { topic_partitions: Some(vec![topic]), ..Default::default() };
    ask!(side, out, "ElectLeaders", 2, elect);
    let topic = describe_quorum::request::TopicData {
        topic_name: "__cluster_metadata".into(),
        partitions: vec![Default::default()],
        ..Default::default()
    };
    ask!(
        side,
        out,
        "DescribeQuorum",
        1,
        DescribeQuorumRequest { topics: vec![topic], ..Default::default() }
    );
    ask!(
        side,
        out,
        "UpdateFeatures",
        1,
        UpdateFeaturesRequest { validate_only: true, ..Default::default() }
    );
    ask!(side, out, "ListConfigResources", 0, ListConfigResourcesRequest::default());
}

fn configs(side: &Side, names: &Names, out: &mut Answers) {
    let resources =
        [(2, &*names.topic), (2, &*names.missing), (4, "1"), (8, "1"), (32, &*names.group)];
    for (resource_type, name) in resources {
        let describe = DescribeConfigsResource {
            resource_type,
            resource_name: name.into(),
            configuration_keys: None,
            ..Default::default()
        };
        let describe = DescribeConfigsRequest { resources: vec![describe], ..Default::default() };
        ask!(side, out, format!("DescribeConfigs of type {resource_type}, {name}"), 4, describe);
        // Without a change, only the right counts.
        let alter = incremental_alter_configs::AlterConfigsResource {
            resource_type,
            resource_name: name.into(),
            ..Default::default()
        };
        let alter = IncrementalAlterConfigsRequest { resources: vec![alter], ..Default::default() };
        ask!(
            side,
            out,
            format!("IncrementalAlterConfigs of type {resource_type}, {name}"),
            1,
            alter
        );
    }
    // CVE-2026-112375: Kafka read the file before it checked the right.
    let config = incremental_alter_configs::AlterableConfig {
        name: "log.retention.ms".into(),
        value: Some("${file:/etc/hostname:name}".into()),
        ..Default::default()
    };
    let alter = incremental_alter_configs::AlterConfigsResource {
        resource_type: 4,
        resource_name: "1".into(),
        configs: vec![config],
        ..Default::default()
    };
    let alter = IncrementalAlterConfigsRequest {
        resources: vec![alter],
        validate_only: true,
        ..Default::default()
    };
    ask!(side, out, "IncrementalAlterConfigs with a variable", 1, alter);
    let alter = alter_configs::AlterConfigsResource {
        resource_type: 2,
        resource_name: names.topic.as_str().into(),
        ..Default::default()
    };
    let alter = alter_configs::AlterConfigsRequest { resources: vec![alter], ..Default::default() };
    ask!(side, out, "AlterConfigs", 2, alter);
}

/// Those that may delete the round's resources.
fn changes(side: &Side, names: &Names, out: &mut Answers) {
    let create = CreatableTopic {
        name: names.new.as_str().into(),
        num_partitions: 1,
        replication_factor: 1,
        ..Default::default()
    };
    let create = CreateTopicsRequest { topics: vec![create], ..Default::default() };
    ask!(side, out, "CreateTopics", 7, create, |response| {
        let topic = &response.topics[0];
        let shows_configs = topic.configs.as_ref().is_some_and(|configs| !configs.is_empty());
        format!("{} {} {shows_configs}", topic.topic_config_error_code, topic.num_partitions)
    });
    for topic in [&names.topic, &names.missing] {
        let name: bytestring::ByteString = topic.as_str().into();
        let more = CreatePartitionsTopic {
            name: name.clone(),
            count: 2,
            assignments: None,
            ..Default::default()
        };
        let more =
            CreatePartitionsRequest { topics: vec![more], timeout_ms: 5000, ..Default::default() };
        ask!(side, out, format!("CreatePartitions of {topic}"), 3, more);
        let partition = DeleteRecordsPartition { offset: 0, ..Default::default() };
        let delete = DeleteRecordsTopic {
            name: name.clone(),
            partitions: vec![partition],
            ..Default::default()
        };
        let delete =
            DeleteRecordsRequest { topics: vec![delete], timeout_ms: 5000, ..Default::default() };
        ask!(side, out, format!("DeleteRecords of {topic}"), 2, delete);
        let partition = OffsetDeleteRequestPartition::default();
        let delete = OffsetDeleteRequestTopic {
            name: name.clone(),
            partitions: vec![partition],
            ..Default::default()
        };
        let delete = OffsetDeleteRequest {
            group_id: names.group.as_str().into(),
            topics: vec![delete],
            ..Default::default()
        };
        ask!(side, out, format!("OffsetDelete of {topic}"), 0, delete);
        let state = DeleteTopicState { name: Some(name), ..Default::default() };
        let delete =
            DeleteTopicsRequest { topics: vec![state], timeout_ms: 5000, ..Default::default() };
        ask!(side, out, format!("DeleteTopics {topic}"), 6, delete);
    }
    for group in [&*names.group, "nobody"] {
        let delete = DeleteGroupsRequest { groups_names: vec![group.into()], ..Default::default() };
        ask!(side, out, format!("DeleteGroups {group}"), 2, delete);
    }
}
