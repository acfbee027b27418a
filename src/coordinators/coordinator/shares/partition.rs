//! A partition that this broker leads, as one share group reads it.
//!
//! Changes apply in memory at once. One task stores them in order, all that have gathered in one
//! write, and an acknowledgement is answered when its write is done. If the share coordinator fences
//! the leader, the share partition ends, and the next fetch loads a new one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use tokio::sync::watch;

use super::leader::Context;
use super::read::{self, Batches, Found};
use crate::leadership::Leadership;
use klog_base::{ErrorCode, Millis, Offset, Protection};
use klog_config::{ShareGroupConfig, ShareReset};
use klog_log::Read;
use klog_os::event_loops::LoopMutex;
use klog_os::steady_ms;
use klog_os::sync::MutexGuard;
use klog_partition::{ParkedFetches, RemoteOffset, Waiter, WakeOn};
use klog_share::{AckRange, Acquired, Delivery, DeliveryRules, Demand, ShareKey};

/// The longest wait of an acknowledgement for its write, as in Kafka.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// A leader whose write takes longer may have been replaced, and its successor may have finished
/// the records that look available here. So it delivers none until the write is done.
const OVERDUE_MS: i64 = 500;
/// The assumed size of a record, until one was read.
const RECORD_BYTES: usize = 256;

pub(super) struct State {
    /// `None` while the state is being loaded.
    pub delivery: Option<Delivery>,
    pub config: Arc<ShareGroupConfig>,
    pub state_epoch: i32,
    /// The number of writes that have begun.
    writes: u64,
    /// When the current write began.
    writing_since: Option<i64>,
    pub is_archiving: bool,
    /// The start offset that the share coordinator has confirmed, and when.
    pub confirmed: (i64, i64),
    /// Comparisons with the stored state that must end before the next delivery.
    pub comparisons: u32,
    /// See [`SharePartition::take_lost`].
    pub lost: u64,
    record_bytes: usize,
    pub parked: ParkedFetches,
}

impl State {
    fn is_write_overdue(&self) -> bool {
        self.writing_since.is_some_and(|since| steady_ms() - since > OVERDUE_MS)
    }
}

pub struct SharePartition {
    pub(super) key: ShareKey,
    pub(super) leadership: Leadership,
    pub(super) context: Arc<Context>,
    pub(super) state: LoopMutex<State>,
    /// The number of finished writes, or the reason why the share partition has ended.
    written: watch::Sender<Result<u64, ErrorCode>>,
}

/// Records that a member has acquired, in whole batches.
#[derive(Debug, Default)]
pub struct Fetched {
    pub records: Bytes,
    pub acquired: Vec<Acquired>,
    /// For a member that asks: see [`SharePartition::take_lost`].
    pub lost: u64,
}

fn rules(config: &ShareGroupConfig) -> DeliveryRules {
    DeliveryRules {
        lock_ms: config.lock_ms.into(),
        max_deliveries: config.max_deliveries,
        window: config.max_locks,
        backoff_ms: config.backoff_ms,
        max_backoff_ms: config.max_backoff_ms,
        has_dead_letters: config.dead_letter_topic.is_some(),
    }
}

impl SharePartition {
    /// Begins to load the state.
    pub(super) fn open(
        key: ShareKey,
        leadership: Leadership,
        config: Arc<ShareGroupConfig>,
        context: Arc<Context>,
    ) -> Arc<SharePartition> {
        let state = LoopMutex::new(State {
            delivery: None,
            config,
            state_epoch: 0,
            writes: 0,
            writing_since: None,
            is_archiving: false,
            confirmed: (-1, steady_ms()),
            comparisons: 0,
            lost: 0,
            record_bytes: RECORD_BYTES,
            parked: ParkedFetches::default(),
        });
        let written = watch::Sender::new(Ok(0));
        let partition = Arc::new(SharePartition { key, leadership, context, state, written });
        let loading = partition.clone();
        partition.context.states.storage.tasks.spawn(async move {
            loading.load().await.unwrap_or_else(|code| loading.end(code));
        });
        partition
    }

