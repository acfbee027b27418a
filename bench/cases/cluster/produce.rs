//! The records that three nodes accept with acks=all, and those that pass through them to a consumer at the same time.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use bytes::Bytes;
use klog::base::TopicName;
use klog::client::{
    Consumer, ConsumerConfig, OffsetReset, Producer, ProducerConfig, ProducerRecord, StartAt,
};

use super::Cluster;
use crate::broker::Subject;
use crate::clients::load::filling;
use crate::clients::{BATCH, LINGER_MS, own};
use crate::options::Options;
use crate::report::figure::{Figure, Of, at_least, at_most};
use crate::usage::{Server, measure};

const PARTITIONS: i32 = 6;
const SMALL: usize = 100;
const STALL: Duration = Duration::from_secs(60);

pub fn run(options: &Options, subject: &Subject) -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::start(subject, &options.dir, &[])?;
    let address = cluster.address();
    for topic in ["warm-up", "small", "large", "through"] {
        cluster.create(topic, PARTITIONS as usize)?;
    }
    write(address, "warm-up", SMALL, options.time())?;
    let mut figures = Vec::new();
    for (topic, size) in [("small", SMALL), ("large", 1024)] {
        let (written, used) = measure(&cluster, || write(address, topic, size, options.time()))?;
        let (rate, gb) = (written as f64 / used.seconds, written as f64 * size as f64 / 1e9);
        let name = |unit: &str| format!("{size} B, {unit}");
        figures.extend([
            Figure::new(name("records/s"), rate).aim(at_least(2.0, Of::Kafka)),
            Figure::new(name("MB/s"), rate * size as f64 / 1e6),
            Figure::new(name("CPU s/GB of the nodes"), used.broker_seconds / gb)
                .aim(at_most(0.3, Of::Kafka)),
            Figure::new(name("CPU s/GB of the client"), used.client_seconds / gb),
        ]);
    }
    let (passed, used) = measure(&cluster, || pass(address, "through", options.time()))?;
    let rate = passed as f64 / used.seconds;
    let each = used.broker_seconds * 1e6 / passed as f64;
    figures.extend([
        Figure::new("100 B, through to a consumer, records/s", rate).aim(at_least(2.0, Of::Kafka)),
        Figure::new("100 B, through to a consumer, CPU µs/record of the nodes", each)
            .aim(at_most(0.3, Of::Kafka)),
        Figure::new("peak RSS of the nodes, MB", cluster.peak_mb()?).aim(at_most(0.1, Of::Kafka)),
    ]);
    Ok(figures)
}

/// Sends records with acks=all as fast as they are taken, and waits for the last acknowledgement. Returns their number.
pub fn write(address: &str, topic: &str, size: usize, time: Duration) -> anyhow::Result<u64> {
    let (topic, value) = (TopicName::new(topic)?, Bytes::from(filling(size)));
    let config = ProducerConfig {
        batch_bytes: BATCH,
        linger: Duration::from_millis(LINGER_MS),
        ..ProducerConfig::default()
    };
    klog::client::runtime()?.block_on(async {
        let producer = Producer::new(&own::connect(address).await?, config);
        let begin = Instant::now();
        while begin.elapsed() < time {
            for _ in 0..100 {
                drop(producer.send(ProducerRecord::new(topic.clone(), value.clone())).await?);
            }
        }
        let totals = producer.close().await;
        ensure!(totals.failed == 0, "{:?}", totals.first_error);
        Ok(totals.delivered)
    })
}

/// Writes one record to each partition: the first one creates files.
pub fn write_first(address: &str, topic: &str, partitions: i32) -> anyhow::Result<()> {
    let (topic, value) = (TopicName::new(topic)?, Bytes::from(filling(SMALL)));
    klog::client::runtime()?.block_on(async {
        let producer = Producer::new(&own::connect(address).await?, ProducerConfig::default());
        for partition in 0..partitions {
            let record = ProducerRecord::new(topic.clone(), value.clone());
            let record = ProducerRecord { partition: Some(partition), ..record };
            drop(producer.send(record).await?);
        }
        let totals = producer.close().await;
        ensure!(totals.failed == 0, "{:?}", totals.first_error);
        Ok(())
    })
}

/// The same beside a consumer; returns once that has all of them.
fn pass(address: &str, topic: &str, time: Duration) -> anyhow::Result<u64> {
    let wanted = AtomicU64::new(u64::MAX);
    thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let written = write(address, topic, SMALL, time)?;
            wanted.store(written, Ordering::Relaxed);
            anyhow::Ok(())
        });
        let config = ConsumerConfig {
            offset_reset: OffsetReset::Earliest,
            max_poll_records: 10_000,
            ..ConsumerConfig::default()
        };
        let name = TopicName::new(topic)?;
        let read = klog::client::runtime()?.block_on(async {
            let consumer = Consumer::new(&own::connect(address).await?, config);
            let all: Vec<_> =
                (0..PARTITIONS).map(|it| (name.clone(), it, StartAt::Earliest)).collect();
            consumer.assign(&all);
            let (mut read, mut came) = (0, Instant::now());
            while read < wanted.load(Ordering::Relaxed) {
                let records = consumer.poll(Duration::from_millis(10)).await?;
                if !records.is_empty() {
                    came = Instant::now();
                }
                ensure!(came.elapsed() < STALL, "only {read} records came");
                read += records.len() as u64;
            }
            anyhow::Ok(read)
        })?;
        writer.join().ok().context("the writer ended")??;
        Ok(read)
    })
}
