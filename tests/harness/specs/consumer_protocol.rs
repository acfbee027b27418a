//! Specifications of members with `group.protocol=consumer` (KIP-848), for a broker with
//! [`SETTINGS`].

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use klog::client::{
    Admin, Client, CommittedOffset, ConsumeError, ConsumerConfig, ErrorClass, ErrorCode,
    GroupConsumer, GroupError, GroupEvent, GroupOffsets, GroupProtocol, GroupType, Isolation,
    OffsetSpec, Subscription, parse_properties,
};

use super::groups::{client, member, next, poll_until_assigned, write};
use super::setup::topic;
use super::transactions::producer;
use crate::wait::PATIENCE;

pub const SETTINGS: [(&str, &str); 5] = [
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.consumer.heartbeat.interval.ms", "100"),
    ("group.consumer.min.heartbeat.interval.ms", "100"),
    ("group.consumer.assignment.interval.ms", "0"),
    ("transaction.state.log.num.partitions", "1"),
];

fn config(group: &str, more: &str) -> ConsumerConfig {
    let text = format!(
        "group.protocol=CONSUMER\ngroup.id={group}\nauto.offset.reset=earliest\n\
         auto.commit.interval.ms=3600000\n{more}"
    );
    ConsumerConfig::from_properties(&parse_properties(&text).unwrap()).unwrap()
}

/// The committed offsets of the next partitions that the member gets.
async fn start_offsets(member: &GroupConsumer) -> Vec<Option<i64>> {
    let GroupEvent::Assigned(added) = next(member).await else { panic!("no assignment") };
    added.into_iter().map(|(.., at)| at.map(|at| at.offset)).collect()
}

async fn read(member: &GroupConsumer, mut count: usize) {
    while count > 0 {
        if let GroupEvent::Records(records) = next(member).await {
            count -= records.len();
        }
    }
}

async fn refusal(member: GroupConsumer) -> ConsumeError {
    member.records(PATIENCE).await.unwrap_err()
}

async fn kind_and_assignor(client: &Client, group: &str) -> (GroupType, Option<String>) {
    let described = Admin::new(client).describe_groups(&[group.into()]).await.remove(0).1.unwrap();
    (described.kind, described.protocol)
}

pub async fn members_of_both_protocols_share_a_group(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "both", 6).await;
    let mut classic = config("both", "");
    classic.group.protocol = GroupProtocol::Classic;
    classic.group.heartbeat_interval = Duration::from_millis(100);
    let new = || member(&client, config("both", "group.remote.assignor=range"), &topic);
    let (one, mut has) = (member(&client, classic, &topic), vec![BTreeSet::new(); 3]);
    poll_until_assigned(&[&one], &mut has, &[6, 0, 0]).await;
    let (two, three) = (new(), new());
    poll_until_assigned(&[&one, &two, &three], &mut has, &[2, 2, 2]).await;
    assert_eq!(
        kind_and_assignor(&client, "both").await,
        (GroupType::Consumer, Some("range".into()))
    );
    three.close().await.unwrap();
    poll_until_assigned(&[&one, &two], &mut has[..2], &[3, 3]).await;
    let refused = refusal(member(&client, config("both", "group.remote.assignor=x"), &topic)).await;
    assert!(refused.to_string().contains("uniform"), "{refused}");
}

pub async fn partition_moves_only_after_its_commit(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "moving", 2).await;
    write(&client, &topic, 0, 5).await;
    write(&client, &topic, 1, 5).await;
    let one = member(&client, config("moving", ""), &topic);
    read(&one, 10).await;
    let two = member(&client, config("moving", ""), &topic);
    assert!(matches!(next(&one).await, GroupEvent::Revoked(gone) if gone.len() == 1));
    assert_eq!(two.records(Duration::from_millis(500)).await.unwrap(), []);
    one.poll(Duration::ZERO).await.unwrap();
    assert_eq!(start_offsets(&two).await, [Some(5)]);
}

pub async fn static_member_keeps_its_place_in_a_restart(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "static", 2).await;
    let named = || member(&client, config("static", "group.instance.id=a"), &topic);
    let (one, other) = (named(), member(&client, config("static", ""), &topic));
    let mut has = vec![BTreeSet::new(); 2];
    poll_until_assigned(&[&one, &other], &mut has, &[1, 1]).await;
    assert_eq!(refusal(named()).await.code(), Some(ErrorCode::UnreleasedInstanceId));
    let (epoch, before) = (one.group_metadata().generation, std::mem::take(&mut has[0]));
    one.close().await.unwrap();
    let one = named();
    poll_until_assigned(&[&one, &other], &mut has, &[1, 1]).await;
    assert_eq!((one.group_metadata().generation, &has[0]), (epoch, &before));
}

