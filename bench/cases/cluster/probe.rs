//! A producer that notices when a cluster does not acknowledge.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::ensure;
use bytes::Bytes;
use klog::base::TopicName;
use klog::client::{Producer, ProducerConfig, ProducerRecord};
use parking_lot::Mutex;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

use super::PATIENCE;
use crate::clients::load::filling;
use crate::clients::own;

/// Between an acknowledgement and the next record.
const PAUSE: Duration = Duration::from_millis(2);

/// Sends one record after the other to each partition, acks=all, until it is dropped.
pub struct Probe {
    /// When each partition acknowledged.
    acks: Arc<[Mutex<Vec<Instant>>]>,
    failed: Arc<AtomicU64>,
    stop: CancellationToken,
    /// Its own, so that nothing else delays it.
    _runtime: Runtime,
}

impl Drop for Probe {
    fn drop(&mut self) {
        self.stop.cancel();
    }
}

impl Probe {
    pub fn start(address: &str, topic: &str, partitions: i32) -> anyhow::Result<Probe> {
        let (runtime, topic) = (klog::client::runtime()?, TopicName::new(topic)?);
        let client = runtime.block_on(own::connect(address))?;
        let acks: Arc<[Mutex<Vec<Instant>>]> = (0..partitions).map(|_| Mutex::default()).collect();
        let (failed, stop) = (Arc::new(AtomicU64::new(0)), CancellationToken::new());
        let config = ProducerConfig { linger: Duration::ZERO, ..ProducerConfig::default() };
        let producer = Arc::new(runtime.block_on(async { Producer::new(&client, config) }));
        for partition in 0..partitions {
            let (producer, topic, acks) = (producer.clone(), topic.clone(), acks.clone());
            let (failed, stop) = (failed.clone(), stop.clone());
            runtime.spawn(async move {
                let value = Bytes::from(filling(100));
                while !stop.is_cancelled() {
                    let record = ProducerRecord {
                        partition: Some(partition),
                        ..ProducerRecord::new(topic.clone(), value.clone())
                    };
                    match producer.send_and_wait(record).await {
                        Ok(_) => acks[partition as usize].lock().push(Instant::now()),
                        Err(_) => _ = failed.fetch_add(1, Ordering::Relaxed),
                    }
                    tokio::time::sleep(PAUSE).await;
                }
            });
        }
        Ok(Probe { acks, failed, stop, _runtime: runtime })
    }

    /// Waits until all partitions have acknowledged something that was sent after now.
    pub fn settle(&self) -> anyhow::Result<()> {
        let counts = || self.acks.iter().map(|acks| acks.lock().len()).collect::<Vec<_>>();
        let (before, begin) = (counts(), Instant::now());
        // One may be on its way.
        while counts().iter().zip(&before).any(|(now, before)| *now < before + 2) {
            ensure!(begin.elapsed() < PATIENCE, "a partition acknowledges nothing");
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }

    /// The longest time between two acknowledgements of a partition that ended after `begin`, in ms.
    pub fn longest_gap_ms(&self, begin: Instant) -> f64 {
        let gap = |acks: &Mutex<Vec<Instant>>| {
            let acks = acks.lock();
            let first = acks.partition_point(|at| *at < begin).saturating_sub(1);
            acks[first..].windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or_default()
        };
        self.acks.iter().map(gap).max().unwrap_or_default().as_secs_f64() * 1e3
    }

    /// Records that were given up.
    pub fn failed(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }
}
