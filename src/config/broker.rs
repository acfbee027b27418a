//! The typed configuration of a broker. `broker_keys.rs` documents the keys.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::cluster::{ClusterConfig, QuorumConfig, ReplicaSelector};
use super::listener::Listener;
use super::metrics::MetricsSecurity;
use super::quotas::QuotaConfig;
use super::security::SecurityConfig;
use super::security_protocol::SecurityProtocol;
use super::topic::TopicConfig;
use crate::base::Secret;

/// The source of a value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Source {
    /// klog's default.
    Default,
    /// The config file.
    File {
        /// The line, counted from 1.
        line: usize,
    },
    /// A `KAFKA_*` variable.
    Environment,
    /// The command line.
    CommandLine,
}

/// The configuration of a broker. The default is that of `klog serve` without options.
#[derive(Clone, PartialEq, Debug)]
pub struct BrokerConfig {
    /// `node.id`.
    pub node_id: i32,
    /// `listeners`.
    pub listeners: Vec<Listener>,
    /// `advertised.listeners`.
    pub advertised_listeners: Vec<Listener>,
    /// `controller.listener.names`.
    pub controller_listeners: Vec<String>,
    /// `listener.security.protocol.map`.
    pub security_protocols: Vec<(String, SecurityProtocol)>,
    /// The settings for TLS and SASL on listeners.
    pub security: SecurityConfig,
    /// `log.dirs`.
    pub log_dirs: Vec<PathBuf>,
    /// `cordoned.log.dirs`: entries of `log.dirs`, or `*` for all of them.
    pub cordoned_log_dirs: Vec<String>,
    /// `metadata.log.dir`.
    pub metadata_log_dir: Option<PathBuf>,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub metadata_snapshot_bytes: u64,
    /// `num.partitions`.
    pub num_partitions: i32,
    /// `default.replication.factor`.
    pub default_replication_factor: i16,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `delete.topic.enable`.
    pub delete_topics: bool,
    /// `log.retention.check.interval.ms`.
    pub retention_check_interval_ms: i64,
    /// `log.flush.offset.checkpoint.interval.ms`.
    pub checkpoint_interval_ms: i64,
    /// `log.cleaner.enable`.
    pub cleaner_enable: bool,
    /// `log.cleaner.threads`.
    pub cleaner_threads: usize,
    /// `log.cleaner.backoff.ms`.
    pub cleaner_backoff_ms: i64,
    /// `log.cleaner.dedupe.buffer.size`.
    pub cleaner_dedupe_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub cleaner_load_factor: f64,
    /// `log.cleaner.io.max.bytes.per.second`.
    pub cleaner_bytes_per_second: f64,
    /// `replica.alter.log.dirs.io.max.bytes.per.second`.
    pub move_bytes_per_second: i64,
    /// `socket.request.max.bytes`.
    pub request_max_bytes: usize,
    /// `max.connections`.
    pub max_connections: usize,
    /// `max.connections.per.ip`.
    pub max_connections_per_ip: usize,
    /// `connections.max.idle.ms`; -1: never.
    pub idle_ms: i64,
    /// `socket.listen.backlog.size`.
    pub backlog: i32,
    /// `fetch.max.bytes`.
    pub fetch_max_bytes: usize,
    /// `max.incremental.fetch.session.cache.slots`.
    pub fetch_sessions: usize,
    /// `producer.id.expiration.ms`.
    pub producer_id_expiration_ms: i64,
    /// `group.min.session.timeout.ms`.
    pub group_min_session_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub group_max_session_ms: i32,
    /// `group.initial.rebalance.delay.ms`.
    pub group_initial_delay_ms: i32,
    /// `group.max.size`.
    pub group_max_size: usize,
    /// `group.consumer.session.timeout.ms`.
    pub consumer_session_ms: i32,
    /// `group.consumer.heartbeat.interval.ms`.
    pub consumer_heartbeat_ms: i32,
    /// `group.consumer.max.size`.
    pub consumer_max_size: usize,
    /// `group.consumer.assignors`.
    pub consumer_assignors: Vec<&'static str>,
    /// `group.consumer.migration.policy`.
    pub consumer_migration: &'static str,
    /// `offsets.topic.num.partitions`.
    pub offsets_partitions: i32,
    /// `offsets.topic.segment.bytes`.
    pub offsets_segment_bytes: u32,
    /// `offsets.retention.minutes`, in ms.
    pub offsets_retention_ms: i64,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_check_interval_ms: i64,
    /// `transaction.state.log.num.partitions`.
    pub transactions_partitions: i32,
    /// `transaction.state.log.segment.bytes`.
    pub transactions_segment_bytes: u32,
    /// `transaction.max.timeout.ms`.
    pub transaction_max_timeout_ms: i32,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub transaction_abort_interval_ms: i64,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub transaction_remove_interval_ms: i64,
    /// `transactional.id.expiration.ms`.
    pub transactional_id_expiration_ms: i64,
    /// `transaction.partition.verification.enable`.
    pub transaction_verification: bool,
    /// `klog.max.transactional.ids`.
    pub max_transactional_ids: usize,
    /// `klog.producer.ids.per.second.per.ip`.
    pub producer_ids_per_second: u32,
    /// `offset.metadata.max.bytes`.
    pub offset_metadata_max_bytes: usize,
    /// `klog.max.inflight.requests.per.connection`.
    pub max_in_flight: usize,
    /// `klog.max.inflight.bytes.per.connection`.
    pub max_in_flight_bytes: usize,
    /// `queued.max.request.bytes`.
    pub queued_request_bytes: i64,
    /// `klog.request.timeout.ms`.
    pub io_timeout_ms: i64,
    /// `klog.sendfile`.
    pub sendfile: bool,
    /// `klog.scrub.bytes.per.second`.
    pub scrub_bytes_per_second: u64,
    /// `klog.open.files`.
    pub open_files: usize,
    /// `klog.metrics.listener`.
    pub metrics_listener: Option<Listener>,
    /// `klog.metrics.max.topics`.
    pub metrics_max_topics: usize,
    /// `klog.metrics.max.groups`.
    pub metrics_max_groups: usize,
    /// `klog.metrics.ssl.*` and `klog.metrics.token*`.
    pub metrics_security: MetricsSecurity,
    /// `klog.allow.anonymous.listeners`.
    pub allow_anonymous: bool,
    /// The cluster that this node joins as a broker. `None`: a single node, broker and controller.
    pub cluster: Option<ClusterConfig>,
    /// The listeners on which this node serves other nodes as their controller: those of `listeners`
    /// that `controller.listener.names` names. Without one the node is alone.
    pub controller_sockets: Vec<Listener>,
    /// The addresses of these listeners in `advertised.listeners`.
    pub advertised_controllers: Vec<Listener>,
    /// The controllers beside this one.
    pub quorum: QuorumConfig,
    /// `broker.session.timeout.ms`.
    pub broker_session_ms: i64,
    /// `auto.leader.rebalance.enable`.
    pub leader_rebalance: bool,
    /// `leader.imbalance.check.interval.seconds`.
    pub imbalance_check_s: i64,
    /// `zookeeper.connect`.
    pub zookeeper_connect: String,
    /// `klog.zookeeper.projection`.
    pub zookeeper_projection: bool,
    /// `process.roles`.
    pub roles: Vec<&'static str>,
    /// `controller.quorum.bootstrap.servers`, as set. See [`Self::cluster`] for the addresses.
    pub quorum_bootstrap_servers: Vec<String>,
    /// `controller.quorum.voters`, as set. See [`Self::cluster`] for the addresses.
    pub quorum_voters: Vec<String>,
    /// `inter.broker.listener.name`. Present in a cluster: without the key, Kafka's default.
    pub inter_broker_listener: Option<String>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// `num.replica.fetchers`.
    pub replica_fetchers: usize,
    /// `replica.fetch.max.bytes`.
    pub replica_fetch_max_bytes: i32,
    /// `replica.fetch.response.max.bytes`.
    pub replica_fetch_response_max_bytes: i32,
    /// `replica.fetch.min.bytes`.
    pub replica_fetch_min_bytes: i32,
    /// `replica.fetch.wait.max.ms`.
    pub replica_fetch_wait_ms: i32,
    /// `replica.fetch.backoff.ms`.
    pub replica_fetch_backoff_ms: i64,
    /// `replica.lag.time.max.ms`.
    pub replica_lag_ms: i64,
    /// `leader.replication.throttled.rate`.
    pub leader_throttled_rate: u64,
    /// `follower.replication.throttled.rate`.
    pub follower_throttled_rate: u64,
    /// `replication.quota.window.num`.
    pub replication_quota_windows: i64,
    /// `replication.quota.window.size.seconds`.
    pub replication_quota_window_seconds: i64,
    /// The measurement of quotas, and the limits of new connections.
    pub quotas: QuotaConfig,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub hwm_checkpoint_ms: i64,
    /// `replica.selector.class`.
    pub replica_selector: ReplicaSelector,
    /// `broker.heartbeat.interval.ms`.
    pub broker_heartbeat_ms: i64,
    /// `initial.broker.registration.timeout.ms`.
    pub registration_timeout_ms: i64,
    /// `controlled.shutdown.enable`.
    pub controlled_shutdown: bool,
    /// `offsets.topic.replication.factor`; `None`: 3, or the number of brokers if it is lower.
    pub offsets_replication_factor: Option<i16>,
    /// `transaction.state.log.replication.factor`; `None`: 3, or the number of brokers if it is
    /// lower.
    pub transactions_replication_factor: Option<i16>,
    /// `transaction.state.log.min.isr`; `None`: 2, or less with fewer replicas.
    pub transactions_min_isr: Option<i32>,
    /// `authorizer.class.name`: whether klog checks ACLs.
    pub checks_acls: bool,
    /// `super.users`.
    pub super_users: Vec<String>,
    /// `allow.everyone.if.no.acl.found`.
    pub allow_without_acls: bool,
    /// `delegation.token.secret.key`.
    pub token_secret: Option<Secret>,
    /// `delegation.token.max.lifetime.ms`.
    pub token_max_lifetime_ms: i64,
    /// `delegation.token.expiry.time.ms`.
    pub token_lifetime_ms: i64,
    /// `delegation.token.expiry.check.interval.ms`.
    pub token_check_ms: i64,
    /// The defaults for all topics.
    pub topic: TopicConfig,
    /// The sources of all keys that are set.
    pub sources: BTreeMap<String, Source>,
    /// The values of Kafka's keys that have no effect in klog.
    pub unused: BTreeMap<String, String>,
}

