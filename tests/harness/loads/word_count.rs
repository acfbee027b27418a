//! A Kafka Streams program that counts words exactly once, with its input and a check of its output.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;
use rdkafka::consumer::BaseConsumer;
use rdkafka::producer::ThreadedProducer;
use tempfile::TempDir;

use crate::checkout;
use crate::clients::librdkafka::{self, MustDeliver, config};
use crate::peers::java;
use crate::process::run;
use crate::records::Record;
use crate::signal::{self, Signal};

const DEADLINE: Duration = Duration::from_secs(120);
pub const PARTITIONS: i32 = 4;
pub const TOPICS: [&str; 4] = ["lines", "labels", "counts", "labelled"];
const WORDS: usize = 12;

/// Settings for a cluster of three brokers, where a killed program is soon replaced.
pub const PROPERTIES: [(&str, &str); 7] = [
    ("default.replication.factor", "3"),
    ("min.insync.replicas", "2"),
    ("group.streams.initial.rebalance.delay.ms", "0"),
    ("group.streams.heartbeat.interval.ms", "500"),
    ("group.streams.min.heartbeat.interval.ms", "500"),
    ("group.streams.session.timeout.ms", "6000"),
    ("group.streams.min.session.timeout.ms", "6000"),
];

/// The program as a Streams group, while its input continues. It is killed every few lines.
pub struct WordCount {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl WordCount {
    pub fn start(address: &str, mut random: StdRng) -> WordCount {
        let ((stop, stopped), address) = (mpsc::channel(), address.to_owned());
        let (mut input, mut program) = (Input::of(&address), Program::of(&address, "streams"));
        program.start();
        input.write(&mut random);
        input.write_labels(&mut random);
        Output::of(&address).read_until(&input.model, &mut program);
        let thread = thread::spawn(move || {
            while stopped.recv_timeout(Duration::from_millis(200)) == Err(RecvTimeoutError::Timeout)
            {
                input.write(&mut random);
                program.assert_alive();
                if random.random_ratio(1, 150) {
                    program.kill();
                    program.restart(random.random());
                }
            }
            input.write_labels(&mut random);
            let mut output = Output::of(&address);
            output.read_until(&input.model, &mut program);
            output.assert_exact(&input.model);
            println!("Streams: {} words counted", output.counts());
        });
        WordCount { stop, thread }
    }

    /// Checks that every count of every word is there once, and in order.
    pub fn finish(self) {
        drop(self.stop);
        self.thread.join().expect("all words are counted exactly once");
    }
}

/// The expected output, computed without Kafka.
#[derive(Default)]
pub struct Model {
    counts: BTreeMap<String, usize>,
    labels: BTreeMap<String, String>,
}

/// Writes lines of words, and labels for words.
pub struct Input {
    producer: ThreadedProducer<MustDeliver>,
    pub model: Model,
    lines: usize,
}

impl Input {
    pub fn of(address: &str) -> Input {
        for topic in TOPICS {
            let line = format!("topics create {topic} -p {PARTITIONS} -b {address}");
            run(checkout::klog().args(line.split(' ')), b"", DEADLINE).output();
        }
        let producer = librdkafka::producer(address, "none");
        Input { producer, model: Model::default(), lines: 0 }
    }

    /// Writes a few lines, and sometimes a new label.
    pub fn write(&mut self, random: &mut StdRng) {
        for _ in 0..random.random_range(1..20) {
            let words: Vec<String> = (0..random.random_range(1..6)).map(|_| word(random)).collect();
            for word in &words {
                *self.model.counts.entry(word.clone()).or_default() += 1;
            }
            let partition = (self.lines % PARTITIONS as usize) as i32;
            self.lines += 1;
            self.send("lines", partition, None, words.join(" "));
        }
        if random.random_ratio(1, 4) {
            let word = word(random);
            self.label(word, random);
        }
        librdkafka::flush(&self.producer);
    }

    /// Writes a last label for each word, so that its last count is joined.
    pub fn write_labels(&mut self, random: &mut StdRng) {
        for word in self.model.counts.keys().cloned().collect::<Vec<_>>() {
            self.label(word, random);
        }
        librdkafka::flush(&self.producer);
    }

    fn label(&mut self, word: String, random: &mut StdRng) {
        let label = format!("l{}", random.random_range(0..1_000_000));
        // Uses Kafka's partitioner, because joined tables need the same partitions.
        let partition = partition_of(&word);
        self.send("labels", partition, Some(word.clone()), label.clone());
        self.model.labels.insert(word, label);
    }

