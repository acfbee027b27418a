//! A producer that writes all the time, and remembers each acknowledged record.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use klog::client::{Client, Producer, ProducerConfig, ProducerRecord, TopicName};
use tokio::time::{sleep, timeout};

use crate::wait::until;

pub const TOPIC: &str = "load";
pub const PARTITIONS: usize = 3;
/// The producer then begins again, with the present addresses.
const PATIENCE: Duration = Duration::from_secs(2);

/// The partition, offset and value of a record.
pub type Acknowledged = (i64, i64, String);

#[derive(Default)]
struct Shared {
    servers: Mutex<String>,
    acknowledged: Mutex<Vec<Acknowledged>>,
    has_ended: AtomicBool,
}

#[derive(Default)]
pub struct SiteLoad {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl SiteLoad {
    pub fn start(&mut self) {
        let shared = self.shared.clone();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        self.thread = Some(thread::spawn(move || runtime.block_on(shared.write())));
    }

    pub fn set_servers(&self, servers: String) {
        *self.shared.servers.lock().unwrap() = servers;
    }

    pub fn acknowledged(&self) -> Vec<Acknowledged> {
        self.shared.acknowledged.lock().unwrap().clone()
    }

    /// Waits until each partition has acknowledged more records.
    pub fn until_written(&self) {
        let before = self.acknowledged().len();
        until("each partition takes records", || {
            let new = self.acknowledged().split_off(before);
            (0..PARTITIONS as i64).all(|at| new.iter().any(|it| it.0 == at)).then_some(())
        });
    }
}

impl Shared {
    async fn write(&self) {
        let (topic, mut producer) = (TopicName::new(TOPIC).unwrap(), None);
        for number in (0..).take_while(|_| !self.has_ended.load(Ordering::Relaxed)) {
            sleep(Duration::from_millis(20)).await;
            let mut record = ProducerRecord::new(topic.clone(), number.to_string());
            record.partition = Some((number % PARTITIONS) as i32);
            let write = async {
                let known = match producer.take() {
                    Some(known) => known,
                    None => self.connect().await?,
                };
                Some((known.send_and_wait(record).await.ok()?, known))
            };
            if let Ok(Some((written, known))) = timeout(PATIENCE, write).await {
                let place = written.offset.map(|offset| (written.partition.into(), offset));
                let noted =
                    place.map(|(partition, offset)| (partition, offset, number.to_string()));
                self.acknowledged.lock().unwrap().extend(noted);
                producer = Some(known);
            }
        }
    }

    async fn connect(&self) -> Option<Producer> {
        let servers = self.servers.lock().unwrap().clone();
        let config = ProducerConfig {
            linger: Duration::ZERO,
            delivery_timeout: PATIENCE,
            ..Default::default()
        };
        Some(Producer::new(&Client::connect_to(&servers).await.ok()?, config))
    }
}

impl Drop for SiteLoad {
    fn drop(&mut self) {
        self.shared.has_ended.store(true, Ordering::Relaxed);
        self.thread.take().map(JoinHandle::join);
    }
}
