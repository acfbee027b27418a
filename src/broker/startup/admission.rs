//! Lets a controller that does not lead at once into its cluster: registers its broker, and only then
//! lets it join or change the voters.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::quorum_membership::QuorumMembership;
use super::retirement::{TWIN_INTERVAL, require_member, retire};
use super::roles::{NO_LEADER, register};
use super::start_error::StartError;
use super::waiting::Waiting;
use klog_base::{Protection, host_port};
use klog_dispatch::Node;
use klog_image::METADATA_VERSION_FEATURE;
use klog_interbroker::Registered;
use klog_quorum::{ControllerStore, MetadataStore};

const NO_LEADER_TO_COPY: &str =
    "waiting for an active controller; this node does not vote before it has copied the metadata";
const NO_LEADER_FOR_COPY: &str = "waiting for all other controllers, because this node's directory is a copy; if it was only moved, stop the node and run `klog cluster recover --moved`";

/// The fewest voters that survive the loss of one.
pub(crate) const SAFE_VOTERS: usize = 3;
/// A listed node may have died since the founding.
const VOTERS_WITHIN: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

pub(crate) struct Admission<'a> {
    pub node: &'a Arc<Node>,
    pub store: &'a Arc<ControllerStore>,
    pub place: &'a QuorumMembership,
    pub waiting: &'a Waiting,
}

impl Admission<'_> {
    /// # Errors
    /// The controllers refuse the broker, or its directory is retired.
    pub(crate) async fn join(&self, broker: &Registered) -> Result<(), StartError> {
        let Admission { node, store, place, waiting } = *self;
        let (config, os) = (&node.config, &node.os);
        let Some(cluster) = &node.cluster else {
            return match place.find_twin(config.node_id, &node.cluster_id).await {
                Some(reason) => Err(retire(config, os, reason).into()),
                None => Ok(()),
            };
        };
        let register = async {
            let mut changes = store.changes();
            // Without these features, the controller has not begun its work yet.
            while !store.is_current()
                || !store.image().features().contains_key(METADATA_VERSION_FEATURE)
            {
                let _ = timeout(POLL, changes.changed()).await; // either is a reason to look
            }
            require_member(config, os, &store.image(), broker)?;
            register(config, os, &**store, cluster.controller(), broker).await
        };
        // The active controller does not answer a node with its own id.
        let twin = async {
            loop {
                if let Some(reason) = place.find_twin(config.node_id, &node.cluster_id).await {
                    return Err(retire(config, os, reason).into());
                }
                sleep(TWIN_INTERVAL).await;
            }
        };
        let admitted = async {
            tokio::select! {
                biased;
                registered = register => registered,
                refused = twin => refused,
            }
        };
        let quorum = store.describe().await.unwrap_or_default();
        let voters = quorum.nodes.iter().filter(|(id, _)| *id != config.node_id);
        let listeners = voters.filter_map(|(_, listeners)| listeners.first());
        let voters = listeners.map(|(_, host, port)| host_port(host, port));
        let others = Vec::from_iter(BTreeSet::from_iter(voters.chain(place.addresses())));
        let what = match quorum {
            _ if quorum.is_rejoining => NO_LEADER_TO_COPY,
            _ if quorum.is_doubted => NO_LEADER_FOR_COPY,
            _ => NO_LEADER,
        };
        let (why, whom) = ((what, Some(&*broker.cluster_id)), (&*others, &place.connection));
        cluster.registered(waiting.for_controllers(why, whom, admitted).await?);
        Ok(())
    }

    /// Holds the clients of a new cluster back until its listed controllers vote. The first one founds
    /// it alone, and the loss of that node would stop it.
    pub(crate) async fn until_first_voters(&self) {
        let (quorum, image) = (&self.node.config.quorum, self.store.image());
        let is_new = quorum.auto_join && image.topics().len() == 0;
        if !is_new || quorum.servers.len() < SAFE_VOTERS || Protection::FirstVoters.is_off() {
            return;
        }
        let give_up_at = Instant::now() + VOTERS_WITHIN;
        while self.store.describe().await.is_ok_and(|view| view.voters.len() < SAFE_VOTERS) {
            if Instant::now() >= give_up_at {
                tracing::warn!(
                    "fewer than {SAFE_VOTERS} controllers vote: the loss of one stops this cluster"
                );
                break;
            }
            self.waiting.note("waiting until the listed controllers vote", &[], None);
            sleep(POLL).await;
        }
        self.waiting.end();
    }
}
