//! Replicates partitions from one leader. Each fetch asks for all of them: the leader answers as soon
//! as one has records.

use std::sync::{Arc, Weak};
use std::time::Duration;

use tokio::sync::oneshot::error::TryRecvError;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep_until};

use super::apply::{Fetched, Outcome, apply_all};
use super::fetch_session::{FetchSession, SessionChanges};
use super::{ClusterContext, PeerError, out_of_range};
use klog_base::{ErrorCode, HashMap, Offset, TopicId, with_causes};
use klog_image::Image;
use klog_net::{ConnectionSettings, Link, RequestConnection};
use klog_os::TaskSet;
use klog_os::event_loops::Seat;
use klog_partition::Partition;
use klog_replica::{FetchPosition, Role};
use klog_wire::fetch::{FetchRequest, FetchResponse, ReplicaState};

/// The pause after a first failure. It doubles up to `replica.fetch.backoff.ms`.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
/// The longest pause of a throttled partition before the rate is checked again: a changed limit
/// takes effect after this time.
const MOST_THROTTLED: Duration = Duration::from_secs(1);
/// All partitions are looked at this often.
const ALL_AGAIN_AFTER: Duration = Duration::from_secs(1);
/// A move to another event loop takes a new connection, so the next move waits this long.
const STAYS_ON_LOOP: Duration = Duration::from_secs(5);
/// More bytes are appended on the blocking pool.
const APPENDED_AT_ONCE: usize = 64 << 10;

/// A partition, by the id of its topic.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct TopicIdPartition {
    pub topic: TopicId,
    pub partition: i32,
}

impl TopicIdPartition {
    fn of(partition: &Partition) -> TopicIdPartition {
        TopicIdPartition { topic: partition.topic_id, partition: partition.id.partition.get() }
    }
}

/// A partition that the fetcher replicates.
struct Followed {
    partition: Arc<Partition>,
    /// The position in the fetch session; `None` if the session does not have the partition.
    sent: Option<FetchPosition>,
    /// Whether the bytes count for `follower.replication.throttled.rate`.
    is_throttled: bool,
    /// The leader's high watermark; `None` before the first response.
    leader_high_watermark: Option<Offset>,
    /// After a failure: no fetch before this time.
    retry_at: Option<Instant>,
    failures: u32,
    /// The last fetch offset that the leader had moved to the bucket.
    moved_at: Option<Offset>,
}

/// The way to the leader. It holds until the metadata change.
struct Route {
    image: Weak<Image>,
    connection: Arc<RequestConnection>,
    version: i16,
}

/// A task that fetches from one leader.
pub(crate) struct Fetcher {
    context: Arc<ClusterContext>,
    leader: i32,
    link: Link,
    route: Option<Route>,
    added: mpsc::UnboundedReceiver<Arc<Partition>>,
    followed: HashMap<TopicIdPartition, Followed>,
    session: FetchSession,
    /// The partitions whose position may have changed since the last request.
    touched: Touched,
    failures: u32,
    has_unstored_start: bool,
    /// Tells of the end of a checkpoint that this fetcher has begun.
    storing: Option<oneshot::Receiver<()>>,
}

/// The partitions to look at before the next request. With thousands of them, few have news.
#[derive(Debug)]
enum Touched {
    All,
    /// These; all again from this time on, as retention and moves change positions too.
    Some(Vec<TopicIdPartition>, Instant),
}

impl Fetcher {
    /// `number` tells the fetchers of one leader apart.
    pub(crate) fn new(
        context: Arc<ClusterContext>,
        leader: i32,
        number: usize,
        added: mpsc::UnboundedReceiver<Arc<Partition>>,
    ) -> Fetcher {
        let client_id = format!("broker-{}-fetcher-{number}", context.config.node_id).into();
        let link = Link::new(ConnectionSettings { client_id, ..context.peers.settings().clone() });
        Fetcher {
            context,
            leader,
            link,
            route: None,
            added,
            followed: HashMap::default(),
            session: FetchSession::default(),
            touched: Touched::All,
            failures: 0,
            has_unstored_start: false,
            storing: None,
        }
    }

