//! Requests to the active controller, whichever node that is at the moment.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use crate::published::Leader;
use klog_base::{ErrorCode, HashMap};
use klog_net::{ConnectionError, ConnectionSettings, Link};
use klog_wire::Request;
use klog_wire::allocate_producer_ids::AllocateProducerIdsRequest;
use klog_wire::alter_partition::AlterPartitionRequest;
use klog_wire::assign_replicas_to_dirs::AssignReplicasToDirsRequest;
use klog_wire::broker_heartbeat::BrokerHeartbeatRequest;
use klog_wire::broker_registration::BrokerRegistrationRequest;
use klog_wire::controller_registration::ControllerRegistrationRequest;
use klog_wire::create_topics::CreateTopicsRequest;
use klog_wire::envelope::EnvelopeRequest;

/// The longest wait for news of the leader before the next attempt.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// A request that only the active controller handles.
pub trait ControllerRequest: Request {
    /// Whether a controller refused the request because it is not the active one.
    fn is_misdirected(response: &Self::Response) -> bool;
}

macro_rules! controller_requests {
    ($($request:ty),* $(,)?) => {
        $(impl ControllerRequest for $request {
            fn is_misdirected(response: &Self::Response) -> bool {
                response.error_code == ErrorCode::NotController.to_wire()
            }
        })*
    };
}

controller_requests!(
    AllocateProducerIdsRequest,
    AlterPartitionRequest,
    AssignReplicasToDirsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
    ControllerRegistrationRequest,
    EnvelopeRequest,
);

impl ControllerRequest for CreateTopicsRequest {
    fn is_misdirected(response: &Self::Response) -> bool {
        let not_controller = ErrorCode::NotController.to_wire();
        response.topics.iter().any(|topic| topic.error_code == not_controller)
    }
}

/// The reason why no controller handled a request.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ControllerError {
    #[error("no controller answered {api} within {after:?}")]
    TimedOut {
        api: &'static str,
        after: Duration,
        /// The failure of the last attempt.
        #[source]
        cause: Option<ConnectionError>,
    },
    /// The controller knows no version of the request.
    #[error(transparent)]
    Unsupported(ConnectionError),
    #[error("the broker is stopping")]
    Stopped,
}

/// A connection to the active controller. Requests that must not wait for each other need links of
/// their own: see [`ControllerLink::another`].
#[derive(Debug)]
pub struct ControllerLink {
    leader: watch::Receiver<Option<Leader>>,
    link: Link,
}

impl ControllerLink {
    pub(crate) fn new(
        leader: watch::Receiver<Option<Leader>>,
        settings: ConnectionSettings,
    ) -> ControllerLink {
        ControllerLink { leader, link: Link::new(settings) }
    }

    /// A link with a connection of its own.
    pub fn another(&self) -> ControllerLink {
        ControllerLink::new(self.leader.clone(), self.link.settings.clone())
    }

    /// Sends a request to the active controller. After NOT_CONTROLLER, a lost connection, or the
    /// election of another controller, sends the request again. So a controller may handle it twice.
    ///
    /// # Errors
    /// See [`ControllerError`]. The request may have been handled.
    pub async fn call<R: ControllerRequest>(
        &self,
        request: &R,
        within: Duration,
    ) -> Result<R::Response, ControllerError> {
        let deadline = Instant::now() + within;
        let (mut leader, mut cause) = (self.leader.clone(), None);
        loop {
            match timeout_at(deadline, self.attempt(request, &mut leader, within)).await {
                Err(_) => {
                    self.link.close().await;
                    return Err(ControllerError::TimedOut {
                        api: R::API.name,
                        after: within,
                        cause,
                    });
                }
                Ok(Ok(Some(response))) => return Ok(response),
                Ok(Ok(None)) => {}
                Ok(Err(ControllerError::TimedOut { cause: lost, .. })) => cause = lost,
                Ok(Err(error)) => return Err(error),
            }
            let _ = timeout(RETRY_PAUSE, leader.changed()).await;
        }
    }

    /// The APIs of the active controller, each with its first and last version.
    ///
    /// # Errors
    /// See [`ControllerError`].
    pub async fn api_versions(
        &self,
        within: Duration,
    ) -> Result<HashMap<i16, (i16, i16)>, ControllerError> {
        let timed_out =
            |cause| ControllerError::TimedOut { api: "ApiVersions", after: within, cause };
        let mut news = self.leader.clone();
        let connect = async {
            let known = news.wait_for(Option::is_some).await.map(|leader| leader.clone());
            let leader = known.ok().flatten().ok_or(ControllerError::Stopped)?;
            self.link.to(&leader.address).await.map_err(|error| timed_out(Some(error)))
        };
        let connection = timeout(within, connect).await.map_err(|_| timed_out(None))??;
        Ok(connection.api_versions().clone())
    }

    /// Sends a request to the current leader. Returns `None` if it is not the active controller, or
    /// not any more.
    async fn attempt<R: ControllerRequest>(
        &self,
        request: &R,
        news: &mut watch::Receiver<Option<Leader>>,
        within: Duration,
    ) -> Result<Option<R::Response>, ControllerError> {
        let lost = |error: ConnectionError| match error.retriable() {
            true => {
                ControllerError::TimedOut { api: R::API.name, after: within, cause: Some(error) }
            }
            false => ControllerError::Unsupported(error),
        };
        let known = news.wait_for(Option::is_some).await.map(|leader| leader.clone());
        let Some(leader) = known.map_err(|_| ControllerError::Stopped)? else { return Ok(None) };
        let is_other = |now: &Option<Leader>| now.as_ref().is_some_and(|now| *now != leader);
        // A machine that is gone refuses no connection.
        let connection = tokio::select! {
            biased;
            connection = self.link.to(&leader.address) => connection.map_err(lost)?,
            _ = news.wait_for(is_other) => return Ok(None),
        };
        tokio::select! {
            biased;
            response = connection.call(request, within) => {
                let response = response.map_err(lost)?;
                Ok((!R::is_misdirected(&response)).then_some(response))
            }
            _ = news.wait_for(is_other) => {
                connection.close();
                Ok(None)
            }
        }
    }
}