    async fn load(self: &Arc<Self>) -> Result<(), ErrorCode> {
        let (states, epoch) = (&self.context.states, self.leadership.epoch.get());
        self.forget_lost_records().await?;
        let mut stored = states.read(&self.key, epoch).await?;
        let (config, is_new) = (self.state.lock().config.clone(), stored.start < 0);
        if is_new {
            stored.start = self.first_offset(&config).await?;
        }
        let mut delivery = Delivery::new(&stored, rules(&config));
        // The next leader would choose a later offset, and skip records.
        if is_new {
            states.write(&self.key, (epoch, stored.state_epoch), &delivery.take_update()).await?;
        }
        let mut state = self.state.lock();
        (state.delivery, state.state_epoch) = (Some(delivery), stored.state_epoch);
        state.confirmed = (stored.start, steady_ms());
        self.changed(&mut state);
        state.parked.wake();
        Ok(())
    }

    async fn first_offset(&self, config: &ShareGroupConfig) -> Result<i64, ErrorCode> {
        let (storage, partition) =
            (&self.context.states.storage, self.leadership.partition.clone());
        if partition.replica().awaits_bucket() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        let end = read::bound(&partition.log(), config.read_committed).get();
        let since = match config.reset {
            ShareReset::Earliest => return Ok(partition.log().first_offset().get()),
            ShareReset::Latest => return Ok(end),
            ShareReset::Ago(ms) => Millis(storage.now().0.saturating_sub(ms).max(0)),
        };
        let find = move || partition.read(|log| log.offset_for_timestamp(since));
        let found = klog_os::blocking(find).await.map_err(|_| ErrorCode::UnknownServerError)?;
        let (mut found, partition) =
            (found.map_err(|error| error.code())?, &self.leadership.partition);
        if let Some(tiering) = storage.tiering.as_ref().filter(|_| partition.log().is_tiered()) {
            let remote = tiering.find_offset(partition, RemoteOffset::At(since)).await;
            found = remote.map_err(|_| ErrorCode::NotLeaderOrFollower)?.or(found);
        }
        Ok(found.map_or(end, |it| it.offset.get().min(end)))
    }

    /// Ends the share partition. Clients get only errors after which they fetch again.
    pub(super) fn end(&self, cause: ErrorCode) {
        let code = match cause {
            ErrorCode::UnknownTopicOrPartition | ErrorCode::KafkaStorageError => cause,
            ErrorCode::CoordinatorNotAvailable => ErrorCode::UnknownServerError,
            _ => ErrorCode::NotLeaderOrFollower,
        };
        tracing::debug!(key = ?self.key, cause = cause.name(), "closed a share partition");
        self.written.send_modify(|written| *written = Err(code));
        self.state.lock().parked.wake();
    }

    /// # Errors
    /// The reason why the share partition has ended.
    pub(super) fn check(&self) -> Result<(), ErrorCode> {
        (*self.written.borrow())?;
        let partition = &self.leadership.partition;
        let is_led = partition.leads() && partition.leader_epoch() == self.leadership.epoch;
        (is_led && !partition.is_deleted()).then_some(()).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    pub(super) fn configure(&self, config: &Arc<ShareGroupConfig>) {
        let mut state = self.state.lock();
        state.config = config.clone();
        state.delivery.iter_mut().for_each(|delivery| delivery.rules = rules(config));
    }

    /// Locks the state, after the locks of records that have run out are released.
    pub(super) fn lock(self: &Arc<Self>, now: i64) -> MutexGuard<'_, State> {
        let mut state = self.state.lock();
        let expired = state.delivery.as_mut().map_or(0, |delivery| delivery.expire_locks(now));
        if expired > 0 {
            self.context.stats.expired_locks.fetch_add(expired as u64, Relaxed);
            self.changed(&mut state);
        }
        state
    }

    /// Starts the work that a change of the delivery needs.
    pub(super) fn changed(self: &Arc<Self>, state: &mut State) {
        let Some(delivery) = &mut state.delivery else { return };
        for (first, last) in delivery.take_given_up() {
            self.context.stats.given_up.fetch_add((last + 1 - first) as u64, Relaxed);
            tracing::warn!(group = &*self.key.group, partition = %self.leadership.partition.id,
                offsets = %format_args!("{first}..{}", last + 1), dead_letters = delivery.rules.has_dead_letters,
                "gave up records that have reached share.delivery.count.limit");
        }
        let tasks = &self.context.states.storage.tasks;
        if delivery.dead_letters().is_some() && !std::mem::replace(&mut state.is_archiving, true) {
            tasks.spawn(self.clone().archive_all());
        }
        if delivery.has_update() {
            if state.writing_since.is_none() {
                state.writing_since = Some(steady_ms());
                tasks.spawn(self.clone().write_all());
            }
            state.parked.wake();
        }
    }

