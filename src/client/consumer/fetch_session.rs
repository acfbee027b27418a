//! Fetch sessions (KIP-227): after a full request, later ones name only the partitions that
//! changed. Pure.

use std::collections::BTreeSet;
use std::sync::Arc;

use klog_base::{ErrorCode, TopicId, TopicName, TopicPartition, group_by_topic};
use klog_wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};

/// The fetch parameters of one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PartitionRequest {
    pub(super) topic_id: TopicId,
    pub(super) fetch_offset: i64,
    pub(super) leader_epoch: i32,
    pub(super) last_epoch: i32,
    pub(super) max_bytes: i32,
}

/// The partitions to fetch from one broker, in their order.
#[derive(Debug, Default)]
pub(super) struct WantedPartitions(Vec<(TopicPartition, PartitionRequest)>);

impl WantedPartitions {
    /// Adds a partition behind the others.
    pub(super) fn push(&mut self, key: TopicPartition, want: PartitionRequest) {
        assert!(self.0.last().is_none_or(|(last, _)| *last < key));
        self.0.push((key, want));
    }

    pub(super) fn get(&self, key: &TopicPartition) -> Option<&PartitionRequest> {
        let at = self.0.binary_search_by(|(other, _)| other.cmp(key)).ok()?;
        Some(&self.0[at].1)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &(TopicPartition, PartitionRequest)> {
        self.0.iter()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The session with one broker.
#[derive(Debug, Default)]
pub(super) struct FetchSession {
    /// 0 without a session.
    id: i32,
    /// 0 if the next request must be full.
    epoch: i32,
    /// The partitions as the broker's session has them.
    known: Arc<WantedPartitions>,
    /// Partitions that the next request names although they have not changed.
    resent: BTreeSet<TopicPartition>,
}

impl FetchSession {
    /// Fills in `request` so that the broker fetches exactly the partitions in `wanted`.
    pub(super) fn fill_request(
        &mut self,
        wanted: Arc<WantedPartitions>,
        request: &mut FetchRequest,
    ) {
        (request.session_id, request.session_epoch) = (self.id, self.epoch);
        let (mut changed, mut forgotten) = (Vec::new(), Vec::new());
        let mut known = self.known.iter().filter(|_| self.epoch != 0).peekable();
        for (key, want) in wanted.iter() {
            while let Some(gone) = known.next_if(|(other, _)| other < key) {
                forgotten.push(gone);
            }
            let before = known.next_if(|(other, _)| other == key);
            // After a topic is recreated, the old topic id must be forgotten explicitly.
            forgotten.extend(before.filter(|(_, before)| before.topic_id != want.topic_id));
            if before.is_none_or(|(_, before)| before != want) || self.resent.contains(key) {
                changed.push(((&key.topic, want.topic_id), fetch_partition(key, want)));
            }
        }
        forgotten.extend(known);
        let topic = |((name, topic_id), partitions): ((&TopicName, TopicId), _)| FetchTopic {
            topic: name.as_str().into(),
            topic_id,
            partitions,
            ..FetchTopic::default()
        };
        request.topics = group_by_topic(changed).into_iter().map(topic).collect();
        let forgotten = forgotten
            .into_iter()
            .map(|(key, known)| ((&key.topic, known.topic_id), key.partition.get()));
        let topic = |((name, topic_id), partitions): ((&TopicName, TopicId), _)| ForgottenTopic {
            topic: name.as_str().into(),
            topic_id,
            partitions,
            ..ForgottenTopic::default()
        };
        request.forgotten_topics_data = group_by_topic(forgotten).into_iter().map(topic).collect();
        self.known = wanted;
        self.resent.clear();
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
        *self = FetchSession::default();
    }

    /// Makes the next request name this partition again, because its data was not used.
    pub(super) fn resend(&mut self, key: &TopicPartition) {
        self.resent.insert(key.clone());
    }
}

fn fetch_partition(key: &TopicPartition, want: &PartitionRequest) -> FetchPartition {
    FetchPartition {
        partition: key.partition.get(),
        current_leader_epoch: want.leader_epoch,
        fetch_offset: want.fetch_offset,
        last_fetched_epoch: want.last_epoch,
        log_start_offset: -1,
        partition_max_bytes: want.max_bytes,
        ..FetchPartition::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wanted(offsets: &[(i32, i64)]) -> Arc<WantedPartitions> {
        let want = |fetch_offset| PartitionRequest {
            topic_id: TopicId([1; 16]),
            fetch_offset,
            leader_epoch: 0,
            last_epoch: -1,
            max_bytes: 1,
        };
        let wanted =
            offsets.iter().map(|(p, o)| (TopicPartition::from_wire("t", *p).unwrap(), want(*o)));
        Arc::new(WantedPartitions(wanted.collect()))
    }

    fn next_request(
        session: &mut FetchSession,
        offsets: &[(i32, i64)],
    ) -> (i32, Vec<(i32, i64)>, Vec<i32>) {
        let mut request = FetchRequest::default();
        session.fill_request(wanted(offsets), &mut request);
        let named = request.topics.iter().flat_map(|t| &t.partitions);
        let named = named.map(|p| (p.partition, p.fetch_offset)).collect();
        let gone = request.forgotten_topics_data.iter().flat_map(|t| t.partitions.clone());
        (request.session_epoch, named, gone.collect())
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