    /// Runs until the broker stops.
    pub(crate) async fn run(mut self, mut seat: Seat) {
        let mut stays_until = Instant::now();
        loop {
            let now = Instant::now();
            if now >= stays_until && seat.rebalance(now).await {
                self.link.close().await;
                stays_until = now + STAYS_ON_LOOP;
            }
            while let Ok(partition) = self.added.try_recv() {
                self.add(partition);
            }
            let (request, wake_at) = self.next_request();
            let Some(request) = request else {
                let woken = async {
                    match wake_at {
                        Some(at) => sleep_until(at).await,
                        None => std::future::pending().await,
                    }
                };
                tokio::select! {
                    biased;
                    () = woken => {}
                    added = self.added.recv() => match added {
                        Some(partition) => self.add(partition),
                        None => return,
                    },
                }
                continue;
            };
            match self.fetch(&request).await {
                Ok(response) => self.take(response).await,
                Err(error) => {
                    self.link.close().await;
                    self.session.reset();
                    let pause = self.pause(self.failures);
                    if self.failures == 0 {
                        tracing::info!(leader = self.leader, error = %with_causes(&error), "cannot replicate from the leader; retrying");
                    }
                    self.failures += 1;
                    tokio::time::sleep(pause).await;
                }
            }
        }
    }

    fn add(&mut self, partition: Arc<Partition>) {
        let key = TopicIdPartition::of(&partition);
        let sent = self.followed.get(&key).and_then(|known| known.sent);
        let followed = Followed {
            partition,
            sent,
            is_throttled: false,
            leader_high_watermark: None,
            retry_at: None,
            failures: 0,
            moved_at: None,
        };
        self.followed.insert(key, followed);
        self.touched = Touched::All;
    }

    fn pause(&self, failures: u32) -> Duration {
        let longest = klog_base::millis(self.context.config.replica_fetch_backoff_ms);
        klog_base::backoff(FIRST_PAUSE, longest, failures)
    }

    /// The next request; `None` if there is nothing to fetch now. Also returns when a partition may
    /// be retried.
    fn next_request(&mut self) -> (Option<FetchRequest>, Option<Instant>) {
        let (is_new, wait) = (self.session.is_new(), self.context.quotas.follower.wait());
        let few = if is_new || wait.is_some() { None } else { self.few_changes() };
        let (changes, wake_at) = match few {
            Some(changes) => (changes, None),
            None => {
                let (changes, in_session, wake_at) = self.all_changes(wait);
                if in_session == 0 {
                    self.session.reset();
                    return (None, wake_at);
                }
                let again = Instant::now() + ALL_AGAIN_AFTER;
                self.touched = match wake_at {
                    None => Touched::Some(Vec::new(), again),
                    Some(_) => Touched::All,
                };
                (changes, wake_at)
            }
        };
        let config = &self.context.config;
        let (topics, forgotten_topics_data) = changes.into_topics();
        let request = FetchRequest {
            max_wait_ms: config.replica_fetch_wait_ms,
            min_bytes: config.replica_fetch_min_bytes,
            max_bytes: config.replica_fetch_response_max_bytes,
            session_id: self.session.id(),
            session_epoch: self.session.epoch(),
            topics,
            forgotten_topics_data: if is_new { Vec::new() } else { forgotten_topics_data },
            replica_state: ReplicaState {
                replica_id: config.node_id,
                replica_epoch: self.context.broker_epoch(),
                ..Default::default()
            },
            ..Default::default()
        };
        (Some(request), wake_at)
    }

    /// The changes since the last request, if they concern few partitions. All of them can be
    /// fetched.
    fn few_changes(&mut self) -> Option<SessionChanges> {
        let Touched::Some(touched, until) = &mut self.touched else { return None };
        if Instant::now() >= *until {
            return None;
        }
        let position = |key: TopicIdPartition| {
            let (position, _) = position(&self.followed.get(&key)?.partition, self.leader)?;
            Some((key, position))
        };
        let positions = touched.drain(..).map(position).collect::<Option<Vec<_>>>()?;
        let max_bytes = self.context.config.replica_fetch_max_bytes;
        let mut changes = SessionChanges::default();
        for (key, position) in positions {
            let Some(followed) = self.followed.get_mut(&key) else { continue };
            if followed.sent.replace(position) != Some(position) {
                changes.fetch(key, &position, max_bytes);
            }
        }
        Some(changes)
    }

