//! Idempotent producers and plain consumers, on topics that keep, compact, delete or upload.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures_util::future::{join, join_all, join3, join4};
use klog_client::{Compression, ConsumeError, Producer, ProducerConfig};
use tokio::time::sleep;

use super::{COMPACTED, Ledger, Setup, Topic, admin, keep_running, offsets, start_client};
use crate::cluster::Invariant;
use crate::cluster::state::{Cluster, Connected, text};
use crate::machine::{between, chance, network, note, pause, pick, reached, seed, spawn};

pub(super) fn producer_config(client: &Connected) -> ProducerConfig {
    use Compression::{Gzip, Lz4, Snappy, Zstd};
    let request_timeout = client.config().request_timeout;
    ProducerConfig {
        // The smallest segments have 1 KiB.
        batch_bytes: pick(&[200, 900]),
        linger: Duration::from_millis(pick(&[0, 5])),
        compression: pick(&[Compression::None, Gzip(None), Snappy, Lz4(None), Zstd(None)]),
        request_timeout,
        delivery_timeout: request_timeout * pick(&[2, 10]),
        max_block: request_timeout * 2,
        ..ProducerConfig::default()
    }
}

fn work_of(ledger: &Ledger, partition: i32) -> String {
    format!("writes to {}-{partition}", ledger.name())
}

/// Sends bursts of records without waiting for their results, while `goes_on`.
async fn write(
    cluster: Rc<Cluster>,
    client: Connected,
    ledger: Rc<Ledger>,
    mut goes_on: impl FnMut() -> bool,
) {
    let producer = Producer::new(&client, producer_config(&client));
    let writer = seed();
    let longest_pause_ms = pick(&[300, 600, 1500]);
    while goes_on() {
        for _ in 0..between(1, 6) {
            let partition = ledger.any_partition();
            let (id, record) = ledger.record(partition, writer, None);
            let Ok(delivery) = producer.send(record).await else { break };
            let cluster = cluster.clone();
            let ledger = ledger.clone();
            spawn(async move {
                if ledger.delivered(&cluster, id, delivery.await) {
                    cluster.succeeded(&work_of(&ledger, partition));
                }
            });
        }
        pause(1, longest_pause_ms).await;
    }
    producer.close().await;
    pause(1, 2).await;
}

/// A producer, until the phase `Drain`.
pub(super) async fn keep_writing(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>) {
    (0..ledger.topic.partitions).for_each(|partition| cluster.expect(&work_of(ledger, partition)));
    let ledger = ledger.clone();
    let program = move |cluster: Rc<Cluster>, client| {
        write(cluster.clone(), client, ledger.clone(), move || !cluster.is_draining())
    };
    keep_running(cluster, program).await;
}

/// A new producer that writes a few bursts.
pub(in crate::cluster) async fn write_some(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>) {
    let ledger = ledger.clone();
    let mut bursts = 0..between(2, 10);
    let program = |cluster, client| write(cluster, client, ledger, move || bursts.next().is_some());
    start_client(cluster, program).ended().await;
}

/// A consumer, until the phase `Drain`. It sometimes starts again from the first record.
pub(super) async fn keep_reading(cluster: &Rc<Cluster>, ledger: &Rc<Ledger>) {
    let work = format!("reads of {}", ledger.name());
    cluster.expect(&work);
    let ledger = ledger.clone();
    let program = move |cluster, client| read(cluster, client, ledger.clone(), work.clone());
    keep_running(cluster, program).await;
}

async fn read(cluster: Rc<Cluster>, client: Connected, ledger: Rc<Ledger>, work: String) {
    let consumer = ledger.consumer(&client);
    let mut last = BTreeMap::new();
    while !cluster.is_draining() && !chance(10) {
        let polled = consumer.poll(Duration::from_secs(1)).await;
        for reset in consumer.take_resets() {
            Invariant::NeverBack.check(reset.to >= reset.from, || format!("{reset:?}"));
            last.remove(&reset.partition);
        }
        let records = match polled {
            Ok(records) => records,
            Err(error @ ConsumeError::Truncated { .. }) => {
                return Invariant::NeverBack.broken(text(error));
            }
            Err(error @ ConsumeError::Corrupt { .. }) => {
                return Invariant::ReplicasEqual.broken(text(error));
            }
            Err(error) => return note(format_args!("a consumer ends: {}", text(error))),
        };
        for record in &records {
            ledger.seen(record);
            cluster.succeeded(&work);
            if let Some(previous) = last.insert(record.partition, record.offset) {
                ledger.passed(record.partition, previous, record.offset);
            }
        }
    }
}

