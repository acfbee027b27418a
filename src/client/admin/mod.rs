//! The admin client: topics, partitions, configs, groups, transactions and brokers.
//!
//! Each call handles many items at once and returns one result per item. Retriable errors are
//! retried within the client's `api_timeout`.

mod acls;
mod brokers;
mod checksums;
mod cluster;
mod configs;
mod coordinator;
mod features;
mod first_records;
mod groups;
mod named_configs;
mod partitions;
mod quorum;
mod quotas;
mod reassignments;
mod replace_configs;
mod samples;
#[cfg(test)]
mod tests;
mod text_enum;
mod tokens;
mod topic_defaults;
mod topics;
mod transactions;
mod trash;
mod users;

use std::time::Duration;

pub use brokers::RegisteredBroker;
pub use checksums::{BatchChecksum, ReplicaBatches};
pub use cluster::{BrokerInfo, ClusterDescription, Features, LogDir, LogDirPartition};
pub use configs::{ConfigChange, ConfigEntry, ConfigOp, ConfigResource, ConfigSource};
pub use features::{FeatureDowngrade, FeatureUpdate};
pub use first_records::{FirstRecord, OffsetRange};
pub use groups::{
    GroupDescription, GroupListing, GroupMember, GroupState, GroupType, MemberAssignment,
    ShareOffset,
};
pub use named_configs::ConfigOwner;
pub use partitions::{ActiveProducer, ListedOffset, OffsetSpec, Reassignment};
pub use quorum::{QuorumDescription, QuorumEndpoint, QuorumReplica};
pub use quotas::ClientQuota;
pub use reassignments::ReplicaMove;
pub use tokens::DelegationToken;
pub use topics::{CreatedTopic, NewTopic, PartitionDescription, TopicDescription, TopicListing};
pub use transactions::{
    FencedProducer, OpenTransaction, TransactionDescription, TransactionFilter, TransactionListing,
    TransactionState,
};
pub use trash::{DeletedTopic, Trash};
pub use users::ScramUser;

use tokio::time::Instant;

use super::error::ClientError;
use super::handle::Client;
use klog_base::ErrorCode;

/// Administers the cluster of a [`Client`].
#[derive(Clone, Debug)]
pub struct Admin {
    client: Client,
}

impl Admin {
    /// Shares the client's connections.
    pub fn new(client: &Client) -> Admin {
        Admin { client: client.clone() }
    }

    /// Sends a request to every broker. Retriable errors are retried within `api_timeout`. Returns
    /// node ids with results.
    async fn call_every_broker<T, F>(
        &self,
        ask: impl Fn(i32) -> F,
    ) -> Result<Vec<(i32, T)>, ClientError>
    where
        F: Future<Output = Result<T, ClientError>>,
    {
        let give_up_at = Instant::now() + self.client.config().api_timeout;
        let (mut out, mut failures) = (Vec::new(), 0);
        let mut left: Vec<i32> = self.client.cluster().brokers.keys().copied().collect();
        while let Some(broker) = left.pop() {
            match ask(broker).await {
                Ok(response) => {
                    failures = 0;
                    out.push((broker, response));
                }
                Err(cause) => {
                    self.client.refresh_metadata();
                    if !self.client.pause_before_retry(&cause, &mut failures, give_up_at).await {
                        return Err(cause);
                    }
                    left.push(broker);
                }
            }
        }
        Ok(out)
    }

    /// The time in which a broker must complete a change.
    fn broker_timeout_ms(&self) -> i32 {
        millis(self.client.config().request_timeout)
    }
}

/// Whether the broker refused the request because it is not the controller. Before KRaft, brokers
/// do not forward such requests.
fn is_not_controller(codes: impl IntoIterator<Item = i16>) -> bool {
    let mut codes = codes.into_iter().peekable();
    codes.peek().is_some() && codes.all(|code| code == ErrorCode::NotController.to_wire())
}

fn millis(duration: Duration) -> i32 {
    i32::try_from(duration.as_millis()).unwrap_or(i32::MAX)
}

/// Refuses filters that the broker's version of the request lacks. Each filter is a pair: whether
/// it is used, and the version that it requires.
fn refuse_filters(
    version: i16,
    filters: [(bool, i16); 2],
    what: impl Fn() -> String,
) -> Result<(), ClientError> {
    let unknown = filters.into_iter().find(|(asked, needed)| *asked && version < *needed);
    unknown.map_or(Ok(()), |(_, needed)| {
        let message = Some(format!(
            "the filter needs version {needed} of the request; the broker supports {version}"
        ));
        Err(ClientError::Refused { what: what(), code: ErrorCode::UnsupportedVersion, message })
    })
}
