//! The cases of `klog perf-test compare`.

use std::time::Duration;

use klog_base::TopicName;
use klog_client::{Acks, Client, ConsumerConfig, Isolation, ProducerConfig};
use klog_perf::{
    self, ConsumeLoad, EndToEndLoad, Failure, Payload, ProduceLoad, Run, RunLength, SendRate,
    Summary,
};

use super::consume::POLL_RECORDS;
use super::report::millis;

/// The amount of data that a reading case reads.
const BYTES_TO_READ: u64 = 256 << 20;

/// A test that runs against both brokers.
#[derive(clap::ValueEnum, Debug, Clone, Copy, PartialEq, Eq)]
pub enum Case {
    /// Write 1 KiB records to one partition, acks=1, 64 KiB batches, full speed
    #[value(name = "produce-1kib")]
    Produce1KiB,
    /// Write 100 B records to six partitions, acks=all, 64 KiB batches, full speed
    #[value(name = "produce-100b")]
    Produce100B,
    /// Latency until the acknowledgement: 10,000 records/s of 1 KiB, acks=all, no linger
    #[value(name = "produce-10k")]
    Produce10k,
    /// Latency until a consumer has the record: like produce-10k
    #[value(name = "end-to-end-10k")]
    EndToEnd10k,
    /// Write 100 B records, 100 per transaction, one transaction after the other
    Transactions,
    /// Read 256 MiB of recent 1 KiB records
    #[value(name = "consume-1kib")]
    Consume1KiB,
    /// Read 256 MiB of recent 100 B records
    #[value(name = "consume-100b")]
    Consume100B,
}

/// One result of a run.
#[derive(Debug, Clone, Copy)]
pub struct Measure {
    pub name: &'static str,
    pub value: f64,
    pub more_is_better: bool,
}

impl Case {
    /// The name on the command line.
    pub fn name(self) -> String {
        let value = clap::ValueEnum::to_possible_value(&self);
        value.map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// The number of partitions of its topic.
    pub fn partitions(self) -> i32 {
        if self == Case::Produce100B { 6 } else { 1 }
    }

    /// Whether the case reads the records from [`Case::fill`].
    pub fn reads(self) -> bool {
        matches!(self, Case::Consume1KiB | Case::Consume100B)
    }

    /// The records per second of a case with a fixed rate.
    pub fn rate(self) -> Option<u64> {
        matches!(self, Case::Produce10k | Case::EndToEnd10k).then_some(10_000)
    }

    /// Writes the records that a reading case needs.
    ///
    /// # Errors
    /// See [`klog_perf::produce`].
    pub async fn fill(self, client: &Client, topic: &TopicName) -> Result<Run, Failure> {
        let records = Some(self.records_to_read());
        let length = RunLength { warm_up: Duration::ZERO, records, duration: None };
        klog_perf::produce(std::slice::from_ref(client), &self.load(topic, length)).await
    }

    /// Starts the case with one client for writing and one for reading.
    ///
    /// # Errors
    /// See [`klog_perf::produce`], [`klog_perf::consume`] and [`klog_perf::end_to_end`].
    pub async fn start(
        self,
        [writer, reader]: &[Client; 2],
        topic: &TopicName,
        length: RunLength,
    ) -> Result<Run, Failure> {
        let consumer = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            max_poll_records: POLL_RECORDS,
            ..ConsumerConfig::default()
        };
        let (writers, readers) = (std::slice::from_ref(writer), std::slice::from_ref(reader));
        let partitions = self.partitions();
        if self.reads() {
            let records = Some(self.records_to_read());
            let length = RunLength { warm_up: Duration::ZERO, records, duration: None };
            let load = ConsumeLoad { topic: topic.clone(), partitions, consumer, length };
            return klog_perf::consume(readers, &load).await;
        }
        let produce = self.load(topic, length);
        match self {
            Case::EndToEnd10k => {
                let load = EndToEndLoad { produce, partitions, consumer };
                klog_perf::end_to_end(writers, readers, &load).await
            }
            _ => klog_perf::produce(writers, &produce).await,
        }
    }

    /// The results to compare.
    pub fn measures(self, summary: &Summary) -> Vec<Measure> {
        let more = |name, value| Measure { name, value, more_is_better: true };
        let less = |name, quantile| {
            let nanos = summary.counts.latencies.value_at_quantile(quantile);
            Measure { name, value: millis(nanos), more_is_better: false }
        };
        match self {
            Case::Produce10k | Case::EndToEnd10k => {
                vec![less("p50 ms", 0.5), less("p99 ms", 0.99), less("p99.9 ms", 0.999)]
            }
            _ => vec![
                more("records/s", summary.records_per_second()),
                more("MB/s", summary.bytes_per_second() / 1e6),
            ],
        }
    }

    fn size(self) -> usize {
        match self {
            Case::Produce100B | Case::Transactions | Case::Consume100B => 100,
            Case::Produce1KiB | Case::Produce10k | Case::EndToEnd10k | Case::Consume1KiB => 1024,
        }
    }

    fn records_to_read(self) -> u64 {
        BYTES_TO_READ / self.size() as u64
    }

    fn load(self, topic: &TopicName, length: RunLength) -> ProduceLoad {
        let is_transactional = self == Case::Transactions;
        let mut producer = ProducerConfig { batch_bytes: 64 << 10, ..ProducerConfig::default() };
        if self == Case::Produce1KiB {
            (producer.acks, producer.idempotent, producer.may_reorder) =
                (Acks::Leader, false, true);
        }
        if self.rate().is_some() {
            producer.linger = Duration::ZERO;
        }
        producer.transactional_id = is_transactional.then(|| topic.to_string());
        ProduceLoad {
            topic: topic.clone(),
            producer,
            rate: self.rate().map_or(SendRate::Max, SendRate::PerSecond),
            length,
            payload: Payload::Random(self.size()),
            transaction_size: is_transactional.then_some(100),
        }
    }
}
