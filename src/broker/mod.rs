//! Rank 4. The broker: it connects the pure state machines and the logs to sockets, timers and
//! disks. [`Broker::start`] opens the log directories, applies the metadata, listens and serves;
//! [`Broker::shutdown`] stops cleanly.
//!
//! A frame passes through `connection` to `dispatch`, whose table lists every served API, and on to
//! the API's handler in `handlers`. Handlers hold no lock over an `.await`, and leave work that may
//! wait for the disk to the blocking pool. The broker trusts no bytes from a socket, and
//! acknowledges no record that it could lose.

mod arrival;
mod authentication;
mod authorization;
mod background;
mod cleaner;
mod cluster;
mod commit_waits;
mod connection;
mod controller;
mod coordinator_topic;
mod damaged_segment;
mod dir_moves;
mod dispatch;
mod dispatched;
mod dynamic_config;
mod endpoints;
mod fetch_plan;
mod fetch_sessions;
mod future_log;
mod group_commit;
mod groups;
mod handlers;
mod heavy_pool;
mod id_partitioner;
mod in_flight_bytes;
mod leadership;
mod led_partitions;
mod listener_tls;
mod lobby;
mod log_dirs;
mod loggers;
mod metrics;
mod node;
mod node_links;
mod origin;
mod own_broker;
mod parked_fetches;
mod partition;
mod partitions;
mod producer_ids;
#[cfg(feature = "zookeeper")]
mod projection;
mod quirks;
mod quorum_place;
mod quotas;
mod relocation;
mod reply;
mod request_stats;
mod retention;
mod roles;
mod scrub;
mod self_check;
mod served;
mod server;
mod shutdown;
mod sockets;
mod start;
mod start_error;
mod stop;
mod storage;
mod table;
mod takeover;
mod time_slice;
mod txns;
mod unacknowledged;
mod upkeep;
mod waiting;

pub use arrival::IdentityError;
pub use authentication::sasl_listeners;
pub use authorization::Right;
pub use listener_tls::{ListenerTlsError, SecuredListener, load as load_certificates};
pub use loggers::{Loggers, ROOT as ROOT_LOGGER};
pub use metrics::{TokenError, check_token as check_metrics_token};
pub use node_links::NodeLinks;
pub use self_check::{SelfRefusal, check as check_self};
pub use served::{Listeners, Served};
pub use start::Broker;
pub use start_error::StartError;
pub use table::APIS;
pub use takeover::{TakeoverError, adopt_id, find as find_takeover, warnings as takeover_warnings};
