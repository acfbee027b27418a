//! The admin client with old brokers, with a controller that moves, and with coordinators that are
//! loading.

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};

use super::*;
use crate::mock_broker::{MockBroker, cluster_admin};
use klog_base::TopicName;
use klog_wire::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopicResult,
};
use klog_wire::create_topics::{CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse};
use klog_wire::delete_topics::{DeletableTopicResult, DeleteTopicsRequest, DeleteTopicsResponse};
use klog_wire::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};
use klog_wire::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResourceResult, DescribeConfigsResponse,
    DescribeConfigsResult,
};
use klog_wire::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, PartitionData, ReplicaState, TopicData,
};
use klog_wire::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use klog_wire::list_transactions::{ListTransactionsRequest, ListTransactionsResponse};
use klog_wire::update_features::{UpdateFeaturesRequest, UpdateFeaturesResponse};

fn topic(name: &str) -> TopicName {
    TopicName::new(name).unwrap()
}

/// The response of `node`. The controller is `next`; a refusal updates the metadata to say so.
fn code(node: i32, controller: &AtomicI32, next: i32) -> i16 {
    if node == next {
        return 0;
    }
    controller.store(next, Ordering::Relaxed);
    ErrorCode::NotController.to_wire()
}

/// A broker of Kafka 2.3 with ZooKeeper. Node 2 is the controller, whatever the first metadata
/// says.
fn old_broker(node: i32, controller: &Arc<AtomicI32>) -> MockBroker {
    let [one, two, three] = [(); 3].map(|()| controller.clone());
    MockBroker::default()
        .serve::<CreateTopicsRequest>(3, move |request| {
            let error_code = code(node, &one, 2);
            let created = request.topics.into_iter().map(|topic| {
                assert_eq!((topic.num_partitions, topic.replication_factor), (6, 2));
                CreatableTopicResult { name: topic.name, error_code, ..Default::default() }
            });
            CreateTopicsResponse { topics: created.collect(), ..Default::default() }
        })
        .serve::<DeleteTopicsRequest>(3, move |request| {
            let error_code = code(node, &two, 2);
            let deleted = request.topic_names.into_iter().map(|name| DeletableTopicResult {
                name: Some(name),
                error_code,
                ..Default::default()
            });
            DeleteTopicsResponse { responses: deleted.collect(), ..Default::default() }
        })
        .serve::<CreatePartitionsRequest>(1, move |request| {
            let error_code = code(node, &three, 2);
            let grown = request.topics.into_iter().map(|topic| CreatePartitionsTopicResult {
                name: topic.name,
                error_code,
                ..Default::default()
            });
            CreatePartitionsResponse { results: grown.collect(), ..Default::default() }
        })
        .serve::<DescribeConfigsRequest>(2, |_| {
            let config = |(name, value): (&str, &str)| DescribeConfigsResourceResult {
                name: name.into(),
                value: Some(value.into()),
                ..Default::default()
            };
            let configs = [("num.partitions", "6"), ("default.replication.factor", "2")];
            let result = DescribeConfigsResult {
                configs: configs.map(config).into(),
                ..DescribeConfigsResult::default()
            };
            DescribeConfigsResponse { results: vec![result], ..Default::default() }
        })
}

#[tokio::test]
async fn changes_of_topics_go_to_the_controller() {
    for _ in 0..3 {
        let controller = Arc::new(AtomicI32::new(1));
        let scripts = vec![old_broker(1, &controller), old_broker(2, &controller)];
        let admin = cluster_admin(scripts, controller.clone(), 20_000).await;
        let created = admin.create_topics(&[NewTopic::new(topic("t"))], false).await.unwrap();
        created[0].1.clone().unwrap();
        controller.store(1, Ordering::Relaxed);
        let names: Vec<TopicName> = (0..250).map(|n| topic(&format!("t{n}"))).collect();
        let deleted = admin.delete_topics(&names).await.unwrap();
        assert_eq!(deleted.iter().map(|(name, _)| name.clone()).collect::<Vec<_>>(), names);
        assert!(deleted.iter().all(|(_, result)| result.is_ok()));
        let described = admin.describe_cluster().await.unwrap();
        assert_eq!((described.controller.is_some(), described.brokers.len()), (true, 2));
        let grown = admin.create_partitions(&[(topic("t"), 7)], false).await.unwrap();
        grown[0].1.clone().unwrap();
    }
}

