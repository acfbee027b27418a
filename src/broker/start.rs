//! Starts the broker.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::{Semaphore, mpsc};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::authentication::{TokenLogins, sasl_listeners};
use super::authorization::Authorizer;
use super::cluster::{self, Cluster, Registered, last_broker_epoch, observe};
use super::controller::{Controller, QuorumPlace, register_own};
use super::coordinator_context::CoordinatorContext;
use super::dir_moves::{self, MoveLimits};
use super::fetch_sessions::FetchSessions;
use super::groups::GroupCoordinator;
use super::heavy_pool::HeavyPool;
use super::log_dirs::{self, OpenedDirs};
use super::loggers::Loggers;
use super::metrics::Metrics;
use super::node::Node;
use super::node_links::NodeLinks;
use super::partitions::{HighWatermarks, Partitions, Replication};
use super::producer_ids::ProducerIds;
use super::quotas::{self, Admission, ClientQuotas, ConnectionRates};
use super::request_stats::RequestStats;
use super::start_error::StartError;
use super::txns::{MarkerWriter, TransactionCoordinator};
use super::waiting::Waiting;
use super::{background, connection, dynamic_config, endpoints, listener_tls, takeover};
use crate::base::{TopicId, with_causes};
use crate::config::{BrokerConfig, Listener as Address};
use crate::log::LogDir;
use crate::meta::METADATA_VERSION_FEATURE;
use crate::net::{
    BindError, Connection, ConnectionLimits, DescriptorLimits, Listener, LogRateLimiter,
    MemoryPool, raise_descriptor_limit, split_descriptors,
};
use crate::os::Os;
use crate::quorum::{ControllerStore, MetadataStore};

/// The broker epoch before the registration.
const UNREGISTERED: i64 = -1;

const NO_LEADER: &str =
    "waiting for the active controller, which needs a majority of the quorum, to accept this node";
const NO_LEADER_TO_COPY: &str =
    "waiting for an active controller; this node does not vote before it has copied the metadata";

/// A running broker.
#[derive(Debug)]
pub struct Broker {
    pub(super) node: Arc<Node>,
    /// The metadata store of a controller.
    pub(super) store: Option<Arc<ControllerStore>>,
    pub(super) addresses: Vec<SocketAddr>,
    pub(super) metrics: Option<Metrics>,
    pub(super) accepting: CancellationToken,
    pub(super) connections: TaskTracker,
}

