//! Counters of connections and requests. They are plain atomics: serving a request neither looks up
//! a name nor takes a lock here.

use std::sync::Arc;
use std::time::Duration;

use klog_base::{Counter, Durations, ErrorCode, Gauge, Sharded};
use klog_net::FrameError;
use klog_os::{Chunk, Instant};
use klog_wire::fetch::FetchRequest;
use klog_wire::{Fields, Request as _};

/// One more than the largest served API key.
pub const KEYS: usize = 95;

/// One slot per error code, from -1 on. Larger codes share the last slot.
const CODES: usize = 160;

/// The broker's request and connection counters.
#[derive(Debug)]
pub struct RequestStats {
    apis: Sharded<Apis>,
    /// Error codes in responses, by API and code.
    errors: Box<[Counter]>,
    closed: [Counter; CloseReason::ALL.len()],
}

/// Counters by API key.
#[derive(Debug)]
struct Apis([ApiStats; KEYS]);

impl Default for Apis {
    fn default() -> Apis {
        Apis(std::array::from_fn(|_| ApiStats::default()))
    }
}

/// The counters of one API in one shard.
#[derive(Debug, Default)]
pub struct ApiStats {
    /// Time from reading a request to having its response.
    pub durations: Durations,
    /// Bytes of requests, including their length fields.
    pub request_bytes: Counter,
    /// Bytes of responses, including their length fields.
    pub response_bytes: Counter,
    /// Requests whose responses are pending.
    pub parked: Gauge,
}

/// The reason why a connection ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CloseReason {
    /// The client closed the connection between two requests.
    ByPeer,
    /// No request arrived for `connections.max.idle.ms`.
    Idle,
    /// The socket failed, or the client left in the middle of a request or response.
    Lost,
    /// The broker does not serve the request, or cannot parse it.
    Refused,
    /// A request took too long to arrive, or a response too long to send.
    Slow,
    /// Other requests held all of `queued.max.request.bytes`.
    Memory,
}

impl CloseReason {
    /// Every reason, with its label in metrics.
    pub const ALL: [(CloseReason, &'static str); 6] = [
        (CloseReason::ByPeer, "by_peer"),
        (CloseReason::Idle, "idle"),
        (CloseReason::Lost, "lost"),
        (CloseReason::Refused, "refused"),
        (CloseReason::Slow, "slow"),
        (CloseReason::Memory, "memory"),
    ];
}

impl From<&FrameError> for CloseReason {
    fn from(error: &FrameError) -> CloseReason {
        match error {
            FrameError::Length { .. } => CloseReason::Refused,
            FrameError::Truncated | FrameError::Socket(_) => CloseReason::Lost,
            FrameError::Slow { .. } => CloseReason::Slow,
            FrameError::NoMemory { .. } => CloseReason::Memory,
            FrameError::Idle => CloseReason::Idle,
        }
    }
}

/// The start of a request that has no response yet.
#[derive(Clone, Copy, Debug)]
pub struct RequestStart {
    key: usize,
    bytes: usize,
    /// When the request was read.
    pub at: Instant,
}

/// Counts a request as parked until dropped.
#[derive(Debug)]
pub struct ParkedRequest {
    stats: Arc<RequestStats>,
    start: RequestStart,
}

impl RequestStats {
    /// All counters at zero.
    pub fn new() -> Arc<RequestStats> {
        Arc::new(RequestStats {
            apis: Sharded::new(klog_os::thread::processors()),
            errors: (0..KEYS * CODES).map(|_| Counter::default()).collect(),
            closed: Default::default(),
        })
    }

    /// Notes when a request arrived, and its size.
    pub(crate) fn start_request(frame: &[u8]) -> RequestStart {
        let key = frame.first_chunk().map_or(-1, |key| i16::from_be_bytes(*key));
        // A request with an unknown key is refused, and never counted as answered.
        let key = usize::try_from(key).unwrap_or(0).min(KEYS - 1);
        RequestStart { key, bytes: frame.len() + size_of::<i32>(), at: Instant::now() }
    }

    /// Counts an answered request. `bytes` is 0 for a request without a response.
    pub(crate) fn count_answered(&self, start: RequestStart, duration: Duration, bytes: usize) {
        let api = &self.apis.here().0[start.key];
        api.durations.note(duration);
        api.request_bytes.add(start.bytes as u64);
        api.response_bytes.add(bytes as u64);
    }