pub async fn pattern_follows_new_and_recreated_topics(address: &str) {
    let client = client(address).await;
    let pattern = Subscription::Matching(Arc::new(|it| it.name.starts_with("match-")));
    let member = GroupConsumer::new(&client, config("pattern", ""), pattern).unwrap();
    assert_eq!(member.poll(PATIENCE).await.unwrap(), GroupEvent::Assigned(Vec::new()));
    for name in ["match-a", "match-b"] {
        write(&client, &topic(&client, name, 1).await, 0, 3).await;
        read(&member, 3).await;
    }
    let old = [klog::client::TopicName::new("match-a").unwrap()];
    Admin::new(&client).delete_topics(&old).await.unwrap();
    assert_eq!(next(&member).await, GroupEvent::Revoked(vec![(old[0].clone(), 0)]));
    member.poll(Duration::ZERO).await.unwrap();
    topic(&client, "match-a", 1).await;
    assert_eq!(start_offsets(&member).await, [None]);
}

/// In both protocols, neither a commit nor a transaction stores offsets of lost partitions.
pub async fn removed_member_commits_nothing(address: &str) {
    let client = client(address).await;
    for protocol in ["consumer", "classic"] {
        let topic = topic(&client, &format!("removed-{protocol}"), 1).await;
        let producer = producer(&client, &topic).await;
        let offsets = |at| GroupOffsets::from([((topic.clone(), 0), CommittedOffset::at(at))]);
        write(&client, &topic, 0, 3).await;
        let patient =
            config(&topic, &format!("group.protocol={protocol}\nenable.auto.commit=false"));
        let mut hasty = patient.clone();
        hasty.group.max_poll_interval = Duration::from_secs(1);
        let slow = member(&client, hasty, &topic);
        read(&slow, 3).await;
        slow.store_all();
        let other = member(&client, patient, &topic);
        assert_eq!(start_offsets(&other).await, [None]);

        assert!(matches!(slow.commit().await, Err(GroupError::NotMember)));
        producer.begin().unwrap();
        let refused = producer.send_offsets(offsets(3), &slow.group_metadata()).await;
        assert_eq!(refused.map_err(|it| it.class()), Err(ErrorClass::Abortable), "{protocol}");
        producer.abort().await.unwrap();
        producer.begin().unwrap();
        producer.send_offsets(offsets(2), &other.group_metadata()).await.unwrap();
        producer.commit().await.unwrap();
        other.close().await.unwrap();
        assert_eq!(next(&slow).await, GroupEvent::Lost(vec![(topic.clone(), 0)]));
        assert_eq!(start_offsets(&slow).await, [Some(2)]);
    }
}

/// In the new topic, the offset would skip records.
pub async fn offset_of_a_deleted_topic_spares_its_successor(address: &str) {
    let (reader, other) = (client(address).await, client(address).await);
    let admin = Admin::new(&other);
    for protocol in ["consumer", "classic"] {
        let name = topic(&other, &format!("successor-{protocol}"), 1).await;
        write(&other, &name, 0, 3).await;
        let member = member(&reader, config(&name, &format!("group.protocol={protocol}")), &name);
        read(&member, 3).await;
        admin.delete_topics(std::slice::from_ref(&name)).await.unwrap();
        write(&other, &topic(&other, &name, 1).await, 0, 5).await;
        member.store_all();
        // The member may have lost the partition already.
        let _ = member.commit().await;
        let committed = admin.list_group_offsets(&[name.to_string()], false).await.remove(0).1;
        assert_eq!(committed.unwrap(), GroupOffsets::new(), "{protocol}");
    }
}

/// The coordinator assigns them before the client would ask for metadata again.
pub async fn added_partitions_are_known_once_assigned(address: &str) {
    let (reader, other) = (client(address).await, client(address).await);
    let name = topic(&other, "growing", 1).await;
    let member = member(&reader, config("growing", ""), &name);
    start_offsets(&member).await;
    Admin::new(&other).create_partitions(&[(name.clone(), 2)], false).await.unwrap();
    while start_offsets(&member).await.is_empty() {}
    let wanted = [(name, 1, OffsetSpec::Latest)];
    let listed = Admin::new(&reader).list_offsets(&wanted, Isolation::ReadUncommitted).await;
    assert_eq!(listed.unwrap().remove(0).1.unwrap().offset, Some(0));
}
