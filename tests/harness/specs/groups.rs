//! Specifications of group members, as functions of a broker's address. They run against Apache
//! Kafka and against klog.

use std::collections::BTreeSet;
use std::time::Duration;

use klog::base::TopicName;
use klog::client::{
    Admin, Assignor, Client, ClientConfig, CommittedOffset, ConsumeError, ConsumerConfig,
    GroupConsumer, GroupError, GroupEvent, OffsetReset, Producer, ProducerConfig, ProducerRecord,
    Subscription,
};
use tokio::time::{Instant, timeout_at};

use crate::specs::setup::topic;

const TIMEOUT: Duration = Duration::from_secs(60);

/// A client that refreshes its metadata every 200 ms.
pub(super) async fn client(address: &str) -> Client {
    let metadata_max_age = Duration::from_millis(200);
    let bootstrap = vec![address.to_owned()];
    Client::connect(ClientConfig { bootstrap, metadata_max_age, ..Default::default() })
        .await
        .unwrap()
}

fn config(group: &str, assignor: Assignor) -> ConsumerConfig {
    let mut config = ConsumerConfig { offset_reset: OffsetReset::Earliest, ..Default::default() };
    config.group.id = Some(group.into());
    config.group.heartbeat_interval = Duration::from_millis(100);
    config.group.assignors = vec![assignor];
    config
}

pub(super) fn member(client: &Client, config: ConsumerConfig, topic: &TopicName) -> GroupConsumer {
    GroupConsumer::new(client, config, Subscription::Topics(vec![topic.clone()])).unwrap()
}

pub(super) async fn write(client: &Client, topic: &TopicName, partition: i32, count: usize) {
    let producer = Producer::new(client, ProducerConfig::default());
    for n in 0..count {
        let record = ProducerRecord::new(topic.clone(), format!("{partition}-{n}"));
        let record = ProducerRecord { partition: Some(partition), ..record };
        drop(producer.send(record).await.unwrap());
    }
    assert_eq!(producer.close().await.delivered, count as u64);
}

/// Polls until something other than an empty result arrives.
pub(super) async fn next(member: &GroupConsumer) -> GroupEvent {
    let give_up_at = Instant::now() + TIMEOUT;
    loop {
        let polled = timeout_at(give_up_at, member.poll(Duration::from_secs(1))).await;
        match polled.expect("a result within the timeout").unwrap() {
            GroupEvent::Records(records) if records.is_empty() => {}
            GroupEvent::Assigned(added) if added.is_empty() => {}
            polled => return polled,
        }
    }
}

/// Polls all members until each has the wanted number of partitions, and tracks their assignments.
pub(super) async fn poll_until_assigned(
    members: &[&GroupConsumer],
    has: &mut [BTreeSet<i32>],
    wanted: &[usize],
) {
    let give_up_at = Instant::now() + TIMEOUT;
    while has.iter().map(BTreeSet::len).collect::<Vec<_>>() != wanted {
        assert!(Instant::now() < give_up_at, "{has:?} does not become {wanted:?} partitions each");
        for (member, has) in members.iter().zip(has.iter_mut()) {
            match member.poll(Duration::from_millis(20)).await.unwrap() {
                GroupEvent::Assigned(added) => has.extend(added.iter().map(|(_, p, _)| *p)),
                GroupEvent::Revoked(gone) | GroupEvent::Lost(gone) => {
                    has.retain(|p| !gone.iter().any(|(_, gone)| gone == p));
                }
                GroupEvent::Records(_) => {}
            }
        }
        let all: usize = has.iter().map(BTreeSet::len).sum();
        let distinct: BTreeSet<i32> = has.iter().flatten().copied().collect();
        assert_eq!(all, distinct.len(), "a partition has two readers: {has:?}");
    }
}

/// Partitions are shared evenly and never have two readers while members join and leave.
pub async fn members_share_partitions_and_take_over(address: &str) {
    let client = client(address).await;
    for assignor in Assignor::ALL {
        let topic = topic(&client, &format!("shared-{}", assignor.name()), 6).await;
        let config = config(&topic, assignor);
        let one = member(&client, config.clone(), &topic);
        let mut has = vec![BTreeSet::new()];
        poll_until_assigned(&[&one], &mut has, &[6]).await;
        let two = member(&client, config.clone(), &topic);
        let before = has[0].clone();
        has.push(BTreeSet::new());
        poll_until_assigned(&[&one, &two], &mut has, &[3, 3]).await;
        if assignor == Assignor::CooperativeSticky || assignor == Assignor::Sticky {
            assert!(has[0].is_subset(&before), "the first member gets no other partitions");
        }
        let three = member(&client, config, &topic);
        has.push(BTreeSet::new());
        poll_until_assigned(&[&one, &two, &three], &mut has, &[2, 2, 2]).await;
        two.close().await.unwrap();
        has.remove(1);
        poll_until_assigned(&[&one, &three], &mut has, &[3, 3]).await;
        one.close().await.unwrap();
        three.close().await.unwrap();
    }
}

