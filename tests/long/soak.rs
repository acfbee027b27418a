//! A broker under constant change: records, segments, topics, producers, consumers and connections
//! come and go. Its memory, descriptors and threads stay flat, it logs no warning, no client sees
//! an error, and no deleted file stays.
//!
//! Takes an hour, or `KLOG_MINUTES`.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::soak_clients;
use harness::broker::Broker;
use harness::clients::librdkafka::Admin;
use harness::klog_only::{KlogOnly, klog_with};
use harness::process_stats::{ProcessStats, growth, open_files};

/// Topic configs with small logs, so that segments come and go all the time.
const SMALL_LOGS: [(&str, &str); 5] = [
    ("segment.bytes", "1048576"),
    ("segment.ms", "1000"),
    ("retention.bytes", "262144"),
    ("file.delete.delay.ms", "1000"),
    ("index.interval.bytes", "512"),
];
const PARTITIONS: i32 = 3;

#[test]
fn broker_under_constant_change_uses_constant_resources() {
    let broker = klog_with(
        KlogOnly::Limits,
        &[
            ("log.retention.check.interval.ms", "500"),
            ("log.segment.delete.delay.ms", "1000"),
            ("log.flush.offset.checkpoint.interval.ms", "1000"),
            ("producer.id.expiration.ms", "5000"),
        ],
    );
    let admin = Admin::new(broker.address());
    for (topic, flush) in [("steady", "1000000"), ("flushed", "1"), ("producers", "1000000")] {
        let configs = [&SMALL_LOGS[..], &[("flush.messages", flush)]].concat();
        admin.create(topic, PARTITIONS, &configs);
    }
    let clients = Clients::start(broker.address());
    let samples = watch(&broker, duration(), &clients);
    clients.stop();
    report(&samples);
    assert_flat(&samples);
    assert_deleted_files_are_gone(&broker);
    broker.assert_no_warnings();
}

fn duration() -> Duration {
    let minutes = std::env::var("KLOG_MINUTES").ok();
    let minutes = minutes.map_or(60, |text| text.parse().expect("KLOG_MINUTES is a number"));
    Duration::from_secs(minutes * 60)
}

/// Clients of all kinds. Each repeats one thing on its own thread until stopped.
struct Clients {
    stop: Arc<AtomicBool>,
    threads: Vec<(&'static str, JoinHandle<u64>)>,
}

impl Clients {
    fn start(address: &str) -> Clients {
        let mut clients = Clients { stop: Arc::default(), threads: Vec::new() };
        clients.add("records written", address, |at, go| soak_clients::produce(at, "steady", go));
        clients.add("records written and flushed", address, |at, go| {
            soak_clients::produce(at, "flushed", go)
        });
        clients.add("records read", address, |at, go| soak_clients::consume(at, "steady", go));
        clients.add("producers that came and went", address, |at, go| {
            soak_clients::produce_repeatedly(at, "producers", go)
        });
        clients.add("consumers that came and went", address, |at, go| {
            soak_clients::consume_repeatedly(at, "steady", go)
        });
        clients.add("topics that came and went", address, soak_clients::recreate_topics);
        clients.add("connections that came and went", address, soak_clients::connect_repeatedly);
        clients
    }

    fn add(
        &mut self,
        name: &'static str,
        address: &str,
        client: impl FnOnce(&str, &dyn Fn() -> bool) -> u64 + Send + 'static,
    ) {
        let (stop, address) = (Arc::clone(&self.stop), address.to_owned());
        let run = move || client(&address, &|| !stop.load(Ordering::Relaxed));
        self.threads.push((name, thread::spawn(run)));
    }

    /// Whether a client has panicked: otherwise none ends by itself.
    fn has_failed(&self) -> bool {
        self.threads.iter().any(|(_, client)| client.is_finished())
    }

    /// Stops all clients. Fails with the first client that saw an error.
    fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        for (name, client) in self.threads {
            match client.join() {
                Ok(count) => println!("{count} {name}"),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
    }
}

/// Samples the broker's figures a few hundred times.
fn watch(broker: &Broker, duration: Duration, clients: &Clients) -> Vec<ProcessStats> {
    let (start, pause) = (Instant::now(), (duration / 300).max(Duration::from_millis(100)));
    let mut samples = Vec::new();
    while start.elapsed() < duration && !clients.has_failed() {
        thread::sleep(pause);
        samples.push(ProcessStats::of(broker.pid()));
    }
    samples
}

type Figure = fn(&ProcessStats) -> u64;

fn report(samples: &[ProcessStats]) {
    for (part, samples) in samples.chunks(samples.len().div_ceil(15).max(1)).enumerate() {
        let peak = |figure: Figure| samples.iter().map(figure).max().unwrap_or(0);
        println!(
            "part {:2} of 15: {} MiB, {} descriptors, {} threads at most",
            part + 1,
            peak(|at| at.rss_kib) / 1024,
            peak(|at| at.descriptors),
            peak(|at| at.threads)
        );
    }
}

fn assert_flat(samples: &[ProcessStats]) {
    let figures: [(&str, Figure, u64); 3] = [
        ("memory in KiB", |at| at.rss_kib, 8 << 10),
        ("descriptors", |at| at.descriptors, 40),
        ("threads", |at| at.threads, 10),
    ];
    for (name, figure, room) in figures {
        let samples: Vec<u64> = samples.iter().map(figure).collect();
        assert_eq!(growth(&samples, room), None, "{name}");
    }
}

/// Checks that deleted files and folders are removed and closed after their delay.
fn assert_deleted_files_are_gone(broker: &Broker) {
    let end = Instant::now() + Duration::from_secs(20);
    loop {
        let mut left = deleted_in(&broker.data_dir());
        let data = broker.data_dir();
        let ours = |at: &String| Path::new(at).starts_with(&data) && at.ends_with("(deleted)");
        left.extend(open_files(broker.pid()).into_iter().filter(ours));
        if left.is_empty() {
            return;
        }
        assert!(Instant::now() < end, "left behind:\n{}", left.join("\n"));
        thread::sleep(Duration::from_millis(100));
    }
}

fn deleted_in(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if ["-delete", "-stray", ".deleted"].iter().any(|end| name.ends_with(end)) {
            found.push(path.display().to_string());
        } else if path.is_dir() {
            found.extend(deleted_in(&path));
        }
    }
    found
}
