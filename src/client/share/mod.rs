//! A member of a share group (KIP-932): it takes records as from a queue, and says for each what has
//! become of it.
//!
//! The consumer asks one broker at a time and fetches nothing ahead, because the lock of a record runs
//! from its fetch on.

mod heartbeats;
mod records;
mod session;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use self::heartbeats::{Assignment, Member};
use self::session::{Closing, Session};
use super::error::{ClientError, ConsumeError};
use super::handle::{Client, Purpose};
use super::random::member_id;
use super::record::ConsumedRecord;
use klog_base::{TopicId, TopicName};

/// The longest wait at the only broker, and at one of several.
const WAIT: Duration = Duration::from_millis(500);
const WAIT_IN_TURN: Duration = Duration::from_millis(25);

/// The settings of a [`ShareConsumer`]. All others are configs of its group.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ShareConfig {
    /// The records of one poll.
    pub max_records: usize,
    /// Without this, a poll also gets the rest of the last batch. Kafka before 4.2 always does that.
    pub is_limit_exact: bool,
}

impl Default for ShareConfig {
    fn default() -> ShareConfig {
        ShareConfig { max_records: 500, is_limit_exact: false }
    }
}

/// The outcome of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Acknowledgement {
    /// The record is processed.
    Accept = 1,
    /// The record is delivered again, unless it has reached the group's limit.
    Release = 2,
    /// The record cannot be processed, and goes to the group's dead-letter topic if there is one.
    Reject = 3,
    /// The record needs more time: its lock begins again.
    Renew = 4,
}

/// A record that this member holds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShareRecord {
    pub record: ConsumedRecord,
    /// 1 at the first attempt.
    pub deliveries: u16,
    topic_id: TopicId,
    broker: i32,
}

/// A member of a share group. Dropping it closes its connections, which releases its records.
#[derive(Debug)]
pub struct ShareConsumer {
    client: Client,
    config: ShareConfig,
    member: Member,
    topics: Vec<TopicName>,
    purpose: Purpose,
    assignment: watch::Receiver<Result<Assignment, ClientError>>,
    heartbeats: tokio::task::JoinHandle<()>,
    /// By broker.
    sessions: BTreeMap<i32, Session>,
    turn: usize,
    lost: u64,
    lock_duration: Option<Duration>,
}

impl ShareConsumer {
    /// Joins a group in the background. Needs a tokio runtime.
    pub fn subscribe(
        client: &Client,
        group: &str,
        topics: &[TopicName],
        config: ShareConfig,
    ) -> ShareConsumer {
        let member = Member::new(client, group, member_id());
        let (sender, assignment) = watch::channel(Ok(Assignment::new()));
        client.track(topics);
        ShareConsumer {
            heartbeats: klog_os::spawn(member.clone().stay(topics.to_vec(), sender)),
            client: client.clone(),
            config,
            member,
            topics: topics.to_vec(),
            purpose: client.new_fetch_purpose(),
            assignment,
            sessions: BTreeMap::new(),
            turn: 0,
            lost: 0,
            lock_duration: None,
        }
    }

    /// Changes the number of records of the next polls.
    pub fn set_max_records(&mut self, count: usize) {
        self.config.max_records = count;
    }

    /// How long this member may hold a record; `None` before the first fetch.
    pub fn lock_duration(&self) -> Option<Duration> {
        self.lock_duration
    }

    /// The number of unfinished offsets that retention or a trim has deleted since the last call. One
    /// member of the group learns of each loss. Apache Kafka reports none.
    pub fn take_lost(&mut self) -> u64 {
        std::mem::take(&mut self.lost)
    }