/// A member that closes commits what it has returned, and the next member continues there.
pub async fn group_resumes_at_its_committed_offsets(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "resumed", 1).await;
    write(&client, &topic, 0, 10).await;
    let mut config = config("resumed", Assignor::CooperativeSticky);
    config.max_poll_records = 4;
    let one = member(&client, config.clone(), &topic);
    assert_eq!(next(&one).await, GroupEvent::Assigned(vec![(topic.clone(), 0, None)]));
    let GroupEvent::Records(records) = next(&one).await else { panic!("no records") };
    assert_eq!(records.len(), 4);
    one.close().await.unwrap();

    config.group.auto_commit = None;
    let two = member(&client, config, &topic);
    let GroupEvent::Assigned(added) = next(&two).await else { panic!("no assignment") };
    assert_eq!(
        added[0].2.as_ref().map(|at| at.offset),
        Some(4),
        "a closing member commits what it returned"
    );
    let GroupEvent::Records(records) = next(&two).await else { panic!("no records") };
    assert_eq!(records[0].offset, 4);
    // An explicit commit may also go backwards.
    two.store(&topic, 0, CommittedOffset::at(2));
    two.commit().await.unwrap();
    two.close().await.unwrap();
    let committed = committed(&client, "resumed", &topic).await;
    assert_eq!(committed, Some(2));
}

/// Revoked partitions are committed at once, however far away the next automatic commit is.
pub async fn revoked_partitions_are_committed_first(address: &str) {
    let client = client(address).await;
    for assignor in [Assignor::Range, Assignor::CooperativeSticky] {
        let topic = topic(&client, &format!("revoked-{}", assignor.name()), 2).await;
        write(&client, &topic, 0, 5).await;
        write(&client, &topic, 1, 5).await;
        let mut config = config(&topic, assignor);
        config.group.auto_commit = Some(Duration::from_secs(3600));
        let one = member(&client, config.clone(), &topic);
        let mut read = 0;
        while read < 10 {
            if let GroupEvent::Records(records) = next(&one).await {
                read += records.len();
            }
        }
        let two = member(&client, config, &topic);
        let give_up_at = Instant::now() + TIMEOUT;
        let added = loop {
            assert!(Instant::now() < give_up_at, "the second member gets nothing");
            one.poll(Duration::from_millis(20)).await.unwrap();
            match two.poll(Duration::from_millis(20)).await.unwrap() {
                GroupEvent::Assigned(added) if !added.is_empty() => break added,
                _ => {}
            }
        };
        let at = added[0].2.as_ref().map(|at| at.offset);
        assert_eq!(at, Some(5), "{}: the read records are committed", assignor.name());
        one.close().await.unwrap();
        two.close().await.unwrap();
    }
}

/// The offset from which a new member starts.
async fn committed(client: &Client, group: &str, topic: &TopicName) -> Option<i64> {
    let mut config = config(group, Assignor::CooperativeSticky);
    config.group.auto_commit = None;
    let reader = member(client, config, topic);
    let GroupEvent::Assigned(added) = next(&reader).await else { panic!("no assignment") };
    reader.close().await.unwrap();
    added[0].2.as_ref().map(|at| at.offset)
}

