//! The steps of a client's login with Kerberos. `klog_kerberos` implements them.

use std::fmt::Debug;

use bytes::Bytes;
use futures_util::future::BoxFuture;

use crate::SecurityError;

/// A client's tickets.
pub trait KerberosLogin: Debug + Send + Sync {
    /// Begins a login at the broker with this advertised host.
    fn begin(&self, host: &str) -> BoxFuture<'_, Result<KerberosStep, SecurityError>>;
}

/// The client's next action.
pub enum KerberosStep {
    Send(Vec<u8>, Box<dyn KerberosExchange>),
    Done,
}

/// A login that waits for the broker's answer.
pub trait KerberosExchange: Send {
    fn respond(
        self: Box<Self>,
        token: Bytes,
    ) -> BoxFuture<'static, Result<KerberosStep, SecurityError>>;

    /// Notes the broker's refusal, and explains it.
    fn refused(&self, message: &str) -> SecurityError;
}
