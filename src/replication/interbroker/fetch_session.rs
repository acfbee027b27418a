//! The follower's side of a fetch session (KIP-227): a request names only the partitions whose
//! position has changed.

use std::collections::BTreeMap;

use super::fetcher::TopicIdPartition;
use klog_base::TopicId;
use klog_replica::FetchPosition;
use klog_wire::fetch::{FetchPartition, FetchTopic, ForgottenTopic};

/// A session with one leader.
#[derive(Debug, Default)]
pub(crate) struct FetchSession {
    id: i32,
    /// 0 asks for a new session.
    epoch: i32,
}

/// The partitions of one request.
#[derive(Debug, Default)]
pub(crate) struct SessionChanges {
    topics: BTreeMap<TopicId, Vec<FetchPartition>>,
    forgotten: BTreeMap<TopicId, Vec<i32>>,
}

impl FetchSession {
    pub(crate) fn id(&self) -> i32 {
        self.id
    }

    pub(crate) fn epoch(&self) -> i32 {
        self.epoch
    }

    /// Whether the next request has to name all partitions.
    pub(crate) fn is_new(&self) -> bool {
        self.epoch == 0
    }

    /// Takes the session id of a successful response; 0 if the leader keeps no session.
    pub(crate) fn answered(&mut self, id: i32) {
        self.epoch = match id {
            0 => 0,
            _ if self.epoch == i32::MAX => 1,
            _ => self.epoch + 1,
        };
        self.id = id;
    }

    /// Begins a new session with the next request.
    pub(crate) fn reset(&mut self) {
        *self = FetchSession::default();
    }
}

impl SessionChanges {
    pub(crate) fn fetch(
        &mut self,
        key: TopicIdPartition,
        position: &FetchPosition,
        max_bytes: i32,
    ) {
        self.topics.entry(key.topic).or_default().push(FetchPartition {
            partition: key.partition,
            current_leader_epoch: position.leader_epoch.get(),
            fetch_offset: position.offset.get(),
            last_fetched_epoch: position.last_epoch.map_or(-1, |epoch| epoch.get()),
            log_start_offset: position.log_start.get(),
            partition_max_bytes: max_bytes,
            ..Default::default()
        });
    }

    pub(crate) fn forget(&mut self, key: TopicIdPartition) {
        self.forgotten.entry(key.topic).or_default().push(key.partition);
    }

    pub(crate) fn into_topics(self) -> (Vec<FetchTopic>, Vec<ForgottenTopic>) {
        let topics = self.topics.into_iter().map(|(topic_id, partitions)| FetchTopic {
            topic_id,
            partitions,
            ..Default::default()
        });
        let forgotten = self.forgotten.into_iter().map(|(topic_id, partitions)| ForgottenTopic {
            topic_id,
            partitions,
            ..Default::default()
        });
        (topics.collect(), forgotten.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_counts_requests_until_the_leader_forgets_it() {
        let mut session = FetchSession::default();
        assert!(session.is_new());
        session.answered(7);
        session.answered(7);
        assert_eq!((session.id(), session.epoch()), (7, 2));
        session.answered(0);
        assert!(session.is_new());
    }
}
