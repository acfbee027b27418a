//! Members of `klog consume -g` and the broker are killed with SIGKILL while the members write to
//! files. Every record is written at least once and in order, no commit is ahead of what was
//! written, and no commit goes backwards.
//!
//! Prints the seed; `KLOG_SEED` sets it. `KLOG_LONG=1` kills 50 times instead of 4.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;

use harness::broker::Broker;
use harness::checkout;
use harness::loads::load::{IDEMPOTENT, LibrdkafkaLoad, Target};
use harness::raw::Raw;
use harness::seed::{self, rounds};
use harness::signal::{self, Signal};

const DEADLINE: Duration = harness::wait::PATIENCE;
const PARTITIONS: i32 = 6;

#[test]
fn killed_cooperative_group_loses_no_record() {
    campaign(["cooperative-sticky", "cooperative-sticky"]);
}

#[test]
fn killed_eager_group_loses_no_record() {
    campaign(["range", "sticky"]);
}

fn campaign(assignors: [&'static str; 2]) {
    let mut random = seed::chance();
    let mut broker = Broker::with(&[
        ("group.initial.rebalance.delay.ms", "0"),
        ("group.min.session.timeout.ms", "100"),
    ]);
    let target = Target {
        topic: "t".into(),
        partitions: PARTITIONS,
        configs: vec![("segment.bytes", "1048576".into())],
        codec: "none",
    };
    target.create(broker.address());
    let load = LibrdkafkaLoad::start(broker.address(), &target, IDEMPOTENT.0);
    let assignor = assignors[random.random_range(0..2)];
    let commit = ["auto", "sync", "async"][random.random_range(0..3)];
    println!("--assignor {assignor} --commit {commit}");
    let mut group = Group::new(broker.address(), assignor, commit);
    (0..3).for_each(|_| group.start_member());
    group.wait_for_progress();
    let disruptions = rounds(50, 4);
    for number in 1..=disruptions {
        group.disrupt(&mut broker, &mut random);
        group.wait_for_progress();
        println!(
            "disruption {number}: {:?} written, {:?} committed",
            group.written_until(),
            group.committed
        );
    }
    let (acked, failed) = load.finish();
    assert_eq!(failed, 0);
    let mut ends = vec![0; PARTITIONS as usize];
    for place in &acked {
        let end = &mut ends[place.partition as usize];
        *end = place.offset.max(*end - 1) + 1;
    }
    group.wait_until("all records are written and committed", |group| group.committed == ends);
    assert_eq!(group.written_until(), ends, "exactly the written records are committed");
    group.end();
    let (written, repeated) = group.counts();
    println!(
        "{assignor}: {disruptions} disruptions, {written} records written, {repeated} of them again"
    );
}

/// Several `klog consume -g g` processes, each writing to its own file.
struct Group {
    address: String,
    assignor: &'static str,
    commit: &'static str,
    dir: tempfile::TempDir,
    members: Vec<(Child, PathBuf)>,
    started: usize,
    files: Vec<Tail>,
    written: Vec<Written>,
    /// The last committed offset seen of each partition.
    committed: Vec<i64>,
}

/// The records of one partition that all members together have written.
#[derive(Default)]
struct Written {
    /// Every record below this offset was written.
    written_until: i64,
    /// Offsets after that which were written too.
    ahead: BTreeSet<i64>,
    /// Offsets at which members started or resumed. All earlier records were written by then,
    /// perhaps to a file that is read later.
    starts: Vec<i64>,
    lines: usize,
}

impl Group {
    fn new(address: &str, assignor: &'static str, commit: &'static str) -> Group {
        Group {
            address: address.to_owned(),
            assignor,
            commit,
            dir: tempfile::tempdir().expect("a temporary directory"),
            members: Vec::new(),
            started: 0,
            files: Vec::new(),
            written: (0..PARTITIONS).map(|_| Written::default()).collect(),
            committed: vec![0; PARTITIONS as usize],
        }
    }

    fn start_member(&mut self) {
        let path = self.dir.path().join(format!("{}.out", self.started));
        self.started += 1;
        let settings = [
            "session.timeout.ms=1000",
            "heartbeat.interval.ms=100",
            "auto.commit.interval.ms=100",
            "reconnect.backoff.max.ms=100",
        ];
        let mut command = checkout::klog();
        command.args(["consume", "t", "-g", "g", "--template", r"%p %o\n", "-v"]);
        command.args(["-b", &self.address, "--assignor", self.assignor, "--commit", self.commit]);
        settings.iter().for_each(|setting| {
            command.args(["-X", setting]);
        });
        let out = File::create(&path).expect("a file for the output");
        let log = File::create(path.with_extension("log")).expect("a file for the log");
        command.stdin(Stdio::null()).stdout(out).stderr(log);
        self.members.push((command.spawn().expect("klog starts"), path.clone()));
        self.files.push(Tail::of(path));
    }

    fn disrupt(&mut self, broker: &mut Broker, random: &mut StdRng) {
        for (child, path) in &mut self.members {
            let ended = child.try_wait().expect("a child can be waited for");
            assert!(ended.is_none(), "a member ended by itself:\n{}", log_of(path));
        }
        let victim = random.random_range(0..self.members.len());
        match random.random_range(0..4) {
            0 => {
                broker.kill();
                broker.restart();
            }
            1 => {
                let (member, path) = self.members.swap_remove(victim);
                stop(member, &path);
                self.start_member();
            }
            2 if self.members.len() < 5 => self.start_member(),
            _ => {
                let (mut member, _) = self.members.swap_remove(victim);
                member.kill().expect("a member can be killed");
                member.wait().expect("the killed member exits");
                self.start_member();
            }
        }
    }

    /// Reads the committed offsets first and the files second. Commits must not be ahead of the
    /// files, and must not go backwards.
    fn check_progress(&mut self) {
        let mut raw = Raw::connect(&self.address);
        let committed: Vec<Option<i64>> =
            (0..PARTITIONS).map(|partition| Some(raw.committed("g", partition).ok()?.0)).collect();
        let starts: Vec<Vec<i64>> =
            self.written.iter_mut().map(|written| std::mem::take(&mut written.starts)).collect();
        for file in &mut self.files {
            file.read(&mut self.written);
        }
        for (partition, (starts, written)) in starts.iter().zip(&self.written).enumerate() {
            let skipped = starts.iter().find(|offset| **offset > written.written_until);
            assert_eq!(skipped, None, "partition {partition}: records before that were skipped");
        }
        for (partition, now) in committed.into_iter().enumerate() {
            let Some(now) = now.filter(|offset| *offset >= 0) else { continue };
            let (before, written_until) =
                (self.committed[partition], self.written[partition].written_until);
            assert!(now >= before, "partition {partition}: {before} was committed, then {now}");
            assert!(
                now <= written_until,
                "partition {partition}: {now} committed, {written_until} written"
            );
            self.committed[partition] = now;
        }
    }

    fn written_until(&self) -> Vec<i64> {
        self.written.iter().map(|written| written.written_until).collect()
    }

    fn wait_until(&mut self, what: &str, done: impl Fn(&Group) -> bool) {
        let end = Instant::now() + DEADLINE;
        self.check_progress();
        while !done(self) {
            if Instant::now() > end {
                let logs: String = self.members.iter().map(|(_, path)| log_of(path)).collect();
                panic!(
                    "not yet: {what}; {:?} written, {:?} committed\n{logs}",
                    self.written_until(),
                    self.committed
                );
            }
            thread::sleep(Duration::from_millis(20));
            self.check_progress();
        }
    }

    /// Waits until every partition has new records written and committed.
    fn wait_for_progress(&mut self) {
        let before = self.written_until();
        let more = |now: &[i64]| now.iter().zip(&before).all(|(now, before)| now > before);
        self.wait_until("every partition makes progress", |group| {
            more(&group.written_until()) && more(&group.committed)
        });
    }

    fn end(&mut self) {
        for (member, path) in self.members.drain(..) {
            stop(member, &path);
            let log = log_of(&path);
            assert!(!log.contains("position reset"), "a member lost its position:\n{log}");
        }
        self.check_progress();
    }

    fn counts(&self) -> (usize, usize) {
        let lines: usize = self.written.iter().map(|written| written.lines).sum();
        let distinct: i64 = self.written.iter().map(|written| written.written_until).sum();
        (lines, lines - distinct as usize)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        for (member, _) in &mut self.members {
            member.kill().ok();
            member.wait().ok();
        }
    }
}

fn log_of(path: &Path) -> String {
    fs::read_to_string(path.with_extension("log")).unwrap_or_default()
}

/// Sends SIGTERM: a member commits, leaves the group and exits with 143. A member that has printed
/// nothing may not have installed its signal handler yet, and dies from the signal.
fn stop(mut member: Child, path: &Path) {
    signal::send(&member, Signal::TERM);
    let status = member.wait().expect("the member exits");
    let log = log_of(path);
    let too_early = log.is_empty() && status.signal() == Some(15);
    assert!(too_early || status.code() == Some(143), "{status}\n{log}");
}

/// A growing file.
struct Tail {
    path: PathBuf,
    read: u64,
    /// The last offset of each partition in this file.
    last: Vec<i64>,
}

impl Tail {
    fn of(path: PathBuf) -> Tail {
        Tail { path, read: 0, last: vec![-1; PARTITIONS as usize] }
    }

    /// Reads the complete lines that were added.
    fn read(&mut self, written: &mut [Written]) {
        let mut file = File::open(&self.path).expect("the output file");
        file.seek(SeekFrom::Start(self.read)).expect("a seekable file");
        let mut text = String::new();
        file.read_to_string(&mut text).expect("UTF-8 output");
        let whole = text.rfind('\n').map_or(0, |end| end + 1);
        self.read += whole as u64;
        for line in text[..whole].lines() {
            let numbers = line.split_once(' ').expect("a partition and an offset");
            let partition: usize = numbers.0.parse().expect("a partition");
            let offset: i64 = numbers.1.parse().expect("an offset");
            let (last, written) = (&mut self.last[partition], &mut written[partition]);
            if offset != *last + 1 {
                written.starts.push(offset);
            }
            *last = offset;
            written.lines += 1;
            written.ahead.insert(offset);
            while written.ahead.remove(&written.written_until) {
                written.written_until += 1;
            }
            written.ahead = written.ahead.split_off(&written.written_until);
        }
    }
}
