//! Producers that send at a fixed rate, or as fast as possible.

use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio_util::sync::CancellationToken;

use super::clock::Clock;
use super::due_header::DueHeader;
use super::end_to_end::{ActiveProducer, UnreadCount};
use super::failure::Failure;
use super::payload::{Payload, Values};
use super::run::Run;
use super::schedule::{RunLength, Schedule, share};
use super::sender::{AnyProducer, CHECK_INTERVAL, Recorder, Sender};
use klog_base::TopicName;
use klog_client::{Client, ProducerConfig, ProducerRecord};
use klog_os::platform::Timer;

/// How many late records a producer with a fixed rate sends before it yields the thread.
const RECORDS_PER_TURN: u64 = 64;
/// The same at full speed, where each pause costs throughput: about half a millisecond's worth.
const RECORDS_PER_TURN_AT_MAX: u64 = 1024;

/// When records are sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendRate {
    /// Open loop: this many records a second over all producers, however slow the cluster is. At
    /// least 1.
    PerSecond(u64),
    /// Closed loop: each producer sends the next record as soon as its buffer has room.
    Max,
}

/// A load of producers.
#[derive(Clone, Debug)]
pub struct ProduceLoad {
    /// The topic to write to.
    pub topic: TopicName,
    /// The config of each producer. Each producer adds its number to the transactional id.
    pub producer: ProducerConfig,
    /// When records are sent.
    pub rate: SendRate,
    /// When the run ends.
    pub length: RunLength,
    /// The values of the records.
    pub payload: Payload,
    /// Records per transaction, at least 1. They count after the commit. Needs a transactional id.
    pub transaction_size: Option<u64>,
}

/// Starts one producer per client.
///
/// # Errors
/// If the coordinator refuses a transactional id, or the system has no timer left.
pub async fn produce(clients: &[Client], load: &ProduceLoad) -> Result<Run, Failure> {
    let producers = open(clients, load).await?;
    let mut run = Run::new(Instant::now(), load.length);
    start(&mut run, producers, load, None)?;
    Ok(run)
}

/// Opens the producers before the clock of the run starts. Each comes with the timeout of its client.
pub(super) async fn open(
    clients: &[Client],
    load: &ProduceLoad,
) -> Result<Vec<(AnyProducer, Duration)>, Failure> {
    let mut producers = Vec::with_capacity(clients.len());
    for (number, client) in clients.iter().enumerate() {
        let mut config = load.producer.clone();
        config.transactional_id = config.transactional_id.map(|id| format!("{id}-{number}"));
        let producer = AnyProducer::open(client, config, load.transaction_size).await?;
        producers.push((producer, client.config().api_timeout));
    }
    Ok(producers)
}

/// Starts to send. With `end_to_end`, records get a [`DueHeader`] and count when a consumer reads
/// them.
pub(super) fn start(
    run: &mut Run,
    producers: Vec<(AnyProducer, Duration)>,
    load: &ProduceLoad,
    end_to_end: Option<(DueHeader, &Arc<UnreadCount>)>,
) -> Result<(), Failure> {
    let among = producers.len();
    for (number, (producer, timeout)) in producers.into_iter().enumerate() {
        let (header, unread) = end_to_end.unzip();
        let end_to_end = unread.map(ActiveProducer::new);
        let clock = run.clock();
        let recorder = Recorder { meter: run.meter(), clock, end_to_end, timeout };
        let worker = Worker {
            sender: Sender::new(producer, recorder),
            values: load.payload.values(),
            header,
            topic: load.topic.clone(),
            clock,
            stop: run.stopped(),
        };
        let length = load.length;
        match load.rate {
            SendRate::PerSecond(per_second) => {
                let numbers = (number as u64..).step_by(among);
                let schedule = Schedule::new(per_second, length);
                run.spawn(worker.send_on_schedule(numbers, schedule, Timer::new()?));
            }
            SendRate::Max => run.spawn(worker.send_at_max(share(length.records, number, among))),
        }
    }
    Ok(())
}

/// One producer and its records.
struct Worker {
    sender: Sender,
    values: Values,
    header: Option<DueHeader>,
    topic: TopicName,
    clock: Clock,
    stop: CancellationToken,
}

impl Worker {
    /// Sends each record when it is due, or as soon as possible afterwards.
    async fn send_on_schedule(
        mut self,
        numbers: impl Iterator<Item = u64>,
        schedule: Schedule,
        mut timer: Timer,
    ) -> Result<(), Failure> {
        let mut sent_late = 0;
        let stop = self.stop.clone();
        let mut stopped = pin!(stop.cancelled());
        for due in numbers.map_while(|number| schedule.due(number)) {
            let due = self.clock.started + due;
            while let Some(pause) = due.checked_duration_since(Instant::now()) {
                sent_late = 0;
                self.sender.record_completed()?;
                tokio::select! {
                    () = &mut stopped => return self.sender.finish().await,
                    slept = timer.sleep(pause.min(CHECK_INTERVAL)) => slept?,
                }
            }
            self.send(due).await?;
            sent_late += 1;
            if sent_late % RECORDS_PER_TURN == 0 {
                self.yield_thread().await?;
                if self.stop.is_cancelled() {
                    break;
                }
            }
        }
        self.sender.finish().await
    }

    /// Sends records without pause until `records` of them count, or the duration is over.
    async fn send_at_max(mut self, records: Option<u64>) -> Result<(), Failure> {
        let until = self.clock.until;
        let mut counted = 0;
        for sent in 0_u64.. {
            if sent % RECORDS_PER_TURN_AT_MAX == 0 {
                self.yield_thread().await?;
                if self.stop.is_cancelled() {
                    break;
                }
            }
            let now = Instant::now();
            // The first record is due at the start, however late this task begins.
            let is_over = sent > 0 && until.is_some_and(|until| now >= until);
            if is_over || records.is_some_and(|all| counted >= all) {
                break;
            }
            counted += u64::from(now >= self.clock.measured_from);
            self.send(now).await?;
        }
        self.sender.finish().await
    }

    async fn yield_thread(&mut self) -> Result<(), Failure> {
        self.sender.record_completed()?;
        tokio::task::yield_now().await;
        Ok(())
    }

    async fn send(&mut self, due: Instant) -> Result<(), Failure> {
        let mut record = ProducerRecord::new(self.topic.clone(), self.values.next());
        record.timestamp = Some(self.clock.millis(due));
        record.headers.extend(self.header.map(|header| header.encode(due)));
        self.sender.send(record, due).await
    }
}
