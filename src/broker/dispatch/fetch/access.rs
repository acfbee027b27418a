//! Which partitions the client of a fetch may read. A session has partitions that the request does not
//! name, so each fetch checks them all.

use std::sync::Arc;

use crate::Node;
use crate::authorization::{Access, Checked, Right};
use klog_auth::{CLUSTER_NAME, Operation, ResourceType};
use klog_base::ErrorCode;
use klog_connections::Origin;
use klog_wire::fetch::{FetchRequest, FetchResponse};

pub const FETCH: Right = Right::new(Operation::Read, ResourceType::Topic);
pub(crate) const REPLICATE: Right = Right::new(Operation::ClusterAction, ResourceType::Cluster);
pub const RIGHTS: &[Right] = &[FETCH, REPLICATE];

#[derive(Clone, Debug)]
pub(crate) enum FetchAccess {
    All,
    /// A replica that is none of the cluster.
    None,
    Consumer(Box<Access>),
}

impl FetchAccess {
    pub(crate) fn new(
        node: &Arc<Node>,
        origin: &Origin,
        version: i16,
        is_replica: bool,
    ) -> FetchAccess {
        match Access::new::<FetchRequest>(node, origin, version) {
            None => FetchAccess::All,
            Some(access) if !is_replica => FetchAccess::Consumer(Box::new(access)),
            Some(access) if access.allows(REPLICATE, CLUSTER_NAME) => FetchAccess::All,
            Some(_) => FetchAccess::None,
        }
    }

    /// The error for an id that no topic has.
    pub(crate) fn unknown_id(&self) -> ErrorCode {
        match self {
            FetchAccess::All => ErrorCode::UnknownTopicId,
            FetchAccess::None => FETCH.error(),
            FetchAccess::Consumer(access) => access.unknown_id(),
        }
    }

    pub(crate) fn check(&self, topic: &str) -> Result<(), ErrorCode> {
        let allowed = match self {
            FetchAccess::All => true,
            FetchAccess::None => false,
            FetchAccess::Consumer(access) => access.allows(FETCH, topic),
        };
        if allowed { Ok(()) } else { Err(FETCH.error()) }
    }
}

/// On a controllers' listener, this is the metadata log. A broker's handler knows the partitions of
/// a fetch session, which the request does not name, and checks them itself.
pub(super) fn authorize(_: &mut FetchRequest, access: &Access) -> Checked<FetchResponse> {
    if !access.for_controller || access.allows_cluster(REPLICATE) {
        return Checked::Allowed;
    }
    let error_code = REPLICATE.error().to_wire();
    Checked::Refused(FetchResponse { error_code, ..Default::default() })
}
