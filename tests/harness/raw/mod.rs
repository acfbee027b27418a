//! A client that sends exactly the bytes that a test wants, in any order.

pub mod any_api;
mod connection;
pub mod requests;

use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::time::Duration;

use bytes::Bytes;
use klog::base::TopicId;
use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::list_offsets::{
    ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsRequest, ListOffsetsTopic,
};
use klog::wire::metadata::{MetadataRequest, MetadataRequestTopic, MetadataResponseTopic};
use klog::wire::produce::{
    PartitionProduceData, PartitionProduceResponse, ProduceRequest, TopicProduceData,
};
use klog::wire::sasl_authenticate::SaslAuthenticateRequest;
use klog::wire::sasl_handshake::SaslHandshakeRequest;
use klog::wire::{Api, Records, Request, SecretBytes};
use socket2::{Domain, Socket, Type};

use connection::DEADLINE;

use crate::wait::within;
pub use connection::Raw;

/// The last Produce version with topic names.
pub const PRODUCE: i16 = 12;

impl Raw {
    /// Connects from `source`, an address of this machine.
    pub fn connect_from(source: Ipv4Addr, address: &str) -> Raw {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
        socket.bind(&SocketAddrV4::new(source, 0).into()).expect("an address of this machine");
        let address: SocketAddr = address.parse().expect("an address and a port");
        socket.connect(&address.into()).expect("the broker accepts connections");
        Raw::over(socket.into())
    }

    /// Sends a request's header, then `body`.
    pub fn send_body<R: Request>(&mut self, version: i16, body: &[u8]) {
        self.send_any(R::API, version, body);
    }

    pub fn send_any(&mut self, api: Api, version: i16, body: &[u8]) {
        let frame = self.frame_around(api, version, body);
        self.send_bytes(&frame);
    }

    /// Connects, and logs in with PLAIN. The password is the user's name.
    pub fn log_in(address: &str, user: &str) -> Raw {
        let mut raw = Raw::connect(address);
        raw.call(1, &SaslHandshakeRequest { mechanism: "PLAIN".into(), ..Default::default() });
        let auth_bytes = SecretBytes(format!("\0{user}\0{user}").into());
        let response = raw.call(1, &SaslAuthenticateRequest { auth_bytes, ..Default::default() });
        assert_eq!(response.error_code, 0, "{response:?}");
        raw
    }

    /// The next response; `None` if the broker closes the connection or sends nothing.
    pub fn try_receive<R: Request>(&mut self, version: i16) -> Option<R::Response> {
        let there = self.stream.peek(&mut [0; 1]).unwrap_or(0);
        (there > 0).then(|| self.receive::<R>(version).1)
    }

    /// Whether the broker closes the connection without sending anything.
    pub fn is_closed(&mut self) -> bool {
        match self.stream.read(&mut [0; 1]) {
            Ok(count) => count == 0,
            Err(error) => {
                matches!(error.kind(), ErrorKind::ConnectionReset | ErrorKind::BrokenPipe)
            }
        }
    }

    pub fn close_sending(&mut self) {
        self.stream.shutdown(std::net::Shutdown::Write).expect("the connection is open");
    }

    /// Like [`Raw::is_closed`], with another deadline.
    pub fn is_closed_within(&mut self, timeout: Duration) -> bool {
        self.stream.set_read_timeout(Some(timeout)).expect("a deadline can be set");
        let closed = self.is_closed();
        self.stream.set_read_timeout(Some(DEADLINE)).expect("a deadline can be set");
        closed
    }

