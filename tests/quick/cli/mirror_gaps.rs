//! `klog mirror` exits with 0 only if the copy lacks no record, offset or config.

use std::fs;

use harness::broker::Broker;
use harness::local_cluster::LocalCluster;
use harness::mirror::{Cluster, QUICK, assert_fails, command, klog_in};
use harness::process::{Finished, Running};
use harness::wait::{PATIENCE, until};
use klog::client::{Client, ProducerConfig, ProducerRecord, TopicName, TransactionalProducer};
use tempfile::TempDir;

use super::mirror::cluster;

struct Sides {
    source: Cluster,
    target: Cluster,
    home: TempDir,
    _brokers: [Broker; 2],
}

impl Sides {
    fn start() -> Sides {
        let ((source, a), (target, b)) = (cluster(), cluster());
        Sides { source, target, home: TempDir::new().expect("a folder"), _brokers: [a, b] }
    }

    /// `line` begins with the two sides: `source`, `target` or a folder.
    fn mirror(&self, line: &str) -> Finished {
        let line = line
            .replacen(' ', " --to ", 1)
            .replace("source", &self.source.0)
            .replace("target", &self.target.0);
        klog_in(self.home.path(), &format!("mirror --from {line}"), "")
    }

    #[track_caller]
    fn assert_notes(&self, line: &str, note: &str) {
        let ended = self.mirror(line);
        assert!(ended.ok && ended.stderr.contains(note), "{line}: {}", ended.stderr);
    }

    #[track_caller]
    fn assert_differs(&self, line: &str, detail: &str) {
        let ended = self.mirror(&format!("{line} --verify --format json"));
        let rows = String::from_utf8_lossy(&ended.stdout);
        assert!(!ended.ok && rows.contains(detail), "{line}: {rows}{}", ended.stderr);
    }
}

#[test]
fn restore_and_its_dry_run_respect_retention() {
    let it = Sides::start();
    it.source.run("topics create large -c retention.bytes=1000", "");
    it.source.run("topics create old -c retention.ms=-1", "");
    it.source.run("produce large", &"record\n".repeat(200));
    it.source.run("produce old --timestamp @1000000000000", "a\n");
    it.mirror("source ./backup").output();
    it.source.run("topics alter old -c retention.ms=1d --yes", "");
    it.mirror("source ./backup").output();
    for options in ["--dry-run", "", ""] {
        assert_fails(
            it.mirror(&format!("./backup target {options}")),
            &["large -c retention.bytes=-1", "old -c retention.ms=-1"],
        );
    }
    assert_eq!(it.target.run("consume large -e", ""), "");
    it.target.run("topics alter large|old -c retention.bytes=-1 -c retention.ms=-1 --yes", "");
    it.mirror("./backup target").output();
    it.mirror("./backup target --verify").output();
    it.target.run("topics alter old -c retention.ms=1d --yes", "");
    it.assert_differs("./backup target", "offset 0 of partition 0");
    it.target.run("topics alter large -c cleanup.policy=compact --yes", "");
    it.assert_differs("./backup target", "only the target compacts");
}

#[test]
fn deleted_group_leaves_a_folder_and_fails_a_comparison() {
    let it = Sides::start();
    it.source.run("produce orders", "a\nb\n");
    it.source.commit("billing", "orders", &[1]);
    it.mirror("source target --groups").output();
    it.mirror("source ./backup --groups").output();
    it.source.run("groups delete billing --yes", "");
    it.mirror("source ./backup").output();
    it.assert_differs("source ./backup --groups", "an offset of group billing");
    it.assert_notes("source ./backup --groups", "removed 1 from the directory");
    it.mirror("source ./backup --groups --verify").output();
    it.assert_notes("source target --groups", "stay on the target");
    it.assert_differs("source target --groups", "an offset of group billing");
    it.target.run("groups delete billing --yes", "");
    it.target.commit("local", "orders", &[2]);
    it.mirror("source target --groups --verify").output();
}

#[test]
fn older_backup_moves_no_group() {
    let it = Sides::start();
    it.source.run("produce orders", "a\nb\nc\n");
    for (offset, to) in [(1, "./behind"), (3, "./ahead"), (2, "target"), (2, "./new")] {
        it.source.commit("billing", "orders", &[offset]);
        it.mirror(&format!("source {to} --groups")).output();
    }
    for sides in ["./behind target", "./ahead target", "./behind ./new"] {
        assert_fails(it.mirror(&format!("{sides} --groups")), &["billing: the target has newer"]);
    }
    it.mirror("./new target --groups --verify").output();
    it.source.commit("billing", "orders", &[0]);
    it.mirror("source ./new --groups").output();
    it.mirror("./new target --groups").output();
    assert_eq!(it.target.committed("billing", "orders")[&0], 0);
}

#[test]
fn queue_keeps_its_dead_letter_topic() {
    let (it, key) = (Sides::start(), "errors.deadletterqueue.topic.name");
    it.source.run("topics create jobs dlq.old -c errors.deadletterqueue.group.enable=true", "");
    it.source.run("groups reset workers --share --topic jobs --to earliest", "");
    it.source.run(&format!("groups configs workers -c {key}=dlq.old"), "");
    it.mirror("source ./backup --groups").output();
    it.assert_notes("./backup target jobs --groups", "lacks topic dlq.old");
    it.target.run(&format!("groups configs workers --unset {key}"), "");
    it.assert_differs("source target jobs --groups", key);
    it.mirror("source target jobs --rename dlq.old=dlq.new --groups").output();
    assert!(it.target.run("groups configs workers", "").contains("dlq.new"));
    it.source.run("groups delete workers --yes", "");
    it.assert_notes("source ./backup --groups", "deleted the offset of group workers");
}

