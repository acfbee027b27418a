//! The client that producers, consumers and admins share: its connections and the cluster's
//! metadata.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use tokio::sync::{Notify, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::cluster::{Cluster, Topic};
use super::config::{ClientConfig, parse_bootstrap_servers};
use super::endpoint::Endpoint;
use super::error::{ClientError, ConnectionError, Error};
use super::metadata;
use super::random::{backoff, random_u32};
use klog_base::{ErrorCode, HashMap, Order as _, TopicName, TopicPartition};
use klog_net::RequestConnection;
use klog_os::sync::Mutex;
use klog_wire::Request;

/// The time in which all brokers learn of a topic that another broker created.
const METADATA_LAG: Duration = Duration::from_secs(3);

/// The use of a connection. Each purpose has a connection of its own, so that a request that
/// waits at the broker delays no other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Purpose {
    /// Metadata and admin requests.
    General,
    Produce,
    /// Fetch requests of one consumer. A fetch waits at the broker for new records.
    Fetch(u32),
    /// JoinGroup, SyncGroup and Heartbeat of one group member. A join can wait for minutes.
    Member(u32),
}

/// A client of one cluster. Clones are cheap and share connections and metadata; dropping the last
/// clone closes the connections.
#[derive(Clone, Debug)]
pub struct Client {
    shared: Arc<ClientShared>,
    _alive: Arc<CloseOnDrop>,
}

/// Stops the metadata refresh once the last `Client` is dropped.
#[derive(Debug)]
struct CloseOnDrop(CancellationToken);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

#[derive(Debug)]
pub(super) struct ClientShared {
    pub(super) config: ClientConfig,
    endpoints: Mutex<HashMap<(i32, Purpose), Arc<Endpoint>>>,
    /// Numbers the consumers and group members, for [`Purpose`].
    purpose_count: AtomicU32,
    seeds: Vec<Arc<Endpoint>>,
    pub(super) cluster: watch::Sender<Arc<Cluster>>,
    /// Topics to include in metadata requests, and whether to create the topic if it is missing.
    pub(super) tracked_topics: Mutex<BTreeMap<TopicName, bool>>,
    pub(super) refresh_requested: Notify,
    /// The error of the last metadata refresh; `None` after a success.
    pub(super) refresh_error: Mutex<Option<ClientError>>,
    closed: CancellationToken,
}

impl Client {
    /// Connects to the first bootstrap address that answers, and fetches the cluster's metadata.
    /// Unreachable addresses are retried within `api_timeout`.
    ///
    /// # Errors
    /// `Unreachable`, with the error of the last address. Without retries if all addresses speak
    /// another protocol or refuse the login.
    pub async fn connect(config: ClientConfig) -> Result<Client, ClientError> {
        let closed = CancellationToken::new();
        let seeds = config.bootstrap.iter().map(|a| Arc::new(Endpoint::new(a.clone()))).collect();
        let shared = Arc::new(ClientShared {
            config,
            endpoints: Mutex::default(),
            purpose_count: AtomicU32::new(0),
            seeds,
            cluster: watch::Sender::new(Arc::default()),
            tracked_topics: Mutex::default(),
            refresh_requested: Notify::new(),
            refresh_error: Mutex::default(),
            closed: closed.clone(),
        });
        let give_up_at = Instant::now() + shared.config.api_timeout;
        let mut failures = 0;
        while let Err(cause) = metadata::refresh_once(&shared).await {
            let (base, max) = (shared.config.retry_backoff, shared.config.retry_backoff_max);
            let pause = backoff(base, max, failures);
            failures += 1;
            if !cause.retriable()
                || cause.is_foreign(failures)
                || Instant::now() + pause >= give_up_at
            {
                return Err(cause);
            }
            tokio::time::sleep(pause).await;
        }
        klog_os::spawn(metadata::run(shared.clone(), closed.clone()));
        Ok(Client { shared, _alive: Arc::new(CloseOnDrop(closed)) })
    }

    /// Connects to a cluster with default settings. `servers` is one address or several, as in
    /// `bootstrap.servers`: `"127.0.0.1:9092"`.
    ///
    /// # Errors
    /// `Properties` if `servers` is not valid, else as [`Client::connect`].
    pub async fn connect_to(servers: &str) -> Result<Client, Error> {
        let bootstrap = parse_bootstrap_servers(servers)?;
        let defaults = ClientConfig::default();
        Ok(Client::connect(ClientConfig { bootstrap, allow_auto_create: true, ..defaults }).await?)
    }

    pub fn config(&self) -> &ClientConfig {
        &self.shared.config
    }