impl Broker {
    /// Starts a broker. It serves connections once this returns. Clients may change the levels of
    /// `loggers`.
    ///
    /// # Errors
    /// See [`StartError`]. Only the lock file is left behind then.
    pub async fn start(
        mut config: BrokerConfig,
        os: Os,
        loggers: Loggers,
    ) -> Result<Broker, StartError> {
        let sasl = sasl_listeners(&config).map_err(StartError::Sasl)?;
        let links = NodeLinks::new(&config).map_err(|error| StartError::Sasl(vec![error]))?;
        fit_descriptor_limit(&mut config);
        takeover::adopt_id(&mut config, &os);
        let connection_limits =
            ConnectionLimits::new(config.max_connections, config.max_connections_per_ip);
        let secured_listeners = {
            let (config, now) = (config.clone(), os.clock.now());
            wait_for(tokio::task::spawn_blocking(move || listener_tls::load(&config, now))).await?
        };
        let bind = |addresses: &[Address]| -> Result<Vec<Vec<Listener>>, BindError> {
            let tls = |at: &Address| {
                let secured = secured_listeners.iter().find(|secured| secured.name == at.name);
                secured.map(|secured| &secured.tls)
            };
            let bind = |at| Listener::bind(at, tls(at), config.backlog, &connection_limits);
            addresses.iter().map(bind).collect()
        };
        let listeners = bind(&config.listeners)?;
        let controller_listeners = bind(&config.controller_sockets)?;
        let first = |sockets: &Vec<Listener>| sockets.first()?.local_addr().ok();
        let controller_address = controller_listeners.first().and_then(first);
        let is_broker = config.roles.contains(&"broker");
        let own = if is_broker { &listeners } else { &controller_listeners };
        let addresses: Vec<SocketAddr> = own.iter().filter_map(first).collect();
        let shared = |sockets: Vec<Vec<Listener>>| -> Vec<Arc<Listener>> {
            sockets.into_iter().flatten().map(Arc::new).collect()
        };
        let (listeners, controller_listeners) = (shared(listeners), shared(controller_listeners));
        let waiting = Arc::new(Waiting::new());
        let metrics = Metrics::start(&config, &os, &secured_listeners, &waiting).await?;
        let (observer, place, joined) = match &config.cluster {
            Some(cluster) => {
                let controllers = (&*cluster.controllers, &links.controllers);
                let observed = observe(&config, &os, cluster, &links);
                let observer =
                    waiting.for_controllers((NO_LEADER, None), controllers, observed).await?;
                let joined = observer.cluster_id().to_owned();
                (Some(observer), None, Some(joined))
            }
            None => {
                let mut place = QuorumPlace::find(&config, controller_address, &links).await;
                let listeners = (&*controller_listeners, &sasl);
                let joined = place.arrive(&config, &os, listeners, &waiting).await?;
                (None, Some(place), joined)
            }
        };
        let old = match &place {
            Some(place) if !place.has_others() => {
                takeover::require_stopped(takeover::find(&config, &os).await?)?
            }
            _ => None,
        };
        let opened = tokio::task::spawn_blocking({
            let (config, os, place) = (config.clone(), os.clone(), place.clone());
            move || log_dirs::open(&config, &os, joined.as_deref(), place.as_ref(), old)
        });
        let opened = wait_for(opened).await?;
        if let Some(observer) = &observer {
            log_dirs::require_known(&opened, &os, config.node_id, &**observer)?;
        }
        let OpenedDirs { dirs, dir_ids, unopened_dirs, cluster_id, store: own_store } = opened;
        let own_store = own_store.map(Arc::new);
        let leads = |store: &ControllerStore| store.active_epoch().is_some();
        if let Some(place) = place.as_ref().filter(|_| own_store.as_deref().is_some_and(leads)) {
            place.require_same_cluster(&config, &cluster_id).await?;
        }
        let stopping = CancellationToken::new();
        let endpoint = place.as_ref().and_then(|place| place.endpoint.clone());
        let controller = own_store.as_ref().zip(endpoint).map(|(store, endpoint)| {
            let (store, cluster_id) = (store.clone(), cluster_id.clone());
            Controller::start(&config, store, cluster_id, endpoint, stopping.clone())
        });
        let is_in_cluster = is_broker && (observer.is_some() || controller.is_some());
        let high_watermarks = is_in_cluster.then(|| HighWatermarks::read(&*os.disk, &dirs));
        let is_whole = unopened_dirs.is_empty()
            && high_watermarks.as_ref().is_none_or(HighWatermarks::has_all_logs);
        let broker = Registered {
            cluster_id: cluster_id.clone(),
            endpoints: endpoints::advertised(&config, &addresses),
            log_dirs: dir_ids.clone(),
            incarnation: TopicId(os.random_id()),
            previous_epoch: if is_whole { last_broker_epoch(&os, &dirs) } else { UNREGISTERED },
            was_killed: dirs.iter().any(|dir| dir.was_killed()),
        };
        // The mark of a clean stop is gone, and this process may be stopped while it waits.
        if is_in_cluster && !broker.was_killed {
            note_registration(&os, &dirs, broker.previous_epoch, false);
        }
        let (store, broker_epoch): (Arc<dyn MetadataStore>, i64) = match (&observer, &own_store) {
            (Some(observer), _) => {
                let controller = observer.controller();
                let epoch = cluster::register(&config, &**observer, controller, &broker).await?;
                (observer.clone(), epoch)
            }
            (None, Some(store)) if is_broker && leads(store) => {
                (store.clone(), register_own(&config, store, &broker).await?)
            }
            // The quorum needs this node's controller first.
            (None, Some(store)) => (store.clone(), UNREGISTERED),
            (None, None) => unreachable!("a node without a cluster has its own store"),
        };
        let link = store.controller().filter(|_| is_broker);
        let (replication, requests) = Replication::new(config.node_id, config.replica_lag_ms);
        let partitions = Partitions::new(
            dirs,
            dir_ids,
            !unopened_dirs.is_empty(),
            config.topic.clone(),
            replication,
            high_watermarks,
        )?;
        let (damaged_segments, damaged) = mpsc::unbounded_channel();
        let context = CoordinatorContext {
            partitions: Arc::new(partitions.repaired_by(damaged_segments)),
            config: Arc::new(config),
            os: os.clone(),
            metadata: store.clone(),
        };
        let (config, partitions) = (context.config.clone(), context.partitions.clone());
        let cluster = match (link, &own_store) {
            (Some(controller), _) => Some(Cluster::start(
                &context,
                links.brokers,
                &controller,
                broker_epoch,
                requests,
                damaged,
                stopping.clone(),
            )),
            (None, Some(store)) => {
                tokio::spawn(dir_moves::record_dirs(store.clone(), config.node_id, requests.dirs));
                None
            }
            (None, None) => None,
        };
        let per_second = config.producer_ids_per_second;
        let producer_ids = ProducerIds::new(config.node_id, store.clone(), per_second);
        let producer_ids = Arc::new(producer_ids);
        let groups = Arc::new(GroupCoordinator::new(context.clone()));
        let markers = MarkerWriter::new(os.clone(), partitions.clone(), groups.clone());
        let markers = Arc::new(markers);
        let peers = cluster.as_ref().map(|cluster| cluster.peers().clone());
        let transactions =
            TransactionCoordinator::new(context, markers.clone(), producer_ids.clone(), peers);
        let client_quotas = ClientQuotas::new(&config);
        let node = Arc::new(Node {
            authorizer: Authorizer::new(&config),
            move_limits: MoveLimits::new(config.log_dirs.len()),
            partitions,
            cluster,
            controller,
            groups,
            transactions: Arc::new(transactions),
            markers,
            producer_ids,
            fetch_sessions: FetchSessions::new(
                config.fetch_sessions,
                config.replica_lag_ms,
                os.clone(),
            ),
            request_memory: MemoryPool::new(usize::try_from(config.queued_request_bytes).ok()),
            heavy_pool: HeavyPool::new(),
            connection_limits,
            connection_rates: ConnectionRates::new(&config, &client_quotas),
            quotas: client_quotas,
            secured_listeners,
            request_stats: RequestStats::new(),
            log_limiter: LogRateLimiter::default(),
            sasl,
            token_logins: Arc::new(TokenLogins::new(config.token_secret.clone())),
            config,
            os,
            cluster_id,
            unopened_dirs,
            store,
            loggers,
            check_permits: Semaphore::new(
                std::thread::available_parallelism().map_or(1, usize::from),
            ),
            stopping,
        });
        let this = Broker {
            node: node.clone(),
            store: own_store,
            addresses,
            metrics,
            accepting: CancellationToken::new(),
            connections: TaskTracker::new(),
        };
        quotas::follow(&node);
        // The broker of this node reaches its own controller here too.
        controller_listeners.into_iter().for_each(|listener| this.accept_from(listener));
        if let Some(place) = place.filter(|_| is_broker && broker_epoch == UNREGISTERED) {
            this.join(&broker, &place, &waiting).await.inspect_err(|_| this.abandon())?;
        }
        let opening = Instant::now();
        dynamic_config::check_protections(&node).inspect_err(|_| this.abandon())?;
        dynamic_config::log_unused_configs(&node.config, &node.image());
        dynamic_config::log_overruled_configs(&node);
        dynamic_config::apply_connection_limits(&node);
        node.apply_metadata().await;
        node.partitions.move_stray_folders();
        resume_moves(&node).await;
        flush_recovered(&node);
        log_recovery(&node, opening.elapsed());
        checkpoint(&node).await;
        if let Some(cluster) = &node.cluster {
            note_registration(&node.os, node.partitions.dirs(), cluster.broker_epoch(), true);
        }
        background::start(&node);
        if let Some(cluster) = &node.cluster {
            cluster.follow_metadata(&node);
            cluster.serve().await;
        }
        // Not before: Metadata lists no fenced broker, and librdkafka never recovers from an empty list.
        listeners.into_iter().for_each(|listener| this.accept_from(listener));
        #[cfg(feature = "zookeeper")]
        super::projection::start(&node, this.store.clone());
        if let Some(metrics) = &this.metrics {
            metrics.serving(&node);
        }
        Ok(this)
    }