pub(super) async fn plain(setup: Setup) {
    let ledger = setup.ledger(Topic::new("records", 3)).await;
    let cluster = &setup.finish(&[]);
    let second_writer = async {
        if chance(500) {
            keep_writing(cluster, &ledger).await;
        }
    };
    let watcher = offsets::keep_watching(cluster, &ledger, false);
    join4(keep_writing(cluster, &ledger), second_writer, keep_reading(cluster, &ledger), watcher)
        .await;
    ledger.verify(cluster).await;
}

pub(super) async fn compacted(setup: Setup) {
    let topic = Topic::new(COMPACTED, 2)
        .with("cleanup.policy", "compact")
        .with("segment.bytes", 1024)
        .with("min.cleanable.dirty.ratio", 0.01)
        .with("delete.retention.ms", pick(&[2000, 10_000]));
    let ledger = setup.ledger(topic).await;
    let cluster = &setup.finish(&[]);
    join(keep_writing(cluster, &ledger), keep_reading(cluster, &ledger)).await;
    ledger.verify(cluster).await;
}

pub(super) async fn expiring(setup: Setup) {
    let topic = Topic::new("expiring", 2).with("retention.ms", pick(&[5000, 20_000]));
    with_trims(setup, topic.with("segment.ms", 3000)).await;
}

pub(super) async fn tiered(setup: Setup) {
    let topic = Topic::new("tiered", 2)
        .with("remote.storage.enable", true)
        .with("segment.bytes", 1024)
        .with("local.retention.ms", pick(&[1, 3000]))
        .with("retention.ms", pick(&[25_000, 86_400_000]));
    with_trims(setup, topic).await;
}

async fn with_trims(setup: Setup, topic: Topic) {
    let ledger = setup.ledger(topic).await;
    let cluster = &setup.finish(&[]);
    let watcher = offsets::keep_watching(cluster, &ledger, true);
    join3(keep_writing(cluster, &ledger), keep_reading(cluster, &ledger), watcher).await;
    let client = cluster.client().await;
    let tiers = client.admin().list_tier_offsets(&[(ledger.name().clone(), 0)]).await;
    if tiers.is_ok_and(|tiers| tiers.values().any(|(_, uploaded)| uploaded.is_some())) {
        reached("tiered topics with uploads");
    }
    ledger.verify(cluster).await;
}

/// No later record hides what a follower has missed during a change of its leader's epoch.
pub(super) async fn idle(setup: Setup) {
    let ledger = setup.ledger(Topic::new("idle", 10)).await;
    let cluster = &setup.finish(&[]);
    let written = ledger.clone();
    let program = |cluster: Rc<Cluster>, client: Connected| async move {
        let producer = Producer::new(&client, producer_config(&client));
        for partition in 0..written.topic.partitions {
            pause(500, cluster.plan.storm_ms / 10).await;
            // The leader stays, and gets a new epoch when a replica goes.
            let Ok(kept) = admin::add_replica(&cluster, &client, written.name(), partition).await
            else {
                continue;
            };
            let write_to = async |partition| {
                let (id, record) = written.record(partition, 0, None);
                written.delivered(&cluster, id, producer.send_and_wait(record).await)
            };
            write_to(partition).await;
            // Its high watermark travels with the next records of other partitions.
            let write = async {
                let delay_ms = network(|network| network.quality.delay_ms);
                sleep(Duration::from_millis(between(0, 5 * delay_ms))).await;
                join_all((partition + 1..written.topic.partitions).map(write_to)).await
            };
            let remove = admin::assign(&client, written.name(), partition, kept);
            let _ = join(write, remove).await; // the ledger has the outcome
        }
    };
    start_client(cluster, program).ended().await;
    while !cluster.is_draining() {
        pause(500, 500).await;
    }
    ledger.verify(cluster).await;
}