    /// The cluster's id, if the brokers have sent one.
    pub fn cluster_id(&self) -> Option<String> {
        self.cluster().cluster_id.clone()
    }

    /// Closes all connections. Pending requests fail with `Closed`.
    pub fn close(&self) {
        self.shared.closed.cancel();
        for endpoint in self.shared.endpoints.lock().values().chain(&self.shared.seeds) {
            endpoint.close();
        }
    }

    /// The current metadata.
    pub(super) fn cluster(&self) -> Arc<Cluster> {
        self.shared.cluster.borrow().clone()
    }

    /// Receives every metadata update.
    pub(super) fn watch_metadata(&self) -> watch::Receiver<Arc<Cluster>> {
        self.shared.cluster.subscribe()
    }

    /// Requests a metadata refresh in the background.
    pub(super) fn refresh_metadata(&self) {
        self.shared.refresh_requested.notify_one();
    }

    /// Includes these topics in metadata from now on.
    pub(super) fn track<'a>(&self, topics: impl IntoIterator<Item = &'a TopicName>) {
        self.track_topics(topics, false);
    }

    /// Like [`Self::track`], for topics to write or read: missing ones are created if
    /// `allow_auto_create` is set.
    pub(super) fn track_or_create<'a>(&self, topics: impl IntoIterator<Item = &'a TopicName>) {
        self.track_topics(topics, self.config().allow_auto_create);
    }

    fn track_topics<'a>(&self, topics: impl IntoIterator<Item = &'a TopicName>, create: bool) {
        let mut is_news = false;
        let cluster = self.cluster();
        let mut tracked_topics = self.shared.tracked_topics.lock();
        for topic in topics {
            let known = tracked_topics.get(topic).copied();
            let create = create && cluster.topic(topic).is_none_or(|topic| !topic.error.is_none());
            if known.is_none() || (create && known == Some(false)) {
                tracked_topics.insert(topic.clone(), create);
                is_news = true;
            }
        }
        drop(tracked_topics);
        if is_news {
            self.refresh_metadata();
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.shared.closed.is_cancelled()
    }

    /// Waits up to `within` for a topic's metadata. Creates the topic if it is missing and
    /// `create` or `allow_auto_create` is set.
    ///
    /// # Errors
    /// `UnknownTopic` or `Refused` if the topic is still unavailable after `within`; `Unreachable`
    /// if no broker answered.
    pub(super) async fn topic_or_create(
        &self,
        name: &TopicName,
        create: bool,
        within: Duration,
    ) -> Result<Arc<Topic>, ClientError> {
        let create = create || self.config().allow_auto_create;
        self.track_topics([name], create);
        let give_up_at = Instant::now() + within;
        // Without automatic creation only brokers with old metadata are a reason to wait.
        let unknown_until = match create {
            true => give_up_at,
            false => give_up_at.min(Instant::now() + METADATA_LAG),
        };
        self.wait_for_topic(name, unknown_until, give_up_at).await
    }

    /// Metadata of several topics, fetched together. Never creates a topic.
    ///
    /// # Errors
    /// As [`Self::topic_or_create`], per topic.
    pub(super) async fn topics<'a>(
        &self,
        names: impl Iterator<Item = &'a TopicName> + Clone,
        within: Duration,
    ) -> BTreeMap<&'a TopicName, Result<Arc<Topic>, ClientError>> {
        self.track(names.clone());
        let give_up_at = Instant::now() + within;
        let unknown_until = give_up_at.min(Instant::now() + METADATA_LAG);
        let mut out = BTreeMap::new();
        for name in names {
            if !out.contains_key(name) {
                out.insert(name, self.wait_for_topic(name, unknown_until, give_up_at).await);
            }
        }
        out
    }

    /// Waits briefly for metadata with these partitions: a coordinator may assign a new partition
    /// before the client has heard of it.
    pub(super) async fn await_added_partitions(&self, partitions: &BTreeSet<TopicPartition>) {
        let (mut updates, give_up_at) = (self.watch_metadata(), Instant::now() + METADATA_LAG);
        let lacks = |cluster: &Cluster, key: &TopicPartition| {
            let topic = cluster.topic(&key.topic).filter(|topic| topic.error.is_none());
            topic.is_some_and(|topic| key.partition.get() >= topic.partitions.len() as i32)
        };
        while partitions.iter().any(|wanted| lacks(&self.cluster(), wanted)) {
            self.refresh_metadata();
            if !matches!(tokio::time::timeout_at(give_up_at, updates.changed()).await, Ok(Ok(()))) {
                return;
            }
        }
    }

    async fn wait_for_topic(
        &self,
        name: &TopicName,
        unknown_until: Instant,
        give_up_at: Instant,
    ) -> Result<Arc<Topic>, ClientError> {
        let mut updates = self.watch_metadata();
        let mut last = None;
        loop {
            let seen = updates.borrow_and_update().topic(name).cloned();
            match seen {
                Some(topic) if topic.error.is_none() => return Ok(topic),
                Some(topic) => {
                    last = Some(topic_error(name, topic.error));
                    let unknown = topic.error == ErrorCode::UnknownTopicOrPartition;
                    if !topic.error.is_retriable() || (unknown && Instant::now() > unknown_until) {
                        break;
                    }
                    self.refresh_metadata();
                }
                None => self.refresh_metadata(),
            }
            if self.is_closed() {
                return Err(ClientError::Closed);
            }
            if tokio::time::timeout_at(give_up_at, updates.changed()).await.is_err() {
                break;
            }
        }
        let failed = self.shared.refresh_error.lock().clone();
        Err(failed.or(last).unwrap_or_else(|| ClientError::UnknownTopic { topic: name.clone() }))
    }

    /// An open connection to a broker.
    ///
    /// # Errors
    /// Why the connection failed. The next call waits for the backoff.
    pub(super) async fn broker(
        &self,
        id: i32,
        purpose: Purpose,
    ) -> Result<Arc<RequestConnection>, ConnectionError> {
        self.shared.broker(id, purpose).await
    }

    /// An open connection to any broker: an existing one if possible.
    ///
    /// # Errors
    /// `Unreachable`.
    pub(super) async fn any_broker(&self) -> Result<Arc<RequestConnection>, ClientError> {
        self.shared.any_broker().await
    }

    /// An open connection to the controller, or to any broker: with KRaft, brokers forward requests
    /// to the controller.
    ///
    /// # Errors
    /// `Unreachable`.
    pub(super) async fn controller(&self) -> Result<Arc<RequestConnection>, ClientError> {
        let known = self.cluster().controller;
        if let Some(id) = known
            && let Ok(connection) = self.broker(id, Purpose::General).await
        {
            return Ok(connection);
        }
        self.any_broker().await
    }

    pub(super) fn new_member_purpose(&self) -> Purpose {
        Purpose::Member(self.shared.purpose_count.fetch_add(1, Ordering::Relaxed))
    }

    pub(super) fn new_fetch_purpose(&self) -> Purpose {
        Purpose::Fetch(self.shared.purpose_count.fetch_add(1, Ordering::Relaxed))
    }

    /// Closes the connections of a consumer or member that has ended.
    pub(super) fn close_connections(&self, purpose: Purpose) {
        self.shared.endpoints.lock().retain(|(_, of), endpoint| {
            if *of == purpose {
                endpoint.close();
            }
            *of != purpose
        });
    }

    /// Sends a request to one broker, once.
    pub(super) async fn call_broker<R: Request>(
        &self,
        broker: i32,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        let connection = self.broker(broker, Purpose::General).await?;
        Ok(connection.call(request, self.config().request_timeout).await?)
    }

    /// Sends a request to any broker. Retriable errors are retried within `api_timeout`.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub(super) async fn call_any_broker<R: Request>(
        &self,
        request: &R,
    ) -> Result<R::Response, ClientError> {
        let timeout = self.config().request_timeout;
        let call = |connection: Arc<RequestConnection>| async move {
            Ok(connection.call(request, timeout).await?)
        };
        self.with_any_broker(call).await
    }

    /// Calls `attempt` with a connection to any broker. Retriable errors are retried within
    /// `api_timeout`, mostly with another broker.
    ///
    /// # Errors
    /// The error of the last attempt.
    pub(super) async fn with_any_broker<T, F>(
        &self,
        attempt: impl Fn(Arc<RequestConnection>) -> F,
    ) -> Result<T, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let give_up_at = Instant::now() + self.config().api_timeout;
        let mut failures = 0;
        loop {
            let tried = match self.any_broker().await {
                Ok(connection) => attempt(connection).await,
                Err(cause) => Err(cause),
            };
            let cause = match tried {
                Ok(response) => return Ok(response),
                Err(cause) => cause,
            };
            if !self.pause_before_retry(&cause, &mut failures, give_up_at).await {
                return Err(cause);
            }
        }
    }

    /// Sends a request that only the controller can handle. Retries within `api_timeout` after
    /// retriable errors, and while `refuses` finds that the broker is not the controller; each
    /// attempt goes to the controller that the newest metadata names.
    ///
    /// # Errors
    /// The error of the last attempt. If no controller accepts the request, the last response is
    /// returned.
    pub(super) async fn call_controller<R: Request>(
        &self,
        request: &R,
        refuses: impl Fn(&R::Response) -> bool,
    ) -> Result<R::Response, ClientError> {
        let give_up_at = Instant::now() + self.config().api_timeout;
        let mut failures = 0;
        loop {
            let tried = match self.controller().await {
                Ok(connection) => {
                    let response = connection.call(request, self.config().request_timeout).await;
                    response.map_err(ClientError::from)
                }
                Err(cause) => Err(cause),
            };
            let cause = match &tried {
                Ok(response) if !refuses(response) => return tried,
                Ok(_) => ClientError::Refused {
                    what: R::API.name.to_owned(),
                    code: ErrorCode::NotController,
                    message: None,
                },
                Err(cause) => cause.clone(),
            };
            if !self.pause_before_retry(&cause, &mut failures, give_up_at).await {
                return tried;
            }
            if let Err(cause) = metadata::refresh_once(&self.shared).await {
                tracing::debug!(%cause, "cannot find the controller");
            }
        }
    }

    /// The address at which the client reaches a broker of the newest metadata.
    pub(super) fn address_of(&self, id: i32) -> Option<String> {
        self.shared.address_of(id)
    }

    /// Waits for the backoff. Returns false if the error is permanent or the time is up.
    pub(super) async fn pause_before_retry(
        &self,
        cause: &ClientError,
        failures: &mut u32,
        give_up_at: Instant,
    ) -> bool {
        let (base, max) = (self.config().retry_backoff, self.config().retry_backoff_max);
        let pause = backoff(base, max, *failures);
        *failures += 1;
        if !cause.retriable() || self.is_closed() || Instant::now() + pause >= give_up_at {
            return false;
        }
        tokio::time::sleep(pause).await;
        true
    }
}