    async fn write_all(self: Arc<Self>) {
        let states = &self.context.states;
        loop {
            let (update, number, state_epoch) = {
                let state = &mut *self.state.lock();
                if state.is_write_overdue() {
                    state.parked.wake();
                }
                let Some(delivery) = state.delivery.as_mut().filter(|it| it.has_update()) else {
                    state.writing_since = None;
                    return;
                };
                state.writing_since = Some(steady_ms());
                state.writes += 1;
                (delivery.take_update(), state.writes, state.state_epoch)
            };
            let epochs = (self.leadership.epoch.get(), state_epoch);
            // Members keep their records while the coordinator is away.
            while let Err(code) = states.write(&self.key, epochs, &update).await {
                let is_needed = self.check().is_ok() && !states.storage.tasks.is_stopping();
                if code != ErrorCode::CoordinatorNotAvailable || !is_needed {
                    return self.end(code);
                }
            }
            self.context.stats.writes.fetch_add(1, Relaxed);
            self.state.lock().confirmed = (update.start, steady_ms());
            self.written.send_modify(|written| *written = written.map(|_| number));
        }
    }

    /// Waits until the changes up to now are stored.
    fn stored(&self, state: &State) -> impl Future<Output = Result<(), ErrorCode>> + use<> {
        let has_update = state.delivery.as_ref().is_some_and(Delivery::has_update);
        let needed = state.writes + u64::from(has_update);
        let needed = if Protection::ShareState.is_off() { 0 } else { needed };
        let mut written = self.written.subscribe();
        async move {
            let done = written.wait_for(|it| it.map_or(true, |number| number >= needed));
            match tokio::time::timeout(WRITE_TIMEOUT, done).await {
                Ok(Ok(outcome)) => outcome.map(drop),
                Ok(Err(_)) => Err(ErrorCode::NotLeaderOrFollower),
                Err(_) => Err(ErrorCode::RequestTimedOut),
            }
        }
    }

    /// Applies acknowledgements at once. The future tells when they are stored.
    ///
    /// # Errors
    /// As [`Delivery::acknowledge`]; NOT_LEADER_OR_FOLLOWER.
    pub fn acknowledge(
        self: &Arc<Self>,
        member: &str,
        acks: &[AckRange],
    ) -> Result<impl Future<Output = Result<(), ErrorCode>> + use<>, ErrorCode> {
        self.check()?;
        let now = steady_ms();
        let mut state = self.lock(now);
        let delivery = state.delivery.as_mut().ok_or(ErrorCode::InvalidRecordState)?;
        let start = delivery.start();
        delivery.acknowledge(member, acks, now)?;
        for ack in acks {
            let count = (ack.last + 1 - ack.first.max(start)).max(0);
            self.context.stats.acknowledged[ack.kind as usize].fetch_add(count as u64, Relaxed);
        }
        self.changed(&mut state);
        Ok(self.stored(&state))
    }

    pub(super) fn release(self: &Arc<Self>, member: &str, are_unused: bool) {
        let mut state = self.state.lock();
        let release = if are_unused { Delivery::take_back } else { Delivery::release };
        state.delivery.iter_mut().for_each(|delivery| release(delivery, member));
        self.changed(&mut state);
    }

    /// Wakes `waiter` once, when there may be records to acquire. Returns the time of the steady clock
    /// at which there may be some anyway.
    pub fn watch(&self, waiter: &Arc<Waiter>, index: usize) -> Option<i64> {
        self.leadership.partition.wait(waiter, index, WakeOn::Commit);
        let mut state = self.state.lock();
        state.parked.add(waiter, index);
        state.delivery.as_ref()?.next_deadline(steady_ms())
    }

