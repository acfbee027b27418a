//! The properties that klog supports, with the names of librdkafka and Java and the setting of
//! each.

use super::oauth::OAUTH;
use super::security::{Part, SECURITY, SetSecurity};
use super::value::{self, Expected};
use super::{Acks, ClientConfig, Compression, ConsumerConfig, ProducerConfig, Role, servers};
use crate::partitioner;

/// The setting that a property changes.
pub(super) enum Setter {
    Client(fn(&mut ClientConfig, &str) -> Result<(), Expected>),
    Producer(fn(&mut ProducerConfig, &str) -> Result<(), Expected>),
    Consumer(fn(&mut ConsumerConfig, &str) -> Result<(), Expected>),
    /// One name for two settings.
    ClientAndProducer(
        fn(&mut ClientConfig, &str) -> Result<(), Expected>,
        fn(&mut ProducerConfig, &str) -> Result<(), Expected>,
    ),
    /// TLS or SASL; `None` for the property that chooses between them.
    Security(Option<Part>, SetSecurity),
    /// None: klog has one behaviour, and accepts only the values that describe it.
    Fixed(Fixed),
}

/// A property with a fixed value in klog.
pub(super) struct Fixed {
    /// The accepted values, in any case.
    pub(super) values: &'static [&'static str],
    pub(super) expected: Expected,
    /// The kind of client that has the property; None for all.
    pub(super) role: Option<Role>,
    /// Whether a file that several clients share may not have another value, because that would
    /// change which records are written or read, or how they are protected.
    pub(super) is_strict: bool,
}

impl Fixed {
    pub(super) fn accepts(&self, value: &str) -> bool {
        self.values.iter().any(|known| known.eq_ignore_ascii_case(value))
    }
}

use Setter::{Client, ClientAndProducer, Consumer, Producer};

/// A property whose other values are refused even in a shared file.
const fn strict(role: Option<Role>, values: &'static [&'static str], expected: Expected) -> Setter {
    Setter::Fixed(Fixed { values, expected, role, is_strict: true })
}

/// A property whose other values are ignored in a shared file.
const fn lenient(
    role: Option<Role>,
    values: &'static [&'static str],
    expected: Expected,
) -> Setter {
    Setter::Fixed(Fixed { values, expected, role, is_strict: false })
}

const ALL: Option<Role> = None;
const PRODUCERS: Option<Role> = Some(Role::Producer);
const CONSUMERS: Option<Role> = Some(Role::Consumer);

/// `set!(field = parser)` sets one field.
macro_rules! set {
    ($field:ident = $parse:path) => {
        |config, text| {
            config.$field = $parse(text)?;
            Ok(())
        }
    };
}

/// The supported properties, each with all its names.
pub(super) fn supported() -> impl Iterator<Item = &'static (&'static [&'static str], Setter)> {
    SUPPORTED.iter().chain(SECURITY).chain(OAUTH)
}

