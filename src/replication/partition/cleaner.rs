//! Log compaction. `log.cleaner.threads` cleaners run in parallel, each on the log with the highest
//! dirty ratio that no other cleaner works on. Together they read and write at most
//! `log.cleaner.io.max.bytes.per.second`.

use std::sync::Arc;
use std::time::Duration;

use super::local::Partition;
use super::retention;
use super::storage::Storage;
use klog_base::{HashSet, TopicPartition, with_causes};
use klog_log::{
    CleanError, CleanLimits, DirtyRange, KeyOffsets, Read, ReadError, Replacement, StorageError,
};
use klog_os::Instant;
use klog_os::sync::Mutex;

/// The longest sleep of a cleaner that waits for its I/O rate; then it checks for a shutdown.
const MAX_SLEEP: Duration = Duration::from_millis(100);
/// Changes of `log.cleaner.threads` and `log.cleaner.backoff.ms` apply within this time.
const CONFIG_INTERVAL: Duration = Duration::from_secs(1);

/// State that all cleaners share.
#[derive(Debug, Default)]
struct CleanerState {
    /// Partitions being compacted. By name, because a recreated topic uses the same folder.
    busy: Mutex<HashSet<TopicPartition>>,
    /// Partitions whose compaction failed. They are skipped until a restart or until the topic is
    /// recreated.
    failed: Mutex<Vec<Arc<Partition>>>,
    rate: Mutex<Option<Instant>>,
}

/// Starts the cleaners. They end when the broker stops.
pub(crate) fn start(storage: &Arc<Storage>) {
    if !storage.config.cleaner_enable {
        return;
    }
    storage.tasks.spawn(supervise(storage.clone()));
}

/// Starts cleaners up to `log.cleaner.threads`. Those above a lowered number pause.
async fn supervise(storage: Arc<Storage>) {
    let shared = Arc::new(CleanerState::default());
    let mut started = 0;
    loop {
        while started < storage.effective_config().cleaner_threads {
            storage.tasks.spawn(run(storage.clone(), shared.clone(), started));
            started += 1;
        }
        tokio::time::sleep(CONFIG_INTERVAL).await;
    }
}

/// Runs one cleaner. The first one also enforces the retention of compacted topics, as in Kafka.
async fn run(storage: Arc<Storage>, shared: Arc<CleanerState>, number: usize) {
    loop {
        while number >= storage.effective_config().cleaner_threads {
            tokio::time::sleep(CONFIG_INTERVAL).await;
        }
        let (worker, all) = (storage.clone(), shared.clone());
        let round = move || {
            let found = clean_dirtiest(&worker, &all);
            if number == 0 {
                retention::enforce(&worker, |config| config.compact);
            }
            found
        };
        if storage.tasks.blocking(round).await != Some(true) {
            back_off(&storage).await;
        }
    }
}

/// Waits for `log.cleaner.backoff.ms`, and follows changes of it.
async fn back_off(storage: &Storage) {
    let begun = Instant::now();
    loop {
        let backoff = storage.effective_config().cleaner_backoff_ms;
        let backoff = Duration::from_millis(u64::try_from(backoff).unwrap_or(0).max(1));
        let left = backoff.saturating_sub(begun.elapsed());
        if left.is_zero() {
            return;
        }
        tokio::time::sleep(left.min(CONFIG_INTERVAL)).await;
    }
}

/// Compacts the log with the highest dirty ratio. Returns false if no log is due.
fn clean_dirtiest(storage: &Storage, shared: &CleanerState) -> bool {
    let Some((partition, dirty)) = pick(storage, shared) else { return false };
    let dir = partition.dir().clone();
    let done = clean(storage, shared, &partition, &dirty);
    shared.busy.lock().remove(&partition.id);
    match done {
        Ok(()) => true,
        Err(CleanError::Stopped) => false,
        // The disk may get room again: retries after the backoff.
        Err(CleanError::Storage(error)) if error.is_no_room() => {
            partition.dir().set_full(true);
            false
        }
        Err(error) => {
            if partition.is_deleted() || !partition.is_in(&dir) {
                return false;
            }
            let error = match &error {
                CleanError::Storage(error) => with_causes(error),
                other => other.to_string(),
            };
            tracing::error!(partition = %partition.id, %error, "compaction failed; the partition is still served, and klog retries \
                after a restart");
            shared.failed.lock().push(partition);
            true
        }
    }
}

