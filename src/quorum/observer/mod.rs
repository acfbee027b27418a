//! The metadata store of a broker whose controllers are other nodes. A thread of its own reads the
//! metadata log from the active controller and publishes the image. Nothing is stored on disk: each
//! start begins with the controllers' newest snapshot.

mod cluster_id;
mod controller_link;
mod leader;
mod log_reader;
mod reader_thread;
mod requests;
pub(super) mod submit;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::{oneshot, watch};
use tokio_util::sync::CancellationToken;

pub use cluster_id::find as find_cluster_id;
pub use controller_link::{ControllerError, ControllerLink, ControllerRequest};
pub use leader::Leader;
pub use log_reader::ReadProblem;
pub(super) use reader_thread::end_process;

use super::published::Published;
use super::{MetadataStore, StartError, Status, Submitted};
use crate::base::{BrokerId, Offset, TopicId};
use crate::meta::{Command, Image};
use crate::net::ConnectionSettings;
use crate::os::Os;
use log_reader::LogReader;
use reader_thread::ReaderThread;
use requests::ObserverId;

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
}

#[derive(Debug)]
pub struct Observer {
    os: Os,
    cluster_id: String,
    published: Arc<Published>,
    controller: Arc<ControllerLink>,
    stop: CancellationToken,
}

impl Observer {
    /// Reads the cluster's metadata. Waits until a controller answers and the image is complete;
    /// the caller limits the time. Afterwards the process ends if the metadata cannot be applied,
    /// because the node would work with wrong data.
    ///
    /// # Errors
    /// The controllers belong to another cluster, or the metadata cannot be applied.
    pub async fn start(settings: ObserverSettings) -> Result<Arc<Observer>, StartError> {
        let ObserverSettings { os, node, directory_id, controllers, connection, .. } = settings;
        let cluster_id = match settings.cluster_id {
            Some(known) => known,
            None => cluster_id::find(&controllers, &connection).await,
        };
        let id =
            ObserverId { node: node.get(), directory: directory_id, cluster: cluster_id.clone() };
        let published = Published::new();
        let controller =
            Arc::new(ControllerLink::new(published.leader.subscribe(), connection.clone()));
        let stop = CancellationToken::new();
        let observer = Observer { os, cluster_id, published: published.clone(), controller, stop };
        let (complete, started) = oneshot::channel();
        let reader = LogReader::new(id, controllers);
        ReaderThread::new(reader, connection, published).start(observer.stop.clone(), complete)?;
        // The thread ends without an answer only after `stop`.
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

impl Drop for Observer {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl MetadataStore for Observer {
    fn image(&self) -> Arc<Image> {
        self.published.applied.load().image.clone()
    }

    /// [`Observer::start`] waits for this.
    fn is_current(&self) -> bool {
        true
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.published.changes.subscribe()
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

    fn applied(&self) -> Offset {
        Offset::new(self.published.applied.load().end)
    }

    fn controller(&self) -> Option<Arc<ControllerLink>> {
        Some(Observer::controller(self).clone())
    }
}
