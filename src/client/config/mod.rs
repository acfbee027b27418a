//! Client settings: plain structs with units in their types, and the property names that set them.

mod group;
mod oauth;
mod properties;
mod properties_file;
mod security;
mod servers;
mod supported;
mod unsupported;
mod value;

pub use group::{GroupConfig, GroupProtocol};
pub use klog_net::AddressFamily;
pub use properties::{PropertyError, Role};
pub use properties_file::{parse_properties, shared_properties};
pub use servers::parse_bootstrap_servers;

use std::sync::Arc;
use std::time::Duration;

use super::partitioner::{DefaultPartitioner, Partitioner};
use super::record::StartAt;
use klog_base::Millis;
use klog_net::{ConnectionSettings, Security};

/// Settings of the connections, for every kind of client. The end of each description names the
/// property.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// Brokers to start from, as `host:port`. One that answers is enough: it names the others.
    /// `bootstrap.servers`
    pub bootstrap: Vec<String>,
    /// The client's name in the broker's logs and quotas. `client.id`
    pub client_id: String,
    /// The client's rack, so that it can fetch from a replica nearby (KIP-392). `client.rack`
    pub client_rack: String,
    /// Time limit of one request; at the limit its connection is closed. `request.timeout.ms`
    pub request_timeout: Duration,
    /// Time limit of an operation with all its retries. `default.api.timeout.ms`
    pub api_timeout: Duration,
    /// Time limit for a new connection to become usable. `socket.connection.setup.timeout.ms`
    pub connect_timeout: Duration,
    /// Pause before a broker is connected to again. Doubles with each failure, with a jitter of a
    /// fifth. `reconnect.backoff.ms`
    pub reconnect_backoff: Duration,
    /// The longest such pause. `reconnect.backoff.max.ms`
    pub reconnect_backoff_max: Duration,
    /// Pause before a failed request is sent again. Doubles with each failure, with jitter.
    /// `retry.backoff.ms`
    pub retry_backoff: Duration,
    /// The longest such pause. `retry.backoff.max.ms`
    pub retry_backoff_max: Duration,
    /// Age at which the client fetches the cluster's metadata again. `metadata.max.age.ms`
    pub metadata_max_age: Duration,
    /// Idle time after which a connection is closed. `connections.max.idle.ms`
    pub max_idle: Duration,
    /// Unanswered requests on one connection; further ones wait.
    /// `max.in.flight.requests.per.connection`
    pub max_in_flight: usize,
    /// The largest response accepted. A larger one closes the connection.
    /// `receive.message.max.bytes`
    pub max_response_bytes: usize,
    /// SO_SNDBUF; the system's default if None. `send.buffer.bytes`
    pub send_buffer_bytes: Option<usize>,
    /// SO_RCVBUF; the system's default if None. `receive.buffer.bytes`
    pub receive_buffer_bytes: Option<usize>,
    /// TCP_NODELAY. `socket.nagle.disable`
    pub nodelay: bool,
    /// SO_KEEPALIVE. `socket.keepalive.enable`
    pub keepalive: bool,
    /// The addresses of a host name to use. `broker.address.family`
    pub address_family: AddressFamily,
    /// Connects to every broker at this address instead of the advertised one: for a tunnel to a
    /// cluster with one broker. No property; [`Security::dialer`] serves any number of brokers.
    pub broker_address: Option<String>,
    /// Whether a missing topic is created when a consumer reads it or a producer writes to a given
    /// partition, if the brokers' `auto.create.topics.enable` allows that. A record without a
    /// partition always creates its topic. The admin client never creates topics. Off in
    /// `ClientConfig::default()`, on with [`Client::connect_to`](super::Client::connect_to) and
    /// with properties: `allow.auto.create.topics`
    pub allow_auto_create: bool,
    /// TLS and SASL; plaintext without a login by default. `security.protocol` and the properties
    /// that begin with `ssl.` and `sasl.`
    ///
    /// ```
    /// use klog_client::*;
    ///
    /// let mut config = ClientConfig::default();
    /// config.security.tls = Some(Tls::default()); // trusts the system's CAs
    /// let login = SaslCredentials::new(SaslMechanism::ScramSha512, "alice", "secret");
    /// config.security.sasl = Some(login);
    /// ```
    pub security: Security,
}

