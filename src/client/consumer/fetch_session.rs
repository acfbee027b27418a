//! Fetch sessions (KIP-227): after a full request, later ones name only the partitions that
//! changed. Pure.

use std::collections::BTreeMap;

use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};

/// The fetch parameters of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PartitionRequest {
    pub(super) topic_id: TopicId,
    pub(super) fetch_offset: i64,
    pub(super) leader_epoch: i32,
    pub(super) max_bytes: i32,
}

/// The session with one broker.
#[derive(Debug, Default)]
pub(super) struct FetchSession {
    /// 0 without a session.
    id: i32,
    /// 0 if the next request must be full.
    epoch: i32,
    wanted: BTreeMap<TopicPartition, PartitionRequest>,
    /// The topics in `wanted`, with the number of their partitions.
    topics: BTreeMap<TopicId, (TopicName, usize)>,
    /// The partitions that the next request names or forgets, with the topic id under which the
    /// broker knows them.
    changed: BTreeMap<TopicPartition, Option<TopicId>>,
}

impl FetchSession {
    /// Adds or changes a partition; `None` removes it.
    pub(super) fn set(&mut self, key: &TopicPartition, want: Option<PartitionRequest>) {
        let before = self.wanted.get(key).copied();
        if before == want {
            return;
        }
        self.changed.entry(key.clone()).or_insert(before.map(|it| it.topic_id));
        if let Some(want) = want {
            self.wanted.insert(key.clone(), want);
            self.topics.entry(want.topic_id).or_insert_with(|| (key.topic.clone(), 0)).1 += 1;
        } else {
            self.wanted.remove(key);
        }
        if let Some(before) = before
            && let Some((_, count)) = self.topics.get_mut(&before.topic_id)
        {
            *count -= 1;
            if *count == 0 {
                self.topics.remove(&before.topic_id);
            }
        }
    }

    /// Makes the next response include this partition. An incremental response would leave it out
    /// if the broker has it in the session already, and has nothing new.
    pub(super) fn ask_afresh(&mut self, key: &TopicPartition) {
        if self.changed.get(key).map_or_else(|| self.wanted.contains_key(key), Option::is_some) {
            self.epoch = 0;
        }
    }

    pub(super) fn get(&self, key: &TopicPartition) -> Option<PartitionRequest> {
        self.wanted.get(key).copied()
    }

    pub(super) fn partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.wanted.keys()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.wanted.is_empty()
    }

    /// The name of a topic in the session. Topics without a known id share [`TopicId::ZERO`].
    pub(super) fn topic_name(&self, id: TopicId) -> Option<&TopicName> {
        self.topics.get(&id).map(|(name, _)| name)
    }

    /// A request that makes the broker fetch exactly the partitions of this session.
    pub(super) fn next_request(&mut self) -> FetchRequest {
        let changed = std::mem::take(&mut self.changed);
        let (mut named, mut forgotten) = (Vec::new(), Vec::new());
        if self.epoch == 0 {
            named.extend(&self.wanted);
        } else {
            for (key, known_id) in &changed {
                let want = self.wanted.get(key);
                named.extend(want.map(|want| (key, want)));
                // After a topic is recreated, the old topic id must be forgotten explicitly.
                let gone = known_id.filter(|id| want.is_none_or(|want| want.topic_id != *id));
                forgotten.extend(gone.map(|id| ((&key.topic, id), key.partition.get())));
            }
        }
        let named = named
            .into_iter()
            .map(|(key, want)| ((&key.topic, want.topic_id), fetch_partition(key, want)));
        let topic = |((name, topic_id), partitions): ((&TopicName, TopicId), _)| FetchTopic {
            topic: name.as_str().into(),
            topic_id,
            partitions,
            ..FetchTopic::default()
        };
        let gone = |((name, topic_id), partitions): ((&TopicName, TopicId), _)| ForgottenTopic {
            topic: name.as_str().into(),
            topic_id,
            partitions,
            ..ForgottenTopic::default()
        };
        FetchRequest {
            session_id: self.id,
            session_epoch: self.epoch,
            topics: group_by_topic(named).into_iter().map(topic).collect(),
            forgotten_topics_data: group_by_topic(forgotten).into_iter().map(gone).collect(),
            ..FetchRequest::default()
        }
    }

    /// Updates the session after a response.
    ///
    /// # Errors
    /// The response's error code. The response has no data then, and the next request is full.
    pub(super) fn on_response(
        &mut self,
        error_code: i16,
        session_id: i32,
    ) -> Result<(), ErrorCode> {
        if let Err(code) = ErrorCode::from_wire(error_code).ok() {
            self.reset();
            return Err(code);
        }
        if session_id == 0 {
            self.reset(); // the broker has no free session slot: every request is full
        } else {
            self.id = session_id;
            self.epoch = if self.epoch == i32::MAX { 1 } else { self.epoch + 1 };
        }
        Ok(())
    }

    /// Ends the session after a connection or broker failure.
    pub(super) fn reset(&mut self) {
        (self.id, self.epoch) = (0, 0);
    }

    /// Makes the next request name this partition again, because its data was not used.
    pub(super) fn resend(&mut self, key: &TopicPartition) {
        self.changed.entry(key.clone()).or_insert(self.wanted.get(key).map(|it| it.topic_id));
    }
}

