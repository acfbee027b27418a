//! klog and Apache Kafka answer the same requests of share groups, also wrong ones.

use klog::base::TopicId;
use klog::wire::share_acknowledge::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch, ShareAcknowledgeRequest,
};
use klog::wire::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use klog::wire::share_group_heartbeat::ShareGroupHeartbeatRequest;
use klog::wire::{Fields, Request};

use super::share::{QUICK, klog};
use harness::broker::Broker;
use harness::raw::{Raw, batch};
use harness::recording::{Answers, assert_same_as_kafka};
use harness::wait::until;

pub fn fetch(group: &str, topic_id: TopicId, share_session_epoch: i32) -> ShareFetchRequest {
    let partitions = vec![FetchPartition::default()];
    ShareFetchRequest {
        group_id: Some(group.into()),
        member_id: Some("AAAAAAAAAAAAAAAAAAAAAg".into()),
        share_session_epoch,
        max_wait_ms: 50,
        min_bytes: 1,
        max_records: 7,
        batch_size: 7,
        share_acquire_mode: 1,
        topics: vec![FetchTopic { topic_id, partitions, ..Default::default() }],
        ..Default::default()
    }
}

/// `batches` have a first offset, a last offset and types.
pub fn acknowledge(
    fetch: &ShareFetchRequest,
    batches: &[(i64, i64, &[i8])],
) -> ShareAcknowledgeRequest {
    let batches = batches.iter().map(|(first, last, types)| AcknowledgementBatch {
        first_offset: *first,
        last_offset: *last,
        acknowledge_types: types.to_vec(),
        ..Default::default()
    });
    let partitions = vec![AcknowledgePartition {
        acknowledgement_batches: batches.collect(),
        ..Default::default()
    }];
    ShareAcknowledgeRequest {
        group_id: fetch.group_id.clone(),
        member_id: fetch.member_id.clone(),
        share_session_epoch: fetch.share_session_epoch,
        topics: vec![AcknowledgeTopic {
            topic_id: fetch.topics[0].topic_id,
            partitions,
            ..Default::default()
        }],
        ..Default::default()
    }
}

pub fn join(group: &str, topic: &str) -> ShareGroupHeartbeatRequest {
    ShareGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: "member".into(),
        subscribed_topic_names: Some(vec![topic.into()]),
        ..Default::default()
    }
}

fn code<R: Request>(raw: &mut Raw, version: i16, request: &R) -> String {
    let mut highest = 0;
    raw.call(version, request).error_codes(&mut |code| highest = highest.max(code));
    format!("error {highest}")
}

fn answers(broker: &Broker) -> Answers {
    let (mut raw, mut answers) = (Raw::connect(broker.address()), Vec::new());
    let id = raw.make_topic("t");
    raw.produce("t", &batch(&[b"x".as_slice(); 60]));
    klog(broker.address(), "consume t -g g --share -n 1");
    klog(broker.address(), "groups reset classic --topic t --to 0");
    let joining = join("g", "t");
    for (what, request) in [
        ("no member id", ShareGroupHeartbeatRequest { member_id: "".into(), ..joining.clone() }),
        (
            "no topics",
            ShareGroupHeartbeatRequest { subscribed_topic_names: None, ..joining.clone() },
        ),
        ("unknown member", ShareGroupHeartbeatRequest { member_epoch: 3, ..joining.clone() }),
        ("unknown group", ShareGroupHeartbeatRequest { member_epoch: 3, ..join("none", "t") }),
        ("classic group", join("classic", "t")),
        ("join", joining.clone()),
        ("future epoch", ShareGroupHeartbeatRequest { member_epoch: 99, ..joining.clone() }),
    ] {
        answers.push((format!("ShareGroupHeartbeat, {what}"), code(&mut raw, 1, &request)));
    }
    answers.push(("ShareFetch, no session".into(), code(&mut raw, 2, &fetch("g", id, 1))));
    let mut epochs = 0..;
    let mut next = || fetch("g", id, epochs.next().unwrap());
    let acquire = |raw: &mut Raw, next: &mut dyn FnMut() -> ShareFetchRequest| {
        let acquired = until("records are acquired", || {
            let mut partitions =
                raw.call(2, &next()).responses.into_iter().flat_map(|it| it.partitions);
            partitions.next().map(|it| it.acquired_records).filter(|it| !it.is_empty())
        });
        format!(
            "{:?}",
            Vec::from_iter(acquired.iter().map(|it| (
                it.first_offset,
                it.last_offset,
                it.delivery_count
            )))
        )
    };
    answers.push(("ShareFetch, first".into(), acquire(&mut raw, &mut next)));
    let all: [&[(i64, i64, &[i8])]; 9] = [
        &[(3, 2, &[1])],
        &[(1, 3, &[1, 1])],
        &[(1, 1, &[9])],
        &[(1, 1, &[4])],
        &[(2, 3, &[1]), (1, 1, &[1])],
        &[(70, 71, &[1])],
        &[(2, 7, &[2, 1, 3, 1, 1, 1])],
        &[(3, 3, &[1])],
        &[(1, 1, &[2])],
    ];
    for batches in all {
        let answer = code(&mut raw, 2, &acknowledge(&next(), batches));
        answers.push((format!("ShareAcknowledge, {batches:?}"), answer));
    }
    answers.push(("ShareFetch, after acknowledgements".into(), acquire(&mut raw, &mut next)));
    for (what, epoch) in [("future epoch", 99), ("epoch 0", 0), ("closing", -1), ("closed", -1)] {
        let answer = code(&mut raw, 2, &acknowledge(&fetch("g", id, epoch), &[(1, 1, &[1])]));
        answers.push((format!("ShareAcknowledge, {what}"), answer));
    }
    answers
}

#[test]
fn members_get_the_same_answers_as_from_kafka() {
    let klogs = answers(&Broker::klog(None, &QUICK));
    assert_same_as_kafka("share-groups", klogs, || answers(&Broker::kafka_with(&QUICK)));
}
