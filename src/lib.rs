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

pub mod client;
pub mod testing;

mod api;
mod cluster;
mod controller;
mod coordinator;
mod partition;
mod server;

#[doc(hidden)]
pub mod auth;
#[doc(hidden)]
pub mod base;
#[doc(hidden)]
pub mod broker;
#[doc(hidden)]
pub mod config;
#[doc(hidden)]
pub mod forensics;
#[doc(hidden)]
pub mod group;
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod log;
#[doc(hidden)]
pub mod meta;
#[doc(hidden)]
pub mod net;
#[doc(hidden)]
pub mod os;
#[doc(hidden)]
pub mod perf;
#[doc(hidden)]
pub mod quorum;
#[doc(hidden)]
pub mod quota;
#[doc(hidden)]
pub mod raft;
#[doc(hidden)]
pub mod record;
#[cfg(feature = "schemas")]
#[doc(hidden)]
pub mod registry;
#[doc(hidden)]
pub mod remote;
#[doc(hidden)]
pub mod replica;
#[cfg(feature = "schemas")]
#[doc(hidden)]
pub mod schema;
#[doc(hidden)]
pub mod share;
#[doc(hidden)]
pub mod simulation;
#[doc(hidden)]
pub mod telemetry;
#[doc(hidden)]
pub mod txn;
#[doc(hidden)]
pub mod wire;
#[doc(hidden)]
pub mod zookeeper;

/// Runs the examples of these pages as tests.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
#[doc = include_str!("../docs/client-library.md")]
struct Pages;
