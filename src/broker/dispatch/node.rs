//! The state that all handlers share.

use std::ops::Deref;
use std::sync::{Arc, Weak};

use super::authorization::Authorizer;
use super::served::Served;
use klog_base::{ErrorCode, TopicId};
use klog_connections::{Loggers, Server, serve_listener};
use klog_controller::Controller;
use klog_coordinator::{
    CoordinatorTopic, GroupCoordinator, Loader, MarkerWriter, ProducerIds, ShareLeader,
    StateClient, TopicCreator, TransactionCoordinator,
};
use klog_image::{Command, NewTopic, Refused, effective_config, topic_defaults};
use klog_interbroker::Cluster;
use klog_net::Listener;
use klog_partition::{RoleChange, Storage};
use klog_quorum::SubmitError;
use klog_replica::Transition;
use klog_telemetry::Telemetry;

/// The parts of a node that handlers use. Config, metadata and partitions are those of `storage`.
#[derive(Debug)]
pub struct Node {
    pub storage: Arc<Storage>,
    pub server: Server,
    /// The table of APIs.
    pub apis: &'static [Served],
    pub cluster_id: String,
    /// `None`: everyone may do everything.
    pub authorizer: Option<Authorizer>,
    /// The role of a broker in a cluster.
    pub cluster: Option<Cluster>,
    /// The role of a controller in a cluster.
    pub controller: Option<Arc<Controller>>,
    pub groups: Arc<GroupCoordinator>,
    pub transactions: Arc<TransactionCoordinator>,
    loader: Arc<Loader>,
    pub share_states: Arc<StateClient>,
    /// The share partitions that this broker leads.
    pub shares: ShareLeader,
    pub telemetry: Telemetry,
    pub markers: Arc<MarkerWriter>,
    pub producer_ids: Arc<ProducerIds>,
    /// Levels of the broker's own log.
    pub loggers: Loggers,
}

impl Deref for Node {
    type Target = Storage;

    fn deref(&self) -> &Storage {
        &self.storage
    }
}

impl Node {
    pub fn new(
        storage: Arc<Storage>,
        server: Server,
        apis: &'static [Served],
        (cluster, controller): (Option<Cluster>, Option<Arc<Controller>>),
        cluster_id: String,
        loggers: Loggers,
    ) -> Arc<Node> {
        let Storage { config, os, store, partitions, .. } = &*storage;
        let per_second = config.producer_ids_per_second;
        let producer_ids = Arc::new(ProducerIds::new(config.node_id, store.clone(), per_second));
        let groups = Arc::new(GroupCoordinator::new(storage.clone()));
        let markers = Arc::new(MarkerWriter::new(os.clone(), partitions.clone(), groups.clone()));
        let peers = cluster.as_ref().map(|cluster| cluster.peers().clone());
        let share_states = Arc::new(StateClient::new(storage.clone(), peers.clone()));
        let transactions = Arc::new(TransactionCoordinator::new(
            storage.clone(),
            markers.clone(),
            producer_ids.clone(),
            peers,
        ));
        Arc::new_cyclic(|node| Node {
            authorizer: Authorizer::new(config),
            loader: Loader::new(storage.clone(), groups.clone(), transactions.clone()),
            transactions,
            telemetry: Telemetry::new(
                config.telemetry_max_bytes as usize,
                config.metrics_max_client_series,
            ),
            shares: ShareLeader::new(share_states.clone(), topic_creator(node.clone())),
            share_states,
            storage: storage.clone(),
            server,
            apis,
            cluster_id,
            cluster,
            controller,
            groups,
            markers,
            producer_ids,
            loggers,
        })
    }

    /// Serves the connections of a listener until the server closes. The generic loop of a
    /// connection is compiled here, so it is optimised in every build.
    pub fn serve(self: &Arc<Node>, listener: Arc<Listener>) {
        serve_listener(self, listener);
    }

    /// This node as the active controller of other nodes, if it is.
    pub fn active_controller(&self) -> Option<&Arc<Controller>> {
        self.controller.as_ref().filter(|controller| controller.is_active())
    }

    /// Whether a request for the active controller has to go to another node.
    pub(crate) fn forwards_to_controller(&self) -> bool {
        self.cluster.is_some() && self.active_controller().is_none()
    }

    /// Whether this node is the controller and no other broker is running.
    pub fn is_last_broker(&self) -> bool {
        let is_own = |id: i32| id == self.config.node_id;
        self.controller.is_some()
            && self.image().brokers().all(|broker| is_own(broker.broker_id) || broker.fenced)
    }

    /// Opens, changes and deletes partitions to match the newest metadata image. After this a topic
    /// that a handler created is served.
    pub async fn apply_metadata(self: &Arc<Node>) {
        let node = self.clone();
        self.tasks.blocking(move || node.apply_metadata_now()).await;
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
            cluster.remember_metadata();
            cluster.follow(those(Transition::Follows));
            let node = self.clone();
            cluster.compare(
                those(Transition::Compares).cloned().collect(),
                Box::new(move || {
                    let node = node.clone();
                    Box::pin(async move { node.apply_metadata().await })
                }),
            );
        }
        if let Some(tiering) = &self.tiering {
            tiering.follow_metadata(&self.image(), &self.effective_config());
        }
        self.share_states.coordinator.follow_leadership();
        self.loader.follow_leadership();
        // On a single node, the deletion itself waits for this.
        if self.cluster.is_some() && changes.has_deleted_topics || changes.has_changed_trash {
            self.groups.remove_deleted_topics_now();
        }
    }

    /// Creates a topic unless it exists, and opens its partitions.
    ///
    /// # Errors
    /// Those of the metadata store.
    pub async fn create_topic(self: &Arc<Node>, topic: NewTopic) -> Result<(), SubmitError> {
        let id = TopicId(self.os.random_id());
        let (topics, dirs) = (vec![(topic, id)], self.partitions.dir_loads());
        let created = self.store.submit(Command::CreateTopics { topics, dirs }).await?;
        let unanswered = || Refused {
            code: ErrorCode::UnknownServerError,
            message: "the controller's answer lacks the topic".into(),
        };
        if let Err(refused) = created.topics().into_iter().next().ok_or_else(unanswered)?
            && refused.code != ErrorCode::TopicAlreadyExists
        {
            return Err(refused.into());
        }
        self.apply_metadata().await;
        Ok(())
    }

    /// Creates a coordinator's topic unless it exists.
    ///
    /// # Errors
    /// Those of the metadata store.
    pub async fn create_coordinator_topic(
        self: &Arc<Node>,
        topic: CoordinatorTopic,
    ) -> Result<(), SubmitError> {
        if self.partitions.topic(topic.name()).is_some() {
            return Ok(());
        }
        self.create_topic(topic.topic_spec(&self.config, &self.image())).await
    }

    /// Whether a deleted topic of this name can be undeleted, which a new topic would prevent.
    pub fn is_in_trash(&self, name: &str) -> bool {
        self.image().trash().any(|it| it.name() == name && !it.is_restored())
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

fn topic_creator(node: Weak<Node>) -> TopicCreator {
    Box::new(move |topic| {
        let node = node.upgrade();
        Box::pin(async move {
            let node = node.ok_or("the node has stopped")?;
            node.create_topic(topic).await.map_err(|error| klog_base::with_causes(&error))
        })
    })
}
