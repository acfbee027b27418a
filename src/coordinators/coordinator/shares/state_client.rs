//! Asks the share coordinator of a key, on this broker or on another one, and retries while it moves.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout_at};

use super::store::ShareCoordinator;
use crate::leadership::{Durable, until_durable};
use crate::topic::CoordinatorTopic;
use klog_base::{ErrorCode, backoff};
use klog_interbroker::Peers;
use klog_partition::Storage;
use klog_share::{ShareKey, ShareState, StateRange, StateUpdate};
use klog_wire::{
    Request, delete_share_group_state as delete, initialize_share_group_state as initialize,
    read_share_group_state as read, read_share_group_state_summary as summary,
    write_share_group_state as write,
};

/// After this time a call fails with COORDINATOR_NOT_AVAILABLE.
const PATIENCE: Duration = Duration::from_secs(15);
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// A request for one partition.
macro_rules! request {
    ($key:ident, $module:ident::$request:ident, $topic:ident { $($field:ident: $value:expr),* }) => {
        $module::$request {
            group_id: $key.group.clone(),
            topics: vec![$module::$topic {
                topic_id: $key.topic_id,
                partitions: vec![$module::PartitionData {
                    partition: $key.partition,
                    $($field: $value,)*
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        }
    };
}

/// The result of the only partition in a response.
macro_rules! result {
    ($response:ident) => {{
        let mut all = $response.results.into_iter().flat_map(|topic| topic.partitions);
        let only = all.next().ok_or(ErrorCode::UnknownServerError)?;
        match ErrorCode::from_wire(only.error_code) {
            ErrorCode::None => Ok(only),
            code => Err(code),
        }
    }};
}

/// The methods fail as those of [`ShareCoordinator`] do.
#[derive(Debug)]
pub struct StateClient {
    pub coordinator: Arc<ShareCoordinator>,
    pub(super) storage: Arc<Storage>,
    pub(super) peers: Option<Arc<Peers>>,
}

impl StateClient {
    pub fn new(storage: Arc<Storage>, peers: Option<Arc<Peers>>) -> StateClient {
        StateClient {
            coordinator: Arc::new(ShareCoordinator::new(storage.clone())),
            storage,
            peers,
        }
    }

    pub async fn initialize(
        &self,
        key: &ShareKey,
        epoch: i32,
        start: i64,
    ) -> Result<(), ErrorCode> {
        let request = || {
            request!(
                key,
                initialize::InitializeShareGroupStateRequest,
                InitializeStateData { state_epoch: epoch, start_offset: start }
            )
        };
        self.call(key, |it| it.initialize(key, epoch, start), request, |it| result!(it).map(drop))
            .await
    }

    pub async fn read(&self, key: &ShareKey, epoch: i32) -> Result<ShareState, ErrorCode> {
        let request = || {
            request!(key, read::ReadShareGroupStateRequest, ReadStateData { leader_epoch: epoch })
        };
        let state = |it: read::PartitionResult| ShareState {
            ranges: it.state_batches.iter().map(StateRange::from).collect(),
            ..ShareState::new(it.state_epoch, it.start_offset)
        };
        self.call(key, |it| it.read(key, epoch), request, |it| result!(it).map(state)).await
    }

    /// `epochs` are those of the leader and of the state.
    pub async fn write(
        &self,
        key: &ShareKey,
        epochs: (i32, i32),
        update: &StateUpdate,
    ) -> Result<(), ErrorCode> {
        let request = || {
            request!(
                key,
                write::WriteShareGroupStateRequest,
                WriteStateData {
                    leader_epoch: epochs.0,
                    state_epoch: epochs.1,
                    start_offset: update.start,
                    delivery_complete_count: update.complete,
                    state_batches: update.ranges.iter().map(Into::into).collect()
                }
            )
        };
        self.call(key, |it| it.write(key, epochs, update), request, |it| result!(it).map(drop))
            .await
    }

    pub async fn delete(&self, key: &ShareKey) -> Result<(), ErrorCode> {
        let request = || request!(key, delete::DeleteShareGroupStateRequest, DeleteStateData {});
        self.call(key, |it| it.delete(key), request, |it| result!(it).map(drop)).await
    }

    pub async fn summary(&self, key: &ShareKey) -> Result<ShareState, ErrorCode> {
        let request =
            || request!(key, summary::ReadShareGroupStateSummaryRequest, ReadStateSummaryData {});
        let state = |it: summary::PartitionResult| ShareState {
            leader_epoch: it.leader_epoch,
            complete: it.delivery_complete_count,
            ..ShareState::new(it.state_epoch, it.start_offset)
        };
        self.call(key, |it| it.summary(key), request, |it| result!(it).map(state)).await
    }

    async fn call<R: Request, T>(
        &self,
        key: &ShareKey,
        local: impl Fn(&ShareCoordinator) -> Result<(T, Durable), ErrorCode>,
        request: impl Fn() -> R,
        read: impl Fn(R::Response) -> Result<T, ErrorCode>,
    ) -> Result<T, ErrorCode> {
        use ErrorCode::{CoordinatorLoadInProgress, CoordinatorNotAvailable, NotCoordinator};
        let deadline = Instant::now() + PATIENCE;
        let mut failures = 0;
        loop {
            let attempt = async {
                let leader =
                    CoordinatorTopic::Shares.leader_for(&self.storage.image(), &key.to_string());
                let leader = leader.ok_or(CoordinatorNotAvailable)?;
                match self.peers.as_ref().filter(|_| leader != self.storage.config.node_id) {
                    Some(peers) => {
                        let request = request();
                        read(peers.call(leader, &request).await.map_err(|_| NotCoordinator)?)
                    }
                    None => {
                        let (answer, durable) = local(&self.coordinator)?;
                        until_durable(durable).await.map(|()| answer)
                    }
                }
            };
            match timeout_at(deadline, attempt).await.unwrap_or(Err(CoordinatorNotAvailable)) {
                // The coordinator may not know a new topic yet.
                Err(
                    CoordinatorNotAvailable
                    | NotCoordinator
                    | CoordinatorLoadInProgress
                    | ErrorCode::RequestTimedOut,
                ) => {}
                Err(ErrorCode::UnknownTopicOrPartition)
                    if self.storage.image().topic_by_id(key.topic_id).is_some() => {}
                done => return done,
            }
            if Instant::now() >= deadline || self.storage.tasks.is_stopping() {
                return Err(CoordinatorNotAvailable);
            }
            sleep(backoff(FIRST_PAUSE, LONGEST_PAUSE, failures)).await;
            failures += 1;
        }
    }

    /// The high watermark of a partition, from its leader.
    pub async fn end_offset(&self, key: &ShareKey) -> Option<i64> {
        use klog_wire::list_offsets::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
        let image = self.storage.image();
        let topic = image.topic_by_id(key.topic_id)?;
        let leader = topic.partitions.get(usize::try_from(key.partition).ok()?)?.leader;
        let Some(peers) = self.peers.as_ref().filter(|_| leader != self.storage.config.node_id)
        else {
            let leadership = super::read::led(&self.storage, key.topic_id, key.partition).ok()?;
            return Some(leadership.partition.log().high_watermark().get());
        };
        let latest = ListOffsetsPartition {
            partition_index: key.partition,
            timestamp: -1,
            ..Default::default()
        };
        let name = topic.name.as_str().into();
        let topics =
            vec![ListOffsetsTopic { name, partitions: vec![latest], ..Default::default() }];
        let request = ListOffsetsRequest { replica_id: -1, topics, ..Default::default() };
        let response = peers.call(leader, &request).await.ok()?;
        let found = response.topics.first()?.partitions.first()?;
        (found.error_code == 0).then_some(found.offset)
    }
}
