//! Starts the broker.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use super::log_dirs::OpenedDirs;
use super::metrics::Metrics;
use super::quorum_membership::QuorumMembership;
use super::roles::{NO_LEADER, Opened, Starting, UNREGISTERED, blocking, note_registration};
use super::sockets::Sockets;
use super::start_error::StartError;
use super::waiting::Waiting;
use super::{background, catalog, stored_configs, takeover};
use klog_cluster::{self as cluster, Cluster, Registered};
use klog_config::{BrokerConfig, Listener as Address, Topology};
use klog_controller::Controller;
use klog_coordinator::CoordinatorTopic;
use klog_meta::METADATA_VERSION_FEATURE;
use klog_net::{DescriptorLimits, raise_descriptor_limit, split_descriptors};
use klog_node::Node;
use klog_os::{Os, Tasks};
use klog_partition::{Partitions, Replication, Storage, Tiering, dir_moves};
use klog_quorum::{ControllerStore, MetadataStore};
use klog_server::{Loggers, NodeLinks, Server, sasl_listeners};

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
        let bucket = catalog::open_bucket(&config)?;
        fit_descriptor_limit(&mut config);
        takeover::adopt_id(&mut config, &os);
        let (config, tasks) = (Arc::new(config), Tasks::default());
        let sockets = Sockets::bind(&config, &os).await?;
        let waiting = Arc::new(Waiting::new());
        let metrics = Metrics::start(&config, &os, &sockets.secured, &waiting).await?;
        #[cfg(feature = "schemas")]
        let registry = super::registry::bind(&config).await?;
        let starting = Starting {
            config: &config,
            os: &os,
            sockets: &sockets,
            links: &links,
            waiting: &waiting,
        };
        let mut opened = match &config.cluster {
            Some(cluster) => starting.open_as_broker(cluster).await?,
            None => starting.open_as_controller(&sasl).await?,
        };
        let own = opened.controller.take();
        let controller = own.as_ref().and_then(|(store, place)| {
            let (id, topics) =
                (opened.dirs.cluster_id.clone(), CoordinatorTopic::replicas(&config));
            #[cfg(feature = "schemas")]
            let topics = [topics, super::registry::replicas(&config)].concat();
            Some(Controller::start(
                &config,
                store.clone(),
                id,
                place.endpoint.clone()?,
                topics,
                &tasks,
            ))
        });
        let Opened { dirs, store, high_watermarks, broker, broker_epoch, .. } = opened;
        let OpenedDirs { dirs, dir_ids, unopened_dirs, cluster_id, .. } = dirs;
        let (replication, requests) = Replication::new(config.node_id, config.replica_lag_ms);
        let (is_missing, defaults) = (!unopened_dirs.is_empty(), config.topic.clone());
        let partitions =
            Partitions::new(dirs, dir_ids, is_missing, defaults, replication, high_watermarks);
        let (damaged_segments, damaged) = mpsc::unbounded_channel();
        let partitions = partitions.inspect_err(|_| tasks.stop())?.repaired_by(damaged_segments);
        let partitions = Arc::new(partitions.with_bucket(bucket.is_some()));
        let tiering = bucket.map(|bucket| {
            Tiering::new((&config, &os, &tasks), &bucket, &cluster_id, partitions.clone())
        });
        let tiering =
            tiering.transpose().map_err(StartError::Threads).inspect_err(|_| tasks.stop())?;
        let shared = (config.clone(), os.clone(), tasks.clone());
        let storage = Storage::new(shared, store.clone(), (partitions, tiering), unopened_dirs);
        let cluster =
            match store.controller().filter(|_| config.topology() != Topology::ControllerOnly) {
                Some(link) => Some(Cluster::start(
                    &storage,
                    links.brokers,
                    &link,
                    broker_epoch,
                    requests,
                    damaged,
                )),
                None => {
                    tasks.spawn(cluster::report_dirs(
                        storage.clone(),
                        move || broker_epoch,
                        requests.dirs,
                    ));
                    None
                }
            };
        let Sockets { clients, controllers, addresses, secured, limits } = sockets;
        let server = Server::new((config, os), store, (sasl, secured), limits);
        let node =
            Node::new(storage, server, klog_api::APIS, (cluster, controller), cluster_id, loggers);
        let (store, place) = own.unzip();
        let this = Broker { node: node.clone(), store, addresses, metrics };
        node.server.apply_limits();
        on_metadata(&node, |node| async move { node.server.apply_limits() });
        // The broker of this node reaches its own controller here too.
        controllers.into_iter().for_each(|listener| node.serve(listener));
        if let Some(place) = place.filter(|_| broker_epoch == UNREGISTERED) {
            this.join(&broker, &place, &waiting).await.inspect_err(|_| this.abandon())?;
        }
        stored_configs::check_protections(&node).inspect_err(|_| this.abandon())?;
        catalog::prepare(&node.config, &node.image()).inspect_err(|_| this.abandon())?;
        open_partitions(&node).await;
        background::start(&node);
        catalog::start(&node);
        if let Some(cluster) = &node.cluster {
            note_registration(&node.os, node.partitions.dirs(), cluster.broker_epoch(), true);
            on_metadata(&node, |node| async move { node.apply_metadata().await });
            cluster.serve().await;
        }
        // Not before: Metadata lists no fenced broker, and librdkafka never recovers from an empty list.
        clients.into_iter().for_each(|listener| node.serve(listener));
        #[cfg(feature = "zookeeper")]
        super::projection::start(&node, this.store.clone());
        #[cfg(feature = "schemas")]
        registry.into_iter().for_each(|server| super::registry::start(&node, server));
        if let Some(metrics) = &this.metrics {
            metrics.serving(&node);
        }
        Ok(this)
    }

    /// Registers this node's broker once the quorum has a leader.
    async fn join(
        &self,
        broker: &Registered,
        place: &QuorumMembership,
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
        self.node.tasks.stop();
        self.node.server.close();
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

/// Runs `apply` after each change of the metadata.
fn on_metadata<F: Future<Output = ()> + Send + 'static>(
    node: &Arc<Node>,
    apply: fn(Arc<Node>) -> F,
) {
    let (shared, mut changes) = (node.clone(), node.store.changes());
    changes.mark_changed();
    node.tasks.spawn(async move {
        while changes.changed().await.is_ok() {
            apply(shared.clone()).await;
        }
    });
}

/// Opens the partitions, and continues the work that the last stop interrupted.
async fn open_partitions(node: &Arc<Node>) {
    let opening = Instant::now();
    stored_configs::log_unused_configs(&node.config, &node.image());
    stored_configs::log_overruled_configs(node);
    node.server.apply_limits();
    node.apply_metadata().await;
    let storage = node.storage.clone();
    blocking(move || {
        storage.partitions.move_stray_folders();
        dir_moves::resume(&storage);
        let unflushed =
            storage.partitions.opened().into_iter().filter(|it| it.log().unflushed() > 0);
        unflushed.for_each(|partition| storage.partitions.mark_dirty(&partition));
        log_recovery(&storage, opening.elapsed());
        // The next start then need not recover the flushed part of the logs again, and a recreated
        // topic does not get the checkpoints of a deleted one.
        storage.partitions.checkpoint();
    })
    .await;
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
fn log_recovery(storage: &Storage, duration: Duration) {
    let recovery = storage.partitions.recovery();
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