    /// Looks at all partitions. Also returns how many can be fetched, and when another can. `wait`
    /// is how long throttled partitions have to wait.
    fn all_changes(&mut self, wait: Option<Duration>) -> (SessionChanges, usize, Option<Instant>) {
        let (now, leader, is_new) = (Instant::now(), self.leader, self.session.is_new());
        let max_bytes = self.context.config.replica_fetch_max_bytes;
        let (mut changes, mut in_session) = (SessionChanges::default(), 0);
        let throttled_until = wait.map(|wait| now + wait.min(MOST_THROTTLED));
        let mut wake_at: Option<Instant> = None;
        self.followed.retain(|key, followed| {
            let Some((position, is_throttled)) = position(&followed.partition, leader) else {
                if followed.sent.is_some() {
                    changes.forget(*key);
                }
                return false;
            };
            followed.is_throttled = is_throttled;
            let retry_at = followed.retry_at.filter(|at| *at > now);
            let throttled_until =
                throttled_until.filter(|_| followed.waits_when_throttled(&position));
            if let Some(at) = retry_at.or(throttled_until) {
                wake_at = Some(wake_at.map_or(at, |other| other.min(at)));
                if followed.sent.take().is_some() {
                    changes.forget(*key);
                }
                return true;
            }
            in_session += 1;
            if is_new || followed.sent != Some(position) {
                changes.fetch(*key, &position, max_bytes);
                followed.sent = Some(position);
            }
            true
        });
        (changes, in_session, wake_at)
    }

    async fn connection(&self) -> Result<Arc<RequestConnection>, PeerError> {
        let address = self.context.peers.address(self.leader);
        Ok(self.link.to(&address.ok_or(PeerError::Unknown(self.leader))?).await?)
    }

    async fn fetch(&mut self, request: &FetchRequest) -> Result<FetchResponse, PeerError> {
        let image = self.context.store.image();
        let is_current =
            |it: &Route| it.image.as_ptr() == Arc::as_ptr(&image) && it.connection.is_open();
        let route = match self.route.take().filter(is_current) {
            Some(route) => route,
            None => Route {
                image: Arc::downgrade(&image),
                connection: self.connection().await?,
                version: fetch_version(&image),
            },
        };
        drop(image);
        let Route { connection, version, .. } = self.route.insert(route);
        let wait = u64::try_from(request.max_wait_ms).unwrap_or(0);
        let timeout = Duration::from_millis(wait) + self.context.peers.settings().request_timeout;
        let response = connection.call_at(request, *version, timeout).await?;
        if self.failures > 0 {
            tracing::info!(leader = self.leader, "replicating from the leader again");
        }
        self.failures = 0;
        Ok(response)
    }

    async fn take(&mut self, response: FetchResponse) {
        match ErrorCode::from_wire(response.error_code) {
            ErrorCode::None => self.session.answered(response.session_id),
            code => {
                tracing::debug!(leader = self.leader, error = code.name(), "fetch session ended");
                self.session.reset();
                return;
            }
        }
        let (mut fetched, mut throttled_bytes) = (Vec::new(), 0);
        for topic in response.responses {
            for data in topic.partitions {
                let key =
                    TopicIdPartition { topic: topic.topic_id, partition: data.partition_index };
                let Some(followed) = self.followed.get_mut(&key) else { continue };
                let Some(position) = followed.sent else { continue };
                followed.leader_high_watermark = Offset::from_wire(data.high_watermark);
                let partition = followed.partition.clone();
                let one = Fetched { key, partition, position, data };
                throttled_bytes += if followed.is_throttled { one.bytes() } else { 0 };
                fetched.push(one);
            }
        }
        if throttled_bytes > 0 {
            self.context.quotas.follower.record(throttled_bytes);
        }
        let bytes: usize = fetched.iter().map(Fetched::bytes).sum();
        let is_long = bytes > APPENDED_AT_ONCE || fetched.iter().any(Fetched::truncates);
        let trimmed = fetched.iter().filter(|it| it.moves_start()).map(|it| it.partition.clone());
        let trimmed = Vec::from_iter(trimmed);
        let context = self.context.clone();
        let outcomes = if is_long {
            let apply = move || apply_all(&context, fetched);
            self.context.tasks.blocking(apply).await.unwrap_or_default()
        } else {
            apply_all(&context, fetched)
        };
        if let Touched::Some(touched, _) = &mut self.touched {
            touched.extend(outcomes.iter().map(|(key, _)| *key));
        }
        self.has_unstored_start |= trimmed.iter().any(|partition| {
            let log = partition.log();
            log.lasting_start() < log.start()
        });
        self.store_starts();
        for (key, outcome) in self.flush(outcomes).await {
            self.settle(key, outcome).await;
        }
    }

