use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use super::*;
use crate::mock_broker::MockBroker;
use crate::{ClientError, CommittedOffset};
use klog_base::{ErrorCode, TopicName};
use klog_wire::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup};
use klog_wire::find_coordinator::{Coordinator, FindCoordinatorRequest, FindCoordinatorResponse};
use klog_wire::list_groups::{ListGroupsRequest, ListGroupsResponse, ListedGroup};
use klog_wire::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
};
use klog_wire::offset_fetch::{
    OffsetFetchRequest, OffsetFetchResponse, OffsetFetchResponseGroup,
    OffsetFetchResponsePartition, OffsetFetchResponseTopic,
};

fn groups(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn place() -> (TopicName, i32) {
    (TopicName::new("t").unwrap(), 0)
}

/// Finds node 1 after the given failures.
fn coordinator(
    mut failures: Vec<ErrorCode>,
) -> impl FnMut(FindCoordinatorRequest) -> FindCoordinatorResponse {
    move |request| {
        let code = if failures.is_empty() { ErrorCode::None } else { failures.remove(0) };
        let one = |key| Coordinator {
            key,
            node_id: 1,
            error_code: code.to_wire(),
            ..Coordinator::default()
        };
        if request.coordinator_keys.is_empty() {
            let error_code = code.to_wire();
            return FindCoordinatorResponse { node_id: 1, error_code, ..Default::default() };
        }
        let coordinators = request.coordinator_keys.into_iter().map(one).collect();
        FindCoordinatorResponse { coordinators, ..FindCoordinatorResponse::default() }
    }
}

#[tokio::test]
async fn moving_or_loading_coordinator_is_looked_up_again() {
    let mut responses = vec![
        ErrorCode::CoordinatorLoadInProgress,
        ErrorCode::NotCoordinator,
        ErrorCode::CoordinatorNotAvailable,
        ErrorCode::None,
    ];
    let (looked_up, counted) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
    let count = looked_up.clone();
    let mut find = coordinator(vec![ErrorCode::CoordinatorNotAvailable]);
    let asked = counted.clone();
    let admin = MockBroker::default()
        .serve::<FindCoordinatorRequest>(6, move |request| {
            count.fetch_add(1, Ordering::Relaxed);
            find(request)
        })
        .serve::<OffsetFetchRequest>(9, move |request| {
            asked.fetch_add(1, Ordering::Relaxed);
            let error_code = responses.remove(0).to_wire();
            let one = |group: klog_wire::offset_fetch::OffsetFetchRequestGroup| {
                let group_id = group.group_id;
                OffsetFetchResponseGroup { group_id, error_code, ..Default::default() }
            };
            OffsetFetchResponse {
                groups: request.groups.into_iter().map(one).collect(),
                ..OffsetFetchResponse::default()
            }
        })
        .admin(20_000)
        .await;
    let results = admin.list_group_offsets(&groups(&["b", "a", "b"]), false).await;
    let names: Vec<&str> = results.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["b", "a"]);
    assert!(results.iter().all(|(_, results)| results.as_ref().is_ok_and(GroupOffsets::is_empty)));
    assert_eq!(counted.load(Ordering::Relaxed), 4);
    assert_eq!(looked_up.load(Ordering::Relaxed), 5);
}

#[tokio::test]
async fn loading_coordinator_fails_the_call_at_the_timeout() {
    let admin = MockBroker::default()
        .serve::<FindCoordinatorRequest>(6, coordinator(vec![]))
        .serve::<DeleteGroupsRequest>(2, |request| {
            let one = |group_id| klog_wire::delete_groups::DeletableGroupResult {
                group_id,
                error_code: ErrorCode::CoordinatorLoadInProgress.to_wire(),
                ..Default::default()
            };
            klog_wire::delete_groups::DeleteGroupsResponse {
                results: request.groups_names.into_iter().map(one).collect(),
                ..Default::default()
            }
        })
        .admin(1000)
        .await;
    let (_, result) = admin.delete_groups(&groups(&["g"])).await.remove(0);
    let cause = result.unwrap_err();
    assert_eq!(cause.code(), Some(ErrorCode::CoordinatorLoadInProgress));
    assert_eq!(cause.to_string(), "group g: COORDINATOR_LOAD_IN_PROGRESS (14)");
}

