//! Retention: deletes expired segments, one at a time, and logs what was deleted.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::local::Partition;
use super::storage::Storage;
use klog_base::{Millis, Offset, TopicName, TopicPartition, with_causes};
use klog_config::TopicConfig;
use klog_log::{Deletion, StorageError};

/// The most log lines per round for single partitions, and again for topics.
const LINES: usize = 50;

/// Enforces retention on every partition whose config `applies` accepts.
pub(crate) fn enforce(storage: &Storage, applies: impl Fn(&TopicConfig) -> bool) {
    let now = storage.now();
    let mut report = DeletionReport::new("retention deleted records");
    for partition in storage.partitions.online() {
        if !applies(partition.log().config()) {
            continue;
        }
        let mut deletion = Deletion::from(partition.log().start());
        let done = delete_expired(&partition, now, &mut deletion);
        report.add(&partition.id, &deletion);
        if let Err(error) = done {
            tracing::error!(partition = %partition.id, error = %with_causes(&error), "cannot enforce retention");
        }
    }
}

/// Deletes one segment at a time, because the age of the next one may need a check first.
pub(super) fn delete_expired(
    partition: &Arc<Partition>,
    now: Millis,
    deletion: &mut Deletion,
) -> Result<(), StorageError> {
    loop {
        check_age(partition, now)?;
        if partition.log().due_for_deletion(now)?.is_none() {
            return Ok(());
        }
        // Not under the log's lock: producers would wait for the disk.
        partition.sync_names()?;
        let mut log = partition.log();
        // A recreated topic may already use the folder.
        if partition.is_deleted() {
            return Ok(());
        }
        match log.enforce_retention(now, 1) {
            Ok(next) if next.is_empty() => return Ok(()),
            Ok(next) => deletion.add(&next),
            // The active segment needs a successor before it goes.
            Err(error) if has_made_room(partition, &error) => {}
            Err(error) => return Err(error),
        }
    }
}

fn has_made_room(partition: &Partition, error: &StorageError) -> bool {
    if error.is_no_room() {
        partition.dir().set_full(true);
    }
    error.is_no_room() && partition.dir().reserve().shrink_to_delete()
}

/// Deletes the active segments of full directories that have only trimmed records. Otherwise such a
/// segment stays until the next one begins, which takes a producer and room.
pub(crate) fn drop_trimmed_segments(storage: &Storage) {
    if !storage.partitions.dirs().iter().any(|dir| dir.is_full()) {
        return;
    }
    let mut report = DeletionReport::new("deleted trimmed records on a full disk");
    for partition in storage.partitions.online().iter().filter(|it| it.dir().is_full()) {
        let mut log = partition.log();
        let is_trimmed = log.start() == log.end() && log.size_bytes() > 0 && !log.is_tiered();
        // The cleaner may be rewriting a compacted log.
        if !is_trimmed || log.config().compact || log.is_offline() || partition.is_deleted() {
            continue;
        }
        while log.roll().is_err_and(|error| has_made_room(partition, &error)) {}
        let mut deletion = Deletion::from(log.start());
        drop(log);
        if let Err(error) = delete_expired(partition, storage.now(), &mut deletion) {
            tracing::debug!(partition = %partition.id, %error, "cannot delete trimmed records");
        }
        report.add(&partition.id, &deletion);
    }
}

fn check_age(partition: &Arc<Partition>, now: Millis) -> Result<(), StorageError> {
    loop {
        let check = partition.log().check_before_retention(now)?;
        // A failed check is logged elsewhere, and the segment stays.
        match check.map(|check| partition.check(&check)) {
            Some(Ok(())) => {}
            None | Some(Err(_)) => return Ok(()),
        }
    }
}

/// Logs deleted records: one line per partition, and beyond the limit one line per topic.
pub struct DeletionReport {
    message: &'static str,
    lines: usize,
    further: BTreeMap<TopicName, (usize, Deletion)>,
}

impl DeletionReport {
    /// Starts a report whose lines begin with `message`.
    pub fn new(message: &'static str) -> DeletionReport {
        DeletionReport { message, lines: 0, further: BTreeMap::new() }
    }

    /// Logs one partition's deletion, unless it is empty.
    pub fn add(&mut self, partition: &TopicPartition, deletion: &Deletion) {
        if deletion.is_empty() {
            return;
        }
        if self.lines == LINES {
            let none = || (0, Deletion::from(Offset::ZERO));
            let (partitions, all) =
                self.further.entry(partition.topic.clone()).or_insert_with(none);
            *partitions += 1;
            all.add(deletion);
            return;
        }
        self.lines += 1;
        let Deletion { from, to, segments, bytes, .. } = deletion;
        tracing::info!(%partition, offsets = %format_args!("{from}..{to}"), segments, bytes,
            reason = %deletion.reason(), "{}", self.message);
    }
}

impl Drop for DeletionReport {
    fn drop(&mut self) {
        for (topic, (partitions, all)) in self.further.iter().take(LINES) {
            tracing::info!(%topic, further_partitions = partitions, segments = all.segments, bytes = all.bytes,
                reason = %all.reason(), "{}", self.message);
        }
        let rest = self.further.values().skip(LINES);
        let (topics, bytes) =
            rest.fold((0, 0), |(topics, bytes), (_, all)| (topics + 1, bytes + all.bytes));
        if topics > 0 {
            tracing::info!(further_topics = topics, bytes, "{}", self.message);
        }
    }
}
