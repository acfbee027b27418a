//! A row of the table of APIs.

use std::sync::Arc;

use bytes::Bytes;

use super::authorization::Right;
use super::node::Node;
use klog_connections::{Dispatched, Origin, Refusal};
use klog_wire::{Api, RequestHeader};

/// A served API.
#[derive(Clone, Copy, Debug)]
pub struct Served {
    pub api: Api,
    /// The first served version.
    pub min: i16,
    /// The last served version.
    pub max: i16,
    /// The first advertised version.
    pub advertised_min: i16,
    pub listeners: Listeners,
    /// The rights that a request may need.
    pub rights: &'static [Right],
    pub handle: fn(&Arc<Node>, Origin, RequestHeader, Bytes) -> Result<Dispatched, Refusal>,
}

/// The listeners that serve an API.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Listeners {
    Brokers,
    Controllers,
    Both,
    /// Both; a broker forwards the request to the active controller (KIP-590).
    Forwarded,
    /// The same, but a node without a cluster has no such API.
    ForwardedOnly,
}

impl Served {
    pub fn find(apis: &[Served], key: i16) -> Option<&Served> {
        apis.iter().find(|served| served.api.key == key)
    }

    /// The APIs that every broker serves its clients.
    pub fn by_brokers(apis: &[Served]) -> impl Iterator<Item = &Served> {
        apis.iter()
            .filter(|it| !matches!(it.listeners, Listeners::Controllers | Listeners::ForwardedOnly))
    }

    pub fn by_controllers(apis: &[Served]) -> impl Iterator<Item = &Served> {
        apis.iter().filter(|it| it.listeners != Listeners::Brokers)
    }

    pub fn is_forwarded(&self) -> bool {
        matches!(self.listeners, Listeners::Forwarded | Listeners::ForwardedOnly)
    }
}
