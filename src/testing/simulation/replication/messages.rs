//! The events of the cluster, among them the messages between its nodes.

use std::rc::Rc;

use klog_base::{ErrorCode, LeaderEpoch, Offset};
use klog_log::{EndTxn, LogSlice};
use klog_record::{Batch, Checked};
use klog_replica::{FetchPosition, IsrAnswer, IsrChange};
use klog_wire::broker_heartbeat::BrokerHeartbeatRequest;

use super::metadata::Metadata;

pub(crate) const CONTROLLER: i32 = 0;
/// Clients have this id and the following ones.
pub(crate) const FIRST_CLIENT: i32 = 100;

#[derive(Clone, Debug)]
pub enum Event {
    /// The regular work of a broker's process.
    Work {
        broker: i32,
        run: u64,
    },
    /// The regular work of the controller.
    Control,
    /// The regular work of a client.
    Client(usize),
    /// A broker starts again.
    Start(i32),
    /// Something breaks, or the operator changes something.
    Disturb,
    ToController(ToController),
    /// A request to whatever process the broker has then.
    ToBroker(i32, Request),
    /// A response, which reaches only the process that has asked.
    ToProcess {
        broker: i32,
        run: u64,
        response: Response,
    },
    ToClient(usize, Produced),
}

#[derive(Clone, Debug)]
pub enum ToController {
    Register { id: i32, run: u64, previous: Option<i64> },
    Heartbeat(BrokerHeartbeatRequest),
    AlterIsr { id: i32, epoch: i64, request: u64, change: IsrChange },
}

#[derive(Clone, Debug)]
pub enum Request {
    Metadata(Rc<Metadata>),
    Fetch(Fetch),
    /// ListOffsets of a follower: where the leader's log begins and ends.
    Bounds(Fetch),
    Produce(Produce),
}

/// A follower's request. `run` is its process.
#[derive(Clone, Copy, Debug)]
pub struct Fetch {
    pub from: i32,
    pub run: u64,
    pub broker_epoch: i64,
    pub position: FetchPosition,
    pub max_bytes: usize,
}

#[derive(Clone, Debug)]
pub enum Response {
    Registered(i64),
    MayStop,
    IsrAltered { request: u64, answer: IsrAnswer },
    Fetched(FetchPosition, Result<Fetched, ErrorCode>),
    Bounds(FetchPosition, (Offset, Offset)),
}

#[derive(Clone, Debug)]
pub struct Fetched {
    pub high_watermark: i64,
    pub log_start: i64,
    pub diverging: Option<(LeaderEpoch, Offset)>,
    /// Read from the leader's files when the response arrives, as by a slow sendfile.
    pub slice: LogSlice,
}

#[derive(Clone, Debug)]
pub struct Produce {
    pub client: usize,
    /// The number of the client's request.
    pub request: u64,
    pub by_all: bool,
    pub content: Content,
}

#[derive(Clone, Debug)]
pub enum Content {
    Records(Batch, Checked),
    Marker(EndTxn),
}

#[derive(Clone, Copy, Debug)]
pub struct Produced {
    pub request: u64,
    pub leader_epoch: i32,
    pub result: Result<(), ErrorCode>,
}