/// A member that exceeds `max.poll.interval.ms` leaves the group, cannot commit, and rejoins with
/// its next poll.
pub async fn member_rejoins_after_exceeding_max_poll_interval(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "slow", 1).await;
    write(&client, &topic, 0, 3).await;
    let mut config = config("slow", Assignor::Range);
    config.group.max_poll_interval = Duration::from_secs(1);
    let slow = member(&client, config.clone(), &topic);
    assert!(matches!(next(&slow).await, GroupEvent::Assigned(_)));
    assert!(matches!(next(&slow).await, GroupEvent::Records(_)));
    // The other member gets the partition once the slow one has left.
    let other = member(&client, config, &topic);
    assert!(matches!(next(&other).await, GroupEvent::Assigned(_)));
    slow.store(&topic, 0, CommittedOffset::at(3));
    assert!(matches!(slow.commit().await, Ok(()) | Err(GroupError::NotMember)));
    assert_eq!(next(&slow).await, GroupEvent::Lost(vec![(topic.clone(), 0)]));
    other.close().await.unwrap();
    let GroupEvent::Assigned(added) = next(&slow).await else {
        panic!("the member does not rejoin")
    };
    let at = added[0].2.as_ref().map_or(0, |at| at.offset);
    assert_eq!(at, 0, "a removed member commits nothing");
    slow.close().await.unwrap();
}

pub async fn added_partitions_are_assigned(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "growing", 1).await;
    let one = member(&client, config("growing", Assignor::CooperativeSticky), &topic);
    assert!(matches!(next(&one).await, GroupEvent::Assigned(added) if added.len() == 1));
    let grown = Admin::new(&client).create_partitions(&[(topic.clone(), 3)], false).await.unwrap();
    grown.into_iter().for_each(|(_, result)| result.unwrap());
    let GroupEvent::Assigned(added) = next(&one).await else {
        panic!("the new partitions are not assigned")
    };
    assert_eq!(added.iter().map(|(_, p, _)| *p).collect::<Vec<_>>(), [1, 2]);
    one.close().await.unwrap();
}

/// An error that the coordinator will always repeat reaches the program.
pub async fn fatal_join_errors_reach_the_program(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "refused", 1).await;
    let mut config = config("refused", Assignor::Range);
    config.group.session_timeout = Duration::from_millis(1);
    config.group.heartbeat_interval = Duration::from_micros(300);
    let refused = member(&client, config, &topic);
    let give_up_at = Instant::now() + TIMEOUT;
    let cause = loop {
        assert!(Instant::now() < give_up_at, "poll reports no error");
        if let Err(cause) = refused.poll(Duration::from_secs(1)).await {
            break cause;
        }
    };
    assert!(cause.to_string().contains("INVALID_SESSION_TIMEOUT"), "{cause}");
    let nameless = ConsumerConfig::default();
    let topics = Subscription::Topics(vec![topic]);
    assert!(matches!(GroupConsumer::new(&client, nameless, topics), Err(GroupError::NoGroup)));
}

/// `auto.offset.reset` applies to a committed offset beyond the end of the log.
pub async fn offset_beyond_the_end_is_reset(address: &str) {
    let client = client(address).await;
    let topic = topic(&client, "beyond", 1).await;
    write(&client, &topic, 0, 3).await;
    let offsets = [((topic.clone(), 0), CommittedOffset::at(500))].into();
    for group in ["beyond-earliest", "beyond-latest", "beyond-error"] {
        let altered = Admin::new(&client).alter_group_offsets(group, &offsets).await.unwrap();
        altered[0].1.clone().unwrap();
    }
    let of = |group: &str, offset_reset| ConsumerConfig {
        offset_reset,
        ..config(group, Assignor::Range)
    };
    let earliest = member(&client, of("beyond-earliest", OffsetReset::Earliest), &topic);
    assert!(matches!(next(&earliest).await, GroupEvent::Assigned(_)));
    let GroupEvent::Records(records) = next(&earliest).await else { panic!("no records") };
    assert_eq!(records[0].offset, 0);
    let latest = member(&client, of("beyond-latest", OffsetReset::Latest), &topic);
    assert!(matches!(next(&latest).await, GroupEvent::Assigned(_)));
    let give_up_at = Instant::now() + TIMEOUT;
    while latest.reader().position(&topic, 0) != Some(3) {
        assert!(Instant::now() < give_up_at, "the position is not reset to the end");
        assert_ne!(latest.reader().position(&topic, 0), Some(500));
        assert_eq!(
            latest.poll(Duration::from_millis(50)).await.unwrap(),
            GroupEvent::Records(vec![])
        );
    }
    let strict = member(&client, of("beyond-error", OffsetReset::Error), &topic);
    assert!(matches!(next(&strict).await, GroupEvent::Assigned(_)));
    let error = timeout_at(give_up_at, strict.poll(TIMEOUT)).await.unwrap().unwrap_err();
    assert!(matches!(error, ConsumeError::OffsetOutOfRange { offset: 500, .. }), "{error}");
    for member in [earliest, latest, strict] {
        member.close().await.unwrap();
    }
}
