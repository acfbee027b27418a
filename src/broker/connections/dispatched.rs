//! The outcome of a request, as its connection sees it.

use std::pin::Pin;

use bytestring::ByteString;

use super::authentication::LoginError;
use super::heavy_pool::HeavyPool;
use klog_os::Chunk;
use klog_wire::{DecodeError, EncodeError};

/// A response that is not there yet.
pub(crate) type PendingResponse = Pin<Box<dyn Future<Output = Result<Vec<Chunk>, Refusal>> + Send>>;

/// The result of dispatching a frame.
pub enum Dispatched {
    /// The encoded response.
    Ready(Vec<Chunk>),
    /// The response is pending.
    Later(PendingResponse),
    /// The request has no response.
    Silent,
    /// Run this in the pool for heavy requests, before the connection's next request.
    Offload(HeavyJob),
    /// Wait for this before the connection's next request.
    Blocked(BlockedRequest),
}

/// A request that waits for another broker.
pub(crate) type BlockedRequest = Pin<Box<dyn Future<Output = Result<Dispatched, Refusal>> + Send>>;

/// The part of a heavy request that is still to be served.
pub(crate) type HeavyJob = Box<dyn FnOnce() -> Result<Dispatched, Refusal> + Send>;

/// The reason why the broker closes a connection instead of answering a request.
#[derive(Debug, thiserror::Error)]
pub enum Refusal {
    /// An unknown API, or an unsupported version of it.
    #[error("unsupported version {version} of {api}, from client {client_id:?}; see ApiVersions")]
    NotServed { api: String, version: i16, client_id: ByteString },
    /// A request that is too large for an API without records.
    #[error("a request of {api} has {size} bytes; requests without records may have {limit}")]
    TooLarge { api: String, size: usize, limit: usize },
    /// A short request that asks for a long response.
    #[error("a request of {api} repeats its resources {count} times; the limit is {limit}")]
    Repetitive { api: &'static str, count: usize, limit: usize },
    /// The client has not logged in.
    #[error(transparent)]
    Login(#[from] LoginError),
    /// The request cannot be parsed.
    #[error(transparent)]
    Malformed(#[from] DecodeError),
    /// The handler set a field that the response's version does not have.
    #[error("bug: {0}")]
    Encode(#[from] EncodeError),
    /// The active controller has not handled a request that only it can handle.
    #[error("cannot forward the request to the controller: {0}")]
    Forward(String),
    /// The handler asked to close the connection.
    #[error("request refused")]
    Closed,
    /// The broker has stopped.
    #[error("the broker is stopping")]
    Stopped,
}

impl HeavyPool {
    /// Runs the heavy parts of a request, and waits for the other nodes that it needs first.
    pub async fn advance(
        &self,
        mut dispatched: Result<Dispatched, Refusal>,
    ) -> Result<Dispatched, Refusal> {
        loop {
            dispatched = match dispatched {
                Ok(Dispatched::Offload(job)) => {
                    self.run(job).await.unwrap_or(Err(Refusal::Stopped))
                }
                Ok(Dispatched::Blocked(request)) => request.await,
                served => return served,
            };
        }
    }
}
