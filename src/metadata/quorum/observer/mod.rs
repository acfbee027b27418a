//! The metadata store of a broker whose controllers are other nodes. A thread of its own runs an
//! observer of the quorum and publishes the image. Nothing is stored on disk: each start begins with
//! the controllers' newest snapshot.
//!
//! A `__cluster_metadata-0` that Kafka's broker has left stays untouched, and so valid for the way
//! back to Kafka.

mod cluster_id;
mod controller_link;
mod follower;
pub(super) mod submit;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::{mpsc, oneshot};

pub use cluster_id::find as find_cluster_id;
pub use controller_link::{ControllerError, ControllerLink, ControllerRequest};

use super::peers::{PeerEvent, Peers};
use super::published::Published;
use super::start_error::end_process;
use super::{MetadataStore, StartError, Status, Submitted};
use follower::Follower;
use klog_base::{BrokerId, TopicId, millis};
use klog_image::Command;
use klog_net::ConnectionSettings;
use klog_os::thread::{Thread, wait};
use klog_os::{Os, steady_ms};
use klog_raft::QuorumIdentity;

#[derive(Clone, Debug)]
pub struct ObserverSettings {
    pub os: Os,
    pub node: BrokerId,
    /// The id of the log directory that would hold the metadata log.
    pub directory_id: TopicId,
    /// `None` if the controllers have to tell it.
    pub cluster_id: Option<String>,
    /// `host:port` of controllers; at least one.
    pub controllers: Vec<String>,
    pub connection: ConnectionSettings,
    /// Whether to probe the machine of a silent controller. A configured fetch timeout wins.
    pub probes_machines: bool,
}

#[derive(Debug)]
pub struct Observer {
    os: Os,
    cluster_id: String,
    published: Arc<Published>,
    controller: Arc<ControllerLink>,
    /// `None` ends the thread.
    inbox: mpsc::UnboundedSender<Option<PeerEvent>>,
}

impl Observer {
    /// Reads the cluster's metadata. Waits until a controller answers and the image is complete;
    /// the caller limits the time. Afterwards the process ends if the metadata cannot be applied,
    /// because the node would work with wrong data.
    ///
    /// # Errors
    /// The controllers belong to another cluster, or the metadata cannot be applied.
    pub async fn start(settings: ObserverSettings) -> Result<Arc<Observer>, StartError> {
        let cluster_id = match &settings.cluster_id {
            Some(known) => known.clone(),
            None => cluster_id::find(&settings.controllers, &settings.connection).await,
        };
        let (published, (inbox, events)) = (Published::new(), mpsc::unbounded_channel());
        let follower = Follower::new(&settings, &cluster_id, published.clone());
        let (tell, ObserverSettings { os, connection, probes_machines, .. }) =
            (inbox.clone(), settings);
        let identity =
            QuorumIdentity { cluster_id: cluster_id.as_str().into(), listener: String::new() };
        let tell = move |event| drop(tell.send(Some(event)));
        let mut peers = Peers::new(tell, connection.clone(), identity);
        peers.probes_machines = probes_machines;
        let controller = Arc::new(ControllerLink::new(published.leader.subscribe(), connection));
        let observer = Observer { os, cluster_id, published, controller, inbox };
        let (complete, started) = oneshot::channel();
        let run = move || run(follower, peers, events, complete);
        Thread::start("metadata", Box::new(run)).map_err(StartError::Thread)?;
        started.await.unwrap_or(Err(StartError::Stopped))?;
        Ok(Arc::new(observer))
    }

    /// The connection to the active controller.
    pub fn controller(&self) -> &Arc<ControllerLink> {
        &self.controller
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }
}

/// Reports to `complete` once the image has all committed records, or that it never will.
fn run(
    mut follower: Follower,
    mut peers: Peers,
    mut events: mpsc::UnboundedReceiver<Option<PeerEvent>>,
    complete: oneshot::Sender<Result<(), StartError>>,
) {
    let (mut complete, mut event) = (Some(complete), None);
    loop {
        let stepped = follower.step(steady_ms(), event, |id, to, it| peers.send(id, to, it));
        match (stepped, complete.take()) {
            (Err(error), None) => end_process(&error),
            (Err(error), Some(complete)) => return drop(complete.send(Err(error))),
            (Ok(()), Some(complete)) if follower.is_caught_up() => drop(complete.send(Ok(()))),
            (Ok(()), waiting) => complete = waiting,
        }
        let pause = millis(follower.wake_at().saturating_sub(steady_ms()));
        event = match wait(pause, events.recv()).map(Option::flatten) {
            Some(None) => return,
            received => received.flatten(),
        };
    }
}

impl Drop for Observer {
    fn drop(&mut self) {
        let _ = self.inbox.send(None); // the thread may have ended
    }
}

impl MetadataStore for Observer {
    fn published(&self) -> &Published {
        &self.published
    }

    /// [`Observer::start`] waits for this.
    fn is_current(&self) -> bool {
        true
    }

    /// Sends new topics and requests for producer ids to the active controller. A broker forwards
    /// all other changes as the requests that clients sent.
    fn submit(&self, command: Command) -> Submitted {
        Box::pin(submit::submit(self.controller.clone(), self.published.clone(), command))
    }

    fn status(&self) -> Status {
        let (leader_epoch, high_watermark) = **self.published.quorum.load();
        Status {
            leader_id: self.published.leader.borrow().as_ref().map_or(-1, |leader| leader.id),
            leader_directory_id: TopicId::ZERO,
            leader_epoch,
            high_watermark,
            kraft_version: self.published.kraft_version.load(Ordering::Relaxed),
            at_ms: self.os.clock.now().0,
        }
    }

    fn controller(&self) -> Option<Arc<ControllerLink>> {
        Some(Observer::controller(self).clone())
    }
}