    /// Commits, and then waits up to `wait` for records. If this future is dropped, records may stay
    /// locked until their time is over.
    ///
    /// # Errors
    /// As [`ShareConsumer::commit`]; a refusal of the group or of a topic; an undecodable batch.
    pub async fn poll(&mut self, wait: Duration) -> Result<Vec<ShareRecord>, ConsumeError> {
        self.commit().await?;
        let deadline = Instant::now() + wait;
        let mut asked = 0;
        loop {
            let by_broker = self.partitions_by_broker()?;
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() && asked >= by_broker.len() {
                return Ok(Vec::new());
            }
            let patience = match by_broker.len() {
                1 => WAIT,
                count if asked < count => Duration::ZERO,
                _ => WAIT_IN_TURN,
            };
            (self.turn, asked) = (self.turn.wrapping_add(1), asked + 1);
            let at = self.turn % by_broker.len().max(1);
            let fetched = match by_broker.into_iter().nth(at) {
                Some((broker, partitions)) => {
                    self.fetch(broker, partitions, patience.min(left)).await?
                }
                None => None,
            };
            match fetched {
                Some(records) if !records.is_empty() => return Ok(records),
                Some(_) => {}
                None => tokio::time::sleep(WAIT_IN_TURN.min(left)).await,
            }
        }
    }

    /// The assigned partitions, by their leaders.
    fn partitions_by_broker(&self) -> Result<BTreeMap<i32, session::Partitions>, ClientError> {
        let (assignment, cluster) = (self.assignment.borrow().clone()?, self.client.cluster());
        let mut by_broker: BTreeMap<i32, session::Partitions> = BTreeMap::new();
        for (id, number) in assignment {
            let name =
                self.topics.iter().find(|it| cluster.topic(it).is_some_and(|it| it.id == id));
            match name.and_then(|name| Some((name, cluster.leader(name, number)?.0))) {
                Some((name, leader)) => {
                    drop(by_broker.entry(leader).or_default().insert((id, number), name.clone()))
                }
                None => self.client.refresh_metadata(),
            }
        }
        Ok(by_broker)
    }

    /// Notes what has become of a record. The next commit or poll tells the broker.
    pub fn acknowledge(&mut self, record: &ShareRecord, outcome: Acknowledgement) {
        let ShareRecord { record, topic_id, broker, .. } = record;
        let session = self.sessions.entry(*broker).or_default();
        session.note((*topic_id, record.partition), record.offset, outcome as i8);
    }

    /// Sends the acknowledgements, and waits until the brokers have stored them.
    ///
    /// # Errors
    /// The first failure. Its records may be delivered again, also to this member: their lock has run
    /// out (INVALID_RECORD_STATE), or their partition has another leader.
    pub async fn commit(&mut self) -> Result<(), ClientError> {
        let mut outcome = Ok(());
        for broker in Vec::from_iter(self.sessions.keys().copied()) {
            outcome = outcome.and(self.send_acknowledgements(broker, None).await.map(drop));
        }
        outcome
    }

    /// Commits, releases all other records, and leaves the group.
    ///
    /// # Errors
    /// As [`ShareConsumer::commit`].
    pub async fn close(self) -> Result<(), ClientError> {
        self.leave(false).await.map(drop)
    }

    /// [`ShareConsumer::close`] for a member whose other records are not to blame. Returns whether
    /// their delivery does not count towards the group's limit; Apache Kafka always counts it.
    ///
    /// # Errors
    /// As [`ShareConsumer::commit`].
    pub async fn give_back(self) -> Result<bool, ClientError> {
        self.leave(true).await
    }

    async fn leave(mut self, are_unused: bool) -> Result<bool, ClientError> {
        let (outcome, mut is_uncounted) = (self.commit().await, true);
        for broker in Vec::from_iter(self.sessions.keys().copied()) {
            // The end of the connection ends the session too.
            let closed = self.send_acknowledgements(broker, Some(Closing { are_unused })).await;
            is_uncounted &= closed.unwrap_or(false);
        }
        self.heartbeats.abort();
        self.member.leave().await;
        outcome.map(|()| is_uncounted)
    }
}

impl Drop for ShareConsumer {
    fn drop(&mut self) {
        self.heartbeats.abort();
        self.client.close_connections(self.purpose);
        self.client.close_connections(self.member.purpose);
    }
}