    fn send(&self, topic: &str, partition: i32, key: Option<String>, value: String) {
        let record = Record {
            partition,
            key: key.map(String::into_bytes),
            value: Some(value.into_bytes()),
            ..Record::default()
        };
        librdkafka::send(&self.producer, topic, &record);
    }
}

fn word(random: &mut StdRng) -> String {
    format!("w{}", random.random_range(0..WORDS))
}

/// Kafka's default partitioner: murmur2 of the key, without its sign.
fn partition_of(key: &str) -> i32 {
    const M: u32 = 0x5bd1_e995;
    let (pieces, rest) = key.as_bytes().as_chunks::<4>();
    let mut hash = 0x9747_b28c ^ key.len() as u32;
    for piece in pieces {
        let k = u32::from_le_bytes(*piece).wrapping_mul(M);
        hash = hash.wrapping_mul(M) ^ (k ^ (k >> 24)).wrapping_mul(M);
    }
    if !rest.is_empty() {
        let tail = rest.iter().rev().fold(0, |tail, byte| (tail << 8) | u32::from(*byte));
        hash = (hash ^ tail).wrapping_mul(M);
    }
    hash = (hash ^ (hash >> 13)).wrapping_mul(M);
    ((hash ^ (hash >> 15)) as i32 & i32::MAX) % PARTITIONS
}

/// The committed output of the program.
pub struct Output {
    counts: BaseConsumer,
    labelled: BaseConsumer,
    /// The counts of each word, in the order of reading.
    counted: BTreeMap<String, Vec<usize>>,
    /// The last count and label of each word.
    joined: BTreeMap<String, (usize, String)>,
}

impl Output {
    pub fn of(address: &str) -> Output {
        let mut settings = config(address);
        settings.set("isolation.level", "read_committed").set("fetch.wait.max.ms", "20");
        let consumer = |topic| librdkafka::consumer(&settings, topic, PARTITIONS);
        Output {
            counts: consumer("counts"),
            labelled: consumer("labelled"),
            counted: BTreeMap::new(),
            joined: BTreeMap::new(),
        }
    }

    pub fn counts(&self) -> usize {
        self.counted.values().map(Vec::len).sum()
    }

    /// Reads the available output, up to this many counts. Fails if a word's count is missing or
    /// repeated.
    pub fn read(&mut self, until: usize) {
        while self.counts() < until
            && let Some((word, count)) = pair(&self.counts)
        {
            let found = self.counted.entry(word.clone()).or_default();
            let count: usize = count.parse().expect("a count");
            assert_eq!(count, found.len() + 1, "the next count of {word}");
            found.push(count);
        }
        while let Some((word, joined)) = pair(&self.labelled) {
            let (count, label) = joined.split_once(' ').expect("a count and a label");
            let count: usize = count.parse().expect("a count");
            let before = self.joined.insert(word.clone(), (count, label.to_owned()));
            let before = before.map_or(0, |(count, _)| count);
            assert!(count >= before, "{word} was joined at {before}, then at {count}");
        }
    }

    fn is_complete(&self, model: &Model) -> bool {
        self.counts() >= model.sum() && self.joined == model.joined()
    }

    pub fn read_until(&mut self, model: &Model, program: &mut Program) {
        let end = Instant::now() + DEADLINE;
        while !self.is_complete(model) {
            program.assert_alive();
            if Instant::now() > end {
                self.assert_exact(model);
            }
            self.read(usize::MAX);
        }
    }

    pub fn assert_exact(&self, model: &Model) {
        let found: BTreeMap<String, usize> =
            self.counted.iter().map(|(word, counts)| (word.clone(), counts.len())).collect();
        assert_eq!(found, model.counts);
        assert_eq!(self.joined, model.joined());
    }
}

impl Model {
    pub fn sum(&self) -> usize {
        self.counts.values().sum()
    }

    fn joined(&self) -> BTreeMap<String, (usize, String)> {
        let joined = |(word, label): (&String, &String)| {
            let count = *self.counts.get(word)?;
            Some((word.clone(), (count, label.clone())))
        };
        self.labels.iter().filter_map(joined).collect()
    }
}

/// The next record as text, if one is available.
fn pair(consumer: &BaseConsumer) -> Option<(String, String)> {
    let record = librdkafka::next(consumer, Duration::from_millis(10))?;
    let text = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.expect("there")).expect("text");
    Some((text(record.key), text(record.value)))
}

/// The program `WordCount` in `tests/peers/java`.
pub struct Program {
    protocol: &'static str,
    pub address: String,
    home: TempDir,
    child: Option<Child>,
}

impl Program {
    pub fn of(address: &str, protocol: &'static str) -> Program {
        let home = TempDir::new().expect("a temporary folder can be made");
        Program { protocol, address: address.to_owned(), home, child: None }
    }

    fn state(&self) -> PathBuf {
        self.home.path().join("state")
    }

    pub fn start(&mut self) {
        let path = self.home.path().join("log");
        let log = File::options().create(true).append(true).open(path).expect("can be opened");
        let mut command = java();
        command.arg("WordCount").arg(&self.address).arg(self.state()).arg(self.protocol);
        command.stdin(Stdio::null());
        command.stdout(log.try_clone().expect("can be cloned")).stderr(log);
        self.child = Some(command.spawn().expect("java runs; tests/peers/get installs it"));
    }

    pub fn restart(&mut self, keeps_state: bool) {
        if !keeps_state {
            remove(&self.state());
        }
        self.start();
    }

    fn running(&mut self) -> &mut Child {
        self.child.as_mut().expect("it was started")
    }

    pub fn assert_alive(&mut self) {
        let ended = self.running().try_wait().expect("a child can be waited for");
        assert!(ended.is_none(), "the program ended by itself: {ended:?}\n{}", self.log());
    }

    pub fn kill(&mut self) {
        self.running().kill().expect("it can be killed");
        self.running().wait().expect("a killed program ends");
    }

    /// Sends SIGTERM: the program commits and ends.
    pub fn stop(&mut self) {
        signal::send(self.running(), Signal::TERM);
        self.running().wait().expect("a stopped program ends");
    }

    fn log(&self) -> String {
        fs::read_to_string(self.home.path().join("log")).unwrap_or_default()
    }
}

fn remove(folder: &Path) {
    if folder.exists() {
        fs::remove_dir_all(folder).expect("its state can be removed");
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        if thread::panicking() {
            println!("--- the log of an instance\n{}", self.log());
        }
        if let Some(child) = &mut self.child {
            child.kill().ok();
            child.wait().ok();
        }
    }
}
