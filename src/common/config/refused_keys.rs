//! The keys of Apache Kafka's broker that klog refuses, because it lacks a feature on which clients
//! may rely. Kafka's other keys have no effect. `tests/ci` compares these lists with Kafka's
//! own ConfigDefs.

use super::kafka_broker_keys::{KAFKA_BROKER_KEYS, Update, kafka_broker_key};
use super::security_keys::security_key;

/// How klog treats a key of Kafka that it does not use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Class {
    /// Accepted: a single klog node does not need the key.
    NoEffect,
    /// Accepted if the value is empty or Kafka's default; else refused. Without the feature, klog
    /// would hide records or drop a protection.
    Refused(&'static MissingFeature),
}

/// A feature that klog lacks.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct MissingFeature {
    /// What is missing.
    pub reason: &'static str,
    /// What to do about the line in a config file.
    pub remedy: &'static str,
}

const OVERRIDES: MissingFeature = MissingFeature {
    reason: "klog has one limit for all addresses, max.connections.per.ip",
    remedy: "set that instead, and remove the line",
};
const PLUG_IN: MissingFeature = MissingFeature {
    reason: "klog runs no Java plug-ins, so this one would check nothing",
    remedy: "remove the line to accept that",
};
const TOKENS: MissingFeature = MissingFeature {
    reason: "Apache Kafka 4 does not have this name any more",
    remedy: "write delegation.token.secret.key instead",
};
const TIERED: MissingFeature = MissingFeature {
    reason: "klog cannot read Apache Kafka's remote storage, and would hide the records that are only there",
    remedy: "let Kafka copy them back first, or keep this broker on Kafka; klog.remote.url alone turns klog's tiered storage on",
};
const JAVA_TLS: MissingFeature = MissingFeature {
    reason: "klog runs no Java classes and has its own TLS",
    remedy: "remove the line; ssl.keystore.location names the certificate",
};
const AT_START: MissingFeature = MissingFeature {
    reason: "klog reads the settings of TLS and SASL only when it starts; it notices by itself when a file with \
             certificates changes",
    remedy: "set it in the config file and restart the broker",
};
const TWO_PHASES: MissingFeature = MissingFeature {
    reason: "klog has no two-phase commit: it aborts a prepared transaction after transaction.max.timeout.ms",
    remedy: "remove the line to accept that",
};

/// Kafka's own check of tokens, which klog has built in.
const BROKER_VALIDATOR: &str = "org.apache.kafka.common.security.oauthbearer.BrokerJwtValidator";

/// The keys that need a missing feature, sorted by name.
const REFUSED_KEYS: &[(&str, &MissingFeature)] = &[
    ("alter.config.policy.class.name", &PLUG_IN),
    ("client.quota.callback.class", &PLUG_IN),
    ("create.topic.policy.class.name", &PLUG_IN),
    ("delegation.token.master.key", &TOKENS),
    ("max.connections.per.ip.overrides", &OVERRIDES),
    ("principal.builder.class", &PLUG_IN),
    ("remote.log.storage.system.enable", &TIERED),
    ("sasl.oauthbearer.jwt.validator.class", &PLUG_IN),
    ("security.providers", &JAVA_TLS),
    ("ssl.engine.factory.class", &JAVA_TLS),
    ("ssl.provider", &JAVA_TLS),
    ("transaction.two.phase.commit.enable", &TWO_PHASES),
];

/// Families of keys that klog does not change while the broker runs. In a config file, they are
/// valid.
const REFUSED_FAMILIES: &[(&str, &MissingFeature)] = &[("sasl.", &AT_START), ("ssl.", &AT_START)];

/// Keys outside Kafka's ConfigDef: those of its quotas, and keys of Kafka 3 that
/// Kafka 4 ignores.
const OTHER_KEYS: &[&str] = &[
    "advertised.host.name",
    "advertised.port",
    "auto.include.jmx.reporter",
    "broker.id.generation.enable",
    "compression.level",
    "control.plane.listener.name",
    "controlled.shutdown.max.retries",
    "controlled.shutdown.retry.backoff.ms",
    "eligible.leader.replicas.enable",
    "group.coordinator.new.enable",
    "group.share.enable",
    "group.share.max.groups",
    "group.share.max.record.lock.partition.limit",
    "group.share.min.record.lock.partition.limit",
    "group.share.record.lock.partition.limit",
    "host.name",
    "inter.broker.protocol.version",
    "leader.imbalance.per.broker.percentage",
    "log.message.downconversion.enable",
    "log.message.format.version",
    "log.message.timestamp.difference.max.ms",
    // Helm charts name the folder of Kafka's text logs with it.
    "logs.dir",
    "metadata.log.segment.min.bytes",
    "offsets.commit.required.acks",
    "password.encoder.cipher.algorithm",
    "password.encoder.iterations",
    "password.encoder.key.length",
    "password.encoder.keyfactory.algorithm",
    "password.encoder.old.secret",
    "password.encoder.secret",
    "port",
    "quota.consumer.default",
    "quota.producer.default",
    "reserved.broker.max.id",
    "unstable.metadata.versions.enable",
];

/// The class of a key; `None` if Kafka does not have the key, or klog uses it.
pub(super) fn class(name: &str) -> Option<Class> {
    if let Some((_, feature)) = REFUSED_KEYS.iter().find(|(key, _)| *key == name) {
        return Some(Class::Refused(feature));
    }
    let is_known = kafka_broker_key(name).is_some()
        || OTHER_KEYS.contains(&name)
        || name.starts_with("zookeeper.");
    is_known.then_some(Class::NoEffect)
}

/// The missing feature that a key needs when it changes while the broker runs.
pub(super) fn missing_for_change(name: &str) -> Option<&'static MissingFeature> {
    let is_dynamic = kafka_broker_key(name).is_none_or(|key| key.update != Update::No);
    let listed = REFUSED_KEYS.iter().find(|(key, _)| is_dynamic && *key == name);
    // The name of a SASL mechanism may precede the family.
    let is_idle = kafka_broker_key(name).is_some() && security_key(name).is_none();
    let in_family = || REFUSED_FAMILIES.iter().find(|(part, _)| !is_idle && name.contains(part));
    let found = listed.or_else(in_family).filter(|_| !name.starts_with("remote."));
    found.map(|(_, feature)| *feature)
}

/// Whether a value is empty or Kafka's default, so that it needs no feature.
pub(super) fn is_harmless(name: &str, value: &str) -> bool {
    // The name of a SASL mechanism may precede the key.
    let name = name.find("sasl.").map_or(name, |at| &name[at..]);
    let default = kafka_broker_key(name).and_then(|key| key.default);
    value.trim().is_empty()
        || value.trim() == BROKER_VALIDATOR
        || default.is_some_and(|it| it.eq_ignore_ascii_case(value.trim()))
}

/// All keys of Kafka that klog does not use.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    let refused = REFUSED_KEYS.iter().map(|(name, _)| *name);
    KAFKA_BROKER_KEYS.iter().map(|key| key.name).chain(refused).chain(OTHER_KEYS.iter().copied())
}
