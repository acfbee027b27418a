//! Random topics, defaults, rights and changes between runs. Whenever `--verify` exits with 0,
//! librdkafka must find both sides equal; and it must do so for each topic without a fault.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use harness::mirror::{COMPACTED, klog_in};
use harness::records::Record;
use harness::registry::{RegistryNode, request};
use harness::seed::is_long;
use harness::wait::until;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use super::side::Side;

const DAY_MS: i64 = 86_400_000;

struct Topic {
    /// Also the name of its group.
    name: String,
    partitions: i32,
    options: String,
    is_compacted: bool,
    has_old_records: bool,
    has_schemas: bool,
    is_trimmed: bool,
    /// Whether the mirror has a reason to fail.
    has_fault: bool,
}

struct Trial<'a> {
    random: StdRng,
    /// The start of all names.
    prefix: String,
    source: &'a Side,
    target: &'a Side,
    registries: [RegistryNode; 2],
    uses_folder: bool,
    /// Whether the mirror may read the configs of both sides.
    sees_configs: bool,
    has_foreign_schema: bool,
    /// Makes values and schemas unique.
    serial: u32,
}

fn now_ms() -> i64 {
    std::time::UNIX_EPOCH.elapsed().expect("a clock").as_millis() as i64
}

impl<'a> Trial<'a> {
    fn new(seed: u64, source: &'a Side, target: &'a Side) -> Trial<'a> {
        let mut random = StdRng::seed_from_u64(seed);
        let (uses_folder, has_foreign_schema) = (random.random_bool(0.4), random.random_bool(0.2));
        let sees = [(); 2].map(|()| random.random_bool(0.75));
        let (prefix, sees_configs) = (format!("mirror{seed}"), sees == [true; 2]);
        let registries = [(); 2].map(|()| RegistryNode::start());
        let mut trial = Trial {
            random,
            prefix,
            source,
            target,
            registries,
            uses_folder,
            sees_configs,
            has_foreign_schema,
            serial: 0,
        };
        trial.set_up(0, "read", sees[0]);
        trial.set_up(1, "read,write,create,alter", sees[1]);
        if has_foreign_schema {
            trial.register(1, "foreign");
        }
        trial
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())]
    }

    /// Gives a side its defaults, and the mirror its rights and its file.
    fn set_up(&mut self, at: usize, rights: &str, sees_configs: bool) {
        let (side, url) = ([self.source, self.target][at], self.registries[at].url());
        let properties = side.properties("eve").chain([("schema.registry.url", &*url)]);
        let text = String::from_iter(properties.map(|(key, value)| format!("{key}={value}\n")));
        fs::write(self.registries[0].folder.path().join(["from", "to"][at]), text).expect("room");
        let (retention, size) =
            (self.pick(&[-1, DAY_MS, 90 * DAY_MS]), self.pick(&[60_000, 3_000_000]));
        let compacts = self.random.random_bool(0.3) && at == 1 && self.sees_configs;
        let (prefix, policy) = (&self.prefix, if compacts { "compact" } else { "delete" });
        let defaults = format!("-c log.retention.ms={retention} -c message.max.bytes={size}");
        side.change(&format!("cluster configs {defaults} -c log.cleanup.policy={policy}"), "");
        let allow =
            |rule: String| side.change(&format!("acls create --allow User:eve --do {rule}"), "");
        let more = if sees_configs { ",describe-configs" } else { "" };
        allow(format!("read --on group:{prefix}-*"));
        allow(format!("write --on transactional-id:klog-mirror-{prefix}"));
        allow(format!("{rights}{more} --on topic:{prefix}-* --on topic:__klog_mirror-{prefix}"));
    }

    fn register(&mut self, at: usize, topic: &str) -> u8 {
        self.serial += 1;
        let field = json!({"name": format!("f{}", self.serial), "type": "long", "default": 0});
        let schema = json!({"type": "record", "name": "R", "fields": [field]}).to_string();
        let (line, body) =
            (format!("POST /subjects/{topic}-value/versions"), json!({"schema": schema}));
        let (_, answer) = request(&self.registries[at].address, &line, &body).expect("an answer");
        answer["id"].as_u64().expect("an id") as u8
    }

    fn new_topic(&mut self, number: usize) -> Topic {
        let (name, partitions) = (format!("{}-{number}", self.prefix), self.pick(&[1, 2, 3]));
        let (is_compacted, has_schemas) =
            (self.random.random_bool(0.35), self.random.random_bool(0.4));
        let more = self.pick(&[
            "",
            "",
            "-c retention.ms=-1",
            "-c retention.bytes=50000",
            "-c max.message.bytes=3000000",
            "-c delete.retention.ms=1",
        ]);
        let options = format!("{} {more}", if is_compacted { COMPACTED } else { "" });
        self.source.reshape("create", &name, &format!("-p {partitions} {options}"), partitions);
        let has_old_records = self.source.config(&name, "retention.ms") == "-1";
        let mut has_fault = has_schemas && self.has_foreign_schema
            || has_old_records && !self.sees_configs
            || is_compacted && more.contains("delete.retention")
            || self.uses_folder && more.contains("retention.bytes");
        if self.random.random_bool(0.2) {
            let count = self.pick(&[1, 4]);
            let own =
                self.pick(&["retention.ms=1d", "retention.bytes=2000", "max.message.bytes=4000"]);
            self.target.reshape("create", &name, &format!("-p {count} -c {own}"), count);
            has_fault = true;
        }
        Topic {
            name,
            partitions,
            options,
            is_compacted,
            has_old_records,
            has_schemas,
            has_fault,
            is_trimmed: false,
        }
    }

    fn write(&mut self, topic: &mut Topic) {
        let frame = match topic.has_schemas {
            true => format!("\0\0\0\0{}", char::from(self.register(0, &topic.name))),
            false => String::new(),
        };
        let age = if topic.has_old_records { self.pick(&[0, 30 * DAY_MS]) } else { 0 };
        let is_large = self.random.random_bool(0.3) && topic.options.contains("max.message");
        topic.has_fault |= is_large && !self.sees_configs;
        let has_keys = self.random.random_bool(0.6) || topic.is_compacted;
        let mut lines = String::new();
        for at in 0..self.random.random_range(1..40) {
            self.serial += 1;
            let size = if is_large && at == 0 { 1_200_000 } else { self.pick(&[0, 10, 1000]) };
            let value = format!("{frame}{} {}", self.serial, "x".repeat(size));
            let record = json!({
                "partition": self.random.random_range(0..topic.partitions),
                "key": has_keys.then(|| format!("key-{}", self.random.random_range(0..8))),
                "value": self.random.random_bool(0.85).then_some(value),
                "timestamp": now_ms() - age,
            });
            lines += &format!("{record}\n");
        }
        let (name, codec) = (&topic.name, self.pick(&["none", "gzip", "snappy", "lz4", "zstd"]));
        let mut line = format!(
            "produce {name} --input json -z {codec} -H n={} -X max.request.size=3000000",
            self.serial
        );
        if self.random.random_bool(0.4) {
            line += &format!(" --transactional-id {name}");
        }
        self.source.change(&line, &lines);
    }

    fn move_group(&mut self, side: &Side, name: &str) {
        let to = self.pick(&["earliest", "1", "3", "7", "20", "latest"]);
        side.change(&format!("groups reset {name} --topic {name} --to {to}"), "");
    }

    /// The daily life of a topic.
    fn grow(&mut self, topic: &mut Topic) {
        match self.random.random_range(0..8) {
            0 => self.source.write_aborted(&topic.name),
            1 => {
                topic.partitions += 1;
                let options = format!("--partitions {} --yes", topic.partitions);
                self.source.reshape("alter", &topic.name, &options, topic.partitions);
            }
            2..5 => self.write(topic),
            _ => {}
        }
        self.write(topic);
        if self.random.random_bool(0.7) {
            self.move_group(self.source, &topic.name);
        }
    }

    /// A change after which the sides may differ.
    fn disturb(&mut self, topic: &mut Topic) {
        let (source, target, name) = (self.source, self.target, &topic.name);
        // A broker refuses to trim a compacted topic, and to delete a missing group.
        let attempt =
            |side: &Side, line: String| println!("{line}: {}", side.attempt(&line, "").ok);
        let trim =
            format!("topics trim {name} --before {} --yes", self.pick(&["1 -p 0", "latest"]));
        topic.has_fault = true;
        match self.random.random_range(0..10) {
            0 => {
                topic.is_trimmed = true;
                attempt(source, trim);
            }
            1 => {
                source.reshape("delete", name, "--yes", 0);
                source.reshape(
                    "create",
                    name,
                    &format!("-p {} {}", topic.partitions, topic.options),
                    topic.partitions,
                );
            }
            2 => attempt(source, format!("groups delete {name} --yes")),
            _ if target.partitions(name) == 0 => {}
            3 | 4 => attempt(target, trim),
            5 => target.reshape("delete", name, "--yes", 0),
            6 => target.change(&format!("produce {name} -k key-1"), "foreign\n"),
            7 if source.committed(name, 1)[0].is_some() => self.move_group(target, name),
            8 => {
                for query in ["", "?permanent=true"] {
                    let line = format!("DELETE /subjects/{name}-value{query}");
                    request(&self.registries[1].address, &line, &Value::Null).expect("an answer");
                }
            }
            _ => {
                target.change(&format!("topics alter {name} -c retention.ms={DAY_MS} --yes"), "");
                until("the broker knows the change", || {
                    (target.config(name, "retention.ms") == DAY_MS.to_string()).then_some(())
                });
            }
        }
    }

    /// Whether the command succeeds on the whole way from the source to the target.
    fn mirror(&self, options: &str) -> bool {
        let to = format!("--to-config to --name {}", self.prefix);
        let hops = match self.uses_folder {
            true => {
                vec!["--from-config from --to ./backup".into(), format!("--from ./backup {to}")]
            }
            false => vec![format!("--from-config from {to}")],
        };
        let failed = hops.iter().filter(|sides| {
            let line = format!("mirror {sides} --groups --timeout 2m {options}");
            let ended = klog_in(self.registries[0].folder.path(), &line, "");
            print!("{line}\n{}{}", String::from_utf8_lossy(&ended.stdout), ended.stderr);
            assert!(!ended.stderr.contains("panicked"));
            // The trial itself hides configs, and may have no group.
            let is_expected = |line: &str| {
                line.contains("shows no group")
                    || !self.sees_configs && line.contains("another compaction and retention")
            };
            let mut failures = ended.stderr.lines().filter(|line| line.starts_with("klog: "));
            !ended.ok && !failures.all(is_expected)
        });
        failed.count() == 0
    }

    fn assert_equal(&self, topic: &Topic) {
        let (name, sides) = (&topic.name, [self.source, self.target]);
        let [originals, copies] = sides.map(|side| side.records(name));
        let [committed, moved] = sides.map(|side| side.committed(name, topic.partitions));
        assert!(copies.iter().all(|it| it.partition < topic.partitions), "{name} has more records");
        for (partition, (committed, moved)) in (0..).zip(committed.into_iter().zip(moved)) {
            let [wanted, mut found] =
                [&originals, &copies].map(|all| lasting(topic, all, partition));
            if topic.is_trimmed {
                found.drain(..found.len().saturating_sub(wanted.len()));
            }
            assert_eq!(found.len(), wanted.len(), "the records of {name}-{partition}");
            for (wanted, found) in wanted.iter().zip(&found) {
                let offset = wanted.offset;
                assert!(
                    Record { offset, ..(*found).clone() } == **wanted,
                    "offset {offset} of {name}-{partition}"
                );
            }
            let read = |all: &[&Record], next| all.partition_point(|it| it.offset < next);
            assert_eq!(
                moved.map(|next| read(&found, next)),
                committed.map(|next| read(&wanted, next)),
                "the group in {name}-{partition}"
            );
        }
        let values =
            originals.iter().filter(|_| topic.has_schemas).filter_map(|it| it.value.as_ref());
        for id in BTreeSet::from_iter(values.map(|value| value[4])) {
            let line = format!("GET /schemas/ids/{id}");
            let [wanted, found] = self
                .registries
                .each_ref()
                .map(|it| request(&it.address, &line, &Value::Null).expect("an answer"));
            assert_eq!(found, wanted, "schema {id} of {name}");
        }
        if self.sees_configs && !topic.is_compacted {
            assert_eq!(self.target.config(name, "cleanup.policy"), "delete", "{name}");
            let kept: i64 = self.target.config(name, "retention.ms").parse().expect("a number");
            assert!(
                kept < 0 || originals.iter().all(|it| it.timestamp > now_ms() - kept),
                "{name} will expire"
            );
        }
    }

    fn run(mut self) {
        let mut topics = Vec::from_iter((0..3).map(|number| self.new_topic(number)));
        let (mut equal, mut refused) = (0, 0);
        for round in 0..3 {
            for topic in &mut topics {
                if round == 0 || self.random.random_bool(0.6) {
                    self.grow(topic);
                }
                if round > 0 && self.random.random_bool(0.5) {
                    self.disturb(topic);
                }
            }
            let is_copied = self.mirror(&format!("{}-.*", self.prefix));
            assert!(is_copied || topics.iter().any(|it| it.has_fault), "the mirror has failed");
            for topic in &topics {
                if self.mirror(&format!("{} --verify", topic.name)) {
                    self.assert_equal(topic);
                    equal += 1;
                } else {
                    assert!(topic.has_fault, "{} has no fault, and differs", topic.name);
                    refused += 1;
                }
            }
        }
        println!("{}: {equal} comparisons were confirmed, {refused} have failed", self.prefix);
    }
}

