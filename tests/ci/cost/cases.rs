//! The requests whose cost is measured.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use bytes::Bytes;
use klog::record::{BatchBuilder, BatchOptions};
use klog::wire::create_acls::{AclCreation, CreateAclsRequest};
use klog::wire::fetch::FetchRequest;
use klog::wire::produce::{ProduceRequest, ProduceResponse};

use crate::cost::counts::Counts;
use crate::cost::profiled_broker::ProfiledBroker;
use harness::raw::Raw;
use harness::raw::requests::{FETCH, PRODUCE, create, fetch, produce};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Case {
    /// A batch with one record of 100 bytes, acks=1. One request at a time.
    ProduceSmall,
    /// A batch of 16 KiB, the default maximum of clients.
    ProduceFull,
    /// Small batches, with many requests in flight.
    ProducePipelined,
    /// A batch of 64 KiB with one record.
    ProduceOneRecord,
    /// A batch of 64 KiB with [`MANY`] records.
    ProduceManyRecords,
    /// A single small batch.
    FetchSmall,
    /// A batch of 64 KiB with one record.
    FetchOneRecord,
    /// A batch of 64 KiB with [`MANY`] records.
    FetchManyRecords,
    /// 1 MiB in batches of 64 KiB.
    FetchLong,
    /// A long poll of an empty partition, up to its timeout.
    FetchWaiting,
    /// As `ProduceSmall`, with an authorizer and [`MANY`] ACLs for the topic.
    ProduceWithAcls,
    /// As `FetchSmall`, with the same.
    FetchWithAcls,
}

pub const MANY: usize = 1000;
/// The default of `batch.size`.
const FULL: usize = 16 << 10;
/// Approximate size of a long batch.
const LONG: usize = 64 << 10;
/// Requests in flight. More than the Java client's five, so that shared work has an effect.
const PIPELINE: usize = 20;
/// Timeout of a long poll. Long enough for the request to be parked.
const WAIT_MS: i32 = 20;

/// The cost of each kind of request. Measured once for all tests.
pub fn costs() -> &'static BTreeMap<Case, Counts> {
    static COSTS: OnceLock<BTreeMap<Case, Counts>> = OnceLock::new();
    COSTS.get_or_init(count)
}

pub fn cost(case: Case) -> &'static Counts {
    &costs()[&case]
}

fn batch(records: usize, value: usize) -> Bytes {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    for _ in 0..records {
        batch.append(1_700_000_000_000, None, Some(&vec![7; value]), []).expect("it fits");
    }
    batch.build().expect("it has records")
}

/// `KLOG_LONG` measures more requests.
fn times(requests: usize) -> usize {
    if std::env::var_os("KLOG_LONG").is_some() { 4 * requests } else { requests }
}

