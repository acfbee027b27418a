//! Decides which requests a consumer sends next. Pure. The work grows with the partitions that have
//! changed or have records, and not with those that wait at their end.

use std::collections::{BTreeMap, BTreeSet};

use klog_base::TopicPartition;
use klog_wire::fetch::FetchRequest;
use tokio::time::Instant;

use super::super::cluster::Cluster;
use super::super::config::ConsumerConfig;
use super::fetch_session::{FetchSession, PartitionRequest};
use super::partition_state::{FetchState, PartitionState};
use super::subscription_state::SubscriptionState;

/// A partition that needs its position found or validated, with its generation, its state and the
/// epoch of its last batch.
pub(super) type Lookup = (TopicPartition, u64, FetchState, i32);

#[derive(Debug, Default)]
pub(super) struct FetchPlan {
    /// By node id.
    sources: BTreeMap<i32, Source>,
    /// The broker that each partition is fetched from.
    routes: BTreeMap<TopicPartition, i32>,
    /// The partitions that change when a time has come.
    timers: BTreeSet<(Instant, TopicPartition)>,
}

/// A broker that the consumer fetches from.
#[derive(Debug, Default)]
struct Source {
    session: FetchSession,
    /// Whether a fetch is under way. The session stays as it is meanwhile.
    is_busy: bool,
    /// The partitions whose place in the session may be out of date.
    unsettled: BTreeSet<TopicPartition>,
}

impl FetchPlan {
    /// Takes in the partitions that have changed. Returns the lookups that are due, by leader.
    pub(super) fn update(
        &mut self,
        state: &mut SubscriptionState,
        cluster: &Cluster,
        now: Instant,
    ) -> BTreeMap<i32, Vec<Lookup>> {
        let mut lookups: BTreeMap<i32, Vec<Lookup>> = BTreeMap::new();
        while let Some(key) = state.partitions.next_changed().or_else(|| self.next_due(now)) {
            let part = state.partitions.get(&key);
            self.route(&key, part.and_then(|part| read_replica(&key, part, cluster, now)));
            let Some(part) = part else { continue };
            for at in [part.retry_at, part.preferred_replica.map(|(_, until)| until)] {
                self.timers.extend(at.filter(|at| *at > now).map(|at| (at, key.clone())));
            }
            if let Some(leader) = part.leader.filter(|_| part.needs_lookup(now))
                && let Some(part) = state.partitions.get_mut(&key)
            {
                part.lookup_pending = true;
                let lookup = (key, part.generation, part.fetch_state, part.last_epoch);
                lookups.entry(leader).or_default().push(lookup);
            }
        }
        lookups
    }

    /// The time at which [`FetchPlan::update`] has work although nothing else has changed.
    pub(super) fn next_timer(&self) -> Option<Instant> {
        self.timers.first().map(|(at, _)| *at)
    }

    fn next_due(&mut self, now: Instant) -> Option<TopicPartition> {
        self.next_timer().filter(|at| *at <= now)?;
        self.timers.pop_first().map(|(_, key)| key)
    }

    fn route(&mut self, key: &TopicPartition, broker: Option<i32>) {
        let before = match broker {
            Some(broker) => self.routes.insert(key.clone(), broker),
            None => self.routes.remove(key),
        };
        for broker in broker.into_iter().chain(before.filter(|_| before != broker)) {
            self.sources.entry(broker).or_default().unsettled.insert(key.clone());
        }
    }

    /// The requests to send now, by broker, with their sessions and partitions filled in. A broker
    /// gets no other request before [`FetchPlan::end_fetch`].
    pub(super) fn begin_fetches(
        &mut self,
        state: &SubscriptionState,
        config: &ConsumerConfig,
        now: Instant,
    ) -> Vec<(i32, FetchRequest)> {
        let mut requests = Vec::new();
        // Paused partitions do not count, or they could stall the others.
        if state.has_readable(config.prefetch_bytes.max(1)) {
            return requests;
        }
        for (broker, source) in &mut self.sources {
            let is_here = |key: &TopicPartition| self.routes.get(key) == Some(broker);
            if !source.is_busy && source.prepare(is_here, state, config, now) {
                source.is_busy = true;
                requests.push((*broker, source.session.next_request()));
            }
        }
        requests
    }

    pub(super) fn end_fetch(&mut self, broker: i32) {
        self.sources.entry(broker).or_default().is_busy = false;
    }

    pub(super) fn session(&mut self, broker: i32) -> &mut FetchSession {
        &mut self.sources.entry(broker).or_default().session
    }
}

