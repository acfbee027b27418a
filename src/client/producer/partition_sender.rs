//! Sends the batches of one partition, and handles their responses.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::super::cluster::Cluster;
use super::super::config::{Acks, ProducerConfig};
use super::super::error::{ClientError, ConnectionError, ProduceError};
use super::super::handle::Client;
use super::super::outage::OutageReporter;
use super::super::random::backoff;
use super::delivery::BatchMetadata;
use super::produce_request::{self, ProduceResult, SentBatch};
use super::queue::{Batch, Queue};
use super::sender::{Sender, SenderEvent, for_active};
use super::transaction::DropPolicy;
use super::window::{BatchId, ProducerIdAndEpoch, Window};
use super::{ProducerShared, split};
use klog_base::ErrorCode;
use klog_net::RequestConnection;
use klog_wire::init_producer_id::InitProducerIdRequest;
use klog_wire::produce::{PartitionProduceResponse, ProduceRequest, ProduceResponse};

/// After a longer pause, a broker may have forgotten the producer.
const PAUSE: Duration = Duration::from_secs(60);

/// The background task's state of one partition.
pub(super) struct PartitionSender {
    pub(super) queue: Arc<Queue>,
    pub(super) window: Window<Batch>,
    pub(super) used_id: Option<i64>,
    retry_at: Option<Instant>,
    /// The leader that got the last batch, with its epoch.
    last_leader: Option<(i32, i32)>,
    failures: u32,
    last_taken: Option<Instant>,
    pub(super) last_error: Option<Arc<ClientError>>,
    outage: OutageReporter,
}

impl PartitionSender {
    pub(super) fn new(queue: Arc<Queue>, config: &ProducerConfig) -> PartitionSender {
        // Without idempotence, a second batch in flight could overtake a retried one.
        let many = config.idempotent || config.may_reorder;
        let in_flight = if many { config.max_in_flight } else { 1 };
        let window = match config.transactional_id {
            Some(_) => Window::transactional(in_flight),
            None => Window::new(config.idempotent, in_flight),
        };
        let outage = OutageReporter::default();
        PartitionSender {
            queue,
            window,
            used_id: None,
            retry_at: None,
            last_leader: None,
            failures: 0,
            last_taken: None,
            last_error: None,
            outage,
        }
    }

    pub(super) fn is_idle(&self) -> bool {
        self.window.is_empty() && self.queue.is_empty()
    }

    pub(super) fn due_at(&self, config: &ProducerConfig) -> Option<Instant> {
        self.retry_at.or_else(|| self.queue.due_at(config))
    }

    /// Whether a batch can be sent now. Takes one from the queue if the window has none waiting.
    pub(super) fn has_ready(
        &mut self,
        now: Instant,
        shared: &ProducerShared,
        flush_up_to: u64,
    ) -> bool {
        if self.retry_at.is_some_and(|at| at > now) {
            return false;
        }
        self.retry_at = None;
        if self.window.has_room() && self.window.waiting().next().is_none() {
            self.take(now, shared, flush_up_to);
        }
        if let Some(transaction) = &shared.transaction
            && !(self.window.waiting().next().is_some()
                && transaction.may_send_batch(&self.queue, &mut self.window))
        {
            return false;
        }
        self.window.peek().is_some()
    }

    /// A new leader need not wait for a retry: the failures were those of the last one (KIP-951).
    pub(super) fn on_metadata(&mut self, cluster: &Cluster) {
        let leader = cluster.leader(&self.queue.topic, self.queue.partition);
        if self.retry_at.is_some() && leader.is_some() && leader != self.last_leader {
            (self.retry_at, self.failures) = (None, 0);
        }
    }

    fn take(&mut self, now: Instant, shared: &ProducerShared, flush_up_to: u64) {
        let Some(batch) = self.queue.take(now, &shared.config, flush_up_to) else { return };
        if self.last_taken.replace(now).is_some_and(|last| now - last > PAUSE) {
            self.window.expect_forgetting();
        }
        match batch.unbuilt {
            None => {
                let count = batch.count;
                self.window.push(batch, count);
            }
            Some(_) => shared.complete_batch(
                batch,
                Err(self.refusal(ErrorCode::UnsupportedCompressionType, None)),
            ),
        }
    }

