//! Which partitions the client of a fetch may read. A session has partitions that the request does not
//! name, so each fetch checks them all.

use std::sync::Arc;

use crate::auth::CLUSTER_NAME;
use crate::base::ErrorCode;
use crate::broker::authorization::Access;
use crate::broker::authorization::rights::{FETCH, REPLICATE};
use crate::broker::dispatch::Origin;
use crate::broker::node::Node;
use crate::wire::fetch::FetchRequest;

#[derive(Clone, Debug)]
pub enum FetchAccess {
    All,
    /// A replica that is none of the cluster.
    None,
    Consumer(Box<Access>),
}

impl FetchAccess {
    pub fn new(node: &Arc<Node>, origin: &Origin, version: i16, is_replica: bool) -> FetchAccess {
        match Access::new::<FetchRequest>(node, origin, version) {
            None => FetchAccess::All,
            Some(access) if !is_replica => FetchAccess::Consumer(Box::new(access)),
            Some(access) if access.allows(REPLICATE, CLUSTER_NAME) => FetchAccess::All,
            Some(_) => FetchAccess::None,
        }
    }

    /// The error for an id that no topic has.
    pub fn unknown_id(&self) -> ErrorCode {
        match self {
            FetchAccess::All => ErrorCode::UnknownTopicId,
            FetchAccess::None => FETCH.error(),
            FetchAccess::Consumer(access) => access.unknown_id(),
        }
    }

    pub fn check(&self, topic: &str) -> Result<(), ErrorCode> {
        let allowed = match self {
            FetchAccess::All => true,
            FetchAccess::None => false,
            FetchAccess::Consumer(access) => access.allows(FETCH, topic),
        };
        if allowed { Ok(()) } else { Err(FETCH.error()) }
    }
}