    /// Acquires records for a member, unless its session is no longer open.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER; those of reading the log.
    pub async fn fetch(
        self: &Arc<Self>,
        demand: &Demand,
        max_bytes: usize,
        is_open: &AtomicBool,
    ) -> Result<Fetched, ErrorCode> {
        let partition = &self.leadership.partition;
        loop {
            self.check()?;
            let (from, bytes, read_committed) = {
                let mut state = self.lock(steady_ms());
                let Some(from) = self.next_offset(&mut state) else {
                    return Ok(Fetched::default());
                };
                let read_committed = state.config.read_committed;
                let bytes =
                    state.record_bytes.saturating_mul(demand.records as usize).min(max_bytes);
                // The lock keeps other members from reading the same batches.
                if let Some(batches) = self.read_cached(from, bytes, read_committed)? {
                    match self.acquire(&mut state, demand, (from, &batches), is_open) {
                        Some(fetched) => return Ok(fetched),
                        None => (from, 0, read_committed),
                    }
                } else {
                    (from, bytes.max(1), read_committed)
                }
            };
            if bytes == 0 {
                tokio::task::yield_now().await;
                continue;
            }
            let shared = partition.clone();
            let read = move || {
                let found = shared.read(|log| read::find(log, from, bytes, read_committed));
                found.map_err(|error| error.code())?.read()
            };
            let read = klog_os::blocking(read).await;
            let batches = match read.map_err(|_| ErrorCode::UnknownServerError)? {
                // Retention was faster.
                Err(ErrorCode::OffsetOutOfRange) => continue,
                read => read?,
            };
            let fetched = self.acquire(&mut self.state.lock(), demand, (from, &batches), is_open);
            if let Some(fetched) = fetched {
                return Ok(fetched);
            }
        }
    }

    /// The first offset that a member can acquire, if the log has it.
    fn next_offset(self: &Arc<Self>, state: &mut State) -> Option<Offset> {
        let (start, bound) = {
            let log = self.leadership.partition.log();
            (log.first_offset(), read::bound(&log, state.config.read_committed))
        };
        let delivery = state.delivery.as_mut()?;
        if delivery.start() < start.get() {
            let lost = delivery.skip_to(start.get());
            self.report_loss(state, lost as u64);
            self.changed(state);
        }
        let next = state.delivery.as_ref()?.next_offset(steady_ms());
        let is_current = state.comparisons == 0 && !state.is_write_overdue();
        next.map(Offset::new).filter(|next| *next < bound && is_current)
    }

    /// `None` if reading may have to wait for the disk.
    fn read_cached(
        &self,
        from: Offset,
        bytes: usize,
        read_committed: bool,
    ) -> Result<Option<Batches>, ErrorCode> {
        let (partition, storage) = (&self.leadership.partition, &self.context.states.storage);
        let Some(tiering) = storage.tiering.as_ref().filter(|_| partition.log().is_remote(from))
        else {
            return self.find_cached(from, bytes, read_committed).map(Found::read).transpose();
        };
        // Without batches the fetch is parked until they are loaded.
        let found = tiering.try_read(partition, from, (bytes, true))?.unwrap_or_default();
        tiering.served(found.records.len());
        Batches::of_bucket(found, read_committed).map(Some)
    }

    fn find_cached(&self, from: Offset, bytes: usize, read_committed: bool) -> Option<Found> {
        let log = self.leadership.partition.log();
        if log.prefetch(from, bytes).is_some() {
            return None;
        }
        match read::find(&log, from, bytes, read_committed) {
            Ok(Read::Data(found)) => Some(found),
            Ok(Read::CheckFirst(_)) | Err(_) => None,
        }
    }

    /// `None` if these batches have nothing for the member, and later ones may.
    fn acquire(
        self: &Arc<Self>,
        state: &mut State,
        demand: &Demand,
        (from, batches): (Offset, &Batches),
        is_open: &AtomicBool,
    ) -> Option<Fetched> {
        let (now, last) = (steady_ms(), batches.all.last().filter(|_| is_open.load(Relaxed)));
        let Some((last, delivery)) = last.zip(state.delivery.as_mut()) else {
            return Some(Fetched::default());
        };
        let acquired = delivery.acquire(demand, (from.get(), &batches.all), now);
        let has_moved = delivery.next_offset(now) != Some(from.get());
        let count = usize::try_from(last.last + 1 - batches.all[0].first).unwrap_or(1).max(1);
        state.record_bytes = batches.bytes.len().div_ceil(count);
        self.changed(state);
        (!acquired.is_empty() || !has_moved).then(|| Fetched {
            records: batches.with(&acquired),
            acquired,
            lost: 0,
        })
    }
}
