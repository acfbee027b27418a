//! The background task that sends a producer's batches. Each leader gets up to five requests at a
//! time; a request has at most one batch per partition.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::super::error::{ClientError, ConnectionError};
use super::super::handle::Purpose;
use super::super::runtime::sleep_until;
use super::ProducerShared;
use super::partition_sender::PartitionSender;
use super::produce_request::SentBatch;
use super::window::ProducerIdAndEpoch;
use klog_base::HashMap;
use klog_net::RequestConnection;
use klog_wire::produce::ProduceResponse;

/// How often batches are checked for `delivery.timeout.ms`.
const EXPIRY_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct Sender {
    pub(super) shared: Arc<ProducerShared>,
    pub(super) senders: HashMap<usize, PartitionSender>,
    /// Partitions with batches to send or in flight.
    pub(super) active: BTreeSet<usize>,
    pub(super) brokers: HashMap<i32, BrokerState>,
    pub(super) identity: Option<ProducerIdAndEpoch>,
    identity_requested: bool,
    identity_failures: u32,
    next_expiry: Instant,
    pub(super) events: mpsc::UnboundedSender<SenderEvent>,
    incoming: mpsc::UnboundedReceiver<SenderEvent>,
}

#[derive(Default)]
pub(super) struct BrokerState {
    pub(super) connection: Option<Arc<RequestConnection>>,
    connecting: bool,
    pub(super) in_flight: usize,
}

/// Results of asynchronous operations.
pub(super) enum SenderEvent {
    Connected(i32, Result<Arc<RequestConnection>, ConnectionError>),
    /// The response to a Produce request; `None` with acks=0, when the request is written.
    Response {
        broker: i32,
        version: i16,
        sent: Vec<SentBatch>,
        response: Result<Option<ProduceResponse>, ConnectionError>,
    },
    /// The result of InitProducerId.
    Identified(Result<ProducerIdAndEpoch, ClientError>),
}

impl Sender {
    pub(super) fn new(shared: Arc<ProducerShared>) -> Sender {
        let (events, incoming) = mpsc::unbounded_channel();
        Sender {
            shared,
            senders: HashMap::default(),
            active: BTreeSet::new(),
            brokers: HashMap::default(),
            identity: None,
            identity_requested: false,
            identity_failures: 0,
            next_expiry: Instant::now() + EXPIRY_INTERVAL,
            events,
            incoming,
        }
    }

    pub(super) async fn run(mut self, stop: CancellationToken) {
        let mut updates = self.shared.client.watch_metadata();
        let mut stopped = pin!(stop.cancelled());
        loop {
            let wake_at = self.run_once();
            tokio::select! {
                biased;
                () = &mut stopped => break,
                Some(event) = self.incoming.recv() => {
                    self.on_event(event);
                    while let Ok(event) = self.incoming.try_recv() {
                        self.on_event(event);
                    }
                }
                Ok(()) = updates.changed() => {
                    let cluster = updates.borrow_and_update().clone();
                    for_active(&mut self.senders, &self.active, |it| it.on_metadata(&cluster));
                    self.shared.add_partitions_to_topics();
                    self.close_outdated_connections();
                }
                () = self.shared.wakeup.notified() => {}
                () = sleep_until(wake_at) => {}
            }
        }
        self.fail_all();
    }

    /// Does everything that is due; returns when more will be.
    fn run_once(&mut self) -> Option<Instant> {
        let now = Instant::now();
        for queue in std::mem::take(&mut *self.shared.inbox.lock()) {
            queue.listed.store(false, Ordering::Release);
            self.active.insert(queue.sender_index);
            let config = &self.shared.config;
            self.senders
                .entry(queue.sender_index)
                .or_insert_with(|| PartitionSender::new(queue, config));
        }
        self.drop_aborted();
        if now >= self.next_expiry {
            self.expire(now);
            self.next_expiry = now + EXPIRY_INTERVAL;
        }
        self.dispatch(now);
        if self.identify() {
            self.dispatch(now);
        }
        let senders = &self.senders;
        self.active.retain(|sender| senders.get(sender).is_some_and(|sender| !sender.is_idle()));
        self.wake_at(now)
    }

    /// Sends ready batches to the leaders of their partitions.
    fn dispatch(&mut self, now: Instant) {
        let cluster = self.shared.client.cluster();
        let mut by_leader: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
        let (mut leaderless, flush_up_to) = (BTreeSet::new(), self.shared.flush_up_to());
        for index in &self.active {
            let Some(sender) = self.senders.get_mut(index) else { continue };
            if !sender.has_ready(now, &self.shared, flush_up_to) {
                continue;
            }
            match cluster.leader(&sender.queue.topic, sender.queue.partition) {
                Some((leader, _)) => by_leader.entry(leader).or_default().push(*index),
                None => drop(leaderless.insert(sender.queue.topic.clone())),
            }
        }
        if !leaderless.is_empty() {
            // A deleted topic may be created again.
            self.shared.client.track_or_create(&leaderless);
            self.shared.client.refresh_metadata();
        }
        for (leader, senders) in by_leader {
            self.connect(leader);
            let Some(connection) = self.usable(leader) else { continue };
            while self
                .brokers
                .get(&leader)
                .is_some_and(|p| p.in_flight < self.shared.config.max_in_flight)
            {
                if !self.send_one(leader, &connection, &senders, &cluster, now) {
                    break;
                }
            }
        }
    }