#[tokio::test]
async fn commit_is_retried_after_its_coordinator_moved() {
    let mut responses =
        vec![[ErrorCode::NotCoordinator; 2], [ErrorCode::None, ErrorCode::UnknownMemberId]];
    let admin = MockBroker::default()
        .serve::<FindCoordinatorRequest>(6, coordinator(vec![]))
        .serve::<OffsetCommitRequest>(9, move |request| {
            assert_eq!(request.generation_id_or_member_epoch, -1);
            assert_eq!(&*request.member_id, "");
            let codes = responses.remove(0);
            let one = |(partition_index, code): (i32, ErrorCode)| OffsetCommitResponsePartition {
                partition_index,
                error_code: code.to_wire(),
                ..Default::default()
            };
            let topic = OffsetCommitResponseTopic {
                name: "t".into(),
                partitions: (0..).zip(codes).map(one).collect(),
                ..Default::default()
            };
            OffsetCommitResponse { topics: vec![topic], ..Default::default() }
        })
        .admin(20_000)
        .await;
    let topic = place().0;
    let wanted: GroupOffsets =
        (0..2).map(|p| ((topic.clone(), p), CommittedOffset::at(7))).collect();
    let results = admin.alter_group_offsets("g", &wanted).await.unwrap();
    let codes: Vec<_> =
        results.iter().map(|(_, results)| results.as_ref().err().map(ClientError::code)).collect();
    assert_eq!(codes, [None, Some(Some(ErrorCode::UnknownMemberId))]);
}

#[tokio::test]
async fn old_brokers_get_requests_in_supported_versions() {
    let admin = MockBroker::default()
        .serve::<FindCoordinatorRequest>(2, coordinator(vec![]))
        .serve::<ListGroupsRequest>(2, |_| {
            let group = ListedGroup {
                group_id: "g".into(),
                protocol_type: "consumer".into(),
                ..ListedGroup::default()
            };
            ListGroupsResponse { groups: vec![group], ..ListGroupsResponse::default() }
        })
        .serve::<DescribeGroupsRequest>(3, |request| {
            let one = |group_id: bytestring::ByteString| DescribedGroup {
                group_state: if &*group_id == "g" { "Empty".into() } else { "Dead".into() },
                group_id,
                ..DescribedGroup::default()
            };
            let groups = request.groups.into_iter().map(one).collect();
            DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() }
        })
        .serve::<OffsetFetchRequest>(5, |_| {
            let partition = OffsetFetchResponsePartition {
                committed_offset: 42,
                committed_leader_epoch: 3,
                metadata: Some("note".into()),
                ..OffsetFetchResponsePartition::default()
            };
            let topic = OffsetFetchResponseTopic {
                name: "t".into(),
                partitions: vec![partition],
                ..OffsetFetchResponseTopic::default()
            };
            OffsetFetchResponse { topics: vec![topic], ..OffsetFetchResponse::default() }
        })
        .admin(5000)
        .await;
    let listed = admin.list_groups(&[], &[]).await.unwrap().remove(0);
    assert_eq!((&*listed.group, listed.kind, listed.state), ("g", None, None));
    let refused = admin.list_groups(&[GroupState::Empty], &[]).await.unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::UnsupportedVersion));
    let mut described = admin.describe_groups(&groups(&["g", "gone"])).await;
    let (_, gone) = described.pop().unwrap();
    assert_eq!(gone.unwrap_err().code(), Some(ErrorCode::GroupIdNotFound));
    let (_, there) = described.pop().unwrap();
    let there = there.unwrap();
    assert_eq!((there.kind, there.state), (GroupType::Classic, GroupState::Empty));
    let (_, offsets) = admin.list_group_offsets(&groups(&["g"]), true).await.remove(0);
    let committed =
        CommittedOffset { offset: 42, leader_epoch: Some(3), metadata: "note".to_owned() };
    assert_eq!(offsets.unwrap(), GroupOffsets::from([(place(), committed)]));
}
