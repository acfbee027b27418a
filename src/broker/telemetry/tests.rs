//! Clients subscribe and push, also too early and too much.

use bytes::Bytes;
use prost::Message;

use super::otlp::{Attribute, Metric, Parts, Point, Points, Resources, Value};
use super::*;

fn subscription(client: &ClientInstance, all: &[&[(&str, &str)]]) -> Subscription {
    let configs = |pairs: &&[(&str, &str)]| {
        pairs.iter().map(|(key, it)| ((*key).into(), (*it).into())).collect()
    };
    Subscription::of(client, Vec::from_iter(all.iter().map(configs)).iter())
}

fn client(telemetry: &Telemetry) -> ClientInstance {
    let peer = ([127, 0, 0, 1], 5).into();
    telemetry.connected(peer, "java", "4.4");
    telemetry.client(TopicId([3; 16]), "User:shop".into(), "shop\"\n", peer)
}

/// A sum with one point for each topic.
fn payload(name: &str, topics: usize) -> Bytes {
    let point = |topic: usize| {
        let value = Some(Value { text: Some(topic.to_string()), number: None });
        let attributes = vec![Attribute { key: "Topic-Name".into(), value }];
        Point { as_double: None, as_int: Some(7), attributes }.encode_to_vec().into()
    };
    let sum = Some(Points { all: (0..topics).map(point).collect(), is_monotonic: true });
    let part = |inner: Vec<u8>| Parts { all: vec![inner.into()] }.encode_to_vec();
    let resource = part(part(Metric { name: name.into(), gauge: None, sum }.encode_to_vec()));
    Resources { all: vec![resource.into()] }.encode_to_vec().into()
}

#[test]
fn client_gets_the_union_of_matching_subscriptions() {
    let client = client(&Telemetry::new(100, 1));
    let all: [&[_]; 3] = [
        &[("metrics", "a, b"), ("match", "client_software_name=ja.*,client_source_port=5")],
        &[("metrics", "c"), ("interval.ms", "200")],
        &[("metrics", "*"), ("interval.ms", "100"), ("match", "client_software_name=ja")],
    ];
    let joined = subscription(&client, &all);
    assert_eq!(
        (Vec::from_iter(joined.prefixes), joined.interval_ms),
        (["a", "b", "c"].map(String::from).into(), 200)
    );
    assert_ne!(joined.id, subscription(&client, &all[1..]).id);
}

#[test]
fn series_are_bounded_and_end_with_their_client() {
    let telemetry = Telemetry::new(10_000, 3);
    let client = client(&telemetry);
    let subscription = subscription(&client, &[&[("metrics", "*"), ("interval.ms", "100")]]);
    let metrics = payload("org.apache.kafka.producer.record.send.total", 50);
    let request =
        PushTelemetryRequest { subscription_id: subscription.id, metrics, ..Default::default() };
    telemetry.push(&client, &subscription, &request, 0).unwrap();
    let (_, counts, samples) = telemetry.report();
    assert!(samples.len() == 3 && counts.dropped_series > 0);
    let (series, sample) = samples.first_key_value().unwrap();
    assert_eq!((&*series.name, sample.value), ("kafka_client_producer_record_send", 7.0));
    assert_eq!((&*series.labels[0].1, &*series.labels[2].0), ("shop__", "topic_name"));
    telemetry.expire(60_000);
    assert!(telemetry.report().2.is_empty());
}

#[test]
fn wrong_pushes_get_kafkas_errors() {
    let telemetry = Telemetry::new(100, 3);
    let client = client(&telemetry);
    let subscription = subscription(&client, &[&[("metrics", "*"), ("interval.ms", "100")]]);
    let good = PushTelemetryRequest { subscription_id: subscription.id, ..Default::default() };
    for (now, request, expected) in [
        (
            0,
            PushTelemetryRequest { subscription_id: 1, ..good.clone() },
            ErrorCode::UnknownSubscriptionId,
        ),
        (99, good.clone(), ErrorCode::ThrottlingQuotaExceeded),
        (
            100,
            PushTelemetryRequest { compression_type: 9, ..good.clone() },
            ErrorCode::UnsupportedCompressionType,
        ),
        (
            200,
            PushTelemetryRequest { metrics: payload("m", 50), ..good.clone() },
            ErrorCode::TelemetryTooLarge,
        ),
        (
            300,
            PushTelemetryRequest { metrics: "\x0a\x05".into(), ..good.clone() },
            ErrorCode::InvalidRecord,
        ),
        (301, PushTelemetryRequest { terminating: true, ..good.clone() }, ErrorCode::None),
        (900, good.clone(), ErrorCode::InvalidRequest),
    ] {
        assert_eq!(
            telemetry.push(&client, &subscription, &request, now).err().unwrap_or_default(),
            expected
        );
    }
}

fn push(telemetry: &Telemetry, user: &str, id: usize, metrics: Bytes) -> Result<(), ErrorCode> {
    let id = TopicId((id as u128).to_be_bytes());
    let client = telemetry.client(id, user.into(), user, ([127, 0, 0, 1], 5).into());
    let subscription = Subscription { id: 0, prefixes: ["*".into()].into(), interval_ms: 100 };
    telemetry.push(
        &client,
        &subscription,
        &PushTelemetryRequest { metrics, ..Default::default() },
        0,
    )
}

#[test]
fn largest_user_gives_up_places_and_series() {
    let (telemetry, most) = (Telemetry::new(10_000, 10), instances::MAX_INSTANCES);
    for id in 1..=most {
        push(&telemetry, "eve", id, payload("a", if id < 20 { 50 } else { 0 })).unwrap();
    }
    assert_eq!(
        push(&telemetry, "eve", most + 1, Bytes::new()),
        Err(ErrorCode::ThrottlingQuotaExceeded)
    );
    push(&telemetry, "shop", most + 2, payload("z", 4)).unwrap();
    assert_eq!(push(&telemetry, "eve", most + 2, Bytes::new()), Err(ErrorCode::InvalidRequest));
    let (clients, _, samples) = telemetry.report();
    let of_shop = samples.keys().filter(|series| series.name == "kafka_client_z").count();
    assert_eq!((clients, samples.len(), of_shop), (most, 10, 4));
}

#[test]
fn samples_that_would_spoil_the_page_are_dropped() {
    let all = [
        ("x", 1.0, true),
        ("x_created", 1.0, false),
        ("y", -1.0, true),
        ("z_created", -1.0, false),
    ];
    let all = all.map(|(name, value, is_counter)| {
        (Series { name: name.into(), labels: Vec::new() }, Sample { value, is_counter })
    });
    let kept = otlp::without_clashes(all.into()).into_keys().map(|series| series.name);
    assert_eq!(Vec::from_iter(kept), ["x", "z_created"]);
}
