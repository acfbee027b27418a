//! A Kafka Streams program with exactly-once processing, which is killed (-9) again and again while
//! its input continues. Every count of every word appears exactly once and in order, whether the
//! program finds its local state or restores it from the changelogs.
//!
//! The same program also runs as two instances of a Streams group (KIP-1071).
//!
//! The test prints its seed; `KLOG_SEED` sets it. `KLOG_LONG=1` kills 20 times instead of 2.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use rand::RngExt;
use rand::rngs::StdRng;
use rdkafka::consumer::BaseConsumer;
use rdkafka::producer::ThreadedProducer;
use tempfile::TempDir;

use crate::groups::classic::tool;
use crate::groups::streams::{QUICK, klog_groups};
use harness::broker::Broker;
use harness::clients::librdkafka::{self, Admin, MustDeliver, config};
use harness::clients::transactions::{SETTINGS, until_stable};
use harness::peers::java;
use harness::records::Record;
use harness::seed::{self, rounds};
use harness::signal::{self, Signal};
use harness::wait::until;

const DEADLINE: Duration = Duration::from_secs(120);
const PARTITIONS: i32 = 4;
const WORDS: usize = 12;
/// The least number of uncounted words at a kill.
const AHEAD: usize = 800;

#[test]
fn killed_streams_program_counts_exactly_once() {
    let mut random = seed::chance();
    let broker = Broker::with(&SETTINGS);
    let mut input = Input::of(&broker);
    let mut program = Program::of(broker.address(), "classic");
    let mut output = Output::of(broker.address());
    program.start();
    let first: usize = random.random_range(0..2);
    for kill in 0..rounds(20, 2) {
        // A random moment with more input waiting: the program starts, restores, counts or commits.
        let until = output.counts() + random.random_range(1..600);
        while output.counts() < until {
            while input.model.sum() < output.counts() + AHEAD {
                input.write(&mut random);
            }
            output.read(until);
            program.assert_alive();
        }
        program.kill();
        let keeps_state = (kill + first).is_multiple_of(2);
        println!("kill {kill} after {} counts; its state is kept: {keeps_state}", output.counts());
        program.restart(keeps_state);
    }
    input.write_labels(&mut random);
    output.read_until(&input.model, &mut program);
    program.stop();
    until_stable(&broker, "counts", PARTITIONS);
    until_stable(&broker, "labelled", PARTITIONS);
    output.read(usize::MAX);
    output.assert_exact(&input.model);
    broker.assert_no_warnings();
}

/// Two instances share the tasks and copy each other's state. The counts continue after a restart
/// of the broker, and after one instance has left.
#[test]
fn streams_group_counts_exactly_once() {
    let mut random = seed::chance();
    let standbys = [("group.streams.num.standby.replicas", "1")];
    let mut broker = Broker::with(&[&SETTINGS[..], &QUICK, &standbys].concat());
    let mut input = Input::of(&broker);
    let [mut stays, mut leaves] = ["streams"; 2].map(|it| Program::of(broker.address(), it));
    let until_group_has = |broker: &Broker, members: usize| {
        until("the group is stable", || {
            let group = klog_groups(broker, "list").pop()?;
            (group["state"] == "Stable" && group["members"] == members).then_some(())
        });
    };
    let mut count_more = |program: &mut Program| {
        input.write(&mut random);
        input.write_labels(&mut random);
        // New consumers: the restart of the broker fails the old ones.
        let mut output = Output::of(&program.address);
        output.read_until(&input.model, program);
        output.assert_exact(&input.model);
    };
    stays.start();
    leaves.start();
    until_group_has(&broker, 4);
    count_more(&mut stays);
    let command = "org.apache.kafka.tools.streams.StreamsGroupCommand";
    let members = tool(&broker, command, "--describe --members --group wordcount").ok();
    assert!(members.matches("ACTIVE").count() == 4 && members.contains("STANDBY"), "{members}");
    let offsets = tool(&broker, command, "--describe --group wordcount").ok();
    assert!(offsets.contains("wordcount-words-repartition"), "{offsets}");

    broker.stop();
    broker.restart();
    count_more(&mut stays);
    leaves.assert_alive();
    leaves.stop();
    until_group_has(&broker, 2);
    count_more(&mut stays);
    stays.stop();
    assert!(tool(&broker, command, "--list --state Empty").ok().contains("wordcount"));
    tool(&broker, command, "--delete --group wordcount").ok();
    assert!(klog_groups(&broker, "list").is_empty());
}