    /// Registers this node's broker once the quorum has a leader.
    async fn join(
        &self,
        broker: &Registered,
        place: &QuorumPlace,
        waiting: &Waiting,
    ) -> Result<(), StartError> {
        let (Some(cluster), Some(store)) = (&self.node.cluster, &self.store) else { return Ok(()) };
        let config = &self.node.config;
        let register = async {
            let mut changes = store.changes();
            // Without these records, the controller has not begun its work yet.
            while !store.image().features().contains_key(METADATA_VERSION_FEATURE) {
                if changes.changed().await.is_err() {
                    break;
                }
            }
            cluster::register(config, &**store, cluster.controller(), broker).await
        };
        let quorum = store.describe().await.unwrap_or_default();
        let voters = quorum.nodes.iter().filter(|(id, _)| *id != config.node_id);
        let listeners = voters.filter_map(|(_, listeners)| listeners.first());
        let voters = listeners.map(|(_, host, port)| Address::plaintext(host, *port).address());
        let others: BTreeSet<String> = voters.chain(place.addresses()).collect();
        let others = Vec::from_iter(others);
        let what = if quorum.is_rejoining { NO_LEADER_TO_COPY } else { NO_LEADER };
        let (why, whom) = ((what, Some(&*broker.cluster_id)), (&*others, &place.connection));
        cluster.registered(waiting.for_controllers(why, whom, register).await?);
        Ok(())
    }

    /// Ends the tasks of a node that does not start.
    fn abandon(&self) {
        self.node.stopping.cancel();
        self.accepting.cancel();
    }

