//! A simulated machine with one log, and the ways in which its process ends and starts again.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use crate::report::Simulated;
use crate::{Counts, Finding, Trace};
use klog_base::{LeaderEpoch, Millis, PartitionIndex, TopicId, TopicName, TopicPartition};
use klog_config::TopicConfig;
use klog_log::{
    AbortedTxn, FileCache, Log, LogDir, LogDirError, OpenError, ReadError, RecoveryReport,
    StorageError,
};
use klog_os::Clock as _;
use klog_os::sim::{Faults, Rng, SimOs};

use super::history::History;
use super::replica::Replicas;
use super::transactions::{self, Transactional};
use super::workload::Producer;

pub const FOLDER: &str = "/data/kafka";
pub const TOPIC_ID: TopicId = TopicId([7; 16]);

/// The time at the start.
const START: Millis = Millis(1_700_000_000_000);

pub struct World {
    pub rng: Rng,
    pub sim: SimOs,
    pub config: Arc<TopicConfig>,
    pub history: History,
    pub epoch: LeaderEpoch,
    pub producers: Vec<Producer>,
    pub transactional: Vec<Transactional>,
    pub running: Option<Running>,
    /// `None` for a log that is alone.
    pub replicas: Option<Replicas>,
    /// The disk has had faults since the last start.
    pub is_disk_broken: bool,
    /// The next start syncs the whole directory before it opens logs.
    syncs_first: bool,
    pub counts: Counts,
    trace: Trace,
}

/// A running process.
pub struct Running {
    pub dir: LogDir,
    pub log: Log,
    /// Results of fetches before all data was checked: the fetched offset, and the aborted
    /// transactions.
    pub early: Vec<(i64, Vec<AbortedTxn>)>,
}

pub fn partition() -> TopicPartition {
    TopicPartition { topic: TopicName::new("events").unwrap(), partition: PartitionIndex::new(0) }
}

/// The error that a broker reports to the directory when its disk fails.
pub fn failed() -> StorageError {
    let source = std::io::ErrorKind::Other.into();
    StorageError { action: "fdatasync", path: FOLDER.into(), source }
}

#[derive(Debug)]
pub enum StartError {
    Dir(LogDirError),
    Log(OpenError),
}

impl World {
    pub fn new(seed: u64) -> World {
        let mut rng = Rng::new(seed);
        let sim = SimOs::new(rng.next_u64(), START);
        let config = Arc::new(TopicConfig {
            segment_bytes: rng.pick(&[3000, 6000, 20_000]),
            index_interval_bytes: rng.pick(&[64, 300, 1500]),
            retention_bytes: rng.pick(&[-1, -1, 8000, 30_000]),
            retention_ms: rng.pick(&[-1, 20_000]),
            file_delete_delay_ms: 1000,
            flush_messages: if seed.is_multiple_of(3) { 1 } else { i64::MAX },
            ..TopicConfig::default()
        });
        World {
            rng,
            sim,
            config,
            history: History::default(),
            epoch: LeaderEpoch::ZERO,
            producers: Vec::new(),
            transactional: Vec::new(),
            running: None,
            replicas: None,
            is_disk_broken: false,
            syncs_first: false,
            counts: Counts::default(),
            trace: Trace::default(),
        }
    }

    /// Reports each step of the work, and the state of the log after it.
    pub fn traced(mut self, trace: Trace) -> World {
        self.trace = trace;
        self
    }

    pub(super) fn trace(&self, what: impl Display) {
        self.trace.write(self.elapsed_ms(), || match &self.running {
            None => what.to_string(),
            Some(Running { log, .. }) => {
                let (start, end, durable) = (log.start(), log.end(), log.recovery_point());
                let state = if log.is_offline() { ", offline" } else { "" };
                format!("{what}: offsets {start} to {end}, durable up to {durable}{state}")
            }
        });
    }

    /// Starts, works and ends several times.
    pub fn live(&mut self) {
        for _ in 0..12 {
            self.start();
            self.work();
            self.end();
        }
        self.start();
    }

    /// Starts the process, again and again until the disk permits it, and checks the recovered log.
    pub fn start(&mut self) {
        for attempt in 0.. {
            if attempt < 3 && self.rng.chance(250) {
                self.break_disk();
            }
            self.syncs_first = self.rng.chance(300);
            match self.open() {
                Ok((running, recovered)) => {
                    if let Some(replicas) = &mut self.replicas {
                        // Clients continue with what the log has.
                        (replicas.leader, replicas.high_watermark) = (None, None);
                    }
                    self.sim.disk.set_faults(Faults::default());
                    self.is_disk_broken = false;
                    if !self.sim.disk.has_power() {
                        drop(running);
                        self.crash();
                        continue;
                    }
                    self.running = Some(running);
                    self.trace(format_args!("start, {recovered:?}"));
                    self.note_recovered(recovered);
                    self.check_recovered();
                    self.check_second_recovery();
                    if self.replicas.is_some() {
                        self.raise_high_watermark();
                    }
                    return;
                }
                Err(StartError::Log(error @ OpenError::Damaged { .. })) => {
                    panic!("a crash was taken for damage: {error}");
                }
                Err(error) => {
                    self.trace(format_args!("failed start, {error:?}"));
                    self.counts.add("failed starts", 1);
                    if self.sim.disk.has_power() && self.is_marked() && self.rng.chance(500) {
                        self.sim.disk.kill();
                    } else {
                        self.crash();
                    }
                }
            }
        }
    }

