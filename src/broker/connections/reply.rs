//! Replies of handlers, and their encoding as frames.

use std::future::Future;
use std::pin::Pin;

use klog_os::{Chunk, FileSlice};
use klog_wire::{EncodeError, Encoder, Piece, Request, encode_response_header};

/// A response, with the file slices that belong into it.
#[derive(Debug)]
pub struct Answer<T> {
    pub response: T,
    /// The file slices of each slot in the response, by the slot's index.
    pub slots: Vec<Vec<FileSlice>>,
}

impl<T> From<T> for Answer<T> {
    fn from(response: T) -> Answer<T> {
        Answer { response, slots: Vec::new() }
    }
}

/// The return value of a handler. Handlers are called in the order of a connection's requests, so
/// their effects happen in this order if they happen before the handler returns.
pub enum Reply<T> {
    /// A finished answer.
    Ready(Answer<T>),
    /// A pending answer. The connection's next requests are served meanwhile; their responses are
    /// sent after this one.
    Later(Pin<Box<dyn Future<Output = Answer<T>> + Send>>),
    /// The request keeps a processor busy for long: this closure serves it, on a thread of the
    /// [`HeavyPool`](super::heavy_pool::HeavyPool). The connection's next requests wait for it.
    Offload(Box<dyn FnOnce() -> Reply<T> + Send>),
    /// The request waits for another broker: this future serves it. The connection's next requests
    /// wait for it.
    Blocked(Pin<Box<dyn Future<Output = Reply<T>> + Send>>),
    /// No response: acks=0.
    Silent,
    /// Close the connection.
    Close,
}

impl<T> Reply<T> {
    /// A pending answer.
    pub fn later<A: Into<Answer<T>>>(answer: impl Future<Output = A> + Send + 'static) -> Reply<T> {
        Reply::Later(Box::pin(async move { answer.await.into() }))
    }

    /// Completes the response before it is sent. The connection is closed if there is none.
    pub fn completed(self, complete: Box<dyn FnOnce(&mut T) + Send>) -> Reply<T>
    where
        T: Send + 'static,
    {
        let completed = |mut answer: Answer<T>, complete: Box<dyn FnOnce(&mut T) + Send>| {
            complete(&mut answer.response);
            answer
        };
        match self {
            Reply::Ready(answer) => Reply::Ready(completed(answer, complete)),
            Reply::Later(answer) => {
                Reply::Later(Box::pin(async move { completed(answer.await, complete) }))
            }
            Reply::Offload(serve) => Reply::Offload(Box::new(move || serve().completed(complete))),
            Reply::Blocked(reply) => {
                Reply::Blocked(Box::pin(async move { reply.await.completed(complete) }))
            }
            Reply::Silent | Reply::Close => Reply::Close,
        }
    }

    /// A finished answer.
    pub fn ready(answer: impl Into<Answer<T>>) -> Reply<T> {
        Reply::Ready(answer.into())
    }
}

/// Encodes an answer as a frame: length, header, and body with the file slices in their slots.
///
/// # Errors
/// The handler set a field that the version does not have: a bug.
pub fn frame<R: Request>(
    answer: &Answer<R::Response>,
    version: i16,
    correlation_id: i32,
) -> Result<Vec<Chunk>, EncodeError> {
    let mut out = Encoder::for_frame();
    encode_response_header(R::API, version, correlation_id, &mut out);
    R::encode_response(&answer.response, version, &mut out)?;
    chunks_of(out, &answer.slots)
}

fn chunks_of(out: Encoder, slots: &[Vec<FileSlice>]) -> Result<Vec<Chunk>, EncodeError> {
    let mut chunks = Vec::new();
    for piece in out.finish_frame()? {
        match piece {
            Piece::Bytes(bytes) => chunks.push(Chunk::Bytes(bytes)),
            Piece::Slot { index, .. } => {
                chunks.extend(slots[index].iter().cloned().map(Chunk::File))
            }
        }
    }
    Ok(chunks)
}