/// Converts a topic's error code in a metadata response.
pub(super) fn topic_error(topic: &TopicName, code: ErrorCode) -> ClientError {
    match code {
        ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId => {
            ClientError::UnknownTopic { topic: topic.clone() }
        }
        code => {
            let what = format!("topic {topic}");
            ClientError::Refused { what, code, message: None }
        }
    }
}

impl ClientShared {
    fn address_of(&self, id: i32) -> Option<String> {
        let address = self.cluster.borrow().brokers.get(&id)?.address();
        Some(self.config.broker_address.clone().unwrap_or(address))
    }

    async fn broker(
        &self,
        id: i32,
        purpose: Purpose,
    ) -> Result<Arc<RequestConnection>, ConnectionError> {
        let address = self.address_of(id).ok_or_else(|| ConnectionError::Resolve {
            address: format!("broker {id}"),
            cause: None,
        })?;
        let endpoint = {
            let mut endpoints = self.endpoints.lock();
            let new = |address: &String| match purpose {
                Purpose::Produce | Purpose::Fetch(_) => {
                    Arc::new(Endpoint::for_records(address.clone()))
                }
                Purpose::General | Purpose::Member(_) => Arc::new(Endpoint::new(address.clone())),
            };
            let endpoint = endpoints.entry((id, purpose)).or_insert_with(|| new(&address));
            if endpoint.address() != address {
                endpoint.close(); // the broker's address changed
                *endpoint = new(&address);
            }
            endpoint.clone()
        };
        self.open(&endpoint).await
    }

