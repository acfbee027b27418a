//! A client for Apache Kafka and klog, and a real broker for tests.
//!
//! [`client`] has producers, consumers, consumer groups, transactions and the admin client.
//! [`testing`] starts a broker on a free port, so the programs below run as they are. To use
//! another broker, connect to its address: `Client::connect_to("127.0.0.1:9092")`.
//!
//! # Write records
//!
//! The first record creates the topic, unless the broker forbids that.
//!
//! ```
//! use klog::client::*;
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Error> {
//!     let broker = klog::testing::Broker::start();
//!     let client = Client::connect_to(broker.address()).await?;
//!     let events = TopicName::new("events")?;
//!
//!     let producer = Producer::new(&client, ProducerConfig::default());
//!     let record = ProducerRecord::new(events, "hello").with_key("greeting");
//!     let written = producer.send_and_wait(record).await?;
//!     println!("partition {}, offset {:?}", written.partition, written.offset);
//! #   assert_eq!(written.offset, Some(0));
//!     Ok(())
//! }
//! ```
//!
//! # Read a topic
//!
//! ```
//! use klog::client::*;
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Error> {
//!     let broker = klog::testing::Broker::start();
//!     let client = Client::connect_to(broker.address()).await?;
//!     let events = TopicName::new("events")?;
//!     let producer = Producer::new(&client, ProducerConfig::default());
//!     producer.send_and_wait(ProducerRecord::new(events.clone(), "hello")).await?;
//!
//!     let consumer = Consumer::new(&client, ConsumerConfig::default());
//!     consumer.assign_topic(&events, StartAt::Earliest).await?;
//!     let records = consumer.poll(std::time::Duration::from_secs(10)).await?;
//!     println!("{:?}", records[0].value);
//!     Ok(())
//! }
//! ```
//!
//! # Share a topic in a group
//!
//! The members of a group divide the partitions among themselves. A member that joins later
//! continues where the group has committed.
//!
//! ```
//! use klog::client::*;
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Error> {
//!     let broker = klog::testing::Broker::start();
//!     let client = Client::connect_to(broker.address()).await?;
//!     let events = TopicName::new("events")?;
//!     let producer = Producer::new(&client, ProducerConfig::default());
//!     producer.send_and_wait(ProducerRecord::new(events.clone(), "hello")).await?;
//!
//!     let mut config = ConsumerConfig::for_group("billing");
//!     config.offset_reset = OffsetReset::Earliest; // a new group starts at the end
//!     let topics = Subscription::Topics(vec![events]);
//!     let member = GroupConsumer::new(&client, config, topics)?;
//!     println!("{:?}", member.records(std::time::Duration::from_secs(10)).await?[0].value);
//!     member.close().await?; // commits the offsets and leaves the group
//!     Ok(())
//! }
//! ```
//!
//! # Stability
//!
//! Later versions of klog keep what [`client`] and [`testing`] offer. The other modules are parts
//! of the broker. They are public for klog's own command line, tests and benchmarks, are not
//! documented here, and may change in any version.

#[doc(inline)]
pub use klog_client as client;
#[doc(inline)]
pub use klog_test_broker as testing;

#[doc(hidden)]
pub use klog_auth as auth;
#[doc(hidden)]
pub use klog_base as base;
#[doc(hidden)]
pub use klog_config as config;
#[doc(hidden)]
pub use klog_forensics as forensics;
#[doc(hidden)]
pub use klog_group as group;
#[doc(hidden)]
pub use klog_handlers::for_every_request;
#[doc(hidden)]
pub use klog_http_server as http;
#[doc(hidden)]
pub use klog_image as meta;
#[doc(hidden)]
pub use klog_log as log;
#[doc(hidden)]
pub use klog_startup as broker;
#[doc(hidden)]
pub mod net {
    pub use klog_http_client::{HttpAnswer, HttpError, HttpPool, HttpRequest, HttpUrl, PoolError};
    pub use klog_net::*;
    pub use klog_oauth::*;
    pub use klog_tls::read_private_key;
}
#[doc(hidden)]
pub use klog_os as os;
#[doc(hidden)]
pub use klog_perf as perf;
#[doc(hidden)]
pub use klog_quorum as quorum;
#[doc(hidden)]
pub use klog_quota as quota;
#[doc(hidden)]
pub use klog_raft as raft;
#[doc(hidden)]
pub use klog_record as record;
#[cfg(feature = "schemas")]
#[doc(hidden)]
pub use klog_registry as registry;
#[doc(hidden)]
pub use klog_remote as remote;
#[doc(hidden)]
pub use klog_replica as replica;
#[cfg(feature = "schemas")]
#[doc(hidden)]
pub use klog_schema as schema;
#[doc(hidden)]
pub use klog_share as share;
#[doc(hidden)]
pub use klog_simulation as simulation;
#[doc(hidden)]
pub use klog_telemetry as telemetry;
#[doc(hidden)]
pub use klog_txn as txn;
#[doc(hidden)]
pub use klog_wire as wire;
#[doc(hidden)]
pub use klog_zookeeper as zookeeper;

/// Runs the examples of these pages as tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
#[doc = include_str!("../docs/client-library.md")]
struct Pages;
