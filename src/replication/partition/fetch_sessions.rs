//! Fetch sessions (KIP-227): the broker remembers which partitions a consumer reads, so that each
//! fetch only names changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;

use super::fetch_plan::{
    FetchPlan, FetchPosition, PartitionKey, PlannedPartition, ReportedOffsets,
};
use super::parked_fetches::Waiter;
use klog_base::{ErrorCode, HashMap, Protection};
use klog_os::sync::Mutex;
use klog_os::{Instant, Os};

/// A partition of a session.
#[derive(Debug)]
struct Member {
    key: PartitionKey,
    position: FetchPosition,
    reported: Option<ReportedOffsets>,
    /// The partition's place in the order of serving.
    turn: u64,
    /// Whether the partition wakes the session at its next change.
    is_watched: bool,
}

/// A session. Its partitions take turns, so that the first ones do not starve the others. A fetch
/// reads only those that are due: a session of thousands costs as little as one of a few.
#[derive(Debug)]
struct Session {
    epoch: i32,
    uses_topic_ids: bool,
    created: Instant,
    used: Instant,
    /// By number.
    members: BTreeMap<usize, Member>,
    numbers: HashMap<PartitionKey, usize>,
    next_number: usize,
    next_turn: u64,
    /// The partitions to read, by turn and number.
    due: BTreeSet<(u64, usize)>,
    /// Partitions report changes here.
    changes: Arc<Waiter>,
    /// The next partition to be due without a change, and the time up to which others had their
    /// turn.
    round: (usize, Instant),
}

/// The most partitions in one session. Larger fetches get no session.
const MAX_SESSION_PARTITIONS: usize = 100_000;
/// The most partitions in all sessions together.
const MAX_TOTAL_PARTITIONS: usize = 1_000_000;
/// A session unused for longer may be evicted by any other. An older session may be evicted by one
/// with more partitions.
const EVICTABLE_AFTER: Duration = Duration::from_secs(120);
/// After a search for an evictable session without result, the next one waits this long.
const SEARCH_AGAIN_AFTER: Duration = Duration::from_secs(1);

/// The longest time between two reads of a partition without changes.
const MOST_ROUND_TIME: Duration = Duration::from_secs(1);

/// The cache of fetch sessions.
#[derive(Debug)]
pub struct FetchSessions {
    slots: usize,
    /// A session reads each partition this often, also without a change: permissions, in-sync
    /// replicas and the start of the log change too.
    round_time: Duration,
    os: Os,
    cache: Mutex<SessionCache>,
}

#[derive(Debug, Default)]
struct SessionCache {
    by_id: HashMap<i32, Session>,
    /// The number of partitions in all sessions.
    partitions: usize,
    /// Until this time, no session can be evicted by one with up to this many partitions.
    full: Option<(Instant, usize)>,
}

/// The session fields of a fetch request.
#[derive(Clone, Copy, Debug)]
pub struct SessionRequest {
    /// The session id; 0: none.
    pub id: i32,
    /// The session epoch. 0 asks for a new session, -1 for none.
    pub epoch: i32,
    /// Whether the request names topics by id.
    pub uses_topic_ids: bool,
    /// The time of the request.
    pub now: Instant,
}

const NEW: i32 = 0;
const NONE: i32 = -1;

/// The result of a fetch for a partition of a session.
#[derive(Clone, Copy, Debug)]
pub struct Served {
    pub number: usize,
    pub reported: ReportedOffsets,
    pub has_records: bool,
    /// Whether there is nothing to read or report before the next change.
    pub is_settled: bool,
    pub is_watched: bool,
}

impl FetchSessions {
    /// A cache for `slots` sessions. `replica_lag_ms` is `replica.lag.time.max.ms`.
    pub fn new(slots: usize, replica_lag_ms: i64, os: Os) -> FetchSessions {
        let often = u64::try_from(replica_lag_ms / 4).unwrap_or(0).max(1);
        let round_time = Duration::from_millis(often).min(MOST_ROUND_TIME);
        FetchSessions { slots, round_time, os, cache: Mutex::default() }
    }

    /// The number of sessions.
    pub fn count(&self) -> usize {
        self.cache.lock().by_id.len()
    }

