//! Replicas on other brokers: who may be in sync, and which changes leaders ask the controller for.

use std::sync::Arc;

use arc_swap::ArcSwap;
use tokio::sync::mpsc;

use super::Partitions;
use crate::local::Partition;
use klog_base::{ErrorCode, HashMap};
use klog_image::{Image, ReplicaDir};
use klog_os::steady_ms;
use klog_replica::{IsrChange, Replica, ReplicaFetch, ReplicationLimits};

/// A change of in-sync replicas to ask the controller for.
#[derive(Debug)]
pub struct WantedIsr {
    pub partition: Arc<Partition>,
    pub change: IsrChange,
}

/// The changes that this broker asks the controller for.
#[derive(Debug)]
pub struct ControllerRequests {
    /// A single node asks for none.
    pub isr: mpsc::UnboundedReceiver<WantedIsr>,
    pub dirs: mpsc::UnboundedReceiver<ReplicaDir>,
}

/// The state that all leaders share.
#[derive(Debug)]
pub struct Replication {
    /// This broker's id.
    pub broker: i32,
    /// `replica.lag.time.max.ms`
    max_lag_ms: i64,
    /// The brokers that may be in sync, each with its broker epoch.
    eligible: ArcSwap<HashMap<i32, i64>>,
    wanted_isr: mpsc::UnboundedSender<WantedIsr>,
    chosen_dirs: mpsc::UnboundedSender<ReplicaDir>,
}

impl Replication {
    pub fn new(broker: i32, max_lag_ms: i64) -> (Replication, ControllerRequests) {
        let (wanted_isr, isr) = mpsc::unbounded_channel();
        let (chosen_dirs, dirs) = mpsc::unbounded_channel();
        let eligible = ArcSwap::default();
        let replication = Replication { broker, max_lag_ms, eligible, wanted_isr, chosen_dirs };
        (replication, ControllerRequests { isr, dirs })
    }

    /// Reports the log directory of a replica.
    pub fn report_dir(&self, chosen: ReplicaDir) {
        // Fails only while the broker stops.
        let _ = self.chosen_dirs.send(chosen);
    }

    /// Takes the brokers of a new image.
    pub(crate) fn set_brokers(&self, image: &Image) {
        let may_join = image.brokers().filter(|it| !it.fenced && !it.in_controlled_shutdown);
        let eligible = may_join.map(|broker| (broker.broker_id, broker.broker_epoch)).collect();
        self.eligible.store(Arc::new(eligible));
    }

    fn limits(&self, replica: &Replica) -> ReplicationLimits {
        let min_isr = replica.log.config().min_insync_replicas;
        ReplicationLimits { now_ms: steady_ms(), max_lag_ms: self.max_lag_ms, min_isr }
    }

    /// Raises the high watermark of a partition that this broker leads, if its followers allow it.
    pub fn advance(&self, partition: &Partition, replica: &mut Replica) {
        let (limits, eligible) = (self.limits(replica), self.eligible.load());
        if replica.advance(&limits, &|id| eligible.get(&id).copied()) {
            partition.high_watermark_rose(replica);
        } else {
            partition.isr_changed(replica);
        }
    }
}

impl Partitions {
    /// Notes how far a follower is, which may commit records and change the in-sync replicas.
    ///
    /// # Errors
    /// As [`Replica::fetched`].
    pub fn fetched(
        &self,
        partition: &Arc<Partition>,
        replica: &mut Replica,
        fetch: &ReplicaFetch,
    ) -> Result<(), ErrorCode> {
        // A parked fetch is read again after each append. It reports nothing new then.
        if replica.leader().is_some_and(|leader| leader.has_noted(fetch)) {
            return Ok(());
        }
        replica.fetched(fetch)?;
        self.replication.advance(partition, replica);
        self.change_isr(partition, replica);
        Ok(())
    }

    /// Asks the controller for other in-sync replicas, if some have caught up or fallen behind.
    pub fn change_isr(&self, partition: &Arc<Partition>, replica: &mut Replica) {
        let replication = &self.replication;
        let (limits, eligible) = (replication.limits(replica), replication.eligible.load());
        let change = replica.next_isr_change(&limits, &|id| eligible.get(&id).copied());
        if let Some(change) = change {
            // Fails only while the broker stops.
            let _ = replication.wanted_isr.send(WantedIsr { partition: partition.clone(), change });
        }
    }
}
