use bytestring::ByteString;

use super::*;
use crate::parked_fetches::ParkedFetches;
use klog_base::TopicId;

fn key(partition: i32) -> PartitionKey {
    PartitionKey { topic: ByteString::from_static("t"), topic_id: TopicId::ZERO, partition }
}

const POSITION: FetchPosition =
    FetchPosition { offset: 5, leader_epoch: -1, last_epoch: -1, log_start: -1, max_bytes: 1 };

fn some(partitions: i32) -> Vec<(PartitionKey, FetchPosition)> {
    (0..partitions).map(|at| (key(at), POSITION)).collect()
}

fn names(plan: &FetchPlan) -> Vec<i32> {
    plan.partitions.iter().map(|planned| planned.key.partition).collect()
}

/// Sessions with a clock.
struct Cache {
    sessions: FetchSessions,
    now: Instant,
}

impl Cache {
    fn new(slots: usize) -> Cache {
        Cache { sessions: FetchSessions::new(slots, 30_000, Os::real()), now: Instant::now() }
    }

    fn request(&self, id: i32, epoch: i32) -> SessionRequest {
        SessionRequest { id, epoch, uses_topic_ids: false, now: self.now }
    }

    /// Opens a session with this many partitions. Returns its id, or 0 if there is no room.
    fn open(&self, partitions: i32) -> i32 {
        self.sessions.plan(self.request(0, 0), some(partitions), &[]).unwrap().session_id
    }

    fn next(&self, id: i32, epoch: i32) -> Result<FetchPlan, ErrorCode> {
        self.sessions.plan(self.request(id, epoch), vec![], &[])
    }
}

#[test]
fn session_adds_and_removes_partitions() {
    let cache = Cache::new(2);
    let id = cache.open(2);
    assert_ne!(id, 0);
    assert_eq!(names(&cache.next(id, 1).unwrap()), [0, 1]);
    let change = cache.sessions.plan(cache.request(id, 2), vec![(key(2), POSITION)], &[key(0)]);
    assert_eq!(names(&change.unwrap()), [1, 2]);
    assert_eq!(cache.next(id, 2).unwrap_err(), ErrorCode::InvalidFetchSessionEpoch);
    let by_id = SessionRequest { uses_topic_ids: true, ..cache.request(id, 3) };
    let mixed = cache.sessions.plan(by_id, vec![], &[]);
    assert_eq!(mixed.unwrap_err(), ErrorCode::FetchSessionTopicIdError);
    let closed = cache.sessions.plan(cache.request(id, -1), some(1), &[]).unwrap();
    assert_eq!((closed.session_id, closed.incremental), (0, false));
    assert_eq!(cache.next(id, 3).unwrap_err(), ErrorCode::FetchSessionIdNotFound);
}

#[test]
fn offsets_are_reported_again_in_a_new_leader_epoch() {
    let cache = Cache::new(1);
    let id = cache.open(1);
    let reported = ReportedOffsets { high_watermark: 5, log_start: 5 };
    let served =
        Served { number: 0, reported, has_records: false, is_settled: true, is_watched: true };
    cache.sessions.answered(id, &[served]);
    for (epoch, leader_epoch, known) in [(1, -1, Some(reported)), (2, 7, None)] {
        let moved = vec![(key(0), FetchPosition { leader_epoch, ..POSITION })];
        let plan = cache.sessions.plan(cache.request(id, epoch), moved, &[]).unwrap();
        assert_eq!(plan.partitions[0].last_reported, known);
    }
}

#[test]
fn session_without_partitions_is_closed() {
    let cache = Cache::new(2);
    let id = cache.open(1);
    let emptied = cache.sessions.plan(cache.request(id, 1), vec![], &[key(0)]).unwrap();
    assert_eq!((emptied.session_id, emptied.partitions.len()), (0, 0));
    assert_eq!((cache.sessions.count(), cache.sessions.cache.lock().partitions), (0, 0));
}

#[test]
fn session_in_use_is_not_evicted_by_one_of_its_size() {
    let mut cache = Cache::new(2);
    let ids = [cache.open(1), cache.open(1)];
    assert_eq!(cache.open(5), 0, "young sessions stay");
    for epoch in 1..4 {
        cache.now += Duration::from_secs(60);
        ids.iter().for_each(|id| drop(cache.next(*id, epoch).unwrap()));
        assert_eq!(cache.open(1), 0, "sessions in use stay");
    }
    assert_eq!(cache.sessions.count(), 2);
}

#[test]
fn session_unused_for_two_minutes_is_evicted() {
    let mut cache = Cache::new(2);
    let ids = [cache.open(3), cache.open(1)];
    cache.now += Duration::from_secs(60);
    cache.next(ids[1], 1).unwrap();
    cache.now += Duration::from_secs(61);
    assert_ne!(cache.open(1), 0);
    assert_eq!(cache.next(ids[0], 1).unwrap_err(), ErrorCode::FetchSessionIdNotFound);
    assert!(cache.next(ids[1], 2).is_ok());
}