    /// Applies a request's changes to its session, and returns the partitions to read.
    ///
    /// # Errors
    /// FETCH_SESSION_ID_NOT_FOUND if the session was evicted; INVALID_FETCH_SESSION_EPOCH if a
    /// request was lost or repeated; FETCH_SESSION_TOPIC_ID_ERROR if the session names topics by
    /// name and the request by id, or the other way round.
    pub fn plan(
        &self,
        request: SessionRequest,
        positions: Vec<(PartitionKey, FetchPosition)>,
        forgotten: &[PartitionKey],
    ) -> Result<FetchPlan, ErrorCode> {
        let mut cache = self.cache.lock();
        if matches!(request.epoch, NEW | NONE) {
            cache.remove(request.id);
            let session = match request.epoch {
                NEW => self.create_session(&mut cache, request, &positions),
                _ => None,
            };
            let (session_id, changes) = session.unzip();
            let session_id = session_id.unwrap_or(0);
            return Ok(FetchPlan::full(session_id, changes, positions));
        }
        let session = cache.by_id.get_mut(&request.id).ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if session.epoch != request.epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        if session.uses_topic_ids != request.uses_topic_ids {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        session.epoch = if request.epoch == i32::MAX { 1 } else { request.epoch + 1 };
        session.used = request.now;
        let before = session.members.len();
        forgotten.iter().for_each(|key| session.forget(key));
        for (key, position) in &positions {
            session.set_position(key, *position);
        }
        for number in session.changes.take() {
            session.changed(number);
        }
        session.go_round(request.now, self.round_time);
        let due: Vec<usize> = session.due.iter().map(|(_, number)| *number).collect();
        let partitions = due.into_iter().filter_map(|number| session.planned(number)).collect();
        let (in_session, changes) = (session.members.len(), Some(session.changes.clone()));
        cache.partitions = cache.partitions - before + in_session;
        let plan = FetchPlan {
            session_id: request.id,
            partitions,
            in_session,
            incremental: true,
            changes,
        };
        if in_session == 0 {
            cache.remove(request.id);
            return Ok(FetchPlan { session_id: 0, incremental: false, ..plan });
        }
        if in_session > MAX_SESSION_PARTITIONS
            || (in_session > before && cache.partitions > MAX_TOTAL_PARTITIONS)
        {
            // The client then starts again with a full fetch, which gets no session.
            cache.remove(request.id);
            return Err(ErrorCode::FetchSessionIdNotFound);
        }
        Ok(plan)
    }

    /// Adds partitions that have changed to the plan of a waiting fetch. Returns their places in
    /// it.
    pub fn add_changed(&self, plan: &mut FetchPlan, numbers: Vec<usize>) -> Vec<usize> {
        if plan.session_id == 0 {
            numbers.iter().for_each(|at| plan.partitions[*at].is_watched = false);
            return numbers;
        }
        let mut cache = self.cache.lock();
        let Some(session) = cache.by_id.get_mut(&plan.session_id) else { return Vec::new() };
        let mut places = Vec::with_capacity(numbers.len());
        for number in numbers {
            session.changed(number);
            let Some(planned) = session.planned(number) else { continue };
            match plan.partitions.iter().position(|known| known.number == number) {
                Some(at) => {
                    plan.partitions[at] = planned;
                    places.push(at);
                }
                None => {
                    places.push(plan.partitions.len());
                    plan.partitions.push(planned);
                }
            }
        }
        places
    }

    /// Forgets a session that its client does not know yet.
    pub fn remove(&self, session_id: i32) {
        self.cache.lock().remove(session_id);
    }

    /// Creates a session. Returns its id; `None` if the cache is full.
    fn create_session(
        &self,
        cache: &mut SessionCache,
        request: SessionRequest,
        positions: &[(PartitionKey, FetchPosition)],
    ) -> Option<(i32, Arc<Waiter>)> {
        let size = positions.len();
        if size > MAX_SESSION_PARTITIONS || !cache.make_room(self.slots, size, request.now) {
            return None;
        }
        let id = loop {
            let mut bytes = [0; 4];
            self.os.entropy.fill(&mut bytes);
            let id = i32::from_be_bytes(bytes) & i32::MAX;
            if id != 0 && !cache.by_id.contains_key(&id) {
                break id;
            }
        };
        let mut session = Session {
            epoch: 1,
            uses_topic_ids: request.uses_topic_ids,
            created: request.now,
            used: request.now,
            members: BTreeMap::new(),
            numbers: HashMap::default(),
            next_number: 0,
            next_turn: 0,
            due: BTreeSet::new(),
            changes: Arc::default(),
            round: (0, request.now),
        };
        for (key, position) in positions {
            session.set_position(key, *position);
        }
        session.members.values_mut().for_each(|member| member.is_watched = true);
        cache.partitions += session.members.len();
        let changes = session.changes.clone();
        cache.by_id.insert(id, session);
        Some((id, changes))
    }

    /// Notes what a response told. Partitions that returned records move to the end of the order.
    pub fn answered(&self, session_id: i32, all_served: &[Served]) {
        let mut cache = self.cache.lock();
        let Some(session) = cache.by_id.get_mut(&session_id) else { return };
        for served in all_served {
            let Some(member) = session.members.get_mut(&served.number) else { continue };
            member.reported = Some(served.reported);
            member.is_watched = served.is_watched;
            session.due.remove(&(member.turn, served.number));
            if served.has_records {
                member.turn = session.next_turn;
                session.next_turn += 1;
            }
            if !served.is_settled {
                session.due.insert((member.turn, served.number));
            }
        }
    }
}

impl SessionCache {
    fn remove(&mut self, id: i32) {
        if let Some(session) = self.by_id.remove(&id) {
            self.partitions -= session.members.len();
        }
    }