fn count() -> BTreeMap<Case, Counts> {
    let (small, full) = (batch(1, 100), batch(15, 1079));
    assert!(full.len() <= FULL && full.len() > FULL - 15, "{}", full.len());
    let (one, many) = (batch(1, LONG - 100), batch(MANY, 57));
    assert!(one.len().abs_diff(many.len()) < LONG / 50, "{} and {}", one.len(), many.len());
    let mut broker = ProfiledBroker::start(&[], |mut kafka| {
        create(&mut kafka, ["small", "full", "one", "many", "long", "empty"]);
        for (topic, batch) in [("small", &small), ("full", &full), ("one", &one), ("many", &many)] {
            produced(kafka.call(PRODUCE, &acks_1(topic, batch)));
        }
        (0..17).for_each(|_| produced(kafka.call(PRODUCE, &acks_1("long", &one))));
    });
    let mut kafka = broker.connect();
    let mut costs = BTreeMap::new();
    let mut note = |case, cost| assert!(costs.insert(case, cost).is_none(), "{case:?} twice");

    for (case, topic, batch, requests) in [
        (Case::ProduceSmall, "small", &small, times(100)),
        (Case::ProduceFull, "full", &full, times(50)),
        (Case::ProduceOneRecord, "one", &one, times(50)),
        (Case::ProduceManyRecords, "many", &many, times(20)),
    ] {
        let request = acks_1(topic, batch);
        let ask = || (0..requests).for_each(|_| produced(kafka.call(PRODUCE, &request)));
        note(case, broker.cost_of(case, requests, ask));
    }
    let (requests, request) = (times(5 * PIPELINE), acks_1("small", &small));
    let ask = || (0..requests / PIPELINE).for_each(|_| pipeline(&mut kafka, &request));
    note(Case::ProducePipelined, broker.cost_of(Case::ProducePipelined, requests, ask));

    for (case, topic, max_bytes, expected, requests) in [
        (Case::FetchSmall, "small", 1, small.len(), times(50)),
        (Case::FetchOneRecord, "one", 1, one.len(), times(50)),
        (Case::FetchManyRecords, "many", 1, many.len(), times(50)),
        (Case::FetchLong, "long", 1 << 20, 16 * one.len(), times(50)),
        (Case::FetchWaiting, "empty", 1, 0, times(20)),
    ] {
        let request = fetch_most(topic, max_bytes);
        let ask = || (0..requests).for_each(|_| fetched(&mut kafka, &request, expected));
        note(case, broker.cost_of(case, requests, ask));
    }
    drop(broker);
    let mut broker = ProfiledBroker::start(&AUTHORIZER, |mut kafka| {
        create(&mut kafka, ["small"]);
        produced(kafka.call(PRODUCE, &acks_1("small", &small)));
        create_acls(&mut kafka);
    });
    let mut kafka = broker.connect();
    let (requests, request) = (times(100), acks_1("small", &small));
    let ask = || (0..requests).for_each(|_| produced(kafka.call(PRODUCE, &request)));
    note(Case::ProduceWithAcls, broker.cost_of(Case::ProduceWithAcls, requests, ask));
    let (requests, request) = (times(50), fetch_most("small", 1));
    let ask = || (0..requests).for_each(|_| fetched(&mut kafka, &request, small.len()));
    note(Case::FetchWithAcls, broker.cost_of(Case::FetchWithAcls, requests, ask));
    costs
}

const AUTHORIZER: [&str; 2] = [
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    // For the ACLs themselves.
    "allow.everyone.if.no.acl.found=true",
];

/// Allows everyone to use the topic, and many others to use it or what begins like it.
fn create_acls(kafka: &mut Raw) {
    let acl = |(name, pattern, principal): (&str, i8, String)| AclCreation {
        resource_type: 2,
        resource_name: name.into(),
        resource_pattern_type: pattern,
        principal: principal.into(),
        host: "*".into(),
        operation: 2,
        permission_type: 3,
        ..Default::default()
    };
    let others = (0..MANY).map(|user| match user % 3 {
        0 => ("small", 3, format!("User:{user}")),
        1 => ("sma", 4, format!("User:{user}")),
        _ => ("*", 3, format!("User:{user}")),
    });
    let all = others.chain([("small", 3, "User:ANONYMOUS".to_owned())]);
    let request = CreateAclsRequest { creations: all.map(acl).collect(), ..Default::default() };
    let created = kafka.call(3, &request);
    assert!(created.results.iter().all(|result| result.error_code == 0));
}

fn acks_1(topic: &str, batch: &Bytes) -> ProduceRequest {
    ProduceRequest { acks: 1, ..produce(topic, 0, batch.clone()) }
}

fn produced(response: ProduceResponse) {
    let partition = &response.responses[0].partition_responses[0];
    assert_eq!(partition.error_code, 0, "{partition:?}");
}

/// Sends all requests in one write, then reads the responses.
fn pipeline(kafka: &mut Raw, request: &ProduceRequest) {
    let frames: Vec<u8> = (0..PIPELINE).flat_map(|_| kafka.framed(PRODUCE, request)).collect();
    kafka.send_bytes(&frames);
    (0..PIPELINE).for_each(|_| produced(kafka.receive::<ProduceRequest>(PRODUCE).1));
}

/// Fetches whole batches from offset 0, up to `max_bytes` but at least one.
fn fetch_most(topic: &str, max_bytes: i32) -> FetchRequest {
    let mut request = fetch(topic, 0, WAIT_MS);
    request.topics[0].partitions[0].partition_max_bytes = max_bytes;
    request
}

fn fetched(kafka: &mut Raw, request: &FetchRequest, expected: usize) {
    let response = kafka.call(FETCH, request);
    let partition = &response.responses[0].partitions[0];
    let records = partition.records.as_ref().map_or(0, |records| records.len());
    assert_eq!((partition.error_code, records), (0, expected));
}