#[test]
fn comparison_needs_topics_and_reads_the_whole_folder() {
    let it = Sides::start();
    it.mirror("source ./backup").output();
    assert_fails(it.mirror("source ./backup --verify"), &["no selected topic"]);
    assert_fails(it.mirror("./backup ./backup/. --verify"), &["the same directory"]);
    it.source.run("topics create kept gone", "");
    it.source.run("produce gone", "a\n");
    it.mirror("source ./backup").output();
    it.source.run("topics delete gone --yes", "");
    assert!(it.mirror("source ./backup --verify").text().contains("only the directory has"));
    let segment = it.home.path().join(format!("backup/gone-0/{:020}.log", 0));
    let mut bytes = fs::read(&segment).expect("the segment");
    *bytes.last_mut().expect("a batch") ^= 1;
    fs::write(&segment, bytes).expect("room");
    assert_fails(it.mirror("source ./backup --verify"), &["gone-0", "is damaged"]);
    fs::remove_file(segment).expect("it exists");
    assert_fails(it.mirror("source ./backup --verify"), &["gone-0", "has 0 bytes"]);
}

#[test]
fn copy_that_began_later_is_incomplete() {
    let it = Sides::start();
    it.source.run("produce orders --timestamp=-3h", "a\nb\n");
    it.source.run("produce orders", "c\n");
    for sides in ["source ./backup", "source target"] {
        it.mirror(&format!("{sides} --since -1h")).output();
        it.source.run("produce orders", "d\n");
        assert_fails(it.mirror(&format!("{sides} --dry-run")), &["lacks offsets 0 to 1"]);
        assert_fails(it.mirror(sides), &["lacks offsets 0 to 1"]);
        it.mirror(&format!("{sides} --since -1h --verify")).output();
        it.mirror(&format!("{sides} --since -1h")).output();
    }
}

#[test]
fn copy_waits_for_an_open_transaction() {
    let (it, runtime) = (Sides::start(), klog::client::runtime().expect("a runtime"));
    it.source.run("produce orders", "a\n");
    let producer = runtime.block_on(async {
        let client = Client::connect_to(&it.source.0).await.expect("the cluster answers");
        let config = ProducerConfig {
            transactional_id: Some("open".into()),
            transaction_timeout: PATIENCE,
            ..Default::default()
        };
        let producer = TransactionalProducer::init(&client, config).await.expect("an id");
        producer.begin().expect("no transaction is open");
        let record = ProducerRecord::new(TopicName::new("orders").expect("a name"), "b");
        producer.send(record).await.expect("room").await.expect("the record is written");
        producer
    });
    it.source.run("produce orders", "c\n");
    until("the limit ends the wait, and not a request", || {
        let ended = it.mirror("source ./backup --timeout 500ms");
        assert!(!ended.ok);
        ended.stderr.contains("after an open transaction").then_some(())
    });
    it.target.run("topics create orders", "");
    let line = format!("mirror --from {} --to {} --timeout 5m", it.source, it.target);
    let mirror = Running::start(&mut command(&line), b"");
    until("the copy has begun", || (it.target.run("consume orders -e", "") == "a\n").then_some(()));
    runtime.block_on(producer.commit()).expect("the transaction ends");
    mirror.finish(PATIENCE).output();
    assert_eq!(it.target.run("consume orders -e", ""), "a\nb\nc\n");
}

#[test]
fn created_topics_accept_their_records() {
    let it = Sides::start();
    it.source.run("cluster configs -c message.max.bytes=9000000", "");
    it.source.run("produce scans -X max.request.size=9000000", &"x".repeat(5 << 20));
    it.source.run("topics create bookings -c message.timestamp.after.max.ms=9000000000000", "");
    it.source.run("produce bookings --timestamp @9000000000000", "room\n");
    it.source.run("produce prices", "no key\n");
    it.source.run("topics alter prices -c cleanup.policy=compact --yes", "");
    it.source.run("topics create accounts -p 2", "");
    it.target.run("topics create accounts -p 6", "");
    it.mirror("source ./backup").output();
    it.assert_notes("./backup target", "accounts has 6 partitions on the target");
    it.mirror("source target --verify").output();
    assert!(it.target.run("topics configs prices", "").contains("compact"));
    it.target.run("produce accounts -p 5", "foreign\n");
    it.assert_differs("source target accounts", "records in partition 5");

    // The checksum refutes a large length before the batch is in memory.
    let segment = it.home.path().join(format!("backup/scans-0/{:020}.log", 0));
    let mut bytes = fs::read(&segment).expect("the segment");
    bytes[9] -= 1;
    fs::write(&segment, bytes).expect("room");
    assert_fails(it.mirror("./backup ./copy"), &["the batch at byte 0 is damaged"]);
}

#[test]
fn hidden_configs_cost_no_replica_and_excuse_no_loss() {
    let quick = QUICK.map(|(key, value)| format!("{key}={value}"));
    let mut settings = Vec::from_iter(quick.iter().map(String::as_str));
    settings.push("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    settings.push("allow.everyone.if.no.acl.found=true");
    let (it, nodes) = (Sides::start(), LocalCluster::start(&settings));
    let large = Cluster(nodes.bootstrap());
    large.run("cluster --wait 5m", "");
    large.run("acls create --allow User:* --do create,read,write,delete --on topic:sales*", "");
    it.source.run("produce sales", "a\n");
    it.assert_notes(&format!("source {large}"), "topic sales gets 3");
    assert!(large.run("topics list --format json", "").contains(r#""replication_factor":3"#));
    let within = format!("{large} {large} --rename sales=sales2");
    assert_fails(it.mirror(&within), &["no permission to read the configs"]);
    large.run("topics trim sales2 --before latest --yes", "");
    it.assert_differs(&within, "the target has deleted offset 0");
}
