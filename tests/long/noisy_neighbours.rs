//! Tests that badly behaved clients do not slow others down: the p99 latency of small produces
//! stays within twice its usual value.
//!
//! In reality these clients have machines of their own. Here they run at a low priority and the
//! measured ones at a high one, so that the remaining difference comes from the broker.

use std::io::Write;
use std::net::TcpStream;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use klog::record::{BatchOptions, Codec};
use klog::wire::fetch::{FetchPartition, FetchRequest, FetchTopic};
use klog::wire::metadata::MetadataRequest;
use klog::wire::produce::ProduceRequest;

use harness::broker::Broker;
use harness::klog_only::{KlogOnly, klog_with};
use harness::raw::{PRODUCE, Raw, batch, batch_of, produce_request};

const LOAD: &str = "load";
const TARGET: &str = "target";
const CONNECTIONS: usize = 8;
/// The number of attempts, because other work on the machine disturbs the measurement.
const TRIES: usize = 4;
const MEASURED: Duration = Duration::from_secs(10);

/// The 99th percentile of the latency of small produces with acks=1, while the producers are mostly
/// idle.
fn p99(address: &str) -> Duration {
    let end = Instant::now() + MEASURED;
    let work = || {
        scheduled(["-f", "1"]);
        let mut raw = Raw::connect(address);
        let request = produce_request(LOAD, 1, &batch(&[&[b'x'; 100]]));
        let mut took = Vec::new();
        // A 99th percentile needs some hundred samples, even on a slow machine.
        while Instant::now() < end || took.len() < 400 / CONNECTIONS {
            let begin = Instant::now();
            let answer = raw.call(PRODUCE, &request);
            took.push(begin.elapsed());
            assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
            // A light load: the producers must not measure each other.
            thread::sleep(Duration::from_millis(1));
        }
        took
    };
    let mut took: Vec<Duration> = thread::scope(|scope| {
        let all: Vec<_> = (0..CONNECTIONS).map(|_| scope.spawn(work)).collect();
        all.into_iter().flat_map(|one| one.join().expect("it is served")).collect()
    });
    took.sort();
    took[took.len() * 99 / 100]
}

/// Runs `attack` on several threads during `work`.
fn under<T>(threads: usize, attack: &(dyn Fn(&Running) + Sync), work: impl FnOnce() -> T) -> T {
    let running = Running(AtomicBool::new(true));
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                scheduled(["-i", "0"]);
                while running.is_on() {
                    attack(&running);
                }
            });
        }
        thread::sleep(Duration::from_millis(200));
        let result = work();
        running.0.store(false, Ordering::Release);
        result
    })
}

/// Sets this thread's scheduling policy.
fn scheduled([policy, priority]: [&str; 2]) {
    let thread = rustix::thread::gettid().as_raw_nonzero().to_string();
    let set = Command::new("chrt").args([policy, "-p", priority, &thread]).output();
    assert!(
        set.is_ok_and(|set| set.status.success()),
        "this needs the right to schedule (CAP_SYS_NICE)"
    );
}

struct Running(AtomicBool);

