//! The member's requests and rebalance events in the course of a membership.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::time::Instant;

use super::super::group_offsets::CommittedOffset;
use super::member::{Member, MemberConfig, RebalanceEvent, Step};
use klog_base::{ErrorCode, TopicPartition};

const HEARTBEAT: Duration = Duration::from_secs(3);
const MAX_POLL: Duration = Duration::from_secs(300);

fn member(cooperative: bool, is_static: bool, now: Instant) -> Member {
    let config = MemberConfig {
        cooperative,
        is_static,
        heartbeat_interval: HEARTBEAT,
        max_poll_interval: MAX_POLL,
    };
    Member::new(config, now)
}

fn keys(partitions: &[i32]) -> BTreeSet<TopicPartition> {
    partitions.iter().map(|p| TopicPartition::from_wire("t", *p).unwrap()).collect()
}

/// A program's poll: returns the next event.
fn poll(member: &mut Member, now: Instant) -> Option<RebalanceEvent> {
    member.on_poll();
    let event = member.next_event();
    member.on_poll_end(now);
    event
}

/// Completes one generation: join, assignment and committed offsets.
fn generation(member: &mut Member, generation: i32, share: &[i32], now: Instant) {
    assert_eq!(member.step(now), Step::Join);
    member.on_join().unwrap();
    member.on_joined("m".into(), generation);
    member.on_synced(keys(share), now);
    for key in member.partitions_without_offset() {
        member.on_committed(&key, Some(CommittedOffset::at(7)));
    }
}

fn assigned(partitions: &[i32]) -> Option<RebalanceEvent> {
    let at = Some(CommittedOffset::at(7));
    Some(RebalanceEvent::Assigned(
        keys(partitions).into_iter().map(|key| (key, at.clone())).collect(),
    ))
}

#[test]
fn new_member_joins_again_with_its_id() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    assert_eq!(member.step(now), Step::Join);
    member.on_join().unwrap();
    member.on_member_id("m".into());
    assert_eq!((member.step(now), &*member.id), (Step::Join, "m"));
}

#[test]
fn partitions_are_assigned_once_their_offsets_are_known() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    member.step(now);
    member.on_join().unwrap();
    member.on_joined("m".into(), 1);
    member.on_synced(keys(&[0, 1]), now);
    assert_eq!(poll(&mut member, now), None);
    assert_eq!(member.partitions_without_offset(), keys(&[0, 1]));
    for key in keys(&[0, 1]) {
        member.on_committed(&key, None);
    }
    let added = keys(&[0, 1]).into_iter().map(|key| (key, None)).collect();
    assert_eq!(poll(&mut member, now), Some(RebalanceEvent::Assigned(added)));
    assert_eq!(poll(&mut member, now), None);
}

#[test]
fn eager_member_revokes_everything_before_joining() {
    let now = Instant::now();
    let mut member = member(false, false, now);
    generation(&mut member, 1, &[0, 1], now);
    assert_eq!(poll(&mut member, now), assigned(&[0, 1]));
    member.on_refused(ErrorCode::RebalanceInProgress, now);
    let later = now + HEARTBEAT;
    assert_eq!(
        member.step(later),
        Step::Heartbeat,
        "remains a member until the program knows of the revocation"
    );
    member.on_refused(ErrorCode::RebalanceInProgress, later);
    assert_eq!(poll(&mut member, later), Some(RebalanceEvent::Revoked(keys(&[0, 1]))));
    assert!(matches!(member.step(later), Step::Wait(_)), "the program still owns the partitions");
    assert_eq!(poll(&mut member, later), None);
    generation(&mut member, 2, &[1], later);
    assert_eq!(poll(&mut member, later), assigned(&[1]));
}

#[test]
fn cooperative_member_keeps_partitions_while_joining() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0, 1], now);
    assert_eq!(poll(&mut member, now), assigned(&[0, 1]));
    member.on_refused(ErrorCode::RebalanceInProgress, now);
    assert_eq!(member.step(now), Step::Join);
    assert_eq!(member.on_join().unwrap(), keys(&[0, 1]));
    member.on_joined("m".into(), 2);
    member.on_synced(keys(&[0, 2]), now);
    for key in member.partitions_without_offset() {
        member.on_committed(&key, Some(CommittedOffset::at(7)));
    }
    assert_eq!(poll(&mut member, now), Some(RebalanceEvent::Revoked(keys(&[1]))));
    assert!(matches!(member.step(now), Step::Wait(_)), "the revocation is not complete");
    assert_eq!(poll(&mut member, now), assigned(&[2]));
    assert_eq!(member.step(now), Step::Join, "the revoked partition must be assigned");
    assert_eq!(member.on_join().unwrap(), keys(&[0, 2]));
}

#[test]
fn unannounced_partitions_are_claimed_but_not_revoked() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0], now);
    member.on_refused(ErrorCode::RebalanceInProgress, now);
    assert_eq!(member.step(now), Step::Join);
    assert_eq!(member.on_join().unwrap(), keys(&[0]));
    member.on_joined("m".into(), 2);
    member.on_synced(keys(&[]), now);
    assert_eq!(member.step(now), Step::Join, "a claimed partition was taken away");
    assert_eq!(poll(&mut member, now), Some(RebalanceEvent::Assigned(Vec::new())));
}