#[test]
fn old_session_is_evicted_by_a_larger_one() {
    let mut cache = Cache::new(2);
    let ids = [cache.open(2), cache.open(3)];
    cache.now += Duration::from_secs(121);
    ids.iter().for_each(|id| drop(cache.next(*id, 1).unwrap()));
    assert_eq!(cache.open(2), 0);
    assert_ne!(cache.open(3), 0);
    assert_eq!(cache.next(ids[0], 2).unwrap_err(), ErrorCode::FetchSessionIdNotFound);
    assert!(cache.next(ids[1], 2).is_ok());
}

#[test]
fn sessions_hold_a_limited_number_of_partitions() {
    let cache = Cache::new(1000);
    let many = MAX_SESSION_PARTITIONS as i32;
    let ids: Vec<i32> = (0..11).map(|_| cache.open(many)).collect();
    assert!(ids[..10].iter().all(|id| *id != 0));
    assert_eq!(ids[10], 0, "the total is reached");
    // A session that grows beyond its limit is closed, and is too large for a new one.
    let grown = cache.sessions.plan(cache.request(ids[1], 1), vec![(key(-1), POSITION)], &[]);
    assert_eq!(grown.unwrap_err(), ErrorCode::FetchSessionIdNotFound);
    assert_eq!(cache.open(many + 1), 0);
    assert_ne!(cache.open(many), 0);
}

#[test]
fn session_does_not_keep_its_request_in_memory() {
    let request = bytes::Bytes::from(vec![b't'; 1000]);
    let topic = ByteString::try_from(request.slice(..1)).unwrap();
    let cache = Cache::new(2);
    let positions = vec![(PartitionKey { topic, ..key(0) }, POSITION)];
    assert_ne!(cache.sessions.plan(cache.request(0, 0), positions, &[]).unwrap().session_id, 0);
    assert!(request.is_unique(), "the session holds the request");
}

const REPORTED: ReportedOffsets = ReportedOffsets { high_watermark: 1, log_start: 0 };

/// The result for a partition that has nothing more to read.
fn settled(number: usize) -> Served {
    let reported = REPORTED;
    Served { number, reported, has_records: false, is_settled: true, is_watched: true }
}

#[test]
fn partition_with_records_moves_behind_the_others() {
    let cache = Cache::new(2);
    let id = cache.open(3);
    let read = |number, has_records| Served { has_records, is_settled: false, ..settled(number) };
    cache.sessions.answered(id, &[read(0, true), read(1, false)]);
    let plan = cache.next(id, 1).unwrap();
    assert_eq!(names(&plan), [1, 2, 0]);
    assert_eq!(plan.partitions[0].last_reported, Some(REPORTED));
}

#[test]
fn fetch_reads_only_partitions_with_changes() {
    let cache = Cache::new(2);
    let id = cache.open(4);
    cache.sessions.answered(id, &[0, 1, 2, 3].map(settled));
    let mut plan = cache.next(id, 1).unwrap();
    assert_eq!((names(&plan), plan.in_session), (vec![], 4));

    let mut parked = ParkedFetches::default();
    let changes = plan.changes.clone().unwrap();
    parked.add(&changes, 2);
    parked.wake();
    let woken = changes.take();
    assert_eq!(cache.sessions.add_changed(&mut plan, woken), [0], "its place in the plan");
    assert_eq!((names(&plan), plan.partitions[0].is_watched), (vec![2], false));

    let moved = cache.sessions.plan(cache.request(id, 2), vec![(key(1), POSITION)], &[]);
    assert_eq!(names(&moved.unwrap()), [1, 2], "the named one, and the unanswered one");
}

#[test]
fn change_between_two_fetches_is_in_the_next() {
    let cache = Cache::new(2);
    let id = cache.open(2);
    let (changes, mut parked) =
        (cache.next(id, 1).unwrap().changes.unwrap(), ParkedFetches::default());
    parked.add(&changes, 1);
    parked.wake();
    cache.sessions.answered(id, &[0, 1].map(settled));
    assert_eq!(names(&cache.next(id, 2).unwrap()), [1]);
}

#[test]
fn each_partition_is_read_once_a_second_without_a_change() {
    let mut cache = Cache::new(2);
    let id = cache.open(10);
    cache.sessions.answered(id, &std::array::from_fn::<_, 10, _>(settled));
    let mut read = Vec::new();
    for epoch in 1..=8 {
        cache.now += Duration::from_millis(125);
        let plan = cache.next(id, epoch).unwrap();
        assert!(plan.partitions.len() <= 2, "they are spread over the second");
        read.extend(names(&plan));
        let numbers = plan.partitions.iter().map(|planned| settled(planned.number));
        cache.sessions.answered(id, &numbers.collect::<Vec<_>>());
    }
    assert_eq!(read, (0..10).collect::<Vec<_>>());
}