impl Source {
    /// Brings the session up to date. Returns whether a fetch is due.
    fn prepare(
        &mut self,
        is_here: impl Fn(&TopicPartition) -> bool,
        state: &SubscriptionState,
        config: &ConsumerConfig,
        now: Instant,
    ) -> bool {
        let per_part = config.partition_max_bytes as usize;
        let mut room = config.prefetch_bytes.saturating_sub(state.buffered);
        let (mut has_full, mut has_lagging) = (false, false);
        self.unsettled.retain(|key| {
            let Some(part) = state.partitions.get(key).filter(|it| !it.paused && is_here(key))
            else {
                self.session.set(key, None);
                return false;
            };
            let is_full = part.buffered >= per_part;
            // Partitions without buffered data get their turn even if others take the room.
            let is_wanted = part.fetch_state == FetchState::Fetching
                && !part.is_delayed(now)
                && !is_full
                && (room > 0 || part.buffered == 0);
            if is_wanted && part.watermarks.high_watermark < 0 {
                self.session.ask_afresh(key);
            }
            self.session.set(key, is_wanted.then(|| request(part, config)));
            let is_lagging = is_wanted && !part.at_end(config);
            let is_active = is_lagging || part.buffered > 0;
            if is_wanted && is_active {
                room = room.saturating_sub(per_part);
            }
            (has_full, has_lagging) = (has_full || is_full, has_lagging || is_lagging);
            is_active
        });
        // The broker would hold a fetch of partitions that are all at their end until new records
        // arrive, and so delay the next fetch of a partition whose buffer is full now.
        !self.session.is_empty() && (has_lagging || !has_full)
    }
}

fn request(part: &PartitionState, config: &ConsumerConfig) -> PartitionRequest {
    PartitionRequest {
        topic_id: part.topic_id,
        fetch_offset: part.fetch_from,
        leader_epoch: part.leader_epoch,
        max_bytes: config.partition_max_bytes,
    }
}

