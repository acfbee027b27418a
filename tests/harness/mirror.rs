//! The sides of `klog mirror`: records that are hard to copy, and checks of their copies.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use klog::client::{
    Client, Compression, ProducerConfig, ProducerRecord, TopicName, TransactionalProducer,
};
use serde_json::{Value, json};

use crate::checkout;
use crate::process::{Finished, run};
use crate::wait::{PATIENCE, until};

/// Lets a broker start its internal topics at once, and compact soon.
pub const QUICK: [(&str, &str); 4] = [
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("log.cleaner.backoff.ms", "50"),
];
/// Options of `klog topics create` for a topic that is compacted after each [`Cluster::write`].
pub const COMPACTED: &str =
    "-c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0.0001";

/// `klog LINE`, where no word has a space.
pub fn command(line: &str) -> Command {
    let mut command = checkout::klog();
    command.args(line.split_whitespace());
    command
}

pub fn klog(line: &str) -> Finished {
    run(&mut command(line), b"", PATIENCE)
}

/// `klog LINE` in a folder that is also the user's config folder.
pub fn klog_in(home: &Path, line: &str, input: &str) -> Finished {
    run(command(line).current_dir(home).env("XDG_CONFIG_HOME", home), input.as_bytes(), PATIENCE)
}

/// Asserts that a command has failed with these words.
#[track_caller]
pub fn assert_fails(finished: Finished, words: &[&str]) {
    let said = finished.stderr;
    assert!(!finished.ok && words.iter().all(|it| said.contains(it)), "not {words:?}:\n{said}");
}

pub fn json_lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("a line of JSON")).collect()
}

/// The records of each partition: the offset, and all other fields.
pub type Contents = BTreeMap<i64, Vec<(i64, Value)>>;

/// The servers of a cluster without a login.
pub struct Cluster(pub String);

impl std::fmt::Display for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl Cluster {
    /// Runs a command that must succeed.
    pub fn run(&self, line: &str, input: &str) -> String {
        run(&mut command(&format!("{line} -b {self}")), input.as_bytes(), PATIENCE).text()
    }

    /// Writes `records` records per partition in each of ten transactions: for each codec one that
    /// commits and one that aborts. Each second key repeats. `round` makes the values unique.
    pub fn write(&self, topic: &str, partitions: i32, round: usize, records: usize) {
        use Compression::{Gzip, Lz4, Snappy, Zstd};
        let topic = TopicName::new(topic).expect("a name");
        let codecs = [Compression::None, Gzip(None), Snappy, Lz4(None), Zstd(None)];
        let record = |partition: i32, id: String, n: usize| {
            let key = if n.is_multiple_of(2) { id.clone() } else { format!("repeated-{n}") };
            let noise = (0..n % 40).map(|at| crc32c::crc32c(format!("{at}{id}").as_bytes()));
            let value = format!("{id} {:x?}", noise.collect::<Vec<_>>());
            ProducerRecord {
                partition: Some(partition),
                headers: vec![("id".into(), Some(id.into())), ("empty".into(), None)],
                ..ProducerRecord::new(topic.clone(), value).with_key(key)
            }
        };
        klog::client::runtime().expect("a runtime").block_on(async {
            let client = Client::connect_to(&self.0).await.expect("the cluster answers");
            for (at, compression) in codecs.into_iter().enumerate() {
                let transactional_id = Some(format!("writer-{topic}"));
                let config = ProducerConfig { compression, transactional_id, ..Default::default() };
                let producer = TransactionalProducer::init(&client, config).await.expect("an id");
                for commits in [true, false] {
                    producer.begin().expect("no transaction is open");
                    let mut deliveries = Vec::new();
                    for (n, partition) in
                        (0..records).flat_map(|n| (0..partitions).map(move |p| (n, p)))
                    {
                        let id = format!("{round:03}-{at}-{n:05}-{commits}");
                        deliveries
                            .push(producer.send(record(partition, id, n)).await.expect("room"));
                    }
                    // An abort drops the records that are not sent yet.
                    for delivery in deliveries {
                        delivery.await.expect("the record is written");
                    }
                    let ended =
                        if commits { producer.commit().await } else { producer.abort().await };
                    ended.expect("the transaction ends");
                }
                producer.close().await.expect("no transaction is open");
            }
        });
        // Apache Kafka answers before it has written the markers.
        until("all transactions have ended", || {
            let listed = self.run("transactions list --format json", "");
            let own = format!("\"writer-{topic}\"");
            let state = listed.lines().find(|line| line.contains(&own));
            state.is_some_and(|state| state.to_lowercase().contains("complete")).then_some(())
        });
    }

    /// The records of a topic, with `read_committed` or `read_uncommitted`.
    pub fn contents(&self, topic: &str, isolation: &str) -> Contents {
        let line = format!("consume {topic} -e --format json -X isolation.level={isolation}");
        let mut contents = Contents::new();
        for mut record in json_lines(&self.run(&line, "")) {
            let fields = record.as_object_mut().expect("an object");
            fields.remove("timestamp_type");
            let mut take = |name| fields.remove(name).and_then(|it| it.as_i64()).expect("a number");
            let (partition, offset) = (take("partition"), take("offset"));
            contents.entry(partition).or_default().push((offset, record));
        }
        contents
    }

    /// Commits an offset for each partition from 0 on.
    pub fn commit(&self, group: &str, topic: &str, offsets: &[i64]) {
        let line =
            |(at, offset)| json!({"topic": topic, "partition": at, "offset": offset}).to_string();
        let lines: Vec<String> = offsets.iter().enumerate().map(line).collect();
        self.run(&format!("groups import {group}"), &lines.join("\n"));
    }