#[tokio::test]
async fn cluster_without_a_controller_is_reported() {
    let controller = Arc::new(AtomicI32::new(1));
    let admin = cluster_admin(vec![old_broker(1, &controller)], controller, 1000).await;
    let deleted = admin.delete_topics(&[topic("t")]).await.unwrap();
    let cause = deleted[0].1.clone().unwrap_err();
    assert_eq!(cause.code(), Some(ErrorCode::NotController));
}

#[tokio::test]
async fn lists_wait_for_loading_coordinators() {
    let (mut groups, mut transactions) = (2, 2);
    let loading = |left: &mut i32| {
        *left -= 1;
        let code = [ErrorCode::None, ErrorCode::CoordinatorLoadInProgress];
        code[usize::from(*left >= 0)].to_wire()
    };
    let admin = MockBroker::default()
        .serve::<ListGroupsRequest>(5, move |_| {
            let error_code = loading(&mut groups);
            let group = ListedGroup { group_id: "g".into(), ..ListedGroup::default() };
            let groups = if error_code == 0 { vec![group] } else { Vec::new() };
            ListGroupsResponse { error_code, groups, ..ListGroupsResponse::default() }
        })
        .serve::<ListTransactionsRequest>(1, move |_| ListTransactionsResponse {
            error_code: loading(&mut transactions),
            ..ListTransactionsResponse::default()
        })
        .admin(20_000)
        .await;
    assert_eq!(admin.list_groups(&[], &[]).await.unwrap().len(), 1);
    assert!(admin.list_transactions(&TransactionFilter::default()).await.unwrap().is_empty());
}

#[tokio::test]
async fn fenced_brokers_are_only_asked_of_brokers_that_know_them() {
    for (version, fenced) in [(1, false), (2, true)] {
        let admin = MockBroker::default()
            .serve::<DescribeClusterRequest>(version, move |request| {
                assert_eq!(request.include_fenced_brokers, fenced);
                let broker = DescribeClusterBroker {
                    broker_id: 7,
                    is_fenced: request.include_fenced_brokers,
                    ..Default::default()
                };
                DescribeClusterResponse { brokers: vec![broker], ..Default::default() }
            })
            .admin(20_000)
            .await;
        let brokers = admin.describe_brokers().await.unwrap();
        assert_eq!((brokers[0].info.id, brokers[0].fenced), (7, fenced));
    }
}

#[tokio::test]
async fn quorum_is_described_once_it_has_a_leader() {
    let mut refusals = 2;
    let admin = MockBroker::default()
        .serve::<DescribeQuorumRequest>(1, move |request| {
            assert_eq!(&*request.topics[0].topic_name, "__cluster_metadata");
            refusals -= 1;
            let replica = |replica_id, log_end_offset, last_fetch_timestamp| ReplicaState {
                replica_id,
                log_end_offset,
                last_fetch_timestamp,
                ..Default::default()
            };
            let partition = match refusals {
                // A former leader names another one.
                0.. => PartitionData {
                    error_code: ErrorCode::NotLeaderOrFollower.to_wire(),
                    leader_id: 3,
                    ..Default::default()
                },
                _ => PartitionData {
                    leader_id: 2,
                    current_voters: vec![replica(3, -1, -1), replica(2, 10, 1000)],
                    ..Default::default()
                },
            };
            let topic = TopicData { partitions: vec![partition], ..Default::default() };
            DescribeQuorumResponse { topics: vec![topic], ..Default::default() }
        })
        .admin(20_000)
        .await;
    let quorum = admin.describe_quorum().await.unwrap();
    let known = |voter: &QuorumReplica| (voter.id, voter.log_end_offset, voter.last_fetch);
    let voters: Vec<_> = quorum.voters.iter().map(known).collect();
    assert_eq!((quorum.leader, voters), (2, vec![(2, Some(10), Some(1000)), (3, None, None)]));
}

#[tokio::test]
async fn features_of_old_clusters_change_without_validation() {
    let admin = MockBroker::default()
        .serve::<UpdateFeaturesRequest>(0, |request| {
            assert!(request.feature_updates[0].allow_downgrade);
            UpdateFeaturesResponse::default()
        })
        .admin(20_000)
        .await;
    let downgrade = FeatureDowngrade::Safe;
    let update = [FeatureUpdate { name: "f".into(), level: 1, downgrade }];
    admin.update_features(&update, false).await.unwrap();
    let refused = admin.update_features(&update, true).await.unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::UnsupportedVersion));
}