    fn accept_from(&self, listener: Arc<Listener>) {
        let (node, stop, connections) =
            (self.node.clone(), self.accepting.clone(), self.connections.clone());
        self.connections.spawn(async move {
            loop {
                let connection = tokio::select! {
                    () = stop.cancelled() => return,
                    connection = listener.accept() => connection,
                };
                let admission = match node.has_controller_at(connection.listener()) {
                    true => Admission::Accepted,
                    false => {
                        let address = connection.peer().ip();
                        node.connection_rates.admit(connection.listener(), address)
                    }
                };
                if let Admission::Refused(pause) = admission {
                    connections.spawn(drop_after(pause, connection, stop.clone()));
                    continue;
                }
                connections.spawn(connection::serve(node.clone(), connection, stop.clone()));
                if let Admission::AcceptedBeforePause(pause) = admission {
                    let _ = tokio::time::timeout(pause, stop.cancelled()).await;
                }
                // Open connections get their turn between the new ones of a flood.
                tokio::task::yield_now().await;
            }
        });
    }

    /// The addresses that accept connections: one for each of `listeners`, in their order. A host
    /// with several addresses listens on all of them.
    pub fn local_addrs(&self) -> &[SocketAddr] {
        &self.addresses
    }

    /// The address that serves metrics, if one is configured.
    pub fn metrics_addr(&self) -> Option<SocketAddr> {
        self.metrics.as_ref().map(Metrics::address)
    }

    /// Waits until the broker cannot serve its cluster any more, because all its log directories have
    /// failed. A single node has no other that could take over, and still serves its records.
    pub async fn disks_failed(&self) {
        match &self.node.cluster {
            Some(cluster) => cluster.disks_failed().await,
            None => std::future::pending().await,
        }
    }
}

/// Closes a connection later, so that its client does not try again at once.
async fn drop_after(pause: Duration, connection: Connection, stop: CancellationToken) {
    let _ = tokio::time::timeout(pause, stop.cancelled()).await;
    drop(connection);
}

/// The result of a blocking task, whose panic goes on here.
async fn wait_for<T>(task: tokio::task::JoinHandle<T>) -> T {
    match task.await {
        Ok(done) => done,
        Err(panic) => std::panic::resume_unwind(panic.into_panic()),
    }
}

/// Lowers the limits for connections and open files to what the process's descriptor limit allows.
fn fit_descriptor_limit(config: &mut BrokerConfig) {
    let limit = raise_descriptor_limit();
    let configured =
        DescriptorLimits { connections: config.max_connections, files: config.open_files };
    let allowed = split_descriptors(limit, configured);
    if allowed != configured {
        tracing::info!(
            limit,
            connections = allowed.connections,
            open_files = allowed.files,
            "lowered the limits for connections and open files to the process's descriptor limit; raise it with ulimit -n or LimitNOFILE"
        );
    }
    (config.max_connections, config.open_files) = (allowed.connections, allowed.files);
}

/// Logs the cost of the recovery after a crash.
fn log_recovery(node: &Node, duration: Duration) {
    let recovery = node.partitions.recovery();
    if recovery.partitions > 0 {
        tracing::info!(
            partitions = recovery.partitions,
            checked_bytes = recovery.checked_bytes,
            cut_bytes = recovery.cut_bytes,
            cut_whole_batches = recovery.cut_batches,
            rebuilt_files = recovery.rebuilt,
            took = ?duration,
            "recovered: the last stop was not clean"
        );
    }
}

/// Notes the broker epoch: if this process is killed, the next one still has all acknowledged records.
fn note_registration(os: &Os, dirs: &[Arc<LogDir>], epoch: i64, serves: bool) {
    let Some(boot_id) = os.boot_id() else { return };
    for dir in dirs.iter().filter(|dir| !dir.is_offline()) {
        if let Err(error) = dir.note_registration(&boot_id, epoch, serves) {
            tracing::debug!(error = %with_causes(&error), "cannot note the broker epoch");
        }
    }
}

/// Queues recovered partitions with unflushed data for the background flush.
fn flush_recovered(node: &Node) {
    for partition in node.partitions.opened() {
        let is_dirty = partition.log().unflushed() > 0;
        if is_dirty {
            node.partitions.mark_dirty(&partition);
        }
    }
}

/// Continues the moves between log directories that the last stop interrupted.
async fn resume_moves(node: &Arc<Node>) {
    let node = node.clone();
    wait_for(tokio::task::spawn_blocking(move || dir_moves::resume(&node))).await;
}

/// Writes checkpoints. The next start then need not recover the flushed part of the logs again, and
/// a recreated topic does not get the checkpoints of a deleted one.
async fn checkpoint(node: &Arc<Node>) {
    let node = node.clone();
    wait_for(tokio::task::spawn_blocking(move || node.partitions.checkpoint())).await;
}
