//! The configuration of a node, as `klog serve` derives it from its options at each start.

use klog_base::with_causes;
use klog_config::{BrokerConfig, Entry, Source};
use klog_quorum::JoinLinks;
use klog_startup::NodeLinks;
use klog_startup::joining::{
    Applicant, PeerList, Settings, broker_listeners, join, own_listeners, properties_in,
    provisional_settings,
};

use super::{Load, Plan, Shape};

pub(super) const CLIENT_PORT: u16 = 9092;
pub(super) const METRICS_PORT: u16 = 9404;
pub(super) const CONTROLLER_PORT: u16 = 10092;
/// The log directory on each drive.
pub(super) const DATA: &str = "/klog";
pub(super) const MAX_CONNECTIONS: usize = 300;

pub(super) fn host(node: usize) -> String {
    format!("node{}", node + 1)
}

pub(super) fn address(node: usize) -> String {
    format!("{}:{CLIENT_PORT}", host(node))
}

impl Plan {
    /// `broker.session.timeout.ms`
    pub(super) fn session_ms(&self) -> u64 {
        if self.is_hasty { 4000 } else { 9000 }
    }

    /// The settings that do not depend on the shape.
    fn tuning(&self, host: &str) -> Settings {
        let dirs = Vec::from_iter((0..self.drives).map(|drive| format!("/d{drive}{DATA}")));
        let mut settings = vec![
            ("log.dirs", dirs.join(",")),
            ("klog.metrics.listener", format!("{host}:{METRICS_PORT}")),
            ("max.connections", MAX_CONNECTIONS.to_string()),
        ];
        let replicas = [
            "default.replication.factor",
            "offsets.topic.replication.factor",
            "transaction.state.log.replication.factor",
            "share.coordinator.state.topic.replication.factor",
        ];
        settings.extend(replicas.map(|key| (key, self.replicas().to_string())));
        let in_sync = [
            "min.insync.replicas",
            "transaction.state.log.min.isr",
            "share.coordinator.state.topic.min.isr",
        ];
        settings.extend(in_sync.map(|key| (key, self.min_in_sync().to_string())));
        let mut add = |applies: bool, more: &[(&'static str, &str)]| {
            settings.extend(more.iter().filter(|_| applies).map(|(key, it)| (*key, (*it).into())));
        };
        add(true, ALWAYS);
        add(self.is_cramped, CRAMPED);
        add(self.is_hasty, HASTY);
        add(self.flushes, &[("log.flush.interval.messages", "1")]);
        add(self.loads.contains(&Load::Tiered), TIERED);
        settings
    }

    /// The configuration of a process with the options of `node`, on the machine `host`.
    ///
    /// # Errors
    /// The node cannot join its cluster.
    pub(super) async fn config(
        &self,
        node: usize,
        host: &str,
        overrides: Settings,
    ) -> Result<BrokerConfig, String> {
        let mut settings = self.tuning(host);
        let own = format!("{host}:{CLIENT_PORT}");
        let peers = Vec::from_iter((0..self.controllers).map(address));
        let mut has_id_by_place = false;
        match self.shape {
            Shape::Single => settings.push(("listeners", format!("PLAINTEXT://{own}"))),
            Shape::Voters | Shape::Separate => settings.extend(self.fixed_voters(node, host)),
            Shape::Peers => {
                let list = PeerList {
                    peers: &peers,
                    listen: Some(&own),
                    advertise: None,
                    only_checks: false,
                };
                if let Some(at) = list.find_own().await.map_err(explain)? {
                    let listed = list.listed_settings(at, &entries(&settings)).await;
                    settings.extend(listed.map_err(explain)?);
                    let known = properties_in(load(&settings).metadata_dir());
                    has_id_by_place = known.is_none();
                    settings.extend(known.map(|it| ("node.id", it.node_id.get().to_string())));
                } else {
                    settings.extend(list.unlisted_settings(&entries(&settings)));
                    settings.extend(list.unlisted_listeners().await.map_err(explain)?);
                    settings.extend(ask_cluster(&settings, &peers).await?);
                }
            }
            Shape::Joined => {
                settings.extend(own_listeners(Some(&own), None, &[]).map_err(explain)?);
                if node > 0 {
                    settings.extend(ask_cluster(&settings, &peers[..1]).await?);
                }
            }
        }
        let mut config = load(&[settings, overrides].concat());
        if matches!(self.shape, Shape::Peers | Shape::Joined) {
            config.quorum.auto_join = true;
            config.quorum.joins_in_pairs = true;
            config.quorum.has_id_by_place = has_id_by_place;
        }
        Ok(config)
    }

    fn fixed_voters(&self, node: usize, own_host: &str) -> Settings {
        let voter = |at| format!("{}@{}:{CONTROLLER_PORT}", at + 1, host(at));
        let voters = Vec::from_iter((0..self.controllers).map(voter));
        let mut settings = broker_listeners(&format!("{own_host}:{CLIENT_PORT}"));
        let clients = format!("PLAINTEXT://{own_host}:{CLIENT_PORT}");
        let controllers = format!("CONTROLLER://{own_host}:{CONTROLLER_PORT}");
        let (roles, listeners) = match (self.is_broker(node), self.is_controller(node)) {
            (true, true) => ("broker,controller", format!("{clients},{controllers}")),
            (true, false) => ("broker", clients),
            (false, _) => ("controller", controllers),
        };
        settings.extend([
            ("node.id", (node + 1).to_string()),
            ("process.roles", roles.into()),
            ("listeners", listeners),
            ("controller.quorum.voters", voters.join(",")),
        ]);
        settings
    }
}

/// Periodic work happens often enough to meet the faults.
const ALWAYS: &[(&str, &str)] = &[
    ("klog.allow.anonymous.listeners", "true"),
    ("auto.create.topics.enable", "false"),
    ("offsets.topic.num.partitions", "2"),
    ("transaction.state.log.num.partitions", "2"),
    ("share.coordinator.state.topic.num.partitions", "2"),
    ("share.coordinator.state.topic.prune.interval.ms", "7000"),
    ("log.retention.check.interval.ms", "2000"),
    ("log.segment.delete.delay.ms", "1000"),
    ("log.cleaner.backoff.ms", "2000"),
    ("log.cleaner.dedupe.buffer.size", "65536"),
    ("offsets.retention.check.interval.ms", "20000"),
    ("transaction.abort.timed.out.transaction.cleanup.interval.ms", "2000"),
    ("transaction.remove.expired.transaction.cleanup.interval.ms", "20000"),
    ("leader.imbalance.check.interval.seconds", "20"),
    ("klog.topic.trash.ms", "10000"),
    ("group.initial.rebalance.delay.ms", "300"),
    ("group.consumer.heartbeat.interval.ms", "1000"),
    ("group.consumer.session.timeout.ms", "8000"),
    ("group.share.heartbeat.interval.ms", "1000"),
    ("group.share.session.timeout.ms", "8000"),
    ("group.share.record.lock.duration.ms", "5000"),
    ("group.share.delivery.count.limit", "10"),
];

const CRAMPED: &[(&str, &str)] = &[
    ("klog.open.files", "16"),
    ("klog.max.inflight.requests.per.connection", "3"),
    ("metadata.log.max.record.bytes.between.snapshots", "2000"),
    ("max.incremental.fetch.session.cache.slots", "4"),
    ("replica.fetch.max.bytes", "2000"),
    ("replica.fetch.response.max.bytes", "5000"),
    ("num.replica.fetchers", "2"),
    ("log.cleaner.dedupe.buffer.size", "1024"),
    ("offsets.topic.segment.bytes", "4096"),
    ("transaction.state.log.segment.bytes", "4096"),
    ("share.coordinator.state.topic.segment.bytes", "4096"),
    ("group.share.partition.max.record.locks", "100"),
    ("klog.remote.cache.bytes", "1048576"),
];

const HASTY: &[(&str, &str)] = &[
    ("broker.session.timeout.ms", "4000"),
    ("broker.heartbeat.interval.ms", "1000"),
    ("replica.lag.time.max.ms", "5000"),
    ("replica.fetch.backoff.ms", "200"),
];

const TIERED: &[(&str, &str)] =
    &[("klog.remote.url", "s3://bucket/klog"), ("remote.log.manager.task.interval.ms", "1000")];

/// `--join`
async fn ask_cluster(settings: &Settings, nodes: &[String]) -> Result<Settings, String> {
    let config = load(&[settings.clone(), provisional_settings(&nodes[0], false)].concat());
    let NodeLinks { brokers, controllers } = NodeLinks::new(&config).map_err(explain)?;
    let listeners = config.listeners.iter().map(|listener| listener.name.clone()).collect();
    let links = JoinLinks { node: brokers, controllers, listeners };
    let applicant =
        Applicant { config, has_id: false, links, has_default_ports: true, only_checks: false };
    Ok(join(applicant, nodes).await.map_err(explain)?.0)
}

fn entries(settings: &Settings) -> Vec<Entry> {
    let entry = |(key, value): &(&str, String)| Entry {
        key: (*key).to_owned(),
        value: value.clone(),
        source: Source::CommandLine,
        shared: false,
    };
    settings.iter().map(entry).collect()
}

fn load(settings: &Settings) -> BrokerConfig {
    let loaded = BrokerConfig::load(&entries(settings)).expect("the settings are valid");
    assert_eq!(loaded.unknown, [""; 0]);
    loaded.config
}

fn explain(error: impl std::error::Error) -> String {
    with_causes(&error)
}