#[test]
fn lost_partitions_are_reported_before_new_ones() {
    for code in [ErrorCode::UnknownMemberId, ErrorCode::IllegalGeneration] {
        let now = Instant::now();
        let mut member = member(true, false, now);
        generation(&mut member, 1, &[0, 1], now);
        poll(&mut member, now);
        member.on_refused(code, now);
        assert_eq!(member.generation, -1);
        assert_eq!(member.id.is_empty(), code == ErrorCode::UnknownMemberId);
        generation(&mut member, 5, &[1], now);
        assert_eq!(poll(&mut member, now), Some(RebalanceEvent::Lost(keys(&[0, 1]))));
        assert_eq!(poll(&mut member, now), assigned(&[1]));
    }
}

#[test]
fn revoked_partitions_are_not_reported_as_lost() {
    let now = Instant::now();
    let mut member = member(false, false, now);
    generation(&mut member, 1, &[0], now);
    poll(&mut member, now);
    member.request_rebalance();
    member.step(now);
    assert_eq!(poll(&mut member, now), Some(RebalanceEvent::Revoked(keys(&[0]))));
    member.on_refused(ErrorCode::UnknownMemberId, now);
    assert_eq!(member.on_poll(), keys(&[0]), "the revocation still completes");
    assert_eq!(member.next_event(), None);
    assert_eq!(member.step(now), Step::Join);
}

#[test]
fn member_rejoins_after_exceeding_max_poll_interval() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0], now);
    poll(&mut member, now);
    let late = now + MAX_POLL;
    assert_eq!(member.step(late), Step::Leave);
    member.on_left();
    assert!(matches!(member.step(late), Step::Wait(_)));
    assert_eq!(poll(&mut member, late), Some(RebalanceEvent::Lost(keys(&[0]))));
    assert_eq!(member.step(late), Step::Join);
}

#[test]
fn long_poll_does_not_exceed_max_poll_interval() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0], now);
    member.on_poll();
    assert_eq!(member.step(now + MAX_POLL * 2), Step::Heartbeat);
}

#[test]
fn heartbeats_are_frequent_after_a_rebalance() {
    let begin = Instant::now();
    let mut member = member(true, false, begin);
    for joined in 1..3 {
        generation(&mut member, joined, &[0], begin);
        poll(&mut member, begin);
        let (mut now, mut last, mut waits) = (begin, begin, Vec::new());
        while waits.len() < 7 {
            match member.step(now) {
                Step::Wait(until) => now = until,
                step => {
                    assert_eq!(step, Step::Heartbeat);
                    waits.push(now - last);
                    last = now;
                }
            }
        }
        assert_eq!(waits, [32, 16, 8, 4, 2, 1, 1].map(|part| HEARTBEAT / part));
        member.on_refused(ErrorCode::RebalanceInProgress, now);
    }
}

#[test]
fn static_member_never_leaves() {
    let now = Instant::now();
    let mut silent = member(true, true, now);
    generation(&mut silent, 1, &[0], now);
    poll(&mut silent, now);
    assert!(matches!(silent.step(now + MAX_POLL), Step::Wait(_)));
    let mut closed = member(true, true, now);
    generation(&mut closed, 1, &[0], now);
    closed.close();
    assert_eq!(closed.step(now), Step::Done);
}

#[test]
fn closed_member_leaves_even_while_joining() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0], now);
    member.on_refused(ErrorCode::RebalanceInProgress, now);
    member.step(now);
    member.on_join().unwrap();
    member.close();
    assert_eq!(member.step(now), Step::Leave);
    member.on_no_response(now);
    member.on_left();
    assert_eq!(member.step(now), Step::Done);
}

#[test]
fn member_closed_before_its_join_does_not_join() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    assert_eq!(member.step(now), Step::Join);
    member.close();
    assert_eq!(member.on_join(), None);
    assert_eq!(member.step(now), Step::Done);
}

#[test]
fn static_member_closed_while_joining_does_not_leave() {
    let now = Instant::now();
    let mut member = member(true, true, now);
    assert_eq!(member.step(now), Step::Join);
    member.on_join().unwrap();
    member.close();
    member.on_joined("m".into(), 1);
    assert_eq!(member.step(now), Step::Done);
}

#[test]
fn transient_errors_are_retried_and_others_reported() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    member.step(now);
    member.on_join().unwrap();
    let retry_at = now + Duration::from_millis(100);
    member.on_refused(ErrorCode::CoordinatorLoadInProgress, retry_at);
    assert_eq!(member.step(now), Step::Wait(retry_at));
    assert_eq!(member.step(retry_at), Step::Join);
    member.on_join().unwrap();
    member.on_refused(ErrorCode::InconsistentGroupProtocol, retry_at);
    assert!(matches!(member.step(retry_at), Step::Wait(_)));
    assert_eq!(member.failed, Some(ErrorCode::InconsistentGroupProtocol));
}

#[test]
fn changed_topics_cause_a_rebalance() {
    let now = Instant::now();
    let mut member = member(true, false, now);
    generation(&mut member, 1, &[0], now);
    member.request_rebalance();
    assert_eq!(member.step(now), Step::Join);
    member.on_join().unwrap();
    member.request_rebalance();
    member.on_joined("m".into(), 2);
    member.on_synced(keys(&[0]), now);
    assert_eq!(member.step(now), Step::Join, "requested during the join");
}