    /// Evicts sessions until one of `size` partitions fits, by Kafka's rules. Sessions in use stay:
    /// otherwise, with more consumers than slots, each fetch would evict another consumer's
    /// session. Returns whether there is room.
    fn make_room(&mut self, slots: usize, size: usize, now: Instant) -> bool {
        while self.by_id.len() >= slots || self.partitions + size > MAX_TOTAL_PARTITIONS {
            if self.full.is_some_and(|(until, most)| now < until && size <= most) {
                return false;
            }
            match self.evictable(size, now) {
                Some(id) => self.remove(id),
                None => {
                    self.full = Some((now + SEARCH_AGAIN_AFTER, size));
                    return false;
                }
            }
        }
        true
    }

    /// The session to evict for one of `size` partitions.
    fn evictable(&self, size: usize, now: Instant) -> Option<i32> {
        let is_old = |since: Instant| now.duration_since(since) > EVICTABLE_AFTER;
        let unused = self.by_id.iter().filter(|(_, session)| is_old(session.used));
        let smaller = self
            .by_id
            .iter()
            .filter(|(_, session)| is_old(session.created) && session.members.len() < size);
        let unused = unused.min_by_key(|(_, session)| session.used);
        let found = unused.or_else(|| smaller.min_by_key(|(_, session)| session.members.len()));
        found.map(|(id, _)| *id)
    }
}

impl Session {
    fn set_position(&mut self, key: &PartitionKey, position: FetchPosition) {
        if let Some(number) = self.numbers.get(key) {
            if let Some(member) = self.members.get_mut(number) {
                // A follower drops a response that a new epoch has overtaken, with its offsets.
                if member.position.leader_epoch != position.leader_epoch
                    && !Protection::SessionEpochs.is_off()
                {
                    member.reported = None;
                }
                member.position = position;
                self.due.insert((member.turn, *number));
            }
            return;
        }
        // Copies the name: a slice would keep the whole request in memory as long as the session.
        let key = PartitionKey { topic: ByteString::from(&*key.topic), ..*key };
        let (number, turn) = (self.next_number, self.next_turn);
        (self.next_number, self.next_turn) = (number + 1, turn + 1);
        self.numbers.insert(key.clone(), number);
        let member = Member { key, position, reported: None, turn, is_watched: false };
        self.members.insert(number, member);
        self.due.insert((turn, number));
    }

    fn forget(&mut self, key: &PartitionKey) {
        if let Some(number) = self.numbers.remove(key)
            && let Some(member) = self.members.remove(&number)
        {
            self.due.remove(&(member.turn, number));
        }
    }

    /// Notes that a partition has woken the session. It does so once, until it is watched again.
    fn changed(&mut self, number: usize) {
        if let Some(member) = self.members.get_mut(&number) {
            member.is_watched = false;
            self.due.insert((member.turn, number));
        }
    }

    /// Makes as many partitions due as have their time since the last fetch.
    fn go_round(&mut self, now: Instant, round_time: Duration) {
        let (next, since) = self.round;
        let each = round_time.div_f64(self.members.len().max(1) as f64);
        let count = now.duration_since(since).div_duration_f64(each) as usize;
        if count == 0 {
            return;
        }
        let from_next = self.members.range(next..).chain(self.members.range(..next));
        let turns = from_next.map(|(number, member)| (member.turn, *number)).take(count);
        let mut last = next;
        for (turn, number) in turns {
            self.due.insert((turn, number));
            last = number;
        }
        let is_late = count >= self.members.len();
        self.round = (last + 1, if is_late { now } else { since + each * count as u32 });
    }

    /// The partition for a fetch, which watches it from now on.
    fn planned(&mut self, number: usize) -> Option<PlannedPartition> {
        let member = self.members.get_mut(&number)?;
        let is_watched = std::mem::replace(&mut member.is_watched, true);
        Some(PlannedPartition {
            number,
            key: member.key.clone(),
            position: member.position,
            last_reported: member.reported,
            is_watched,
        })
    }
}

#[cfg(test)]
#[path = "fetch_sessions_tests.rs"]
mod tests;
