//! Keeps a member in its share group.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytestring::ByteString;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::super::coordinator::{Coordinator, CoordinatorType};
use super::super::error::ClientError;
use super::super::handle::{Client, Purpose};
use klog_base::{ErrorCode, TopicId, TopicName, millis};
use klog_wire::share_group_heartbeat::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};

/// The group removes a member that could not leave after its session timeout.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) type Assignment = BTreeSet<(TopicId, i32)>;

#[derive(Clone, Debug)]
pub(super) struct Member {
    client: Client,
    pub group: ByteString,
    pub id: ByteString,
    pub purpose: Purpose,
    coordinator: Arc<Coordinator>,
}

impl Member {
    pub(crate) fn new(client: &Client, group: &str, id: ByteString) -> Member {
        let coordinator = Arc::new(Coordinator::of(CoordinatorType::Group, group.into()));
        let purpose = client.new_member_purpose();
        Member { client: client.clone(), group: group.into(), id, purpose, coordinator }
    }

    /// Sends heartbeats until an error that a retry cannot heal.
    pub(crate) async fn stay(
        self,
        topics: Vec<TopicName>,
        assigned: watch::Sender<Result<Assignment, ClientError>>,
    ) {
        let (mut epoch, mut is_known) = (0, false);
        loop {
            let names = (!is_known).then(|| topics.iter().map(|it| it.as_str().into()).collect());
            let beaten = self.beat(epoch, names).await;
            is_known = beaten.is_ok();
            let error = match beaten {
                Ok(response) => {
                    epoch = response.member_epoch;
                    if let Some(assignment) = response.assignment {
                        let topics = assignment.topic_partitions.iter();
                        let all =
                            topics.flat_map(|it| it.partitions.iter().map(|at| (it.topic_id, *at)));
                        assigned.send_modify(|assigned| *assigned = Ok(all.collect()));
                    }
                    sleep(millis(response.heartbeat_interval_ms.max(1))).await;
                    continue;
                }
                Err(error) => error,
            };
            match error.code() {
                Some(
                    ErrorCode::UnknownMemberId
                    | ErrorCode::FencedMemberEpoch
                    | ErrorCode::GroupIdNotFound,
                ) if epoch != 0 => epoch = 0,
                _ if error.retriable() && !self.client.is_closed() => self.coordinator.forget(),
                _ => return assigned.send_modify(|assigned| *assigned = Err(error)),
            }
            sleep(self.client.config().retry_backoff).await;
        }
    }

    pub(crate) async fn leave(&self) {
        drop(timeout(LEAVE_TIMEOUT, self.beat(-1, None)).await);
    }

    async fn beat(
        &self,
        member_epoch: i32,
        topics: Option<Vec<ByteString>>,
    ) -> Result<ShareGroupHeartbeatResponse, ClientError> {
        let request = ShareGroupHeartbeatRequest {
            group_id: self.group.clone(),
            member_id: self.id.clone(),
            member_epoch,
            subscribed_topic_names: topics,
            ..Default::default()
        };
        let connection = self.coordinator.connection(&self.client, self.purpose).await?;
        let response = connection.call(&request, self.client.config().request_timeout).await?;
        self.check(response.error_code, response.error_message.as_deref()).map(|()| response)
    }

    pub(crate) fn check(&self, code: i16, message: Option<&str>) -> Result<(), ClientError> {
        CoordinatorType::Group.check(&self.group, code, message)
    }
}