impl BrokerConfig {
    /// The directory of the metadata log.
    pub fn metadata_dir(&self) -> &Path {
        self.metadata_log_dir.as_ref().unwrap_or(&self.log_dirs[0])
    }
}

impl Default for BrokerConfig {
    fn default() -> BrokerConfig {
        BrokerConfig {
            node_id: 1,
            listeners: vec![Listener::plaintext("127.0.0.1", 9092)],
            advertised_listeners: Vec::new(),
            controller_listeners: Vec::new(),
            security_protocols: Vec::new(),
            security: SecurityConfig::default(),
            log_dirs: vec!["./klog-data".into()],
            cordoned_log_dirs: Vec::new(),
            metadata_log_dir: None,
            metadata_snapshot_bytes: 20 << 20,
            num_partitions: 1,
            default_replication_factor: 1,
            auto_create_topics: true,
            delete_topics: true,
            retention_check_interval_ms: 300_000,
            checkpoint_interval_ms: 1_000,
            cleaner_enable: true,
            cleaner_threads: 1,
            cleaner_backoff_ms: 15_000,
            cleaner_dedupe_bytes: 128 << 20,
            cleaner_load_factor: 0.9,
            cleaner_bytes_per_second: f64::MAX,
            move_bytes_per_second: i64::MAX,
            request_max_bytes: 100 << 20,
            max_connections: 10_000,
            max_connections_per_ip: 10_000,
            idle_ms: 600_000,
            backlog: 1024,
            fetch_max_bytes: 55 << 20,
            fetch_sessions: 1000,
            producer_id_expiration_ms: 86_400_000,
            group_min_session_ms: 6_000,
            group_max_session_ms: 1_800_000,
            group_initial_delay_ms: 3_000,
            group_max_size: i32::MAX as usize,
            consumer_session_ms: 45_000,
            consumer_heartbeat_ms: 5_000,
            consumer_max_size: i32::MAX as usize,
            consumer_assignors: vec!["uniform", "range"],
            consumer_migration: "bidirectional",
            offsets_partitions: 50,
            offsets_segment_bytes: 100 << 20,
            offsets_retention_ms: 10_080 * 60_000,
            offsets_check_interval_ms: 600_000,
            transactions_partitions: 50,
            transactions_segment_bytes: 100 << 20,
            transaction_max_timeout_ms: 900_000,
            transaction_abort_interval_ms: 10_000,
            transaction_remove_interval_ms: 3_600_000,
            transactional_id_expiration_ms: 604_800_000,
            transaction_verification: true,
            max_transactional_ids: 1_000_000,
            producer_ids_per_second: 100,
            offset_metadata_max_bytes: 4096,
            max_in_flight: 100,
            max_in_flight_bytes: 16 << 20,
            queued_request_bytes: 512 << 20,
            io_timeout_ms: 30_000,
            sendfile: true,
            scrub_bytes_per_second: 10 << 20,
            open_files: 4096,
            metrics_listener: None,
            metrics_max_topics: 500,
            metrics_max_groups: 1000,
            metrics_security: MetricsSecurity::default(),
            allow_anonymous: false,
            cluster: None,
            zookeeper_connect: String::new(),
            zookeeper_projection: false,
            roles: vec!["broker", "controller"],
            quorum_bootstrap_servers: Vec::new(),
            quorum_voters: Vec::new(),
            inter_broker_listener: None,
            rack: None,
            replica_fetchers: 1,
            replica_fetch_max_bytes: 1 << 20,
            replica_fetch_response_max_bytes: 10 << 20,
            replica_fetch_min_bytes: 1,
            replica_fetch_wait_ms: 500,
            replica_fetch_backoff_ms: 1_000,
            replica_lag_ms: 30_000,
            leader_throttled_rate: i64::MAX as u64,
            follower_throttled_rate: i64::MAX as u64,
            replication_quota_windows: 11,
            replication_quota_window_seconds: 1,
            quotas: QuotaConfig::default(),
            hwm_checkpoint_ms: 5_000,
            replica_selector: ReplicaSelector::Leader,
            controller_sockets: Vec::new(),
            quorum: QuorumConfig::default(),
            advertised_controllers: Vec::new(),
            broker_session_ms: 9_000,
            leader_rebalance: true,
            imbalance_check_s: 300,
            broker_heartbeat_ms: 2_000,
            registration_timeout_ms: 60_000,
            controlled_shutdown: true,
            offsets_replication_factor: None,
            transactions_replication_factor: None,
            transactions_min_isr: None,
            checks_acls: false,
            super_users: Vec::new(),
            allow_without_acls: false,
            token_secret: None,
            token_max_lifetime_ms: 604_800_000,
            token_lifetime_ms: 86_400_000,
            token_check_ms: 3_600_000,
            topic: TopicConfig::default(),
            sources: BTreeMap::new(),
            unused: BTreeMap::new(),
        }
    }
}