    async fn open(&self, endpoint: &Endpoint) -> Result<Arc<RequestConnection>, ConnectionError> {
        tokio::select! {
            biased;
            opened = endpoint.connection(&self.config, &self.cluster) => opened,
            () = self.closed.cancelled() => {
                Err(ConnectionError::Closed { address: endpoint.address().to_owned() })
            }
        }
    }

    /// Tries known brokers first, starting with a random one, then the bootstrap addresses: they
    /// may lead to a completely new set of brokers (KIP-899).
    pub(super) async fn any_broker(&self) -> Result<Arc<RequestConnection>, ClientError> {
        let mut ids: Vec<i32> = self.cluster.borrow().brokers.keys().copied().collect();
        ids.order();
        if !ids.is_empty() {
            let first = random_u32() as usize % ids.len();
            ids.rotate_left(first);
        }
        let (mut last, mut tried) = (None, Vec::new());
        for id in ids {
            match self.broker(id, Purpose::General).await {
                Ok(connection) => return Ok(connection),
                Err(cause) => last = Some(cause),
            }
        }
        for seed in &self.seeds {
            tried.push(seed.address().to_owned());
            match self.open(seed).await {
                Ok(connection) => return Ok(connection),
                // Prefer to report a transient error.
                Err(ConnectionError::Foreign { .. }) if last.is_some() => {}
                Err(cause) => last = Some(cause),
            }
        }
        Err(ClientError::Unreachable { addresses: tried.join(", "), cause: last })
    }
}