    fn refusal(&self, code: ErrorCode, message: Option<String>) -> ProduceError {
        let (topic, partition) = (self.queue.topic.clone(), self.queue.partition);
        ProduceError::Refused { topic, partition, code, message }
    }

    /// Schedules a retry, and logs an outage that lasts.
    fn refused(&mut self, shared: &ProducerShared, cause: Arc<ClientError>) {
        if self.outage.should_report(Instant::now(), Duration::MAX) {
            tracing::warn!("{cause}; retrying");
        }
        self.delay(&shared.client, cause);
    }

    fn delay(&mut self, client: &Client, cause: Arc<ClientError>) {
        let (base, max) = (client.config().retry_backoff, client.config().retry_backoff_max);
        self.retry_at = Some(Instant::now() + backoff(base, max, self.failures));
        self.failures += 1;
        self.last_error = Some(cause);
    }

    fn on_partition(
        &mut self,
        id: BatchId,
        response: &PartitionProduceResponse,
        shared: &ProducerShared,
    ) {
        let (code, result) = produce_request::classify(response);
        let message = response.error_message.as_ref().map(ToString::to_string);
        let broker_error = |queue: &Queue| {
            let what = format!("{}[{}]", queue.topic, queue.partition);
            Arc::new(ClientError::Refused { what, code, message: message.clone() })
        };
        // After a lost batch, the batches behind it fail with this code. The earlier error is the
        // cause.
        let follows = code == ErrorCode::OutOfOrderSequenceNumber && !self.window.is_first(id);
        match result {
            ProduceResult::Written(metadata) => {
                self.failures = 0;
                if self.outage.end() {
                    let queue = &self.queue;
                    tracing::warn!("{}[{}] accepts records again", queue.topic, queue.partition);
                }
                if let Some(batch) = self.window.written(id) {
                    shared.complete_batch(batch, Ok(metadata));
                }
            }
            ProduceResult::TooLarge => self.split(id, shared, code, message),
            // Otherwise the sequence is unusable, and the transaction fails.
            ProduceResult::OutOfSequence if shared.transaction.is_some() && follows => {
                self.window.refused(id);
            }
            ProduceResult::OutOfSequence
                if shared.config.idempotent && shared.transaction.is_none() =>
            {
                // Usually retried at once, but not forever in a tight loop.
                let cause = if follows { self.last_error.take() } else { None };
                let cause = cause.unwrap_or_else(|| broker_error(&self.queue));
                match self.window.in_flight(id).is_some_and(|batch| batch.attempts > 3) {
                    true => self.delay(&shared.client, cause),
                    false => self.last_error = Some(cause),
                }
                self.window.out_of_sequence(id);
            }
            ProduceResult::Refused { stale } => {
                if stale {
                    shared.client.refresh_metadata();
                }
                self.refused(shared, broker_error(&self.queue));
                self.window.refused(id);
                self.limit_retries(shared);
            }
            ProduceResult::Lost { stale } => {
                if stale {
                    shared.client.refresh_metadata();
                }
                self.refused(shared, broker_error(&self.queue));
                self.window.lost(id);
                self.limit_retries(shared);
            }
            ProduceResult::Failed | ProduceResult::OutOfSequence => {
                if let Some(batch) = self.window.failed(id) {
                    shared.complete_batch(batch, Err(self.refusal(code, message)));
                }
            }
        }
        for batch in self.window.take_unrecognised() {
            shared.complete_batch(batch, Ok(BatchMetadata::WITHOUT_OFFSET));
        }
    }

    /// Fails batches that were sent again `retries` times.
    fn limit_retries(&mut self, shared: &ProducerShared) {
        let retries = shared.config.retries;
        for (batch, sent) in self.window.expire(|batch| batch.attempts > retries) {
            let cause = self.timed_out(shared, sent);
            shared.complete_batch(batch, Err(cause));
        }
    }

    fn timed_out(&self, shared: &ProducerShared, sent: bool) -> ProduceError {
        ProduceError::TimedOut {
            topic: self.queue.topic.clone(),
            partition: self.queue.partition,
            after: shared.config.delivery_timeout,
            sent,
            last: self.last_error.clone(),
        }
    }

