//! The state that all handlers share.

use std::path::PathBuf;
use std::sync::Arc;

use tokio_util::sync::CancellationToken;

use super::authentication::{SaslListeners, TokenLogins};
use super::authorization::Authorizer;
use super::cluster::Cluster;
use super::controller::Controller;
use super::dir_moves::MoveLimits;
use super::dynamic_config::effective_config;
use super::fetch_sessions::FetchSessions;
use super::groups::GroupCoordinator;
use super::heavy_pool::HeavyPool;
use super::listener_tls::SecuredListener;
use super::loggers::Loggers;
use super::partitions::{Partitions, RoleChange};
use super::producer_ids::ProducerIds;
use super::quotas::{ClientQuotas, ConnectionRates};
use super::request_stats::RequestStats;
use super::txns::{MarkerWriter, TransactionCoordinator};
use crate::base::{Millis, TopicId};
use crate::config::BrokerConfig;
use crate::meta::{Command, Image, NewTopic, topic_defaults};
use crate::net::{ConnectionLimits, ListenerName, LogRateLimiter, MemoryPool};
use crate::os::Os;
use crate::quorum::{MetadataStore, SubmitError};
use crate::replica::Transition;

/// A broker: the state that all handlers share.
#[derive(Debug)]
pub struct Node {
    pub config: Arc<BrokerConfig>,
    pub os: Os,
    pub cluster_id: String,
    /// `None`: everyone may do everything.
    pub authorizer: Option<Authorizer>,
    /// Log directories that could not be opened at the start.
    pub unopened_dirs: Vec<PathBuf>,
    /// The metadata store.
    pub store: Arc<dyn MetadataStore>,
    pub partitions: Arc<Partitions>,
    /// The part in a cluster with other brokers; `None` for a single node.
    pub cluster: Option<Cluster>,
    /// The controller of other nodes; `None` for a single node, and in a cluster with other
    /// controllers.
    pub controller: Option<Arc<Controller>>,
    pub fetch_sessions: FetchSessions,
    pub groups: Arc<GroupCoordinator>,
    pub transactions: Arc<TransactionCoordinator>,
    pub markers: Arc<MarkerWriter>,
    pub producer_ids: Arc<ProducerIds>,
    /// The listeners with SASL.
    pub sasl: SaslListeners,
    /// Logins with delegation tokens.
    pub token_logins: Arc<TokenLogins>,
    /// Levels of the broker's own log.
    pub loggers: Loggers,
    /// Limits moves between log directories.
    pub move_limits: MoveLimits,
    /// Limits how many fetches check old data at once.
    pub check_permits: tokio::sync::Semaphore,
    pub connection_limits: Arc<ConnectionLimits>,
    pub connection_rates: ConnectionRates,
    pub quotas: Arc<ClientQuotas>,
    /// The listeners with TLS.
    pub secured_listeners: Vec<SecuredListener>,
    /// Counters for metrics.
    pub request_stats: Arc<RequestStats>,
    /// The memory pool for requests.
    pub request_memory: MemoryPool,
    /// Threads for requests that keep a processor busy.
    pub heavy_pool: HeavyPool,
    /// Limits the log lines about closed connections.
    pub log_limiter: LogRateLimiter,
    /// Cancelled when the broker stops. Parked requests are then answered with the data that is
    /// there.
    pub stopping: CancellationToken,
}

impl Node {
    /// The newest metadata image.
    pub fn image(&self) -> Arc<Image> {
        self.store.image()
    }

    /// This node as the active controller of other nodes, if it is.
    pub fn active_controller(&self) -> Option<&Arc<Controller>> {
        self.controller.as_ref().filter(|controller| controller.is_active())
    }

    /// Whether a listener is for controllers and brokers of the cluster.
    pub fn has_controller_at(&self, listener: &ListenerName) -> bool {
        self.controller.as_ref().is_some_and(|controller| controller.has_accepted(listener))
    }

    /// Whether a request for the active controller has to go to another node.
    pub fn forwards_to_controller(&self) -> bool {
        self.cluster.is_some() && self.active_controller().is_none()
    }

    /// Whether this node is the controller and no other broker is running.
    pub fn is_only_broker(&self) -> bool {
        let is_own = |id: i32| id == self.config.node_id;
        self.controller.is_some()
            && self.image().brokers().all(|broker| is_own(broker.broker_id) || broker.fenced)
    }

    /// The current time.
    pub fn now(&self) -> Millis {
        self.os.clock.now()
    }

    /// Log directories whose disk failed or that could not be opened.
    pub fn offline_dirs(&self) -> Vec<String> {
        let failed = self.partitions.dirs().iter().filter(|dir| dir.is_offline());
        let failed = failed.map(|dir| dir.folder());
        let unopened = self.unopened_dirs.iter().map(PathBuf::as_path);
        failed.chain(unopened).map(|folder| folder.display().to_string()).collect()
    }

    /// Opens, changes and deletes partitions to match the newest metadata image. After this a topic
    /// that a handler created is served.
    pub async fn apply_metadata(self: &Arc<Node>) {
        let node = self.clone();
        if let Err(error) = tokio::task::spawn_blocking(move || node.apply_metadata_now()).await {
            tracing::error!(%error, "bug: applying the metadata panicked");
        }
    }

    /// Like [`Node::apply_metadata`]. Blocking.
    pub fn apply_metadata_now(self: &Arc<Node>) {
        let newest = || {
            let image = self.image();
            self.partitions.set_cordoned(&effective_config(&self.config, &image), &image);
            let defaults = topic_defaults(&self.config, &image);
            (image, defaults)
        };
        let changes = self.partitions.apply_image(newest, self.now().0);
        if let Some(cluster) = &self.cluster {
            let those = |transition| {
                let changed = changes.roles.iter().filter(move |it| it.transition == transition);
                changed.map(|change: &RoleChange| &change.partition)
            };
            if !changes.roles.is_empty() {
                cluster.remember_metadata();
            }
            cluster.follow(those(Transition::Follows));
            cluster.compare(self, those(Transition::Compares).cloned().collect());
        }
        let groups_loaded = self.groups.follow_leadership();
        self.transactions.follow_leadership(&self.groups, groups_loaded);
        // On a single node, the deletion itself waits for this.
        if self.cluster.is_some() && changes.has_deleted_topics {
            self.groups.remove_deleted_topics_now();
        }
    }

    /// Creates a topic and opens its partitions.
    pub async fn create_topic(self: &Arc<Node>, topic: NewTopic) -> Result<TopicId, SubmitError> {
        let id = TopicId(self.os.random_id());
        let (topics, dirs) = (vec![(topic, id)], self.partitions.dir_loads());
        let created = self.store.submit(Command::CreateTopics { topics, dirs }).await?;
        let id = created.topics().into_iter().next().unwrap_or(Ok(id))?;
        self.apply_metadata().await;
        Ok(id)
    }

    /// The settings of an automatically created topic.
    pub fn auto_created_topic(&self, name: &str) -> NewTopic {
        NewTopic {
            name: name.into(),
            partitions: self.config.num_partitions,
            replication_factor: self.config.default_replication_factor,
            ..NewTopic::default()
        }
    }
}