    /// A fetch confirms a trim only once the checkpoint has the new start. It is written at once, and
    /// beside the fetches, because it waits for every disk.
    fn store_starts(&mut self) {
        if self.storing.take_if(|done| done.try_recv() != Err(TryRecvError::Empty)).is_some() {
            self.touched = Touched::All;
        }
        if self.storing.is_none() && std::mem::take(&mut self.has_unstored_start) {
            let (stored, done) = oneshot::channel();
            let partitions = self.context.partitions.clone();
            drop(self.context.tasks.blocking(move || {
                partitions.checkpoint();
                let _ = stored.send(()); // the fetcher may have ended
            }));
            self.storing = Some(done);
        }
    }

    /// Flushes the partitions for which this is due, all at the same time. The next fetch tells the
    /// leader that the records are here, so they are on disk first.
    async fn flush(
        &self,
        mut outcomes: Vec<(TopicIdPartition, Outcome)>,
    ) -> Vec<(TopicIdPartition, Outcome)> {
        if !outcomes.iter().any(|(_, outcome)| matches!(outcome, Outcome::Flush(_))) {
            return outcomes;
        }
        let mut flushes = TaskSet::default();
        for (at, (key, outcome)) in outcomes.iter().enumerate() {
            if let (Outcome::Flush(up_to), Some(followed)) = (*outcome, self.followed.get(key)) {
                let partition = followed.partition.clone();
                flushes.spawn(async move { (at, partition.durable(up_to).await.is_ok()) });
            }
        }
        for (at, is_durable) in flushes.join_all().await {
            outcomes[at].1 = if is_durable { Outcome::Done } else { Outcome::Failed };
        }
        outcomes
    }

    async fn settle(&mut self, key: TopicIdPartition, outcome: Outcome) {
        let Some(followed) = self.followed.get_mut(&key) else { return };
        let failed = match outcome {
            Outcome::Done | Outcome::Flush(_) => false,
            Outcome::OutOfRange => {
                let (partition, sent) = (followed.partition.clone(), followed.sent);
                match (self.connection().await, sent) {
                    (Ok(connection), Some(position)) => {
                        let reset =
                            out_of_range::reset(&self.context, &connection, &partition, &position);
                        reset.await.is_err()
                    }
                    _ => true,
                }
            }
            Outcome::MovedToBucket => {
                let (partition, sent) = (followed.partition.clone(), followed.sent);
                // After a long pause, local retention may have passed the new start again.
                let offset = sent.map(|position| position.offset);
                if std::mem::replace(&mut followed.moved_at, offset) != offset {
                    followed.failures = 0;
                }
                if let (Ok(connection), Some(position)) = (self.connection().await, sent) {
                    out_of_range::begin_behind_bucket(
                        &self.context,
                        &connection,
                        &partition,
                        position,
                    )
                    .await;
                }
                // The other partitions do not wait for the bucket.
                true
            }
            Outcome::Failed => true,
        };
        let pause = self.pause(self.followed.get(&key).map_or(0, |followed| followed.failures));
        let Some(followed) = self.followed.get_mut(&key) else { return };
        if failed {
            followed.failures += 1;
            followed.retry_at = Some(Instant::now() + pause);
            self.touched = Touched::All;
        } else {
            (followed.failures, followed.retry_at) = (0, None);
        }
    }
}

impl Followed {
    /// Whether the partition is left out of fetches above `follower.replication.throttled.rate`. A
    /// replica with all committed records is not: it is in sync, or about to be.
    fn waits_when_throttled(&self, position: &FetchPosition) -> bool {
        self.is_throttled && self.leader_high_watermark.is_some_and(|it| position.offset < it)
    }
}

/// The partition's position, if it still follows this leader, and whether it is throttled.
fn position(partition: &Partition, leader: i32) -> Option<(FetchPosition, bool)> {
    if partition.is_deleted() || partition.is_damaged() || partition.dir().is_offline() {
        return None;
    }
    let replica = partition.replica();
    match replica.role() {
        Role::Follower { leader: known, .. } if *known == leader => {
            let throttled = &replica.log.config().follower_throttled;
            let is_throttled = throttled.contains(partition.id.partition.get(), replica.id());
            Some((replica.fetch_position()?, is_throttled))
        }
        _ => None,
    }
}

/// Followers and leaders agree on the version through `metadata.version`, without negotiation.
pub(crate) fn fetch_version(image: &Image) -> i16 {
    match image.metadata_version() {
        27.. => 18,
        21.. => 17,
        19.. => 16,
        10.. => 15,
        _ => 13,
    }
}