impl Default for ClientConfig {
    fn default() -> ClientConfig {
        ClientConfig {
            bootstrap: vec!["127.0.0.1:9092".into()],
            client_id: "klog".into(),
            client_rack: String::new(),
            request_timeout: Duration::from_secs(30),
            api_timeout: Duration::from_secs(60),
            connect_timeout: Duration::from_secs(10),
            reconnect_backoff: Duration::from_millis(50),
            reconnect_backoff_max: Duration::from_secs(1),
            retry_backoff: Duration::from_millis(100),
            retry_backoff_max: Duration::from_secs(1),
            metadata_max_age: Duration::from_secs(300),
            max_idle: Duration::from_secs(540),
            max_in_flight: 5,
            max_response_bytes: 100_000_000,
            send_buffer_bytes: None,
            receive_buffer_bytes: None,
            nodelay: true,
            keepalive: false,
            address_family: AddressFamily::Any,
            broker_address: None,
            allow_auto_create: false,
            security: Security::default(),
        }
    }
}

impl ClientConfig {
    /// The part that each connection needs.
    pub(super) fn connection(&self) -> ConnectionSettings {
        ConnectionSettings {
            client_id: self.client_id.as_str().into(),
            request_timeout: self.request_timeout,
            connect_timeout: self.connect_timeout,
            max_idle: self.max_idle,
            max_in_flight: self.max_in_flight,
            max_response_bytes: self.max_response_bytes,
            send_buffer_bytes: self.send_buffer_bytes,
            receive_buffer_bytes: self.receive_buffer_bytes,
            nodelay: self.nodelay,
            keepalive: self.keepalive,
            lost_after: None,
            tries_older_versions: true,
            address_family: self.address_family,
            security: self.security.clone(),
        }
    }
}

/// The replicas that must have a record before it counts as delivered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Acks {
    /// None: the record only has to be sent, and its offset stays unknown.
    None,
    Leader,
    /// All in-sync replicas.
    All,
}

/// Compression of batches. A level of None is the codec's default.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    None,
    /// Level 1 to 9.
    Gzip(Option<i32>),
    /// With the framing of Java's client (xerial).
    Snappy,
    /// Level 1 to 17, accepted without effect.
    Lz4(Option<i32>),
    /// Level −131072 to 22.
    Zstd(Option<i32>),
}

/// Settings of a producer.
#[derive(Clone, Debug)]
pub struct ProducerConfig {
    /// The replicas that must have a record. `acks`
    pub acks: Acks,
    /// Prevents that a retry writes a record twice (KIP-98). Requires acks=all.
    /// `enable.idempotence`
    pub idempotent: bool,
    /// Size at which a batch is full and is sent. `batch.size`
    pub batch_bytes: usize,
    /// Time after which a batch is sent though it is not full. `linger.ms`
    pub linger: Duration,
    /// `compression.type`
    pub compression: Compression,
    /// Limit for records that are not yet acknowledged; at the limit `send` waits. `buffer.memory`
    pub buffer_bytes: usize,
    /// How long `send` waits for room in the buffer or for the topic's metadata. `max.block.ms`
    pub max_block: Duration,
    /// Time limit from `send` to the acknowledgement, with all retries. `delivery.timeout.ms`
    pub delivery_timeout: Duration,
    /// Time limit for the replicas to acknowledge, and for the broker to answer.
    /// `request.timeout.ms`
    pub request_timeout: Duration,
    /// Limit for a produce request, and so for a record. `max.request.size`
    pub max_request_bytes: usize,
    /// Unanswered produce requests per broker; at most 5 with idempotence.
    /// `max.in.flight.requests.per.connection`
    pub max_in_flight: usize,
    /// Without idempotence: whether several batches of one partition may be in flight. That is
    /// faster, but a retry can put records out of order. Set by
    /// `max.in.flight.requests.per.connection` greater than 1.
    pub may_reorder: bool,
    /// How often a failed batch is sent again. `retries`
    pub retries: u32,
    /// Chooses the partition of records that name none. `partitioner`
    pub partitioner: Arc<dyn Partitioner>,
    /// Identifies the producer of transactions across restarts. A new producer with the same id
    /// fences the old one (KIP-98). `transactional.id`
    pub transactional_id: Option<String>,
    /// Time after which the coordinator aborts an open transaction. At most the broker's
    /// `transaction.max.timeout.ms`. `transaction.timeout.ms`
    pub transaction_timeout: Duration,
}