    fn split(
        &mut self,
        id: BatchId,
        shared: &ProducerShared,
        code: ErrorCode,
        message: Option<String>,
    ) {
        let Some(batch) = self.window.in_flight(id) else {
            self.window.split(id, Vec::new());
            return;
        };
        match split::split_in_half(batch, &shared.config) {
            Some((first, second)) => {
                let parts = [first, second].map(|half| (half.count, half));
                shared.count_split(&parts[1].1);
                self.window.split(id, parts.into_iter().map(|(n, half)| (half, n)).collect());
            }
            None => {
                if let Some(batch) = self.window.failed(id) {
                    shared.complete_batch(batch, Err(self.refusal(code, message)));
                }
            }
        }
    }
}

impl Sender {
    /// Sends one request with at most one batch per partition. Returns false if no batch is ready.
    pub(super) fn send_one(
        &mut self,
        broker: i32,
        connection: &Arc<RequestConnection>,
        senders: &[usize],
        cluster: &Cluster,
        now: Instant,
    ) -> bool {
        let version = match &self.shared.transaction {
            Some(transaction) => transaction.produce_version(connection),
            None => connection.version::<ProduceRequest>().ok(),
        };
        let Some(version) = version else { return false };
        let (mut batches, mut bytes) = (Vec::new(), 0);
        let flush_up_to = self.shared.flush_up_to();
        let mut by_name = false;
        for index in senders {
            let Some(sender) = self.senders.get_mut(index) else { continue };
            if !sender.has_ready(now, &self.shared, flush_up_to) {
                continue;
            }
            let size = sender.window.peek().map_or(0, |batch| batch.bytes.len());
            if bytes > 0 && bytes + size > self.shared.config.max_request_bytes {
                continue;
            }
            sender.last_leader = cluster.leader(&sender.queue.topic, sender.queue.partition);
            let Some((sending, batch)) = sender.window.take() else { continue };
            batch.bytes =
                produce_request::with_producer(std::mem::take(&mut batch.bytes), sending.producer);
            batch.attempts += 1;
            bytes += size;
            let topic = sender.queue.topic.clone();
            let topic_id = cluster.topic(&topic).map(|t| t.id).unwrap_or_default();
            by_name |= topic_id.is_zero();
            let partition = sender.queue.partition;
            let sent =
                SentBatch { sender_index: *index, batch: sending.id, topic, topic_id, partition };
            batches.push((sent, batch.bytes.clone()));
        }
        if batches.is_empty() {
            return false;
        }
        let version = if by_name { version.min(produce_request::FIRST_BY_ID - 1) } else { version };
        let config = &self.shared.config;
        let (acks, timeout) = (config.acks, config.request_timeout);
        let transactional_id = config.transactional_id.as_deref();
        let (request, sent) = produce_request::request(transactional_id, acks, timeout, batches);
        self.send_request(broker, connection, version, request, sent);
        true
    }

    fn send_request(
        &mut self,
        broker: i32,
        connection: &Arc<RequestConnection>,
        version: i16,
        request: ProduceRequest,
        sent: Vec<SentBatch>,
    ) {
        if let Some(state) = self.brokers.get_mut(&broker) {
            state.in_flight += 1;
        }
        let (events, timeout) = (self.events.clone(), self.shared.config.request_timeout);
        let report = move |response| {
            let _ = events.send(SenderEvent::Response { broker, version, sent, response });
        };
        if self.shared.config.acks == Acks::None {
            match connection.enqueue_without_response(&request, version) {
                Ok(written) => {
                    drop(klog_os::spawn(async move { report(written.await.map(|()| None)) }))
                }
                Err(cause) => report(Err(cause)),
            }
            return;
        }
        match connection.enqueue(&request, version) {
            Ok(response) => drop(klog_os::spawn(async move {
                report(response.wait(timeout).await.map(Some));
            })),
            Err(cause) => report(Err(cause)),
        }
    }

