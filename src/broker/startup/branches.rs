//! Finds another living branch of the cluster's history: an active controller with the same cluster id
//! in another generation. A starting node yields to it. Of two running ones, the later fork stops.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::identity_error::IdentityError;
use super::quorum_membership::QuorumMembership;
use klog_base::{Protection, millis};
use klog_config::BrokerConfig;
use klog_quorum::{ControllerStore, Heard, MetadataStore, Surveyed, survey_as_active};

const INTERVAL: Duration = Duration::from_secs(1);

/// Compares an active controller with the configured ones.
pub(crate) struct Branch {
    place: QuorumMembership,
    store: Arc<ControllerStore>,
    folder: PathBuf,
    /// A leader that has lost its majority resigns within this time.
    outdated_ms: i64,
}

impl Branch {
    pub(crate) fn new(
        config: &BrokerConfig,
        place: &QuorumMembership,
        store: &Arc<ControllerStore>,
    ) -> Branch {
        let (folder, outdated_ms) = (config.metadata_dir().into(), 2 * config.quorum.fetch_ms);
        Branch { place: place.clone(), store: store.clone(), folder, outdated_ms }
    }

    /// Refuses a node that is its own quorum if a configured controller belongs to another cluster, or
    /// leads another branch.
    ///
    /// # Errors
    /// `OtherCluster`, `OtherBranch`.
    pub(crate) async fn require_no_other(&self) -> Result<(), IdentityError> {
        let (own, answers) = (&*self.store.identity().cluster_id, self.ask().await);
        for Surveyed { address, heard, facts } in &answers {
            // The other nodes of a new copy have the original's id until they join.
            let may_join = facts.as_ref().is_some_and(|facts| !facts.is_active)
                && heard.cluster_id() == self.store.copy_of();
            if let Heard::Member(other) = heard
                && other != own
                && !may_join
            {
                let (folder, own) = (self.folder.clone(), own.to_owned());
                let (address, other) = (address.clone(), other.clone());
                return Err(IdentityError::OtherCluster { folder, own, address, other });
            }
        }
        self.rival(&answers, false).map_or(Ok(()), Err)
    }

    /// Refuses the later one of two branches that have started at the same time.
    ///
    /// # Errors
    /// `OtherBranch`.
    pub(crate) async fn require_first(&self) -> Result<(), IdentityError> {
        self.earlier_rival().await.map_or(Ok(()), Err)
    }

    /// Waits until this node leads a branch that has to stop. Costs nothing in the first generation.
    pub(crate) async fn until_outlived(self) -> IdentityError {
        let (mut changes, mut since) = (self.store.changes(), None);
        if changes.wait_for(|_| self.store.image().generation().is_some()).await.is_err() {
            std::future::pending::<()>().await;
        }
        loop {
            sleep(INTERVAL).await;
            if let Some(leader) = self.store.parent_calling_for(self.outdated_ms) {
                return self.other_branch(format!("node {leader}"));
            }
            let rival = self.earlier_rival().await;
            since = rival.as_ref().map(|_| since.unwrap_or_else(Instant::now));
            let lasts = since.is_some_and(|since| since.elapsed() >= millis(self.outdated_ms));
            if let Some(rival) = rival.filter(|_| lasts) {
                return rival;
            }
        }
    }

    async fn earlier_rival(&self) -> Option<IdentityError> {
        self.store.active_epoch().and(self.store.image().generation())?;
        self.rival(&self.ask().await, true)
    }

    async fn ask(&self) -> Vec<Surveyed> {
        let generation = Some(self.store.image().generation_id());
        survey_as_active(&self.place.addresses(), &self.place.connection, generation).await
    }

    fn rival(&self, answers: &[Surveyed], must_be_earlier: bool) -> Option<IdentityError> {
        let own = self.store.image().generation().map(|it| (it.forked_at.0, it.id.to_string()));
        let is_rival = |answer: &&Surveyed| {
            let active = answer.facts.as_ref().filter(|facts| facts.is_active);
            active.is_some_and(|other| other.fork < own || other.fork > own && !must_be_earlier)
                && answer.runs_in(&self.store.identity().cluster_id)
        };
        let rival = answers.iter().find(is_rival).filter(|_| !Protection::Branches.is_off())?;
        Some(self.other_branch(format!("the node at {}", rival.address)))
    }

    fn other_branch(&self, other: String) -> IdentityError {
        IdentityError::OtherBranch { folder: self.folder.clone(), other }
    }
}