impl Default for ProducerConfig {
    fn default() -> ProducerConfig {
        ProducerConfig {
            acks: Acks::All,
            idempotent: true,
            batch_bytes: 16 * 1024,
            linger: Duration::from_millis(5),
            compression: Compression::None,
            buffer_bytes: 32 * 1024 * 1024,
            max_block: Duration::from_secs(60),
            delivery_timeout: Duration::from_secs(120),
            request_timeout: Duration::from_secs(30),
            max_request_bytes: 1024 * 1024,
            max_in_flight: 5,
            may_reorder: false,
            retries: i32::MAX as u32,
            partitioner: Arc::new(DefaultPartitioner),
            transactional_id: None,
            transaction_timeout: Duration::from_secs(60),
        }
    }
}

impl ProducerConfig {
    /// The largest size of a batch with a single record, and the property that limits it:
    /// `max.request.size`, or `buffer.memory` if that is less.
    pub fn record_limit(&self) -> (usize, &'static str) {
        let limits =
            [(self.max_request_bytes, "max.request.size"), (self.buffer_bytes, "buffer.memory")];
        if limits[1].0 < limits[0].0 { limits[1] } else { limits[0] }
    }
}

/// Where a consumer starts if it has no valid position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetReset {
    /// At the first record.
    Earliest,
    /// At the end.
    Latest,
    /// Nowhere: `poll` returns an error.
    Error,
    /// At the first record that is not older than this (KIP-1106).
    ByDuration(Duration),
}

impl OffsetReset {
    /// The start as of now; `None` for `Error`.
    pub(super) fn start(self) -> Option<StartAt> {
        match self {
            OffsetReset::Earliest => Some(StartAt::Earliest),
            OffsetReset::Latest => Some(StartAt::Latest),
            OffsetReset::ByDuration(age) => {
                let since = klog_os::wall_clock().0.saturating_sub(age.as_millis() as i64);
                Some(StartAt::Timestamp(Millis(since)))
            }
            OffsetReset::Error => None,
        }
    }
}

/// Treatment of records in transactions that are not committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Isolation {
    /// Reads all records, also of open and aborted transactions.
    ReadUncommitted,
    /// Skips the records of aborted transactions, and stops before the first open one.
    ReadCommitted,
}

/// Settings of a consumer.
#[derive(Clone, Debug)]
pub struct ConsumerConfig {
    /// The broker answers a fetch when it has this much, or after [`Self::fetch_max_wait`].
    /// `fetch.min.bytes`
    pub fetch_min_bytes: i32,
    /// How long the broker waits for [`Self::fetch_min_bytes`]. `fetch.max.wait.ms`
    pub fetch_max_wait: Duration,
    /// Limit for the response to a fetch. A larger first batch is returned all the same (KIP-74).
    /// `fetch.max.bytes`
    pub fetch_max_bytes: i32,
    /// The same limit for each partition in a response. `max.partition.fetch.bytes`
    pub partition_max_bytes: i32,
    /// Limit for data fetched ahead of `poll`, over all partitions. `queued.max.messages.kbytes`
    pub prefetch_bytes: usize,
    /// Limit for the records that one `poll` returns. `max.poll.records`
    pub max_poll_records: usize,
    /// Limit for a batch after decompression. A larger one is an error. No property.
    pub max_decompressed_bytes: usize,
    /// Where to start without a valid position. `auto.offset.reset`
    pub offset_reset: OffsetReset,
    /// Treatment of records in transactions that are not committed. `isolation.level`
    pub isolation: Isolation,
    /// Whether to verify the checksum of each batch. `check.crcs`
    pub check_crcs: bool,
    /// Settings of a [`GroupConsumer`](crate::GroupConsumer); other consumers ignore them.
    pub group: GroupConfig,
}

impl ConsumerConfig {
    /// The defaults for a member of the group `id`.
    pub fn for_group(id: impl Into<String>) -> ConsumerConfig {
        let group = GroupConfig { id: Some(id.into()), ..GroupConfig::default() };
        ConsumerConfig { group, ..ConsumerConfig::default() }
    }
}

impl Default for ConsumerConfig {
    fn default() -> ConsumerConfig {
        ConsumerConfig {
            fetch_min_bytes: 1,
            fetch_max_wait: Duration::from_millis(500),
            fetch_max_bytes: 50 * 1024 * 1024,
            partition_max_bytes: 1024 * 1024,
            prefetch_bytes: 64 * 1024 * 1024,
            max_poll_records: 500,
            max_decompressed_bytes: 256 * 1024 * 1024,
            offset_reset: OffsetReset::Latest,
            isolation: Isolation::ReadUncommitted,
            check_crcs: true,
            group: GroupConfig::default(),
        }
    }
}
