//! Reads partitions without a group.

use std::time::Duration;

use klog_base::TopicName;
use klog_client::{Admin, Client, ConsumedRecord, Consumer, ConsumerConfig, StartAt};

use super::args::Args;
use super::open_ranges::OpenRanges;
use super::print::{Printer, view};
use super::topics::{partitions, start_ranges, subscription};
use crate::connect::explain;
use crate::signals::Signals;
use crate::values;

/// How long a poll waits for records. klog notices after a poll that a partition is at its end.
pub const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// Reads the partitions that the arguments name.
pub struct PartitionReader {
    consumer: Consumer,
    open: OpenRanges,
}

impl PartitionReader {
    /// Looks up where each partition starts and ends, and starts to fetch.
    ///
    /// # Errors
    /// If a topic, partition or offset does not exist, or the cluster does not answer.
    pub async fn start(
        args: &Args,
        client: &Client,
        config: ConsumerConfig,
    ) -> anyhow::Result<PartitionReader> {
        let admin = Admin::new(client);
        let now = values::now();
        let partitions = partitions(args, &admin).await?;
        let ranges = start_ranges(args, &admin, &config, &partitions, now).await?;
        let mut open = OpenRanges::new(args, &admin, config.isolation, now);
        let mut assigned: Vec<(TopicName, i32, StartAt)> = Vec::new();
        for (partition, range) in ranges {
            if !range.is_done_at(range.start) {
                let (topic, number) = partition.clone();
                assigned.push((topic, number, StartAt::Offset(range.start)));
                open.insert(partition, range);
            }
        }
        let consumer = Consumer::new(client, config);
        consumer.assign(&assigned);
        if !open.is_bounded() && args.partition.is_empty() {
            let interval = client.config().metadata_max_age;
            consumer.follow(subscription(args)?, &partitions, interval);
        }
        Ok(PartitionReader { consumer, open })
    }

    /// Prints records until all partitions are at their ends, `printer` is full, or a signal
    /// arrives.
    ///
    /// # Errors
    /// If reading or writing fails.
    pub async fn print_all(
        &mut self,
        printer: &mut Printer,
        signals: &mut Signals,
    ) -> anyhow::Result<()> {
        while !printer.is_full() && !self.open.are_done() {
            let records = tokio::select! {
                records = self.consumer.poll(POLL_TIMEOUT) => records.map_err(explain)?,
                _ = signals.wait() => return Ok(()),
            };
            printer.prepare(&records).await;
            self.print(&records, printer)?;
            printer.flush()?;
            self.open.find_future_ends().await?;
            self.open.remove_finished(&self.consumer);
        }
        Ok(())
    }

    fn print(&mut self, records: &[ConsumedRecord], printer: &mut Printer) -> anyhow::Result<()> {
        for run in records.chunk_by(|a, b| a.partition == b.partition && a.topic == b.topic) {
            for record in self.open.within(run) {
                printer.print(&view(record))?;
                if printer.is_full() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}
