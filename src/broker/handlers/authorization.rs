//! The guards of requests. Each request has a [`Guarded`] implementation: from its row in the table
//! of APIs, or beside its handler.

pub(crate) use klog_dispatch::authorization::*;

use crate::table::{CREATE_ANY_TOPIC, CREATE_TOPIC};
use klog_base::ErrorCode;
use klog_connections::Reply;
use klog_dispatch::Call;
use klog_dispatch::dispatch::Handler;
use klog_wire::Request;

/// A request whose rights are known.
pub(crate) trait Guarded: Request {
    /// Takes out of the request what the client may not do.
    fn authorize(&mut self, access: &Access) -> Checked<Self::Response>;

    /// How often the request repeats a resource whose description is much longer than its name.
    fn repetitions(&self) -> usize {
        0
    }
}

/// The check before a topic that a client causes to exist, through whichever API.
pub(crate) fn check_creation(access: &Access, name: &str) -> Result<Pass, ErrorCode> {
    access.check_either(CREATE_ANY_TOPIC, CREATE_TOPIC, name)
}

/// Puts a request's guard in front of its handler.
pub(crate) fn guarded<R: Guarded>(handle: fn(Call<R>) -> Reply<R::Response>) -> Handler<R> {
    Handler { repetitions: R::repetitions, authorize: R::authorize, handle }
}
