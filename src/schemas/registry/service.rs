//! Runs the registry on one node. No node is its leader: the partition's leader orders the writes.
//!
//! A node that has read the topic up to offset N appends with the producer id `BASE + N` and
//! sequence 0. The first such batch wins. The partition takes any other for a duplicate or for out
//! of order, so its node reads on and decides again. That is a compare-and-append which needs
//! nothing but Kafka's idempotent producer.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use imbl::OrdSet;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use super::State;
use super::api::{self, ApiError, Body, Outcome, Request, Rights};
use super::records::Change;
use klog_base::{ErrorCode, Millis, Offset, TopicId, with_causes};
use klog_http_server::Budget;
use klog_record::{
    AnyBatch, Batch, BatchBuilder, BatchOptions, BatchProducer, MAX_DECOMPRESSED_BYTES, split_any,
};
use klog_schema::StepBudget;

/// Far above the ids that a controller gives to producers. Each write leaves one producer in the
/// partition until `producer.id.expiration.ms` has passed.
const BASE_PRODUCER_ID: i64 = 1 << 62;
/// How long a request waits for the topic. Clients give up after 30 s or more.
const PATIENCE: Duration = Duration::from_secs(20);
/// How long the request for a known id waits, before the node answers from what it has read.
const PATIENCE_BY_ID: Duration = Duration::from_secs(1);
const FIRST_PAUSE: Duration = Duration::from_millis(2);
const LONGEST_PAUSE: Duration = Duration::from_millis(200);
/// The requests that parse and compare schemas at the same time.
const WORKERS: usize = 4;
const WORKERS_PER_USER: u32 = 2;

/// Why the topic cannot be read or written.
#[derive(Clone, Debug, thiserror::Error)]
pub enum StoreError {
    #[error("{}", .0.name())]
    Code(ErrorCode),
    /// Another attempt may succeed.
    #[error("{0}")]
    Unreachable(String),
    /// An operator has to act.
    #[error("{0}")]
    Unusable(String),
}

/// The end of the committed records.
#[derive(Clone, Copy, Debug)]
pub struct TopicEnd {
    pub topic: TopicId,
    pub offset: Offset,
}

/// Partition 0 of the topic, wherever its leader is.
pub trait Store: Send + Sync + 'static {
    /// Asks the leader, so the end includes every acknowledged record. Creates a missing topic.
    fn end(&self) -> impl Future<Output = Result<TopicEnd, StoreError>> + Send;

    /// The log start offset, and committed batches from `from` or that start on.
    fn read(
        &self,
        from: Offset,
    ) -> impl Future<Output = Result<(Offset, Bytes), StoreError>> + Send;

    /// Appends with `acks=all`.
    fn append(&self, batch: &Batch) -> impl Future<Output = Result<(), StoreError>> + Send;

    fn now(&self) -> Millis;
}

type KeyAndValue = (Vec<u8>, Option<Vec<u8>>);

/// The state after the records before `next`.
#[derive(Clone, Default)]
struct Replayed {
    state: State,
    topic: Option<TopicId>,
    next: i64,
    /// The producer id and the records of the batch that this node is appending. The leader may
    /// change its timestamps and compression.
    awaited: Option<(i64, Arc<[KeyAndValue]>)>,
    has_awaited: bool,
    /// klog's form of a key, and the form in which another registry has stored a value under it.
    other_keys: OrdSet<(Vec<u8>, Vec<u8>)>,
}

/// Ends the work of a request with its future, which a closed connection drops.
struct Cancellation(Arc<StepBudget>);

impl Drop for Cancellation {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

pub struct Registry<S> {
    store: S,
    /// For requests that do not wait for the topic.
    newest: parking_lot::Mutex<Replayed>,
    reading: Mutex<()>,
    writing: Mutex<()>,
    parsers: Budget,
    /// As many workers again, so that plain reads do not wait behind long comparisons.
    readers: Budget,
}

impl<S: Store> Registry<S> {
    pub fn new(store: S) -> Registry<S> {
        let (newest, reading, writing) = Default::default();
        let [parsers, readers] = [(); 2].map(|()| Budget::new(WORKERS, WORKERS_PER_USER));
        Registry { store, newest, reading, writing, parsers, readers }
    }

    /// Reads the topic, so that the first request need not.
    ///
    /// # Errors
    /// The topic is unavailable or unusable.
    pub async fn load(&self) -> Result<State, ApiError> {
        Ok(self.current(Instant::now() + PATIENCE).await?.state)
    }

    /// The outcome of a request by the records that this node has read. Does not touch the topic.
    ///
    /// # Errors
    /// See [`ApiError`].
    pub async fn preview(
        &self,
        request: Request,
        rights: Arc<dyn Rights>,
        user: &str,
    ) -> Result<Outcome, ApiError> {
        let known = self.newest.lock().state.clone();
        self.decide(known, Arc::new(request), rights, user).await
    }