    pub(super) fn on_response(
        &mut self,
        version: i16,
        sent: Vec<SentBatch>,
        response: Result<Option<ProduceResponse>, ConnectionError>,
    ) {
        let shared = self.shared.clone();
        if response.is_err() {
            shared.client.refresh_metadata();
        }
        for one in &sent {
            let Some(sender) = self.senders.get_mut(&one.sender_index) else { continue };
            match &response {
                Ok(None) => {
                    if let Some(batch) = sender.window.written(one.batch) {
                        shared.complete_batch(batch, Ok(BatchMetadata::WITHOUT_OFFSET));
                    }
                }
                Ok(Some(response)) => match produce_request::find(response, one, version) {
                    Some(partition) => sender.on_partition(one.batch, partition, &shared),
                    None => sender.window.lost(one.batch),
                },
                Err(cause) => {
                    sender.delay(&shared.client, Arc::new(cause.clone().into()));
                    sender.window.lost(one.batch);
                    sender.limit_retries(&shared);
                }
            }
        }
    }

    /// Fails batches that are older than `delivery.timeout.ms`.
    pub(super) fn expire(&mut self, now: Instant) {
        let shared = self.shared.clone();
        let Some(before) = now.checked_sub(shared.config.delivery_timeout) else { return };
        for_active(&mut self.senders, &self.active, |sender| {
            while sender.queue.oldest().is_some_and(|at| at <= before) {
                sender.take(now, &shared, u64::MAX);
            }
            for (batch, sent) in sender.window.expire(|batch| batch.opened_at <= before) {
                let cause = sender.timed_out(&shared, sent);
                shared.complete_batch(batch, Err(cause));
            }
        });
    }

    /// Handles a failed InitProducerId: batches wait after a retriable error, and fail otherwise.
    pub(super) fn on_identity_error(&mut self, cause: ClientError) {
        let shared = self.shared.clone();
        for_active(&mut self.senders, &self.active, |sender| {
            if cause.retriable() {
                sender.last_error = Some(Arc::new(cause.clone()));
            } else if sender.window.needs_identity() {
                for (batch, _) in sender.window.expire(|_| true) {
                    shared.complete_batch(batch, Err(cause.clone().into()));
                }
            }
        });
    }

    /// Drops batches of an aborted transaction or a failed transactional producer.
    pub(super) fn drop_aborted(&mut self) {
        let shared = self.shared.clone();
        let Some(drop_policy) =
            shared.transaction.as_ref().map(|transaction| transaction.drop_policy())
        else {
            return;
        };
        if drop_policy == DropPolicy::None {
            return;
        }
        for_active(&mut self.senders, &self.active, |sender| {
            while !sender.queue.is_empty() {
                sender.take(Instant::now(), &shared, u64::MAX);
            }
            let (topic, partition) = (sender.queue.topic.clone(), sender.queue.partition);
            let mut dropped = sender.window.drop_unsent();
            if drop_policy == DropPolicy::All {
                dropped.extend(sender.window.expire(|_| true).into_iter().map(|(batch, _)| batch));
            }
            for batch in dropped {
                let cause = ProduceError::Aborted { topic: topic.clone(), partition };
                shared.complete_batch(batch, Err(cause));
            }
        });
    }

    /// Fails all batches when the producer is dropped.
    pub(super) fn fail_all(&mut self) {
        let shared = self.shared.clone();
        shared.memory.close();
        for queue in std::mem::take(&mut *shared.inbox.lock()) {
            self.active.insert(queue.sender_index);
            self.senders
                .entry(queue.sender_index)
                .or_insert_with(|| PartitionSender::new(queue, &shared.config));
        }
        for sender in self.senders.values_mut() {
            while !sender.queue.is_empty() {
                sender.take(Instant::now(), &shared, u64::MAX);
            }
            for (batch, _) in sender.window.expire(|_| true) {
                shared.complete_batch(batch, Err(ProduceError::Closed));
            }
        }
    }
}

/// Requests a producer id (KIP-98).
pub(super) async fn new_identity(client: &Client) -> Result<ProducerIdAndEpoch, ClientError> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        ..InitProducerIdRequest::default()
    };
    let response = client.call_any_broker(&request).await?;
    ClientError::check(response.error_code, None, || "InitProducerId".into())?;
    Ok(ProducerIdAndEpoch { id: response.producer_id, epoch: response.producer_epoch })
}