    /// Counts a request whose response is pending.
    pub fn park(self: &Arc<RequestStats>, start: RequestStart) -> ParkedRequest {
        self.apis.here().0[start.key].parked.up();
        ParkedRequest { stats: self.clone(), start }
    }

    /// Counts the error codes in a response.
    pub fn count_errors(&self, key: i16, response: &impl Fields) {
        response.error_codes(&mut |code| self.count_error(key, code));
    }

    /// Counts an error code in a response.
    pub(crate) fn count_error(&self, key: i16, code: i16) {
        if code != 0 {
            let key = usize::try_from(key).unwrap_or(0).min(KEYS - 1);
            let code = usize::try_from(code + 1).unwrap_or(0).min(CODES - 1);
            self.errors[key * CODES + code].bump();
        }
    }

    /// Counts a connection that ended.
    pub(crate) fn count_closed(&self, reason: CloseReason) {
        self.closed[reason as usize].bump();
    }

    /// The number of connections that ended for this reason.
    pub fn closed(&self, reason: CloseReason) -> u64 {
        self.closed[reason as usize].get()
    }

    /// The counters of an API, one per shard.
    pub fn api(&self, key: i16) -> impl Iterator<Item = &ApiStats> {
        let key = usize::try_from(key).unwrap_or(0).min(KEYS - 1);
        self.apis.all().map(move |apis| &apis.0[key])
    }

    /// The error codes in responses of an API, with their counts.
    pub fn errors(&self, key: i16) -> impl Iterator<Item = (ErrorCode, u64)> {
        let first = usize::try_from(key).unwrap_or(0).min(KEYS - 1) * CODES;
        let codes = self.errors[first..first + CODES].iter().enumerate();
        codes
            .filter(|(_, count)| count.get() > 0)
            .map(|(code, count)| (ErrorCode::from_wire(code as i16 - 1), count.get()))
    }
}

impl ParkedRequest {
    pub(crate) fn is_fetch(&self) -> bool {
        self.start.key == FetchRequest::API.key as usize
    }

    /// Counts the request as answered.
    pub fn answered(&self, chunks: &[Chunk]) {
        self.stats.count_answered(self.start, self.start.at.elapsed(), length(chunks));
    }
}

impl Drop for ParkedRequest {
    fn drop(&mut self) {
        self.stats.apis.here().0[self.start.key].parked.down();
    }
}

/// The length of a response in bytes.
pub fn length(chunks: &[Chunk]) -> usize {
    chunks.iter().map(Chunk::len).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use klog_wire::fetch::{FetchResponse, FetchableTopicResponse, PartitionData};

    #[test]
    fn errors_in_a_response_are_counted_by_code() {
        let stats = RequestStats::new();
        let partition = |error_code| PartitionData { error_code, ..Default::default() };
        let topic = FetchableTopicResponse {
            partitions: vec![partition(1), partition(0), partition(1), partition(-1)],
            ..Default::default()
        };
        stats.count_errors(
            1,
            &FetchResponse { error_code: 70, responses: vec![topic], ..Default::default() },
        );
        let seen: Vec<_> = stats.errors(1).map(|(code, count)| (code.to_wire(), count)).collect();
        assert_eq!(seen, [(-1, 1), (1, 2), (70, 1)]);
        assert_eq!(stats.errors(0).count(), 0);
    }

    #[test]
    fn request_is_parked_until_dropped() {
        let stats = RequestStats::new();
        let parked = || stats.api(1).map(|api| api.parked.get()).sum::<i64>();
        let start = RequestStats::start_request(&[0, 1, 0, 4]);
        let (first, second) = (stats.park(start), stats.park(start));
        assert_eq!(parked(), 2);
        first.answered(&[Chunk::Bytes(vec![0; 10].into())]);
        drop((first, second));
        assert_eq!(parked(), 0);
        let bytes =
            |of: fn(&ApiStats) -> &Counter| stats.api(1).map(|api| of(api).get()).sum::<u64>();
        assert_eq!((bytes(|api| &api.request_bytes), bytes(|api| &api.response_bytes)), (8, 10));
        assert_eq!(stats.api(1).map(|api| api.durations.get().count()).sum::<u64>(), 1);
    }

    #[test]
    fn every_known_error_code_has_its_own_slot() {
        let mut slots = ErrorCode::ALL.iter().map(|code| usize::try_from(code.to_wire() + 1));
        assert!(slots.all(|slot| slot.is_ok_and(|slot| slot < CODES)));
        for (at, (reason, _)) in CloseReason::ALL.iter().enumerate() {
            assert_eq!(*reason as usize, at);
        }
    }
}