    /// Whether the broker neither answers nor closes the connection for this time.
    pub fn is_silent_for(&mut self, time: Duration) -> bool {
        self.stream.set_read_timeout(Some(time)).expect("a deadline can be set");
        let peeked = self.stream.peek(&mut [0; 1]);
        self.stream.set_read_timeout(Some(DEADLINE)).expect("a deadline can be set");
        peeked.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    /// Whether the connection ends, after any remaining data.
    pub fn ends(&mut self) -> bool {
        let mut piece = vec![0; 1 << 16];
        loop {
            match self.stream.read(&mut piece) {
                Ok(0) => return true,
                Ok(_) => {}
                Err(error) => return error.kind() == ErrorKind::ConnectionReset,
            }
        }
    }

    /// Whether the broker stops reading before `count` copies of a request are sent.
    pub fn is_blocked_before<R: Request>(
        &mut self,
        version: i16,
        request: &R,
        count: usize,
    ) -> bool {
        self.stream.set_write_timeout(Some(Duration::from_secs(1))).expect("a deadline can be set");
        let frame = self.framed(version, request);
        (0..count).any(|_| {
            let sent = self.stream.write_all(&frame);
            sent.is_err_and(|error| {
                matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
            })
        })
    }

    /// The topic's metadata. An unknown topic is created.
    pub fn describe(&mut self, name: &str) -> MetadataResponseTopic {
        let topic = MetadataRequestTopic { name: Some(name.into()), ..Default::default() };
        let request = MetadataRequest { topics: Some(vec![topic]), ..Default::default() };
        self.call(12, &request).topics.remove(0)
    }

    /// The ListOffsets response for partition 0.
    pub fn list(
        &mut self,
        topic: &str,
        timestamp: i64,
        epoch: i32,
    ) -> ListOffsetsPartitionResponse {
        let partition =
            ListOffsetsPartition { timestamp, current_leader_epoch: epoch, ..Default::default() };
        let partitions = vec![partition];
        let topic = ListOffsetsTopic { name: topic.into(), partitions, ..Default::default() };
        let request =
            ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..Default::default() };
        self.call(8, &request).topics.remove(0).partitions.remove(0)
    }

    /// The end offset of partition 0.
    pub fn latest(&mut self, topic: &str) -> i64 {
        self.list(topic, -1, -1).offset
    }

    /// Creates a topic with one partition through a Metadata request, and waits until its leader
    /// serves it. Kafka lists a topic before that.
    pub fn make_topic(&mut self, name: &str) -> TopicId {
        within(DEADLINE).every(Duration::from_millis(50)).until(
            &format!("{name} has a leader"),
            || {
                let topic = self.describe(name);
                let led = topic.partitions.first().is_some_and(|first| first.leader_id >= 0);
                let is_served =
                    topic.error_code == 0 && led && self.list(name, -1, -1).error_code == 0;
                if is_served { Ok(topic.topic_id) } else { Err(format!("{topic:?}")) }
            },
        )
    }

    /// Produces to partition 0 with acks=all.
    pub fn produce(&mut self, topic: &str, records: &[u8]) -> PartitionProduceResponse {
        let response = self.call(PRODUCE, &produce_request(topic, -1, records));
        response.responses[0].partition_responses[0].clone()
    }
}

/// A Produce request for one partition, with acks=1.
pub fn produce_to(topic: &str, partition: i32, records: &[u8]) -> ProduceRequest {
    let mut request = produce_request(topic, 1, records);
    request.topic_data[0].partition_data[0].index = partition;
    request
}

/// A Produce request for partition 0.
pub fn produce_request(topic: &str, acks: i16, records: &[u8]) -> ProduceRequest {
    let records = Some(Records::Bytes(Bytes::copy_from_slice(records)));
    let partition_data = vec![PartitionProduceData { index: 0, records, ..Default::default() }];
    let topic = TopicProduceData { name: topic.into(), partition_data, ..Default::default() };
    ProduceRequest { acks, timeout_ms: 10_000, topic_data: vec![topic], ..Default::default() }
}

/// A batch with a record for each value.
pub fn batch(values: &[&[u8]]) -> Vec<u8> {
    batch_of(values, BatchOptions::default())
}

pub fn batch_of(values: &[&[u8]], options: BatchOptions) -> Vec<u8> {
    batch_at(1_700_000_000_000, values, options)
}

/// A batch whose first record has the timestamp `first`. Each further record is 1 ms later.
pub fn batch_at(first: i64, values: &[&[u8]], options: BatchOptions) -> Vec<u8> {
    let mut builder = BatchBuilder::new(options);
    for (timestamp, value) in (first..).zip(values) {
        builder.append(timestamp, None, Some(value), []).expect("a record");
    }
    builder.build().expect("a batch").to_vec()
}