#[rustfmt::skip]
const SUPPORTED: &[(&[&str], Setter)] = &[
    (&["bootstrap.servers", "metadata.broker.list"], Client(set!(bootstrap = servers::parse))),
    (&["client.id"], Client(|c, v| { c.client_id = v.into(); Ok(()) })),
    (&["client.rack"], Client(|c, v| { c.client_rack = v.into(); Ok(()) })),
    (&["request.timeout.ms"], ClientAndProducer(set!(request_timeout = value::millis), set!(request_timeout = value::millis))),
    (&["socket.timeout.ms"], Client(set!(request_timeout = value::millis))),
    (&["default.api.timeout.ms"], Client(set!(api_timeout = value::millis))),
    (&["socket.connection.setup.timeout.ms"], Client(set!(connect_timeout = value::millis))),
    (&["reconnect.backoff.ms"], Client(set!(reconnect_backoff = value::millis))),
    (&["reconnect.backoff.max.ms"], Client(set!(reconnect_backoff_max = value::millis))),
    (&["retry.backoff.ms"], Client(set!(retry_backoff = value::millis))),
    (&["retry.backoff.max.ms"], Client(set!(retry_backoff_max = value::millis))),
    (&["metadata.max.age.ms", "topic.metadata.refresh.interval.ms"], Client(set!(metadata_max_age = value::millis))),
    (&["connections.max.idle.ms"], Client(set!(max_idle = value::millis_or_never))),
    (&["max.in.flight.requests.per.connection", "max.in.flight"], ClientAndProducer(set!(max_in_flight = value::count), max_in_flight)),
    (&["receive.message.max.bytes"], Client(set!(max_response_bytes = value::bytes))),
    (&["send.buffer.bytes", "socket.send.buffer.bytes"], Client(set!(send_buffer_bytes = value::optional_bytes))),
    (&["receive.buffer.bytes", "socket.receive.buffer.bytes"], Client(set!(receive_buffer_bytes = value::optional_bytes))),
    (&["socket.nagle.disable"], Client(set!(nodelay = value::boolean))),
    (&["socket.keepalive.enable"], Client(set!(keepalive = value::boolean))),
    (&["broker.address.family"], Client(set!(address_family = value::family))),
    (&["klog.proxy"], Client(|c, v| c.security.dialer.set_proxy(v))),
    (&["klog.address.map"], Client(|c, v| c.security.dialer.set_address_map(v))),
    (&["allow.auto.create.topics"], Client(set!(allow_auto_create = value::boolean))),

    (&["acks", "request.required.acks"], Producer(set!(acks = value::acks))),
    (&["enable.idempotence"], Producer(set!(idempotent = value::boolean))),
    (&["batch.size"], Producer(set!(batch_bytes = value::count_or_none))),
    (&["linger.ms", "queue.buffering.max.ms"], Producer(set!(linger = value::millis))),
    (&["compression.type", "compression.codec"], Producer(compression_codec)),
    (&["compression.level"], Producer(compression_level)),
    (&["compression.gzip.level"], Producer(gzip_level)),
    (&["compression.lz4.level"], Producer(lz4_level)),
    (&["compression.zstd.level"], Producer(zstd_level)),
    (&["buffer.memory"], Producer(set!(buffer_bytes = value::memory))),
    (&["queue.buffering.max.kbytes"], Producer(set!(buffer_bytes = value::kibibytes))),
    (&["max.block.ms"], Producer(set!(max_block = value::millis))),
    (&["delivery.timeout.ms", "message.timeout.ms"], Producer(set!(delivery_timeout = value::millis))),
    (&["max.request.size", "message.max.bytes"], Producer(set!(max_request_bytes = value::bytes))),
    (&["retries", "message.send.max.retries"], Producer(set!(retries = value::count_or_zero))),
    (&["transactional.id"], Producer(|c, v| { c.transactional_id = Some(value::named(v)?); Ok(()) })),
    (&["transaction.timeout.ms"], Producer(set!(transaction_timeout = value::timeout))),
    (&["partitioner"], Producer(set!(partitioner = partitioner::by_name))),
    (&["partitioner.class"], Producer(set!(partitioner = partitioner::by_java_class))),

    (&["fetch.min.bytes"], Consumer(set!(fetch_min_bytes = value::i32_from_zero))),
    (&["fetch.max.wait.ms", "fetch.wait.max.ms"], Consumer(set!(fetch_max_wait = value::millis))),
    (&["fetch.max.bytes"], Consumer(set!(fetch_max_bytes = value::i32_from_zero))),
    (&["max.partition.fetch.bytes", "fetch.message.max.bytes"], Consumer(set!(partition_max_bytes = value::i32_from_zero))),
    (&["queued.max.messages.kbytes"], Consumer(set!(prefetch_bytes = value::kibibytes))),
    (&["max.poll.records"], Consumer(set!(max_poll_records = value::count))),
    (&["auto.offset.reset"], Consumer(set!(offset_reset = value::offset_reset))),
    (&["isolation.level"], Consumer(set!(isolation = value::isolation))),
    (&["group.id"], Consumer(|c, v| { c.group.id = Some(v.into()); Ok(()) })),
    (&["group.instance.id"], Consumer(|c, v| { c.group.instance_id = Some(v.into()); Ok(()) })),
    (&["group.protocol"], Consumer(|c, v| c.group.set_protocol(v))),
    (&["group.remote.assignor"], Consumer(|c, v| { c.group.remote_assignor = (!v.is_empty()).then(|| v.into()); Ok(()) })),
    (&["session.timeout.ms"], Consumer(|c, v| { c.group.session_timeout = value::millis(v)?; Ok(()) })),
    (&["heartbeat.interval.ms"], Consumer(|c, v| { c.group.heartbeat_interval = value::millis(v)?; Ok(()) })),
    (&["max.poll.interval.ms"], Consumer(|c, v| { c.group.max_poll_interval = value::millis(v)?; Ok(()) })),
    (&["partition.assignment.strategy"], Consumer(|c, v| c.group.set_assignors(v))),
    (&["enable.auto.commit", "auto.commit.enable"], Consumer(|c, v| c.group.set_auto_commit(v))),
    (&["auto.commit.interval.ms"], Consumer(|c, v| c.group.set_commit_interval(v))),
    (&["enable.auto.offset.store"], Consumer(|c, v| { c.group.auto_store = value::boolean(v)?; Ok(()) })),
    (&["check.crcs"], Consumer(set!(check_crcs = value::boolean))),

    (&["group.protocol.type"], strict(CONSUMERS, &["consumer"], "consumer")),
    (&["offset.store.method"], strict(CONSUMERS, &["broker"], "broker: offsets are stored by the group coordinator")),
    (&["client.dns.lookup"], strict(ALL, &["use_all_dns_ips", "resolve_canonical_bootstrap_servers_only"], "use_all_dns_ips or resolve_canonical_bootstrap_servers_only")),
    (&["api.version.request"], lenient(ALL, &["true"], "true")),
    (&["metadata.recovery.strategy"], lenient(ALL, &["rebootstrap"], "rebootstrap")),
    (&["queuing.strategy"], lenient(PRODUCERS, &["fifo"], "fifo")),
    (&["partitioner.ignore.keys"], strict(PRODUCERS, &["false"], "false; `partitioner=sticky` ignores keys")),
    (&["enable.metrics.push"], lenient(ALL, &["false"], "false: klog's client does not push metrics")),
    (&["transaction.two.phase.commit.enable"], strict(PRODUCERS, &["false"], "false")),
    (&["key.serializer", "value.serializer"], lenient(PRODUCERS, &["org.apache.kafka.common.serialization.ByteArraySerializer"], "ByteArraySerializer: keys and values are bytes")),
    (&["key.deserializer", "value.deserializer"], lenient(CONSUMERS, &["org.apache.kafka.common.serialization.ByteArrayDeserializer"], "ByteArrayDeserializer: keys and values are bytes")),
];

