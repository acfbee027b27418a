//! Asks controllers which cluster they belong to.
//!
//! A controller of klog whose metadata log has no record yet sets klog's own tag in its response to
//! DescribeCluster. Only such controllers may found a cluster together. klog's second tag has the
//! [`NodeFacts`], as JSON.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use klog_base::{ErrorCode, Order as _, TopicId, with_causes};
use klog_net::{ConnectionError, ConnectionSettings, RequestConnection};
use klog_os::TaskSet;
use klog_wire::UnknownTags;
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

/// A controller's description of itself. Apache Kafka and released versions of klog send none.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeFacts {
    pub node: i32,
    /// Its own address for controllers, unless it waits.
    pub address: Option<String>,
    /// The controller is starting, and takes no part in a quorum yet.
    pub waits: bool,
    /// While it waits: its `controller.quorum.bootstrap.servers`.
    pub servers: Vec<String>,
    /// While it waits: the end of its metadata log.
    pub end: i64,
    pub is_active: bool,
    /// The time of the fork that began its generation, and that generation's id; `None` in the first.
    pub fork: Option<(i64, String)>,
    /// The id of the cluster that its own is a copy of.
    pub copy_of: Option<String>,
    /// The nodes in its metadata.
    pub nodes: Vec<KnownNode>,
}

#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct KnownNode {
    pub id: i32,
    /// Its address for controllers.
    pub controller: Option<String>,
    /// Its addresses as a broker.
    pub broker: Vec<String>,
}

impl NodeFacts {
    /// The tags of a response. `is_empty`: the controller has no metadata.
    pub fn tags(&self, is_empty: bool) -> UnknownTags {
        let json = serde_json::to_vec(self).ok().map(Bytes::from);
        UnknownTags::klog_flag(is_empty).with_klog_detail(json)
    }
}

/// The outcome of a question to one address.
#[derive(Clone, Debug)]
pub struct Surveyed {
    pub address: String,
    pub heard: Heard,
    pub facts: Option<NodeFacts>,
}

impl Surveyed {
    /// Whether a controller of this cluster has answered, and takes part in its quorum.
    pub fn runs_in(&self, cluster_id: &str) -> bool {
        matches!(&self.heard, Heard::Member(id) if id == cluster_id)
            && self.facts.as_ref().is_none_or(|facts| !facts.waits)
    }

    fn of(address: String, response: &DescribeClusterResponse) -> Surveyed {
        let json = response.unknown_tags.klog_detail();
        let facts: Option<NodeFacts> = json.and_then(|json| serde_json::from_slice(json).ok());
        let id = Some(response.cluster_id.to_string()).filter(|id| !id.is_empty());
        let heard = match (id, ErrorCode::from_wire(response.error_code)) {
            (id, _) if response.unknown_tags.klog().is_some() => Heard::Empty(id),
            (Some(id), _) => Heard::Member(id),
            (None, ErrorCode::None) if facts.as_ref().is_some_and(|facts| facts.end > 0) => {
                Heard::Nothing("it has metadata, and is starting".into())
            }
            (None, ErrorCode::None) => Heard::Nothing("it has partitions, but no metadata".into()),
            (None, code) => Heard::Nothing(code.to_string()),
        };
        Surveyed { address, heard, facts }
    }
}

impl Heard {
    pub fn cluster_id(&self) -> Option<&str> {
        match self {
            Heard::Member(id) | Heard::Empty(Some(id)) => Some(id),
            Heard::Empty(None) | Heard::Nothing(_) => None,
        }
    }
}

/// Asks all `addresses` at the same time. The answers are in their order.
pub async fn survey(addresses: &[String], settings: &ConnectionSettings) -> Vec<Surveyed> {
    survey_as_active(addresses, settings, None).await
}

/// The same for an active controller. It tells its generation, so that another branch notices it too.
pub async fn survey_as_active(
    addresses: &[String],
    settings: &ConnectionSettings,
    generation: Option<TopicId>,
) -> Vec<Surveyed> {
    let mut asked = TaskSet::default();
    for (at, address) in addresses.iter().cloned().enumerate() {
        let settings = settings.clone();
        asked.spawn(async move {
            let answer = tokio::time::timeout(TIMEOUT, ask(&address, &settings, generation)).await;
            let why = match answer {
                Ok(Ok(response)) => return (at, Surveyed::of(address, &response)),
                Ok(Err(error)) => with_causes(&error),
                Err(_) => format!("no answer within {TIMEOUT:?}"),
            };
            (at, Surveyed { address, heard: Heard::Nothing(why), facts: None })
        });
    }
    let mut answers = asked.join_all().await;
    answers.order_by_key(|(at, _)| *at);
    answers.into_iter().map(|(_, surveyed)| surveyed).collect()
}

pub(super) async fn ask(
    address: &str,
    settings: &ConnectionSettings,
    generation: Option<TopicId>,
) -> Result<DescribeClusterResponse, ConnectionError> {
    let connection = RequestConnection::open(address, settings).await?;
    let request = DescribeClusterRequest {
        endpoint_type: CONTROLLERS,
        unknown_tags: UnknownTags::of_klog(generation.map(|id| Bytes::copy_from_slice(&id.0))),
        ..Default::default()
    };
    let response = connection.call(&request, settings.request_timeout).await;
    connection.close();
    response
}
