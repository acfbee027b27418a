//! The requests of share groups (KIP-932).

use klog::wire::find_coordinator::FindCoordinatorRequest;
use klog::wire::share_group_describe::ShareGroupDescribeRequest;
use klog::wire::{
    alter_share_group_offsets as alter, delete_share_group_offsets as delete,
    describe_share_group_offsets as describe, read_share_group_state_summary as summary,
};

use super::{Names, Side, answer};
use crate::groups::share_requests::{fetch, join};

/// Returns each request's name and its answer.
pub fn ask_all(side: &mut Side, names: &Names) -> Vec<(String, String)> {
    let (group, topic_name) = (format!("share-{}", names.group), names.topic.as_str());
    let (group, topic_id) = (group.as_str(), side.admin.describe(topic_name).topic_id);
    let alter = alter::AlterShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: vec![alter::AlterShareGroupOffsetsRequestTopic {
            topic_name: topic_name.into(),
            partitions: vec![Default::default()],
            ..Default::default()
        }],
        ..Default::default()
    };
    assert_eq!(answer(&mut side.admin, 0, &alter, |_| String::new()), "[0] ");
    let key = format!("{group}:{topic_id}:0").into();
    let find =
        FindCoordinatorRequest { key_type: 2, coordinator_keys: vec![key], ..Default::default() };
    let summary = summary::ReadShareGroupStateSummaryRequest {
        group_id: group.into(),
        topics: vec![summary::ReadStateSummaryData {
            topic_id,
            partitions: vec![Default::default()],
            ..Default::default()
        }],
        ..Default::default()
    };
    let all = describe::DescribeShareGroupOffsetsRequestGroup {
        group_id: group.into(),
        topics: None,
        ..Default::default()
    };
    let offsets =
        describe::DescribeShareGroupOffsetsRequest { groups: vec![all], ..Default::default() };
    let describe =
        ShareGroupDescribeRequest { group_ids: vec![group.into()], ..Default::default() };
    let delete = delete::DeleteShareGroupOffsetsRequest {
        group_id: group.into(),
        topics: vec![delete::DeleteShareGroupOffsetsRequestTopic {
            topic_name: topic_name.into(),
            ..Default::default()
        }],
        ..Default::default()
    };
    let answers = [
        ("FindCoordinator of a share partition", side.ask(6, &find, |_| String::new())),
        ("ReadShareGroupStateSummary", side.ask(1, &summary, |_| String::new())),
        (
            "DescribeShareGroupOffsets",
            side.ask(1, &offsets, |it| it.groups[0].topics.len().to_string()),
        ),
        ("ShareGroupDescribe", side.ask(1, &describe, |_| String::new())),
        ("AlterShareGroupOffsets", side.ask(0, &alter, |_| String::new())),
        ("DeleteShareGroupOffsets", side.ask(0, &delete, |_| String::new())),
        ("ShareFetch", side.ask(2, &fetch(group, topic_id, 0), |_| String::new())),
        ("ShareGroupHeartbeat", side.ask(1, &join(group, topic_name), |_| String::new())),
    ];
    answers.map(|(what, answer)| (what.to_owned(), answer)).into()
}