fn compression_codec(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    let wanted: Compression = text.parse()?;
    config.compression = wanted;
    Ok(())
}

/// librdkafka's level for any codec. −1 is the default, and codecs without levels ignore it.
fn compression_level(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    let level: i32 = text.parse().map_err(|_| "a whole number")?;
    if level != -1 && !matches!(config.compression, Compression::None | Compression::Snappy) {
        config.compression = config.compression.with_level(level)?;
    }
    Ok(())
}

fn gzip_level(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    level_for(config, text, Compression::Gzip(None))
}

fn lz4_level(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    level_for(config, text, Compression::Lz4(None))
}

fn zstd_level(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    level_for(config, text, Compression::Zstd(None))
}

/// Java's level for one codec. It is always checked, but has an effect only with that codec.
fn level_for(config: &mut ProducerConfig, text: &str, codec: Compression) -> Result<(), Expected> {
    let level: i32 = text.parse().map_err(|_| "a whole number")?;
    if level == -1 && matches!(codec, Compression::Gzip(_)) {
        return Ok(()); // gzip's default in Java
    }
    let chosen = codec.with_level(level)?;
    if std::mem::discriminant(&config.compression) == std::mem::discriminant(&chosen) {
        config.compression = chosen;
    }
    Ok(())
}

/// As in Kafka's clients, more than one request in flight is allowed also without idempotence,
/// which would preserve the order.
fn max_in_flight(config: &mut ProducerConfig, text: &str) -> Result<(), Expected> {
    config.max_in_flight = value::count(text)?;
    config.may_reorder = config.max_in_flight > 1;
    Ok(())
}

/// Checks combinations of properties.
pub(super) fn check_producer(config: &ProducerConfig) -> Result<(), (&'static str, Expected)> {
    if config.idempotent && config.acks != Acks::All {
        return Err(("acks", "all, as enable.idempotence is true"));
    }
    if config.idempotent && config.max_in_flight > 5 {
        return Err((
            "max.in.flight.requests.per.connection",
            "at most 5, as enable.idempotence is true",
        ));
    }
    if config.idempotent && config.retries == 0 {
        return Err(("retries", "more than 0, as enable.idempotence is true"));
    }
    if config.transactional_id.is_some() && !config.idempotent {
        return Err(("enable.idempotence", "true, as transactional.id is set"));
    }
    Ok(())
}
