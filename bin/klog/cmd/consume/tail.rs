//! Finds the last records of partitions, for `-o -N` and `--tail`.
//!
//! Offsets do not count records: markers, aborted transactions and compaction leave gaps. So the
//! search reads growing windows from the end of each partition towards its start.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::time::Instant;

use anyhow::anyhow;
use bytes::Bytes;
use klog_base::Millis;
use klog_client::{ConsumedRecord, Consumer, OffsetReset, OffsetSpec, StartAt};
use klog_console::cluster::{self, Partition};
use klog_console::connect::explain;
use klog_console::exit::advise;

use super::range::OffsetRange;
use super::reader::POLL_TIMEOUT;
use super::topics::Planner;

/// Offsets by partition.
pub type Spans = BTreeMap<Partition, Range<i64>>;

/// Each window is so many times larger than the one before.
const GROWTH: i64 = 4;

/// For each partition, the offset from which `logs` has `wanted` records, or all its records.
///
/// # Errors
/// If a partition cannot be read.
pub async fn starts_of_last(
    planner: &Planner,
    mut logs: Spans,
    wanted: i64,
) -> anyhow::Result<HashMap<Partition, i64>> {
    let mut starts = HashMap::new();
    let mut counts: HashMap<Partition, usize> = HashMap::new();
    let mut size = wanted;
    while !logs.is_empty() {
        let windows = cut_windows(&mut logs, size);
        let mut found: HashMap<Partition, Vec<i64>> = HashMap::new();
        read(planner, windows, &mut |partition, run| {
            found.entry(partition.clone()).or_default().extend(run.iter().map(|it| it.offset));
        })
        .await?;
        logs.retain(|partition, unread| {
            let offsets = found.remove(partition).unwrap_or_default();
            let count = counts.entry(partition.clone()).or_default();
            *count += offsets.len();
            let surplus = count.checked_sub(wanted as usize);
            let start = surplus.and_then(|surplus| offsets.get(surplus).copied());
            starts.insert(partition.clone(), start.unwrap_or(unread.end));
            surplus.is_none() && !unread.is_empty()
        });
        size = size.saturating_mul(GROWTH);
    }
    Ok(starts)
}

/// The `wanted` records with the newest timestamps before the starts of `ranges`, oldest first.
///
/// # Errors
/// If a partition cannot be read.
pub async fn newest(
    planner: &Planner,
    ranges: &HashMap<Partition, OffsetRange>,
    wanted: u32,
) -> anyhow::Result<Vec<ConsumedRecord>> {
    let Planner { admin, config, .. } = planner;
    let mut logs: Spans = ranges.iter().map(|(it, range)| (it.clone(), 0..range.start)).collect();
    let mut kept = BTreeMap::new();
    let mut size = i64::from(wanted);
    let mut worth_reading = OffsetSpec::Earliest;
    while wanted > 0 && !logs.is_empty() {
        let partitions: Vec<Partition> = logs.keys().cloned().collect();
        let firsts = cluster::offsets(admin, &partitions, worth_reading, config.isolation).await?;
        logs.retain(|partition, unread| {
            let first = firsts.get(partition).and_then(|first| first.offset);
            unread.start = unread.start.max(first.unwrap_or(unread.end));
            !unread.is_empty()
        });
        if logs.is_empty() {
            break;
        }
        read(planner, cut_windows(&mut logs, size), &mut |partition, run| {
            for record in run.iter().rev() {
                let key = (record.timestamp, partition.clone(), record.offset);
                let is_full = kept.len() >= wanted as usize;
                if !is_full || kept.first_key_value().is_some_and(|(oldest, _)| *oldest < key) {
                    kept.insert(key, detached(record));
                    if is_full {
                        kept.pop_first();
                    }
                }
            }
        })
        .await?;
        // A record may have arrived before others that are older.
        if let Some(((oldest, ..), _)) = kept.first_key_value()
            && kept.len() >= wanted as usize
        {
            worth_reading = OffsetSpec::At(Millis(oldest.map_or(0, |it| it.saturating_add(1))));
        }
        size = size.saturating_mul(GROWTH);
    }
    Ok(kept.into_values().collect())
}

/// Removes up to `size` offsets from the end of each log, and returns them.
fn cut_windows(logs: &mut Spans, size: i64) -> Spans {
    let window = |(partition, unread): (&Partition, &mut Range<i64>)| {
        let start = unread.end.saturating_sub(size).max(unread.start);
        (partition.clone(), start..std::mem::replace(&mut unread.end, start))
    };
    logs.iter_mut().map(window).filter(|(_, window)| !window.is_empty()).collect()
}

/// Shows `visit` all records in `windows`, a run of one partition at a time.
async fn read(
    planner: &Planner,
    mut windows: Spans,
    visit: &mut (dyn FnMut(&Partition, &[ConsumedRecord]) + Send),
) -> anyhow::Result<()> {
    let mut config = planner.config.clone();
    config.offset_reset = OffsetReset::Earliest;
    let consumer = Consumer::new(&planner.client, config);
    let start = |((topic, number), window): (&Partition, &Range<i64>)| {
        (topic.clone(), *number, StartAt::Offset(window.start))
    };
    consumer.assign(&Vec::from_iter(windows.iter().map(start)));
    let timeout = planner.args.client.timeout();
    let mut moved_at = Instant::now();
    while let Some(((topic, number), _)) = windows.first_key_value() {
        if moved_at.elapsed() >= timeout {
            let error = anyhow!("cannot read {topic}[{number}]: no progress for {timeout:?}");
            return Err(advise(error, "`klog cluster` shows whether the brokers run"));
        }
        let records = consumer.poll(POLL_TIMEOUT).await.map_err(explain)?;
        for run in records.chunk_by(|a, b| a.partition == b.partition && a.topic == b.topic) {
            let partition = (run[0].topic.clone(), run[0].partition);
            if let Some(window) = windows.get(&partition) {
                visit(&partition, &run[..run.partition_point(|it| it.offset < window.end)]);
            }
        }
        windows.retain(|partition, window| {
            let position = consumer.position(&partition.0, partition.1).unwrap_or(window.start);
            if std::mem::replace(&mut window.start, position) != position {
                moved_at = Instant::now();
            }
            if window.is_empty() {
                consumer.pause(std::slice::from_ref(partition));
            }
            !window.is_empty()
        });
    }
    Ok(())
}

/// A copy that does not keep the record's fetched batch in memory.
fn detached(record: &ConsumedRecord) -> ConsumedRecord {
    let mut record = record.clone();
    let copy = |bytes: &mut Bytes| *bytes = Bytes::copy_from_slice(bytes);
    record.key.iter_mut().chain(&mut record.value).for_each(copy);
    for header in &mut record.headers {
        header.value.iter_mut().chain([&mut header.key]).for_each(copy);
    }
    record
}