fn fetch_partition(key: &TopicPartition, want: &PartitionRequest) -> FetchPartition {
    FetchPartition {
        partition: key.partition.get(),
        current_leader_epoch: want.leader_epoch,
        fetch_offset: want.fetch_offset,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: want.max_bytes,
        ..FetchPartition::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn want(topic_id: u8, fetch_offset: i64) -> PartitionRequest {
        let topic_id = TopicId([topic_id; 16]);
        PartitionRequest { topic_id, fetch_offset, leader_epoch: 0, max_bytes: 1 }
    }

    fn next_request(
        session: &mut FetchSession,
        offsets: &[(i32, i64)],
    ) -> (i32, Vec<(i32, i64)>, Vec<i32>) {
        for partition in 0..2 {
            let offset = offsets.iter().find(|(other, _)| *other == partition);
            let key = TopicPartition::from_wire("t", partition).unwrap();
            session.set(&key, offset.map(|(_, offset)| want(1, *offset)));
        }
        let request = session.next_request();
        let named = request.topics.iter().flat_map(|t| &t.partitions);
        let named = named.map(|p| (p.partition, p.fetch_offset)).collect();
        let gone = request.forgotten_topics_data.iter().flat_map(|t| t.partitions.clone());
        (request.session_epoch, named, gone.collect())
    }

    #[test]
    fn recreated_topic_is_forgotten_under_its_old_id() {
        let mut session = FetchSession::default();
        next_request(&mut session, &[(0, 5)]);
        session.on_response(0, 99).unwrap();
        let key = TopicPartition::from_wire("t", 0).unwrap();
        session.set(&key, None);
        session.set(&key, Some(want(2, 0)));
        let (request, old, new) = (session.next_request(), TopicId([1; 16]), TopicId([2; 16]));
        assert_eq!(request.forgotten_topics_data[0].topic_id, old);
        assert_eq!(request.topics[0].topic_id, new);
        assert_eq!((session.topic_name(old), session.topic_name(new)), (None, Some(&key.topic)));
    }

    #[test]
    fn later_requests_contain_only_changes() {
        let mut session = FetchSession::default();
        assert_eq!(
            next_request(&mut session, &[(0, 5), (1, 7)]),
            (0, vec![(0, 5), (1, 7)], vec![])
        );
        session.on_response(0, 99).unwrap();
        assert_eq!(next_request(&mut session, &[(0, 6), (1, 7)]), (1, vec![(0, 6)], vec![]));
        session.on_response(0, 99).unwrap();
        assert_eq!(next_request(&mut session, &[(1, 7)]), (2, vec![], vec![0]));
    }

    #[test]
    fn partition_whose_data_was_not_used_is_named_again() {
        let mut session = FetchSession::default();
        next_request(&mut session, &[(0, 5), (1, 7)]);
        session.on_response(0, 99).unwrap();
        session.resend(&TopicPartition::from_wire("t", 1).unwrap());
        let offsets = [(0, 5), (1, 7)];
        assert_eq!(next_request(&mut session, &offsets), (1, vec![(1, 7)], vec![]));
        session.on_response(0, 99).unwrap();
        assert_eq!(next_request(&mut session, &offsets), (2, vec![], vec![]));
    }

    #[test]
    fn lost_session_restarts_with_a_full_request() {
        let mut session = FetchSession::default();
        next_request(&mut session, &[(0, 5)]);
        session.on_response(0, 99).unwrap();
        let lost = ErrorCode::FetchSessionIdNotFound;
        assert_eq!(session.on_response(lost.to_wire(), 0), Err(lost));
        assert_eq!(next_request(&mut session, &[(0, 5)]), (0, vec![(0, 5)], vec![]));
    }

    #[test]
    fn requests_without_a_session_are_always_full() {
        let mut session = FetchSession::default();
        next_request(&mut session, &[(0, 5)]);
        session.on_response(0, 0).unwrap();
        assert_eq!(next_request(&mut session, &[(0, 5)]), (0, vec![(0, 5)], vec![]));
    }
}
