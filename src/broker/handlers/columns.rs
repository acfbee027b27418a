//! The columns of the table of APIs.

/// Declares the table. A row is `module::Request, VERSIONS, Listeners, (RIGHTS);`, and its handler is
/// `apis::module::handle`. `from N` advertises older versions, and `by` names a shared handler.
/// The rights are one of:
/// - `open`: everyone may send the request;
/// - `needs Operation Resource`: one right on the cluster, or on the request's `group_id`;
/// - `guarded NAME = Operation Resource, …`: constants for an `impl Guarded` beside the handler. After a
///   semicolon follow the constants of other rows that the guard checks too;
/// - `in klog_dispatch`: that crate has the handler, the guard and the rights.
macro_rules! apis {
    ($d:tt $($module:ident::$request:ident, $min:literal..=$max:literal $(from $from:literal)?,
        $listeners:ident $(by $handler:ident)?, $rights:tt;)*) => {
        /// Every API, by key.
        pub const APIS: &[klog_dispatch::Served] = &[$(klog_dispatch::Served {
            api: <klog_wire::$module::$request as klog_wire::Request>::API,
            min: $min,
            max: $max,
            advertised_min: [$($from,)? $min][0],
            listeners: klog_dispatch::Listeners::$listeners,
            rights: apis!(@list $module $rights),
            handle: apis!(@handle $module::$request $($handler)? $rights),
        },)*];

        $(apis!(@guard $module::$request $rights);)*

        /// Calls the given macro with every request that klog knows, for tests of all messages.
        #[doc(hidden)]
        #[macro_export]
        macro_rules! for_every_request {
            ($d callback:ident) => { $d callback! { $($d crate::wire::$module::$request,)* } };
        }
    };
    (@handle $module:ident::$request:ident (in klog_dispatch)) => { klog_dispatch::$module::serve };
    (@handle $module:ident::$request:ident ($($rights:tt)*)) => { apis!(@handle $module::$request $module ()) };
    (@handle $module:ident::$request:ident $handler:ident $rights:tt) => {
        |node, origin, header, rest| {
            let handler = super::authorization::guarded::<klog_wire::$module::$request>(super::apis::$handler::handle);
            klog_dispatch::dispatch::handle(node, origin, header, rest, handler)
        }
    };
    (@guard $module:ident::$request:ident (in klog_dispatch)) => {};
    (@right $operation:ident $resource:ident) => {
        super::authorization::Right {
            operation: klog_auth::Operation::$operation,
            resource: klog_auth::ResourceType::$resource,
        }
    };
    (@list $module:ident (in klog_dispatch)) => { klog_dispatch::$module::RIGHTS };
    (@list $module:ident (open)) => { &[] };
    (@list $module:ident (needs $operation:ident $resource:ident)) => { &[apis!(@right $operation $resource)] };
    (@list $module:ident (guarded $($name:ident = $operation:ident $resource:ident),* $(; $($shared:ident),+)?)) => {
        &[$($name,)* $($($shared),+)?]
    };
    (@guard $module:ident::$request:ident (guarded $($name:ident = $operation:ident $resource:ident),* $(; $($shared:ident),+)?)) => {
        $(pub(crate) const $name: super::authorization::Right = apis!(@right $operation $resource);)*
    };
    (@guard $module:ident::$request:ident (open)) => {
        impl super::authorization::Guarded for klog_wire::$module::$request {
            fn authorize(&mut self, _: &super::authorization::Access) -> super::authorization::Checked<Self::Response> {
                super::authorization::Checked::Allowed
            }
        }
    };
    (@guard $module:ident::$request:ident (needs $operation:ident $resource:ident)) => {
        impl super::authorization::Guarded for klog_wire::$module::$request {
            fn authorize(&mut self, access: &super::authorization::Access) -> super::authorization::Checked<Self::Response> {
                access.require(apis!(@right $operation $resource), apis!(@name self $resource))
            }
        }
    };
    (@name $request:ident Cluster) => { klog_auth::CLUSTER_NAME };
    (@name $request:ident Group) => { &$request.group_id };
}
pub(super) use apis;