    fn note_recovered(&mut self, recovered: RecoveryReport) {
        self.counts.add("truncations", u64::from(recovered.truncated_bytes > 0));
        self.counts.add("truncated batches", recovered.truncated_batches);
    }

    pub fn open(&self) -> Result<(Running, RecoveryReport), StartError> {
        let os = self.sim.os();
        let files = Arc::new(FileCache::new(os.disk.clone(), 16));
        let dir = LogDir::open(&os, Path::new(FOLDER), files).map_err(StartError::Dir)?;
        if self.syncs_first {
            let synced = dir.sync_before_recovery();
            synced.map_err(|error| StartError::Dir(error.into()))?;
        }
        // As a broker does at its start; this also removes deleted folders.
        dir.partitions().map_err(|error| StartError::Dir(error.into()))?;
        let opened = dir.open_log(&partition(), TOPIC_ID, self.config.clone());
        let (mut log, recovered) = opened.map_err(StartError::Log)?;
        // As a broker does with data from an earlier process.
        let early = transactions::early(&mut log, self.sim.clock.now());
        match early.and_then(|early| log.check_all().map(|()| early)) {
            Ok(early) => Ok((Running { dir, log, early }, recovered)),
            Err(ReadError::Storage(error)) => Err(StartError::Log(error.into())),
            Err(error) => panic!("what was recovered is not sound: {error}"),
        }
    }

    /// Cuts the power, or kills or stops the process.
    fn end(&mut self) {
        match self.rng.below(10) {
            _ if self.must_reboot() => self.crash(),
            0..=1 if self.sim.disk.has_power() => self.kill(),
            2..=3 if self.sim.disk.has_power() => self.stop(),
            _ => self.crash(),
        }
    }

    /// Whether an fsync has failed and the disk could not even record that. klog then asks for a
    /// restart of the machine.
    fn must_reboot(&self) -> bool {
        let offline = self.running.as_ref().is_some_and(|running| running.dir.is_offline());
        offline && !self.is_marked()
    }

    fn is_marked(&self) -> bool {
        self.sim.disk.files().contains_key(&format!("{FOLDER}/.klog-fsync-failed"))
    }

    pub fn crash(&mut self) {
        self.running = None;
        let seed = self.rng.next_u64();
        self.sim.disk.crash(seed);
        self.counts.add("power cuts", 1);
        self.trace("power cut");
    }

    pub fn kill(&mut self) {
        self.running = None;
        self.sim.disk.kill();
        self.counts.add("kills", 1);
        self.trace("kill");
    }

    /// Shuts down as a broker does, sometimes with a power cut afterwards.
    fn stop(&mut self) {
        let stopped = self.close();
        self.trace(format_args!("stop, clean: {stopped}"));
        self.counts.add("clean stops", u64::from(stopped));
        let reboot = self.must_reboot();
        self.running = None;
        if reboot || self.rng.chance(500) { self.crash() } else { self.sim.disk.kill() }
    }

    pub fn close(&mut self) -> bool {
        let Some(running) = &mut self.running else { return false };
        if running.log.is_offline() {
            return false;
        }
        // Alone, or together with other logs.
        let closed = if self.rng.chance(500) {
            running.log.close()
        } else {
            let dir = &running.dir;
            let written = running.log.close_unsynced().and_then(|()| dir.sync());
            written.and_then(|()| running.log.name_snapshot()).and_then(|()| dir.sync())
        };
        if closed.is_err() {
            running.dir.fail(&failed());
            return false;
        }
        self.history.synced = running.log.end().get();
        self.checkpoint()
            && self.running.as_ref().is_some_and(|it| it.dir.write_clean_shutdown(-1).is_ok())
    }

    /// Makes the disk unreliable, or lets the power fail soon.
    pub fn break_disk(&mut self) {
        self.is_disk_broken = true;
        let often = |rng: &mut Rng| rng.pick(&[0, 0, 20, 200]);
        match self.rng.below(3) {
            0 => self.sim.disk.cut_power_after(self.rng.below(25) as u64),
            1 => {
                let room = self.rng.below(4000) as u64;
                self.sim.disk.set_capacity(self.sim.disk.used_bytes() + room);
            }
            _ => self.sim.disk.set_faults(Faults {
                read: 0,
                short_read: often(&mut self.rng),
                write: often(&mut self.rng),
                sync: often(&mut self.rng),
                names: often(&mut self.rng) / 4,
            }),
        }
    }
}

impl Simulated for World {
    fn run_to_end(&mut self) -> Option<Finding> {
        // A broken invariant fails an assertion.
        self.live();
        None
    }

    fn elapsed_ms(&self) -> i64 {
        self.sim.clock.now().0 - START.0
    }

    fn events(&self) -> Counts {
        self.counts.clone()
    }
}