fn pick(storage: &Storage, shared: &CleanerState) -> Option<(Arc<Partition>, DirtyRange)> {
    let now = storage.now();
    let mut failed = shared.failed.lock();
    failed.retain(|partition| !partition.is_deleted());
    let mut busy = shared.busy.lock();
    let mut best: Option<(Arc<Partition>, DirtyRange)> = None;
    for partition in storage.partitions.online() {
        let known = failed.iter().any(|other| Arc::ptr_eq(other, &partition));
        // Records that were copied to a future log before would not be compacted there.
        let pauses = partition.dir().is_offline() || partition.future.lock().is_some();
        if known || busy.contains(&partition.id) || pauses {
            continue;
        }
        let cleaned = partition.dir().cleaner_offset(&partition.id);
        let found = {
            let mut log = partition.log();
            let fit = log.config().compact && !log.is_offline() && !partition.is_deleted();
            if fit { log.dirty_range(cleaned, now) } else { Ok(None) }
        };
        match found {
            Ok(Some(dirty)) if dirty.due => {
                if best.as_ref().is_none_or(|(_, other)| dirty.ratio > other.ratio) {
                    best = Some((partition, dirty));
                }
            }
            Ok(_) => {}
            Err(error) => partition.read_failed(&error),
        }
    }
    if let Some((partition, _)) = &best {
        busy.insert(partition.id.clone());
    }
    best
}

fn clean(
    storage: &Storage,
    shared: &CleanerState,
    partition: &Arc<Partition>,
    dirty: &DirtyRange,
) -> Result<(), CleanError> {
    let config = storage.effective_config();
    let rate = config.cleaner_bytes_per_second;
    let mut pace = |bytes: u64| {
        shared.wait_for_rate(bytes as f64 / rate, || storage.tasks.is_stopping());
        let is_moving = partition.future.lock().is_some();
        !storage.tasks.is_stopping() && !partition.is_deleted() && !is_moving
    };
    if !check_first(partition, &mut pace)? {
        return Err(CleanError::Stopped);
    }
    let now = storage.now();
    let plan = {
        let log = partition.log();
        if partition.is_deleted() {
            return Err(CleanError::Stopped);
        }
        match log.clean_plan(dirty, now) {
            Ok(Read::Data(plan)) => plan,
            Err(ReadError::Storage(error)) => return Err(error.into()),
            // Every batch has been checked, so nothing else occurs.
            Ok(Read::CheckFirst(_)) | Err(_) => return Err(CleanError::Stopped),
        }
    };
    let threads = config.cleaner_threads.max(1) as u64;
    let limits = CleanLimits {
        map_bytes: config.cleaner_dedupe_bytes / threads,
        load_factor: config.cleaner_load_factor,
    };
    let mut key_offsets = plan.build_offset_map(&limits, &mut pace)?;
    for group in plan.groups(&key_offsets) {
        let Some(cleaned) = plan.clean(&group, &mut key_offsets, &mut pace)? else { continue };
        let mut log = partition.log();
        // A recreated topic may already use the folder.
        let taken = match partition.is_deleted() {
            true => Ok(Replacement::Outdated),
            false => log.replace_segments(&cleaned, now),
        };
        drop(log);
        if taken.inspect_err(|error| partition.fail(error))? == Replacement::Outdated {
            plan.discard(&cleaned);
            return Err(CleanError::Stopped);
        }
    }
    note(partition, &key_offsets)
}

fn note(partition: &Partition, key_offsets: &KeyOffsets) -> Result<(), CleanError> {
    if partition.is_deleted() || partition.future.lock().is_some() {
        return Err(CleanError::Stopped);
    }
    Ok(partition.dir().set_cleaner_offset(&partition.id, key_offsets.end())?)
}

/// Checks the batches from before this start, because compaction gives batches new checksums and
/// would hide damage. Returns false if damage took the partition offline, or the broker is
/// stopping.
fn check_first(
    partition: &Arc<Partition>,
    pace: &mut dyn FnMut(u64) -> bool,
) -> Result<bool, StorageError> {
    loop {
        let next = partition.log().next_check();
        let check = match next {
            Ok(Some(check)) => check,
            Ok(None) => return Ok(true),
            Err(ReadError::Storage(error)) => return Err(error),
            Err(error) => {
                partition.read_failed(&error);
                return Ok(false);
            }
        };
        if !pace(check.bytes()) {
            return Ok(false);
        }
        match partition.check(&check) {
            Ok(()) => {}
            Err(ReadError::Storage(error)) => return Err(error),
            Err(_) => return Ok(false),
        }
    }
}

impl CleanerState {
    /// Waits until the I/O rate allows the next bytes, which take `seconds` at that rate, or until
    /// `stop` returns true.
    fn wait_for_rate(&self, seconds: f64, stop: impl Fn() -> bool) {
        let Ok(takes) = Duration::try_from_secs_f64(seconds) else { return };
        let due = {
            let mut rate = self.rate.lock();
            let begin = rate.map_or_else(Instant::now, |free| free.max(Instant::now()));
            *rate = begin.checked_add(takes);
            begin
        };
        while let Some(left) = due.checked_duration_since(Instant::now()).filter(|_| !stop()) {
            if left.is_zero() {
                return;
            }
            klog_os::thread::sleep(left.min(MAX_SLEEP));
        }
    }
}
