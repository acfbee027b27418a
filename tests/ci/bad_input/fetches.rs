//! Fetches that ask for too much.

use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic, ForgottenTopic};

use super::{FIRST, MIB, assert_memory_below};
use harness::broker::Broker;
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::{PRODUCE, Raw, batch, produce_to};

const NOT_LEADER_OR_FOLLOWER: i16 = 6;
/// The last version with topic names.
const FETCH: i16 = 12;

fn fetch(topic: &str, partitions: usize, max_bytes: i32) -> FetchRequest {
    let one = |partition| FetchPartition {
        partition,
        partition_max_bytes: i32::MAX,
        ..Default::default()
    };
    let partitions = (0..partitions as i32).map(one).collect();
    let topic = FetchTopic { topic: topic.into(), partitions, ..Default::default() };
    FetchRequest {
        replica_id: -1,
        max_bytes,
        session_epoch: -1,
        topics: vec![topic],
        ..Default::default()
    }
}

#[test]
fn client_that_claims_to_be_a_replica_gets_no_records() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("secret");
    assert_eq!(raw.produce("secret", &batch(&[b"value"])).error_code, 0);
    let partitions = vec![FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() }];
    let topic = FetchTopic { topic: "secret".into(), partitions, ..Default::default() };
    let request = FetchRequest { replica_id: 77, topics: vec![topic], ..Default::default() };
    let answer = raw.call(11, &request);
    let partition = &answer.responses[0].partitions[0];
    assert_eq!(partition.error_code, NOT_LEADER_OR_FOLLOWER, "{partition:?}");
    assert!(partition.records.as_ref().is_none_or(|records| records.is_empty()));
}

#[test]
fn fetch_of_many_partitions_has_one_byte_limit() {
    let broker =
        klog_with(KlogOnly::Limits, &[("fetch.max.bytes", "1000000"), ("num.partitions", "100")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("large");
    for partition in 0..20 {
        let request = produce_to("large", partition, &batch(&[&[b'x'; 100_000]]));
        let answer = raw.call(PRODUCE, &request);
        assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
    }
    assert_memory_below(FIRST + 32 * MIB, &broker, || {
        let answer = raw.call(FETCH, &fetch("large", 10_000, i32::MAX));
        let partitions = &answer.responses[0].partitions;
        assert_eq!(partitions.len(), 10_000);
        let known = partitions.iter().filter(|partition| partition.error_code == 0);
        let sizes = known.clone().filter_map(|one| Some(one.records.as_ref()?.len()));
        let bytes: usize = sizes.sum();
        assert_eq!(known.count(), 100);
        assert!((500_000..=1_000_000).contains(&bytes), "{bytes} bytes");
    });
}

#[test]
fn partition_named_ten_thousand_times_is_fetched_once() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("again");
    assert_eq!(raw.produce("again", &batch(&[b"value"])).error_code, 0);
    let mut request = fetch("again", 10_000, i32::MAX);
    for partition in &mut request.topics[0].partitions {
        partition.partition = 0;
    }
    let answer = raw.call(FETCH, &request);
    assert_eq!(answer.responses[0].partitions.len(), 1);
}

#[test]
fn flood_of_fetch_sessions_evicts_none_in_use() {
    let broker = Broker::with(&[("max.incremental.fetch.session.cache.slots", "48")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("sessions");
    let open = FetchRequest { session_epoch: 0, ..fetch("sessions", 1, MIB as i32) };
    let mut ids = Vec::new();
    assert_memory_below(FIRST, &broker, || {
        for _ in 0..1000 {
            let answer = raw.call(FETCH, &open);
            assert_eq!((answer.error_code, answer.responses.len()), (0, 1));
            ids.push(answer.session_id);
        }
    });
    // Later clients get no session, and fetch without one.
    ids.retain(|id| *id != 0);
    assert_eq!(ids.len(), 48);
    for session_id in ids {
        let topics = Vec::new();
        let next = FetchRequest { session_id, session_epoch: 1, topics, ..open.clone() };
        assert_eq!(raw.call(FETCH, &next).error_code, 0);
    }
}

#[test]
fn session_does_not_keep_its_request_in_memory() {
    let broker = Broker::start();
    let mut raw = Raw::connect(broker.address());
    raw.make_topic("kept");
    // A request of 1 MiB, which consists mostly of unknown topics to forget.
    let topic = "t".repeat(MIB / 64).into();
    let forgotten_topics_data = vec![ForgottenTopic { topic, ..Default::default() }; 64];
    let open =
        FetchRequest { session_epoch: 0, forgotten_topics_data, ..fetch("kept", 1, MIB as i32) };
    assert_memory_below(FIRST + 120 * MIB, &broker, || {
        for _ in 0..300 {
            assert_ne!(raw.call(FETCH, &open).session_id, 0);
        }
    });
}