/// The expected output, computed without Kafka.
#[derive(Default)]
struct Model {
    counts: BTreeMap<String, usize>,
    labels: BTreeMap<String, String>,
}

/// Writes lines of words, and labels for words.
struct Input {
    producer: ThreadedProducer<MustDeliver>,
    model: Model,
    lines: usize,
}

impl Input {
    fn of(broker: &Broker) -> Input {
        let admin = Admin::new(broker.address());
        for topic in ["lines", "labels", "counts", "labelled"] {
            admin.create(topic, PARTITIONS, &[]);
        }
        let producer = librdkafka::producer(broker.address(), "none");
        Input { producer, model: Model::default(), lines: 0 }
    }

    /// Writes a few lines, and sometimes a new label.
    fn write(&mut self, random: &mut StdRng) {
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
    fn write_labels(&mut self, random: &mut StdRng) {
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
struct Output {
    counts: BaseConsumer,
    labelled: BaseConsumer,
    /// The counts of each word, in the order of reading.
    counted: BTreeMap<String, Vec<usize>>,
    /// The last count and label of each word.
    joined: BTreeMap<String, (usize, String)>,
}

impl Output {
    fn of(address: &str) -> Output {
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

    fn counts(&self) -> usize {
        self.counted.values().map(Vec::len).sum()
    }

    /// Reads the available output, up to this many counts. Fails if a word's count is missing or
    /// repeated.
    fn read(&mut self, until: usize) {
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

    fn read_until(&mut self, model: &Model, program: &mut Program) {
        let end = Instant::now() + DEADLINE;
        while !self.is_complete(model) {
            program.assert_alive();
            if Instant::now() > end {
                println!("{}", program.log());
                self.assert_exact(model);
            }
            self.read(usize::MAX);
        }
    }

    fn assert_exact(&self, model: &Model) {
        let found: BTreeMap<String, usize> =
            self.counted.iter().map(|(word, counts)| (word.clone(), counts.len())).collect();
        assert_eq!(found, model.counts);
        assert_eq!(self.joined, model.joined());
    }
}

impl Model {
    fn sum(&self) -> usize {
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
struct Program {
    protocol: &'static str,
    address: String,
    home: TempDir,
    child: Option<Child>,
}

impl Program {
    fn of(address: &str, protocol: &'static str) -> Program {
        let home = TempDir::new().expect("a temporary folder can be made");
        Program { protocol, address: address.to_owned(), home, child: None }
    }

    fn state(&self) -> PathBuf {
        self.home.path().join("state")
    }

    fn start(&mut self) {
        let path = self.home.path().join("log");
        let log = File::options().create(true).append(true).open(path).expect("can be opened");
        let mut command = java();
        command.arg("WordCount").arg(&self.address).arg(self.state()).arg(self.protocol);
        command.stdin(Stdio::null());
        command.stdout(log.try_clone().expect("can be cloned")).stderr(log);
        self.child = Some(command.spawn().expect("java runs; tests/peers/get installs it"));
    }

    fn restart(&mut self, keeps_state: bool) {
        if !keeps_state {
            remove(&self.state());
        }
        self.start();
    }

    fn running(&mut self) -> &mut Child {
        self.child.as_mut().expect("it was started")
    }

    fn assert_alive(&mut self) {
        let ended = self.running().try_wait().expect("a child can be waited for");
        assert!(ended.is_none(), "the program ended by itself: {ended:?}\n{}", self.log());
    }

    fn kill(&mut self) {
        self.running().kill().expect("it can be killed");
        self.running().wait().expect("a killed program ends");
    }

    /// Sends SIGTERM: the program commits and ends.
    fn stop(&mut self) {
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
        if let Some(child) = &mut self.child {
            child.kill().ok();
            child.wait().ok();
        }
    }
}