    /// The offsets of a group in a topic, by partition.
    pub fn committed(&self, group: &str, topic: &str) -> BTreeMap<i64, i64> {
        let lines = json_lines(&self.run(&format!("groups export {group}"), ""));
        let number = |line: &Value, name| line[name].as_i64().expect("a number");
        let own = lines.iter().filter(|line| line["topic"] == topic);
        own.map(|line| (number(line, "partition"), number(line, "offset"))).collect()
    }

    /// Asserts that `copy` has the committed records of this cluster once and in order, also for
    /// `read_uncommitted`, and that the groups continue at the same records.
    pub fn assert_copied_to(&self, copy: &Cluster, topic: &str, groups: &[&str]) {
        let wanted = self.contents(topic, "read_committed");
        let found = copy.contents(topic, "read_uncommitted");
        assert!(!wanted.is_empty() && wanted.keys().eq(found.keys()), "the partitions of {topic}");
        for (partition, wanted) in &wanted {
            for ((offset, wanted), (_, found)) in wanted.iter().zip(&found[partition]) {
                assert_eq!(found, wanted, "offset {offset} of {topic}-{partition}");
            }
            assert_eq!(found[partition].len(), wanted.len(), "the records of {topic}-{partition}");
        }
        for group in groups {
            let read = |cluster: &Cluster, contents: &Contents| -> Vec<usize> {
                let before =
                    |(at, offset): (i64, i64)| contents[&at].partition_point(|it| it.0 < offset);
                cluster.committed(group, topic).into_iter().map(before).collect()
            };
            let wanted = read(self, &wanted);
            assert!(!wanted.is_empty(), "group {group} has no offsets in {topic}");
            assert_eq!(read(copy, &found), wanted, "records that {group} has read of {topic}");
        }
    }
}

/// A cluster with TLS, logins and ACLs. The folder has the profiles `admin` and `eve`, a user
/// without rights.
pub struct Guarded {
    pub home: PathBuf,
}

impl Guarded {
    /// Makes the profile `eve` from the profile `admin` of `klog init`.
    pub fn new(home: &Path, mechanism: &str) -> Guarded {
        let profiles = home.join("klog/profiles");
        let admin = fs::read_to_string(profiles.join("admin.properties")).expect("a profile");
        let shared = admin.lines().filter(|line| !line.starts_with("sasl."));
        let shared = shared.collect::<Vec<_>>().join("\n");
        let login = format!("sasl.mechanism={mechanism}\nsasl.username=eve\nsasl.password=eve");
        fs::write(profiles.join("eve.properties"), format!("{shared}\n{login}\n")).expect("room");
        Guarded { home: home.to_owned() }
    }

    fn admin(&self, line: &str, input: &str) -> String {
        klog_in(&self.home, &format!("{line} --profile admin"), input).text()
    }

    /// Runs a command until it succeeds: brokers learn of an ACL after their controller.
    fn until_allowed(&self, line: &str) -> Finished {
        until(line, || {
            let finished = klog_in(&self.home, line, "");
            assert!(finished.ok || finished.stderr.contains("hint: "), "{}", finished.stderr);
            finished.ok.then_some(finished)
        })
    }

    /// Backs up and restores a topic with only the rights that the manual names.
    pub fn assert_mirror_needs_few_rights(&self) {
        let allow =
            |rights: &str| self.admin(&format!("acls create --allow User:eve {rights}"), "");
        self.admin("topics create open secret -c retention.ms=-1", "");
        self.admin("produce open", "a\nb\nc\n");
        self.admin("groups import readers", r#"{"topic":"open","partition":0,"offset":2}"#);
        allow("--do describe --on group:readers");
        allow("--do read --on topic:open");
        let back_up = "mirror --from eve --to ./backup open --groups";
        self.until_allowed(&format!("{back_up} --accept-loss"));
        let hidden = ["no permission to read the configs of topic open"];
        assert_fails(klog_in(&self.home, back_up, ""), &hidden);
        allow("--do describe-configs --on topic:open");
        self.until_allowed(back_up);
        let all = klog_in(&self.home, "mirror --from eve --to ./backup --format json", "");
        let rows = String::from_utf8_lossy(&all.stdout).into_owned();
        assert_eq!(json_lines(&rows).len(), 1, "eve may not see the other topic: {rows}");
        assert_fails(all, &["may have further topics"]);

        self.admin("topics delete open --yes", "");
        until("the topic is gone", || {
            (!self.admin("topics list", "").contains("open")).then_some(())
        });
        let restore = "mirror --from ./backup --to eve --name back --groups";
        let needed = ["topic:__klog_mirror-back", "transactional-id:klog-mirror-back"];
        assert_fails(klog_in(&self.home, restore, ""), &needed);
        allow("--do create,read,write --on topic:__klog_mirror-back --on topic:open");
        allow("--do write --on transactional-id:klog-mirror-back");
        self.until_allowed(restore.trim_end_matches("--groups"));
        assert_fails(klog_in(&self.home, restore, ""), &["group readers: no permission"]);
        allow("--do read --on group:readers");
        self.until_allowed(restore);
        assert_eq!(self.admin("consume open -e", ""), "a\nb\nc\n");
        assert!(self.admin("groups export readers", "").contains(r#""offset":2"#));
        klog_in(&self.home, &format!("{restore} --verify"), "").output();
        klog_in(&self.home, "profiles check admin eve --timeout 1m", "").output();
    }
}
