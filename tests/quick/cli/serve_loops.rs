//! The event loops of `klog serve`.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use klog::wire::api_versions::ApiVersionsRequest;
use klog::wire::fetch::FetchRequest;
use klog::wire::produce::ProduceRequest;

use harness::raw::requests::fetch;
use harness::raw::{Raw, batch, produce_request};
use harness::server::{Server, fresh};

fn loops(server: &Server) -> usize {
    let threads = fs::read_dir(format!("/proc/{}/task", server.pid())).unwrap().flatten();
    let names = threads.filter_map(|thread| fs::read_to_string(thread.path().join("comm")).ok());
    names.filter(|name| name.starts_with("loop-")).collect::<BTreeSet<_>>().len()
}

/// Keeps a fetch parked and many batches in flight, and checks the order of the responses.
fn flood(mut raw: Raw, topic: &str, is_done: &AtomicBool) {
    const BATCHES: i64 = 300;
    let records = [&b""[..]; 1000];
    let produce = raw.framed(9, &produce_request(topic, 1, &batch(&records)));
    let (all, mut end) = (produce.repeat(BATCHES as usize), 0);
    while !is_done.load(Ordering::Relaxed) {
        let min_bytes = 5 * produce.len() as i32;
        let parked = raw.send(
            12,
            &FetchRequest { min_bytes, max_bytes: 2 * min_bytes, ..fetch(topic, end, 30_000) },
        );
        raw.send_bytes(&all);
        assert_eq!(raw.receive::<FetchRequest>(12).0, parked);
        for _ in 0..BATCHES {
            let (_, response) = raw.receive::<ProduceRequest>(9);
            assert_eq!(response.responses[0].partition_responses[0].base_offset, end);
            end += records.len() as i64;
        }
    }
}

#[test]
fn parked_fetch_ends_soon_after_its_client_has_left() {
    let (server, _data) = fresh();
    let mut raw = Raw::connect(&server.address);
    raw.make_topic("t");
    raw.send(12, &FetchRequest { min_bytes: 1, ..fetch("t", 0, 3_600_000) });
    raw.close_sending();
    assert!(raw.is_closed());
}

#[test]
fn health_check_needs_no_loop() {
    let (server, _data) = fresh();
    let mut raw = Raw::connect(&server.address);
    raw.call(0, &ApiVersionsRequest::default());
    assert_eq!(loops(&server), 0);
    raw.call(0, &ApiVersionsRequest::default());
    assert_eq!(loops(&server), 1, "a client that stays gets one");
}

#[test]
fn busy_connections_spread_and_keep_their_order() {
    let (server, _data) = fresh();
    assert_eq!(loops(&server), 0, "a node without clients has no loop");
    let wanted = thread::available_parallelism().unwrap().get().min(2);
    let connections = ["a", "b", "c"].map(|topic| {
        let mut raw = Raw::connect(&server.address);
        raw.make_topic(topic);
        (raw, topic)
    });
    let (is_done, start) = (&AtomicBool::new(false), Instant::now());
    thread::scope(|scope| {
        for (raw, topic) in connections {
            scope.spawn(move || flood(raw, topic, is_done));
        }
        while loops(&server) < wanted && start.elapsed() < Duration::from_secs(30) {
            thread::sleep(Duration::from_millis(20));
        }
        is_done.store(true, Ordering::Relaxed);
    });
    assert!(loops(&server) >= wanted);
}