    /// # Errors
    /// See [`ApiError`]. After `Unavailable`, a change may still take effect.
    pub async fn answer(
        &self,
        request: Request,
        rights: Arc<dyn Rights>,
        user: &str,
    ) -> Result<Body, ApiError> {
        let (request, start) = (Arc::new(request), Instant::now());
        let decide = |state: State| self.decide(state, request.clone(), rights.clone(), user);
        let mut early = None;
        // Consumers keep decoding while the topic has no leader.
        if request.is_by_id() {
            early = self.current(start + PATIENCE_BY_ID).await.ok();
            let known = self.newest.lock().state.clone();
            if early.is_none()
                && let Ok(outcome) = decide(known).await
            {
                return Ok(outcome.body);
            }
        }
        let deadline = start + PATIENCE;
        let mut seen = match early {
            Some(seen) => seen,
            None => self.current(deadline).await?,
        };
        let mut outcome = decide(seen.state.clone()).await?;
        if outcome.changes.is_empty() {
            return Ok(outcome.body);
        }
        let busy = |_| ApiError::Unavailable("earlier changes are still waiting".to_owned());
        let _writing = timeout_at(deadline, self.writing.lock()).await.map_err(busy)?;
        loop {
            let newest = self.newest.lock().clone();
            if (newest.topic, newest.next) != (seen.topic, seen.next) {
                outcome = decide(newest.state.clone()).await?;
                seen = newest;
            }
            if outcome.changes.is_empty() || self.append(&seen, &outcome.changes, deadline).await? {
                return Ok(outcome.body);
            }
        }
    }

    async fn decide(
        &self,
        state: State,
        request: Arc<Request>,
        rights: Arc<dyn Rights>,
        user: &str,
    ) -> Result<Outcome, ApiError> {
        // An escape may hide the parameter's name.
        let mut names = request.query.split('&').filter_map(|pair| pair.split('=').next());
        let parses = !request.body.is_empty() || names.any(|it| it == "format" || it.contains('%'));
        if request.is_by_id() && !parses {
            return api::answer(&state, &request, &*rights);
        }
        let worker = if parses { &self.parsers } else { &self.readers }.reserve(user, 1).await;
        let budget = Arc::new(StepBudget::default());
        let _cancellation = Cancellation(budget.clone());
        let answer = klog_os::blocking(move || {
            // A client that hangs up frees the worker only when the thread is free.
            let _worker = worker;
            api::answer_within(&state, &request, &*rights, &budget)
        });
        answer.await.map_err(|error| ApiError::Store(error.to_string()))?
    }

    /// Appends directly after `seen`. Returns false if another node was first.
    async fn append(
        &self,
        seen: &Replayed,
        changes: &[Change],
        deadline: Instant,
    ) -> Result<bool, ApiError> {
        let producer =
            BatchProducer { id: BASE_PRODUCER_ID + seen.next, epoch: 0, base_sequence: 0 };
        let records: Arc<[_]> = changes.iter().flat_map(|it| seen.records_of(it)).collect();
        let batch =
            batch_of(&records, producer, self.store.now()).ok_or(ApiError::RecordTooLarge)?;
        {
            let _reading = self.reading.lock().await;
            let mut newest = self.newest.lock();
            (newest.awaited, newest.has_awaited) = (Some((producer.id, records)), false);
        }
        // Only the log tells whose batch won, also after a lost response.
        retry(deadline, || async {
            let appended = self.store.append(&batch).await;
            if let Err(error) = &appended
                && is_final(error)
            {
                return Err(error.clone());
            }
            let after = self.catch_up().await?;
            if (after.topic, after.next) != (seen.topic, seen.next) {
                return Ok(after.has_awaited);
            }
            Err(appended.err().unwrap_or(StoreError::Code(ErrorCode::OffsetNotAvailable)))
        })
        .await
    }

    async fn current(&self, deadline: Instant) -> Result<Replayed, ApiError> {
        retry(deadline, || self.catch_up()).await
    }

    async fn catch_up(&self) -> Result<Replayed, StoreError> {
        let before = self.newest.lock().clone();
        let TopicEnd { topic, offset: end } = self.store.end().await?;
        if (before.topic, before.next) == (Some(topic), end.get()) {
            return Ok(before);
        }
        let _reading = self.reading.lock().await;
        let mut replayed = self.newest.lock().clone();
        let has_shrunk = end.get() < before.next && replayed.next == before.next;
        if replayed.topic != Some(topic) || has_shrunk {
            if replayed.next > 0 {
                tracing::warn!(
                    "the registry's topic was replaced or has lost records; reading it again"
                );
            }
            let mut state = State::default();
            state.replay(Change::HighestId(replayed.state.highest_id()));
            replayed = Replayed { state, topic: Some(topic), next: 0, ..replayed };
        }
        while replayed.next < end.get() {
            let (start, bytes) = self.store.read(Offset::new(replayed.next)).await?;
            let from = replayed.next;
            if start.get() > from {
                tracing::warn!(
                    "the registry's topic has lost its records before offset {start}; schemas may be missing, and new ids begin above {start}"
                );
                // Each lost record may have used an id.
                replayed.state.replay(Change::HighestId(start.get().min(1 << 30) as i32));
                replayed.next = start.get();
            }
            let replay = klog_os::blocking(move || replayed.replay(bytes));
            replayed =
                replay.await.map_err(|error| StoreError::Unreachable(error.to_string()))??;
            if replayed.next == from {
                return Err(StoreError::Code(ErrorCode::OffsetNotAvailable));
            }
            // A request that runs out of time leaves its progress to the next one.
            *self.newest.lock() = replayed.clone();
        }
        *self.newest.lock() = replayed.clone();
        Ok(replayed)
    }
}

impl Replayed {
    /// Compaction compares the bytes of keys, so a tombstone needs every form of its key.
    fn records_of(&self, change: &Change) -> Vec<KeyAndValue> {
        let (key, value) = change.to_record();
        let others = self.other_keys.range((key.clone(), Vec::new())..);
        let others = others.take_while(|(usual, _)| *usual == key && value.is_none());
        let mut records = Vec::from_iter(others.map(|(_, other)| (other.clone(), None)));
        records.push((key, value));
        records
    }

