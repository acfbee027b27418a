//! The configuration of a broker: one row for each key, sorted by name. See `key_table.rs`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::authorization::{STANDARD_AUTHORIZER, checks_acls, super_users};
use super::broker_values::*;
use super::cluster::{ClusterConfig, QuorumConfig, ReplicaSelector};
use super::key_table::broker_config;
use super::metrics::{MetricsSecurity, hidden, metrics_listener, path, path_text, secret};
use super::remote::{RemoteConfig, bucket_url};
use super::value::{boolean, fraction, list, number, word};
use super::{Listener, QuotaConfig, SecurityConfig, SecurityProtocol, Source, TopicConfig};
use klog_base::Secret;

broker_config! {
    derived {
        /// The settings for TLS and SASL on listeners.
        pub security: SecurityConfig,
        /// `klog.metrics.ssl.*` and `klog.metrics.token*`.
        pub metrics_security: MetricsSecurity,
        /// The cluster that this node joins as a broker. `None` on a node with the role
        /// `controller`.
        pub cluster: Option<ClusterConfig>,
        /// The listeners on which this node serves other nodes as their controller: those of `listeners`
        /// that `controller.listener.names` names. Without one the node is alone.
        pub controller_sockets: Vec<Listener>,
        /// The addresses of these listeners in `advertised.listeners`.
        pub advertised_controllers: Vec<Listener>,
        /// The controllers beside this one.
        pub quorum: QuorumConfig = QuorumConfig::blank(),
        /// The measurement of quotas, and the limits of new connections.
        pub quotas: QuotaConfig = QuotaConfig::blank(),
        /// The bucket for tiered storage.
        pub remote: RemoteConfig,
        /// The defaults for all topics.
        pub topic: TopicConfig,
        /// The sources of all keys that are set.
        pub sources: BTreeMap<String, Source>,
        /// The values of Kafka's keys that have no effect in klog.
        pub unused: BTreeMap<String, String>,
    }

    "advertised.listeners", List, "empty" " (the addresses in `listeners`)", advertised_listeners: Vec<Listener>, |v| Listener::parse_all(v)?, show |it| join(it),
        "The addresses that clients connect to, as `NAME://host:port`.";
    "allow.everyone.if.no.acl.found", Boolean, "false", allow_without_acls: bool, |v| boolean(v)?,
        "Whether everyone may use the resources that no ACL covers. Without ACLs, everyone may then do everything.";
    "authorizer.class.name", String, "empty", checks_acls: bool, |v| checks_acls(v)?, show |it| if *it { STANDARD_AUTHORIZER } else { "" },
        "`org.apache.kafka.metadata.authorizer.StandardAuthorizer` makes klog check ACLs. Without it, every client may do everything.";
    "auto.create.topics.enable", Boolean, "true", auto_create_topics: bool, |v| boolean(v)?,
        "Creates a missing topic when a client first requests it.";
    "auto.leader.rebalance.enable", Boolean, "true" [Cluster], leader_rebalance: bool, |v| boolean(v)?,
        "Returns partitions to their preferred leaders, the first replicas. Has an effect on a controller. No effect on a single node.";
    "broker.heartbeat.interval.ms", Int, "2000" [Cluster], broker_heartbeat_ms: i64, |v| number(v, LEAST_INT, INT)?,
        "The time between two heartbeats of this broker to the active controller, in ms. While it is not set, a controller of klog gets one every 400 ms. No effect on a single node.";
    "broker.rack", String, "empty" [Cluster], rack: Option<String>, |v| text(v), show |it| it.as_deref().unwrap_or_default(),
        "The rack or zone of this broker. The controller spreads the replicas of a partition over the racks. No effect on a single node.";
    "broker.session.timeout.ms", Int, "9000" [Cluster], broker_session_ms: i64, |v| number(v, LEAST_INT, INT)?,
        "How long the active controller waits for a broker's heartbeat before it gives the broker's partitions to others, in ms. While it is not set, a klog broker whose machine is gone loses them within 2 s. No effect on a single node.";
    "connections.max.idle.ms", Long, "600000" " (10 minutes)", idle_ms: i64, |v| idle(v)?,
        "Closes a connection after this time without a request, in ms; -1 disables this.";
    "controlled.shutdown.enable", Boolean, "true" [Cluster], controlled_shutdown: bool, |v| boolean(v)?,
        "Moves the leadership of partitions to other brokers before this broker stops. No effect on a single node.";
    "controller.listener.names", List, "empty", controller_listeners: Vec<String>, |v| list(&v.to_ascii_uppercase()), show |it| it.join(","),
        "The names of the controllers' listeners, separated by commas. A broker of a cluster connects to its controllers with the protocol of the first one. A node with the role `controller` opens those in `listeners`, and serves other nodes there.";
    "controller.quorum.bootstrap.servers", List, "empty" [Cluster], quorum_bootstrap_servers: Vec<String>, |v| list(v), show |it| it.join(","),
        "The addresses of the cluster's controllers, as `host:port`, separated by commas. One that answers is enough. No effect on a single node.";
    "controller.quorum.voters", List, "empty" [Cluster], quorum_voters: Vec<String>, |v| list(v), show |it| it.join(","),
        "The older form of `controller.quorum.bootstrap.servers`: all controllers, as `ID@host:port`, separated by commas. No effect on a single node.";
    "cordoned.log.dirs", List, "empty" [Dynamic], cordoned_log_dirs: Vec<String>, |v| list(v), show |it| it.join(","),
        "Directories of `log.dirs` that get no new partitions, separated by commas; `*` means all. Their partitions are served.";
    "default.replication.factor", Int, "1", default_replication_factor: i16, |v| number(v, 1, 32_767)? as i16,
        "Replicas of a new topic, unless the client sets another number. A single node supports only 1.";
    "delegation.token.expiry.check.interval.ms", Long, "3600000" " (1 hour)", token_check_ms: i64, |v| number(v, 1, i64::MAX)?,
        "The time between two searches for expired delegation tokens, which are then deleted, in ms.";
    "delegation.token.expiry.time.ms", Long, "86400000" " (1 day)", token_lifetime_ms: i64, |v| number(v, 1, i64::MAX)?,
        "How long a delegation token is valid until it is renewed, in ms.";
    "delegation.token.max.lifetime.ms", Long, "604800000" " (7 days)", token_max_lifetime_ms: i64, |v| number(v, 1, i64::MAX)?,
        "How long a delegation token can be renewed, in ms.";
    "delegation.token.secret.key", Password, "empty", token_secret: Option<Secret>, |v| secret(v), show |it| hidden(it.as_ref()),
        "The secret behind all delegation tokens, the same on all nodes. Without it, clients cannot have tokens.";
    "delete.topic.enable", Boolean, "true", delete_topics: bool, |v| boolean(v)?,
        "Allows clients to delete topics.";
    "errors.deadletterqueue.auto.create.topics.enable", Boolean, "false" [Dynamic], creates_dead_letter_topics: bool, |v| boolean(v)?,
        "Creates the missing dead-letter topic of a share group.";
    "errors.deadletterqueue.topic.name.prefix", String, "dlq." [Dynamic], dead_letter_prefix: String, |v| v.trim().to_owned(),
        "The start of the name of each dead-letter topic.";
    "fetch.max.bytes", Int, "57671680" " (55 MiB)", fetch_max_bytes: usize, |v| number(v, 1024, INT)? as usize,
        "The maximum size of the batches in one fetch response, in bytes.";
    "follower.replication.throttled.rate", Long, "9223372036854775807" " (no limit)" [Dynamic, Cluster], follower_throttled_rate: u64, |v| number(v, 0, LONG)? as u64,
        "How fast this broker replicates the partitions in `follower.replication.throttled.replicas` from their leaders while it is not in sync, in bytes per second. `kafka-reassign-partitions.sh --throttle` sets it. No effect on a single node.";
    "group.consumer.assignors", List, "uniform,range", consumer_assignors: Vec<&'static str>, |v| assignors(v)?, show |it| it.join(","),
        "The assignors that members of a consumer group may select. Members that select none get the first one.";
    "group.consumer.heartbeat.interval.ms", Int, "5000", consumer_heartbeat_ms: i32, |v| number(v, 1, INT)? as i32,
        "The time between two heartbeats of a member of a consumer group, in ms.";
    "group.consumer.max.size", Int, "2147483647", consumer_max_size: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of members in a consumer group.";
    "group.consumer.migration.policy", String, "bidirectional", consumer_migration: &'static str, |v| word(&v.to_ascii_lowercase(), POLICIES)?,
        "Allows groups with members to change from the classic to the consumer protocol (`upgrade`), back (`downgrade`), both (`bidirectional`) or neither (`disabled`).";
    "group.consumer.session.timeout.ms", Int, "45000", consumer_session_ms: i32, |v| number(v, 1, INT)? as i32,
        "The time without a heartbeat after which a consumer group removes a member, in ms.";
    "group.initial.rebalance.delay.ms", Int, "3000", group_initial_delay_ms: i32, |v| number(v, LEAST_INT, INT)?.max(0) as i32,
        "How long an empty classic group waits for more members before it assigns partitions, in ms.";
    "group.max.session.timeout.ms", Int, "1800000" " (30 minutes)", group_max_session_ms: i32, |v| number(v, LEAST_INT, INT)? as i32,
        "The longest session timeout that a member of a classic group may request, in ms.";
    "group.max.size", Int, "2147483647", group_max_size: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of members in a classic group.";
    "group.min.session.timeout.ms", Int, "6000", group_min_session_ms: i32, |v| number(v, LEAST_INT, INT)? as i32,
        "The shortest session timeout that a member of a classic group may request, in ms.";
    "group.share.delivery.count.limit", Int, "5", share_max_deliveries: i64, |v| number(v, 2, 10)?,
        "How often a share group gets a record at most.";
    "group.share.heartbeat.interval.ms", Int, "5000", share_heartbeat_ms: i64, |v| number(v, 1, INT)?,
        "The time between two heartbeats of a member of a share group, in ms.";
    "group.share.max.share.sessions", Int, "2000", share_max_sessions: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of members of share groups that fetch from this broker.";
    "group.share.max.size", Int, "200", share_max_size: usize, |v| number(v, 1, 1000)? as usize,
        "The maximum number of members in a share group.";
    "group.share.partition.max.record.locks", Int, "2000", share_max_locks: i64, |v| number(v, 100, 10_000)?,
        "The most records of a partition from a share group's oldest unfinished one to its newest delivered one.";
    "group.share.record.lock.duration.ms", Int, "30000", share_lock_ms: i64, |v| number(v, 1000, 3_600_000)?,
        "How long a member of a share group may hold a record, in ms.";
    "group.share.session.timeout.ms", Int, "45000", share_session_ms: i64, |v| number(v, 1, INT)?,
        "The time without a heartbeat after which a share group removes a member, in ms.";
    "group.streams.assignment.interval.ms", Int, "1000" [Dynamic], streams_assignment_ms: i32, |v| number(v, 0, INT)? as i32,
        "The shortest time between two assignments of a Streams group, in ms.";
    "group.streams.heartbeat.interval.ms", Int, "5000", streams_heartbeat_ms: i32, |v| number(v, 1, INT)? as i32,
        "The time between two heartbeats of a member of a Streams group, in ms.";
    "group.streams.initial.rebalance.delay.ms", Int, "3000", streams_initial_delay_ms: i32, |v| number(v, 0, INT)? as i32,
        "How long an empty Streams group waits for more members before it assigns tasks, in ms.";
    "group.streams.max.size", Int, "2147483647", streams_max_size: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of members in a Streams group.";
    "group.streams.num.standby.replicas", Int, "0", streams_standby_replicas: i32, |v| number(v, 0, INT)? as i32,
        "The number of standby tasks for each task with state in a Streams group.";
    "group.streams.rack.aware.assignment.tags", List, "empty", streams_required_tags: Vec<String>, |v| list(v), show |it| it.join(","),
        "The client tags that members of a Streams group should have. A member that lacks one gets a warning. The assignment ignores tags.";
    "group.streams.session.timeout.ms", Int, "45000", streams_session_ms: i32, |v| number(v, 1, INT)? as i32,
        "The time without a heartbeat after which a Streams group removes a member, in ms.";
    "initial.broker.registration.timeout.ms", Int, "60000" [Cluster], registration_timeout_ms: i64, |v| number(v, LEAST_INT, INT)?,
        "How long a starting broker tries to register with the controllers, in ms. klog then exits. No effect on a single node.";
    "inter.broker.listener.name", String, "empty" " (PLAINTEXT)" [Cluster], inter_broker_listener: Option<String>, |v| text(&v.to_ascii_uppercase()), show |it| it.as_deref().unwrap_or_default(),
        "The listener for connections between brokers. All brokers of a cluster must have a listener with this name. No effect on a single node.";
    "klog.allow.anonymous.listeners", Boolean, "false", allow_anonymous: bool, |v| boolean(v)?,
        "Allows listeners that other machines can reach without authentication.";
    "klog.max.inflight.bytes.per.connection", Int, "16777216" " (16 MiB)", max_in_flight_bytes: usize, |v| number(v, 1024, INT)? as usize,
        "The maximum size of a connection's unanswered requests and unsent responses, in bytes. At the limit, klog stops reading from the connection.";
    "klog.max.inflight.requests.per.connection", Int, "100", max_in_flight: usize, |v| number(v, 1, 100_000)? as usize,
        "The maximum number of unanswered requests of a connection. At the limit, klog stops reading from the connection.";
    "klog.max.transactional.ids", Int, "1000000", max_transactional_ids: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of transactional ids. Each takes memory until it expires; klog refuses further ones.";
    "klog.metrics.listener", String, "empty" " (disabled)", metrics_listener: Option<Listener>, |v| metrics_listener(v)?, show |it| it.as_ref().map_or(String::new(), Listener::address),
        "The address for Prometheus metrics and health checks over HTTP, as `host:port`.";
    "klog.metrics.max.client.series", Int, "10000", metrics_max_client_series: usize, |v| number(v, 0, 1_000_000)? as usize,
        "How many series that clients push appear among the metrics. klog drops further ones.";
    "klog.metrics.max.groups", Int, "1000", metrics_max_groups: usize, |v| number(v, 0, 1_000_000)? as usize,
        "How many pairs of a group and a topic have their own metrics. klog adds up all further pairs as `(other)`.";
    "klog.metrics.max.topics", Int, "500", metrics_max_topics: usize, |v| number(v, 0, 1_000_000)? as usize,
        "How many topics have their own metrics. klog adds up all further topics as `(other)`.";
    "klog.open.files", Int, "4096", open_files: usize, |v| number(v, 16, INT)? as usize,
        "The maximum number of open segment files. klog closes the least recently used ones.";
    "klog.producer.ids.per.second.per.ip", Int, "100", producer_ids_per_second: u32, |v| number(v, 1, 1_000_000)? as u32,
        "How many producer ids per second a user gets, or an IP address whose clients do not log in, after the first 10,000. Further requests wait.";
    "klog.request.timeout.ms", Long, "30000", io_timeout_ms: i64, |v| number(v, 1, LONG)?,
        "The maximum time for a request to arrive or a response to leave, in ms. klog then closes the connection.";
    "klog.schema.registry.listener", String, "empty" " (disabled)", registry_listener: Option<Listener>, |v| metrics_listener(v)?, show |it| it.as_ref().map_or(String::new(), Listener::address),
        "The address of the schema registry, as `host:port`.";
    "klog.schema.registry.security.listener", String, "empty" " (the first listener)", registry_security_listener: Option<String>, |v| Some(v.trim().to_ascii_uppercase()).filter(|name| !name.is_empty()), show |it| it.as_deref().unwrap_or_default(),
        "The name of the listener whose certificate and logins the schema registry has.";
    "klog.schema.registry.topic", String, "_schemas", registry_topic: String, |v| super::registry::topic(v)?,
        "The topic that holds the schemas of the registry, like `kafkastore.topic` of Confluent's. It must be the same on all nodes.";
    "klog.scrub.bytes.per.second", Long, "10485760" " (10 MiB)", scrub_bytes_per_second: u64, |v| number(v, 0, LONG)? as u64,
        "The speed of the background check of data from before the last start, in bytes per second. With 0, klog checks data only when a client fetches it.";
    "klog.sendfile", Boolean, "true", sendfile: bool, |v| boolean(v)?,
        "Sends fetched batches from the file to the socket with `sendfile`, without copying them into a buffer.";
    "klog.topic.trash.ms", Long, "3600000" " (1 hour)", trash_ms: i64, |v| number(v, 0, LONG)?,
        "How long `klog topics undelete` can bring a deleted topic back, in ms. A topic's own `file.delete.delay.ms` wins; `log.segment.delete.delay.ms` applies if only that key is set. In a cluster, the value of the active controller counts.";
    "klog.zookeeper.projection", Boolean, "false", zookeeper_projection: bool, |v| boolean(v)?,
        "Keeps the znodes of brokers, controller, topics and partition states in `zookeeper.connect` up to date, for tools that still read them there.";
    "leader.imbalance.check.interval.seconds", Long, "300" [Cluster], imbalance_check_s: i64, |v| number(v, 1, LONG)?,
        "The time between two checks of `auto.leader.rebalance.enable`, in seconds. No effect on a single node.";
    "leader.replication.throttled.rate", Long, "9223372036854775807" " (no limit)" [Dynamic, Cluster], leader_throttled_rate: u64, |v| number(v, 0, LONG)? as u64,
        "How fast this broker sends the partitions in `leader.replication.throttled.replicas` to followers that are not in sync, in bytes per second. `kafka-reassign-partitions.sh --throttle` sets it. No effect on a single node.";
    "listener.security.protocol.map", List, "empty", security_protocols: Vec<(String, SecurityProtocol)>, |v| protocols(v)?, show |it| it.iter().map(|(name, protocol)| format!("{name}:{protocol}")).collect::<Vec<_>>().join(","),
        "The protocols of listeners that are not named after their protocol, as `NAME:PLAINTEXT`, separated by commas. The protocols are PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL.";
    "listeners", List, "PLAINTEXT://127.0.0.1:9092", listeners: Vec<Listener>, |v| Listener::parse_all(v)?, show |it| join(it),
        "The addresses on which klog accepts connections, as `NAME://host:port`, separated by commas. The name is a protocol, such as PLAINTEXT or SASL_SSL, or stands in `listener.security.protocol.map`.";
    "log.cleaner.backoff.ms", Long, "15000" [Dynamic], cleaner_backoff_ms: i64, |v| number(v, 0, LONG)?,
        "How long an idle cleaner thread waits before it looks for work again, in ms.";
    "log.cleaner.dedupe.buffer.size", Long, "134217728" " (128 MiB)" [Dynamic], cleaner_dedupe_bytes: u64, |v| number(v, 1024, LONG)? as u64,
        "The memory for keys during compaction, for all cleaner threads together, in bytes. Each key takes 24 bytes.";
    "log.cleaner.enable", Boolean, "true", cleaner_enable: bool, |v| boolean(v)?,
        "Compacts topics with `cleanup.policy=compact`.";
    "log.cleaner.io.buffer.load.factor", Double, "0.9" [Dynamic], cleaner_load_factor: f64, |v| fraction(v)?, show |it| format!("{:?}", it),
        "How full the memory for keys may get, as a fraction from 0 to 1.";
    "log.cleaner.io.max.bytes.per.second", Double, "1.7976931348623157E308" " (no limit)" [Dynamic], cleaner_bytes_per_second: f64, |v| positive(v)?, show |it| java_double(*it),
        "The maximum speed at which all cleaner threads together read and write, in bytes per second.";
    "log.cleaner.threads", Int, "1" [Dynamic], cleaner_threads: usize, |v| number(v, 0, 1000)? as usize,
        "The number of cleaner threads. Each compacts one partition at a time.";
    "log.dirs", List, "./klog-data", log_dirs: Vec<PathBuf>, |v| dirs(v)?, show |it| it.iter().map(|dir| dir.display().to_string()).collect::<Vec<_>>().join(","),
        "The directories for partitions, separated by commas.";
    "log.flush.offset.checkpoint.interval.ms", Int, "1000", checkpoint_interval_ms: i64, |v| number(v, 0, INT)?.max(1),
        "The time between two checkpoints of the flushed offsets, in ms. After a crash, klog checks only data after the last checkpoint.";
    "log.retention.check.interval.ms", Long, "300000" " (5 minutes)", retention_check_interval_ms: i64, |v| number(v, 1, LONG)?,
        "The time between two searches for segments that retention deletes, in ms.";
    "max.connections", Int, "10000" [Dynamic], max_connections: usize, |v| number(v, 1, INT)? as usize,
        "The maximum number of open connections. klog closes further ones.";
    "max.connections.per.ip", Int, "10000" [Dynamic], max_connections_per_ip: usize, |v| number(v, 0, INT)? as usize,
        "The maximum number of open connections from one IP address. klog closes further ones.";
    "max.incremental.fetch.session.cache.slots", Int, "1000", fetch_sessions: usize, |v| number(v, 0, INT)? as usize,
        "The maximum number of incremental fetch sessions.";
    "metadata.log.dir", String, "empty" " (the first directory in `log.dirs`)", metadata_log_dir: Option<PathBuf>, |v| Some(v.trim()).filter(|dir| !dir.is_empty()).map(Into::into), show |it| it.as_ref().map_or(String::new(), |dir| dir.display().to_string()),
        "The directory of the metadata log.";
    "metadata.log.max.record.bytes.between.snapshots", Long, "20971520" " (20 MiB)", metadata_snapshot_bytes: u64, |v| number(v, 1, LONG)? as u64,
        "How much the metadata log grows before klog writes a new snapshot, in bytes.";
    "node.id", Int, "1", node_id: i32, |v| number(v, 0, INT)? as i32,
        "The id of this node in its cluster.";
    "num.partitions", Int, "1", num_partitions: i32, |v| number(v, 1, 10_000)? as i32,
        "Partitions of a new topic, unless the client sets another number.";
    "num.replica.fetchers", Int, "1" [Dynamic, Cluster], replica_fetchers: usize, |v| number(v, 1, INT)? as usize,
        "How many connections this broker uses to replicate from each other broker. No effect on a single node.";
    "offset.metadata.max.bytes", Int, "4096", offset_metadata_max_bytes: usize, |v| number(v, LEAST_INT, INT)?.clamp(0, 32_767) as usize,
        "The maximum size of the metadata that a consumer stores with a committed offset, in bytes.";
    "offsets.retention.check.interval.ms", Long, "600000" " (10 minutes)", offsets_check_interval_ms: i64, |v| number(v, 1, LONG)?,
        "The time between two searches for expired committed offsets, in ms.";
    "offsets.retention.minutes", Int, "10080" " (7 days)", offsets_retention_ms: i64, |v| number(v, 1, INT)? * 60_000, show |it| it / 60_000,
        "How long klog keeps the committed offsets of a group without members, in minutes.";
    "offsets.topic.num.partitions", Int, "50", offsets_partitions: i32, |v| number(v, 1, 10_000)? as i32,
        "Partitions of `__consumer_offsets`. Takes effect when klog creates this topic.";
    "offsets.topic.replication.factor", Short, "3" [Cluster, Unset], offsets_replication_factor: Option<i16>, |v| Some(number(v, 1, SHORT)? as i16), show |it| it.unwrap_or(3),
        "Replicas of `__consumer_offsets`. Takes effect when klog creates this topic. Unless set, a smaller cluster gets one replica per broker. No effect on a single node.";
    "offsets.topic.segment.bytes", Int, "104857600" " (100 MiB)", offsets_segment_bytes: u32, |v| number(v, 1024, INT)? as u32,
        "The segment size of `__consumer_offsets`, in bytes. Takes effect when klog creates this topic.";
    "process.roles", List, "broker,controller" [Cluster], roles: Vec<&'static str>, |v| roles(v)?, show |it| it.join(","),
        "The roles of this node. `broker` joins the cluster of the controllers in `controller.quorum.bootstrap.servers`; `controller` leads a cluster, and `broker,controller` does both.";
    "producer.id.expiration.ms", Int, "86400000" " (1 day)" [Dynamic], producer_id_expiration_ms: i64, |v| number(v, 1, INT)?,
        "How long a partition remembers an idle producer to detect its duplicates, in ms.";
    "queued.max.request.bytes", Long, "536870912" " (512 MiB)", queued_request_bytes: i64, |v| Some(number(v, i64::MIN, LONG)?).filter(|bytes| *bytes > 0).unwrap_or(-1),
        "The maximum size of all requests in memory, in bytes, beyond 64 KiB for each connection; -1 disables the limit. At the limit, klog stops reading requests.";
    "replica.alter.log.dirs.io.max.bytes.per.second", Long, "9223372036854775807" " (no limit)" [Dynamic], move_bytes_per_second: i64, |v| number(v, 1, LONG)?,
        "The maximum speed at which klog copies partitions between its log directories, in bytes per second.";
    "replica.fetch.backoff.ms", Int, "1000" [Cluster], replica_fetch_backoff_ms: i64, |v| number(v, 0, INT)?,
        "How long a follower waits after a failed fetch from a leader, in ms. No effect on a single node.";
    "replica.fetch.max.bytes", Int, "1048576" " (1 MiB)" [Cluster], replica_fetch_max_bytes: i32, |v| number(v, 0, INT)? as i32,
        "The maximum size of the batches of one partition in a follower's fetch, in bytes. A larger first batch still arrives. No effect on a single node.";
    "replica.fetch.min.bytes", Int, "1" [Cluster], replica_fetch_min_bytes: i32, |v| number(v, LEAST_INT, INT)? as i32,
        "How many bytes a follower's fetch waits for, up to `replica.fetch.wait.max.ms`. No effect on a single node.";
    "replica.fetch.response.max.bytes", Int, "10485760" " (10 MiB)" [Cluster], replica_fetch_response_max_bytes: i32, |v| number(v, 0, INT)? as i32,
        "The maximum size of the batches in a follower's fetch, in bytes. A larger first batch still arrives. No effect on a single node.";
    "replica.fetch.wait.max.ms", Int, "500" [Cluster], replica_fetch_wait_ms: i32, |v| number(v, LEAST_INT, INT)? as i32,
        "How long a follower's fetch waits for new records, in ms. No effect on a single node.";
    "replica.high.watermark.checkpoint.interval.ms", Long, "5000" [Cluster], hwm_checkpoint_ms: i64, |v| number(v, i64::MIN, LONG)?,
        "The time between two checkpoints of the high watermarks, in ms. No effect on a single node.";
    "replica.lag.time.max.ms", Long, "30000" [Cluster], replica_lag_ms: i64, |v| number(v, i64::MIN, LONG)?,
        "How long a follower may lag behind the end of the leader's log before it leaves the in-sync replicas, in ms. No effect on a single node.";
    "replica.selector.class", String, "empty" " (the leader)" [Cluster], replica_selector: ReplicaSelector, |v| ReplicaSelector::parse(v), show |it| it.class(),
        "The replica that a consumer reads from: the leader, or, with `org.apache.kafka.common.replica.RackAwareReplicaSelector`, one in the consumer's rack. No effect on a single node.";
    "replication.quota.window.num", Int, "11" [Cluster], replication_quota_windows: i64, |v| number(v, 1, INT)?,
        "How many windows of `replication.quota.window.size.seconds` the rate of throttled replication is measured over. No effect on a single node.";
    "replication.quota.window.size.seconds", Int, "1" [Cluster], replication_quota_window_seconds: i64, |v| number(v, 1, INT)?,
        "The length of a window for the rate of throttled replication, in seconds. No effect on a single node.";
    "share.coordinator.state.topic.min.isr", Short, "2" [Cluster, Unset], shares_min_isr: Option<i32>, |v| Some(number(v, 1, SHORT)? as i32), show |it| it.unwrap_or(2),
        "`min.insync.replicas` of `__share_group_state`. Takes effect when klog creates this topic. A smaller cluster gets a smaller number. No effect on a single node.";
    "share.coordinator.state.topic.num.partitions", Int, "50", shares_partitions: i32, |v| number(v, 1, 10_000)? as i32,
        "Partitions of `__share_group_state`. Takes effect when klog creates this topic.";
    "share.coordinator.state.topic.prune.interval.ms", Int, "300000" " (5 minutes)", shares_prune_ms: i64, |v| number(v, 1, INT)?,
        "The time between two deletions of outdated records in `__share_group_state`, in ms.";
    "share.coordinator.state.topic.replication.factor", Short, "3" [Cluster, Unset], shares_replication_factor: Option<i16>, |v| Some(number(v, 1, SHORT)? as i16), show |it| it.unwrap_or(3),
        "Replicas of `__share_group_state`. Takes effect when klog creates this topic. Unless set, a smaller cluster gets one replica per broker. No effect on a single node.";
    "share.coordinator.state.topic.segment.bytes", Int, "104857600" " (100 MiB)", shares_segment_bytes: u32, |v| number(v, 1024, INT)? as u32,
        "The segment size of `__share_group_state`, in bytes. Takes effect when klog creates this topic.";
    "socket.listen.backlog.size", Int, "1024", backlog: i32, |v| number(v, 1, INT)? as i32,
        "The maximum number of connections that wait until klog accepts them.";
    "socket.request.max.bytes", Int, "104857600" " (100 MiB)", request_max_bytes: usize, |v| number(v, 1024, INT)? as usize,
        "The maximum size of a request, in bytes. klog closes the connection at a larger one.";
    "super.users", String, "empty", super_users: Vec<String>, |v| super_users(v)?, show |it| it.join(";"),
        "Principals that may do everything, separated by `;`: `User:admin;User:CN=node1,O=Ex`. The nodes of a cluster belong here.";
    "telemetry.max.bytes", Int, "1048576" " (1 MiB)", telemetry_max_bytes: i32, |v| number(v, 1, INT)? as i32,
        "The maximum size of the metrics that a client pushes at once, in bytes, also after decompression.";
    "transaction.abort.timed.out.transaction.cleanup.interval.ms", Int, "10000", transaction_abort_interval_ms: i64, |v| number(v, 1, INT)?,
        "The time between two searches for transactions past their timeout, in ms. klog aborts them.";
    "transaction.max.timeout.ms", Int, "900000" " (15 minutes)", transaction_max_timeout_ms: i32, |v| number(v, 1, INT)? as i32,
        "The longest transaction timeout that a producer may request, in ms.";
    "transaction.partition.verification.enable", Boolean, "true" [Dynamic], transaction_verification: bool, |v| boolean(v)?,
        "Accepts the first records of a transaction in a partition only if the transaction includes this partition.";
    "transaction.remove.expired.transaction.cleanup.interval.ms", Int, "3600000" " (1 hour)", transaction_remove_interval_ms: i64, |v| number(v, 1, INT)?,
        "The time between two searches for expired transactional ids, in ms.";
    "transaction.state.log.min.isr", Int, "2" [Cluster, Unset], transactions_min_isr: Option<i32>, |v| Some(number(v, 1, INT)? as i32), show |it| it.unwrap_or(2),
        "`min.insync.replicas` of `__transaction_state`. Takes effect when klog creates this topic. Unless set, a smaller cluster gets a smaller number. No effect on a single node.";
    "transaction.state.log.num.partitions", Int, "50", transactions_partitions: i32, |v| number(v, 1, 10_000)? as i32,
        "Partitions of `__transaction_state`. Takes effect when klog creates this topic.";
    "transaction.state.log.replication.factor", Short, "3" [Cluster, Unset], transactions_replication_factor: Option<i16>, |v| Some(number(v, 1, SHORT)? as i16), show |it| it.unwrap_or(3),
        "Replicas of `__transaction_state`. Takes effect when klog creates this topic. Unless set, a smaller cluster gets one replica per broker. No effect on a single node.";
    "transaction.state.log.segment.bytes", Int, "104857600" " (100 MiB)", transactions_segment_bytes: u32, |v| number(v, 1024, INT)? as u32,
        "The segment size of `__transaction_state`, in bytes. Takes effect when klog creates this topic.";
    "transactional.id.expiration.ms", Int, "604800000" " (7 days)", transactional_id_expiration_ms: i64, |v| number(v, 1, INT)?,
        "How long klog remembers an unused transactional id, in ms.";
    "zookeeper.connect", String, "empty", zookeeper_connect: String, |v| v.trim().to_owned(),
        "The ZooKeeper of a Kafka 2 or 3 whose log directories klog takes over at the first start, as `host:port,host:port/chroot`.";

    @nested
    "controller.quorum.auto.join.enable", Boolean, "false" [Cluster], quorum.auto_join, |v| boolean(v)?,
        "A controller that is not a voter of the quorum makes itself one. Has an effect on a controller. No effect on a single node.";
    "controller.quorum.election.backoff.max.ms", Int, "1000" [Cluster], quorum.election_backoff_ms, |v| number(v, 0, INT)?,
        "The longest wait of a controller before it begins an election after the leader of the quorum has resigned, in ms. Has an effect on a controller. No effect on a single node.";
    "controller.quorum.election.timeout.ms", Int, "1000" [Cluster], quorum.election_ms, |v| number(v, 0, INT)?,
        "How long a controller waits for votes before it begins another election, in ms. The wait is random, up to twice as long. Has an effect on a controller. No effect on a single node.";
    "controller.quorum.fetch.timeout.ms", Int, "2000" [Cluster], quorum.fetch_ms, |v| number(v, 0, INT)?,
        "How long a controller waits for an answer of the quorum's leader before it begins an election, in ms. klog notices sooner that the leader's process has ended. Has an effect on a controller. No effect on a single node.";
    "controller.quorum.request.timeout.ms", Int, "2000" [Cluster], quorum.request_ms, |v| number(v, 0, INT)?,
        "How long a controller waits for the answer to a request to another one, in ms. Has an effect on a controller. No effect on a single node.";
    "controller.quorum.retry.backoff.ms", Int, "20" [Cluster], quorum.retry_backoff_ms, |v| number(v, 0, INT)?,
        "How long a controller waits before it repeats a failed request to another one, in ms. Has an effect on a controller. No effect on a single node.";
    "controller.quota.window.num", Int, "11", quotas.controller_windows, |v| number(v, 1, INT)?,
        "How many windows of `controller.quota.window.size.seconds` a client's `controller_mutation_rate` is measured over. This also sets the burst size.";
    "controller.quota.window.size.seconds", Int, "1", quotas.controller_window_seconds, |v| number(v, 1, INT)?,
        "The length of such a window, in seconds.";
    "klog.metrics.ssl.key.password", Password, "empty", metrics_security.key_password, |v| secret(v), show |it| hidden(it.as_ref()),
        "The password of the private key in `klog.metrics.ssl.keystore.location`, if it differs from that of the file.";
    "klog.metrics.ssl.keystore.location", String, "empty", metrics_security.keystore, |v| path(v), show |it| path_text(it.as_ref()),
        "The file with the private key and the certificate of the metrics page: PEM, PKCS12 or JKS. klog then serves the page over HTTPS, and reads the file again when it changes.";
    "klog.metrics.ssl.keystore.password", Password, "empty", metrics_security.keystore_password, |v| secret(v), show |it| hidden(it.as_ref()),
        "The password of `klog.metrics.ssl.keystore.location`.";
    "klog.metrics.ssl.listener", String, "empty", metrics_security.certificate_of, |v| Some(v.trim().to_ascii_uppercase()).filter(|name| !name.is_empty()), show |it| it.as_deref().unwrap_or_default(),
        "The name of a listener with TLS. klog then serves the metrics page over HTTPS with the certificate of this listener.";
    "klog.metrics.token", Password, "empty", metrics_security.token, |v| secret(v), show |it| hidden(it.as_ref()),
        "The token that clients need for `/metrics`, as `Authorization: Bearer TOKEN`. `klog.metrics.token.file` is the safer place.";
    "klog.metrics.token.file", String, "empty", metrics_security.token_file, |v| path(v), show |it| path_text(it.as_ref()),
        "A file with the token that clients need for `/metrics`. A changed token takes effect at once.";
    "klog.remote.access.key.id", String, "empty" " (AWS_ACCESS_KEY_ID)", remote.access_key_id, |v| text(v), show |it| it.as_deref().unwrap_or_default(),
        "The id of the access key for the bucket.";
    "klog.remote.cache.bytes", Long, "268435456" " (256 MiB)", remote.cache_bytes, |v| number(v, 1 << 20, LONG)? as u64,
        "The most memory for objects that consumers read from the bucket, in bytes.";
    "klog.remote.credentials.file", String, "empty" " (AWS_SHARED_CREDENTIALS_FILE)", remote.credentials_file, |v| path(v), show |it| path_text(it.as_ref()),
        "A file of AWS credentials, with the profile `AWS_PROFILE` or `default`. Changed keys take effect at once.";
    "klog.remote.endpoint", String, "empty" " (AWS_ENDPOINT_URL, or else Amazon S3)", remote.endpoint, |v| text(v), show |it| it.as_deref().unwrap_or_default(),
        "The address of a store with the API of S3, as `https://host:port`.";
    "klog.remote.machine.role", Boolean, "false", remote.machine_role, |v| boolean(v)?,
        "Asks the cloud for the credentials of this machine, container or pod, instead of using an access key.";
    "klog.remote.region", String, "empty" " (AWS_REGION, or else us-east-1)", remote.region, |v| text(v), show |it| it.as_deref().unwrap_or_default(),
        "The region of the bucket.";
    "klog.remote.secret.access.key", Password, "empty" " (AWS_SECRET_ACCESS_KEY)", remote.secret_access_key, |v| secret(v), show |it| hidden(it.as_ref()),
        "The secret of the access key for the bucket.";
    "klog.remote.url", String, "empty" " (no tiered storage)", remote.url, |v| bucket_url(v)?, show |it| it.as_ref().map_or(String::new(), ToString::to_string),
        "The bucket for topics with `remote.storage.enable=true`, the same on all nodes: `s3://BUCKET/PREFIX`, or `file:///DIR`.";
    "max.connection.creation.rate", Int, "2147483647" " (no limit)" [Dynamic], quotas.connection_rate, |v| number(v, 0, INT)?,
        "The maximum number of new connections per second. klog accepts further ones later. `listener.name.NAME.max.connection.creation.rate` is the limit of one listener.";
    "quota.window.num", Int, "11", quotas.windows, |v| number(v, 1, INT)?,
        "How many windows of `quota.window.size.seconds` the rates of clients and of new connections are measured over.";
    "quota.window.size.seconds", Int, "1", quotas.window_seconds, |v| number(v, 1, INT)?,
        "The length of such a window, in seconds.";
    "remote.log.manager.copy.max.bytes.per.second", Long, "9223372036854775807" " (no limit)" [Dynamic], remote.copy_bytes_per_second, |v| number(v, 1, LONG)? as u64,
        "How fast this broker uploads segments to the bucket, in bytes per second.";
    "remote.log.manager.fetch.max.bytes.per.second", Long, "9223372036854775807" " (no limit)" [Dynamic], remote.fetch_bytes_per_second, |v| number(v, 1, LONG)? as u64,
        "How fast all consumers together get records from the bucket through this broker, in bytes per second.";
    "remote.log.manager.task.interval.ms", Long, "30000", remote.interval_ms, |v| number(v, 1, LONG)?,
        "The time between two rounds of uploads and retention in the bucket, and between two copies of the groups' offsets, in ms.";
}

impl BrokerConfig {
    /// The directory of the metadata log.
    pub fn metadata_dir(&self) -> &Path {
        self.metadata_log_dir.as_ref().unwrap_or(&self.log_dirs[0])
    }
}
