//! Asks controllers which cluster they belong to.
//!
//! A controller of klog whose metadata log has no record yet sets klog's own tag in its response to
//! DescribeCluster. Only such controllers may found a cluster together.

use std::time::Duration;

use tokio::task::JoinSet;

use klog_base::{ErrorCode, Order as _, with_causes};
use klog_net::{ConnectionError, ConnectionSettings, RequestConnection};
use klog_wire::describe_cluster::{DescribeClusterRequest, DescribeClusterResponse};

/// DescribeCluster's number for controllers as the described endpoints (KIP-919).
pub const CONTROLLERS: i8 = 2;
const TIMEOUT: Duration = Duration::from_secs(3);

/// The answer of a controller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Heard {
    /// The controller belongs to the cluster with this id.
    Member(String),
    /// The controller has no metadata, and a cluster id once the founders have agreed on one.
    Empty(Option<String>),
    /// The controller does not tell, for this reason.
    Nothing(String),
}

impl Heard {
    pub fn cluster_id(&self) -> Option<&str> {
        match self {
            Heard::Member(id) | Heard::Empty(Some(id)) => Some(id),
            Heard::Empty(None) | Heard::Nothing(_) => None,
        }
    }

    fn of(response: &DescribeClusterResponse) -> Heard {
        let id = Some(response.cluster_id.to_string()).filter(|id| !id.is_empty());
        match (id, ErrorCode::from_wire(response.error_code)) {
            (id, _) if response.unknown_tags.klog().is_some() => Heard::Empty(id),
            (Some(id), _) => Heard::Member(id),
            (None, ErrorCode::None) => Heard::Nothing("it has partitions, but no metadata".into()),
            (None, code) => Heard::Nothing(code.to_string()),
        }
    }
}

/// Asks all `addresses` at the same time. The answers are in their order.
pub async fn survey(addresses: &[String], settings: &ConnectionSettings) -> Vec<(String, Heard)> {
    let mut asked = JoinSet::new();
    for (at, address) in addresses.iter().cloned().enumerate() {
        let settings = settings.clone();
        asked.spawn(async move {
            let heard = match tokio::time::timeout(TIMEOUT, ask(&address, &settings)).await {
                Ok(Ok(response)) => Heard::of(&response),
                Ok(Err(error)) => Heard::Nothing(with_causes(&error)),
                Err(_) => Heard::Nothing(format!("no answer within {TIMEOUT:?}")),
            };
            (at, address, heard)
        });
    }
    let mut answers = asked.join_all().await;
    answers.order_by_key(|(at, ..)| *at);
    answers.into_iter().map(|(_, address, heard)| (address, heard)).collect()
}

pub(super) async fn ask(
    address: &str,
    settings: &ConnectionSettings,
) -> Result<DescribeClusterResponse, ConnectionError> {
    let connection = RequestConnection::open(address, settings).await?;
    let request = DescribeClusterRequest { endpoint_type: CONTROLLERS, ..Default::default() };
    let response = connection.call(&request, settings.request_timeout).await;
    connection.close();
    response
}