/// The records of a partition that compaction leaves, whenever it runs.
fn lasting<'a>(topic: &Topic, all: &'a [Record], partition: i32) -> Vec<&'a Record> {
    let own = || all.iter().filter(|it| it.partition == partition);
    let last = BTreeMap::from_iter(own().map(|it| (&it.key, it.offset)));
    own()
        .filter(|it| !topic.is_compacted || last[&it.key] == it.offset && it.value.is_some())
        .collect()
}

/// `long` seeds in the campaign, or else a `few`.
fn seeds(long: u64, few: u64) -> impl Iterator<Item = u64> {
    let all = harness::seed::seeds(if is_long() { long } else { few });
    all.inspect(|seed| println!("KLOG_SEED={seed}"))
}

#[test]
fn verified_copy_equals_its_source() {
    for seed in seeds(30, 2) {
        Trial::new(seed, &Side::klog(), &Side::klog()).run();
    }
}

#[test]
#[ignore = "campaign kafka"]
fn verified_copy_equals_its_source_with_apache_kafka() {
    let kafka = Side::kafka();
    for seed in seeds(12, 1) {
        let own = Side::klog();
        let (source, target) = if seed % 2 == 0 { (&kafka, &own) } else { (&own, &kafka) };
        Trial::new(seed, source, target).run();
    }
}
