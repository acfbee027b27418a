//! Reads OpenTelemetry's `MetricsData`, and gives its gauges and sums names that Prometheus accepts.
//! Lists stay undecoded until their turn, so that memory follows the size of the input.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use prost::{DecodeError, Message};

use super::ClientInstance;

const MAX_LABELS: usize = 8;
const MAX_CHARS: usize = 128;

/// `MetricsData`.
#[derive(Message)]
pub(super) struct Resources {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub all: Vec<Bytes>,
}

/// `ResourceMetrics` with its scopes, or `ScopeMetrics` with its metrics.
#[derive(Message)]
pub(super) struct Parts {
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub all: Vec<Bytes>,
}

#[derive(Message)]
pub(super) struct Metric {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(message, optional, tag = "5")]
    pub gauge: Option<Points>,
    #[prost(message, optional, tag = "7")]
    pub sum: Option<Points>,
}

/// `Gauge` or `Sum`.
#[derive(Message)]
pub(super) struct Points {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub all: Vec<Bytes>,
    #[prost(bool, tag = "3")]
    pub is_monotonic: bool,
}

/// `NumberDataPoint`.
#[derive(Message)]
pub(super) struct Point {
    #[prost(double, optional, tag = "4")]
    pub as_double: Option<f64>,
    #[prost(sfixed64, optional, tag = "6")]
    pub as_int: Option<i64>,
    #[prost(message, repeated, tag = "7")]
    pub attributes: Vec<Attribute>,
}

/// `KeyValue`.
#[derive(Message)]
pub(super) struct Attribute {
    #[prost(string, tag = "1")]
    pub key: String,
    #[prost(message, optional, tag = "2")]
    pub value: Option<Value>,
}

/// `AnyValue`.
#[derive(Message)]
pub(super) struct Value {
    #[prost(string, optional, tag = "1")]
    pub text: Option<String>,
    #[prost(int64, optional, tag = "3")]
    pub number: Option<i64>,
}

/// A metric of one client.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Series {
    /// Without `_total`.
    pub name: String,
    pub labels: Vec<(String, String)>,
}

#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Sample {
    pub value: f64,
    pub is_counter: bool,
}

/// Returns the wanted metrics, and stops after one more than `most`.
pub(super) fn samples(
    payload: Bytes,
    client: &ClientInstance,
    is_wanted: impl Fn(&str) -> bool,
    most: usize,
) -> Result<BTreeMap<Series, Sample>, DecodeError> {
    let mut metrics = Vec::new();
    for resource in Resources::decode(payload)?.all {
        for scope in Parts::decode(resource)?.all {
            metrics.extend(Parts::decode(scope)?.all);
        }
    }
    let mut samples = BTreeMap::new();
    for metric in metrics {
        let Metric { name, gauge, sum } = Metric::decode(metric)?;
        let Some(points) = gauge.or(sum).filter(|_| is_wanted(&name)) else { continue };
        let name = identifier(name.strip_prefix("org.apache.kafka.").unwrap_or(&name));
        let name = format!("kafka_client_{}", name.trim_end_matches("_total"));
        for point in points.all.into_iter().take((most + 1).saturating_sub(samples.len())) {
            let Point { as_double, as_int, attributes } = Point::decode(point)?;
            if let Some(value) =
                as_double.or(as_int.map(|it| it as f64)).filter(|it| it.is_finite())
            {
                let series = Series { name: name.clone(), labels: labels(attributes, client) };
                samples.insert(series, Sample { value, is_counter: points.is_monotonic });
            }
        }
    }
    Ok(samples)
}

/// Drops the samples for which a parser of OpenMetrics would refuse the whole page: a counter `x`
/// is never negative, and owns the name `x_created`.
pub(super) fn without_clashes(mut all: BTreeMap<Series, Sample>) -> BTreeMap<Series, Sample> {
    let counters = all.iter().filter(|(_, sample)| sample.is_counter);
    let counters: BTreeSet<String> = counters.map(|(series, _)| series.name.clone()).collect();
    all.retain(|Series { name, .. }, sample| {
        let is_taken = name.strip_suffix("_created").is_some_and(|stem| counters.contains(stem));
        !is_taken && (sample.value >= 0.0 || !counters.contains(name))
    });
    all
}

fn labels(attributes: Vec<Attribute>, client: &ClientInstance) -> Vec<(String, String)> {
    let own = attributes.into_iter().take(MAX_LABELS).filter_map(|Attribute { key, value }| {
        let Value { text, number } = value?;
        let key =
            Some(identifier(&key)).filter(|it| it.starts_with(|c: char| c.is_ascii_lowercase()));
        Some((key?, text.or(number.map(|it| it.to_string()))?))
    });
    let added =
        [("client_id", client.client_id.clone()), ("client_instance_id", client.id.to_string())];
    let all: BTreeMap<String, String> =
        own.chain(added.map(|(key, it)| (key.to_owned(), it))).collect();
    let is_plain = |c: char| !c.is_control() && c != '"' && c != '\\';
    all.into_iter().map(|(key, value)| (key, replaced(&value, is_plain))).collect()
}

fn identifier(name: &str) -> String {
    replaced(name, |c| c.is_ascii_alphanumeric()).to_ascii_lowercase()
}

fn replaced(text: &str, is_allowed: impl Fn(char) -> bool) -> String {
    text.chars().take(MAX_CHARS).map(|c| if is_allowed(c) { c } else { '_' }).collect()
}
