//! The figures of tiered storage: the rate of a remote read, the latency of producers beside uploads,
//! and the memory for a large bucket. They hold for a release build on a quiet machine.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::thread;
use std::time::{Duration, Instant};

use harness::assert_speed;
use harness::broker::Broker;
use harness::process_stats::ProcessStats;
use harness::raw::requests::{FETCH, fetch};
use harness::raw::{Raw, batch};
use harness::seaweed::{self, Seaweed};
use harness::tiered::*;
use harness::toolkit::User;
use harness::wait::until;
use klog::record::split_fetched;
use klog::remote::catalog::Catalog;
use klog::remote::{Manifest, Pages, RemoteFolder, SegmentIndex};
use klog::wire::Records;
use tokio::task::JoinSet;

const DELAY: Duration = Duration::from_millis(30);
/// As many as klog reads ahead.
const PARALLEL_DOWNLOADS: usize = 8;

fn klog(store: &str) -> Broker {
    let own = seaweed::settings(store);
    let rest = [("klog.remote.url", seaweed::URL), ("remote.log.manager.task.interval.ms", "200")];
    let own = own.iter().map(|(key, value)| (&**key, &**value));
    Broker::klog(None, &Vec::from_iter(own.chain(rest)))
}

/// The address of a proxy that delays each request to `target`.
fn delayed(target: &str) -> String {
    let (listener, target) = (TcpListener::bind("127.0.0.1:0").unwrap(), target.to_owned());
    let address = listener.local_addr().unwrap().to_string();
    let copy = |mut from: TcpStream, mut to: TcpStream, before: &dyn Fn()| {
        let mut buffer = vec![0; 256 << 10];
        while let Ok(count @ 1..) = from.read(&mut buffer) {
            before();
            if to.write_all(&buffer[..count]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both); // the other direction may have done it
    };
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            let server = TcpStream::connect(&target).unwrap();
            [&client, &server].iter().for_each(|it| it.set_nodelay(true).unwrap());
            let (to_client, to_server) = (client.try_clone().unwrap(), server.try_clone().unwrap());
            let was_answered = Arc::new(AtomicBool::new(true));
            let answers = was_answered.clone();
            thread::spawn(move || copy(server, to_client, &|| answers.store(true, SeqCst)));
            let wait = move || thread::sleep(DELAY * u32::from(was_answered.swap(false, SeqCst)));
            thread::spawn(move || copy(client, to_server, &wait));
        }
    });
    address
}

/// The folder and the name of each block of the only partition.
async fn blocks(bucket: &RemoteFolder) -> Vec<(RemoteFolder, String)> {
    let partition = Catalog::read(bucket).await.unwrap().topics[0].partition(0);
    let manifest = Manifest::of_partition(&partition).await.unwrap();
    let mut all = Vec::new();
    for segment in Pages::new(&partition).all(&manifest).await.unwrap() {
        let folder = partition.join(&segment.name);
        let index = SegmentIndex::load(&folder, &segment).await.unwrap();
        all.extend(index.blocks.iter().map(|block| (folder.clone(), block.name())));
    }
    all
}

async fn download(blocks: Vec<(RemoteFolder, String)>) -> usize {
    let (mut running, mut bytes) = (JoinSet::new(), 0);
    for (folder, name) in blocks {
        if running.len() == PARALLEL_DOWNLOADS {
            bytes += running.join_next().await.unwrap().unwrap();
        }
        running.spawn(async move { folder.get(&name).await.unwrap().len() });
    }
    bytes + running.join_all().await.iter().sum::<usize>()
}