impl Running {
    fn is_on(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

/// Compares the latency with and without the attack, until it once does no harm.
fn assert_no_delay(
    broker: &Broker,
    what: &str,
    threads: usize,
    attack: &(dyn Fn(&Running) + Sync),
) {
    let mut seen = Vec::new();
    for _ in 0..TRIES {
        let alone = p99(broker.address());
        let disturbed = under(threads, attack, || p99(broker.address()));
        seen.push(format!("{disturbed:?} instead of {alone:?}"));
        if disturbed <= 2 * alone {
            println!("{what}: p99 {}", seen.join(", "));
            return;
        }
    }
    panic!("{what}: p99 {}", seen.join(", "));
}

fn started() -> Broker {
    let broker = klog_with(KlogOnly::Limits, &[("klog.request.timeout.ms", "2000")]);
    let mut raw = Raw::connect(broker.address());
    raw.make_topic(LOAD);
    raw.make_topic(TARGET);
    broker
}

#[test]
fn slow_frames_do_not_delay_other_clients() {
    let broker = started();
    assert_no_delay(&broker, "slow frames", 2, &|running| {
        let mut all: Vec<Raw> = (0..50).map(|_| Raw::connect(broker.address())).collect();
        all.iter_mut().for_each(|raw| raw.send_bytes(&(100i32 << 20).to_be_bytes()));
        while running.is_on() {
            all.iter_mut().for_each(|raw| raw.send_bytes(&[0]));
            thread::sleep(Duration::from_millis(10));
        }
    });
}

#[test]
fn garbage_does_not_delay_other_clients() {
    let broker = started();
    assert_no_delay(&broker, "garbage", 2, &|_| {
        let mut raw = Raw::connect(broker.address());
        raw.send_bytes(b"GET / HTTP/1.1\r\n\r\n");
        raw.ends();
    });
    // A valid frame around an invalid request with wrong lengths.
    assert_no_delay(&broker, "bombs of lists", 2, &|_| {
        let mut raw = Raw::connect(broker.address());
        raw.send_body::<MetadataRequest>(1, &[0x7f, 0xff, 0xff, 0xff, 0, 0, 0, 0]);
        raw.send_body::<MetadataRequest>(1, &[&[0, 3, 0, 0][..], &[0; 500_000]].concat());
        raw.ends();
    });
}

#[test]
fn endless_pipelining_does_not_delay_other_clients() {
    let broker = started();
    assert_no_delay(&broker, "pipelining", 2, &|running| {
        let mut raw = Raw::connect(broker.address());
        let request = MetadataRequest { topics: None, ..Default::default() };
        while running.is_on() {
            for _ in 0..100 {
                raw.send(12, &request);
            }
            (0..100).for_each(|_| drop(raw.frame()));
        }
    });
}

fn fetch(partitions: i32, max_wait_ms: i32, min_bytes: i32) -> FetchRequest {
    let one = |partition| FetchPartition {
        partition,
        partition_max_bytes: i32::MAX,
        ..Default::default()
    };
    let partitions = (0..partitions).map(one).collect();
    let topic = FetchTopic { topic: TARGET.into(), partitions, ..Default::default() };
    FetchRequest {
        replica_id: -1,
        max_wait_ms,
        min_bytes,
        max_bytes: i32::MAX,
        session_epoch: -1,
        topics: vec![topic],
        ..Default::default()
    }
}

#[test]
fn unread_fetch_responses_do_not_delay_other_clients() {
    let broker = started();
    let mut raw = Raw::connect(broker.address());
    for _ in 0..40 {
        assert_eq!(raw.produce(TARGET, &batch(&[&vec![b'x'; 900_000]])).error_code, 0);
    }
    let request = fetch(1, 0, 0);
    assert_no_delay(&broker, "fetches that nobody reads", 2, &|running| {
        let mut all: Vec<Raw> = (0..20).map(|_| Raw::connect(broker.address())).collect();
        for raw in &mut all {
            (0..50).for_each(|_| _ = raw.send(12, &request));
        }
        let end = Instant::now() + Duration::from_secs(1);
        while running.is_on() && Instant::now() < end {
            thread::sleep(Duration::from_millis(20));
        }
    });
}

#[test]
fn fetches_of_many_partitions_do_not_delay_other_clients() {
    let broker = started();
    let (request, waiting) = (fetch(10_000, 0, 0), fetch(1, 60_000, i32::MAX));
    assert_no_delay(&broker, "fetches of 10,000 partitions", 2, &|running| {
        let mut raw = Raw::connect(broker.address());
        // Other fetches are parked meanwhile.
        let mut beside: Vec<Raw> = (0..20).map(|_| Raw::connect(broker.address())).collect();
        beside.iter_mut().for_each(|raw| _ = raw.send(12, &waiting));
        while running.is_on() {
            raw.send(12, &request);
            raw.frame();
        }
    });
}

/// The encoded request. Building a decompression bomb takes long, so it is built once.
fn produce_bytes(records: &[u8]) -> Vec<u8> {
    use klog::wire::{Encoder, Request, encode_request_header};
    let mut out = Encoder::with_capacity(records.len() + 256);
    encode_request_header(ProduceRequest::API, PRODUCE, 1, None, &mut out).expect("a header");
    produce_request(TARGET, 1, records).encode(PRODUCE, &mut out).expect("it can be written");
    let body = out.into_bytes().expect("no holes");
    [&(body.len() as i32).to_be_bytes(), &body[..]].concat()
}

#[test]
fn decompression_bombs_do_not_delay_other_clients() {
    let broker = started();
    for codec in [Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        // Just within max.message.bytes. Snappy compresses at most by a factor of 20.
        let mib = if codec == Codec::Snappy { 18 } else { 120 };
        let options = BatchOptions { codec, ..BatchOptions::default() };
        let bomb = produce_bytes(&batch_of(&[&vec![0; mib << 20]], options));
        // A batch that is small enough to be checked on a network thread.
        let small = produce_bytes(&batch_of(&[&vec![0; 100 << 10]], options));
        for (what, bytes) in [("bombs", &bomb), ("small bombs", &small)] {
            assert_no_delay(&broker, &format!("{codec} {what}"), 2, &|running| {
                let mut stream = TcpStream::connect(broker.address()).expect("it listens");
                let timeout = Some(Duration::from_secs(1));
                stream.set_write_timeout(timeout).expect("a deadline can be set");
                let mut reader = stream.try_clone().expect("it can be read");
                thread::scope(|scope| {
                    scope.spawn(move || std::io::copy(&mut reader, &mut std::io::sink()));
                    while running.is_on() && stream.write_all(bytes).is_ok() {}
                    stream.shutdown(std::net::Shutdown::Both).ok();
                });
            });
        }
    }
}

#[test]
fn short_connections_do_not_delay_other_clients() {
    let broker = started();
    assert_no_delay(&broker, "connections", 2, &|_| {
        drop((0..50).map(|_| Raw::connect(broker.address())).collect::<Vec<_>>());
    });
}