    /// Another broker may answer at the address that a broker had.
    fn close_outdated_connections(&self) {
        for (id, state) in &self.brokers {
            if let Some(connection) = &state.connection
                && self.shared.client.address_of(*id).is_some_and(|it| it != connection.address())
            {
                connection.close();
            }
        }
    }

    fn usable(&self, broker: i32) -> Option<Arc<RequestConnection>> {
        self.brokers.get(&broker)?.connection.as_ref().filter(|c| c.is_open()).cloned()
    }

    /// Opens a connection in the background, unless one exists or is being opened.
    fn connect(&mut self, broker: i32) {
        let state = self.brokers.entry(broker).or_default();
        if state.connecting || state.connection.as_ref().is_some_and(|c| c.is_open()) {
            return;
        }
        state.connecting = true;
        state.connection = None;
        let (client, events) = (self.shared.client.clone(), self.events.clone());
        klog_os::spawn(async move {
            let connected = client.broker(broker, Purpose::Produce).await;
            let _ = events.send(SenderEvent::Connected(broker, connected));
        });
    }

    fn on_event(&mut self, event: SenderEvent) {
        match event {
            SenderEvent::Connected(broker, connected) => {
                let state = self.brokers.entry(broker).or_default();
                state.connecting = false;
                match connected {
                    Ok(connection) => state.connection = Some(connection),
                    Err(cause) => {
                        self.shared.client.refresh_metadata(); // the leader may have moved
                        self.note_connection_error(broker, &Arc::new(cause.into()));
                    }
                }
            }
            SenderEvent::Response { broker, version, sent, response } => {
                if let Some(state) = self.brokers.get_mut(&broker) {
                    state.in_flight = state.in_flight.saturating_sub(1);
                }
                self.on_response(version, sent, response);
            }
            SenderEvent::Identified(Ok(identity)) => {
                (self.identity_requested, self.identity_failures) = (false, 0);
                self.identity = Some(identity);
            }
            SenderEvent::Identified(Err(cause)) => {
                self.identity_requested = false;
                self.identity_failures += 1;
                self.on_identity_error(cause);
            }
        }
    }

    /// Stores the error for the batches that wait for this broker, in case they time out.
    fn note_connection_error(&mut self, broker: i32, cause: &Arc<ClientError>) {
        let cluster = self.shared.client.cluster();
        for_active(&mut self.senders, &self.active, |sender| {
            let leader = cluster.leader(&sender.queue.topic, sender.queue.partition);
            if leader.is_none_or(|(leader, _)| leader == broker) {
                sender.last_error = Some(cause.clone());
            }
        });
    }

    /// Assigns the producer id to partitions that need one, and requests an id if necessary.
    /// Returns true if a partition got one.
    fn identify(&mut self) -> bool {
        if !self.shared.config.idempotent || self.shared.transaction.is_some() {
            return false;
        }
        let (mut needed, mut given) = (false, false);
        for_active(&mut self.senders, &self.active, |sender| {
            if !sender.window.needs_identity() {
                return;
            }
            match self.identity.filter(|identity| sender.used_id != Some(identity.id)) {
                Some(identity) => {
                    sender.used_id = Some(identity.id);
                    sender.window.set_identity(identity);
                    given = true;
                }
                None => needed = true,
            }
        });
        if needed && !self.identity_requested {
            self.identity_requested = true;
            let (client, events) = (self.shared.client.clone(), self.events.clone());
            klog_os::spawn(async move {
                let _ = events.send(SenderEvent::Identified(
                    super::partition_sender::new_identity(&client).await,
                ));
            });
        }
        given
    }

    /// The next retry, linger or delivery timeout.
    fn wake_at(&self, now: Instant) -> Option<Instant> {
        let config = &self.shared.config;
        let senders = self.active.iter().filter_map(|i| self.senders.get(i));
        let due = senders.filter_map(|sender| sender.due_at(config)).filter(|at| *at > now).min();
        let expiry = (!self.active.is_empty()).then_some(self.next_expiry);
        due.into_iter().chain(expiry).min()
    }
}

/// Does something with each partition that has batches to send or in flight.
pub(super) fn for_active(
    senders: &mut HashMap<usize, PartitionSender>,
    active: &BTreeSet<usize>,
    mut act: impl FnMut(&mut PartitionSender),
) {
    for index in active {
        if let Some(sender) = senders.get_mut(index) {
            act(sender);
        }
    }
}
