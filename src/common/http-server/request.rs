//! A request to an API, with the memory that its body and its response take from its user's part.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use hyper::body::{Body as _, Incoming};
use hyper::http::request::Parts;
use rustls::pki_types::CertificateDer;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::{Budget, Page, Reservation};

const BODY_TIME: Duration = Duration::from_secs(30);
/// How long a refusal waits for the rest of the body. Many clients read nothing before they have
/// sent it.
const DISCARD_TIME: Duration = Duration::from_secs(2);
/// How long a response waits for memory.
const MEMORY_TIME: Duration = Duration::from_secs(10);
/// The longest time from the login to the response.
const REQUEST_TIME: Duration = Duration::from_secs(120);
/// Bodies and responses up to this size are not counted, so large ones never hold them up.
const FREE_BYTES: usize = 64 << 10;

/// The bytes of all connections.
pub(crate) struct Memory {
    bodies: Budget,
    responses: Budget,
}

impl Memory {
    pub(crate) fn new() -> Memory {
        let budget = || Budget::new(128 << 20, 32 << 20);
        Memory { bodies: budget(), responses: budget() }
    }
}

pub struct ApiRequest {
    pub head: Parts,
    pub peer: SocketAddr,
    /// The client's certificate, which TLS has verified.
    pub certificate: Option<CertificateDer<'static>>,
    pub(super) body: Incoming,
    pub(super) memory: Arc<Memory>,
    /// The time at which the connection is closed.
    pub(super) deadline: watch::Sender<Instant>,
    /// `None` before the login.
    pub(super) user: Option<String>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum BodyError {
    TooLong,
    /// The client has closed the connection, or is too slow.
    Incomplete,
    /// Other bodies take the memory of this user, or of all.
    NoMemory,
}

/// Bytes that count until their last slice is dropped.
struct Counted {
    bytes: Bytes,
    _reserved: Vec<Reservation>,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl ApiRequest {
    /// The value of a header, if it is text.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.headers.get(name).and_then(|value| value.to_str().ok())
    }

    /// Lifts the deadline for the login, and names the user whose budgets the request takes.
    pub fn log_in(&mut self, user: String) {
        self.user = Some(user);
        self.deadline.send_replace(Instant::now() + REQUEST_TIME);
    }

    pub fn user(&self) -> &str {
        self.user.as_deref().unwrap_or_default()
    }

    /// Whether the body may take counted memory.
    pub fn has_large_body(&self) -> bool {
        self.body.size_hint().exact().is_none_or(|bytes| bytes > FREE_BYTES as u64)
    }

    /// Counts bytes as they arrive, so a mere announcement takes nothing. It never waits for memory:
    /// unfinished bodies would wait for each other.
    ///
    /// # Errors
    /// See [`BodyError`].
    pub async fn read_body(&mut self, max_bytes: usize) -> Result<Bytes, BodyError> {
        if self.body.size_hint().lower() > max_bytes as u64 {
            return Err(BodyError::TooLong);
        }
        let read = async {
            let (mut all, mut reserved) = (BytesMut::new(), Vec::new());
            while let Some(data) = self.next_piece().await? {
                if all.len() + data.len() > max_bytes {
                    return Err(BodyError::TooLong);
                }
                while all.len() + data.len() > (1 + reserved.len()) * FREE_BYTES {
                    let more = self.memory.bodies.try_reserve(self.user(), FREE_BYTES);
                    reserved.push(more.ok_or(BodyError::NoMemory)?);
                }
                all.extend_from_slice(&data);
            }
            Ok(Bytes::from_owner(Counted { bytes: all.freeze(), _reserved: reserved }))
        };
        timeout(BODY_TIME, read).await.unwrap_or(Err(BodyError::Incomplete))
    }

    pub(super) async fn discard_body(&mut self) {
        // Reading would ask such a client for its body.
        if self.header("expect").is_none() {
            let discard = async { while let Ok(Some(_)) = self.next_piece().await {} };
            // With an unread rest, the connection ends after the response.
            let _ = timeout(DISCARD_TIME, discard).await;
        }
    }

    async fn next_piece(&mut self) -> Result<Option<Bytes>, BodyError> {
        let frame = poll_fn(|cx| Pin::new(&mut self.body).poll_frame(cx)).await.transpose();
        Ok(frame.map_err(|_| BodyError::Incomplete)?.map(|it| it.into_data().unwrap_or_default()))
    }

    /// Makes a page that counts until the client has read it. A page that does not fit is dropped,
    /// and made again once there is memory. `None` if that takes too long.
    pub async fn counted<F: Future<Output = Page>>(&self, make: impl Fn() -> F) -> Option<Page> {
        let (budget, mut awaited) = (&self.memory.responses, None);
        loop {
            let page = make().await;
            let size = page.text.len();
            if size <= FREE_BYTES {
                return Some(page);
            }
            let enough = awaited.filter(|it| budget.covers(it, size));
            if let Some(reserved) = enough.or_else(|| budget.try_reserve(self.user(), size)) {
                let counted = Counted { bytes: page.text, _reserved: vec![reserved] };
                return Some(Page { text: Bytes::from_owner(counted), ..page });
            }
            drop(page);
            // The page may grow meanwhile.
            let wait = budget.reserve(self.user(), size + size / 8);
            awaited = Some(timeout(MEMORY_TIME, wait).await.ok()?);
        }
    }
}
