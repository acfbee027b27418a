//! The columns of the table of APIs.

use std::sync::Arc;

use bytes::Bytes;

use super::authorization::Right;
use super::node::Node;
use super::table::APIS;
use crate::server::{Dispatched, Origin, Refusal};
use crate::wire::{Api, RequestHeader};

/// A served API.
#[derive(Clone, Copy)]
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
    pub(super) handle: fn(&Arc<Node>, Origin, RequestHeader, Bytes) -> Result<Dispatched, Refusal>,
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
    pub fn find(key: i16) -> Option<&'static Served> {
        APIS.iter().find(|served| served.api.key == key)
    }

    /// The APIs that every broker serves its clients.
    pub fn by_brokers() -> impl Iterator<Item = &'static Served> {
        APIS.iter()
            .filter(|it| !matches!(it.listeners, Listeners::Controllers | Listeners::ForwardedOnly))
    }

    pub fn by_controllers() -> impl Iterator<Item = &'static Served> {
        APIS.iter().filter(|it| it.listeners != Listeners::Brokers)
    }

    pub fn is_forwarded(&self) -> bool {
        matches!(self.listeners, Listeners::Forwarded | Listeners::ForwardedOnly)
    }
}

/// Declares the table. A row is `module::Request, VERSIONS, Listeners, (RIGHTS);`, and its handler is
/// `handlers::module::handle`. `from N` advertises older versions, and `by` names a shared handler.
/// The rights are one of:
/// - `open`: everyone may send the request;
/// - `needs Operation Resource`: one right on the cluster, or on the request's `group_id`;
/// - `guarded NAME = Operation Resource, …`: constants for an `impl Guarded` beside the handler.
macro_rules! apis {
    ($d:tt $($module:ident::$request:ident, $min:literal..=$max:literal $(from $from:literal)?,
        $listeners:ident $(by $handler:ident)?, $rights:tt;)*) => {
        /// Every API, by key.
        pub const APIS: &[super::served::Served] = &[$(super::served::Served {
            api: <crate::wire::$module::$request as crate::wire::Request>::API,
            min: $min,
            max: $max,
            advertised_min: [$($from,)? $min][0],
            listeners: super::served::Listeners::$listeners,
            rights: apis!(@list $rights),
            handle: |node, origin, header, rest| {
                let handler = apis!(@handler $($handler)? $module);
                super::dispatch::handle::<crate::wire::$module::$request>(node, origin, header, rest, handler)
            },
        },)*];

        $(apis!(@guard $module::$request $rights);)*

        /// Calls the given macro with every request that klog knows, for tests of all messages.
        #[doc(hidden)]
        #[macro_export]
        macro_rules! for_every_request {
            ($d callback:ident) => { $d callback! { $($d crate::wire::$module::$request,)* } };
        }
    };
    (@handler $handler:ident $($unused:ident)?) => { super::handlers::$handler::handle };
    (@right $operation:ident $resource:ident) => {
        super::authorization::Right {
            operation: crate::auth::Operation::$operation,
            resource: crate::auth::ResourceType::$resource,
        }
    };
    (@list (open)) => { &[] };
    (@list (needs $operation:ident $resource:ident)) => { &[apis!(@right $operation $resource)] };
    (@list (guarded $($name:ident = $operation:ident $resource:ident),*)) => { &[$($name),*] };
    (@guard $module:ident::$request:ident (guarded $($name:ident = $operation:ident $resource:ident),*)) => {
        $(pub const $name: super::authorization::Right = apis!(@right $operation $resource);)*
    };
    (@guard $module:ident::$request:ident (open)) => {
        impl super::authorization::Guarded for crate::wire::$module::$request {
            fn authorize(&mut self, _: &super::authorization::Access) -> super::authorization::Checked<Self::Response> {
                super::authorization::Checked::Allowed
            }
        }
    };
    (@guard $module:ident::$request:ident (needs $operation:ident $resource:ident)) => {
        impl super::authorization::Guarded for crate::wire::$module::$request {
            fn authorize(&mut self, access: &super::authorization::Access) -> super::authorization::Checked<Self::Response> {
                access.require(apis!(@right $operation $resource), apis!(@name self $resource))
            }
        }
    };
    (@name $request:ident Cluster) => { crate::auth::CLUSTER_NAME };
    (@name $request:ident Group) => { &$request.group_id };
}
pub(super) use apis;