/// Fetches 1 MiB at a time, as Kafka's consumers do.
fn consume(raw: &mut Raw, end: i64) -> usize {
    let (mut offset, mut bytes) = (0, 0);
    while offset < end {
        let data =
            raw.call(FETCH, &fetch("t", offset, 500)).responses.remove(0).partitions.remove(0);
        assert_eq!(data.error_code, 0);
        for batch in
            split_fetched(data.records.map(Records::into_bytes).unwrap_or_default()).flatten()
        {
            (offset, bytes) = (batch.header().last_offset() + 1, bytes + batch.size_in_bytes());
        }
    }
    bytes
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

#[test]
fn consumer_keeps_up_with_parallel_downloads() {
    let store = Seaweed::start();
    let slow = delayed(&store.address);
    let mut broker = klog(&slow);
    let configs =
        [("segment.bytes", "67108864"), ("local.retention.bytes", "1"), ("retention.ms", "-1")];
    broker.create_topic("t", 1, &[&configs[..], &[("remote.storage.enable", "true")]].concat());
    let (mut raw, records) = (Raw::connect(broker.address()), batch(&[&[7; 1000][..]; 100]));
    (0..4100).for_each(|_| assert_eq!(raw.produce("t", &records).error_code, 0));
    let end = raw.until_local_start(390_000);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let blocks = runtime.block_on(blocks(&seaweed::folder(&slow)));
    let rate = |work: &mut dyn FnMut() -> usize| {
        let begun = Instant::now();
        work() as f64 / 1e6 / begun.elapsed().as_secs_f64()
    };
    let ratios = (0..3).map(|_| {
        // The cache begins empty.
        broker.stop();
        broker.restart();
        let plain = rate(&mut || runtime.block_on(download(blocks.clone())));
        let consumed = rate(&mut || consume(&mut Raw::connect(broker.address()), end));
        println!("{PARALLEL_DOWNLOADS} parallel downloads: {plain:.0} MB/s; one consumer: {consumed:.0} MB/s");
        consumed / plain
    });
    let ratio = median(ratios.collect());
    println!("with {DELAY:?} more per request, the consumer has {ratio:.2} of the rate");
    assert_speed!(ratio >= 0.7, "{ratio:.2}");
}

#[test]
fn uploads_barely_delay_producers() {
    let store = Seaweed::start();
    // A real store does not take the broker's processors.
    store.yield_processors();
    let broker = klog(&store.address);
    let user = User::at(broker.address());
    let p99 = |topic: &str, is_tiered: bool| {
        let tiered = is_tiered.to_string();
        broker.create_topic(
            topic,
            1,
            &[("segment.bytes", "16777216"), ("remote.storage.enable", &tiered)],
        );
        let load = "--rate 10000 --record-size 1000 --duration 15s --format json";
        let report =
            user.run(&format!("perf-test produce --topic {topic} {load}")).json().pop().unwrap();
        let uploaded = user.run(&format!("topics describe {topic} --format json")).json().remove(0);
        assert_eq!(uploaded["remote_end"].as_i64() > Some(100_000), is_tiered, "{uploaded}");
        user.run(&format!("topics delete {topic} --yes")).ok();
        report["latency_ms"]["p99"].as_f64().unwrap()
    };
    let ratios = (0..3).map(|round| {
        let (plain, tiered) =
            (p99(&format!("plain-{round}"), false), p99(&format!("tiered-{round}"), true));
        println!("p99 at 10 MB/s: {plain:.2} ms without uploads, {tiered:.2} ms with them");
        tiered / plain
    });
    let ratio = median(ratios.collect());
    println!("uploads multiply the p99 by {ratio:.2}");
    assert_speed!(ratio < 1.5, "{ratio:.2}");
}

#[test]
fn memory_does_not_grow_with_the_bucket() {
    let bucket = tempfile::tempdir().unwrap();
    let url = format!("file://{}", bucket.path().display());
    let settings = [
        ("klog.remote.url", &*url),
        ("klog.remote.cache.bytes", "1048576"),
        ("remote.log.manager.task.interval.ms", "20"),
    ];
    let mut broker = Broker::klog(None, &settings);
    let user = User::at(broker.address());
    user.run(&format!("topics create t {SMALL_TOPIC}")).ok();
    let mut written = 0;
    let [small, large] = [1000, 10_000].map(|segments| {
        let mut raw = Raw::connect(broker.address());
        while written < segments * 10 {
            raw.fill(written..written + 2000);
            written += 2000;
            raw.until_local_start(written - 20);
        }
        broker.stop();
        broker.restart();
        until("the leader serves", || Raw::connect(broker.address()).offset_at(EARLIEST).ok());
        // The allocator keeps more memory after more work, so both sizes get the same number of reads.
        for _ in 0..10_000 / segments {
            assert!(user.command("consume t -e").stdout(Stdio::null()).status().unwrap().success());
        }
        let ProcessStats { rss_kib, .. } = ProcessStats::of(broker.pid());
        println!(
            "{segments} remote segments, after 10,000 reads of a segment: {rss_kib} KiB resident"
        );
        rss_kib
    });
    assert!(large < small + 6144, "{small} KiB, then {large} KiB");
}
