//! A broker's machine: its disk survives the processes that run on it.

use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;

use klog_base::{Millis, Offset, PartitionIndex, TopicId, TopicName, TopicPartition};
use klog_log::file_names::REPLICATION_CHECKPOINT;
use klog_log::{FileCache, LogDir, PartitionOffsets, read_offsets, write_offsets};
use klog_os::sim::SimOs;
use klog_wire::broker_heartbeat::BrokerHeartbeatRequest;

use super::context::Context;
use super::messages::{CONTROLLER, Event, ToController};
use super::process::Process;
use super::settings::Sabotage;

const FOLDER: &str = "/data/kafka";
pub const TOPIC_ID: TopicId = TopicId([7; 16]);

pub fn partition() -> TopicPartition {
    TopicPartition { topic: TopicName::new("events").unwrap(), partition: PartitionIndex::new(0) }
}

/// The disk has all data that it had at the end of this broker epoch.
#[derive(Clone, Copy, Debug)]
struct Intact {
    epoch: i64,
    /// After a clean stop, also a power cut changes nothing.
    on_disk: bool,
}

pub struct Machine {
    pub id: i32,
    pub os: SimOs,
    pub process: Option<Process>,
    intact: Option<Intact>,
    /// The files at an earlier time.
    pub backup: BTreeMap<String, Vec<u8>>,
}

impl Machine {
    pub fn new(id: i32, seed: u64) -> Machine {
        let os = SimOs::new(seed, Millis(1_700_000_000_000));
        Machine { id, os, process: None, intact: None, backup: BTreeMap::new() }
    }

    /// Starts a process, which registers at once. It opens its log when it has the metadata.
    pub fn start(&mut self, cx: &mut Context) {
        if self.process.is_some() {
            return;
        }
        let os = self.os.os();
        let files = Arc::new(FileCache::new(os.disk.clone(), 16));
        let dir = LogDir::open(&os, Path::new(FOLDER), files).expect("a directory");
        dir.partitions().expect("a folder");
        let known = read_offsets(&self.os.disk, &dir.folder().join(REPLICATION_CHECKPOINT));
        let known = known.expect("readable").or_default();
        let high_watermark = match cx.has(Sabotage::TrustTheWholeLog) {
            true => Offset::new(i64::MAX),
            false => known.get(&partition()).copied().unwrap_or_default(),
        };
        let run = cx.new_number();
        cx.trace(|| {
            format!("broker {} starts {run}, {:?}, {high_watermark}", self.id, self.intact)
        });
        self.process = Some(Process {
            id: self.id,
            run,
            os: os.clone(),
            dir,
            topic: cx.settings.topic.clone(),
            previous: self.intact.take().map(|intact| intact.epoch),
            epoch: None,
            metadata: Rc::default(),
            stored_high_watermark: high_watermark,
            replica: None,
            comparisons: Vec::new(),
            waits: Vec::new(),
            isr_request: None,
            fetch_sent_ms: None,
            stopping: false,
            observed: Default::default(),
        });
        cx.cluster.after(0, Event::Work { broker: self.id, run });
    }

    /// Kills the process. The machine keeps its page cache.
    pub fn kill(&mut self, cx: &mut Context) {
        let Some(process) = self.process.take() else { return };
        let epoch = process.epoch.or(process.previous);
        drop(process);
        self.os.disk.kill();
        let claims = cx.settings.claims_data_after_kill;
        self.intact = epoch.filter(|_| claims).map(|epoch| Intact { epoch, on_disk: false });
        cx.trace(|| format!("broker {} is killed", self.id));
        cx.count("kills");
    }

    /// Replaces the disk of a machine without a process by its backup, which may be empty. Nothing shows
    /// that a backup is older.
    pub fn restore(&mut self, cx: &mut Context) {
        self.os = SimOs::new(cx.rng.next_u64(), self.os.os().clock.now());
        let disk = self.os.os().disk;
        for (path, bytes) in &self.backup {
            let path = Path::new(path);
            disk.create_dir_all(path.parent().expect("a folder")).expect("a sound disk");
            disk.write(path, bytes).expect("a sound disk");
        }
        self.intact.take_if(|_| self.backup.is_empty());
        cx.trace(|| format!("broker {} is restored to {:?}", self.id, self.backup.keys()));
        cx.count(if self.backup.is_empty() { "new disks" } else { "restored disks" });
    }

    /// Cuts the power: unsynced data is lost in part.
    pub fn cut_power(&mut self, cx: &mut Context) {
        self.process = None;
        self.os.disk.crash(cx.rng.next_u64());
        self.intact = self.intact.filter(|intact| intact.on_disk);
        cx.trace(|| format!("broker {} loses power", self.id));
        cx.count("power cuts");
    }

    /// Ends the process after the controller has moved its leadership away.
    pub fn stop(&mut self, cx: &mut Context) {
        let Some(mut process) = self.process.take() else { return };
        let epoch = process.epoch;
        let closed = process.close();
        drop(process);
        self.os.disk.kill();
        self.intact = epoch.filter(|_| closed).map(|epoch| Intact { epoch, on_disk: true });
        cx.trace(|| format!("broker {} stops", self.id));
        cx.count("clean stops");
    }
}

impl Process {
    /// Registers until the controller answers, then sends heartbeats.
    pub fn report_to_controller(&self, cx: &mut Context) {
        let (id, run) = (self.id, self.run);
        let message = match self.epoch {
            None => ToController::Register { id, run, previous: self.previous },
            Some(epoch) => ToController::Heartbeat(BrokerHeartbeatRequest {
                broker_id: id,
                broker_epoch: epoch,
                current_metadata_offset: self.metadata.end - 1,
                want_shut_down: self.stopping,
                ..Default::default()
            }),
        };
        cx.cluster.send(id, CONTROLLER, Event::ToController(message));
    }

    /// Writes the checkpoints as a broker does every few seconds.
    pub fn checkpoint(&mut self) -> bool {
        let Some(replica) = &mut self.replica else { return true };
        let log = &mut replica.log;
        self.dir.begin_checkpoints();
        let of = |offset| PartitionOffsets::from([(partition(), offset)]);
        let (points, starts) = (of(log.recovery_point()), of(log.confirm_start()));
        let high_watermarks = of(log.high_watermark());
        let path = self.dir.folder().join(REPLICATION_CHECKPOINT);
        self.dir.write_checkpoints(&points, &starts).is_ok()
            && write_offsets(&*self.os.disk, &path, &high_watermarks).is_ok()
    }

    fn close(&mut self) -> bool {
        let Some(replica) = &mut self.replica else { return false };
        replica.log.close().is_ok()
            && self.checkpoint()
            && self.dir.write_clean_shutdown(self.epoch.unwrap_or(-1)).is_ok()
    }
}