    fn replay(mut self, bytes: Bytes) -> Result<Replayed, StoreError> {
        // A fetch may end within a batch.
        for batch in split_any(bytes).map_while(Result::ok) {
            let at = self.next;
            let damaged = |error: &dyn std::error::Error| {
                StoreError::Unusable(format!("damage at offset {at}: {}", with_causes(error)))
            };
            batch.check_crc().map_err(|error| damaged(&error))?;
            let header = if let AnyBatch::V2(batch) = &batch { Some(batch.header()) } else { None };
            let awaited = self
                .awaited
                .clone()
                .filter(|(id, _)| header.is_some_and(|it| it.producer_id == *id));
            let mut records = Vec::new();
            if !header.is_some_and(|it| it.is_control()) {
                for record in batch.records(MAX_DECOMPRESSED_BYTES).map_err(|it| damaged(&it))? {
                    let record = record.map_err(|error| damaged(&error))?;
                    if awaited.is_some() {
                        let [key, value] = [&record.key, &record.value]
                            .map(|it| it.as_deref().map(<[u8]>::to_vec));
                        records.push((key.unwrap_or_default(), value));
                    }
                    if record.offset >= at {
                        self.apply(
                            record.offset,
                            record.timestamp,
                            record.key.as_deref(),
                            record.value.as_deref(),
                        );
                    }
                }
            }
            self.has_awaited |= awaited.is_some_and(|(_, own)| *own == *records);
            self.next = at.max(batch.last_offset() + 1);
        }
        Ok(self)
    }

    fn apply(&mut self, offset: i64, timestamp: i64, key: Option<&[u8]>, value: Option<&[u8]>) {
        let change = Change::parse(key.unwrap_or_default(), value).unwrap_or_else(|error| {
            let (kind, column) = (error.classify(), error.column());
            tracing::warn!(
                offset,
                ?kind,
                column,
                "skipped a record of the registry's topic that klog cannot read"
            );
            Change::salvage(value)
        });
        let Some(mut change) = change else { return };
        if let Some(key) = key
            && let Some(usual) = Change::usual_key(key).filter(|usual| usual != key)
        {
            self.other_keys.insert((usual, key.to_vec()));
        }
        if let Change::Version { value: Some(value), .. } = &mut change {
            value.timestamp = Some(timestamp);
        }
        if let Some(warning) = self.state.warning_about(&change) {
            tracing::warn!(offset, "{warning}");
        }
        self.state.replay(change);
    }
}

fn batch_of(records: &[KeyAndValue], producer: BatchProducer, now: Millis) -> Option<Batch> {
    let mut builder = BatchBuilder::new(BatchOptions { producer, ..BatchOptions::default() });
    for (key, value) in records {
        builder.append(now.0, Some(key), value.as_deref(), []).ok()?;
    }
    Batch::new(builder.build().ok()?).ok()
}

fn is_final(error: &StoreError) -> bool {
    use ErrorCode::{MessageTooLarge, RecordListTooLarge, TopicAuthorizationFailed};
    matches!(
        error,
        StoreError::Unusable(_)
            | StoreError::Code(MessageTooLarge | RecordListTooLarge | TopicAuthorizationFailed)
    )
}

async fn retry<T, F: Future<Output = Result<T, StoreError>>>(
    deadline: Instant,
    attempt: impl Fn() -> F,
) -> Result<T, ApiError> {
    let (mut pause, mut cause) = (FIRST_PAUSE, "its leader does not answer".to_owned());
    while Instant::now() < deadline {
        match timeout_at(deadline, attempt()).await {
            Ok(Ok(done)) => return Ok(done),
            Ok(Err(StoreError::Code(
                ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge,
            ))) => {
                return Err(ApiError::RecordTooLarge);
            }
            Ok(Err(StoreError::Code(ErrorCode::TopicAuthorizationFailed))) => {
                return Err(ApiError::Store("the brokers need Read and Write on it".to_owned()));
            }
            Ok(Err(error)) if is_final(&error) => return Err(ApiError::Store(error.to_string())),
            Ok(Err(error)) => cause = error.to_string(),
            Err(_) => break,
        }
        tokio::time::sleep(pause).await;
        pause = LONGEST_PAUSE.min(2 * pause);
    }
    Err(ApiError::Unavailable(cause))
}