/// The broker to fetch from: the preferred replica if it is online, else the leader.
fn read_replica(
    key: &TopicPartition,
    part: &PartitionState,
    cluster: &Cluster,
    now: Instant,
) -> Option<i32> {
    let leader = part.leader?;
    let near = part.preferred_replica.filter(|(replica, until)| {
        *until > now && cluster.has_live_replica(&key.topic, key.partition.get(), *replica)
    });
    Some(near.map_or(leader, |(replica, _)| replica))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::super::decode::CompletedFetch;
    use super::super::super::record::StartAt;
    use super::*;

    /// The broker, the named partitions with their offsets, and the forgotten partitions.
    type Sent = (i32, Vec<(i32, i64)>, Vec<i32>);

    struct Planned {
        plan: FetchPlan,
        state: SubscriptionState,
        config: ConsumerConfig,
        now: Instant,
    }

    fn key(partition: i32) -> TopicPartition {
        TopicPartition::from_wire("t", partition).unwrap()
    }

    impl Planned {
        /// Partitions that broker 1 leads, all at their end and in its session.
        fn at_end(count: i32) -> Planned {
            let (plan, state, config) = Default::default();
            let mut planned = Planned { plan, state, config, now: Instant::now() };
            for partition in 0..count {
                let mut part = PartitionState::new(StartAt::Offset(0), 0);
                (part.leader, part.watermarks.high_watermark) = (Some(1), 0);
                part.watermarks.last_stable = 0;
                planned.state.partitions.insert(key(partition), part);
            }
            assert_eq!(planned.fetch()[0].1.len(), count as usize);
            planned
        }

        fn part(&mut self, partition: i32) -> &mut PartitionState {
            self.state.partitions.get_mut(&key(partition)).unwrap()
        }

        fn begin(&mut self) -> Vec<Sent> {
            self.plan.update(&mut self.state, &Cluster::default(), self.now);
            let sent = |(broker, request): (i32, FetchRequest)| {
                let named = request.topics.iter().flat_map(|topic| &topic.partitions);
                let gone = request.forgotten_topics_data.into_iter().flat_map(|it| it.partitions);
                (broker, named.map(|it| (it.partition, it.fetch_offset)).collect(), gone.collect())
            };
            let requests = self.plan.begin_fetches(&self.state, &self.config, self.now);
            requests.into_iter().map(sent).collect()
        }

        fn answer(&mut self, broker: i32) {
            self.plan.session(broker).on_response(0, 99).unwrap();
            self.plan.end_fetch(broker);
        }

        fn fetch(&mut self) -> Vec<Sent> {
            let sent = self.begin();
            sent.iter().for_each(|(broker, ..)| self.answer(*broker));
            sent
        }
    }

    #[test]
    fn partitions_at_their_end_are_not_looked_at_again() {
        let mut planned = Planned::at_end(100);
        assert!(planned.plan.sources[&1].unsettled.is_empty());
        planned.part(7).fetch_from = 3;
        assert_eq!(planned.fetch(), [(1, vec![(7, 3)], vec![])]);
    }

    #[test]
    fn partition_that_moves_during_a_fetch_leaves_the_old_session_afterwards() {
        let mut planned = Planned::at_end(2);
        planned.begin();
        planned.part(1).leader = Some(2);
        assert_eq!(planned.begin(), [(2, vec![(1, 0)], vec![])]);
        planned.answer(1);
        assert_eq!(planned.begin(), [(1, vec![], vec![1])]);
    }

    #[test]
    fn delayed_partition_returns_when_its_time_has_come() {
        let mut planned = Planned::at_end(2);
        let later = planned.now + Duration::from_secs(1);
        planned.part(1).retry_at = Some(later);
        assert_eq!(planned.fetch(), [(1, vec![], vec![1])]);
        assert_eq!(planned.plan.next_timer(), Some(later));
        planned.now = later;
        assert_eq!(planned.fetch(), [(1, vec![(1, 0)], vec![])]);
    }

    #[test]
    fn full_partition_holds_back_a_fetch_that_would_only_wait() {
        let mut planned = Planned::at_end(2);
        planned.part(0).buffered = planned.config.partition_max_bytes as usize;
        assert_eq!(planned.fetch(), []);
        assert_eq!(planned.fetch(), []);
        planned.part(1).watermarks.high_watermark = 5;
        planned.part(1).watermarks.last_stable = 5;
        assert_eq!(planned.fetch(), [(1, vec![], vec![0])]);
    }

    #[test]
    fn partition_with_records_waits_for_room_in_the_buffer() {
        let mut planned = Planned::at_end(2);
        (planned.part(0).buffered, planned.part(1).buffered) = (1, 1);
        planned.state.buffered = planned.config.prefetch_bytes - 1;
        assert_eq!(planned.fetch(), [(1, vec![], vec![1])]);
        planned.state.buffered = 2;
        assert_eq!(planned.fetch(), [(1, vec![(1, 0)], vec![])]);
    }

    #[test]
    fn full_buffer_stops_all_fetches_unless_its_partitions_are_paused() {
        let mut planned = Planned::at_end(2);
        planned.config.prefetch_bytes = 10;
        (planned.part(0).buffered, planned.state.buffered) = (10, 10);
        assert_eq!(planned.fetch(), []);
        planned.state.set_paused(key(0), true);
        assert_eq!(planned.fetch(), [(1, vec![], vec![0])]);
    }

    #[test]
    fn partition_that_is_assigned_again_gets_its_watermarks_from_a_full_fetch() {
        let mut planned = Planned::at_end(2);
        planned.part(1).watermarks.high_watermark = -1;
        assert_eq!(planned.fetch(), [(1, vec![(0, 0), (1, 0)], vec![])]);
    }

    #[test]
    fn lost_offset_behind_unread_records_is_not_fetched_in_a_tight_loop() {
        let mut planned = Planned::at_end(1);
        let unread = CompletedFetch::new(vec![0].into(), Vec::new());
        planned.part(0).completed_fetches.push_back(unread);
        let asked = planned.plan.session(1).get(&key(0)).unwrap();
        planned.state.on_out_of_range(&key(0), &asked, &planned.config);
        assert_eq!(planned.fetch(), []);
    }

    #[test]
    fn late_answers_to_repeated_lookups_leave_the_position_alone() {
        let mut planned = Planned::at_end(1);
        planned.part(0).fetch_from = 5;
        planned.state.on_found(&key(0), 0, 9);
        planned.state.on_validated(&key(0), 0, 2, &planned.config);
        assert_eq!((planned.part(0).position, planned.part(0).fetch_from), (Some(0), 5));
    }

    #[test]
    fn paused_and_removed_partitions_are_forgotten() {
        let mut planned = Planned::at_end(3);
        planned.part(0).paused = true;
        planned.state.remove(&key(2));
        assert_eq!(planned.fetch(), [(1, vec![], vec![0, 2])]);
        planned.state.assign(&[]);
        assert_eq!(planned.fetch(), []);
    }
}
