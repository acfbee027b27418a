//! The rights of each API: the one table behind every check. `tests/ci` asks klog and Apache Kafka
//! with each of these rights alone.

use crate::auth::{Operation, ResourceType};
use crate::base::ErrorCode;

/// An operation on a resource of some type.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Right {
    pub operation: Operation,
    pub resource: ResourceType,
}

impl Right {
    /// The error of a client without this right.
    pub fn error(self) -> ErrorCode {
        match self.resource {
            ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
            ResourceType::Cluster => ErrorCode::ClusterAuthorizationFailed,
            ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
            ResourceType::DelegationToken | ResourceType::User => {
                ErrorCode::DelegationTokenAuthorizationFailed
            }
        }
    }
}

/// Declares a constant for each right of an API, and [`RIGHTS`].
macro_rules! rights {
    ($($api:literal: $($name:ident = $operation:ident $resource:ident),*;)*) => {
        $($(pub const $name: Right =
            Right { operation: Operation::$operation, resource: ResourceType::$resource };)*)*

        /// The APIs with the rights that they may ask for.
        pub const RIGHTS: &[(&str, &[Right])] = &[$(($api, &[$($name),*]),)*];
    };
}

rights! {
    "Produce": PRODUCE = Write Topic, PRODUCE_IN_TRANSACTION = Write TransactionalId;
    "Fetch": FETCH = Read Topic, REPLICATE = ClusterAction Cluster;
    "ListOffsets": LIST_OFFSETS = Describe Topic;
    // Replicas need only the second one.
    "OffsetForLeaderEpoch": FIND_EPOCH = Describe Topic, FIND_EPOCH_AS_REPLICA = ClusterAction Cluster;
    // To create a topic, one of the last two is enough.
    "Metadata": SEE_TOPIC = Describe Topic, AUTO_CREATE_ANY = Create Cluster, AUTO_CREATE = Create Topic;
    "DescribeTopicPartitions": DESCRIBE_TOPIC = Describe Topic;
    "DescribeCluster": SEE_CLUSTER = Describe Cluster;
    "FindCoordinator": FIND_GROUP = Describe Group, FIND_TRANSACTION = Describe TransactionalId;
    "JoinGroup": JOIN_GROUP = Read Group;
    "SyncGroup": SYNC_GROUP = Read Group;
    "Heartbeat": HEARTBEAT = Read Group;
    "LeaveGroup": LEAVE_GROUP = Read Group;
    "ConsumerGroupHeartbeat": CONSUMER_HEARTBEAT = Read Group, SUBSCRIBE = Describe Topic;
    "OffsetCommit": COMMIT_IN_GROUP = Read Group, COMMIT_OFFSET = Read Topic;
    "OffsetFetch": FETCH_IN_GROUP = Describe Group, FETCH_OFFSET = Describe Topic;
    "OffsetDelete": DELETE_IN_GROUP = Delete Group, DELETE_OFFSET = Read Topic;
    "DescribeGroups": DESCRIBE_GROUP = Describe Group;
    "ConsumerGroupDescribe": DESCRIBE_CONSUMERS = Describe Group, DESCRIBE_ASSIGNMENT = Describe Topic;
    // A single one is enough.
    "ListGroups": LIST_ALL_GROUPS = Describe Cluster, LIST_GROUP = Describe Group;
    "DeleteGroups": DELETE_GROUP = Delete Group;
    // Without a transactional id, the third one or `PRODUCE` on any topic.
    "InitProducerId": INIT_TRANSACTION = Write TransactionalId,
        INIT_TWO_PHASES = TwoPhaseCommit TransactionalId, INIT_IDEMPOTENT = IdempotentWrite Cluster;
    // Brokers need only the last one.
    "AddPartitionsToTxn": ADD_TO_TRANSACTION = Write TransactionalId, ADD_TOPIC = Write Topic,
        ADD_AS_BROKER = ClusterAction Cluster;
    "AddOffsetsToTxn": ADD_OFFSETS_TO_TRANSACTION = Write TransactionalId, ADD_GROUP = Read Group;
    "EndTxn": END_TRANSACTION = Write TransactionalId;
    "TxnOffsetCommit": COMMIT_IN_TRANSACTION = Write TransactionalId,
        COMMIT_GROUP_IN_TRANSACTION = Read Group, COMMIT_OFFSET_IN_TRANSACTION = Read Topic;
    // A single one is enough.
    "WriteTxnMarkers": ABORT_TRANSACTION = Alter Cluster, WRITE_MARKERS = ClusterAction Cluster;
    "DescribeProducers": DESCRIBE_PRODUCERS = Read Topic;
    "DescribeTransactions": DESCRIBE_TRANSACTION = Describe TransactionalId,
        DESCRIBE_TRANSACTION_TOPIC = Describe Topic;
    "ListTransactions": LIST_TRANSACTION = Describe TransactionalId;
    // One of the first two is enough. The last one shows the new topic's configs.
    "CreateTopics": CREATE_ANY_TOPIC = Create Cluster, CREATE_TOPIC = Create Topic,
        SEE_NEW_CONFIGS = DescribeConfigs Topic;
    // One of the first two is enough. The last one shows whether the topic exists.
    "DeleteTopics": DELETE_ANY_TOPIC = Delete Cluster, DELETE_TOPIC = Delete Topic,
        SEE_DELETED_TOPIC = Describe Topic;
    "CreatePartitions": CREATE_PARTITIONS = Alter Topic;
    "DeleteRecords": DELETE_RECORDS = Delete Topic;
    "DescribeConfigs": DESCRIBE_TOPIC_CONFIGS = DescribeConfigs Topic,
        DESCRIBE_GROUP_CONFIGS = DescribeConfigs Group, DESCRIBE_CLUSTER_CONFIGS = DescribeConfigs Cluster;
    "AlterConfigs": ALTER_TOPIC_CONFIGS = AlterConfigs Topic,
        ALTER_GROUP_CONFIGS = AlterConfigs Group, ALTER_CLUSTER_CONFIGS = AlterConfigs Cluster;
    "ListConfigResources": LIST_CONFIGS = DescribeConfigs Cluster;
    "DescribeAcls": DESCRIBE_ACLS = Describe Cluster;
    "DescribeClientQuotas": DESCRIBE_QUOTAS = DescribeConfigs Cluster;
    "AlterClientQuotas": ALTER_QUOTAS = AlterConfigs Cluster;
    "DescribeUserScramCredentials": DESCRIBE_USERS = Describe Cluster;
    "AlterUserScramCredentials": ALTER_USERS = Alter Cluster;
    "CreateAcls": CREATE_ACLS = Alter Cluster;
    "DeleteAcls": DELETE_ACLS = Alter Cluster;
    "CreateDelegationToken": CREATE_TOKEN = CreateTokens User;
    // A single one is enough.
    "DescribeDelegationToken": DESCRIBE_TOKEN = Describe DelegationToken, DESCRIBE_OWNER = DescribeTokens User;
    "DescribeLogDirs": DESCRIBE_LOG_DIRS = Describe Cluster;
    "AlterReplicaLogDirs": ALTER_LOG_DIRS = Alter Cluster;
    "ListPartitionReassignments": LIST_REASSIGNMENTS = Describe Cluster;
    "AlterPartitionReassignments": REASSIGN = Alter Cluster;
    "ElectLeaders": ELECT_LEADERS = Alter Cluster;
    "DescribeQuorum": DESCRIBE_QUORUM = Describe Cluster;
    "UpdateFeatures": UPDATE_FEATURES = Alter Cluster;
    "UnregisterBroker, UnregisterController": UNREGISTER_NODE = Alter Cluster;
    "AddRaftVoter, RemoveRaftVoter": CHANGE_VOTERS = Alter Cluster;
    // On a controller's listener. One of them is enough.
    "DescribeCluster (controller)": SEE_CONTROLLERS = Alter Cluster, FIND_CONTROLLERS = ClusterAction Cluster;
    "requests between nodes": BE_A_NODE = ClusterAction Cluster;
}
